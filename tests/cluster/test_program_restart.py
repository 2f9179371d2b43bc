"""Site programs on nodes run once, survive a restart of the agent, and go with their children at a time-out."""
import glob
import os
import pathlib
import signal
import subprocess
import time
import uuid

import inject
import test_spank
from gated_program import GatedProgram, is_alive, parent_of
from harness import USER, Skip, check, equal, local, test, wait_until
from test_hangs import program, reasons, wait_logged
from test_steps import settle


def cluster(t, nodes=1, start=True, **settings):
    return t.cluster(controllers=1, nodes=nodes, gpus=0, start=start, settings={key: str(value) for key, value in settings.items()})


def submit(c, *options):
    return c.sbatch("--mem=16", "-o", "/dev/null", *options, "--wrap", "true", user=USER)


def restart(c, end):
    end("n1")
    c.start("n1")
    c.wait_registered("n1")


def completes(c, *jobs):
    for job in jobs:
        equal(settle(c, job), ("COMPLETED", "0:0"), "job %d" % job)
    c.wait_idle()
    equal(reasons(c), "", "drained nodes")


def survives_restarts(c, gated):
    pid = gated.wait_started()
    for end in (c.stop, c.kill):
        restart(c, end)
        check(is_alive(pid), "%s has not survived the restart", gated)
    gated.release()


@test(sizes="ci full", prolog=False)
def test_program_prolog_restart(t):
    """The agent is stopped and killed during each file of a pattern."""
    second, first = GatedProgram(t, "1.prolog"), GatedProgram(t, "2.prolog")
    c = cluster(t, Prolog=t.dir + "/*.prolog")
    job = submit(c)
    for gated in (first, second):
        survives_restarts(c, gated)
    completes(c, job)
    first.check_once()
    second.check_once()


@test(sizes="ci full", prolog=False)
def test_program_prolog_restart_srun(t):
    prolog = GatedProgram(t, "prolog")
    c = cluster(t, Prolog=prolog)
    c.run("sh", "-c", "(srun --mem=16 echo ran; echo exit $?) >out 2>err </dev/null &", user=USER).ok()
    survives_restarts(c, prolog)
    c.wait_text("out", "exit")
    equal(c.read("out"), "ran\nexit 0\n", "the output of srun")
    prolog.check_once()


@test(sizes="ci full", prolog=False)
def test_program_epilog_restart(t):
    """The next job gets the node only when the clean-up is over, so it keeps its file."""
    clean = GatedProgram(t, "clean")
    epilog = program(t.dir + "/epilog", "[ $SLURM_JOB_ID != 1 ] || flock -n %s/lock sh -c '%s; rm -f %s/c/home/scratch'"
                     % (t.dir, clean, t.dir))
    c = cluster(t, Epilog=epilog)
    first = submit(c, "--exclusive")
    clean.wait_started()
    second = c.sbatch("--exclusive", "--mem=16", "--wrap", "echo mine >scratch")
    survives_restarts(c, clean)
    completes(c, first, second)
    clean.check_once()
    equal(c.read("scratch"), "mine\n", "the next job's file")


@test(sizes="ci full", prolog=False)
def test_program_ends_without_agent(t):
    """The next agent acts on the stored status, whether it is good or bad."""
    prolog, epilog = GatedProgram(t, "prolog"), GatedProgram(t, "epilog", code=7)
    c = cluster(t, Prolog=prolog, Epilog=epilog)
    job = submit(c)
    for gated in (prolog, epilog):
        gated.wait_started()
        c.kill("n1")
        gated.release()
        gated.check_once()
        c.start("n1")
    wait_until("the drain", 30, lambda: "Epilog error" in reasons(c))
    wait_logged(c, "n1", "epilog failed with exit code 7")
    equal(settle(c, job), ("COMPLETED", "0:0"), "the job")
    epilog.check_once()


def with_children(t):
    """A program that hangs, and a function that returns its processes: itself, a child, and a child in its own session."""
    path = program(t.dir + "/hangs", "sleep 300 & child=$!; setsid sleep 300 & echo $$ $child $! >%s/pids; wait" % t.dir)
    return path, lambda: wait_until("the program", 30, lambda: [int(pid) for pid in pathlib.Path(t.dir, "pids").read_text().split()])


