"""SPANK plugins: faults, trust, confinement and distribution. tests/compat/cases/spank.py compares the callbacks with Slurm's."""
import os
import pathlib
import re
import shutil
import subprocess

import rest
from compat import slurm_root
from driver import isolation
from harness import TOP, USER, check, equal, local, test, wait_until
from plain_hosts import Site
from relay import SubmitHost
from test_first_start import HEAD, N1
from test_munge import Munge
from test_submit_filter import configure
from test_web import SUBMIT, TOKENS, job_body

HEADERS = TOP + "/log/spank"
PLUGIN = "#include <slurm/spank.h>\n#include <sys/stat.h>\nSPANK_PLUGIN(small, 1)\n"


def build(t, name, source=None):
    path = pathlib.Path(t.dir, name + ".so")
    source = source or pathlib.Path(TOP, "tests/spank", name + ".c").read_text()
    subprocess.run(["cc", "-shared", "-fPIC", "-I", HEADERS, "-xc", "-", "-o", path], input=source, text=True, check=True, umask=0o22)
    return path


def plug(c, *lines):
    local.write(c.dir + "/plugstack.conf", "".join(line + "\n" for line in lines), 0o644)


def trace(c, arguments=""):
    """Starts an empty trace."""
    pathlib.Path(c.home, "trace").write_text("")
    os.chmod(c.home + "/trace", 0o666)
    plug(c, f"required trace.so log={c.home}/trace {arguments}")


def traced_cluster(t, settings=(), **options):
    build(t, "trace")
    c = t.cluster(**{"controllers": 1, "nodes": 1, **options}, start=False,
                  settings={"MusterSpank": "yes", "PluginDir": "/nonexistent:" + t.dir, **dict(settings)})
    trace(c, "getopt")
    local.up(c.c)
    return c


def wait_traced(c, pattern):
    wait_until(pattern + " in the trace", 60, lambda: re.search(pattern, c.read("trace")))


def check_config(c):
    return c.run(local.find_program(c.c["build"], "musterd"), "-t", "-f", c.dir + "/muster.conf")


def check_fault(c, fault, words):
    trace(c, fault)
    text = "plugin trace.so %s in %s" % (words, fault.partition(".")[2])
    job = c.sbatch("-N2", "--wrap", "true", user=USER)
    if "remote" in fault:
        ran = c.run("srun", "-N2", "seq", "100000", user=USER)
        ran.refused(text)
        check("connection" not in ran.err, "srun has lost a node: %s", ran.err)
    equal(c.wait_ended(job)[job][0], "FAILED", "the job with " + fault)
    told = c.read("slurm-%d.out" % job) if "remote" in fault else c.run("muster", "why", job).ok().out
    check(text in told, "after %s the user reads: %s", fault, told)
    c.wait_idle()


@test(sizes="ci full", prolog=False, seconds=240)
def test_spank_faults(t):
    """A plugin that crashes, exits or hangs fails the job by name, and the nodes stay in service."""
    c = traced_cluster(t, nodes=2)
    for place in "init user_init task_init_privileged task_post_fork task_init task_exit exit".split():
        check_fault(c, "crash=remote." + place, "crashed with signal 6")
    check_fault(c, "quit=remote.user_init", "exited with code 0")
    check_fault(c, "crash=job_script.job_prolog", "crashed with signal 6")
    trace(c, "crash=job_script.job_epilog")
    c.run("srun", "-N2", "true").ok()
    wait_traced(c, "job_epilog")
    c.wait_idle()
    trace(c, "crash=local.init_post_opt")
    c.run("srun", "true").refused("plugin trace.so crashed in init_post_opt")

    for place in ("remote.user_init", "job_script.job_prolog"):
        trace(c, "hang=" + place)
        job = c.sbatch("--wrap", "true", user=USER)
        wait_traced(c, " %s " % place.partition(".")[2])
        c.run("scancel", job).ok()
        equal(c.wait_ended(job)[job][0], "CANCELLED", "a job that is cancelled in " + place)
        c.wait_idle()

    for callback in ("user_init", "task_init"):
        trace(c, "hang=remote." + callback)
        c.run("sh", "-c", f"srun true & until grep -q ' {callback} ' trace; do sleep 0.1; done; kill $!; ! wait $!", user=USER).ok()
        c.wait_idle()

    trace(c)
    configure(c, "MusterSpankTimeout=3")
    wait_traced(c, "(?s)slurmd init.*slurmd init")
    for place in ("remote.user_init", "remote.task_init", "job_script.job_prolog"):
        check_fault(c, "hang=" + place, "exceeded MusterSpankTimeout=3")


