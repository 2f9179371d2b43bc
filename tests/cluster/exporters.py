"""Readers that follow the paths and files of the usual exporters of per-job metrics, and a scene in which each must find two jobs.

A reader takes the host's /sys/fs/cgroup, and returns {job ID: Found}. Only the host's files and /proc are its sources."""
import collections
import contextlib
import os
import pathlib
import pwd
import re
import subprocess

from harness import USER, check, equal, local, wait_until

Found = collections.namedtuple("Found", "cpu_sec memory limit cpus uid gpus")
SCOPE = "system.slice/slurmstepd.scope"
# Jobstats learns the jobs of the GPUs from a Prolog like this one.
PROLOG = '#!/bin/sh\nfor gpu in $(echo $CUDA_VISIBLE_DEVICES | tr , " "); do echo $SLURM_JOB_ID $SLURM_JOB_UID >%s/$gpu; done\n'
LIST_GPUS = 'for gpu in 0 1; do (: <%s/dev/host-gpu$gpu) 2>/dev/null && echo $gpu; done; true'
WORK = """#!/usr/bin/python3 -S
import os, sys, time
kept = b"x" * (int(sys.argv[1]) << 20)
while time.process_time() < float(sys.argv[2]):
    pass
print(time.process_time(), len(os.sched_getaffinity(0)), flush=True)
time.sleep(900)
"""


def is_v1(root):
    return (root / "memory").exists()


def cpuacct(root):
    """systemd mounts both controllers together."""
    return root / ("cpu,cpuacct" if (root / "cpu,cpuacct").exists() else "cpuacct")


def number(path, key=None):
    text = path.read_text()
    return int(dict(line.split() for line in text.splitlines())[key] if key else text)


def cpu_list(path):
    ranges = [[int(end) for end in part.split("-")] for part in path.read_text().strip().split(",")]
    return [cpu for ends in ranges for cpu in range(ends[0], ends[-1] + 1)]


def processes(folder):
    return [int(pid) for path in folder.rglob("cgroup.procs") for pid in path.read_text().split()]


def owner(pids):
    uid, = {os.stat("/proc/%d" % pid).st_uid for pid in pids}
    return uid


def library_figures(root, path):
    """What the Go library containerd/cgroups reads. With v2, that is the files of the controllers that the cgroup has."""
    if is_v1(root):
        memory = root / "memory" / path
        return (number(cpuacct(root) / path / "cpuacct.usage") / 1e9, number(memory / "memory.stat", "total_rss"),
                number(memory / "memory.limit_in_bytes"), len(cpu_list(root / "cpuset" / path / "cpuset.cpus")))
    job = root / path
    usec = number(job / "cpu.stat", "usage_usec") if "cpu" in (job / "cgroup.controllers").read_text().split() else 0
    return usec / 1e6, number(job / "memory.stat", "anon"), number(job / "memory.max"), len(cpu_list(job / "cpuset.cpus"))


def gpus_inside(procs_file, directory):
    """The exporter runs nvidia-smi in the job's cgroup."""
    return subprocess.run(["sh", "-c", 'echo $$ >>"$0" || exit; ' + LIST_GPUS % directory, procs_file], check=True, capture_output=True,
                          text=True).stdout.split()


def slurm_job_exporter(root, directory):
    found = {}
    for job in root.glob("memory/slurm/uid_*/job_*" if is_v1(root) else SCOPE + "/job_*"):
        job_id, uid = int(job.name.split("_")[1]), owner(processes(job))
        if is_v1(root):
            path = "slurm/uid_%d/job_%d" % (uid, job_id)
            cpus = cpu_list(root / "cpuset" / path / "cpuset.effective_cpus")
            each = (cpuacct(root) / path / "cpuacct.usage_percpu").read_text().split()
            gpus = gpus_inside(root / "devices" / path / "tasks", directory)
            found[job_id] = Found(sum(int(each[cpu]) for cpu in cpus) / 1e9, number(job / "memory.usage_in_bytes"),
                                  number(job / "memory.limit_in_bytes"), len(cpus), uid, gpus)
            continue
        (job / "gpu_probe").mkdir()
        gpus = gpus_inside(job / "gpu_probe/cgroup.procs", directory)
        (job / "gpu_probe").rmdir()
        stats = [pathlib.Path("/proc/%d/stat" % pid).read_text().rpartition(")")[2].split() for pid in processes(job)]
        ticks = sum(int(field) for stat in stats for field in stat[11:15])
        found[job_id] = Found(ticks / os.sysconf("SC_CLK_TCK"), number(job / "memory.current"), number(job / "memory.max"),
                              len(cpu_list(job / "cpuset.cpus.effective")), uid, gpus)
    return found