def wait_gone(pids):
    wait_until("the end of the program and its children", 20, lambda: not any(map(is_alive, pids)))


@test(sizes="ci full", prolog=False)
def test_program_prolog_timeout(t):
    """The limit holds without an agent, and also for a daemon that has lost its parent."""
    path, processes = with_children(t)
    prolog = program(t.dir + "/prolog", "(setsid sleep 300 & echo $! >%s/orphan); %s" % (t.dir, path))
    c = cluster(t, Prolog=prolog, PrologTimeout=2, PrologEpilogTimeout=600)
    submit(c)
    pids = processes()
    c.kill("n1")
    wait_gone(pids + [int(pathlib.Path(t.dir, "orphan").read_text())])
    c.start("n1")
    wait_until("the drain", 30, lambda: "Prolog error" in reasons(c))
    wait_logged(c, "n1", "took longer than PrologTimeout")
    equal(processes(), pids, "the only run")


@test(sizes="ci full", prolog=False)
def test_program_epilog_timeout(t):
    path, processes = with_children(t)
    c = cluster(t, Prolog=program(t.dir + "/prolog", "sleep 2.5"), Epilog=path, EpilogTimeout=2)
    submit(c)
    wait_until("the drain", 30, lambda: "Epilog error" in reasons(c))
    check(not any(map(is_alive, processes())), "the Epilog has left a process")
    wait_logged(c, "n1", "took longer than EpilogTimeout")


@test(sizes="ci full", prolog=False)
def test_program_slurmctld_timeout(t):
    path, processes = with_children(t)
    c = cluster(t, EpilogSlurmctld=path, PrologEpilogTimeout=2)
    job = submit(c)
    wait_gone(processes())
    completes(c, job)


@test(sizes="ci full", prolog=False)
def test_program_leaves_daemon(t):
    """As in Slurm, a program that exits takes its process group along, but not a process that has left the group."""
    daemon = GatedProgram(t, "daemon")
    c = cluster(t, Prolog=program(t.dir + "/prolog", "sleep 300 & echo $! >%s/child; setsid %s & until [ -s %s ]; do sleep 0.05; done"
                                  % (t.dir, daemon, daemon.log)))
    completes(c, submit(c))
    wait_gone([int(pathlib.Path(t.dir, "child").read_text())])
    daemon.release()
    daemon.check_once()


@test(prolog=False)
def test_program_supervisor_killed(t):
    """The program is killed and counts as failed."""
    path, processes = with_children(t)
    c = cluster(t, Epilog=path)
    submit(c)
    pids = processes()
    supervisor = parent_of(pids[0])
    wait_until("a waiting supervisor", 10, lambda: inject.process_state(supervisor) == "S")
    os.kill(supervisor, signal.SIGKILL)
    wait_gone(pids)
    wait_until("the drain", 30, lambda: "Epilog error" in reasons(c))
    equal(processes(), pids, "the only run")


@test(build="plain", prolog=False)
def test_program_cut_off_by_reboot(t):
    """Neither a crash nor the SIGTERM of a shutdown repeats the Epilog or drains the node."""
    epilog = GatedProgram(t, "epilog")
    c = cluster(t, Epilog=epilog, ReturnToService=2)
    for count, number in enumerate((signal.SIGKILL, signal.SIGTERM), 1):
        job = submit(c)
        pid = epilog.wait_started(count)
        c.stop("n1")
        check(is_alive(pid), "the Epilog has not survived the agent")
        supervisor = parent_of(pid)
        os.kill(supervisor, number)
        os.killpg(pid, number)
        wait_gone([pid, supervisor])
        local.write(t.dir + "/boot", str(uuid.uuid4()))
        inject.preload(c, "n1", "boot", MUSTER_BOOT_ID=t.dir + "/boot")
        c.start("n1")
        completes(c, job)
        equal(epilog.events(), ["start"] * count, "the calls")


