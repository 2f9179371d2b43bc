"""The files that enroot and Apptainer must reach: progress reports and PMIx's directories. compat/cases/dgx.py compares with Slurm."""
import ast
import glob
import os
import pathlib
import pwd
import signal
import sys

from harness import TOP, USER, check, equal, local, test, wait_until
from test_progress import REPORT, checkpoint_of, release, until

sys.path.append(os.path.join(TOP, "tests/reference"))
import dgx_settings  # noqa: E402

CONTAINER = os.path.join(TOP, "tests/reference/scripts/container")


def finish(c, script, *options):
    """The output of a batch job that must succeed, and whether it has a checkpoint."""
    job = c.sbatch("-o", "%j", *options, "--wrap", script, user=USER)
    equal(c.wait_ended(job)[job][0], "COMPLETED", c.read(str(job)))
    return c.read(str(job)), bool(checkpoint_of(c, job))


def example_reporter(c):
    """A program that calls the example's function twice, without PyTorch."""
    nodes = ast.parse(pathlib.Path(TOP, "deploy/examples/train.py").read_text()).body
    functions = [ast.unparse(node) for node in nodes if getattr(node, "name", "") in ("warn_once", "report")]
    lines = ["import functools, os, sys", *functions, "os.environ['RANK'] = '0'", "report('progress')", "report('checkpoint')"]
    return c.script("\n".join(lines), "reporter.py")


@test(sizes="ci full", prolog=False)
def test_progress_from_enroot(t):
    """n2 has a private /dev/shm. Where the container cannot reach the file, the example warns once."""
    c = t.cluster(controllers=1, nodes=2, gpus=0, settings={"JobContainerType": "job_container/tmpfs"}, start=False)
    c.script("BasePath=none\nNodeName=n2 AutoBasePath=true BasePath=%s/base Dirs=/dev/shm\n" % t.dir, "../job_container.conf")
    local.up(c.c, None, 60)
    reporter = example_reporter(c)
    inside = "srun %s /usr/bin/python3 -S <%s" % (CONTAINER, reporter)
    for node in "n1", "n2":
        equal(finish(c, inside, "-w", node), ("", True), "the output and the checkpoint on " + node)
    out, has_checkpoint = finish(c, "unshare -Urm sh -c 'mount -t tmpfs own /dev/shm; /usr/bin/python3 -S %s'" % reporter)
    equal((out.count("warning: cannot write to $MUSTER_PROGRESS"), has_checkpoint), (1, False), "with another /dev/shm: " + out)
    wait_until("the removal of the files", 60, lambda: not glob.glob("/dev/shm/.muster-progress*"))

    with open(os.path.join(c.dir, "muster.conf"), "a") as conf:
        conf.write("SlurmdParameters=progress_in_spool\n")
    c.run("scontrol", "reconfigure").ok()
    wait_until("the new setting", 60, lambda: c.run("srun", "-wn1", "printenv", "MUSTER_PROGRESS").ok().out.startswith(c.dir + "/spool"))
    equal(finish(c, REPORT % "checkpoint", "-wn1"), ("", True), "a report to the spool")


@test(sizes="ci full", prolog=False)
def test_progress_survives_cleaning(t):
    """Sites delete files in /dev/shm. The job's next report then counts, but another user's file of that name does not."""
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    for creator in USER, "games":
        job = c.sbatch("-o", "%j", "--wrap", "echo $MUSTER_PROGRESS; " + until(creator), user=USER)
        path = wait_until("the path", 60, lambda: c.read(str(job), 60).strip())
        check(os.stat(path).st_uid != pwd.getpwnam(USER).pw_uid, "removing the user's shared memory would remove %s", path)
        report = ("sh", "-c", "echo checkpoint >>" + path)
        c.run(*report, user="games").refused("Permission denied")
        os.unlink(path)
        c.run(*report, user=creator).ok()
        release(c, creator)
        c.wait_ended(job)
        equal(bool(checkpoint_of(c, job)), creator == USER, "the checkpoint in a file of " + creator)


@test(sizes="ci full", prolog=False)
def test_pmix_from_enroot(t):
    """The spool's name has %n, as by default. The nodes share /tmp, so one of them finds its directory's name taken."""
    os.environ.update(dgx_settings.NODE_ENVIRONMENT)
    c = t.cluster(controllers=1, nodes=2, gpus=0, settings={"MpiDefault": "pmix"})
    for name in dgx_settings.NODE_ENVIRONMENT:
        del os.environ[name]
    client = (CONTAINER, "/usr/bin/python3", "-Sc", dgx_settings.PMIX_CLIENT)
    for options in ["-N2"], ["-wn1", ":", "-wn2"]:
        equal(c.run("srun", *options, *client, user=USER).ok().out, "0 0 0\n" * 2, "the results of PMIx with %s" % options)

    def directories():
        return glob.glob(c.dir + "/spool/*/pmix.*") + glob.glob("/tmp/spmix_*") + glob.glob("/tmp/muster-pmix.*")
    job = c.sbatch("--no-requeue", "--wrap", "srun sh -c 'echo $PPID >pid.new; mv pid.new pid; sleep 600'", user=USER)
    step_daemon = int(c.read("pid", 60))
    equal(len(directories()), 2, "the directories of one running step")
    os.kill(step_daemon, signal.SIGKILL)
    c.wait_ended(job)
    wait_until("their removal after the step daemon was killed", 60, lambda: not directories())
