"""The site's own programs: prolog, epilog, task prologs, srun's, health check; and what survives its own end."""
import concurrent.futures
import glob
import os
import subprocess
import time

from harness import USER, Skip, check, equal, local, test, wait_until
from test_steps import job_of, settle


def write(path, text):
    with open(path + ".new", "w") as f:
        f.write(text)
    os.chmod(path + ".new", 0o755)
    os.rename(path + ".new", path)


def node_of(c, name):
    """State and reason as scontrol has them."""
    text = c.run("scontrol", "-o", "show", "node", name).ok().out
    state = text.split("State=", 1)[1].split()[0]
    reason = text.split(" Reason=", 1)[1].split(" [", 1)[0] if " Reason=" in text else ""
    return state, reason


@test()
def test_prologs(t):
    """Who is called when and with what; a failing prolog drains its node and the job goes elsewhere; a failing epilog drains it."""
    log = os.path.join(t.dir, "said")
    for kind in ("prolog", "epilog"):
        write(os.path.join(t.dir, kind), "#!/bin/sh\necho %s $SLURM_JOB_ID $SLURM_JOB_USER $SLURMD_NODENAME $SLURM_SCRIPT_CONTEXT $(id -u) >>%s\n"
              "! [ -e %s/bad-%s-$SLURMD_NODENAME ]\n" % (kind, log, t.dir, kind))
    write(os.path.join(t.dir, "health"), "#!/bin/sh\necho $SLURMD_NODENAME $SLURM_SCRIPT_CONTEXT >>%s/checked\n" % t.dir)
    c = t.cluster(controllers=1, nodes=2, settings={"Prolog": t.dir + "/prolog", "Epilog": t.dir + "/epi*g", "HealthCheckProgram": t.dir + "/health",
                                                    "HealthCheckInterval": "1", "HealthCheckNodeState": "IDLE",
                                                    "SchedulerParameters": "nohold_on_prolog_fail"})
    open(log, "w").close()
    job = c.sbatch("-N2", "-o", "out", "--wrap", "echo script >>%s; srun true" % os.path.join(c.home, "said"), user=USER)
    equal(settle(c, job), ("COMPLETED", "0:0"), "a job between prolog and epilog")
    wait_until("its epilogs", 30, lambda: not c.run("squeue", "-h").ok().out)
    lines = [line.split() for line in open(log).read().splitlines()]
    for name in ("n1", "n2"):
        equal([line for line in lines if line[3] == name], [["prolog", str(job), USER, name, "prolog_slurmd", "0"],
                                                            ["epilog", str(job), USER, name, "epilog_slurmd", "0"]], "the programs of " + name)
    wait_until("health checks of both nodes", 30, lambda: {"n1 health_check", "n2 health_check"} <= set(open(t.dir + "/checked").read().splitlines()))

    write(os.path.join(t.dir, "bad-prolog-n1"), "")
    job = c.sbatch("-o", "elsewhere", "--wrap", "echo $SLURMD_NODENAME $SLURM_RESTART_COUNT", user=USER)
    equal(settle(c, job), ("COMPLETED", "0:0"), "a job whose first prolog failed")
    equal(c.read("elsewhere").split(), ["n2", "1"], "where it ran, and after how many restarts")
    equal(node_of(c, "n1"), ("IDLE+DRAIN", "Prolog error"), "the node of the failing prolog")
    held = c.run("salloc", "-w", "n1", "-n1", "true", user=USER, timeout=5)
    check(held.code != 0, "a drained node took an allocation: %r", held.err)
    c.run("scancel", "-u", USER).ok()
    os.unlink(os.path.join(t.dir, "bad-prolog-n1"))
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()

    write(os.path.join(t.dir, "bad-prolog-n1"), "")
    lost = c.run("salloc", "-w", "n1", "-n1", "true", user=USER)
    check(lost.code != 0 and "has been revoked" in lost.err, "salloc on a node whose prolog fails: %r", lost.err)
    c.let_complete()  # The node's last report of the run names the failure again.
    os.unlink(os.path.join(t.dir, "bad-prolog-n1"))
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()

    write(os.path.join(t.dir, "bad-epilog-n2"), "")
    job = c.sbatch("-w", "n2", "-o", "none", "--wrap", "exit 3", user=USER)
    equal(settle(c, job), ("FAILED", "3:0"), "a job whose epilog failed")
    wait_until("the node to be drained", 30, lambda: node_of(c, "n2") == ("IDLE+DRAIN", "Epilog error"))


