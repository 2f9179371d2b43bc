"""What the tests of controller faults check: running jobs survive, new ones run, and the health checks tell the truth."""
import itertools
import json
import os

from harness import equal, wait_until
from test_monitoring import get

TIMEOUT_SEC = 6
serial = itertools.count()


def plan(t, settings=None, **options):
    """A cluster that has not started, in which a node that goes down stays down."""
    return t.cluster(gpus=0, start=False, **options, settings={
        "SlurmdTimeout": str(TIMEOUT_SEC), "ReturnToService": "0", "MusterMetrics": t.dir + "/%n.metrics", **(settings or {})})


class Survivors:
    """One running job on each node."""

    def __init__(self, c):
        self.c = c
        script = "echo started; until [ -e finish ]; do sleep 0.5; done; echo finished"
        self.jobs = [c.sbatch("-w", node, "-t10", "--mem=16", "--no-requeue", "--wrap", script) for node in c.c["nodes"]]
        for job in self.jobs:
            c.read("slurm-%d.out" % job, 60)

    def finish(self):
        open(os.path.join(self.c.home, "finish"), "w").close()
        for job, (state, _, _) in self.c.wait_ended(*self.jobs).items():
            equal((state, self.c.read("slurm-%d.out" % job)), ("COMPLETED", "started\nfinished\n"), "job %d" % job)


def run_on_every_node(c, **how):
    """Returns the last job."""
    for node in c.c["nodes"]:
        name = "new-%d" % next(serial)
        words = ["sbatch", "--parsable", "--token", name, "-w", node, "-t1", "--mem=16", "-o", name, "--wrap", "echo $SLURMD_NODENAME"]
        job = int(wait_until("a submission", 40, lambda: c.run(*words, **how).out))
        wait_until("the output of a new job on " + node, 40, lambda: c.read(name, 40) == node + "\n")
    return job


def readiness(c, name):
    return get("%s/%s.metrics" % (c.test.dir, name), "/readyz")


def doctor_faults(c):
    findings = json.loads(c.run("muster", "doctor", "--json").out)["checks"]
    return [f["message"] for f in findings if f["check"] == "health" and f["status"] == "fault"]


def expect_fault(c, name, text):
    def unready():
        status, body = readiness(c, name)
        return status == 503 and text in body
    wait_until("/readyz of %s to say %r" % (name, text), 40, unready, 0.3)
    wait_until("doctor to say %r" % text, 40, lambda: any(name in line and text in line for line in doctor_faults(c)), 0.5)


def expect_health(c):
    for name in c.up_controllers():
        wait_until(name + " to be ready", 40, lambda: readiness(c, name) == (200, "ok\n"), 0.3)
    wait_until("a clean doctor", 40, lambda: not doctor_faults(c), 0.5)
    wait_until("all nodes in service", 40, lambda: not c.run("sinfo", "-h", "-R").ok().out, 0.5)
