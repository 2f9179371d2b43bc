"""Jobs have Slurm's cgroup paths. Those name only a job ID, so they may also be those of another run, another agent or Slurm."""
import glob
import os
import pathlib
import shutil
import signal
import subprocess

import exporters
import host_cgroups
from harness import USER, Skip, check, equal, local, test, wait_until
from marked_jobs import Job
from plain_hosts import Site
from test_cgroups import EAT, V2, plant_job_of_slurm, restart_agent, slurm_path
from test_first_start import HEAD, N1, N2
from upgrades import install, start_previous

FREEZER = host_cgroups.ROOT if V2 else host_cgroups.ROOT / "freezer"


def own_path(c, job, run=1):
    return "muster_%s/n1/job_%d_%d" % (c.c["name"], job, run)


def path_in(text):
    """TEXT is that of /proc/PID/cgroup."""
    paths = dict(line.split(":")[1:] for line in text.splitlines())
    return paths["" if V2 else "freezer"].lstrip("/")


def path_of(job):
    """Of the job's latest script."""
    return path_in(pathlib.Path("/proc/%d/cgroup" % job.starts()[-1][1]).read_text())


def parent_of(c, job):
    """The step daemon of the job's latest script."""
    return int(c.run("ps", "-o", "ppid=", "-p", job.starts()[-1][1]).ok().out)


def check_is_limited(c, job, path):
    """A new step is below PATH, and cannot exceed the job's memory."""
    ran = c.run("srun", "--jobid", job.id, "--overlap", "sh", "-c", "cat /proc/self/cgroup; " + EAT)
    check(path_in(ran.out).startswith(path + "/step_") and "oom_kill" in ran.err, "a step of %s: %s%s", job.name, ran.out, ran.err)


def wait_for_removal(c, *paths):
    wait_until("the removal of %s" % (paths,), 30, lambda: not [group for group in local.cgroups(c.c) if group.endswith(paths)])


@test(sizes="ci full", prolog=False)
def test_exporters_find_jobs(t):
    site = Site(t)
    head, node = site.host("head"), site.host("n1")
    lines, gres = exporters.configure(t.dir)
    for host in (head, node):
        host.configure(*HEAD, "NodeName=n1 NodeAddr=127.0.0.1 Port=7001 CPUs=2 RealMemory=500 Gres=gpu:2", *lines)
        host.write("/etc/slurm/gres.conf", gres)
    head.run("slurmctld").ok()
    node.run("slurmd").ok()
    root = pathlib.Path(node.path("/sys/fs/cgroup"))
    wait_until("the top of the layout, before any job", 30, (root / exporters.SCOPE if V2 else exporters.cpuacct(root) / "slurm").exists)
    with exporters.two_jobs(lambda command: head.run(command, user=USER).ok().out, t.dir) as truth:
        exporters.check_readers(root, t.dir, truth)


@test(sizes="ci full", prolog=False)
def test_two_agents_share_the_paths(t):
    """Neither is emulated, so both want the same cgroup for a job on both nodes."""
    site = Site(t)
    head, host = site.host("head"), site.host("both")
    for each in (head, host):
        each.configure(*HEAD, N1, N2, "SlurmdSpoolDir=/var/spool/%n")
    head.run("slurmctld").ok()
    host.run("slurmd -N n1 && slurmd -N n2").ok()
    for job in range(1, 6):
        script = "f=$0/$SLURM_JOB_ID; cat /proc/self/cgroup >$f.$SLURM_PROCID; until [ -s $f.0 -a -s $f.1 ]; do sleep 0.05; done"
        head.run("srun -N2 sh -c '%s' %s" % (script, t.dir)).ok()
        names = sorted(path_in(pathlib.Path(t.dir, "%d.%d" % (job, task)).read_text()).split("/")[-2] for task in (0, 1))
        equal(names, ["job_%d" % job, "job_%d_1" % job], "the cgroups of the job")


