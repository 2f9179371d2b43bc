"""Memory limits, OOM kills, mount propagation and the systemd scope, under whichever cgroup version the host has."""
import glob
import os
import pathlib
import subprocess

import host_cgroups
from harness import USER, check, equal, local, test, wait_until

EAT = "dd if=/dev/zero of=/dev/null bs=300M count=1"
V2 = os.path.exists("/sys/fs/cgroup/cgroup.controllers")


def agent_pid(c):
    return local.child_of(c.c, "n1")


def restart_agent(c, cgroup_conf=None):
    c.stop("n1")
    if cgroup_conf is not None:
        c.script(cgroup_conf, "../cgroup.conf")
    c.start("n1")


def slurm_path(c, job):
    """Of a job of root on n1."""
    if V2:
        return "system.slice/n1.%s_slurmstepd.scope/job_%d" % (c.c["name"], job)
    return "slurm_n1.%s/uid_0/job_%d" % (c.c["name"], job)


def plant_job_of_slurm(t, c, job, hierarchies):
    """Returns a function that checks that the job is as it was."""
    process = subprocess.Popen(["sleep", "900"])
    t.before_down += [process.kill, process.wait]
    for mount in hierarchies:
        (host_cgroups.make(mount / slurm_path(c, job) / "step_batch") / "cgroup.procs").write_text(str(process.pid))
    file = pathlib.Path("/proc/%d/cgroup" % process.pid)
    before = file.read_text()
    return lambda: equal((process.poll(), file.read_text()), (None, before), "Slurm's job %d" % job)


def write(path, text):
    with open(path, "w") as f:
        f.write(text)


@test()
def test_oom_score_is_not_inherited(t):
    programs = ("Prolog", "Epilog", "TaskProlog", "TaskEpilog", "PrologSlurmctld")
    scores = os.path.join(t.dir, "scores")
    os.mkdir(scores)
    os.chmod(scores, 0o1777)
    for name in programs:
        write(os.path.join(t.dir, name), "#!/bin/sh\ncat /proc/self/oom_score_adj >%s/%s\n" % (scores, name))
        os.chmod(os.path.join(t.dir, name), 0o755)
    c = t.cluster(controllers=1, nodes=1, settings={name: os.path.join(t.dir, name) for name in programs})
    score = "-900"
    try:
        write("/proc/%d/oom_score_adj" % agent_pid(c), score)
    except PermissionError:  # Without CAP_SYS_RESOURCE it can only be raised.
        score = "300"
        write("/proc/%d/oom_score_adj" % agent_pid(c), score)
    script = "cat /proc/self/oom_score_adj /proc/$PPID/oom_score_adj; srun cat /proc/self/oom_score_adj"
    c.wait_ended(c.sbatch("-o", "out", "--wrap", script, user=USER))
    equal(c.read("out").split(), ["0", score, "0"], "the scores of the script, its step daemon and a task")
    for name in programs:
        wait_until("the score of " + name, 30, lambda: c.read(os.path.join(scores, name), 30) == "0\n")


@test(sizes="ci full")
def test_oom_kills_one_process(t):
    c = t.cluster(controllers=1, nodes=1)
    job = c.sbatch("--mem=50", "-o", "out", "-e", "err", "--wrap", EAT + "; sleep 1; echo continued", user=USER)
    equal((c.wait_ended(job)[job][0], c.read("out")), ("OUT_OF_MEMORY", "continued\n"), "state and output")
    job = c.sbatch("--mem=50", "--oom-kill-step", "--wrap", EAT + "; sleep 900", user=USER)
    equal(c.wait_ended(job)[job][0], "OUT_OF_MEMORY", "with --oom-kill-step")


@test()
def test_oom_kill_step(t):
    c = t.cluster(controllers=1, nodes=2, settings={"TaskPluginParam": "OOMKillStep"})
    job = c.sbatch("--mem=50", "--wrap", EAT + "; sleep 900", user=USER)
    equal(c.wait_ended(job)[job][0], "OUT_OF_MEMORY", "the batch job")
    ran = c.run("srun", "-N2", "--mem=50", "sh", "-c", "[ $SLURM_PROCID = 0 ] || %s; sleep 900" % EAT, user=USER)
    check(ran.code and "oom_kill event" in ran.err, "a step on two nodes: %r", ran.err)
    script = "%s; sleep 2; echo continued" % EAT
    equal(c.run("srun", "--oom-kill-step=0", "--mem=50", "sh", "-c", script, user=USER).out, "continued\n", "the option overrides the key")


