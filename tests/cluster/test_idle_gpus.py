"""IdleGpuTime on live nodes: the warning, the mark, who is preempted and who is not, and the mode that only reports."""
import json
import os
import pathlib

from harness import USER, check, equal, test, wait_until
from test_gpu_usage import idle_for, use, wait_current
from test_gpus import cards, cluster
from test_page_usage import open_browser
from test_tunnel import Background

WARNING = "have been idle for 00:00:02"


def set_idle_time(c, value):
    partition = c.run("sinfo", "-h", "-o", "%R").ok().out.split()[0]
    return c.run("scontrol", "update", "PartitionName=" + partition, "IdleGpuTime=" + value)


def field(c, job, name):
    return c.run("squeue", "-h", "-tall", "-j", job, "-O", name).ok().out.strip()


def wait_field(c, job, name, value):
    wait_until(f"{name}={value} of job {job}", 90, lambda: field(c, job, name) == value)


def submit(c, *options, script="sleep 900"):
    return c.sbatch("--gres=gpu:1", "--mem=50", *options, "--wrap", script, user=USER)


def submit_waiter(c, *options):
    """No job yields to its own user."""
    return c.sbatch("--gres=gpu:1", "--mem=50", *options, "--wrap", "sleep 900")


def listed(c):
    return json.loads(c.run("muster", "idle-gpus", "--json").ok().out)["runs"]


@test(sizes="ci full", prolog=False)
def test_idle_gpus_batch(t):
    """A job on two nodes is marked only while both are measured idle. It goes when another job waits, and is then held."""
    box, mailer = pathlib.Path(t.dir, "box"), pathlib.Path(t.dir, "mail")
    box.touch()
    box.chmod(0o666)
    mailer.write_text(f'#!/bin/sh\necho "$2 $(cat)" >>{box}\n')
    mailer.chmod(0o755)
    c = cluster(t, nvml=1, nodes=2, settings={"MailProg": str(mailer)})
    set_idle_time(c, "soon").refused("IdleGpuTime", "soon")
    set_idle_time(c, "0:02").ok()
    use(c, "n2", 90)
    job = submit(c, "-N2", "-o", "out", "--mail-type=FAIL", script="echo run $SLURM_RESTART_COUNT; sleep 900")
    wait_current(c, job, [0, 90])
    idle_for(c, job, 4)
    equal(field(c, job, "IdleGpus"), "N/A", "the mark while one node works")
    use(c, "n2", 0)
    wait_field(c, job, "IdleGpus", "preemptible")
    c.wait_text("out", WARNING)
    wait_until("the mail", 60, lambda: "GPUs idle" in box.read_text() and WARNING in box.read_text())
    wait_until("the mark in muster why", 60, lambda: "IdleGpuTime=00:00:02" in c.run("muster", "why", job, user=USER).ok().out)
    use(c, "n2", 90)
    wait_field(c, job, "IdleGpus", "N/A")
    use(c, "n2", 0)
    wait_field(c, job, "IdleGpus", "preemptible")
    c.stop("n2")
    wait_field(c, job, "IdleGpus", "N/A")
    waiter = submit_waiter(c)
    wait_field(c, waiter, "Reason", "Resources")
    equal(field(c, job, "State"), "RUNNING", "the job with a silent node")
    c.start("n2")
    wait_field(c, waiter, "State", "RUNNING")
    wait_field(c, job, "Reason", "its GPUs were idle")
    c.wait_text("out", f"scontrol release {job}")
    record = c.run("sacct", "-nPDX", "-j", job, "-o", "State,IdleGpus,SystemComment").ok().out.splitlines()[0]
    equal(record, "PREEMPTED|preempted|preempted because its GPUs were idle", "the record")
    check(f"by job {waiter}, because its GPUs were idle" in c.run("muster", "why", job).ok().out, "muster why lacks the cause")
    equal([(run["id"], run["gpus"], run["preempted"]) for run in listed(c)], [(str(job), 2, True)], "muster idle-gpus")
    equal(box.read_text().count(WARNING), 1, "mailed warnings")
    c.run("scancel", waiter).ok()
    c.run("scontrol", "release", job, user=USER).ok()
    c.wait_text("out", "run 1", 60)
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_idle_gpus_protected(t):
    """An idle salloc goes, while older jobs stay: a paused one, an exempt one and one on a MIG instance."""
    c = cluster(t, nvml=1, nodes=4)
    cards(c, "n1", lambda text: text.replace(" mem", " mig=1 mem", 1) + "part card=0 uuid=MIG-0 gi=1 ci=0 name=H100_MIG mem=9728\n")
    c.stop("n1")
    c.start("n1")
    c.wait_idle()
    c.run("sacctmgr", "-i", "add", "qos", "serving", "IdleGpuTime=UNLIMITED").ok()
    equal(c.run("sacctmgr", "-nP", "show", "qos", "serving", "format=IdleGpuTime").ok().out, "UNLIMITED\n", "the QOS")
    findings = c.run("muster", "doctor").out
    check("QOS serving has an IdleGpuTime" in findings, "muster doctor does not warn that anyone may take the QOS: %s", findings)
    unmeasured, exempt = submit(c, "-wn1"), submit(c, "-wn2", "--qos=serving")
    paused = submit(c, "-wn3", script='while :; do echo pause 10 >>"$MUSTER_PROGRESS"; sleep 1; done')
    wait_until("the pause", 60, lambda: "PausedUntil" in c.run("scontrol", "show", "job", paused).ok().out)
    set_idle_time(c, "0:02").ok()
    session = Background(c, "salloc", "salloc", "--gres=gpu:1", "-wn4", "cat")
    session.wait_text(WARNING)
    waiters = {node: submit_waiter(c, "-w", node, "--qos=serving") for node in ("n1", "n2", "n3", "n4")}
    session.wait_text("is preempted because its GPUs are idle")
    session.process.stdin.close()
    wait_field(c, waiters["n4"], "State", "RUNNING")
    equal([field(c, job, "State,IdleGpus").split() for job in (unmeasured, exempt, paused)], [["RUNNING", "N/A"]] * 3, "the other jobs")
    with open(os.path.join(c.dir, "muster.conf"), "a") as conf:
        conf.write("MusterIdleGpuPause=0:03\n")
    c.run("scontrol", "reconfigure").ok()
    c.run("sacctmgr", "-i", "modify", "qos", "normal", "set", "IdleGpuTime=0:02").ok()
    wait_field(c, waiters["n3"], "State", "RUNNING")
    equal([field(c, job, "State") for job in (unmeasured, exempt)], ["RUNNING"] * 2, "the jobs after the end of the pause")