@test(sizes="ci full")
def test_several_prologs(t):
    """Lines run in order and the matches of a pattern in reverse; a relative path starts beside the configuration."""
    log = os.path.join(t.dir, "order")
    c = t.cluster(controllers=1, nodes=1)
    os.mkdir(os.path.join(c.dir, "hooks"))
    for name in ("first", "a.sh", "b.sh"):
        write(os.path.join(c.dir, "hooks", name), "#!/bin/sh\necho %s >>%s\n" % (name, log))
    with open(os.path.join(c.dir, "muster.conf"), "a") as f:
        f.write("Prolog=hooks/first\nProlog=%s/hooks/*.sh\n" % c.dir)
    c.run("scontrol", "reconfigure").ok()
    c.stop("n1")
    c.start("n1")
    c.run("srun", "true").ok()
    with open(log) as f:
        equal(f.read().split(), ["first", "b.sh", "a.sh"], "the order of the prologs")


@test()
def test_controller_programs(t):
    """PrologSlurmctld ends before anything of the job begins, and may refuse it; EpilogSlurmctld runs when all is over. Both as SlurmUser, on a node."""
    log, gate = os.path.join(t.dir, "said"), os.path.join(t.dir, "gate")
    for kind in ("prolog", "epilog"):
        write(os.path.join(t.dir, kind), "#!/bin/sh\necho %s $SLURM_JOB_ID $SLURM_JOB_USER $SLURM_JOB_NODELIST $SLURM_SCRIPT_CONTEXT $(id -un) $SLURM_JOB_EXIT_CODE2 >>%s\n"
              "%s\n! [ $SLURM_JOB_NAME = refused ]\n" % (kind, log, "while ! [ -e %s ]; do sleep 0.1; done" % gate if kind == "prolog" else ""))
    c = t.cluster(controllers=1, nodes=2, settings={"PrologSlurmctld": t.dir + "/prolog", "EpilogSlurmctld": t.dir + "/epilog"})
    job = c.sbatch("-N2", "-o", "out", "--wrap", "echo script >>%s; exit 3" % os.path.join(c.home, "began"), user=USER)
    c.wait_text(log, "\n")
    equal(c.run("squeue", "-h", "-t", "CF", "-o", "%t").ok().out.split(), ["CF"], "the job while the prolog runs")
    check("JobState=CONFIGURING" in c.run("scontrol", "show", "job", job).ok().out, "scontrol does not say so")
    check(not os.path.exists(os.path.join(c.home, "began")), "the script began before the prolog had ended")
    c.kill("n1")
    c.start("n1")
    c.wait_registered("n1")
    open(gate, "w").close()
    equal(settle(c, job), ("FAILED", "3:0"), "the job")
    wait_until("its epilogs", 30, lambda: not c.run("squeue", "-h").ok().out)
    lines = [line.split() for line in open(log).read().splitlines()]
    equal(lines, [["prolog", str(job), USER, "n[1-2]", "prolog_slurmctld", "root"], ["epilog", str(job), USER, "n[1-2]", "epilog_slurmctld", "root", "3:0"]],
          "what the programs were told")
    again = c.sbatch("-J", "refused", "-o", "none", "--wrap", "true", user=USER)
    wait_until("it to wait again", 30, lambda: "Reason=BeginTime" in c.run("scontrol", "show", "job", again).ok().out and
               "PENDING" in c.run("scontrol", "show", "job", again).ok().out)
    c.run("scancel", again).ok()
    lost = c.run("salloc", "-J", "refused", "-n1", "true", user=USER)
    check(lost.code != 0 and "has been revoked" in lost.err, "salloc whose prolog fails: %r", lost.err)
    equal(c.run("salloc", "-n1", "echo", "here", user=USER).ok().out, "here\n", "salloc behind a prolog")

    path = os.path.join(c.dir, "muster.conf")
    with open(path) as f:
        text = f.read()
    write(path, text.replace("SlurmUser=root", "SlurmUser=daemon"))
    os.chmod(t.dir, 0o755)
    os.chmod(log, 0o666)
    c.run("scontrol", "reconfigure").ok()
    job = c.sbatch("-o", "none", "--wrap", "true", user=USER)
    equal(settle(c, job), ("COMPLETED", "0:0"), "a job after SlurmUser is another")
    wait_until("its epilog", 30, lambda: not c.run("squeue", "-h").ok().out)
    equal([line.split()[5] for line in open(log) if line.split()[1] == str(job)], ["daemon"] * 2, "whose programs they are then")


