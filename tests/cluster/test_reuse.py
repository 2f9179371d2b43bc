"""In a burst of short jobs, step daemons, cgroups and spool directories are reused. No job may notice that."""
import collections
import glob
import os
import pwd
import re
import shutil
import time

from harness import SLOW, USER, Skip, check, equal, local, size, test, wait_until
from upgrades import previous_build

V2 = os.path.exists("/sys/fs/cgroup/cgroup.controllers")
USERS = (USER, "games")
JUNK_MIB = 16
# It reads the counters before it starts any other process, and then leaves something behind for the next job to find.
LOOK = r"""#!/bin/sh
while IFS=: read -r _ controllers path; do
    case ,$controllers, in
    *,memory,*) memory=/sys/fs/cgroup/memory$path ;;
    *,freezer,*) freezer=/sys/fs/cgroup/freezer$path ;;
    *,cpuacct,*) cpu=/sys/fs/cgroup/cpuacct$path ;;
    ,,) unified=/sys/fs/cgroup$path ;;
    esac
done </proc/self/cgroup
if [ -n "$freezer" ]; then
    read -r step_nsec <"$cpu/cpuacct.usage"
    read -r job_nsec <"$cpu/../cpuacct.usage"
    read -r charged <"$memory/../memory.usage_in_bytes"
    read -r limit <"$memory/memory.limit_in_bytes"
else
    freezer=$unified
    read -r _ step_usec <"$unified/cpu.stat"
    read -r _ job_usec <"$unified/../cpu.stat"
    step_nsec=${step_usec}000 job_nsec=${job_usec}000
    read -r charged <"$unified/../memory.current"
    read -r limit <"$unified/memory.max"
fi
read -r own_nsec _ </proc/$$/schedstat
while read -r pid; do [ "$pid" = $$ ] || others="$others $pid"; done <"$freezer/cgroup.procs"
for gpu in 0 1; do
    if (: <../dev/n1-gpu$gpu) 2>/dev/null; then gpus=${gpus:+$gpus,}$gpu; fi
done
echo "cpu_nsec=$step_nsec $job_nsec $own_nsec"
echo "charged=$charged"
echo "limit=$limit"
echo "others=$others"
echo "gpus=$gpus"
echo "given_gpus=$SLURM_JOB_GPUS"
echo "uid=$(id -u)"
echo "files=$(ulimit -n)"
echo descriptors=$(ls /proc/self/fd)
echo "daemon=$PPID"
echo "title=$(tr '\0' ' ' </proc/$PPID/cmdline)"
echo "cgroup_inode=$(stat -c %i "$freezer")"
echo cgroups=$(grep -o '/job_[0-9_]*\|/idle_[0-9]*' /proc/self/cgroup | sort -u)
[ "$1" = 0 ] || dd if=/dev/zero of="junk.$(id -u)" bs="$1M" count=1 2>/dev/null
[ "$2" = 0 ] || (setsid sleep 900 &)
"""
Plan = collections.namedtuple("Plan", "user gpus memory_mib files junk_mib leaves_process")


