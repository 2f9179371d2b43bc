"""The time from scontrol update state=down to the next start of a job's script, with a spare node and a long queue."""
import os
import pathlib
import statistics
import time

import benchlib
import slurm_beside
from bench_faults import in_namespaces
from harness import Skip, wait_until

GOAL_SEC = 2
JOB = "-N2 --exclusive -t 60 -o /dev/null --wrap 'echo $(date +%s.%N) $(scontrol show hostnames) >>starts; srun sleep 3000'"
# Each would fit on the healthy node and the spare one.
QUEUE = "seq %d | xargs -P4 -I{} sbatch -Q -N2 --exclusive -t 60 -o /dev/null --wrap 'sleep 5'"


def measure(shell, directory, option, queued, rounds):
    """SHELL runs a script in DIRECTORY and returns its output. Yields seconds."""
    starts = pathlib.Path(directory, "starts")

    def start(number):
        lines = wait_until("start %d" % number, 900, lambda: starts.read_text().splitlines()[number:], 0.05)
        return lines[0].split()
    starts.touch()
    shell("sbatch %s %s" % (option, JOB))
    start(0)
    for _ in range(queued // 500):
        shell(QUEUE % 500)
    for number in range(rounds):
        node = start(number)[-1]
        time.sleep(2)
        began = float(shell("date +%%s.%%N; scontrol update nodename=%s state=down reason=benchmark" % node))
        yield float(start(number + 1)[0]) - began
        shell("scontrol update nodename=%s state=resume" % node)
        wait_until("the spare node", 300, lambda: shell("sinfo -h -n %s -o %%t" % node).strip() in ("idle", "plnd"), 0.5)


def report(bench, what, samples, **beside):
    bench.row(what, statistics.median(samples), "s", worst=max(samples), samples=len(samples), **beside)


def bench_resume(bench):
    c = bench.cluster({"SlurmctldParameters": "enable_expedited_requeue"}, nodes=3)
    commands, queued = benchlib.Commands.of(c), bench.sized(500, 10000, 10000)
    samples = measure(lambda script: "\n".join(commands.lines("bash", "-ec", script)), c.home, "--requeue=expedite", queued,
                      bench.sized(2, 10, 20))
    report(bench, "restart after a node fault, %d jobs queued" % queued, list(samples), target=GOAL_SEC)


@in_namespaces
def measure_slurm(bench):
    """Slurm's best case. With a queue of equal priority, the requeued job waits behind all of it."""
    with slurm_beside.real() as slurm:
        slurm.configure("ReturnToService=2", "ReturnToService=0")
        samples = list(measure(slurm.do, slurm_beside.WORK, "--requeue", 0, bench.sized(1, 3, 5)))
        report(bench, "%s: restart after a node fault, empty queue" % slurm.do("sinfo -V").strip(), samples)


def bench_resume_slurm(bench):
    if not os.environ.get("MUSTER_SLURM_ROOT"):
        raise Skip("MUSTER_SLURM_ROOT is not set")
    measure_slurm(bench)
