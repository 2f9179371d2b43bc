"""Runs cases side by side on a cluster, and gives each one's cells."""
import contextlib
import os
import pathlib
import re
import resource
import select
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import clusters
import harness
import table
from casefile import USERS
from scenario import Queue, is_stopped

KILL_WAIT_SEC = 12
# Slurm looks at time limits and grace times twice a minute.
PATIENCE_SEC = 150
CASES_AT_ONCE = 90
STARTING = threading.Semaphore(4)
ACTIVE = ("CONFIGURING", "RUNNING", "SUSPENDED", "STOPPED", "SIGNALING", "COMPLETING")


def has_ended(pidfd, wait_msec=0):
    poll = select.poll()
    poll.register(pidfd)
    return bool(poll.poll(wait_msec))


class Trial:
    def __init__(self, cluster, queue, number, case):
        self.cluster, self.queue, self.case, self.name = cluster, queue, case, f"case{number}"
        self.directory = pathlib.Path("/tmp/work", self.name)
        self.action, *self.arguments = case.way.action.split()
        self.cells, self.pids, self.pidfds = {}, {}, {}
        self.client = self.target = self.terminal = self.job = self.successor = self.victims = None
        self.end_times = {}

    def start(self, words, **options):
        environment = dict(self.cluster.environment, USER="alice", HOME="/tmp/home/alice")
        if self.action == "fail":
            environment["BAD_TASK"] = "2"
        return subprocess.Popen(["env", "--default-signal", *words], env=environment, cwd=self.directory, user=USERS["alice"],
                                group=USERS["alice"], extra_groups=[], stderr=subprocess.STDOUT, **options)

    def run(self, text):
        process = self.start(text.replace("ID", self.job).split(), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        return process.communicate()[0], process.returncode

    def noted(self, pattern):
        return re.findall(f"^{pattern}$", (self.directory / "notes").read_text(), re.M)

    def wait(self, what, condition):
        harness.wait_until(f"{what} in {self.case}", PATIENCE_SEC, condition, 0.3)

    def state(self):
        return self.queue.job(self.name)[1]

    def command(self):
        program = ["python3", "-IS", clusters.DIR + "/program.py", self.case.kind]
        if self.case.kind == "shell":
            program = ["bash", "-c", " ".join(program) + "; exit $?"]
        parts = {"JOB": ["-J", self.name, *self.case.way.job.split()], "STEP": self.case.way.step.split(), "PROGRAM": program}
        return [part for word in table.LAUNCHES[self.case.launch].split() for part in parts.get(word, [word])]

    def launch(self):
        self.directory.mkdir(parents=True)
        (self.directory / "notes").touch()
        for path in self.directory, self.directory / "notes":
            os.chown(path, USERS["alice"], -1)
        if self.action in ("press", "hang_up"):
            self.terminal, inner = os.openpty()
            self.client = self.start(["setsid", "--ctty", *self.command()], stdin=inner, stdout=inner)
            os.close(inner)
        else:
            self.client = self.start(["setsid", *self.command()], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        tasks = 2 if "-N2" in self.case.launch or self.action == "fail" else 1
        pattern = r"(program\d|worker\d) is (\d+)"
        self.wait("the start", lambda: len(self.noted(pattern)) == tasks * (2 if self.case.kind == "workers" else 1))
        self.pids = {name: int(pid) for name, pid in self.noted(pattern)}
        self.pidfds = {name: os.pidfd_open(pid) for name, pid in self.pids.items()}
        for name, pid in self.pids.items():
            threading.Thread(target=self.note_end, args=(name, os.pidfd_open(pid)), daemon=True).start()
        self.target = os.pidfd_open(int((self.noted(r"srun is (\d+)") or [self.client.pid])[0]))
        self.job = self.noted(r"job is (\d+)")[0]
        output, code = self.run("sbatch --parsable -d afterok:ID --kill-on-invalid-dep=yes -o /dev/null --wrap true")
        harness.check(code == 0, "%s", output)
        self.successor = output.strip()

    def send(self, number):
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(self.target, number)

    # The actions. Each returns when its effect is due.

    def kill(self, *names):
        for name in names:
            self.send(signal.Signals["SIG" + name])
            time.sleep(0.25 if name == "INT" else 0)

    def press(self, *keys):
        for key in keys:
            os.write(self.terminal, bytes([ord(key) - ord("@")]))
            time.sleep(0.25)

    def hang_up(self):
        os.close(self.terminal)
        self.terminal = None

    def scancel(self, *words):
        self.cells["scancel"] = str(self.run(" ".join(["scancel", *words]))[1])

    def requeue(self):
        self.cells["scontrol"] = str(self.run("scontrol requeue ID")[1])

    def suspend(self):
        """Otherwise another case could take its CPUs."""
        self.victims.wait(PATIENCE_SEC * harness.SLOW)
        self.cells["scontrol"] = str(self.cluster.run("scontrol", "suspend", self.job).returncode)

    def fail(self):
        (self.directory / "fail").touch()

    def has_effect(self):
        return self.noted(r"\w+ got .*") or any(map(has_ended, self.pidfds.values()))

    def expire(self):
        self.wait("the time limit", self.has_effect)

    def warn(self):
        """The signal is due after 80 s. If it reaches nobody, the time limit ends the job after 300 s."""
        harness.wait_until(f"the warning or the time limit in {self.case}", 300 + PATIENCE_SEC, self.has_effect, 0.3)

    def preempt(self, partition):
        if self.victims.wait(PATIENCE_SEC * harness.SLOW) == 0:
            self.cluster.run("sbatch", "-p", "urgent-" + partition, "-N2", "--exclusive", "-o/dev/null", "--wrap", "sleep 3000")
        self.wait("the preemption", lambda: self.look() or self.state() != "RUNNING")

    # What follows

    def note_end(self, name, pidfd):
        """It has its own thread, because that of the case can wait for squeue for many seconds."""
        has_ended(pidfd, None)
        self.end_times[name] = time.monotonic()
        os.close(pidfd)

    def look(self):
        """Returns whether all processes have ended."""
        return len(self.end_times) == len(self.pidfds)

    def fate(self, name, began):
        signals = "+".join(sorted(set(self.noted(name + r" got (\w+)")) - {"CONT"})) or "no signal"
        if own := self.noted(name + " (dies|saves)"):
            return f"{signals}, {own[0]}"
        if name not in self.end_times:
            return f"{signals}, {'is stopped' if is_stopped(str(self.pids[name])) else 'lives'}"
        signalled = max(map(float, self.noted(name + r" at (\S+)")), default=began)
        began, threshold_sec = min(began, signalled), KILL_WAIT_SEC - 3
        if "worker" in name and self.noted(r"program\d saves"):  # A worker is timed from its task's end, which a busy host can delay.
            began = self.end_times.get(name.replace("worker", "program"), began)
            threshold_sec = KILL_WAIT_SEC / 2
        if self.end_times[name] - began > threshold_sec:
            return f"{signals}, killed after KillWait"
        # A signal just before SIGKILL may or may not be noted.
        return "killed after the save" if self.noted(r"program\d saves") else "killed at once"

    def observe(self):
        with STARTING:
            self.launch()
        time.sleep(1)  # Slurm's srun handles signals otherwise until it has heard of the start.
        getattr(self, self.action)(*self.arguments)
        began, deadline = time.monotonic(), harness.Deadline(KILL_WAIT_SEC + 6)
        self.wait("the end", lambda: self.look() or deadline.remaining() <= 0)
        for role in "program", "worker":
            if fates := {self.fate(name, began) for name in self.pids if name.startswith(role)}:
                self.cells[role] = " / ".join(sorted(fates))
        self.release()
        if "trapping" in self.case.launch:
            self.cells["script"] = "+".join(sorted(set(self.noted(r"script got (\w+)")))) or "no signal"
        if self.case.launch != "script":
            codes = self.noted(r"srun exits (\d+)") if "script" in self.case.launch else [str(self.client.returncode)]
            self.cells["exit"] = "".join(codes) or "unseen"

    def release(self):
        (self.directory / "release").touch()
        if self.action == "suspend":
            self.cluster.run("scontrol", "resume", self.job)
        elif "STOP" in self.arguments and self.action == "scancel":
            self.run("scancel -s CONT ID")
        elif "STOP" in self.arguments:
            self.send(signal.SIGCONT)
        deadline = harness.Deadline(2 * KILL_WAIT_SEC)
        self.wait("the job's end", lambda: self.state() not in ACTIVE or deadline.remaining() <= 0)
        self.cells["queue"] = {"PENDING": "requeued", "RUNNING": "holds its nodes"}.get(self.state(), "ended")
        if self.cells["queue"] != "ended":
            self.run("scancel ID")
        self.wait("the command's end", lambda: self.client.poll() is not None)
        for descriptor in filter(None, [*self.pidfds.values(), self.target, self.terminal]):
            os.close(descriptor)


def add_records(cluster, trials):
    """Returns whether accounting has all their ends. Of a requeued job, the first run counts."""
    first = {}
    jobs = ",".join(f"{trial.job},{trial.successor}" for trial in trials)
    for line in cluster.run("sacct", "-DnP", "-j", jobs, "-oJobID,State,ExitCode").stdout.splitlines():
        job, state, code = line.split("|")
        first.setdefault(job, f"{state.split()[0]} {code}")
    for trial in trials:
        names = {"job": trial.job, "batch": trial.job + ".batch", "step": trial.job + ".0"}
        trial.cells.update((cell, first[job]) for cell, job in names.items() if job in first)
        trial.cells["afterok"] = first.get(trial.successor, "PENDING").split()[0]
    return not any(cell.startswith(("RUNNING", "PENDING")) for trial in trials for cell in trial.cells.values())


def observe_all(cluster, cases):
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    queue = Queue(cluster)
    trials = [Trial(cluster, queue, number, case) for number, case in enumerate(cases)]
    for action in ["suspend"] + ["preempt " + name for name in table.PREEMPTIONS]:  # These begin together.
        victims = [trial for trial in trials if trial.case.way.action == action]
        barrier = threading.Barrier(len(victims) or 1)
        for trial in victims:
            trial.victims = barrier

    def observe(trial):
        try:
            trial.observe()
        except harness.Failed as failure:
            trial.cells["failure"] = str(failure)

    with ThreadPoolExecutor(len(trials)) as slow, ThreadPoolExecutor(CASES_AT_ONCE) as quick:
        pools = {"suspend": slow, "preempt": slow, "expire": slow, "warn": slow}
        for future in [pools.get(trial.action, quick).submit(observe, trial) for trial in trials]:
            future.result()
    deadline = harness.Deadline(40)
    while not add_records(cluster, [trial for trial in trials if trial.successor]) and deadline.remaining() > 0:
        time.sleep(1)
    return {str(trial.case): trial.cells for trial in trials}