def plan(number):
    """Jobs come in pairs that can share their step daemon and cgroups. The first of a pair uses much memory."""
    return Plan(USERS[number // 2 % 2], number // 4 % 3, 50 + number % 7, 100 + number % 11, JUNK_MIB * (number % 2 == 0), number % 5 == 0)


def submit(c, script, job):
    gres = ["--gres=gpu:%d" % job.gpus] if job.gpus else []
    return int(c.run("prlimit", "--nofile=%d:" % job.files, "sbatch", "--parsable", "-o", "%j.out", "--mem=%d" % job.memory_mib, *gres,
                     script, job.junk_mib, int(job.leaves_process), user=job.user).ok().out)


def check_view(job_id, job, seen, max_rss_kib):
    what = "job %d, %s" % (job_id, job)
    expected = {"uid": pwd.getpwnam(job.user).pw_uid, "files": job.files, "limit": job.memory_mib << 20, "others": "",
                "descriptors": "0 1 2 3", "gpus": seen["given_gpus"], "cgroups": "/job_%d" % job_id}
    equal({key: seen[key] for key in expected}, {key: str(value) for key, value in expected.items()}, what)
    equal(len(re.findall(r"\d", seen["gpus"])), job.gpus, what + ": GPUs")
    check(seen["title"].endswith("/job_%d_1 batch " % job_id), "%s: its step daemon is %r", what, seen["title"])
    step_nsec, job_nsec, own_nsec = map(int, seen["cpu_nsec"].split())
    check(max(step_nsec, job_nsec) <= own_nsec + 1e6, "%s: CPU time of its step, itself and its only process: %s", what, seen["cpu_nsec"])
    check(int(seen["charged"]) < JUNK_MIB << 20, "%s: starts with a charge of %s bytes", what, seen["charged"])
    equal(max_rss_kib >= JUNK_MIB << 10, job.junk_mib > 0, "%s: whether MaxRSS=%dK has the junk" % (what, max_rss_kib))


def wait_for_nothing_kept(c):
    wait_until("the end of the step daemons", 30, lambda: not local.below(c.c, with_watchdogs=False))
    wait_until("the removal of the cgroups", 30, lambda: not [group for group in local.cgroups(c.c) if re.search("/(job|idle)_", group)])
    wait_until("the removal of the spool directories", 30, lambda: not glob.glob(c.dir + "/spool/n1/*job_*"))


def repeat_until_reused(what, run_round):
    """A stall of 2 seconds ends a burst, so one round of jobs may see no reuse. RUN_ROUND returns whether it saw some.

    Unlike wait_until, this lets every error of a round fail the test."""
    deadline = time.monotonic() + 100 * SLOW
    while not run_round():
        check(time.monotonic() < deadline, "no %s was reused", what)


def has_repeats(values):
    return len(set(values)) < len(values)


def run_array(c, count, *words, user="root"):
    """Returns the state and exit code of each task."""
    job = c.sbatch("--array=1-%d" % count, "--mem=16", "--no-requeue", "-o", "/dev/null", *words, user=user)
    wait_until("the end of the array", 100, lambda: not c.run("squeue", "-h").ok().out)
    return c.run("sacct", "-XnP", "-j", job, "-o", "State,ExitCode").ok().out.split()


def pass_through_one_slot(t, c, script):
    """Returns whether step daemons and, with v1, cgroups were reused."""
    c.run("scontrol", "update", "partitionname=debug", "state=down").ok()
    jobs = {submit(c, script, job): job for job in map(plan, range(size("slot_jobs")))}
    c.run("scontrol", "update", "partitionname=debug", "state=up").ok()
    wait_until("the end of the jobs", 60 + len(jobs), lambda: not c.run("squeue", "-h").ok().out, 0.5)
    rows = [line.split("|") for line in c.run("sacct", "-anP", "--noconvert", "-o", "JobID,State,MaxRSS").ok().out.split()]
    equal({state for _, state, _ in rows}, {"COMPLETED"}, "the states")
    max_rss = {step: rss for step, _, rss in rows}
    users = {"daemon": collections.defaultdict(list), "cgroup_inode": collections.defaultdict(list)}
    for job_id, job in jobs.items():
        seen = dict(line.split("=", 1) for line in c.read("%d.out" % job_id).splitlines())
        check_view(job_id, job, seen, int(max_rss["%d.batch" % job_id]) >> 10)
        for thing in users:
            users[thing][seen[thing]].append(job.user)
    for thing, served in users.items():
        t.say("%d jobs had %d of %s", len(jobs), len(served), thing)
        check(all(len(set(names)) == 1 for names in served.values()), "a %s served two users", thing)
    return len(users["daemon"]) < len(jobs) and (V2 or len(users["cgroup_inode"]) < len(jobs))


@test(sizes="ci full", build="plain", seconds=300, prolog=False)
def test_one_slot(t):
    """Jobs of alternating users, limits and GPUs pass through one CPU, and each sees only its own."""
    c = t.cluster(controllers=1, nodes=1, cpus=1)
    script = c.script(LOOK)
    repeat_until_reused("step daemon or no cgroup", lambda: pass_through_one_slot(t, c, script))
    wait_for_nothing_kept(c)


@test(sizes="ci full", build="plain", prolog=False)
def test_root_leaves_nothing_in_cgroups(t):
    """Tasks of root deny themselves a device, and every other one creates a cgroup below its own. The next must find neither."""
    script = """#!/bin/sh
path=$(sed -n 's/^[0-9]*:freezer://p' /proc/self/cgroup)
head -c 1 /dev/zero >/dev/null && [ ! -e /sys/fs/cgroup/freezer$path/mine ] || exit 1
echo 'c 1:5 rwm' >/sys/fs/cgroup/devices${path%/*}/devices.deny || exit 2
[ $((SLURM_ARRAY_TASK_ID % 2)) = 0 ] || mkdir /sys/fs/cgroup/freezer$path/mine || exit 3
stat -c %i /sys/fs/cgroup/freezer$path >>inodes
"""
    if V2:
        raise Skip("only cgroups of v1 are reused")
    c = t.cluster(controllers=1, nodes=1, cpus=1)

    def run_round():
        equal(run_array(c, 48, c.script(script)), ["COMPLETED|0:0"] * 48, "the results")
        return has_repeats(c.read("inodes").split())

    repeat_until_reused("cgroup", run_round)
    wait_for_nothing_kept(c)


@test(sizes="ci full", prolog=False)
def test_task_changes_its_script(t):
    """Each task finds its script as the agent writes it, although the files are reused. Half of the tasks change theirs."""
    script = """#!/bin/sh
echo $(stat -c '%a %h %U' "$0") $(($(stat -c %Y "$0") > 1)) $(cksum <"$0") >>scripts
echo $(stat -c '%i %y' "$0") >>files
case $((SLURM_ARRAY_TASK_ID % 8)) in
0) chmod 700 "$0" ;;
1) chmod 700 "$0" && echo 'exit 1' >>"$0" && chmod 500 "$0" ;;
2) ln "$0" link.$SLURM_JOB_ID ;;
3) touch -d @1 "$0" ;;
esac || exit 2
exit 0
"""
    c = t.cluster(controllers=1, nodes=1, cpus=12)

    def run_round():
        equal(run_array(c, 64, c.script(script), user=USER), ["COMPLETED|0:0"] * 64, "the results")
        scripts = c.read("scripts").splitlines()
        equal(set(scripts), {scripts[0]}, "the scripts")
        equal(scripts[0].split()[:4], ["500", "1", USER, "1"], "the mode, links, owner and whether the mtime is recent")
        return has_repeats(c.read("files").splitlines())

    repeat_until_reused("script", run_round)
    wait_for_nothing_kept(c)


@test(sizes="ci full", prolog=False)
def test_order_and_status_are_new_files(t):
    """A power cut could otherwise leave those of an earlier job. The links keep inode numbers from being given again."""
    script = """#!/bin/sh
for file in "${0%/*}"/step_batch.end*; do [ ! -e "$file" ] || exit 1; done
ln "${0%/*}/step_batch.order" order.$SLURM_JOB_ID && ln "${0%/*}/attempt" record.$SLURM_JOB_ID
"""
    c = t.cluster(controllers=1, nodes=1, cpus=1)

    def inodes(name):
        return [os.stat(path).st_ino for path in glob.glob("%s/home/%s.*" % (c.dir, name))]

    def run_round():
        equal(run_array(c, 32, c.script(script)), ["COMPLETED|0:0"] * 32, "the results")
        check(not has_repeats(inodes("order")), "two tasks had the same file as their order")
        return has_repeats(inodes("record"))

    repeat_until_reused("directory", run_round)


@test(sizes="ci full", prolog=False)
def test_script_starts_alike_in_a_burst(t):
    """The first task starts before the burst. Later ones have the same state, and the same message if a start fails."""
    script = """#!/bin/sh
grep -E '^(Sig(Blk|Ign)|Umask|Uid|Gid|Groups|Cap|Cpus_allowed)' /proc/self/status
cat /proc/self/limits /proc/self/oom_score_adj
ls /proc/self/fd
env | cut -d= -f1 | sort
echo $((SLURM_TASK_PID - $$)) $(($(cut -d' ' -f6 /proc/$$/stat) - $$)) $SLURM_PROCID $PWD
echo $PPID >>daemons
"""
    c = t.cluster(controllers=1, nodes=1, cpus=1)
    arrays = {"good": [c.script(script)], "nowhere": ["--chdir=/nowhere", "--wrap", "pwd"],
              "unknown": [c.script("#!/no/interpreter\n", "unknown")]}
    states = set()

    def run_round():
        c.run("scontrol", "update", "partitionname=debug", "state=down").ok()
        for name, words in arrays.items():
            c.sbatch("--array=1-24", "--mem=16", "-o", "%s/home/%s.%%a" % (c.dir, name), *words, user=USER)
        c.run("scontrol", "update", "partitionname=debug", "state=up").ok()
        wait_until("the end of the arrays", 100, lambda: not c.run("squeue", "-h").ok().out)
        check(c.read("good.1").endswith("0 0 0 %s/home\n" % c.dir), "the first task: %r", c.read("good.1"))
        for task in range(1, 25):
            states.add(c.read("good.%d" % task))
            check(len(states) == 1, "the state of task %d differs: %s", task, states)
            check(c.read("nowhere.%d" % task).endswith("going to /tmp instead\n/tmp\n"), "task %d without its directory", task)
            check("execve(): " in c.read("unknown.%d" % task), "task %d without its interpreter", task)
        return has_repeats(c.read("daemons").split())

    repeat_until_reused("step daemon", run_round)


@test(prolog=False)
def test_status_of_another_run(t):
    """A power cut may leave a status file empty, or with the content that it had for an earlier job. Neither is a success."""
    c = t.cluster(controllers=1, nodes=1, cpus=3)
    script = c.script("#!/bin/sh\necho >started.$1; until [ -e finish ]; do sleep 0.1; done; exit $1\n")
    jobs = [c.sbatch("--mem=16", "--no-requeue", script, code) for code in range(3)]
    for code in range(3):
        c.read("started.%d" % code, 60)
    c.kill("n1")
    c.script("", "finish")
    files = ["%s/spool/n1/job_%d_1/step_batch.end" % (c.dir, job) for job in jobs]
    wait_until("the ends of the scripts", 60,
               lambda: all(map(os.path.exists, files)) and not local.below(c.c, with_watchdogs=False))
    shutil.copyfile(files[0], files[1])
    os.truncate(files[2], 0)
    c.start("n1")
    wait_until("the end of the jobs", 60, lambda: not c.run("squeue", "-h").ok().out)
    states = c.run("sacct", "-XnP", "-o", "State").ok().out.splitlines()
    equal([state == "COMPLETED" for state in states], [True, False, False], "which of %s are successes" % states)


@test(sizes="ci full", build="plain", prolog=False)
def test_signal_to_a_waiting_step_daemon(t):
    """SIGTERM is the sign of a shutdown, but not for a job that the daemon takes afterwards."""
    epilog = t.dir + "/epilog"
    # The Epilog of the 16th task and of later ones finds the daemon waiting.
    script = "#!/bin/sh\npid=$(tail -n 1 {0}/daemons)\ngrep -qs {0} /proc/$pid/cmdline && kill -TERM $pid\nexit 0\n"
    local.write(epilog, script.format(t.dir), 0o755)
    c = t.cluster(controllers=1, nodes=1, cpus=1, settings={"Epilog": epilog})

    def run_round():
        equal(run_array(c, 40, "--wrap", "echo $PPID >>%s/daemons; exit 1" % t.dir), ["FAILED|1:0"] * 40, "the results")
        return has_repeats(c.read(t.dir + "/daemons").split())

    repeat_until_reused("step daemon", run_round)


def run_burst(t, c, change_agent=lambda: None):
    """Every task runs once, although the agent is killed twice. The last four outlive it, and the next agent can cancel one.

    CHANGE_AGENT is called after the second kill. Returns the number of step daemons that the 100 tasks had."""
    script = "echo $SLURM_ARRAY_TASK_ID $PPID >> starts; [ $SLURM_ARRAY_TASK_ID -le 96 ] || until [ -e finish ]; do sleep 0.1; done"
    job = c.sbatch("--array=1-100", "--mem=16", "--no-requeue", "-o", "/dev/null", "--wrap", script, user=USER)

    def starts():
        return [line.split() for line in c.read("starts", 60).splitlines()]

    for count, between in ((t.draw.randrange(30, 50), lambda: None), (100, change_agent)):
        wait_until("%d starts" % count, 120, lambda: len(starts()) >= count, 0.01)
        c.kill("n1")
        between()
        c.start("n1")
    c.run("scancel", "%d_100" % job).ok()
    wait_until("the cancellation", 60, lambda: len(c.run("squeue", "-h").ok().out.splitlines()) == 3)
    c.script("", "finish")
    wait_until("the end of the array", 60, lambda: not c.run("squeue", "-h").ok().out)
    states = collections.Counter(line.split()[0] for line in c.run("sacct", "-XnP", "-j", job, "-o", "State").ok().out.splitlines())
    equal(states, {"COMPLETED": 99, "CANCELLED": 1}, "the states")
    equal(sorted(int(task) for task, _ in starts()), list(range(1, 101)), "the tasks that started")
    wait_for_nothing_kept(c)
    daemons = {daemon for _, daemon in starts()}
    for name in ("starts", "finish"):
        os.unlink("%s/home/%s" % (c.dir, name))
    return len(daemons)


@test(sizes="ci full", seconds=300)
def test_agent_killed_in_a_burst(t):
    c = t.cluster(controllers=1, nodes=1, cpus=4)
    repeat_until_reused("step daemon", lambda: run_burst(t, c) < 100)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_released_agent_after_a_burst(t):
    """The previous release's agent takes over reused step daemons, cgroups and spool directories, and removes the idle ones."""
    release = previous_build()
    c = t.cluster(controllers=1, nodes=1, cpus=4, start=False)
    new, c.c["build"] = c.c["build"], release
    c.c["nodes"]["n1"]["build"] = new
    local.up(c.c, None, 120)

    def use(build):
        c.c["nodes"]["n1"]["build"] = build
        local.save(c.c)

    def run_round():
        if run_burst(t, c, lambda: use(release)) < 100:
            return True
        c.kill("n1")
        use(new)
        c.start("n1")
        return False

    repeat_until_reused("step daemon", run_round)
    equal(os.readlink("/proc/%d/exe" % local.child_of(c.c, "n1")), local.find_program(release, "muster-agent"), "the last agent")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_released_step_daemon_in_a_burst(t):
    """The previous release's step daemon takes further jobs from this agent."""
    daemon = local.find_program(previous_build(), "muster-shepherd")
    c = t.cluster(controllers=1, nodes=1, cpus=4, start=False)
    c.c["nodes"]["n1"]["words"] = ["--shepherd", daemon]
    local.up(c.c)
    repeat_until_reused("step daemon", lambda: run_burst(t, c) < 100)
