"""Seeded requests of the kinds that GPU and MPI users write, for four idle nodes of 16 cores and 4 GPUs.

Unlike generate.py's combinations, the options of one request agree with each other. Each function returns the options of a job and the
steps that such a job would run."""
from generate import Case, one_of

CORES, GPUS = 16, 4


def node_gpus(pick, count):
    return pick(f"--gres=gpu:{count}", f"--gres=gpu:{count}", f"--gres=gpu:a:{count}", f"--gpus-per-node={count}",
                f"--gpus-per-node={count}", f"--gpus-per-node=a:{count}")


def task_count(pick, nodes, each):
    return f"--nodes={nodes} " + pick(*[f"--ntasks-per-node={each}"] * 3, f"--ntasks={nodes * each}",
                                      f"--ntasks={nodes * each} --ntasks-per-node={each}")


def task_cpus(pick, tasks_per_node):
    return pick("", *[f"--cpus-per-task={cpus}" for cpus in (1, 2, 3, 4, 6, 8, 12, 16) if cpus * tasks_per_node <= CORES])


def one_process(pick):
    gpus = pick(1, 1, 2, 3, 4)
    cpus = pick(task_cpus(pick, 1), task_cpus(pick, 1), f"--cpus-per-gpu={pick(2, 4)}")
    job = [pick("", "--nodes=1", "--ntasks=1", "--nodes=1 --ntasks=1"), pick(node_gpus(pick, gpus), f"--gpus={gpus}"), cpus]
    return job, ["--ntasks=1"]


def launcher_per_node(pick):
    """torchrun, DeepSpeed, Ray"""
    nodes, gpus = pick(1, 2, 2, 3, 4), pick(1, 2, 4, 4)
    request = pick(node_gpus(pick, gpus), node_gpus(pick, gpus), f"--gpus-per-task={gpus}", f"--gpus={nodes * gpus}")
    # srun(1): --gpus-per-task needs a number of tasks.
    size = task_count(pick, nodes, 1) if "per-task" in request else pick(task_count(pick, nodes, 1), f"--nodes={nodes}")
    job = [size, pick(task_cpus(pick, 1), task_cpus(pick, 1), "--cpus-per-gpu=4"), request]
    return job, ["--nodes=1 --ntasks=1", "--ntasks-per-node=1", f"--nodes={nodes} --ntasks={nodes}"]


def rank_per_gpu(pick):
    nodes, gpus = pick(1, 2, 2, 3, 4), pick(2, 3, 4, 4, 4)
    job = [task_count(pick, nodes, gpus), task_cpus(pick, gpus),
           pick(node_gpus(pick, gpus), node_gpus(pick, gpus), "--gpus-per-task=1", f"--gpus={nodes * gpus}"),
           pick(*[""] * 6, "--gpu-bind=closest", "--gpu-bind=none", "--gpu-bind=single:1", "--gres-flags=enforce-binding")]
    return job, ["--gpus-per-task=1", "--cpu-bind=cores", "--cpu-bind=none", f"--ntasks={nodes * gpus}", "--nodes=1 --ntasks=1",
                 f"--ntasks={nodes} --ntasks-per-node=1"]


def gpus_on_any_nodes(pick):
    gpus = pick(2, 4, 6, 8, 8, 12, 16)
    job = pick(f"--ntasks={gpus} --gpus={gpus}", f"--ntasks={gpus} --gpus-per-task=1", f"--ntasks={gpus} --gpus-per-task=1",
               f"--ntasks={gpus // 2} --gpus-per-task=2", f"--gpus={gpus} --ntasks-per-gpu=1", f"--gpus={gpus} --gpus-per-task=1")
    return [job, pick(task_cpus(pick, GPUS), task_cpus(pick, GPUS), "--cpus-per-gpu=2")], ["--cpu-bind=cores", "--gpu-bind=none"]


def ranks_sharing_gpus(pick):
    nodes, gpus, ranks = pick(1, 1, 2, 4), pick(1, 2, 4), pick(2, 4)
    job = [task_count(pick, nodes, gpus * ranks), task_cpus(pick, gpus * ranks), pick(node_gpus(pick, gpus), f"--gpus={nodes * gpus}")]
    return job, ["--cpu-bind=cores", f"--gpu-bind=single:{ranks}"]


def task_farm(pick):
    nodes, each = pick(1, 1, 2), pick(2, 4)
    job_gpus, step_gpus = pick(("", ""), (f"--gres=gpu:{each}", "--gres=gpu:1"), (f"--gpus={nodes * each}", "--gpus=1"),
                               ("--gpus-per-task=1", ""), (f"--gpus-per-node={each}", "--gpus-per-node=1"))
    steps = [f"--nodes=1 --ntasks=1 {flag} {step_gpus}" for flag in ("--exact", "--exclusive")]
    return [task_count(pick, nodes, each), task_cpus(pick, each), job_gpus], steps


def mpi(pick):
    nodes, each = pick(1, 2, 2, 3, 4), pick(2, 4, 8, 12, 16, 16)
    job = [pick(task_count(pick, nodes, each), task_count(pick, nodes, each), f"--ntasks={nodes * each}"),
           pick(*[""] * 5, "--ntasks-per-core=1", "--distribution=cyclic", "--distribution=block:block")]
    return job, ["--cpu-bind=cores", f"--ntasks={nodes * each}", f"--ntasks={nodes * each // 2}", "--distribution=cyclic"]


def mpi_with_threads(pick):
    nodes, (each, cpus) = pick(1, 2, 2, 3, 4), pick((1, 16), (2, 8), (2, 4), (2, 6), (4, 4), (4, 2), (4, 3), (8, 2))
    job = [pick(task_count(pick, nodes, each), task_count(pick, nodes, each), f"--ntasks={nodes * each}"), f"--cpus-per-task={cpus}",
           pick(*[""] * 5, f"--ntasks-per-socket={each // 2}" if each > 1 else "", "--distribution=block:block")]
    return job, [f"--cpus-per-task={cpus}", f"--cpus-per-task={cpus} --cpu-bind=cores", f"--ntasks={nodes * each}"]


KINDS = [one_process, launcher_per_node, rank_per_gpu, mpi, mpi_with_threads] * 2 + [rank_per_gpu, gpus_on_any_nodes, ranks_sharing_gpus,
                                                                                     task_farm]


def make_case(rng):
    def pick(*choices):
        return one_of(rng, choices)

    hardware, command = pick("large", "large", "large-smt"), pick("sbatch", "sbatch", "sbatch", "salloc", "srun")
    job, steps = pick(*KINDS)(pick)
    per_gpu = ["--mem-per-gpu=2G"] if "gpu" in " ".join(job) else []
    job += [pick("", "", "--mem=0", "--mem=4G", "--mem=6000", "--mem-per-cpu=200", *per_gpu), pick(*[""] * 5, "--exclusive")]
    if hardware == "large-smt":
        job.append(pick("", "", "", "--hint=nomultithread", "--threads-per-core=1"))
    step = None if command == "srun" else tuple(pick("", pick(*steps)).split())
    return Case(hardware, "idle", command, tuple(" ".join(job).split()), step)