@test(prolog=False)
def test_spank_loading(t):
    """Nothing is loaded until it is turned on, by the checker, or from a file that others can change."""
    c = t.cluster(controllers=1, nodes=1)
    mark = pathlib.Path(c.home, "loaded")
    functions = sorted(set(re.findall(r"^\w[\w *]*\b((?:spank|slurm)_\w\w+)\(", pathlib.Path(HEADERS, "slurm/spank.h").read_text(), re.M)))
    good = build(t, "good", PLUGIN + "void *all[] = {slurm_strerror, %s};\n" % ", ".join(functions)
                 + '__attribute__((constructor)) static void note(void) { mkdir("%s", 0755); }' % mark)
    plug(c, f"required {good}")
    check_config(c).refused("set MusterSpank=yes")
    c.run("srun", "true").ok()
    with open(c.dir + "/muster.conf", "a") as conf:
        conf.write("MusterSpank=yes\n")
    check_config(c).ok()
    check(not mark.exists(), "the plugin's constructor has run")
    configure(c)
    wait_until("the slurmd context", 30, mark.exists)
    c.run("srun", "true").ok()
    c.wait_idle()
    for daemon in ("c1", "n1"):
        check("good.so" not in pathlib.Path("/proc/%d/maps" % local.child_of(c.c, daemon)).read_text(), "%s has loaded it", daemon)

    pathlib.Path(t.dir, "cut.so").write_bytes(good.read_bytes()[:5000])
    foreign = shutil.copy(good, t.dir + "/foreign.so")
    shutil.chown(foreign, USER)
    os.symlink(shutil.copy(good, c.home), t.dir + "/link.so")
    refusals = {f"required {t.dir}/cut.so": "not a complete shared library", f"required {foreign}": "chown root",
                f"required {t.dir}/link.so": "others can write to " + c.home, "include " + c.script("", "more.conf"): "others can write",
                "include plugstack.conf": "includes itself", "required %s" % build(t, "other", "int x;"): "not a SPANK plugin"}
    for symbol in ("slurm_load_job", "hostlist_create"):
        refusals["required %s" % build(t, symbol[:4], PLUGIN + f"void {symbol}(void); void f(void) {{ {symbol}(); }}")] = symbol
    for line, words in refusals.items():
        plug(c, line)
        check_config(c).refused(words)
        c.run("srun", "true").refused(words)
    plug(c, "", f"requried {good}")
    check_config(c).refused("plugstack.conf:2")
    plug(c, "optional missing.so")
    check("missing.so" in c.run("srun", "true").ok().err, "no message about an optional plugin")
    c.wait_idle()

    plug(c, f"required {good}")
    job = c.sbatch("-H", "--wrap", "touch ran", user=USER)
    good.chmod(0o775)
    mark.rmdir()
    c.run("scontrol", "release", job).ok()
    wait_until("the node to be drained", 60, lambda: c.run("sinfo", "-h", "-o", "%t").out == "inval\n")
    check(not mark.exists() and not os.path.exists(c.home + "/ran"), "the node used the plugin, or ran the job without it")
    c.run("scancel", job).ok()


@test(prolog=False)
def test_spank_mount_namespace(t):
    """Tasks share a private mount, and can still open only their own GPU."""
    c = t.cluster(controllers=1, nodes=1, gpus=2, settings={"MusterSpank": "yes"})
    line, folder = "required %s" % build(t, "private_mounts"), pathlib.Path(c.home, "private")
    folder.mkdir()
    (folder / "host").touch()
    task = c.script('#!/bin/sh\ncd "$PRIVATE"; touch $SLURM_PROCID; until [ -e 0 -a -e 1 ]; do sleep 0.05; done\n'
                    f'echo * $(for gpu in {c.dir}/dev/n1-gpu*; do (: <$gpu) 2>/dev/null && echo open || echo denied; done | sort)\n')
    # The second step goes to the step daemon of the first, which ran without plugins.
    both = f"srun true; echo {line} >{c.dir}/plugstack.conf; srun --container-image={folder} sh {task}"
    equal(c.run("salloc", "-n2", "--gres=gpu:2", "sh", "-c", both).ok().out, "0 1 open open\n" * 2, "tasks with both GPUs")
    ran = c.run("srun", "-n2", "--gres=gpu:1", f"--container-image={folder}", "sh", task, user=USER).ok()
    equal(ran.out, "0 1 denied open\n" * 2, "tasks with one GPU")
    equal(os.listdir(folder), ["host"], "the host's view")
    equal(re.findall(r"^ +--container-image=(\w+)", c.run("sbatch", "--help").ok().out, re.M), ["DIR"], "the option in the help")


