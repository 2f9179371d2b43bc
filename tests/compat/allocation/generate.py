"""Seeded combinations of resource options for a job and for a step in it.

A case is one line of text, which is also its key in the recorded answers:

    HARDWARE LOAD COMMAND JOB-OPTIONS [| STEP-OPTIONS [| OPTIONS OF A STEP THAT IS ALREADY RUNNING]]

Only Random.random() is used, because Python keeps its sequence stable between versions."""
import random
from typing import NamedTuple


class Case(NamedTuple):
    hardware: str  # a key of observe.HARDWARE
    load: str  # "idle" or "busy"
    command: str
    job: tuple
    step: tuple | None = None
    beside: tuple | None = None

    def __str__(self):
        parts = [(self.hardware, self.load, self.command) + self.job, self.step, self.beside]
        return " | ".join(" ".join(words) for words in parts if words is not None).strip()


def parse(line):
    head, *steps = [tuple(part.split()) for part in line.split("|")]
    return Case(*head[:3], head[3:], *steps)


# Each group is a list of (weight, options). One entry is drawn from each group, and "a/b/c" after "=" draws a value.
JOB = [
    [(40, ""), (50, "--nodes=1/1/1/2/2/2/3"), (9, "--nodes=1-2/2-3/1-3"), (1, "--nodes=4")],
    [(28, ""), (42, "--ntasks=1/2/2/3/4/4/5/6/8/12"), (18, "--ntasks-per-node=1/2/2/3/4"),
     (6, "--ntasks=2/4/6/8 --ntasks-per-node=2/3/4"), (2, "--ntasks=2/4/6 --ntasks-per-socket=1/2"),
     (3, "--ntasks=2/4/6 --ntasks-per-core=1"), (1, "--ntasks=25")],
    [(55, ""), (40, "--cpus-per-task=1/2/2/2/3/4/4/8"), (4, "--mincpus=2/3/6"), (1, "--cpus-per-task=9")],
    [(55, ""), (22, "--mem=0/500/500/1G/3000/3000/7000"), (22, "--mem-per-cpu=50/200/500/1G/1500"), (1, "--mem=9000")],
    [(48, ""), (12, "--gres=gpu:1/gpu:1/gpu:2/gpu:3/gpu:4/gpu:a:2/gpu:0/gpu:5"), (12, "--gpus=1/2/2/3/4/5/8/a:2/0"),
     (8, "--gpus-per-node=1/2/3/4/a:1"), (12, "--gpus-per-task=1/1/1/2/2/a:1/0"),
     (2, "--sockets-per-node=1/2 --gpus-per-socket=1/2"), (2, "--gpus=2/4/6 --gpus-per-task=1/2"),
     (1, "--gpus=2/4 --gpus-per-node=1/2"), (1, "--gpus-per-node=2/3/4 --gpus-per-task=1/2"),
     (2, "--gpus=1/2/4 --ntasks-per-gpu=1/2")],
    [(82, ""), (15, "--exclusive"), (3, "--overcommit")],
    [(88, ""), (9, "--nodelist=n1/n2/n3/n1,n2/n2,n3"), (3, "--exclude=n1/n3")],
    [(92, ""), (8, "--distribution=block/cyclic/cyclic/block:block")],
    [(92, ""), (4, "--threads-per-core=1"), (4, "--hint=nomultithread")],
]
PER_GPU = [[(82, ""), (18, "--cpus-per-gpu=1/2/2/3")], [(85, ""), (15, "--mem-per-gpu=100/1000/3000")]]
STEP = [
    [(65, ""), (35, "--nodes=1/1/1/2")],
    [(35, ""), (55, "--ntasks=1/1/1/2/2/3/4"), (10, "--ntasks-per-node=1/1/2")],
    [(72, ""), (28, "--cpus-per-task=1/1/2/2/4")],
    [(82, ""), (9, "--mem=0/50/400/2000"), (9, "--mem-per-cpu=20/100/400")],
    [(70, ""), (14, "--exact"), (8, "--exclusive"), (5, "--overlap"), (3, "--overcommit")],
    [(94, ""), (6, "--distribution=block/cyclic/block:block/plane=2")],
]
STEP_GPUS = [[(52, ""), (14, "--gres=gpu:1/gpu:1/gpu:2/none"), (14, "--gpus=1/1/2/0"), (5, "--gpus-per-node=1/2"),
              (15, "--gpus-per-task=1/1/1/2")]]
CPU_BINDING = [[(82, ""), (18, "--cpu-bind=cores/cores/threads/sockets/none")]]
GPU_BINDING = [[(85, ""), (15, "--gpu-bind=none/per_task:1/single:1/map_gpu:0/mask_gpu:0x1")]]
BESIDE = [[(1, "--nodes=1 --ntasks=1")], [(3, "--exact"), (1, ""), (1, "--overlap")], [(2, "--mem-per-cpu=20"), (1, "")],
          [(1, "--gres=none"), (1, "")]]


def one_of(rng, choices):
    return choices[int(rng.random() * len(choices))]


def draw(rng, groups):
    words = []
    for group in groups:
        for word in one_of(rng, [options for weight, options in group for _ in range(weight)]).split():
            name, sign, values = word.partition("=")
            words.append(name + sign + one_of(rng, values.split("/")))
    return words


def add_per_gpu(rng, words):
    """CPUs or memory per GPU replace the options that they exclude, except now and then."""
    for word in draw(rng, PER_GPU):
        rivals = ("--cpus-per-task=",) if word.startswith("--cpus") else ("--mem=", "--mem-per-cpu=")
        if rng.random() < 0.95:
            words[:] = [w for w in words if not w.startswith(rivals)]
        words.append(word)


def make_case(rng):
    hardware, load = one_of(rng, ["flat", "flat", "flat", "smt"]), one_of(rng, ["idle", "busy"])
    command = one_of(rng, ["sbatch", "sbatch", "salloc", "srun"])
    job = draw(rng, JOB)
    gpus = any("gpu" in word for word in job)
    if gpus:
        add_per_gpu(rng, job)
    binding = draw(rng, CPU_BINDING + (GPU_BINDING if gpus else []))
    if command == "srun":
        return Case(hardware, load, command, tuple(job + binding))
    step = draw(rng, STEP)
    if gpus or rng.random() < 0.03:
        step += draw(rng, STEP_GPUS)
        if rng.random() < 0.4:
            add_per_gpu(rng, step)
    beside = tuple(draw(rng, BESIDE)) if rng.random() < 0.12 else None
    return Case(hardware, load, command, tuple(job), tuple(step + binding), beside)


def cases(seed, count, make=make_case):
    """The first COUNT distinct cases of SEED."""
    rng, found = random.Random(seed), {}
    while len(found) < count:
        case = make(rng)
        found[str(case)] = case
    return list(found.values())