@test()
def test_memory_keys(t):
    """The limits reach the kernel, for the job and for each step."""
    c = t.cluster(controllers=1, nodes=1)

    def limits(cgroup_conf, *files):
        restart_agent(c, cgroup_conf)
        job = c.sbatch("--mem=200", "-o", "%j", "--wrap", "srun --mem=100 sh -c 'echo up; sleep 900'", user=USER)
        wait_until("the step", 60, lambda: c.read(str(job), 60) == "up\n")
        group, = [g for g in local.cgroups(c.c) if g.endswith("/job_%d" % job) and (V2 or "/memory/" in g)]
        found = [[open(os.path.join(group, step, "memory." + name)).read().strip() for name in files] for step in ("", "step_0")]
        c.run("scancel", job).ok()
        c.wait_ended(job)
        return found

    def mib(*numbers):
        return [str(n << 20) for n in numbers]

    keys = "ConstrainRAMSpace=yes\nConstrainSwapSpace=yes\nAllowedRAMSpace=150\nAllowedSwapSpace=25\nMemorySwappiness=7\n"
    if V2:
        equal(limits(keys, "max", "swap.max"), [mib(300, 50), mib(150, 25)], "RAM and swap")
        equal(limits("ConstrainRAMSpace=yes\n", "max", "swap.max"), [mib(200) + ["max"], mib(100) + ["max"]], "unlimited swap")
        return
    equal(limits(keys, "limit_in_bytes", "swappiness"), [mib(300) + ["7"], mib(150) + ["7"]], "RAM")
    if not os.path.exists("/sys/fs/cgroup/memory/memory.memsw.limit_in_bytes"):
        t.skip_part("this kernel does not account for swap")
        return
    equal(limits(keys, "memsw.limit_in_bytes"), [mib(350), mib(175)], "RAM plus swap")
    check(all(int(row[0]) > 1 << 60 for row in limits("ConstrainRAMSpace=yes\n", "memsw.limit_in_bytes")), "swap is limited")


@test(sizes="ci full")
def test_later_mounts_reach_a_private_namespace(t):
    """An automounter mounts in the host's namespace while the job runs."""
    point = os.path.join(t.dir, "home")
    os.mkdir(point)
    c = t.cluster(controllers=1, nodes=1, settings={"JobContainerType": "job_container/tmpfs"}, start=False)
    conf = "\ufeffNodeName=n1 BasePath=" + t.dir + "/base-%%n Dirs=/var/tmp %s\r\n"
    conf += "NodeName=n2 Shared=false\r\nautobasepath=true BasePath=none\r\n"
    c.script(conf % "Shared=true", "../job_container.conf")
    local.up(c.c, None, 60)
    for setting, seen in (("Shared=true", "file"), ("", "file"), ("Shared=false", "")):
        c.script(conf % setting, "../job_container.conf")
        restart_agent(c)
        script = "touch /var/tmp/mine; echo >up$SLURM_JOB_ID; until [ -e go$SLURM_JOB_ID ]; do sleep 0.1; done; ls " + point
        job = c.sbatch("-o", "%j", "--wrap", script, user=USER)
        c.read("up%d" % job, 60)
        check(glob.glob(t.dir + "/base-n1/*/var_tmp/mine") and not os.path.exists("/var/tmp/mine"), "/var/tmp is not private")
        subprocess.run(["mount", "-t", "tmpfs", "home", point], check=True)
        try:
            write(point + "/file", "")
            c.script("", "go%d" % job)
            c.wait_ended(job)
        finally:
            subprocess.run(["umount", point], check=True)
        equal(c.read(str(job)).strip(), seen, "what a job sees with %r" % setting)
    c.wait_idle()


