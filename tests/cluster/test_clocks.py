"""Controllers whose clocks are hours apart, and clocks that jump: no freeze, no divergence, the culprit named."""
import os
import struct
import time

import wire
from harness import Skip, check, equal, local, test, wait_until


def shim(c, name, seconds):
    """Gives daemon NAME a wrong clock from its next start on; returns a function that sets another error at once."""
    library = os.path.join(os.environ["MUSTER_BUILD"], "tests/cluster/libskew.so")
    if not os.path.exists(library):
        raise Skip("the build has no tests/cluster/libskew.so")
    path = os.path.join(c.dir, "skew." + name)

    def set_to(value):
        with open(path, "r+b" if os.path.exists(path) else "w+b") as f:
            f.write(struct.pack("<q", int(value * 1e6)))
    set_to(seconds)
    local.describe(c.c, name)["env"] = {"LD_PRELOAD": library, "MUSTER_SKEW": path}
    return set_to


def works(c, what):
    job = c.sbatch("-o", "/dev/null", "--mem", "16", "--wrap", "true", timeout=20)
    equal(c.wait_ended(job, seconds=30)[job][:2], ("COMPLETED", "0:0"), "a job " + what)


def named(c, name):
    """How often controller NAME has logged that its clock is off."""
    with open(os.path.join(c.dir, "log", name + ".log"), errors="replace") as f:
        return sum("clock of controller %s is" % name in line for line in f)


@test(sizes="ci full", build="plain", seconds=180)
def test_clocks_apart(t):
    """Two hours fast, three hours slow, one right: time in the log stays near the median and work goes on."""
    c = t.cluster(nodes=1, start=False)
    for name, seconds in zip(t.draw.sample(c.controllers(), 3), (7200, -10800, 0)):
        shim(c, name, seconds)
        t.say("clock of %s is off by %d s", name, seconds)
    local.up(c.c, None, 60)
    works(c, "with clocks hours apart")
    c.kill(c.leader())
    works(c, "after another controller took over")
    for name in c.controllers():
        c.start(name)
    wait_until("the three level", 30, lambda: c.check_equal(5))


@test(sizes="ci full", build="plain")
def test_wrong_clock_of_one_of_two(t):
    """With one controller down, a follower cannot tell that its clock is wrong. It rejects the node, which must go to the leader."""
    c = t.cluster(nodes=1, gpus=0, start=False)
    set_to = shim(c, "c1", 0)
    local.up(c.c, None, 60)
    wait_until("c2 as the leader", 60, lambda: c.run("muster", "controller", "transfer", "c2") and c.leader() == "c2")
    c.stop("c3")
    c.stop("n1")
    time.sleep(6)  # c3's time counts for 5 s.
    set_to(7200)
    c.start("n1")  # It asks c1 first.
    works(c, "beside a follower with a wrong clock")
    set_to(0)
    equal(c.run("muster", "events", "--kind", "node_refused").ok().out, "", "refusals of the node")


@test(sizes="ci full", build="plain")
def test_node_clock_corrected(t):
    """A node whose clock jumps is taken out with the cause, and returns without a restart once the clock is right."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, start=False)
    set_to = shim(c, "n1", 0)
    local.up(c.c, None, 60)
    works(c, "before the jump")
    set_to(7200)
    wait_until("the node's refusal", 60, lambda: "Wrong clock" in c.run("sinfo", "-R").ok().out)
    set_to(0)
    works(c, "after the correction")
    equal(c.run("sinfo", "-h", "-R").ok().out, "", "reasons at the end")


@test(build="plain", prolog=False)
def test_agent_starts_with_wrong_clock(t):
    """A wrong clock is not taken for a failed first health check, so the node runs the job that it was given meanwhile."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"HealthCheckProgram": "/bin/true"})
    works(c, "before the restart")
    c.stop("n1")
    job = c.sbatch("--requeue", "-o", "given", "--wrap", "echo run ${SLURM_RESTART_COUNT:-0}")
    wait_until("the allocation", 30, lambda: c.states(job)[job][0] == "RUNNING")
    shim(c, "n1", -3600)
    local.launch(c.c, "n1")
    wait_until("the node's report", 60, lambda: "Wrong clock" in c.run("sinfo", "-R").ok().out)
    wait_until("the job's output", 30, lambda: c.read("given", 30) == "run 0\n")


@test(sizes="ci full", build="plain", seconds=240)
def test_clock_jumps(t):
    """The leader's clock jumps a day ahead, a day back and home again: submissions go on, ends have sane times, the culprit is named."""
    c = t.cluster(nodes=1, start=False)
    set_to = {name: shim(c, name, 0) for name in c.controllers()}
    local.up(c.c, None, 60)
    works(c, "before any jump")
    began = time.time()
    for jump in (86400, -86400, 60, 0):
        leader = c.leader()
        t.say("clock of %s jumps to %+d s", leader, jump)
        before = named(c, leader)
        set_to[leader](jump)
        time.sleep(1)
        works(c, "while the clock of %s is off by %d s" % (leader, jump))
        if abs(jump) > 3600:
            wait_until("%s to be named for its clock" % leader, 15, lambda: named(c, leader) > before)
        set_to[leader](0)
        time.sleep(1)
    for line in c.run("sacct", "-X", "-n", "-P", "-a", "-S", "1970-01-01", "-o", "JobID,Submit,Start,End").ok().out.splitlines():
        for stamp in line.split("|")[1:]:
            at = time.mktime(time.strptime(stamp, "%Y-%m-%dT%H:%M:%S"))
            check(began - 120 < at < time.time() + 120, "the log took a wrong clock's time: %s", line)
    check(wire.digest(c.socket(c.leader()))[0] > 0, "no position")


@test(sizes="ci full", seconds=90)
def test_clock_led_again(t):
    """A controller leads again some time after it led: time in the log stays that of the clocks."""
    c = t.cluster(nodes=1)
    first = c.leader()
    other = next(name for name in c.controllers() if name != first)
    c.run("muster", "controller", "transfer", other).ok()
    time.sleep(12)  # half of it would be added
    c.run("muster", "controller", "transfer", first).ok()
    equal(c.leader(), first, "who leads again")
    before = time.time()
    job = c.sbatch("-o", "/dev/null", "--mem", "16", "--wrap", "true", timeout=20)
    submitted = c.run("sacct", "-X", "-n", "-P", "-j", job, "-o", "Submit").ok().out.strip()
    at = time.mktime(time.strptime(submitted, "%Y-%m-%dT%H:%M:%S"))
    check(before - 2 < at < time.time() + 2, "job %d was submitted at %s by the log, %d s from now", job, submitted, at - before)
