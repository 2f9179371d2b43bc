"""A restart of an agent or of the controllers is invisible to the commands that are connected to them."""
import os
import shutil
import signal
import time

import inject
from harness import USER, check, equal, local, test, wait_until
from interactive import GPU, Command, check_gpus_are_free, check_records, make_cluster, over_tcp, record, wait_steps_recorded
from test_mpi import WIRE

SHELL = ("sh", "-c", "TASK")


def start_all(c, label):
    """Each kind of holder, over TCP and over the Unix socket. All have n1 as their first node."""
    commands = []
    for way, env, code in (("tcp", over_tcp(c), 0), ("unix", None, 3)):
        for kind, words, tasks in (("srun", ["srun", "-wn1", GPU], 1), ("wide", ["srun", "-N2", GPU], 2),
                                   ("idle", ["salloc", "-wn1", GPU], 1), ("salloc", ["salloc", "-N2", GPU, "srun"], 2)):
            commands.append(Command(c, "-".join((label, way, kind)), *words, *SHELL, code=code, tasks=tasks, env=env))
    for command in commands:
        command.wait_started()
    return commands


def restart(c, how, *names):
    for name in names:
        how(name)
    for name in names:
        c.start(name)


def wait_reconnected(c, commands):
    """Each salloc prints a message that reaches it only through the agent."""
    for command in commands:
        def notified():
            c.run("scontrol", "notify", command.job, "ping")
            return command.err.read_text().count("salloc: ping") > before
        before = command.err.read_text().count("salloc: ping")
        wait_until("the return of " + command.name, 60, notified)


@test(sizes="ci full")
def test_restart_under_interactive_jobs(t):
    """SIGTERM and SIGKILL of every daemon, one right after the other."""
    c = make_cluster(t, {"InactiveLimit": "10"})
    commands = start_all(c, "job")
    dependent = c.sbatch("-d", "afterok:%d" % commands[0].job, "-o", "dependent", "--wrap", "echo ran", user=USER)
    for how in (c.stop, c.kill):
        restart(c, how, "c1", "n1", "n2")
        c.wait_registered()
    wait_reconnected(c, [command for command in commands if command.name.endswith("idle")])
    for command in commands:
        command.finish()
    check_records(c, commands)
    c.wait_text("dependent", "ran")
    equal(c.wait_ended(dependent)[dependent][0], "COMPLETED", "the dependent job")
    check_gpus_are_free(c)


@test(sizes="ci full")
def test_tasks_end_while_the_agent_is_away(t):
    c = make_cluster(t)
    commands = start_all(c, "job")
    c.kill("n1")
    for command in commands:
        command.finish()
    for command in commands:
        command.check_exit()
    restart(c, c.kill, "c1")
    c.start("n1")
    restart(c, c.kill, "n1")
    check_records(c, commands)
    for command in (command for command in commands if not command.name.endswith("idle")):
        equal(record(c, "%d.0" % command.job), command.expected_record(), "the step of " + command.name)
    check_gpus_are_free(c)


@test(sizes="ci full", prolog=False)
def test_last_message_is_repeated(t):
    """The agent is killed with the release, or the result of a step, in its socket. No controller can take the result instead."""
    c = make_cluster(t, {"MessageTimeout": "2"})
    commands = start_all(c, "job")
    c.stop("c1")
    with inject.paused(c, "n1"):
        for command in commands:
            command.finish()
        for command in commands:
            c.wait_text(command.err, "Waiting for the agent on n1", 60)
        local.signal_daemon(c.c, "n1", signal.SIGKILL, "down")
    restart(c, c.kill, "n1")
    for command in commands:
        command.check_exit()
    c.start("c1")
    check_records(c, commands)
    for command in (command for command in commands if command.tasks == 2):
        equal(record(c, "%d.0" % command.job), command.expected_record(), "the step of " + command.name)


@test(sizes="ci full", prolog=False)
def test_result_outlasts_a_broken_reconnection(t):
    """salloc gives its result to the controllers while a new agent has yet to answer it. That agent then sees it disconnect."""
    c = make_cluster(t, nodes=1)
    command = Command(c, "job", "salloc", *SHELL, code=95)
    command.wait_started()
    command.process.send_signal(signal.SIGSTOP)
    restart(c, c.kill, "n1")
    c.wait_registered()
    with inject.paused(c, "n1"):
        command.process.send_signal(signal.SIGCONT)
        command.finish()
        command.check_exit()
    c.wait_idle()
    check_records(c, [command])


@test(sizes="ci full", prolog=False)
def test_acknowledged_step_survives_the_agent(t):
    """The agent is killed after it has taken the result of a step on two nodes, and before a controller has it."""
    c = make_cluster(t)
    c.run("salloc", "-N2", "--no-shell", user=USER).ok()
    step = Command(c, "step", "srun", "--jobid=1", *SHELL, code=4, tasks=2)
    step.wait_started()
    c.kill("c1")
    step.finish()
    step.check_exit()
    restart(c, c.kill, "n1")
    c.start("c1")
    wait_until("the step's record", 60, lambda: record(c, "1.0") not in (None, "RUNNING|0:0"))
    equal(record(c, "1.0"), "FAILED|4:0", "the step")
    c.run("scancel", 1).ok()
    c.wait_idle()


