"""Faults of the services that a site provides."""
import os
import pathlib
import pwd

import inject
from harness import USER, check

from .hosts import down


def break_munge(bed, fault):
    """munged is dead or hangs."""
    with down(bed, ["munge"]) if fault.draw.random() < 0.5 else inject.paused(bed, "munge"):
        check(bed.run("munge", "-nS", bed.c["munge"]["socket"], timeout=0.2).code != 0, "munged still answers")
        yield


def change_munge_key(bed, _fault):
    """munged restarts with a new key."""
    with down(bed, ["munge"]):
        pathlib.Path(bed.c["munge"]["key"]).write_bytes(os.urandom(128))
    yield


def break_directory(bed, fault):
    """Look-ups of the jobs' user fail or hang in all daemons."""
    uid = pwd.getpwnam(USER).pw_uid
    switch = bed.root / "directory" / ("%s.%d" % (fault.draw.choice(("fail", "hang")), uid))
    calls = switch.with_name("calls.%d" % uid)
    before = calls.stat().st_size  # First, because a look-up that hangs is the last one.
    switch.touch()
    bed.expect("a look-up of the user", lambda: calls.stat().st_size > before)
    bed.note("user directory: " + switch.stem)
    yield
    switch.unlink()


def hang_file_server(bed, _fault):
    """The file server that holds HealthCheckProgram hangs."""
    bed.file_server.hang()
    bed.expect("a node that waits for the file server", bed.file_server.has_waiters)
    yield
    bed.file_server.resume()
