"""What root and operators can do to another user's job from a host that is not one of its nodes."""
import pathlib

from harness import USER, check, equal, test, wait_until
from interactive import Command, make_cluster, over_tcp
from test_logins import OTHER_USER, start_job
from test_power_saving import Site


@test(sizes="ci full")
def test_operators_reach_jobs(t):
    c = make_cluster(t)
    job = start_job(c, "-N2", "-o", "out", script="srun sh -c 'touch in.$SLURMD_NODENAME; sleep 600'")
    c.read("in.n1", 60)
    c.read("in.n2", 60)
    step, remote = "%d.0" % job, over_tcp(c)
    sstat = ["sstat", "-nP", "-j", step, "-o", "JobID,NTasks"]
    denied = c.run(*sstat, user=OTHER_USER, env=remote).ok()
    equal((denied.out, "permission denied" in denied.err), ("", True), "sstat for another user")
    c.run("sacctmgr", "-i", "add", "user", OTHER_USER, "account=root", "adminlevel=operator").ok()
    for number, caller in enumerate(({"env": remote}, {"env": remote, "user": OTHER_USER}, {"user": OTHER_USER})):
        shown = c.run(*sstat, **caller).ok()
        equal((shown.out, shown.err), (step + "|2\n", ""), "sstat for %s" % caller)
        c.run("scontrol", "notify", job, "message %d" % number, **caller).ok()
        c.wait_text("out", "message %d" % number)
        c.run("scontrol", "update", "StepId=" + step, "TimeLimit=30", **caller).ok()
        c.run("srun", "--overlap", "--jobid", job, "true", **caller).refused("permission denied")
        c.run("sattach", step, **caller).refused("permission denied")
    c.run("scancel", job, user=USER).ok()
    c.wait_ended(job)


@test()
def test_notify_before_the_tasks_start(t):
    """srun prints a message that is sent while its node boots, or during the Prolog."""
    prolog = pathlib.Path(t.dir, "prolog")
    site = Site(t, {"SuspendTime": "600", "Prolog": str(prolog)}, nodes=1)
    c = site.c
    prolog.write_text("#!/bin/sh\ncd %s; touch in-prolog; until [ -e go ]; do sleep 0.1; done\n" % c.home)
    prolog.chmod(0o755)
    srun = Command(c, "waits", "srun", "sh", "-c", "TASK")
    wait_until("a job that waits for its node", 60, lambda: site.job(1) == "CONFIGURING")
    c.run("scontrol", "notify", 1, "the node is late").ok()
    c.wait_text("waits.err", "srun: the node is late")
    c.start("n1")
    c.read("in-prolog", 60)
    c.run("scontrol", "notify", 1, "the Prolog is slow").ok()
    c.script("", "go")
    said = c.wait_text("waits.err", "srun: the Prolog is slow")
    check(said.count("is late") == 1, "srun has repeated a message: %s", said)
    srun.finish()
    equal(srun.process.wait(60), 0, "the exit code of srun")
    c.wait_ended(1)