@test(sizes="ci full")
def test_allocation_ends_without_its_holder(t):
    """Holders die while the agent is away. An allocation without a holder stays, and so does a stopped one with a step."""
    c = make_cluster(t, {"InactiveLimit": "5"}, nodes=1)
    c.run("salloc", "-J", "kept", user=USER, env={"SALLOC_NO_SHELL": "1"}).ok()
    stopped = Command(c, "stopped", "srun", GPU, *SHELL, code=5, env=over_tcp(c))
    dead = [Command(c, "salloc", "salloc", GPU, *SHELL, env=over_tcp(c)), Command(c, "srun", "srun", GPU, *SHELL)]
    jobs = [command.wait_started() for command in dead]
    stopped.wait_started()
    c.run("srun", "--jobid", stopped.job, "--overlap", "true", user=USER).ok()
    stopped.process.send_signal(signal.SIGSTOP)
    c.stop("n1")
    for command in dead:
        command.process.kill()
        command.process.wait()
    c.start("n1")
    equal([end[0] for end in c.wait_ended(*jobs).values()], ["CANCELLED"] * 2, "the jobs without a holder")
    equal([record(c, job) for job in (1, stopped.job)], ["RUNNING|0:0"] * 2, "the other jobs")
    stopped.finish()
    c.wait_ended(stopped.job)
    stopped.process.send_signal(signal.SIGCONT)
    check_records(c, [stopped])
    c.run("scancel", 1).ok()
    check_gpus_are_free(c)


@test(sizes="ci full", prolog=False)
def test_holder_reconnects_while_it_is_busy(t):
    """srun runs its prolog, so it has started no task, and a later salloc shows that the grace time has passed."""
    c = make_cluster(t, {"InactiveLimit": "5"}, nodes=1)
    prolog = c.script("#!/bin/sh\necho >prolog.started; until [ -e prolog.go ]; do sleep 0.1; done\n", "prolog")
    busy = Command(c, "busy", "srun", "--prolog", prolog, *SHELL, env=over_tcp(c))
    c.read("prolog.started", 60)
    dead = Command(c, "dead", "salloc", *SHELL)
    dead.wait_started()
    c.kill("n1")
    dead.kill()
    c.start("n1")
    c.wait_ended(dead.job)
    c.script("", "prolog.go")
    busy.wait_started()
    busy.finish()
    check_records(c, [busy])


@test(sizes="ci full", prolog=False)
def test_interrupt_ends_the_wait_for_the_agent(t):
    """salloc waits only if no controller can take its result."""
    c = make_cluster(t, {"MessageTimeout": "2"})
    command = Command(c, "job", "salloc", "-wn1", *SHELL)
    command.wait_started()
    c.stop("c1")
    c.kill("n1")
    command.finish()
    c.wait_text(command.err, "Waiting for the agent on n1", 60)
    command.process.send_signal(signal.SIGINT)
    command.check_exit()
    c.start("c1")
    c.start("n1")
    equal(c.wait_ended(command.job)[command.job][0], "CANCELLED", "the job")


@test(sizes="ci full")
def test_restart_under_streams(t):
    """Signals, sattach, PMI, a terminal, a heterogeneous job and the steps of a batch job."""
    c = make_cluster(t)
    tcp = over_tcp(c)
    exchange = "(TASK); until [ -e gap ]; do sleep 0.1; done; %s >>ranks" % c.script(WIRE, "wire")
    pmi = Command(c, "pmi", "srun", "--mpi=pmi2", "-N2", "--ntasks-per-node=2", "sh", "-c", exchange, tasks=4, env=tcp)
    signalled = Command(c, "signalled", "srun", "-N2", "sh", "-c", "trap 'echo done; exit 7' USR1; (trap '' USR1; TASK) >/dev/null & wait",
                        code=7, tasks=2, env=tcp)
    in_terminal = "script -qec \"srun -wn1 --pty sh -c '$0'\" screen >/dev/null; s=$?; grep -o 'done.$' screen; exit $s"
    terminal = Command(c, "terminal", "sh", "-c", in_terminal, "TASK", code=2, env=tcp)
    batch = Command(c, "batch", "sh", "-c", "sbatch -WQ -N2 -o log --wrap \"srun sh -c '$0'\" >/dev/null; s=$?; grep -x done log; exit $s",
                    "TASK", code=6, tasks=2, env=tcp)
    watched = Command(c, "watched", "srun", "-N2", *SHELL, tasks=2)
    het = Command(c, "het", "srun", "-wn1", ":", "-wn2", *SHELL, code=8, tasks=2, env=tcp)
    commands = [pmi, signalled, terminal, batch, watched]
    for command in commands + [het]:
        command.wait_started()
    wait_steps_recorded(c, commands)
    sattach = Command(c, "sattach", "sattach", "%d.0" % watched.job, tasks=2, env=tcp)
    wait_until("the start of sattach", 60, lambda: any(
        "signalfd" in os.readlink(entry.path) for entry in os.scandir("/proc/%d/fd" % sattach.process.pid)))
    for name in ("c1", "n1", "n2"):
        c.kill(name)
    signalled.process.send_signal(signal.SIGUSR1)
    c.script("", "gap")
    for command in (pmi, watched):
        command.finish()
    signalled.wait_output()
    sattach.check_exit()
    wait_until("the PMI exchange", 60, lambda: len(c.read("ranks").splitlines()) == 4)
    for name in ("c1", "n1", "n2"):
        c.start(name)
    c.wait_registered()
    for command in (terminal, batch, het):
        command.finish()
    for command in commands + [het]:
        command.check_exit()
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    equal({command.name: record(c, command.job) for command in commands + [het]},
          {command.name: command.expected_record() for command in commands + [het]}, "the jobs' records")


