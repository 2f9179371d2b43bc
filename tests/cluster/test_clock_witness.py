"""Which node a starting controller believes about the time."""
import time

import inject
from harness import check, local, test, wait_until


@test(sizes="full", build="plain", prolog=False)
def test_new_agent_does_not_confirm_a_clock(t):
    """n2 has just started and reports first. n1, which has known the cluster's time, reports right after it."""
    c = t.cluster(controllers=1, gpus=0, start=False, settings={"MusterHeartbeat": "1"})
    clock = inject.Clock(c, "c1")
    local.up(c.c)
    c.wait_ended(c.sbatch("-N2", "--wrap", "sleep 2"))
    c.stop("n2")
    with inject.paused(c, "n1"):
        c.kill("c1")
        clock.set(90)
        c.start("c1")
        c.start("n2")
        wait_until("the start of n2", 60, lambda: c.read("../log/n2.log").count("started on node") == 2, 0.02)
        time.sleep(0.3)
    job = c.sbatch("-H", "--wrap", "true")
    submitted = int(c.run("squeue", "-h", "-j", job, "-o", "%V", env={"SLURM_TIME_FORMAT": "%s"}).ok().out)
    check(submitted < time.time() + 30, "the cluster's time is %d s ahead", submitted - time.time())