@test(sizes="ci full", prolog=False)
def test_jobs_of_slurm_are_left_alone(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    everywhere = host_cgroups.hierarchies()
    # Without proctrack/cgroup, Slurm does not use the freezer of v1.
    checks = [plant_job_of_slurm(t, c, 1, [mount for mount in everywhere if V2 or mount != FREEZER]),
              plant_job_of_slurm(t, c, 900, everywhere)]
    same_id = Job(c, "same_id")
    equal(path_of(same_id), own_path(c, 1) + "/step_batch", "the cgroup of a job whose ID Slurm uses")
    c.wait_logged("n1", "has processes that Muster did not start")
    check_is_limited(c, same_id, own_path(c, 1))
    same_id.completes_once()

    for mount in everywhere:
        host_cgroups.make(mount / slurm_path(c, 2) / "step_5")
    (FREEZER / slurm_path(c, 2) / ("cgroup.freeze" if V2 else "freezer.state")).write_text("1" if V2 else "FROZEN")
    job = Job(c, "after_remains", "--no-requeue")
    equal(path_of(job), slurm_path(c, 2) + "/step_batch", "the cgroup of a job that finds the empty remains of another")
    check(not (FREEZER / slurm_path(c, 2) / "step_5").exists(), "the remains are still there")

    # The node loses its processes and cgroups, and Slurm starts a job with this ID before the agent is back.
    c.kill("n1")
    for pid in (parent_of(c, job), job.starts()[0][1]):
        os.kill(pid, signal.SIGKILL)
    wait_until("the removal of the job's cgroups", 30, lambda: all(
        subprocess.run(["find", mount / slurm_path(c, 2), "-depth", "-type", "d", "-delete"], capture_output=True).returncode == 0
        for mount in everywhere if (mount / slurm_path(c, 2)).exists()))
    checks.append(plant_job_of_slurm(t, c, 2, everywhere))
    c.start("n1")
    c.wait_ended(job.id)

    lost = Job(c, "lost", "--no-requeue")
    local.describe(c.c, "n1")["words"] = ["-c"]
    local.save(c.c)
    restart_agent(c)
    lost.expect(["NODE_FAIL"], [0])
    wait_for_removal(c, slurm_path(c, lost.id))
    c.stop("n1")
    for is_untouched in checks:
        is_untouched()


@test(sizes="ci full", prolog=False)
def test_user_cgroup_with_too_few_cpus(t):
    """Under cgroup v1, Slurm may have narrowed the cpuset of a user. The node must not fail its jobs for that."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, cpus=2)
    if V2 or len(os.sched_getaffinity(0)) < 2:
        raise Skip("this needs cgroup v1 and two CPUs")
    user = host_cgroups.make((host_cgroups.ROOT / "cpuset" / slurm_path(c, 1)).parent)
    (user / "cpuset.cpus").write_text(str(min(os.sched_getaffinity(0))))
    job = Job(c, "job", "-c2")
    equal((path_of(job), len(os.sched_getaffinity(job.starts()[0][1]))), (own_path(c, 1) + "/step_batch", 2), "its cgroup and its CPUs")
    wait_for_removal(c, slurm_path(c, 1))
    job.completes_once()


def start_again(c, job, count):
    def has_started():
        c.run("scontrol", "update", "JobId=%d" % job.id, "StartTime=now")  # Skips the delay after a requeue.
        return len(job.starts()) == count
    wait_until("start %d of %s" % (count, job.name), 60, has_started, 0.2)
    equal(path_of(job), slurm_path(c, job.id) + "/step_batch", "the cgroup of run %d" % count)


@test(sizes="ci full")
def test_next_run_has_a_new_cgroup(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    job = Job(c, "job")
    cgroup = FREEZER / slurm_path(c, job.id)
    left = subprocess.Popen(["sleep", "900"])
    t.before_down += [left.kill, left.wait]
    (host_cgroups.make(cgroup / "gpu_probe") / "cgroup.procs").write_text(str(left.pid))
    inode = cgroup.stat().st_ino
    c.run("scontrol", "requeue", job.id).ok()
    start_again(c, job, 2)
    equal((left.poll(), (cgroup / "gpu_probe").exists(), cgroup.stat().st_ino == inode), (-signal.SIGKILL, False, False),
          "what is left of run 1")

    # The step daemon of a lost run hangs, and cleans up after its step only when the next run has begun.
    daemon = parent_of(c, job)
    os.kill(daemon, signal.SIGSTOP)
    c.kill("n1")
    shutil.rmtree(*glob.glob(c.dir + "/spool/n1/job_*"))
    c.start("n1")
    start_again(c, job, 3)
    os.kill(daemon, signal.SIGCONT)
    wait_until("the end of the old step daemon", 60, lambda: daemon not in local.below(c.c))
    job.expect(["REQUEUED", "NODE_FAIL", "COMPLETED"], [0, 1, 2])


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_jobs_keep_their_cgroups_in_an_upgrade(t):
    """Jobs of both layouts run side by side, through restarts of the agent and the loss of their records."""
    c, new = start_previous(t, gpus=0, cpus=8, settings={"MusterCgroupLayout": "muster"})
    own = [Job(c, "old"), Job(c, "old_too", "--no-requeue")]
    install(c, new)
    slurm = [Job(c, "new"), Job(c, "new_too", "--no-requeue")]
    c.kill("n1")
    lost = [own.pop(1), slurm.pop(1)]
    equal([path_of(job) for job in lost], [own_path(c, 2) + "/step_batch", slurm_path(c, 4) + "/step_batch"], "the lost jobs' cgroups")
    for job in lost:
        shutil.rmtree("%s/spool/n1/job_%d_1" % (c.dir, job.id))
    c.start("n1")
    for job in lost:
        wait_until("the end of " + job.name, 60, lambda: not job.first_run_is_alive())
        job.expect(["NODE_FAIL"], [0])
    for job, path in [(job, own_path(c, job.id)) for job in own] + [(job, slurm_path(c, job.id)) for job in slurm]:
        equal(path_of(job), path + "/step_batch", "the cgroup of " + job.name)
        check_is_limited(c, job, path)
        job.completes_once()
    wait_until("an empty spool", 30, lambda: not glob.glob(c.dir + "/spool/n1/job_*"))
    c.stop("n1")
    equal(local.cgroups(c.c), [], "the cgroups of an idle node whose agent has stopped")
