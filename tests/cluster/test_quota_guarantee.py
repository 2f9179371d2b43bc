"""The guarantee of quotas on real daemons."""
import os
import pathlib
import shutil

from harness import TOP, USER, check, equal, test, wait_until
from test_account_quotas import change, doctor_on_quotas
from test_resume import ENABLED

TIME_LIMITS = 10
# Like train.py, it stops when the script asks it to.
TORCHRUN = """#!/bin/sh
until [ -e "$STOP_FILE" ]; do sleep 0.2; done
"""
EPILOG = """#!/bin/sh
[ "$SLURMD_NODENAME" = n1 ] || sleep 2
"""


@test(sizes="full", build="plain", seconds=900, prolog=False)
def test_training_keeps_its_nodes(t):
    """The example script requeues itself before each time limit. Its nodes finish one by one, and borrowers wait for them."""
    epilog = pathlib.Path(t.dir, "epilog")
    epilog.write_text(EPILOG, encoding="utf-8")
    epilog.chmod(0o755)
    c = t.cluster(controllers=1, nodes=3, gpus=0, nvml=1,
                  settings={**ENABLED, "PreemptExemptTime": "00:10:00", "AuthInfo": "cred_expire=3", "Epilog": str(epilog)})
    for line in ("add account owner QuotaTRES=gres/gpu=2", "add account other QuotaTRES=gres/gpu=1", f"add user {USER} account=owner",
                 "add user root account=other"):
        change(c, line)
    shutil.copy(os.path.join(TOP, "deploy/examples/train.sbatch"), c.home)
    c.script(TORCHRUN, "torchrun")
    path = c.home + ":" + c.run("printenv", "PATH").ok().out.strip()
    job = c.sbatch("-A", "owner", "--time=2", "--signal=B:USR1@110", "train.sbatch", user=USER, env={"PATH": path})
    others = [c.sbatch("-A", "other", "--gpus=1", "--wrap", "sleep 3000") for _ in range(3)]

    def runs(number):
        rows = [line.split("|") for line in c.run("sacct", "-nPXD", "-j", number, "-o", "state,nodelist").ok().out.splitlines()]
        return [row for row in rows if row[0] != "PENDING"]

    for count in range(1, TIME_LIMITS + 1):
        wait_until(f"the run after time limit {count}", 120, lambda: len(runs(job)) > count)
    equal(runs(job)[:TIME_LIMITS], [["REQUEUED", "n[1-2]"]] * TIME_LIMITS, "the runs of the training job")
    equal([runs(other) for other in others], [[["RUNNING", "n3"]], [], []], "the runs of the other team")
    c.run("scancel", job).ok()
    wait_until("the borrowers' start", 60, lambda: all(map(runs, others)))
    c.run("scancel", *others).ok()
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_doctor_warns_of_quotas_without_memory_default(t):
    c = t.cluster(controllers=1, nodes=1, gpus=2, settings={"DefMemPerCPU": "0"})
    change(c, "add account lab QuotaTRES=gres/gpu=1")
    status, message = doctor_on_quotas(c)
    check(status == "warning" and "a job without --mem gets all memory" in message, "doctor says %s: %s", status, message)
    change(c, "modify account lab set QuotaTRES=gres/gpu=3")
    message = doctor_on_quotas(c)[1]
    check("gets all memory" in message and "more than the nodes in service" in message, "one warning hides another: %s", message)