@test(sizes="ci full", prolog=False)
def test_spank_stored_options(t):
    """Options survive a failover and a requeue, and the extern step's context survives its agent."""
    c = traced_cluster(t, {"PrologFlags": "Contain", "ScronParameters": "enable", **TOKENS}, controllers=3)
    job = c.sbatch("--export=NIL", "--trace-value=a $(b)", "--wrap", '[ "$SLURM_RESTART_COUNT" ] || /bin/sleep 300', user=USER)
    wait_traced(c, " task_init ")
    c.stop("n1")
    wait_traced(c, "slurmd slurmd_exit")
    c.start("n1")
    leader = c.leader()
    c.kill(leader)
    c.run("scontrol", "requeue", job).ok()
    c.start(leader)
    wait_until("the requeue", 60, lambda: c.run("squeue", "-h", "-o", "%T").out == "PENDING\n")
    c.run("scontrol", "update", f"job={job}", "starttime=now")
    c.wait_ended(job)
    c.wait_idle()
    equal(re.findall(r" (job_\w+|task_init) .*value=a \$\(b\)", c.read("trace")), ["job_prolog", "task_init", "job_epilog"] * 2, "the runs")
    equal(re.findall(r"remote/-4/0 (\w+)", c.read("trace")), ["init", "init_post_opt", "task_post_fork", "exit"] * 2, "the extern step")
    c.run("sbatch", "--wrap", "true", env={"SLURM_SPANK__SLURM_SPANK_OPTION_trace_trace_value": "x" * 70000}).refused("maximum is 65536")

    client = rest.Client(rest.serve(c), rest.token_of(c, USER))
    client.post(SUBMIT, job_body(c, spank_environment=["no name"])).refused(400, "spank_environment[0]")
    variables = ["_SLURM_SPANK_OPTION_trace_trace_value=rest", "SLURMD_NODENAME=other"]
    client.post(SUBMIT, job_body(c, spank_environment=variables)).ok()
    wait_traced(c, "(?s)job_script/n1 job_prolog [^\n]*value=rest.* task_init [^\n]*value=rest")
    c.run("scrontab", "-", stdin="#SCRON --trace-value=cron\n@yearly true\n", user=USER).ok()
    wait_traced(c, r"allocator exit .*options=\(2,cron,0\)")
    c.run("scrontab", "-r", user=USER).ok()
    c.wait_idle()


@test(sizes="ci full", prolog=False)
def test_spank_stale_node_file(t):
    """A job that waits for an agent gets the cluster's plugins, whatever that agent's file says."""
    c = traced_cluster(t)
    trace(c, "calls")
    conf = pathlib.Path(c.dir, "muster.conf")
    current = conf.read_text()
    for stale in ("", "MusterSpank=yes\nPlugStackConfig=old.conf"):
        c.stop("n1")
        job = c.sbatch("--wrap", "printenv TRACE_task_init", user=USER)
        conf.write_text(current.replace("MusterSpank=yes", stale))
        c.start("n1")
        c.wait_ended(job)
        check("value\n" in c.read("slurm-%d.out" % job), "the job ran without its plugin, with %r", stale)
        conf.write_text(current)
        c.wait_idle()


@test(prolog=False)
def test_spank_log_levels(t):
    """--slurmd-debug shows messages to administrators. A plugin may call error, and name debug, without the prefix."""
    levels = "error info verbose debug debug2 debug3".split()
    calls = 'if (n) debug(""); error("<%s>", "error");' + "".join(f'slurm_{level}("<{level}>");' for level in levels[1:])
    source = PLUGIN + "void error(const char *, ...), debug(const char *, ...);"
    source += "int slurm_spank_task_init(spank_t s, int n, char **v) { %s return 0; }" % calls
    c = t.cluster(controllers=1, nodes=1, settings={"MusterSpank": "yes"})
    plug(c, "required %s" % build(t, "logs", source))
    check("use slurm_debug" in check_config(c).ok().err, "the checker does not name the missing function")
    for user, level, count in (("root", "quiet", 1), ("root", "verbose", 3), ("root", "7", 6), (USER, "7", 1)):
        ran = c.run("srun", "--slurmd-debug=" + level, "true", user=user).ok()
        equal(re.findall(r"<(\w+)>", ran.err), levels[:count], f"what {user} sees at level {level}")
    equal(c.run("srun", "true", user=USER, env={"SLURMD_DEBUG": "1"}).ok().err, "slurmstepd: error: <error>\n", "the messages at level 1")
    plug(c, f"required {t.dir}/logs.so call")
    c.run("srun", "true").refused("logs.so: undefined symbol: debug")


