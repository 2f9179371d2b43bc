"""Forks: a cluster as it was, with played nodes, that nobody takes for the original."""
import os

import wire
from harness import USER, check, equal, test, wait_until


class Fork:
    """A fork of the cluster C, below a directory of its own."""

    def __init__(self, c, name, *words):
        self.c, self.dir = c, os.path.join(c.test.dir, name)
        self.said = c.run("muster", "fork", self.dir, *words, timeout=90).ok().out

    def run(self, *words, **options):
        return self.c.run(*words, env={"SLURM_CONF": os.path.join(self.dir, "muster.conf")}, **options)

    def jobs(self, form="%i %T"):
        return dict(line.split(None, 1) for line in self.run("squeue", "-h", "-t", "all", "-o", form).ok().out.splitlines())

    def stop(self):
        self.c.run("muster", "fork", "stop", self.dir, timeout=60).ok()


def alive(directory):
    """Processes that have DIRECTORY on their command line."""
    found = []
    for pid in os.listdir("/proc"):
        try:
            with open("/proc/%s/cmdline" % pid, "rb") as f:
                words = f.read().split(b"\0")
        except (OSError, NotADirectoryError):
            continue
        if pid.isdigit() and any(directory.encode() in word for word in words):
            found.append(pid)
    return found


@test(build="plain", seconds=180)
def test_fork(t):
    """The queue of a past moment goes on in a sandbox: jobs run as long as they did, changes there stay there, nothing is really started."""
    c = t.cluster(controllers=1, nodes=2, cpus=2)
    mark = os.path.join(c.dir, "ran")
    script = "echo x >> %s; sleep 4; exit 3" % mark
    long = c.sbatch("-J", "long", "-n2", "-N2", "-t", "10", "-o", "/dev/null", "--wrap", "sleep 600")
    short = c.sbatch("-J", "short", "-t", "5", "-o", "/dev/null", "--wrap", script)
    waits = c.sbatch("-J", "waits", "-n4", "-N2", "-t", "5", "-o", "/dev/null", "--wrap", script)
    wait_until("two jobs to run", 30, lambda: len(c.run("squeue", "-h", "-t", "R").ok().out.splitlines()) == 2)
    pos = wire.digest(c.socket("c1"))[0]
    wait_until("the end of the short one", 30, lambda: c.run("sacct", "-n", "-X", "-j", short, "-o", "State").ok().out.split() == ["FAILED"])
    c.run("scancel", long).ok()
    wait_until("the end of the one that waited", 40, lambda: c.run("sacct", "-n", "-X", "-j", waits, "-o", "State").ok().out.split() == ["FAILED"])
    c.let_complete()
    with open(mark) as f:
        ran = f.read()
    c.run("muster", "fork", os.path.join(t.dir, "mine"), user=USER).refused()
    f = Fork(c, "f", "--at", "@%d" % pos)
    check("forked at position %d" % pos in f.said and "2 simulated nodes" in f.said, "muster fork says %r", f.said)
    try:
        now = f.jobs()
        equal({str(long): now[str(long)], str(waits): now[str(waits)]}, {str(long): "RUNNING", str(waits): "PENDING"}, "the jobs of that moment")
        check(f.run("scontrol", "show", "config").ok().out.count("-fork"), "the fork has the original's name")
        equal({line.split()[1] for line in f.run("sinfo", "-h", "-N", "-o", "%N %t").ok().out.splitlines()} & {"down", "unk"}, set(), "nodes that are down")
        # As long as it really ran, with the exit code that it had; and what waits starts when there is room.
        wait_until("the short job's end", 30, lambda: f.run("sacct", "-n", "-X", "-j", short, "-o", "State,ExitCode").ok().out.split() == ["FAILED", "3:0"])
        f.run("scontrol", "update", "jobid=%d" % waits, "comment=changed").ok()
        f.run("scancel", long).ok()
        wait_until("the job that waited", 30, lambda: f.run("sacct", "-n", "-X", "-j", waits, "-o", "State,ExitCode").ok().out.split() == ["FAILED", "3:0"])
        # Only now: it goes on to its limit, and nothing that needs its CPU may wait behind it.
        new = int(f.run("sbatch", "--parsable", "-t", "1", "-o", "/dev/null", "--wrap", "echo new >> %s" % mark).ok().out)
        wait_until("a job of the fork's own", 30, lambda: f.jobs().get(str(new)) == "RUNNING")
        # The file of the fork is the configuration that it holds, and may be changed and taken in.
        check("matches the active configuration" in f.run("muster", "config", "diff").ok().out, "the fork's file differs from its configuration")
        with open(os.path.join(f.dir, "muster.conf"), "a") as out:
            out.write("PartitionName=more Nodes=n1 MaxTime=5\n")
        f.run("scontrol", "reconfigure").ok()
        check("more" in f.run("sinfo", "-h", "-o", "%R").ok().out.split(), "a partition that was added is not there")
        check("the hash chain is intact" in f.run("muster", "log", "verify", os.path.join(f.dir, "state")).ok().out, "the fork's log does not verify")
        check("all equal" in f.run("muster", "audit", "replay", os.path.join(f.dir, "state")).ok().out, "the fork's passes are not what its State said")
        # Stopped and started again it goes on.
        f.stop()
        equal(alive(f.dir), [], "processes of a stopped fork")
        c.run("muster", "fork", "start", f.dir, timeout=60).ok()
        equal(f.jobs()[str(new)], "RUNNING", "a job after the fork started again")
        c.run("muster", "fork", "start", f.dir).refused("already running")
    finally:
        f.stop()
    with open(mark) as out:
        equal(out.read(), ran, "what jobs wrote: the fork started something")
    check(new > waits and not c.run("squeue", "-h", "-t", "all", "-j", new).out.strip(), "the fork's job is in the original")
    equal(alive(f.dir), [], "processes of the fork")
    # Out of a backup, without a controller.
    c.run("muster", "backup", os.path.join(t.dir, "backup")).ok()
    c.stop("c1")
    again = Fork(c, "g", "--from", os.path.join(t.dir, "backup"))
    try:
        check(again.run("sacct", "-n", "-X", "-j", short).ok().out, "the fork of a backup knows nothing of what was")
    finally:
        again.stop()