@test(sizes="ci full")
def test_wait_all_nodes(t):
    """The script begins when the slowest node's prolog has ended, if the job says so."""
    gate = os.path.join(t.dir, "gate")
    write(os.path.join(t.dir, "prolog"), "#!/bin/sh\n[ $SLURMD_NODENAME = n1 ] || while ! [ -e %s ]; do sleep 0.1; done\n" % gate)
    c = t.cluster(controllers=1, nodes=2, settings={"Prolog": t.dir + "/prolog"})
    patient = c.sbatch("-N2", "-n2", "--wait-all-nodes=1", "-o", "patient", "--wrap", "echo begun; ls %s" % gate, user=USER)
    hasty = c.sbatch("-N2", "-n2", "-o", "hasty", "--wrap", "echo begun", user=USER)
    wait_until("the other's script", 30, lambda: c.read("hasty") == "begun\n")
    equal(c.run("squeue", "-h", "-j", patient, "-o", "%t").ok().out.split(), ["CF"], "the one that waits")
    open(gate, "w").close()
    for job in (patient, hasty):
        equal(settle(c, job), ("COMPLETED", "0:0"), "job %d" % job)
    equal(c.read("patient"), "begun\n%s\n" % gate, "its script")


def two_nodes_one_slow(t):
    """A cluster in which the Prolog of job N on n2 waits for the file gate.N, and exits with the number in it."""
    write(os.path.join(t.dir, "prolog"), "#!/bin/sh\n[ $SLURMD_NODENAME = n1 ] && exit\ngate=%s/gate.$SLURM_JOB_ID\n"
          "until [ -e $gate ]; do sleep 0.1; done\nexit $(cat $gate)\n" % t.dir)
    return t.cluster(controllers=1, nodes=2, settings={"Prolog": t.dir + "/prolog", "KillWait": "2"})


def start_before_prolog(c, script):
    """Submits SCRIPT, whose srun finds n2 in its Prolog. Returns the job once srun has had time to try again."""
    job = c.sbatch("-N2", "-n2", "-o", "%j.out", "--wrap", script, user=USER)
    wait_until("the step", 30, lambda: "%d.0" % job in c.run("squeue", "-h", "-s", "-o", "%i").ok().out.split())
    time.sleep(1)
    return job


def tasks_run(c, job):
    return sorted(os.path.basename(path).split(".", 2)[2] for path in glob.glob("%s/ran.%d.*" % (c.home, job)))


TASK = "sh -c 'echo once >>ran.$SLURM_JOB_ID.$SLURM_STEP_ID.$SLURMD_NODENAME; echo out'"


@test(sizes="ci full", prolog=False)
def test_step_waits_for_prolog(t):
    """A step's tasks start when the last of its nodes has finished the Prolog, and run once."""
    c = two_nodes_one_slow(t)
    for srun in ("srun {0}", "srun --immediate {0}", "srun -N1 -n1 {0} : -N1 -n1 {0}"):
        job = start_before_prolog(c, srun.format(TASK))
        equal(tasks_run(c, job), [], "the tasks of %s during the Prolog" % srun)
        write("%s/gate.%d" % (t.dir, job), "0")
        equal(settle(c, job), ("COMPLETED", "0:0"), srun)
        equal((tasks_run(c, job), c.read("ran.%d.0.n1" % job), c.read("%d.out" % job)), (["0.n1", "0.n2"], "once\n", "out\nout\n"), srun)
        equal(c.run("sacct", "-nP", "-j", job, "-o", "JobID").ok().out.split(), [str(job), "%d.batch" % job, "%d.0" % job], "the steps")

    # The cluster's configuration counts, also if srun's copy lacks the key.
    with open(os.path.join(c.dir, "muster.conf")) as f:
        conf = c.script("".join(line for line in f if not line.startswith("Prolog=")), name="old.conf")
    job = start_before_prolog(c, "MUSTER_CONF={0} SLURM_CONF={0} srun {1}".format(conf, TASK))
    equal(tasks_run(c, job), [], "the tasks during the Prolog, with the old file")
    write("%s/gate.%d" % (t.dir, job), "0")
    equal((settle(c, job), tasks_run(c, job)), (("COMPLETED", "0:0"), ["0.n1", "0.n2"]), "a step with the old file")


