"""Takes the job of a case through its life on a running cluster, and collects the facts.

Every wait is for a condition. One that never holds becomes a fact, so that it differs unless both systems behave alike."""
import contextlib
import fcntl
import os
import pathlib
import re
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import clusters
import facts
import harness
from casefile import USERS

WORK = pathlib.Path("/tmp/work")
OWNER = "alice"
PATIENCE_SEC = 40
# A limit is at least a minute, and Slurm looks at limits twice a minute.
TIME_LIMIT_PATIENCE_SEC = 150
CASES_AT_ONCE = 14
QUEUE_INTERVAL_SEC = 0.3
# A job that has kept a reason for so many looks at the queue, and so for several scheduling cycles, will not start.
LOOKS_AT_WAITING_JOB = 10
ACTIVE = ("PENDING", "CONFIGURING", "RUNNING", "SUSPENDED", "COMPLETING", "REQUEUED")


class Queue:
    """One squeue serves all the cases that wait for it."""

    def __init__(self, cluster):
        self.cluster, self.lock, self.read_at, self.jobs = cluster, threading.Lock(), 0, {}

    def job(self, name):
        """[ID, state, reason], as read after this call began."""
        asked_at = time.monotonic()
        with self.lock:
            if self.read_at < asked_at:
                time.sleep(max(0, self.read_at + QUEUE_INTERVAL_SEC - time.monotonic()))
                self.read_at = time.monotonic()
                ran = self.cluster.run("squeue", "-h", "-a", "-t", "all", "-o", "%j|%i|%T|%r")
                harness.check(ran.returncode == 0, "squeue: %s", ran.stderr)
                self.jobs = {row[0]: row[1:] for row in (line.split("|") for line in ran.stdout.splitlines())}
            return self.jobs.get(name, [None, None, None])


