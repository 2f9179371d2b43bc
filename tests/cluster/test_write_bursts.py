"""While a controller writes much, its query database skips the write-ahead log (query/store/burst.h)."""
import os
import re
import signal

import storage
import wire
from harness import check, equal, local, test, wait_until
from test_kills import Disk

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


def freeze_in_burst(c, queue):
    queue.rewrite()
    os.kill(local.child_of(c.c, "c1"), signal.SIGSTOP)
    if storage.is_in_burst(c, "c1"):
        return True
    os.kill(local.child_of(c.c, "c1"), signal.SIGCONT)
    return False


def crash_loses_batches(c, queue, disk):
    """Returns whether the controller had to apply served changes again. A flush just before the crash leaves none."""
    wait_until("a burst", 100, lambda: freeze_in_burst(c, queue))
    c.kill("c1")
    if disk:
        disk.cut()
    stored = stored_position(c)
    c.start("c1")
    queue.check()
    return stored < queue.position


def crash_in_bursts(t, power):
    c = storage.cluster(t, 1, start=False)
    disk = Disk(t, os.path.join(c.dir, "state"), 512 << 20) if power else None
    local.up(c.c, None, 60)
    queue = Queue(c)
    storage.restart(c, "c1")  # Before its first sync, a power cut leaves no database to read.
    for _ in range(2):
        wait_until("a crash that the write-ahead log does not cover", 200, lambda: crash_loses_batches(c, queue, disk))
    check(stored_position(c) >= queue.position, "the files lack served changes")
    check(not (storage.state(c, "c1") / "damaged").exists(), "the controller took a crash for damage")


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_kill_in_write_burst(t):
    crash_in_bursts(t, False)


@test(sizes="full", build="plain", prolog=False, seconds=300)
def test_power_cut_in_write_burst(t):
    crash_in_bursts(t, True)


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_files_are_read_in_write_burst(t):
    """muster-history, a backup and the verifier find in the files what the controller has served."""
    c = storage.cluster(t, 1, scrub_msec=2000)
    queue = Queue(c)
    wait_until("a burst", 100, lambda: queue.rewrite() or storage.is_in_burst(c, "c1"))
    check(stored_position(c) >= queue.position, "the files lack served changes")
    wait_until("a burst", 100, lambda: queue.rewrite() or storage.is_in_burst(c, "c1"))
    report = c.run("muster", "backup", t.dir + "/backup").ok().out
    check(int(re.search(r"at position (\d+)", report)[1]) >= queue.position, "the backup lacks served changes: %s", report)
    wait_until("the end of the burst", 60, lambda: not storage.is_in_burst(c, "c1"))
    equal([line for line in storage.logged(c, "c1").splitlines() if "damaged" in line or "verify" in line], [], "alarms")