@test(sizes="ci full", prolog=False)
def test_spank_process_settings(t):
    """Tasks keep the OOM score and the priority that a plugin gives them."""
    source = PLUGIN + """#include <stdio.h>
        #include <unistd.h>
        int slurm_spank_task_init_privileged(spank_t s, int n, char **v)
        { FILE *f = fopen("/proc/self/oom_score_adj", "w"); fputs("500", f); nice(n ? -40 : 0); return fclose(f); }"""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterSpank": "yes", "PropagatePrioProcess": "1"})
    plugin = build(t, "settings", source)
    for argument, priority in (("", 19), ("renice", -20)):
        plug(c, f"required {plugin} {argument}")
        ran = c.run("nice", "-n40", "srun", "sh", "-c", "cat /proc/self/oom_score_adj; nice", user=USER).ok()
        equal(ran.out, f"500\n{priority}\n", "the task's score and priority")


@test(sizes="ci full", prolog=False)
def test_spank_monitor(t):
    """A plugin can stop the program that it started, report on stderr, and set the tasks' umask and affinity."""
    source = "#define _GNU_SOURCE\n" + PLUGIN + """#include <sched.h>
        #include <stdio.h>
        #include <sys/wait.h>
        #include <unistd.h>
        static pid_t monitor, task;
        int slurm_spank_user_init(spank_t s, int n, char **v)
        { umask(027); if (!(monitor = fork())) _exit(execl("/bin/sleep", "sleep", "40", NULL)); return 0; }
        int slurm_spank_task_post_fork(spank_t s, int n, char **v)
        {
            spank_get_item(s, S_TASK_PID, &task);
            for (int i = 0; i < CPU_SETSIZE; i++) {
                cpu_set_t set = {0};
                CPU_SET(i, &set);
                if (sched_setaffinity(task, sizeof set, &set) == 0) return 0;
            }
            return -1;
        }
        int slurm_spank_task_exit(spank_t s, int n, char **v)
        { kill(monitor, SIGTERM); waitpid(monitor, &n, 0); slurm_info("private"); fprintf(stderr, "status %d", n); return 0; }"""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterSpank": "yes"})
    plug(c, "required %s" % build(t, "monitor", source))
    job = c.sbatch("--exclusive", "--wrap", "umask; env -i nproc", user=USER)
    c.wait_ended(job)
    equal(c.read("slurm-%d.out" % job), "0027\n1\nstatus 15", "the job's output")


@test(prolog=False)
def test_spank_process_state(t):
    """The signals, limits, environment, stderr and destructors of a plugin in a step of srun."""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterSpank": "yes"})
    source = PLUGIN + f'#define TRACE "{c.home}/trace"' + r"""
        #include <signal.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <sys/resource.h>
        #define HOOK(name) int slurm_spank_##name(spank_t s, int n, char **v)
        static FILE *file;
        HOOK(local_user_init) { return setenv("LOCAL", "set", 1); }
        HOOK(user_init) { signal(SIGUSR1, SIG_IGN); slurm_spank_log("hup %d", system("kill -HUP $$")); return 0; }
        HOOK(task_init) {
            struct rlimit r;
            getrlimit(RLIMIT_NOFILE, &r);
            return r.rlim_cur == 300 ? -1 : spank_setenv(s, "SLURM_RLIMIT_NOFILE", "200", 1);
        }
        HOOK(task_exit) { file = fopen(TRACE, "a"); fprintf(stderr, "term %d\n", system("sleep .1 & wait; kill $$")); return 0; }
        HOOK(exit) { return spank_context() == S_CTX_ALLOCATOR ? system("sleep .1 & wait; echo waited") : 0; }
        __attribute__((destructor)) static void end(void) { if (file) fputs("destructor", file); }"""
    trace(c)
    plug(c, "required %s" % build(t, "state", source))

    def srun(*options):
        return c.run("prlimit", "--nofile=300:", "srun", "-Q", *options,
                     "/bin/sh", "-c", "kill -USR1 $$; echo $LOCAL $(ulimit -n) >&2", user=USER).ok().err

    equal(srun("-l"), "0: hup 1\n0: set 200\n0: term 15\n", "srun's standard error")
    wait_traced(c, "destructor")
    equal(c.run("salloc", "true", user=USER).ok().out, "waited\n", "a shell in salloc's exit callback")
    for pattern, name, label in (("one", "one", "0: "), ("a%t", "a0", "0: "), ("b%t", "b0", "")):
        equal(srun("--export=NONE", "-o", pattern, *["-l"] * bool(label)), "", "the terminal with -o " + pattern)
        equal(c.read(name), f"{label}hup 1\n{label}200\n{label}term 15\n", "the file " + name)


