"""The leader judges a node's report again if the job changes while the report is being logged."""
import os
from pathlib import Path

from harness import check, test, wait_until


@test(prolog=False)
def test_outdated_outcome(t):
    """Two components fail on one node while the controller is down, so their reports come in one request.
    The first ends both components, and so outdates the outcome of the second."""
    prolog, started, go = (Path(t.dir) / name for name in ("prolog", "started", "go"))
    started.mkdir()
    prolog.write_text(f"#!/bin/sh\n: >{started}/$SLURM_JOB_ID\nuntil [ -e {go} ]; do /bin/sleep 0.1; done\nexit 1\n")
    prolog.chmod(0o755)
    c = t.cluster(controllers=1, nodes=1, settings={"Prolog": str(prolog)})
    job = c.sbatch("--mem=10", "--wrap", "true", ":", "--mem=10")
    wait_until("both prologs run", 30, lambda: len(os.listdir(started)) == 2)
    c.stop("c1")
    go.touch()
    for component in (job, job + 1):
        c.wait_logged("n1", f"job {component} run 1 ended on this node")
    c.stop("n1")  # It may be repeating a request that has only one of the reports.
    c.start("c1")
    c.start("n1")
    wait_until("both components are requeued", 30, lambda: c.run("squeue", "-h", "-o", "%T").ok().out.split() == ["PENDING"] * 2)
    lines = c.run("muster", "events", "--json", "--kind", "attempt_ended").ok().out.splitlines()
    check(len(lines) > 2, "no report was logged again: %s", lines)