@test(sizes="ci full", prolog=False)
def test_step_from_outside_waits_for_first_node(t):
    """srun --jobid waits without a message while the job's first node is starting the job."""
    c = two_nodes_one_slow(t)
    for options in ((), ("--immediate",)):
        job = c.sbatch("-w", "n2", "--wrap", "sleep 600", user=USER)
        wait_until("the job's start", 30, lambda: c.run("squeue", "-h", "-j", job, "-o", "%t").ok().out == "R\n")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            step = pool.submit(c.run, "srun", "--jobid=%d" % job, *options, "printenv", "SLURMD_NODENAME", user=USER)
            time.sleep(1)
            check(not step.done(), "srun %s ended during the Prolog", options)
            write("%s/gate.%d" % (t.dir, job), "0")
            done = step.result()
        equal((done.code, done.out, done.err), (0, "n2\n", ""), "srun %s" % (options,))
        c.run("scancel", job).ok()
        c.wait_ended(job)

    job = c.sbatch("-w", "n2", "--wrap", "sleep 600", user=USER)
    wait_until("the job's start", 30, lambda: c.run("squeue", "-h", "-j", job, "-o", "%t").ok().out == "R\n")
    write("%s/gate.%d" % (t.dir, job), "1")
    wait_until("the requeue", 30, lambda: c.run("squeue", "-h", "-j", job, "-o", "%t").ok().out == "PD\n")
    c.run("srun", "--jobid=%d" % job, "true", user=USER).refused("Job is pending execution")

    job = c.sbatch("-w", "n1", "--wrap", "srun sleep 600")
    wait_until("the step", 30, lambda: "%d.0" % job in c.run("squeue", "-h", "-s", "-o", "%i").ok().out.split())
    with subprocess.Popen(["srun", "--jobid=%d" % job, "true"], env=local.environment(c.c), cwd=c.home, stdin=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True) as waits:
        told = waits.stderr.readline()
        c.run("scancel", job).ok()
        told += waits.communicate(timeout=60)[1]
    check("temporarily disabled" in told and "Job/step already completing or completed" in told, "a step whose job ends meanwhile: %s", told)


@test(sizes="ci full", prolog=False)
def test_step_ends_during_prolog(t):
    """A step that waits for a node's Prolog can be cancelled, outlasts a restart of that agent, and ends if the Prolog fails."""
    c = two_nodes_one_slow(t)
    job = start_before_prolog(c, "srun %s; echo srun ended" % TASK)
    c.run("scancel", "%d.0" % job).ok()
    wait_until("the end of srun", 30, lambda: "srun ended" in c.read("%d.out" % job))
    write("%s/gate.%d" % (t.dir, job), "0")
    settle(c, job)
    equal(tasks_run(c, job), [], "the tasks of a cancelled step")
    check("step %d.0 was cancelled before it started on n2" % job in c.read("%d.out" % job), "srun does not say why it ended")
    check(c.run("sacct", "-nP", "-j", "%d.0" % job, "-o", "State").ok().out.startswith("CANCELLED"), "the step is not cancelled")

    job = start_before_prolog(c, "srun " + TASK)
    c.kill("n2")
    time.sleep(5)
    c.start("n2")
    write("%s/gate.%d" % (t.dir, job), "0")
    equal((settle(c, job), tasks_run(c, job)), (("COMPLETED", "0:0"), ["0.n1", "0.n2"]), "a step after the restart")

    job += 1
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(c.run, "srun", "-N2", "true", user=USER)
        wait_until("the step", 30, lambda: "%d.0" % job in c.run("squeue", "-h", "-s", "-o", "%i").ok().out.split())
        time.sleep(1)
        write("%s/gate.%d" % (t.dir, job), "1")
        running.result().refused("if a Prolog failed, sinfo -R shows the node")
    wait_until("the drained node", 30, lambda: node_of(c, "n2")[1] == "Prolog error")
    equal(settle(c, job)[0], "CANCELLED", "the job of srun")