@test(sizes="ci full", prolog=False)
def test_program_cut_off_in_container(t):
    """A container restarts with the host's boot ID and another first process. No script may follow half a Prolog."""
    prolog = GatedProgram(t, "prolog")
    c = cluster(t, Prolog=prolog)
    job = c.sbatch("--mem=16", "--no-requeue", "-o", "out", "--wrap", "true", user=USER)
    pid = prolog.wait_started()
    c.kill("n1")
    supervisor = parent_of(pid)
    os.kill(supervisor, signal.SIGKILL)
    os.killpg(pid, signal.SIGKILL)
    wait_gone([pid, supervisor])
    local.write(t.dir + "/stat", "1 (init) S" + " 7" * 49)
    subprocess.run(["mount", "--bind", t.dir + "/stat", "/proc/1/stat"], check=True)
    t.after.append(lambda: subprocess.run(["umount", "/proc/1/stat"], check=True))
    c.start("n1")
    equal(settle(c, job)[0], "NODE_FAIL", "the job's state")
    equal(prolog.events(), ["start"], "the calls")
    check(not os.path.exists(os.path.join(c.home, "out")), "the script has run")
    equal(reasons(c), "", "drained nodes")


@test(sizes="ci full", prolog=False)
def test_program_serial_restart(t):
    both = GatedProgram(t, "both")
    c = cluster(t, Prolog=both, Epilog=both, PrologFlags="Serial")
    jobs = [submit(c) for _ in range(3)]
    wait_logged(c, "n1", "job 3 run 1: starting")
    survives_restarts(c, both)
    completes(c, *jobs)
    equal(both.events(), ["start", "end"] * 6, "the calls")


@test(sizes="ci full", prolog=False)
def test_program_full_spool(t):
    epilog = GatedProgram(t, "epilog")
    c = cluster(t, start=False, Epilog=epilog, SlurmdSpoolDir=t.dir + "/disk/%n")
    os.mkdir(t.dir + "/disk")
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m,mode=755", "tmpfs", t.dir + "/disk"], check=True)
    t.after.append(lambda: subprocess.run(["umount", t.dir + "/disk"], check=True))
    local.up(c.c)
    job = c.sbatch("--mem=16", "-o", "out", "--wrap", "echo started; sleep 300")
    c.read("out")
    with inject.full(t.dir + "/disk"):
        c.run("scancel", job).ok()
        epilog.wait_started()
        check(not glob.glob(t.dir + "/disk/n1/job_*/program_*"), "the spool was not full")
    survives_restarts(c, epilog)
    c.wait_idle()
    epilog.check_once()


@test(sizes="ci full", prolog=False)
def test_program_health_check_restart(t):
    """The check that is still running serves as the new agent's first one."""
    health = GatedProgram(t, "health")
    health.release()
    c = cluster(t, HealthCheckProgram=health)
    completes(c, submit(c))
    health.reset()
    restart(c, c.stop)
    survives_restarts(c, health)
    completes(c, submit(c))
    health.check_once()


@test(sizes="ci full", prolog=False)
def test_program_other_kinds_restart(t):
    """PrologSlurmctld, MailProg and EpilogSlurmctld. No record is left of them."""
    programs = {key: GatedProgram(t, key) for key in ("PrologSlurmctld", "MailProg", "EpilogSlurmctld")}
    c = cluster(t, **programs)
    job = submit(c, "--mail-type=BEGIN")
    for gated in programs.values():
        survives_restarts(c, gated)
    completes(c, job)
    for gated in programs.values():
        gated.check_once()
    records, = glob.glob(c.dir + "/**/n1/programs", recursive=True)
    wait_until("the removal of the records", 30, lambda: not os.listdir(records))


@test(sizes="ci full", prolog=False)
def test_program_fence_restart(t):
    fence = GatedProgram(t, "fence")
    c = cluster(t, nodes=2, FenceProgram=fence, SlurmdTimeout=9, MusterHeartbeat=1)
    c.sbatch("-w", "n2", "--mem=16", "-o", "out", "--wrap", "echo started; sleep 300")
    c.read("out")
    c.kill("n2")
    survives_restarts(c, fence)
    wait_until("the fencing", 60, lambda: "CPUAlloc=0 " in c.run("scontrol", "show", "node", "n2").out)
    fence.check_once()