@test(sizes="ci full", prolog=False)
def test_idle_gpus_short_pauses(t):
    """Pauses that are repeated on a node without the job's GPUs reach the site's bound too."""
    c = cluster(t, nvml=1, nodes=2, settings={"MusterIdleGpuPause": "0:03"})
    script = 'while :; do echo pause 0:01 >>"$MUSTER_PROGRESS"; sleep 2.5; done'
    job = c.sbatch("-wn1", "--wrap", script, ":", "-wn2", "--gres=gpu:1", user=USER)
    wait_until("a pause", 60, lambda: "LastProgress" in c.run("scontrol", "show", "job", job).ok().out)
    set_idle_time(c, "0:04").ok()
    wait_field(c, submit_waiter(c, "-wn2"), "State", "RUNNING")


@test(prolog=False)
def test_idle_gpus_session(t):
    """The job of an editor session discards its output, so the warning goes to its steps."""
    c = cluster(t, nvml=1, nodes=1)
    job = submit(c, "-o", "/dev/null", "--no-requeue")
    wait_field(c, job, "State", "RUNNING")
    session = Background(c, "session", "srun", "--overlap", "--jobid", job, "sh", "-c", "echo connected; sleep 900")
    session.wait_text("connected")
    set_idle_time(c, "0:02").ok()
    session.wait_text(WARNING)
    submit_waiter(c)
    wait_field(c, job, "State", "PREEMPTED")


@test(sizes="ci full", prolog=False)
def test_idle_gpus_report(t):
    """The job is listed with the gain, and notices nothing. When the site turns the rule on, it is warned before it goes."""
    c = cluster(t, nvml=2, nodes=1, settings={"MusterIdleGpuMode": "report"})
    c.run("sacctmgr", "-i", "modify", "qos", "normal", "set", "IdleGpuTime=0:02").ok()
    job = submit(c, "--gres=gpu:2", "--array=7", "-o", "out", script="echo began; sleep 900")
    wait_field(c, job, "IdleGpus", "reported")
    equal(listed(c), [], "the list while nobody waits")
    waiter = submit_waiter(c)
    wait_until("a gain", 60, lambda: any(run["gained_gpu_hours"] > 2 / 3600 for run in listed(c)))
    equal([(run["id"], run["preempted"]) for run in listed(c)], [(f"{job}_7", False)], "the list")
    check("Runs that would have been: 1." in c.run("muster", "idle-gpus").ok().out, "the text lacks the job")
    equal((c.read("out"), field(c, waiter, "State")), ("began\n", "PENDING"), "the output, and the waiting job")
    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text().replace("MusterIdleGpuMode=report", ""))
    c.run("scontrol", "reconfigure").ok()
    wait_field(c, waiter, "State", "RUNNING")
    c.wait_text("out", WARNING)
    c.wait_text("out", f"scontrol release {job}_7")
    c.check_history()


@test(sizes="ci full", build="plain", prolog=False)
def test_idle_gpus_page(t):
    c = cluster(t, nvml=1, nodes=1, web=True)
    set_idle_time(c, "0:02").ok()
    job = submit(c)
    wait_field(c, job, "IdleGpus", "preemptible")
    b = open_browser(t, c, "/queue")
    b.wait_for("#jobs", "idle GPUs")
    b.go(f"/job/{job}")
    b.wait_for("#idle-mark", "another user's waiting job can preempt it")
    equal(b.console_errors(), [], "errors in the browser's console")


@test(sizes="ci full", prolog=False)
def test_idle_gpus_stall(t):
    """While all jobs are idle, none yields. Then three of them work again, without running a kernel."""
    c = cluster(t, nvml=1, nodes=4)
    jobs = [submit(c, "-wn%d" % number) for number in range(1, 5)]
    set_idle_time(c, "0:02").ok()
    wait_until("the warning", 90, lambda: "are idle (4 jobs)" in c.run("muster", "doctor").out, 1)
    waiter = submit_waiter(c, "-wn4")
    wait_field(c, waiter, "Reason", "Resources")
    equal([field(c, job, "State,IdleGpus").split() for job in jobs], [["RUNNING", "reported"]] * 4, "the stalled jobs")
    for number, work in enumerate(("copies", "encodes", "decodes")):
        use(c, "n%d" % (number + 1), 0, work + "=90")
        wait_current(c, jobs[number], [1])
    wait_field(c, waiter, "State", "RUNNING")
    equal([field(c, job, "State") for job in jobs], ["RUNNING"] * 3 + ["PENDING"], "the jobs after the stall")
