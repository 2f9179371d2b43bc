"""Kills and readers while a controller writes much. Release 0.4.0 skips the write-ahead log of its query database then."""
import fcntl
import os
import re
import signal
import struct

import release_build
import storage
import wire
from harness import Skip, check, equal, local, test, wait_until
from test_kills import Disk
from test_upgrade import use

JOBS, COMMENT_BYTES = 150, 30000


def stored_position(c):
    """Where the files of the query database end."""
    return int(re.search(r"up to position (\d+)", c.run("muster", "log", "verify", storage.state(c, "c1"), timeout=100).ok().out)[1])


class Queue:
    """Held jobs whose comments are rewritten, which writes megabytes for little CPU time."""

    def __init__(self, c):
        self.c, self.number, self.position = c, 0, 0
        c.run("muster", "bench", "submit", "-c", 16, "-n", JOBS, timeout=100).ok()

    def comment(self):
        return "%d-%s" % (self.number, "x" * COMMENT_BYTES)

    def rewrite(self):
        """Afterwards the query database has the changes up to self.position."""
        self.number += 1
        self.c.run("scontrol", "update", "jobid=" + ",".join(map(str, range(1, JOBS + 1))), "comment=" + self.comment(), timeout=100).ok()
        self.position = wire.digest(self.c.socket("c1"))[0]
        storage.await_database(self.c)
        check(self.c.run("squeue", "-h", "-j", JOBS, "-o", "%k").ok().out.strip() == self.comment(), "the last job lacks its comment")

    def check(self):
        storage.await_database(self.c)
        comments = self.c.run("squeue", "-h", "-o", "%k").ok().out.split()
        check(comments == [self.comment()] * JOBS, "%d of %d jobs have their last comment", comments.count(self.comment()), JOBS)


def check_undamaged(c):
    check(not (storage.state(c, "c1") / "damaged").exists(), "the controller took a crash for damage")
    equal([line for line in storage.logged(c, "c1").splitlines() if "damaged" in line or "verify" in line], [], "alarms")


def skips_its_log(c):
    """Release 0.4.0 locks the first byte of the database's directory meanwhile."""
    fd = os.open(storage.state(c, "c1") / "view", os.O_RDONLY)
    try:
        found = fcntl.fcntl(fd, fcntl.F_OFD_GETLK, struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, 0, 1, 0))
    finally:
        os.close(fd)
    return struct.unpack_from("h", found)[0] != fcntl.F_UNLCK


def kill_loses_batches(c, queue):
    """Kills c1 if it skips its log, and leaves it down if its files then lack changes. A flush just before leaves none out."""
    queue.rewrite()
    os.kill(local.child_of(c.c, "c1"), signal.SIGSTOP)
    if not skips_its_log(c):
        os.kill(local.child_of(c.c, "c1"), signal.SIGCONT)
        return False
    c.kill("c1")
    if stored_position(c) < queue.position:
        return True
    c.start("c1")
    queue.check()
    return False


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_release_killed_in_write_burst(t):
    """This build opens what 0.4.0 leaves, and 0.4.0 opens what a kill of this build leaves."""
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    release = release_build.build("0.4.0")
    c = storage.cluster(t, 1, scrub_msec=2000, start=False)
    for name in local.daemons(c.c):
        use(c, name, release)
    local.up(c.c, None, 60)
    queue = Queue(c)
    wait_until("a kill that the write-ahead log does not cover", 200, lambda: kill_loses_batches(c, queue))
    for build in (c.c["build"], release):
        use(c, "c1", build)
        c.start("c1")
        queue.check()
        check(stored_position(c) >= queue.position, "the files lack served changes")
        queue.rewrite()
        queue.check()
        check_undamaged(c)
        c.kill("c1")


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_kill_in_write_burst(t):
    """muster-history, a backup and the verifier find in the files what the controller has served, and a kill loses none of it."""
    c = storage.cluster(t, 1, scrub_msec=2000)
    queue = Queue(c)
    queue.rewrite()
    check(stored_position(c) >= queue.position, "the files lack served changes")
    queue.rewrite()
    report = c.run("muster", "backup", t.dir + "/backup").ok().out
    check(int(re.search(r"at position (\d+)", report)[1]) >= queue.position, "the backup lacks served changes: %s", report)
    queue.rewrite()
    c.kill("c1")
    check(stored_position(c) >= queue.position, "the kill has cost the files served changes")
    c.start("c1")
    queue.check()
    check_undamaged(c)


@test(sizes="full", build="plain", prolog=False, seconds=300)
def test_power_cut_in_write_burst(t):
    c = storage.cluster(t, 1, start=False)
    disk = Disk(t, os.path.join(c.dir, "state"), 512 << 20)
    local.up(c.c, None, 60)
    queue = Queue(c)
    storage.restart(c, "c1")  # Before its first sync, a power cut leaves no database to read.
    for _ in range(2):
        queue.rewrite()
        c.kill("c1")
        disk.cut()
        c.start("c1")
        queue.check()
    check(stored_position(c) >= queue.position, "the files lack served changes")
    check(not (storage.state(c, "c1") / "damaged").exists(), "the controller took a crash for damage")