class Scenario:
    def __init__(self, cluster, queue, place):
        self.cluster, self.queue, self.place, self.case = cluster, queue, place, place.case
        self.command, self.state = self.case.one("command", "sbatch"), self.case.one("state", "running")
        self.directory = WORK / place.name()
        self.facts, self.job, self.client = {}, None, None

    # Commands

    def start(self, words, user, output):
        environment = dict(self.cluster.environment, USER=user, HOME="/tmp/home/" + user)
        environment.update((name, value) for name, value in os.environ.items() if name.endswith("SAN_OPTIONS"))
        words = [re.sub(r"\bn([12])\b", lambda name: self.place.nodes[int(name[1]) - 1], word) for word in words]
        identity = {"user": USERS[user], "group": USERS[user], "extra_groups": []} if user != "root" else {}
        return subprocess.Popen(words, env=environment, cwd=self.directory, stdin=subprocess.DEVNULL, stdout=output,
                                stderr=subprocess.STDOUT, text=True, start_new_session=True, **identity)

    def run(self, text, user="root"):
        """(exit code, output)"""
        process = self.start(text.replace("JOB", str(self.job)).split(), user, subprocess.PIPE)
        try:
            output = process.communicate(timeout=PATIENCE_SEC / 2 * harness.SLOW)[0]
            return process.returncode, output
        except subprocess.TimeoutExpired:
            process.kill()
            process.communicate()
            return "no answer", ""

    def prepare(self, text):
        """Runs a command that is not the case's event. Only its failure is a fact."""
        code, output = self.run(text)
        if code:
            self.facts["event.failed " + text] = output.strip()

    def read(self, name):
        path = self.directory / name
        return path.read_text(errors="replace") if path.exists() else ""

    def noted(self, pattern):
        return re.findall(f"^{pattern}$", self.read("notes"), re.M)

    def order(self, name, text):
        """Returns whether the script or task is alive. An empty text only asks that."""
        try:
            fifo = os.open(self.directory / (name + ".orders"), os.O_WRONLY | os.O_NONBLOCK)
        except OSError:
            return False
        if text:
            with open(self.directory / (name + ".order"), "a") as orders:
                orders.write(text)
            with contextlib.suppress(BrokenPipeError):
                os.write(fifo, b"\n")
        os.close(fifo)
        return True

    # Conditions

    def wait(self, what, condition, seconds=PATIENCE_SEC):
        pause, deadline = 0.03, harness.Deadline(seconds)
        while not condition():
            if deadline.remaining() <= 0:
                self.facts["never." + what] = "yes"
                return False
            time.sleep(pause)
            pause = min(pause * 1.5, 0.5)
        return True

    def job_state(self):
        return self.queue.job(self.place.name())[1]

    def client_has_ended(self):
        return self.client.poll() is not None

    def tasks(self):
        return sorted(int(task) for task in self.noted(r"task (\d+) of \d+ is ready"))

    def step_is_ready(self):
        counts = self.noted(r"task \d+ of (\d+) is ready")
        return bool(counts) and len(counts) == int(counts[0])

    def step_has_ended(self):
        if self.command == "srun":
            return self.client_has_ended()
        return bool(self.noted(r"srun exited with \d+")) or (bool(self.noted(r"srun is \d+")) and not self.order("script", ""))

    def record(self, stage):
        self.facts.update(facts.of_record(stage, self.run("scontrol -d show job JOB")[1]))

    # The life of the job

    def submit(self):
        """Returns whether the job was accepted."""
        name = self.place.name()
        job = [self.command, "-J", name, "-p", name, "-q", name, *" ".join(self.case.all("job")).split()]
        step = " ".join(self.case.all("step") + self.case.all("srun")).split()
        if self.state == "pending":
            job.append("--hold")
        if self.case.has("happens:time limit"):
            job.append("--time=1")
        if self.command == "sbatch":
            job += ["--output=output", "--open-mode=append"]
        words = job + step + [clusters.DIR + "/task.sh"] if self.command == "srun" else job + [clusters.DIR + "/job.sh"] + step
        with open(self.directory / "terminal", "a") as terminal:
            self.client = self.start(words, OWNER, terminal)
        self.wait("submitted", lambda: self.client_has_ended() or self.job_state())
        self.job, state, _ = self.queue.job(name)
        # Slurm keeps a record of some jobs that it refuses.
        if state == "FAILED" and not self.read("notes") and self.wait("client ends", self.client_has_ended):
            if re.search("submission failed|submit/allocate failed|Unable to allocate", self.read("terminal")):
                self.job = None
        return self.job is not None

    def await_start(self):
        """Returns the outcome."""
        seen = []

        def is_decided():
            if self.read("notes"):
                return True
            seen.append(self.queue.job(self.place.name())[1:])
            state, reason = seen[-1]
            is_stuck = state == "PENDING" and reason != "None" and seen[-LOOKS_AT_WAITING_JOB:] == [seen[-1]] * LOOKS_AT_WAITING_JOB
            return is_stuck or state not in ACTIVE

        self.wait("starts", is_decided)
        self.facts.pop("never.starts", None)  # The outcome and the reason say that.
        if self.read("notes"):
            return "runs"
        if seen[-1][0] == "PENDING":
            self.facts["waiting.reason"] = seen[-1][1]
            return "waits"
        return "ends without a task"

    def release_tasks(self):
        for task in self.tasks():
            self.order(f"task{task}", "exit 0\n")
        self.wait("step ends when its tasks do", self.step_has_ended)

    def release_script(self):
        self.order("script", "exit\n")

    def await_end(self):
        """A requeued job runs again, and exits at once."""
        self.wait("run ends", lambda: self.job_state() not in ("RUNNING", "SUSPENDED", "COMPLETING"))
        if self.case.has("happens:preemption"):
            self.run("scancel --name=" + self.place.name("urgent"))
        if self.case.has("down:"):
            self.run("scontrol update NodeName=n1,n2 State=RESUME")
        if self.job_state() in ACTIVE:
            # Slurm would wait for two minutes. It rejects a launch in the second in which the last run ended.
            self.run("scontrol update JobId=JOB StartTime=now+3")
            self.wait("job ends", lambda: self.job_state() not in ACTIVE)

    def run_step(self):
        self.wait("step starts", lambda: self.step_is_ready() or self.step_has_ended())
        self.facts["step.outcome"] = "runs" if self.step_is_ready() else "fails"
        self.record("job")
        if self.state == "running" and self.step_is_ready():
            self.event()
        elif self.state == "suspended" and self.step_is_ready():
            self.prepare("scontrol suspend JOB")
            self.wait("tasks stop", self.tasks_are_stopped)
            self.event()
        self.release_tasks()
        if self.state == "completing":
            self.release_script()
            self.wait("completing", lambda: self.job_state() == "COMPLETING")
            self.event()
            self.epilog_lock.close()
        self.release_script()

    def tasks_are_stopped(self):
        """By a signal or by the freezer, neither of which lets a process be scheduled."""
        pids = [re.search(r"^SLURM_TASK_PID=(\d+)", self.read(f"task{task}.report"), re.M)[1] for task in self.tasks()]
        return all(is_stopped(pid) for pid in pids)

    def live(self):
        if not self.submit():
            return "refused"
        if self.state == "pending":
            if self.command != "sbatch":  # It may not have looked at its job yet.
                self.wait("client sees the hold", lambda: "in held state" in self.read("terminal") or self.client_has_ended())
            self.record("held")
            self.event()
            if self.job_state() == "PENDING":
                self.prepare("scontrol release JOB")
        outcome = self.await_start()
        if outcome == "waits":
            self.record("waiting")
            self.prepare("scancel JOB")
        elif outcome == "runs":
            self.run_step()
        self.epilog_lock.close()
        self.await_end()
        if self.state == "finished":
            self.event()
            self.await_end()
        self.record("end")
        return outcome

    def observe(self):
        self.directory.mkdir()
        os.chown(self.directory, USERS[OWNER], USERS[OWNER])
        with open(WORK / (self.place.name() + ".epilog") if self.state == "completing" else os.devnull, "w") as self.epilog_lock:
            if self.state == "completing":
                fcntl.flock(self.epilog_lock, fcntl.LOCK_EX)
            self.facts["outcome"] = self.live()
        if not self.wait("client ends", self.client_has_ended):
            self.client.kill()
        self.facts["exit"] = str(self.client.wait())
        self.facts.update(facts.of_lines("terminal", self.read("terminal") + self.read("output")))
        self.facts.update(facts.of_notes(self.read("notes")))
        self.facts.update(facts.of_reports("script", [self.read("script.report")]))
        self.facts.update(facts.of_reports("task", [self.read(f"task{task}.report") for task in self.tasks()]))

    # Events

    def event(self):
        for setting in self.case.all("meanwhile"):
            self.prepare(f"scontrol update PartitionName={self.place.name()} {setting}")
        for scope in ("update", "scontrol", "scancel", "kill", "task", "down", "happens"):
            for text in self.case.all(scope):
                getattr(self, "event_" + scope)(text)
        if self.case.one("meanwhile"):
            self.prepare(f"scontrol update PartitionName={self.place.name()} State=UP AllowAccounts=ALL")
        if self.state == "suspended" and self.job_state() == "SUSPENDED":
            self.prepare("scontrol resume JOB")

    def act(self, text):
        """Returns whether the command succeeded on a job that has processes."""
        code, output = self.run(text, self.case.one("actor", OWNER))
        self.facts["event.exit"] = str(code)
        self.facts.update(facts.of_lines("event.output", output))
        return code == 0 and "error" not in output and self.state in ("running", "suspended")

    def await_step_end(self, seconds=PATIENCE_SEC):
        self.wait("event ends the step", self.step_has_ended, seconds)

    def await_run_end(self, seconds=PATIENCE_SEC):
        """The script exits on SIGTERM. That of salloc gets no signal."""
        self.await_step_end(seconds)
        if self.command == "sbatch":
            self.wait("event ends the script", lambda: not self.order("script", ""))

    def await_signal(self, tasks, script):
        expected = [f"task {task}" for task in self.tasks() if tasks] + ["script"] * (script and self.command == "sbatch")
        self.wait("signal arrives", lambda: set(expected) <= set(self.noted("(.*) got USR1")) or self.step_has_ended())

    def event_update(self, text):
        self.act("scontrol update JobId=JOB " + text.replace("Partition=spare", "Partition=" + self.place.name("spare")))
        self.record("updated")

    def event_scontrol(self, text):
        if not self.act("scontrol " + text):
            return
        if text.startswith("requeue"):
            self.await_run_end()
        elif text.startswith("notify") and self.state == "running":
            self.wait("message arrives", lambda: "hello" in self.read("terminal") + self.read("output"))

    def event_scancel(self, text):
        if not self.act("scancel " + text):
            return
        if text in ("JOB", "--signal=KILL JOB"):
            self.await_run_end()
            return
        if self.state == "suspended":
            self.prepare("scontrol resume JOB")
        if "USR1" in text:
            self.await_signal(tasks="--batch" not in text, script="--batch" in text or "--full" in text)
        else:
            self.await_step_end()

    def event_kill(self, name):
        """A signal to srun itself."""
        if self.command != "srun":
            self.wait("srun is known", lambda: self.noted(r"srun is (\d+)"))
        os.kill(self.client.pid if self.command == "srun" else int(self.noted(r"srun is (\d+)")[0]), signal.Signals["SIG" + name])
        if name == "USR1":
            self.await_signal(tasks=True, script=False)
        else:
            self.await_step_end()

    def task_ends_step(self, has_failed):
        kills = self.case.has("srun:--kill-on-bad-exit|cluster:KillOnBadExit") and not self.case.has("srun:--kill-on-bad-exit=0")
        return (kills and has_failed) or self.case.has("srun:--wait")

    def event_task(self, text):
        which, order = text.split(None, 1)
        name = "task%d" % self.tasks()[0 if which == "first" else -1]
        self.order(name, order + "\n")
        self.wait("task ends", lambda: not self.order(name, ""))
        if self.task_ends_step(order != "exit 0"):
            self.await_step_end()

    def event_down(self, which):
        """The first or last node of the job. A step that does not use it, or that has --no-kill, goes on."""
        nodes = facts.numbers(self.facts["job.NodeList"])
        node = "n%d" % nodes[0 if which == "first" else -1]
        there = [task for task in self.tasks() if f"SLURMD_NODENAME={node}\n" in self.read(f"task{task}.report")]
        self.prepare(f"scontrol update NodeName=n{self.place.nodes.index(node) + 1} State=DOWN Reason=lost")
        if self.job_state() != "RUNNING" or "again" in self.read("output"):
            self.await_run_end()
        else:
            self.wait("tasks of the node end", lambda: not any(self.order(f"task{task}", "") for task in there))
            goes_on = self.case.has("srun:--no-kill") or self.command == "srun"
            if there and (not goes_on or self.task_ends_step(True)):
                self.await_step_end()

    def event_happens(self, what):
        if what == "time limit":
            self.await_run_end(TIME_LIMIT_PATIENCE_SEC)
            return
        name = self.place.name("urgent")
        self.run(f"sbatch -J {name} -p {name} -q urgent -N2 --exclusive --mem=100 -o /dev/null --wrap=true", "bob")
        if self.case.one("grace"):
            self.await_step_end()
        else:
            self.await_run_end()


