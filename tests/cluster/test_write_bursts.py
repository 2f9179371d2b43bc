"""Kills and readers while a controller writes much."""
import os
import re

import storage
import wire
from harness import check, equal, local, test
from stored_clusters import special_case, stored_cluster
from test_kills import Disk

JOBS, COMMENT_BYTES = 150, 30000


def stored_position(c):
    """Where the files of the query database end."""
    return int(re.search(r"up to position (\d+)", c.run("muster", "log", "verify", storage.state(c, "c1"), timeout=100).ok().out)[1])


class Queue:
    """Held jobs whose comments are rewritten, which writes megabytes for little CPU time."""

    def __init__(self, c, number=0):
        """NUMBER counts the rewrites that the cluster has had. Without any, the jobs are submitted."""
        self.c, self.number, self.position = c, number, 0
        if not number:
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


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_release_killed_in_write_burst(t):
    """Release 0.4.0 skipped the write-ahead log of its query database in a burst. After a kill, only its Raft log has the changes."""
    served_position = 167
    c = stored_cluster(t, special_case("write-burst"))
    c.c["controllers"]["c1"]["env"] = {"MUSTER_SCRUB_MSEC": "2000"}
    check(stored_position(c) < served_position, "the stored query database lacks nothing")
    c.start("c1")
    queue = Queue(c, 1)
    queue.check()
    check(stored_position(c) >= served_position, "the files lack served changes")
    queue.rewrite()
    queue.check()
    check_undamaged(c)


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