@test(sizes="ci full")
def test_slow_epilog(t):
    """While the epilog runs the job is completing, with its end known; a restarted agent waits for it."""
    gate = os.path.join(t.dir, "gate")
    write(os.path.join(t.dir, "epilog"), "#!/bin/sh\necho $$ >>%s/begun\nwhile ! [ -e %s ]; do sleep 0.1; done\n" % (t.dir, gate))
    c = t.cluster(controllers=1, nodes=1, settings={"Epilog": t.dir + "/epilog"})
    job = c.sbatch("-o", "none", "--wrap", "exit 5", user=USER)
    wait_until("COMPLETING", 30, lambda: "COMPLETING" in c.run("scontrol", "show", "job", job).ok().out)
    check("ExitCode=5:0" in c.run("scontrol", "show", "job", job).ok().out, "the end is not known while the epilog runs")
    c.wait_text(t.dir + "/begun", "\n")
    c.kill("n1")
    c.start("n1")
    c.wait_registered("n1")
    equal(c.run("squeue", "-h", "-t", "all", "-o", "%t").ok().out.split(), ["CG"], "the job")
    open(gate, "w").close()
    equal(settle(c, job), ("FAILED", "5:0"), "in the end")
    equal(len(c.read(t.dir + "/begun").split()), 1, "the calls of the epilog")


@test()
def test_unkillable(t):
    """Processes that survive SIGKILL past UnkillableStepTimeout drain the node, by name and number; when they go at last the job ends."""
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "1", "UnkillableStepTimeout": "1", "UnkillableStepProgram": t.dir + "/called"})
    write(os.path.join(t.dir, "called"), "#!/bin/sh\necho $SLURM_JOB_ID $SLURM_STEP_ID >%s/called.out\n" % t.dir)
    job = c.sbatch("-o", "none", "--wrap", "sleep 300", user=USER)
    where = "/sys/fs/cgroup/freezer/slurm_n1.%s" % c.c["name"]
    if not os.path.isdir("/sys/fs/cgroup/freezer"):
        raise Skip("under cgroup v2 SIGKILL ends frozen processes too")
    wait_until("the job to run", 30, lambda: glob.glob(where + "/uid_*/job_%d/step_batch" % job) and c.states(job)[job][0] == "RUNNING")
    wait_until("its child", 30, lambda: c.run("pgrep", "-xf", "sleep 300").code == 0)
    with open(where + "/freezer.state", "w") as f:
        f.write("FROZEN")
    try:
        c.run("scancel", job, user=USER).ok()
        wait_until("the node to be drained", 60, lambda: node_of(c, "n1")[1].startswith("Kill task failed: "))
        reason = node_of(c, "n1")[1]
        check("sleep[" in reason and "slurm_script[" in reason, "the reason names no process: %r", reason)
        wait_until("the site's program", 30, lambda: open(t.dir + "/called.out").read().split() == [str(job), "4294967291"])
        check("COMPLETING" in c.run("scontrol", "show", "job", job).ok().out, "a job with processes left is not completing")
    finally:
        with open(where + "/freezer.state", "w") as f:
            f.write("THAWED")
    equal(settle(c, job, 60)[0], "CANCELLED", "when they are gone")
    wait_until("the end of the drain", 60, lambda: node_of(c, "n1")[0] == "IDLE")


