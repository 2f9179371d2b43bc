"""File servers and GPU drivers that hang: nodes keep their heartbeats and their jobs, and the hang is named."""
import contextlib
import os
import re
import signal
import time

import test_gpus
from harness import USER, check, equal, local, test, wait_until
from hung_mount import HungMount
from test_steps import settle

TIMEOUT_SEC = 9
QUICK = {"SlurmdTimeout": str(TIMEOUT_SEC), "MusterHeartbeat": "1"}
NO_RUNTIME = 'IgnoreFileConfigJson=true\nRunTimeRun="echo inside"\n'


def file_server(t):
    share = HungMount(t.dir + "/share")
    t.before_down.append(share.resume)
    t.after.append(share.close)
    return share


@contextlib.contextmanager
def hung(share, killable=True):
    share.hang(killable)
    try:
        yield
    finally:
        share.resume()


def program(path, body):
    local.write(path, "#!/bin/sh\n" + body + "\n")
    os.chmod(path, 0o755)
    return path


def text_of(path):
    with open(path) as f:
        return f.read()


def wait_logged(c, name, words):
    wait_until("%r in the log of %s" % (words, name), 60, lambda: words in text_of("%s/log/%s.log" % (c.dir, name)))


def start_job(c, name, *options, then="echo done"):
    """A running job that does THEN after release(NAME)."""
    job = c.sbatch("--mem=64", "-o", name, *options, "--wrap",
                   "echo began; until [ -e %s.go ]; do sleep 0.2; done; %s" % (name, then), user=USER)
    wait_until("job " + name, 60, lambda: "began" in c.read(name, 60))
    return job


def release(c, name):
    local.write("%s/%s.go" % (c.home, name), "")


def finishes(c, name, job):
    release(c, name)
    equal((settle(c, job), c.read(name)), (("COMPLETED", "0:0"), "began\ndone\n"), "job " + name)
    check("Restarts=0" in c.run("scontrol", "show", "job", job).ok().out, "job %s was requeued", name)


def runs_a_step(c, *options):
    equal(c.run("srun", "--mem=64", *options, "echo", "ran", user=USER, timeout=30).ok().out, "ran\n", "a new job")


def reasons(c):
    return c.run("sinfo", "-h", "-R", "-o", "%E").ok().out


@test(sizes="ci full", prolog=False)
def test_hung_site_files(t):
    """The health check, MailProg, oci.conf and TmpFS hang, also across a restart. Only the container job waits."""
    share = file_server(t)
    program(share.backing + "/health", "true")
    program(share.backing + "/mail", 'echo "$2" >%s/c/home/mailed' % t.dir)
    local.write(share.backing + "/oci.conf", NO_RUNTIME)
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={
        "HealthCheckProgram": share.path + "/heal*", "HealthCheckInterval": "1", "MailProg": share.path + "/mail", "TmpFS": share.path})
    os.symlink(share.path + "/oci.conf", c.dir + "/oci.conf")
    os.mkdir(c.home + "/rootfs")
    first, second = start_job(c, "first"), start_job(c, "second")
    with hung(share, killable=False):
        wait_until("the health check to hang", 30, share.has_waiters)
        runs_a_step(c, "--mail-type=BEGIN")
        boxed = c.sbatch("--mem=64", "-o", "boxed", "--container=" + c.home, "--wrap", "true", user=USER)
        wait_logged(c, "n1", "oci.conf hangs")
        finishes(c, "first", first)
    equal((settle(c, boxed), c.read("boxed")), (("COMPLETED", "0:0"), "inside\n"), "the container job")
    wait_until("the delayed mail", 30, lambda: "Began" in text_of(c.home + "/mailed"))
    with hung(share):
        c.stop("n1")
        c.start("n1")
        finishes(c, "second", second)
    runs_a_step(c)
    equal(reasons(c), "", "drained nodes")


@test(sizes="ci full", prolog=False)
def test_hung_prolog(t):
    """A Prolog that survives SIGKILL still fails at its time limit, and a running job goes on."""
    share = file_server(t)
    program(share.backing + "/prolog", "true")
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"Prolog": share.path + "/prolog", "PrologEpilogTimeout": "3"})
    running = start_job(c, "running")
    with hung(share, killable=False):
        late = c.sbatch("--mem=64", "-o", "late", "--wrap", "true", user=USER)
        wait_until("the drain", 30, lambda: "Prolog error" in reasons(c))
        wait_logged(c, "n1", "prolog took longer than PrologEpilogTimeout")
        finishes(c, "running", running)
    c.run("scancel", late).ok()