def is_stopped(pid):
    with contextlib.suppress(OSError):
        state = pathlib.Path("/proc", pid, "stat").read_text().rpartition(")")[2].split()[0]
        return state in "TD" or "freez" in pathlib.Path("/proc", pid, "wchan").read_text()
    return True


def add_accounting(cluster, scenarios):
    by_job = {scenario.job: scenario for scenario in scenarios if scenario.job}
    rows = {}

    def all_have_ended():
        rows.clear()
        ran = cluster.run("sacct", "-DnP", "--noconvert", "-j", ",".join(by_job), "-o", ",".join(facts.ACCOUNTING))
        for line in ran.stdout.splitlines():
            rows.setdefault(re.match(r"\d+", line)[0], []).append(line)
        return len(rows) == len(by_job) and not re.search(r"\|(RUNNING|PENDING)\|", ran.stdout)

    with contextlib.suppress(harness.Failed):  # What is missing or still runs is a fact.
        harness.wait_until("the accounting records", 20, lambda: not by_job or all_have_ended(), 1)
    for job, scenario in by_job.items():
        scenario.facts.update(facts.of_accounting(rows.get(job, [])))


def observe_all(cluster):
    """{case: facts}"""
    WORK.mkdir()
    queue = Queue(cluster)
    scenarios = [Scenario(cluster, queue, place) for place in cluster.places]
    with ThreadPoolExecutor(CASES_AT_ONCE) as pool:
        list(pool.map(Scenario.observe, sorted(scenarios, key=lambda scenario: not scenario.case.has("happens:time limit"))))
    add_accounting(cluster, scenarios)
    return {scenario.case: facts.in_first_place(scenario.facts, cluster.name) for scenario in scenarios}