@test()
def test_task_prologs(t):
    """TaskProlog changes the task's environment and prints; epilogs run behind each task; srun's own programs run where srun does."""
    said = os.path.join(t.dir, "said")
    open(said, "w").close()
    os.chmod(said, 0o666)
    write(os.path.join(t.dir, "prolog"), "#!/bin/sh\necho export GIVEN=by the site\necho unset GONE\necho print task $SLURM_PROCID begins\necho ignored\n")
    write(os.path.join(t.dir, "mine"), "#!/bin/sh\necho \"export GIVEN=$GIVEN and me\"\n")
    write(os.path.join(t.dir, "epilog"), "#!/bin/sh\necho epilog $SLURM_PROCID $(id -un) >>%s\n" % said)
    write(os.path.join(t.dir, "around"), "#!/bin/sh\necho $SLURM_SCRIPT_CONTEXT \"$@\" >>%s\n" % said)
    c = t.cluster(controllers=1, nodes=2, settings={"TaskProlog": t.dir + "/prolog", "TaskEpilog": t.dir + "/epilog", "SrunProlog": t.dir + "/around"})
    done = c.run("srun", "-N2", "-l", "--task-prolog=" + t.dir + "/mine", "--epilog=" + t.dir + "/around", "sh", "-c", "echo $GIVEN, ${GONE-gone}",
                 user=USER, env={"GONE": "here"}).ok()
    equal(sorted(done.out.splitlines()), sorted(["%d: task %d begins" % (n, n) for n in (0, 1)] + ["%d: by the site and me, gone" % n for n in (0, 1)]),
          "what the tasks say")
    lines = sorted(open(said).read().splitlines())
    equal(lines, ["epilog 0 " + USER, "epilog 1 " + USER, "epilog_srun sh -c echo $GIVEN, ${GONE-gone}", "prolog_srun sh -c echo $GIVEN, ${GONE-gone}"],
          "the programs that ran")
    equal(c.run("srun", "--prolog=none", "sh", "-c", "exit 4", user=USER).code, 4, "a task's exit code with an epilog behind it")
    job = c.sbatch("-o", "out", "--wrap", "echo $GIVEN", user=USER)
    equal(settle(c, job), ("COMPLETED", "0:0"), "a batch job")
    equal(c.read("out"), "task begins\nby the site\n".replace("task ", "task 0 "), "what a batch script gets")
    killed = subprocess.Popen(["srun", "--task-epilog=/bin/sleep", "sleep", "300"], env=local.environment(c.c), cwd=c.home, stderr=subprocess.DEVNULL)
    wait_until("it to run", 30, lambda: "R" in c.run("squeue", "-h", "-o", "%t").ok().out)
    c.run("scancel", "-u", "root").ok()
    killed.wait(60)


@test(sizes="ci full", prolog=False)
def test_task_epilog_limit_outlasts_a_stop(t):
    """The epilog of srun is killed after five seconds, although it was stopped meanwhile."""
    c = t.cluster(controllers=1, nodes=1)
    epilog = c.script("#!/bin/sh\nkill -STOP $$\n")
    ran = c.run("srun", "--task-epilog=" + epilog, "true", user=USER)
    check(ran.code == 0 and "TaskEpilog failed" in ran.err, "exit code %s, %r", ran.code, ran.err)


@test(sizes="ci full", prolog=False)
def test_derived_code_outlasts_the_agent(t):
    write(os.path.join(t.dir, "epilog"), "#!/bin/sh\necho $SLURM_JOB_DERIVED_EC >%s/code\n" % t.dir)
    c = t.cluster(controllers=1, nodes=1, settings={"Epilog": t.dir + "/epilog"})
    job = c.sbatch("--wrap", "srun sh -c 'exit 2'; echo over >step; until [ -e finish ]; do sleep 0.1; done", user=USER)
    c.read("step", 60)
    wait_until("the removal of the step's files", 60, lambda: not glob.glob("%s/spool/n1/job_%d_1/step_0.*" % (c.dir, job)))
    c.kill("n1")
    c.start("n1")
    c.script("", "finish")
    wait_until("the end of the job", 60, lambda: not c.run("squeue", "-h").ok().out)
    equal(c.read(t.dir + "/code", 60), "512\n", "SLURM_JOB_DERIVED_EC")


@test(sizes="ci full")
def test_login_environment(t):
    """--get-user-env and --export=NONE begin with what su finds on the node; what the job brings wins; without it the job goes on and says so."""
    login = dict(line.split("=", 1) for line in subprocess.run(["su", "-", "root", "-c", "env"], capture_output=True, text=True, stdin=subprocess.DEVNULL,
                                                               env={"PATH": os.environ["PATH"], "TERM": "dumb"}, check=True).stdout.splitlines() if "=" in line)
    c = t.cluster(controllers=1, nodes=1, settings={"GetEnvTimeout": "120"})

    def environment(*words, user="root", more={}):
        done = subprocess.run(["sbatch", "--parsable", "-o", "out.%j", *words, "--wrap", "env"], cwd=c.home, text=True, capture_output=True, check=True,
                              env=dict(local.environment(c.c), **more)) if user == "root" else c.run("sbatch", "--parsable", "-o", "out.%j", *words, "--wrap", "env", user=user).ok()
        job = int(done.stdout if user == "root" else done.out)
        equal(settle(c, job), ("COMPLETED", "0:0"), "the job with %s" % (words,))
        text = c.read("out.%d" % job)
        return dict(line.split("=", 1) for line in text.splitlines() if "=" in line), text

    for words in (["--export=NONE"], ["--export=NONE", "--get-user-env=100L"]):
        env, text = environment(*words)
        for name in ("PATH", "HOME", "LOGNAME", "MAIL"):
            equal(env.get(name), login.get(name), "%s with %s" % (name, words))
        check("error" not in text and env["SLURM_PROCID"] == "0", "the output with %s: %r", words, text)
    mine = {"PATH": local.environment(c.c)["PATH"] + ":/of/the/submitter", "SBATCH_GET_USER_ENV": "110"}
    env, _ = environment("--export=ALL", more=mine)
    equal(env["PATH"], mine["PATH"], "what the job brings along")
    equal(env.get("MAIL"), os.environ.get("MAIL", login.get("MAIL")), "what only the login sets")
    env, text = environment("--get-user-env", user=USER)
    check("slurmstepd: error: Failed to load the login environment of %s: " % USER in text and env["USER"] == USER, "no login: %r", text)
    refused = c.run("sbatch", "--get-user-env=5X", "--wrap", "true", user=USER)
    check(refused.code != 0 and "--get-user-env" in refused.err, "a value that means nothing: %r", refused)