@test(sizes="ci full", prolog=False)
def test_restart_under_waiting_commands(t):
    """They wait for an allocation, for the CPUs of a step, and for a job's start."""
    c = make_cluster(t, {"MessageTimeout": "2"}, nodes=1)
    first = Command(c, "first", "salloc", "--exclusive", "sh", "-c", "srun sh -c 'TASK'; until [ -e go ]; do sleep 0.1; done")
    first.wait_started()
    step = Command(c, "step", "srun", "--jobid", first.job, *SHELL, env=over_tcp(c))
    queued = [Command(c, "srun", "srun", *SHELL, env=over_tcp(c)), Command(c, "salloc", "salloc", *SHELL, code=3)]
    c.wait_text(step.err, "step creation temporarily disabled")
    for command in queued:
        c.wait_text(command.err, "queued and waiting")
    job = c.sbatch("--wrap", "sleep 300", user=USER)
    waiter = Command(c, "waiter", "scontrol", "-vv", "wait_job", job)
    c.wait_text(waiter.err, "wait request")
    c.kill("n1")
    c.kill("c1")
    c.wait_text(step.err, "is not responding; waiting for it", 60)
    c.start("c1")
    c.start("n1")
    c.wait_registered()
    first.finish()
    step.wait_started()
    step.finish()
    step.check_exit()
    c.script("", "go")
    for command in queued:
        command.wait_started()
        command.finish()
    check_records(c, [first] + queued)
    check(waiter.process.wait(60) == 0, "scontrol wait_job failed: %s", waiter.err.read_text())
    c.run("scancel", job).ok()
    c.wait_idle()


@test(sizes="ci full", build="plain", prolog=False)
def test_srun_without_threads(t):
    """At a limit of processes, srun reconnects only when its step has ended."""
    c = make_cluster(t)
    env = {"LD_PRELOAD": shutil.copy(inject.find_library(c, "no_threads"), c.home), "NO_THREADS": "/"}
    command = Command(c, "job", "srun", "-N2", *SHELL, code=3, tasks=2, env=env)
    command.wait_started()
    equal(len(os.listdir("/proc/%d/task" % command.process.pid)), 1, "the threads of srun")
    restart(c, c.kill, "n1")
    command.finish()
    check_records(c, [command])
    equal(record(c, "%d.0" % command.job), "FAILED|3:0", "the step")


@test(sizes="ci full", seconds=300, prolog=False)
def test_time_limit_passes_while_the_agent_is_away(t):
    """The jobs run on, and time out when the agent is back. A job that ended before the limit keeps its result."""
    c = make_cluster(t)
    late = [Command(c, "srun", "srun", "-t1", "-wn1", GPU, *SHELL), Command(c, "wide", "srun", "-t1", "-N2", GPU, *SHELL, tasks=2),
            Command(c, "salloc", "salloc", "-t1", "-wn1", GPU, "srun", *SHELL)]
    early = [Command(c, "early", "srun", "-t1", "-wn1", GPU, *SHELL, code=3),
             Command(c, "early-wide", "srun", "-t1", "-N2", GPU, *SHELL, tasks=2)]
    for command in late + early:
        command.wait_started()
    c.stop("n1")
    for command in early:
        command.finish()
    time.sleep(64)  # The length of the fault.
    equal([command.name for command in late if "TIME LIMIT" in command.err.read_text()], [], "the jobs that were signalled")
    c.start("n1")
    ends = c.wait_ended(*(command.job for command in late))
    equal({command.name: ends[command.job][0] for command in late}, {command.name: "TIMEOUT" for command in late}, "the jobs' states")
    check_records(c, early)
    check_gpus_are_free(c)