def job_folders(root):
    """(path, job ID, processes) of the directories that match, in a walk of the hierarchy that has the CPU time."""
    top, below, pattern = (cpuacct(root), "slurm", r"slurm/uid_\d+/job_(\d+)") if is_v1(root) else (root, SCOPE, SCOPE + r"/job_(\d+)")
    for folder, _, _ in os.walk(top / below):
        match = re.fullmatch(pattern, os.path.relpath(folder, top))
        if match:
            yield match[0], int(match[1]), processes(pathlib.Path(folder))


def ceems(root, _):
    found = {}
    for path, job_id, pids in job_folders(root):
        environments = [dict(entry.partition("=")[::2] for entry in pathlib.Path("/proc/%d/environ" % pid).read_text().split("\0"))
                        for pid in pids]
        variables = {name: value for env in environments if env.get("SLURM_JOB_ID") == str(job_id) for name, value in env.items()}
        gpus = variables.get("SLURM_JOB_GPUS") or variables["SLURM_STEP_GPUS"]
        found[job_id] = Found(*library_figures(root, path), owner(pids), gpus.split(","))
    return found


def jobstats(root, directory):
    users = {path.name: [int(word) for word in path.read_text().split()] for path in pathlib.Path(directory, "gpustat").iterdir()}
    found = {}
    for path, job_id, _ in job_folders(root):
        gpus = [gpu for gpu in users if users[gpu][0] == job_id]
        found[job_id] = Found(*library_figures(root, path), users[gpus[0]][1], gpus)
    return found


def cgroup_exporter_names(root):
    """It starts from the processes, and reports each cgroup at a job's depth that has any, except the one named system."""
    top = cpuacct(root) / "slurm" if is_v1(root) else root / SCOPE
    folders = top.glob("*/*/" if is_v1(root) else "*/")
    check(not (top / "cgroup.procs").read_text(), "%s has processes of its own", top)
    return sorted(folder.name for folder in folders if folder.is_dir() and folder.name != "system" and processes(folder))


def configure(directory):
    """Creates the node's files in DIRECTORY, and returns lines for slurm.conf and the text of gres.conf."""
    equal(len(local.stand_in_devices(directory, "host", 2)), 2, "devices that stand in for GPUs")
    for name in ("gpustat", "home"):
        os.mkdir(os.path.join(directory, name))
    os.chmod(directory + "/home", 0o777)
    local.write(directory + "/prolog", PROLOG % (directory + "/gpustat"), 0o755)
    local.write(directory + "/work", WORK, 0o755)
    return (["GresTypes=gpu", "Prolog=%s/prolog" % directory, "SelectTypeParameters=CR_CPU_Memory", "SlurmdParameters=config_overrides"],
            "Name=gpu File=%s/dev/host-gpu[0-1]\n" % directory)


@contextlib.contextmanager
def two_jobs(run, directory):
    """A batch script and a step on an idle node, with one GPU each. RUN gives the output of a user's shell command.

    Gives {job ID: Found}, with what the jobs were given and have seen themselves."""
    truth = {}
    for gpu, (launcher, limit_mib, used_mib, cpu_sec) in enumerate((("", 100, 20, 0.1), ("srun", 200, 80, 0.5))):
        job = int(run("sbatch --parsable -D %s/home -o %%j --gres=gpu:1 --mem=%d --wrap '%s ../work %d %s'"
                      % (directory, limit_mib, launcher, used_mib, cpu_sec)))
        cpu_sec, cpus = wait_until("the work of job %d" % job, 60, lambda: pathlib.Path(directory, "home", str(job)).read_text().split())
        truth[job] = Found(float(cpu_sec), used_mib << 20, limit_mib << 20, int(cpus), pwd.getpwnam(USER).pw_uid, [str(gpu)])
    try:
        yield truth
    finally:
        run("scancel " + " ".join(map(str, truth)))
        wait_until("the end of the jobs", 60, lambda: not run("squeue -h"))


def check_readers(root, directory, truth):
    for reader in (slurm_job_exporter, ceems, jobstats):
        found = reader(root, directory)
        equal(sorted(found), sorted(truth), "the jobs that %s finds" % reader.__name__)
        for job, true in truth.items():
            what = "%s, job %d" % (reader.__name__, job)
            equal(found[job][2:], true[2:], what + ": memory limit, CPUs, user and GPUs")
            check(true.memory <= found[job].memory < true.limit, "%s: %d bytes of memory", what, found[job].memory)
            check(found[job].cpu_sec >= true.cpu_sec - 0.05, "%s: %s s of CPU time, but the job counts %s",
                  what, found[job].cpu_sec, true.cpu_sec)
    equal(cgroup_exporter_names(root), sorted("job_%d" % job for job in truth), "the cgroups that cgroup_exporter reports")