@test(prolog=False)
def test_spank_step_kinds(t):
    """Items count within a component of a heterogeneous step, and messages return the cursor of srun --pty."""
    source = PLUGIN + r"""#include <stdio.h>
        static int item(spank_t s, spank_item_t which) { int value = -1; spank_get_item(s, which, &value); return value; }
        int slurm_spank_user_init(spank_t s, int n, char **v) { slurm_spank_log("one\ntwo"); return 0; }
        int slurm_spank_task_init(spank_t s, int n, char **v)
        {
            return dprintf(1, "%d/%d %d/%d ", item(s, S_JOB_NODEID), item(s, S_JOB_NNODES),
                           item(s, S_TASK_GLOBAL_ID), item(s, S_JOB_TOTAL_TASK_COUNT));
        }"""
    c = t.cluster(controllers=1, nodes=3, settings={"MusterSpank": "yes"})
    plug(c, "required %s" % build(t, "kinds", source))
    task = ("sh", "-c", "echo $SLURM_PROCID")
    for allocation in ((), ("salloc", "-N3", "--exclusive")):
        ran = c.run(*allocation, "srun", "-N1", "-n2", "-wn1", *task, ":", "-N2", "-n2", "-wn[2-3]", *task, user=USER).ok()
        equal(sorted(ran.out.splitlines()), ["0/1 0/2 0", "0/1 1/2 1", "0/2 0/2 2", "1/2 1/2 3"], "the items and ranks")
    c.run("script", "-qec", "srun --pty true", "screen").ok()
    screen = pathlib.Path(c.home, "screen").read_bytes()
    check(b"one\r\ntwo\r\n" in screen, "the terminal got %r", screen)


@test(prolog=False)
def test_spank_encrypted_link(t):
    """srun's connection passes from the agent to the step daemon, to muster-spank, and after a crash to the supervisor."""
    munge = Munge(t, t.dir + "/munge")
    c = traced_cluster(t, {"AuthInfo": "socket=" + munge.socket}, nodes=2)
    host = SubmitHost(t, c)
    for nodes in (1, 2):
        equal(host.run("srun", "-N%d" % nodes, "echo", "ran").ok().out, "ran\n" * nodes, "the tasks' output")
    for place in ("init", "task_post_fork", "exit"):
        trace(c, "crash=remote." + place)
        ran = host.run("srun", "true")
        ran.refused("plugin trace.so crashed with signal 6 in " + place)
        check("connection" not in ran.err, "srun has lost its node: %s", ran.err)


@test()
def test_spank_configless(t):
    site = Site(t)
    head, node, login = (site.host(name) for name in ("head", "n1", "login"))
    head.write("/etc/slurm/plugstack.conf", "include *.plugin\n")
    head.write("/etc/slurm/trace.plugin", "\ufeffrequired\t%s calls # comment\r\n" % build(t, "trace"))
    head.configure(*HEAD, N1, "SlurmctldParameters=enable_configless", "MusterSpank=yes")
    head.run("slurmctld").ok()
    node.run("slurmd --conf-server localhost").ok()
    for host in (node, login):
        ran = host.run("SLURM_CONF_SERVER=localhost srun --trace-flag printenv TRACE_task_init", user=USER).ok()
        equal(ran.out, "value\n", "the plugin's variable")
    head.run("chmod o+w /etc/slurm/trace.plugin; scontrol reconfigure").refused("others can write")


@test(sizes="full", build="plain", seconds=1800, host="network", prolog=False)
def test_spank_live(t):
    """One binary, compiled against Debian's header, on a running Slurm and on Muster."""
    slurm_root.find()
    isolation.enter_private_network()
    ran = subprocess.run([TOP + "/tests/compat/run", "--only", "spank", "--seed", "1"], stdin=subprocess.DEVNULL,
                         capture_output=True, text=True)
    check(ran.returncode == 0, "%s", (ran.stdout + ran.stderr)[-20000:])