@test(sizes="ci full")
def test_epilog_codes(t):
    """Each node's epilog is told how the job ended; a task whose prolog fails does not run; a closed stdin is an empty one."""
    write(os.path.join(t.dir, "epilog"), "#!/bin/sh\necho $SLURM_JOB_EXIT_CODE2 $SLURM_JOB_DERIVED_EC >>%s/codes\n" % t.dir)
    c = t.cluster(controllers=1, nodes=2, settings={"Epilog": t.dir + "/epilog"})
    # The first node drops a step once it is recorded, and must still know its exit code.
    recorded = "until sacct -n -j $SLURM_JOB_ID.1 -o State | grep -q FAILED; do sleep 0.1; done"
    script = "srun cat <&-; srun --task-prolog=/bin/false echo the task ran; %s; exit 3" % recorded
    job = c.sbatch("-N2", "-o", "out", "--wrap", script, user=USER)
    equal(settle(c, job), ("FAILED", "3:0"), "the job")
    wait_until("its epilogs", 30, lambda: not c.run("squeue", "-h").ok().out)
    check("the task ran" not in c.read("out"), "its output is %r", c.read("out"))
    equal(open(t.dir + "/codes").read(), "3:0 256\n" * 2, "what the epilogs were told")


@test(prolog=False)
def test_srun_prolog_fails(t):
    c = t.cluster(controllers=1, nodes=1)
    bad = c.script("#!/bin/sh\nexit 3\n", name="bad")
    ran = c.run("srun", "--prolog=" + bad, "echo", "ran", user=USER)
    ran.refused("srun prolog failed rc = 3")
    equal(ran.out, "", "the step's output")
    ran = c.run("srun", "--epilog=" + bad, "-G1", "--mem-per-gpu=400", "sh", "-c", "squeue -h -o %m -j $SLURM_JOB_ID", user=USER).ok()
    check(ran.out == "400M\n" and "srun epilog failed status=3" in ran.err, "a step whose epilog fails: %r %r", ran.out, ran.err)


@test(sizes="ci full", prolog=False)
def test_prolog_fails_after_the_run_has_ended(t):
    """That is still a failure of the Prolog, so the drain lasts."""
    local.write(t.dir + "/prolog", "#!/bin/sh\ncd %s\ntouch began\nuntil [ -e release ]; do sleep 0.1; done\nexit 1\n" % t.dir, 0o755)
    c = t.cluster(controllers=1, nodes=2, settings={"Prolog": t.dir + "/prolog"})
    job = c.sbatch("-w", "n1", "--wrap", "true", user=USER)
    wait_until("the Prolog", 30, lambda: os.path.exists(t.dir + "/began"))
    c.run("scancel", job).ok()
    wait_until("the cancellation on the node", 30, lambda: "terminating" in c.read(c.dir + "/log/n1.log"))
    local.write(t.dir + "/release", "")
    wait_until("the drain", 30, lambda: "Prolog error" in c.run("sinfo", "-hR").out)
    equal(c.wait_ended(job)[job][0].split()[0], "CANCELLED", "the job's state")
    node = c.run("scontrol", "show", "node", "n1").ok().out
    check("ResumeAfterTime=None" in node, "the drain ends by itself: %s", node)
