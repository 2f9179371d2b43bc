"""What the errors of a GPU mean for a run that then fails, and the health of the NVLink fabric."""
import os
import re

from gpu_driver import PROGRAM, KernelLog, end_program, program_pipe
from harness import USER, check, equal, local, test, wait_until
from test_gpu_states import change, wait_in_service
from test_gpus import cards, cluster, drained
from test_resume import ENABLED, runs

RESUMED = ["gpu_fault", "completed"]


def start(c, *options, nodes=("n1",), command="./cuda"):
    job = c.sbatch("--gres=gpu:1", "--mem=50", "--requeue=expedite", "-o", "out.%j", *options, "--wrap", command, user=USER)
    wait_until("the program", 60, lambda: all(os.path.exists(program_pipe(c, job, node)) for node in nodes))
    return job


def check_runs(c, job, causes, xids):
    wait_until("the end of job %s" % job, 60, lambda: not c.run("squeue", "-h", "-j", job).ok().out)
    found = runs(c, job)
    equal([run["cause"] for run in found], causes, "the runs of job %s" % job)
    lists = re.findall(r"; Xid ([\d, ]+) on GPU", "".join(run["text"] for run in found))
    equal([int(xid) for text in lists for xid in text.split(",")], xids, "the Xids of job %s" % job)


def check_single_runs(c, kernel):
    markers = iter(range(96, 106))  # Harmless Xids of an idle GPU show how far the agent has read.
    for xids, code, causes in (([13, 43], 1, ["failed"]), ([145], 1, ["failed"]), ([45], 1, ["failed"]), ([94], 0, ["completed"]),
                               ([], 1, ["failed"]), ([94, 145, 137, 45], 1, ["failed"]), ([145, 45], 1, RESUMED)):
        job = start(c, "-wn1")
        for xid in xids:
            kernel.xid(0, xid)
        marker = next(markers)
        kernel.xid(3, marker)
        c.wait_logged("n1", "Xid %d," % marker)
        end_program(c, job, "n1", code)
        check_runs(c, job, causes, xids if code else [])
        equal(re.findall("has reported errors; Xid (.*) on GPU 0 of n1", c.read("out.%s" % job)),
              [", ".join(map(str, xids))] if xids and code else [], "the Xids in the output")


def check_restarts(c, kernel):
    """One error is read before the agent stops, and the others after the scripts have exited. GPU 3 has none."""
    jobs = [start(c, "-wn1") for _ in range(4)]
    kernel.xid(0, 94)
    kernel.xid(0, 63)
    c.wait_logged("n1", "Xid 63,")
    c.stop("n1")
    kernel.xid(2, 94, age_sec=1000)
    kernel.xid(1, 94)
    for job in jobs:
        end_program(c, job, "n1")
    c.start("n1")
    for job, causes, xids in zip(jobs, (RESUMED, RESUMED, ["failed"], ["failed"]), ([94, 63], [94], [94], [])):
        check_runs(c, job, causes, xids)


@test(sizes="ci full", prolog=False)
def test_gpu_errors(t):
    """Only a recent hardware error on its own GPU makes a failed run resume."""
    c = cluster(t, nvml=4, nodes=3, cpus=4, settings=ENABLED)
    local.write(os.path.join(c.home, "cuda"), PROGRAM, 0o755)
    c.stop("n1")
    kernel = KernelLog(c, "n1")
    c.start("n1")
    c.wait_idle()
    check_single_runs(c, kernel)
    check_restarts(c, kernel)

    # Only NVML tells of this error. It is on the second node, and the script exits with 0.
    job = start(c, "-N2", nodes=("n1", "n2"), command="srun -K ./cuda; true")
    cards(c, "n2", lambda text: text + "xid card=0 code=149\nrecovery card=0 action=4\nxid card=0 code=45\n")
    end_program(c, job, "n2")
    check_runs(c, job, RESUMED, [149, 45])
    equal(runs(c, job)[1]["nodes"], "n[1,3]", "the nodes of the second run")
    for text in c.read("out.%s" % job), c.run("muster", "why", job).ok().out, c.run("muster", "interruptions").ok().out:
        check("; Xid 149, 45 on GPU 0 of n2" in text, "the Xids are missing: %s", text)

    change(c, "n3", lambda text: text + "fabric card=1 state=3 health=0x9a\n")
    drained(c, "n3", "gpu 1 not ready: the NVLink fabric is unhealthy")
    change(c, "n3", lambda text: text.replace("0x9a", "0xa9"))
    drained(c, "n3", "gpu 1 not ready: the NVLink bandwidth is degraded")
    change(c, "n3", lambda text: text.replace("0xa9", "0xa6"))
    wait_until("the recovery", 60, lambda: "Condition=FABRIC_RECOVERING Effect=report" in c.run("scontrol", "show", "node", "n3").out)
    wait_in_service(c, "n3")
    c.check_history()