@test(sizes="ci full", prolog=False)
def test_hung_base_path(t):
    """While BasePath hangs, ends are reported and new jobs wait. Afterwards they run and nothing is left there."""
    share = file_server(t)
    c = t.cluster(controllers=1, nodes=1, gpus=0, start=False, settings={"JobContainerType": "job_container/tmpfs"})
    local.write(c.dir + "/job_container.conf", "BasePath=%s Dirs=/dev/shm\n" % share.path)
    local.up(c.c)
    running = start_job(c, "running")
    with hung(share):
        waiting, cancelled = (c.sbatch("--mem=64", "-o", name, "--wrap", "echo ran", user=USER) for name in ("waiting", "cancelled"))
        release(c, "running")
        wait_until("the end of the running job", 30, lambda: c.states(running)[running][0] == "COMPLETED")
        wait_logged(c, "n1", "job_%d_1 hangs" % cancelled)
        c.run("scancel", cancelled).ok()
        wait_logged(c, "n1", "job %d run 1: terminating" % cancelled)
    equal((settle(c, waiting), c.read("waiting")), (("COMPLETED", "0:0"), "ran\n"), "the job that waited")
    c.wait_idle()
    wait_until("an empty BasePath", 30, lambda: not os.listdir(share.backing))


@test(prolog=False)
def test_hung_logs(t):
    """Jobs run while the daemons' logs and JobCompLoc hang, also after SIGHUP. The lines arrive later."""
    share = file_server(t)
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={
        "SlurmdLogFile": share.path + "/%n.log", "SlurmctldLogFile": share.path + "/%n.log", "Prolog": "/bin/true",
        "JobCompType": "jobcomp/filetxt", "JobCompLoc": share.path + "/completed"})
    with hung(share, killable=False):
        runs_a_step(c)
        wait_until("a write to hang", 30, share.has_waiters)
        for name in ("c1", "n1"):
            os.kill(local.child_of(c.c, name), signal.SIGHUP)
        runs_a_step(c)
    wait_until("the agent's lines", 30, lambda: "job 2 run 1 ended" in text_of(share.backing + "/n1.log"))
    wait_until("the completion records", 30, lambda: "JobId=2" in text_of(share.backing + "/completed"))
    os.rename(share.path + "/c1.log", share.path + "/c1.old")
    os.kill(local.child_of(c.c, "c1"), signal.SIGHUP)
    wait_until("the new log file", 30, lambda: os.path.exists(share.backing + "/c1.log"))
    c.stop("c1")
    check("is stopping" in text_of(share.backing + "/c1.log"), "the controller's last lines are missing")


def cancel_with_hung_output(t, killable):
    share = file_server(t)
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"KillWait": "1", "UnkillableStepTimeout": "1"})
    share.hang(killable)
    job = c.sbatch("--mem=64", "-o", share.path + "/out", "--wrap", "sleep 1000", user=USER)
    wait_until("the step daemon to hang", 30, share.has_waiters)
    c.stop("n1")
    c.start("n1")
    c.run("scancel", job).ok()
    return c, share, job


@test(sizes="ci full", prolog=False)
def test_hung_step_daemon(t):
    """The step daemon of an earlier agent is killed, and the node stays in service."""
    c, _, job = cancel_with_hung_output(t, True)
    wait_until("the job to leave the queue", 30, lambda: not c.run("squeue", "-h").ok().out)
    equal((c.states(job)[job][0], reasons(c)), ("CANCELLED", ""), "the job's state and the drained nodes")
    runs_a_step(c)


@test(prolog=False)
def test_unkillable_step_daemon(t):
    """One that survives SIGKILL drains the node by name, until it has gone."""
    c, share, job = cancel_with_hung_output(t, False)
    wait_until("the drain", 30, lambda: "Kill task failed: muster-shepherd[" in reasons(c))
    check("(output on " in reasons(c), "the reason does not name the file system: %s", reasons(c))
    share.resume()
    wait_until("the job to leave the queue", 30, lambda: not c.run("squeue", "-h").ok().out)
    equal(c.states(job)[job][0], "CANCELLED", "the job")
    wait_until("the end of the drain", 60, lambda: not reasons(c))


