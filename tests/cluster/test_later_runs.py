"""A job's first run truncates its output, and every later run appends."""
import pathlib

from harness import USER, equal, test, wait_until

SCRIPT = """#!/bin/sh
run=${SLURM_RESTART_COUNT:-0}
echo "run $run"
echo "run $run" >&2
srun -n1 -o $1.step -e $1.step-errors sh -c "echo run $run; echo run $run >&2"
srun -n1 -o $1.task%t echo "run $run"
srun -n1 -o $1.scratch --open-mode=truncate echo "run $run"
touch $1.ran$run
[ $run = 0 ] || exit 0
[ $1 = exit ] && exit 7
exec sleep 600
"""
ENDINGS = ("out", "errors", "step", "step-errors", "task0")


def runs_in(c, name):
    return [line for line in c.read(name).splitlines() if line.startswith(("run ", "old"))]


def plant_old_files(c, name):
    for ending in ENDINGS:
        path = pathlib.Path(c.home, f"{name}.{ending}")
        path.write_text("old\n")
        path.chmod(0o666)


@test(prolog=False)
def test_later_runs_append(t):
    """After a request, an exit code and a node's failure, also in an array and a heterogeneous job."""
    c = t.cluster(controllers=1, nodes=2, cpus=8, settings={"AuthInfo": "cred_expire=1", "RequeueExit": "7", "KillWait": "1"})
    script = c.script(SCRIPT)
    options = {"request": ["-wn1"], "exit": ["-wn1"], "array": ["-wn1", "-a3"], "het": ["-wn1", ":", "-wn1", "--mem=16"], "node": ["-xn1"],
               "truncate": ["-wn1", "--open-mode=truncate"]}
    jobs = {}
    for name, words in options.items():
        plant_old_files(c, name)
        jobs[name] = c.sbatch("--mem=16", "-o", name + ".out", "-e", name + ".errors", *words, script, name, user=USER)
    for name in jobs:
        c.read(name + ".ran0", 60)
    c.run("scontrol", "requeue", *(jobs[name] for name in ("request", "array", "het", "truncate"))).ok()
    c.run("scontrol", "update", "nodename=n2", "state=down", "reason=test").ok()
    c.run("scontrol", "update", "nodename=n2", "state=resume").ok()
    for name in jobs:
        c.read(name + ".ran1", 60)
    wait_until("the end of all jobs", 60, lambda: not c.run("squeue", "-h").ok().out)
    for name in jobs:
        for ending in ENDINGS:
            equal(runs_in(c, f"{name}.{ending}"), ["run 1"] if name == "truncate" else ["run 0", "run 1"], f"{name}.{ending}")
        equal(runs_in(c, name + ".scratch"), ["run 1"], "the file of a step that asks for truncation")


@test(sizes="ci full", prolog=False)
def test_child_of_a_later_run(t):
    """A job that a later run submits is in its first run."""
    c = t.cluster(controllers=1, nodes=1, settings={"AuthInfo": "cred_expire=1", "RequeueExit": "7"})
    plant_old_files(c, "child")
    c.sbatch("--mem=16", "--wrap", '[ "$SLURM_RESTART_COUNT" ] || exit 7; '
             'sbatch --mem=16 -o child.out --wrap "echo run child; srun -o child.step echo run child; touch child.ran"', user=USER)
    c.read("child.ran", 60)
    c.wait_ended()
    equal([runs_in(c, "child.out"), runs_in(c, "child.step")], [["run child"]] * 2, "the output of the child")


@test(sizes="ci full", seconds=240, prolog=False)
def test_recurring_runs_append(t):
    """The runs of a scrontab entry, and the replicas of a service."""
    c = t.cluster(controllers=1, nodes=1, cpus=4, settings={"ScronParameters": "enable"})
    c.run("scontrol", "update", "PartitionName=debug", "AllowServices=YES").ok()
    plant_old_files(c, "cron")
    c.run("scrontab", "-", stdin=f"#SCRON --mem=16 -o {c.home}/cron.out\n* * * * * echo run cron; echo >>{c.home}/cron.count\n").ok()
    service = c.sbatch("-Jllm", "--replicas=1", "--mem=16", "-o", "llm.out", "--wrap", "echo run replica; echo >>llm.count", user=USER)
    wait_until("two replicas", 60, lambda: len(c.read("llm.count")) >= 2)
    c.run("scancel", service).ok()
    equal(runs_in(c, "llm.out")[:2], ["run replica"] * 2, "the output of the replicas")
    wait_until("two runs of the entry", 180, lambda: len(c.read("cron.count", 90)) >= 2)
    c.run("scrontab", "-r").ok()
    c.wait_ended()
    equal(runs_in(c, "cron.out")[:2], ["run cron"] * 2, "the output of the entry")
