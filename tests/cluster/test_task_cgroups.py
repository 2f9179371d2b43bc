"""What is measured and confined for each task of a step: JobAcctGatherType, JobAcctGatherParams and ConstrainTaskGPUs."""
from harness import USER, check, equal, test, wait_until

CGROUP = {"JobAcctGatherType": "jobacct_gather/cgroup"}
# Task N has 40 * (N + 1) MiB, which four processes share. With an argument, that is a shared mapping.
FORKS = """import mmap, os, signal, sys
task = os.environ["SLURM_PROCID"]
memory = mmap.mmap(-1, 40 * (int(task) + 1) << 20, mmap.MAP_SHARED if sys.argv[1:] else mmap.MAP_PRIVATE)
for at in range(0, len(memory), mmap.PAGESIZE):
    memory[at] = 1
if all(os.fork() for _ in range(3)):
    open("ready.%s.%s" % (os.environ["SLURM_JOB_ID"], task), "w").close()
signal.pause()
"""


def mebibytes(text):
    return float(text.rstrip("KM")) / {"K": 1 << 10, "M": 1}.get(text[-1], 1 << 20)


def recorded(c, step, columns):
    def row():
        fields = c.run("sacct", "-nP", "--noconvert", "-j", step, "-o", columns).ok().out.strip().split("|")
        return all(fields) and fields
    return wait_until("the record of step " + step, 60, row)


def measure_forks(c, tasks, argument=""):
    """MaxRSS and AveRSS in MiB, as sstat shows them. Returns the step too, which has ended."""
    program = "/usr/bin/python3 -S %s %s" % (c.script(FORKS, "forks.py"), argument)
    job = c.sbatch("-n", tasks, "--mem=400", "--wrap", "srun " + program if tasks > 1 else program, user=USER)
    step = "%d.%s" % (job, "0" if tasks > 1 else "batch")
    for task in range(tasks):
        c.read("ready.%d.%d" % (job, task), 60)
    shown = c.run("sstat", "-nP", "--noconvert", "-j", step, "-o", "MaxRSS,AveRSS").ok().out.strip().split("|")
    c.run("scancel", job).ok()
    c.wait_ended(job)
    return mebibytes(shown[0]), mebibytes(shown[1]), step


def check_about(seen, mib, what):
    check(mib - 3 <= seen < mib + 19, "%s is %.1f MiB, not %d and the interpreter's own", what, seen, mib)


@test(sizes="ci full", build="plain")
def test_memory_from_cgroups(t):
    """Pages count once, for the task that has them. A brief peak counts too."""
    c = t.cluster(controllers=1, nodes=1, settings=CGROUP)
    most, _, step = measure_forks(c, 1)
    check_about(most, 40, "a script's MaxRSS")
    most, mean, step = measure_forks(c, 2)
    check_about(most, 80, "MaxRSS of two tasks")
    check_about(mean, 60, "AveRSS of two tasks")
    most, task = recorded(c, step, "MaxRSS,MaxRSSTask")
    check_about(mebibytes(most), 80, "the recorded MaxRSS")
    equal(task, "1", "MaxRSSTask")
    check_about(measure_forks(c, 1, "shared")[0], 40, "MaxRSS with a shared mapping")
    job = c.sbatch("-n2", "--mem=200", "--wrap", "srun dd if=/dev/zero of=/dev/null bs=30M count=1", user=USER)
    c.wait_ended(job)
    check_about(mebibytes(recorded(c, "%d.0" % job, "MaxRSS")[0]), 30, "a brief peak")


@test(sizes="ci full", build="plain")
def test_memory_limit_with_task_cgroups(t):
    """The limit is still for all tasks together, and processes that are no tasks still run."""
    c = t.cluster(controllers=1, nodes=1, settings=CGROUP)
    epilog = c.script("#!/bin/sh\ntouch epilog.$SLURM_PROCID\n", "epilog")
    c.run("srun", "-n2", "--task-epilog", epilog, "--input=/dev/zero", "true", user=USER).ok()
    c.read("epilog.1")
    # Each dd keeps its buffer, because nobody reads from it.
    c.run("srun", "-n2", "--mem=60", "--oom-kill-step", "sh", "-c", "dd if=/dev/zero bs=40M count=1 | sleep 600",
          user=USER).refused("oom_kill")
    equal(c.wait_ended(2)[2][0], "OUT_OF_MEMORY", "the job's state")


def check_sum_over_processes(t, params, argument, low_mib, high_mib):
    c = t.cluster(controllers=1, nodes=1, settings={"JobAcctGatherType": "jobacct_gather/linux", "JobAcctGatherParams": params})
    most = measure_forks(c, 1, argument)[0]
    check(low_mib <= most < high_mib, "MaxRSS with JobAcctGatherParams=%s is %.1f MiB", params, most)


@test(sizes="ci full", build="plain")
def test_memory_from_pss(t):
    """A sample that is taken during the forks can count some pages twice."""
    check_sum_over_processes(t, "UsePss", "", 37, 120)


@test(sizes="ci full", build="plain")
def test_memory_from_unshared_pages(t):
    check_sum_over_processes(t, "NoShared", "shared", 1, 37)


@test()
def test_gpus_confined_for_each_task(t):
    """The devices that each task can open, and its name for them, are those of Slurm 24.11."""
    c = t.cluster(controllers=1, nodes=1, cpus=4, gpus=4, settings={"TaskPluginParam": "ConstrainTaskGPUs"})
    probe = c.script("#!/bin/sh\nfor k in 0 1 2 3; do (: <%s/dev/n1-gpu$k) 2>/dev/null && can=$can$k; done\n"
                     "echo $can/$CUDA_VISIBLE_DEVICES\n" % c.dir)
    cases = {"--gpus-per-task=1": ["0/0", "1/0"],
             "--gpus-per-task=2": ["01/0,1", "23/0,1"],
             "--gpus=4 --gpu-bind=map_gpu:3,1": ["3/0", "1/0"],
             "--gpus=2 --ntasks-per-gpu=1": ["0/0", "1/0"],
             "--gpus-per-task=1 --gres-flags=allow-task-sharing": ["01/0", "01/1"],
             "--gpus-per-task=1 --gpu-bind=none": ["01/0,1", "01/0,1"],
             "--gpus=2": ["01/0,1", "01/0,1"]}
    for options, expected in cases.items():
        lines = c.run("srun", "-l", "-n2", *options.split(), probe, user=USER).ok().out.splitlines()
        equal([line.split()[1] for line in sorted(lines)], expected, "the GPUs with " + options)
        c.wait_ended()
    steps = "srun {0} | sort; srun --gres-flags=allow-task-sharing {0} | sort; srun {0} | sort".format(probe)
    seen = c.run("salloc", "-n2", "--gpus-per-task=1", "sh", "-c", steps, user=USER).ok().out.split()
    equal(seen, ["0/0", "1/0", "01/0", "01/1", "0/0", "1/0"], "the GPUs in three steps of one job")