@test(sizes="ci full", prolog=False)
def test_hung_gpu_driver(t):
    """A silent scan and a silent monitor each keep new jobs away. The job goes on, and a good scan ends that."""
    c = test_gpus.cluster(t, nvml=2, nodes=1, cpus=2, settings={"MusterGpuTimeout": "4"})
    job = None
    for watcher in ("scan", "monitor"):
        test_gpus.cards(c, "n1", lambda text: text + "hang driver=1\n")
        if watcher == "scan":
            test_gpus.rescan(c)
        test_gpus.drained(c, "n1", "gpus cannot be observed: the driver does not respond")
        test_gpus.cards(c, "n1", lambda text: text.replace("hang driver=1\n", ""))
        wait_until("the return of the node", 60, lambda: not reasons(c))
        job = job or test_gpus.start_holder(c, "holder", "echo done")
    equal(test_gpus.finish(c, "holder", job), ["held 0", "done"], "the job's output")


def slow_health_check(t, **options):
    """Each run waits for the file verdict, and runs it."""
    health = program(t.dir + "/health",
                     "cd %s; touch checking; until [ -e verdict ]; do sleep 0.2; done; . ./verdict; rm checking verdict" % t.dir)
    local.write(t.dir + "/verdict", "")
    return t.cluster(controllers=1, nodes=1, gpus=0, settings={"HealthCheckProgram": health, **QUICK}, **options)


def start_agent_until_checking(t, c):
    c.start("n1")
    wait_until("the health check", 30, lambda: os.path.exists(t.dir + "/checking"))


@test(sizes="ci full", prolog=False)
def test_first_health_check_drains(t):
    """No job starts on a node that its first check drains, whether the node was down or had been given the job already."""
    c = slow_health_check(t)
    for was in ("idle", "down"):
        wait_until("the end of the last check", 30, lambda: not os.path.exists(t.dir + "/verdict"))
        c.stop("n1")
        if was == "down":
            c.run("scontrol", "update", "nodename=n1", "state=down", "reason=off").ok()
        job = c.sbatch("--mem=64", "-o", was, "--wrap", "echo ran", user=USER)
        start_agent_until_checking(t, c)
        local.write(t.dir + "/verdict", "sleep 1; %s/bin/scontrol update nodename=n1 state=drain reason=no_mounts" % c.dir)
        wait_until("the drained node", 30, lambda: "State=IDLE+DRAIN " in c.run("scontrol", "show", "node", "n1").ok().out)
        equal((c.states(job)[job][0], os.path.exists(c.home + "/" + was), reasons(c)),
              ("PENDING", False, "no_mounts\n"), "a node that was " + was)
        c.run("scontrol", "update", "nodename=n1", "state=resume").ok()
        equal((settle(c, job), c.read(was)), (("COMPLETED", "0:0"), "ran\n"), "the job after the repair")


@test(sizes="ci full", prolog=False)
def test_health_check_timeout(t):
    local.write(t.dir + "/check", "#!/bin/sh\nexec sleep 600\n")
    os.chmod(t.dir + "/check", 0o755)
    c = t.cluster(controllers=1, nodes=1, settings={"HealthCheckProgram": t.dir + "/check", "HealthCheckTimeout": "1"})
    wait_until("the end of the check", 30, lambda: re.search(r"HealthCheckProgram.*\b1 s", text_of(c.dir + "/log/n1.log")))


@test(sizes="ci full", prolog=False)
def test_first_health_check_outlasts_its_interval(t):
    local.write(t.dir + "/check", "#!/bin/sh\nexec sleep 2\n")
    os.chmod(t.dir + "/check", 0o755)
    c = t.cluster(controllers=1, nodes=1, settings={"HealthCheckProgram": t.dir + "/check", "HealthCheckInterval": "1"})
    finishes(c, "new", start_job(c, "new"))


@test(sizes="ci full", prolog=False)
def test_first_health_check_is_slow(t):
    """A running job survives a first check that is longer than SlurmdTimeout, and a new one stays pending."""
    c = slow_health_check(t)
    running = start_job(c, "running")
    c.stop("n1")
    before = text_of(c.dir + "/log/n1.log").count("registered n1")
    start_agent_until_checking(t, c)
    wait_until("the registration", 30, lambda: text_of(c.dir + "/log/n1.log").count("registered n1") > before)
    job = c.sbatch("--mem=64", "-o", "new", "--wrap", "echo ran", user=USER)
    time.sleep(TIMEOUT_SEC + 2)  # The length of the fault.
    equal(c.states(job)[job][0], "PENDING", "the new job")
    local.write(t.dir + "/verdict", "")
    equal((settle(c, job), c.read("new")), (("COMPLETED", "0:0"), "ran\n"), "the new job")
    finishes(c, "running", running)