@test(sizes="ci full", prolog=False)
def test_program_random_kills(t):
    """Short jobs, which reuse spool directories, while the agent is killed at random moments."""
    note = program(t.dir + "/note", "echo $SLURM_JOB_ID $SLURM_SCRIPT_CONTEXT >>%s/calls; sleep 0.02" % t.dir)
    c = cluster(t, Prolog=note, Epilog=note, PrologSlurmctld=note, EpilogSlurmctld=note)
    submit(c, "--array=1-200")
    for _ in range(12):
        time.sleep(t.draw.uniform(0, 0.5))
        restart(c, c.kill)
    wait_until("the end of the jobs", 90, lambda: not c.run("squeue", "-h").ok().out)
    calls = pathlib.Path(t.dir, "calls")
    wait_until("all calls", 30, lambda: len(set(calls.read_text().splitlines())) == 800)
    equal((len(calls.read_text().splitlines()), reasons(c)), (800, ""), "the number of calls and the drained nodes")


@test(sizes="ci full", prolog=False)
def test_program_key_removed(t):
    """An Epilog that is running is still waited for, and its status counts."""
    epilog = GatedProgram(t, "epilog", code=1)
    c = cluster(t, Epilog=epilog)
    submit(c)
    epilog.wait_started()
    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text().replace("Epilog=", "#Epilog="))
    c.run("scontrol", "reconfigure").ok()
    survives_restarts(c, epilog)
    wait_until("the drain", 30, lambda: "Epilog error" in reasons(c))


@test(sizes="ci full", prolog=False)
def test_program_spank_restart(t):
    hooks = {name: GatedProgram(t, name) for name in ("job_prolog", "job_epilog")}
    source = test_spank.PLUGIN + "#include <stdlib.h>\n"
    for name, gated in hooks.items():
        source += 'int slurm_spank_%s(spank_t s, int ac, char **av) { return system("%s"); }\n' % (name, gated)
    c = cluster(t, start=False, MusterSpank="yes")
    test_spank.plug(c, "required %s" % test_spank.build(t, "gated", source))
    local.up(c.c)
    job = submit(c)
    for gated in hooks.values():
        survives_restarts(c, gated)
        gated.check_once()
    completes(c, job)


@test(sizes="ci full", prolog=False)
def test_program_unkillable_restart(t):
    if not os.path.isdir("/sys/fs/cgroup/freezer"):
        raise Skip("under cgroup v2 SIGKILL ends frozen processes too")
    called = GatedProgram(t, "called")
    c = cluster(t, KillWait=1, UnkillableStepTimeout=1, UnkillableStepProgram=called)
    job = c.sbatch("--mem=16", "-o", "out", "--wrap", "echo started; sleep 300")
    c.wait_text("out", "started")
    freezer = pathlib.Path("/sys/fs/cgroup/freezer/slurm_n1.%s/freezer.state" % c.c["name"])
    freezer.write_text("FROZEN")
    try:
        c.run("scancel", job).ok()
        survives_restarts(c, called)
    finally:
        freezer.write_text("THAWED")
    equal(settle(c, job, 60)[0], "CANCELLED", "the job")
    called.check_once()


@test(sizes="ci full", prolog=False)
def test_program_health_check_shared(t):
    """Jobs that fail while a check runs share the next one, also across a restart."""
    health = GatedProgram(t, "health")
    health.release()
    c = cluster(t, HealthCheckProgram=health)
    completes(c, submit(c))
    health.reset()
    for _ in range(4):
        job = c.sbatch("--mem=16", "--retries=1", "--wrap", '[ -n "$SLURM_RESTART_COUNT" ]')
        wait_until("the job's check", 30, lambda: glob.glob(c.dir + "/**/job_%d_1/program_health_check" % job, recursive=True))
        health.wait_started()
    restart(c, c.kill)
    health.release()
    wait_until("the end of the first runs", 30, lambda: not glob.glob(c.dir + "/**/job_*_1", recursive=True))
    completes(c, submit(c))
    equal(health.events(), ["start", "end"] * 3, "the checks for the first job, for the others, and for the new agent")
