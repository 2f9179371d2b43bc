"""Doctor, /readyz, the metrics and ping report a leader whose scheduling makes no progress, and no other."""
import concurrent.futures
import os
import pathlib

from harness import check, equal, local, test, wait_until
from test_agent_network import edit_conf
from test_explain import reconfigure
from test_monitoring import expect, get

JOB = ("--mem=100", "--wrap", "true")
STALLED = 'muster_condition{condition="scheduling_stalled",level="fault"}'
NO_PROGRESS = "scheduling has made no progress"
MORE_JOBS_THAN_A_SLICE = 1200


class Site:
    """A cluster whose controller has the fault VARIABLE of fault.c while the file self.switch exists."""

    def __init__(self, t, label, variable):
        self.port, = local.free_ports(1)
        settings = {"MusterMetrics": "127.0.0.1:%d" % self.port, "PriorityType": "priority/basic"}
        self.c = c = t.cluster(label, controllers=1, nodes=1, settings=settings)
        self.switch = pathlib.Path(c.home, "fault")
        c.stop("c1")
        c.c["controllers"]["c1"].update(build=os.environ["MUSTER_BUILD"] + "/tests/cluster", env={variable: str(self.switch)})
        c.start("c1")
        c.leader(60)
        reconfigure(c, "PartitionName=closed Nodes=n1 State=DOWN")
        self.check_runs(c.sbatch(*JOB))

    def check_runs(self, job):
        self.c.wait_ended(job)
        equal(self.c.run("sacct", "-XnP", "-o", "State", "-j", job).ok().out, "COMPLETED\n", "the job's state")

    def break_down(self):
        self.switch.touch()
        self.switch.chmod(0o666)

    def check_reported(self, job, *words):
        def is_reported():
            equal(self.c.run("squeue", "-h", "-t", "all", "-j", job, "-o", "%T").ok().out, "PENDING\n", "a job on an idle node")
            return NO_PROGRESS in get(self.port, "/readyz")[1]
        wait_until("the stall in /readyz", 120, is_reported, 1)
        status, text = get(self.port, "/readyz")
        equal(status, 503, "the status of /readyz")
        doctor = self.c.run("muster", "doctor")
        equal(doctor.code, 1, "doctor's exit code")
        ping = self.c.run("scontrol", "ping")
        for shown in text, doctor.out, ping.out + ping.err:
            check(all(word in shown for word in (NO_PROGRESS, *words)), "the stall is not described in %r", shown)
        expect(self.port, {STALLED: 1})
        equal(get(self.port, "/readyz/replica"), (200, "ok\n"), "the replica's readiness")

    def check_recovery(self, job):
        self.switch.unlink()
        self.check_runs(job)
        wait_until("readiness", 60, lambda: get(self.port, "/readyz") == (200, "ok\n"))
        expect(self.port, {STALLED: 0})


def pause_cycles(site, pool):
    """Another PriorityType resets all priorities in slices, for which scontrol and the next cycle wait. Returns a job."""
    site.c.run("muster", "bench", "submit", "-n", MORE_JOBS_THAN_A_SLICE, "-c", 16, "-p", "closed", "--run", timeout=120).ok()
    site.break_down()
    edit_conf(site.c, "priority/basic", "priority/multifactor")
    pool.submit(site.c.run, "scontrol", "reconfigure", timeout=300)
    wait_until("the new PriorityType", 60, lambda: "priority/multifactor" in site.c.run("scontrol", "show", "config").out)
    return site.c.sbatch(*JOB)


@test(sizes="ci full", build="plain", prolog=False, seconds=400)
def test_stalled_scheduling(t):
    """The clusters wait side by side. The healthy one begins first, so it has waited longest when the others report."""
    healthy = Site(t, "healthy", "MUSTER_FAULT_VOID")
    rejected = Site(t, "rejected", "MUSTER_FAULT_VOID")
    rejected.c.audit = lambda name: None  # The harness would find the forged decisions.
    paused = Site(t, "paused", "MUSTER_FAULT_NO_SLICES")

    running = healthy.c.sbatch("--exclusive", "-o", "busy", "--wrap", "echo running; exec sleep 600")
    healthy.c.wait_text("busy", "running")
    waiting = [healthy.c.sbatch(*JOB), healthy.c.sbatch("-p", "closed", *JOB)]

    rejected.break_down()
    rejected_job, cancelled_job = rejected.c.sbatch(*JOB), rejected.c.sbatch(*JOB)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            paused_job = pause_cycles(paused, pool)
            rejected.check_reported(rejected_job, "rejected")
            rejected.c.run("scancel", cancelled_job).ok()
            rejected.check_recovery(rejected_job)
            paused.check_reported(paused_job, "a change to many priorities")
            paused.check_recovery(paused_job)
            paused.c.run("scancel", "-p", "closed").ok()
        finally:
            paused.switch.unlink(missing_ok=True)

    equal(healthy.c.run("squeue", "-h", "-j", "%d,%d" % tuple(waiting), "-o", "%T").ok().out.split(), ["PENDING"] * 2, "the queue")
    expect(healthy.port, {STALLED: 0})
    healthy.c.run("scancel", *waiting, running).ok()
    healthy.c.wait_ended(running)
    check("scheduling_stalled" not in pathlib.Path(healthy.c.dir, "log", "c1.log").read_text(), "a false alarm")


@test(sizes="ci full", build="plain", prolog=False, seconds=240)
def test_slice_that_does_not_return(t):
    site = Site(t, "c", "MUSTER_FAULT_HANG")
    first = site.c.sbatch("--mem=100", "--wrap", "until test -e go; do sleep 0.1; done")
    job = site.c.sbatch("-d", "afterok:%d" % first, *JOB)
    wait_until("the first job", 60, lambda: site.c.run("squeue", "-h", "-j", first, "-o", "%T").out == "RUNNING\n")
    site.break_down()
    try:
        pathlib.Path(site.c.home, "go").touch()
        wait_until("a slice that hangs", 60, lambda: site.switch.stat().st_size)
        wait_until("the stall in /readyz", 60, lambda: "the main thread is stalled" in get(site.port, "/readyz")[1])
        expect(site.port, {'muster_condition{condition="thread_stalled",level="fault"}': 1})
        doctor = site.c.run("muster", "doctor")
        check(doctor.code == 1 and "the main thread is stalled" in doctor.out, "doctor says %r", doctor.out)
        site.check_recovery(job)
    finally:
        site.switch.unlink(missing_ok=True)