# Stand-ins for the commands of systemd 249, whose scopes have no OOMPolicy. The test of the packages uses the real ones.
SYSTEMD_RUN = """#!/bin/sh
case "$*" in *slurmstepd.scope*) echo "Failed to start transient scope unit: Access denied"; exit 1;; esac
[ -e {dir}/refuse ] && {{ echo "Failed to start transient scope unit: Access denied"; exit 1; }}
case "$*" in *OOMPolicy*) echo "Unknown assignment: OOMPolicy=continue"; exit 1;; esac
case " $* " in *" --scope "*" --property=Delegate=yes "*) ;; *) exit 1;; esac
for mount in {mounts}; do
    find $mount/{scope} -depth -type d -delete 2>/dev/null  # systemd removes a scope that has no processes.
    mkdir -p $mount/{scope}; echo $$ >$mount/{scope}/cgroup.procs
done
for group in . {slice}; do echo +memory +cpuset +pids >/sys/fs/cgroup/$group/cgroup.subtree_control; done 2>/dev/null
while [ "$1" != /bin/sh ]; do shift; done
exec "$@"
"""
SYSTEMCTL = """#!/bin/sh
case "$*" in
*ControlGroup*) set -- {mounts}; if [ -d $1/{scope} ]; then echo /{scope}; else echo; fi;;
*Before*) echo shutdown.target muster-agent.service;;
esac
"""


@test()
def test_systemd_scope(t):
    """Slurm has the jobs' paths, so they get Muster's layout. exporters_site.py has Slurm's, under a real systemd."""
    c = t.cluster(controllers=1, nodes=1, cpus=4)
    for job in range(1, 5):
        plant_job_of_slurm(t, c, job, host_cgroups.hierarchies())
    words = {"dir": t.dir, "slice": c.c["name"] + ".slice", "scope": c.c["name"] + ".slice/jobs.scope",
             "mounts": "/sys/fs/cgroup" if V2 else " ".join("/sys/fs/cgroup/" + name for name in ("cpuacct", "devices", "memory", "pids"))}
    in_scope = "/%s/muster_%s/" % (words["scope"], c.c["name"])
    leaf = words["mounts"].split()[0] + in_scope + "n1.stepd/cgroup.procs"
    show = "grep -h -E '^[0-9]+:memory:|^0::' /proc/self/cgroup | head -1; grep -h -E '^[0-9]+:memory:|^0::' /proc/$PPID/cgroup | head -1"
    script = c.script("#!/bin/sh\n%s\necho >up$SLURM_JOB_ID\nuntil [ -e go ]; do sleep 0.1; done\nsrun echo step\nexit 3\n" % show)

    def start_job():
        job = c.sbatch("--mem=100", "-o", "%j", script)
        c.read("up%d" % job, 60)
        return job, [line.split(":")[2] for line in c.read(str(job)).split()[:2]]

    before, (task, _) = start_job()
    equal(task, "/muster_%s/n1/job_%d_1/step_batch" % (c.c["name"], before), "the cgroup without systemd")
    c.script(SYSTEMD_RUN.format(**words), "../bin/systemd-run")
    c.script(SYSTEMCTL.format(**words), "../bin/systemctl")
    os.makedirs("/run/systemd/system")
    try:
        write(t.dir + "/refuse", "")
        restart_agent(c)
        fallback, (task, _) = start_job()
        check(task.startswith("/muster_"), "the cgroup when systemd refuses is %s", task)
        os.unlink(t.dir + "/refuse")
        restart_agent(c)
        after, groups = start_job()
        equal(groups, [in_scope + "n1/job_%d_1/step_batch" % after, in_scope + "n1.stepd"], "the cgroups of a script and its step daemon")
        processes = open(leaf).read()
        restart_agent(c)
        c.script("", "go")
        for job, row in c.wait_ended(before, fallback, after).items():
            equal((row[:2], c.read(str(job)).split()[-1]), (("FAILED", "3:0"), "step"), "job %d after the restarts" % job)
        wait_until("only the first agent's sleeping process", 30, lambda: len(open(leaf).readlines()) == 1)
        check(open(leaf).read() in processes, "the scope was started twice")
        c.wait_idle()
        os.kill(int(open(leaf).read()), 9)
        wait_until("an empty scope", 30, lambda: not open(leaf).read())
        last, (task, _) = start_job()
        check(task.startswith(in_scope), "a stopped scope was not started again")
        c.wait_ended(last)
        c.stop("n1")
        wait_until("the scope of an idle node to end", 30, lambda: not open(leaf).read())
    finally:
        c.down()
        for top in glob.glob("/sys/fs/cgroup/*/" + words["slice"]) + glob.glob("/sys/fs/cgroup/" + words["slice"]):
            for folder, _, _ in os.walk(top, topdown=False):
                os.rmdir(folder)
