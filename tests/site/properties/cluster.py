"""Runs a site in the scenario runner, in the role of its users and nodes, and records what an operator could see."""
import collections
import contextlib
import dataclasses
import functools
import os
import re
import resource
import subprocess

import layout

STEPS_MAX = 1000  # A job that never starts can have its plan moved for ever.
Plan = collections.namedtuple("Plan", "start nodes is_claim")
Run = collections.namedtuple("Run", "job id nodes start")
# A pending job or array task. KEY is (name, task), and PLAN may be None.
Waiting = collections.namedtuple("Waiting", "key job id priority eligible plan")
# What a running job has been told: when it gets or got its signal, and when it must have ended.
Notice = collections.namedtuple("Notice", "signal end")
Use = collections.namedtuple("Use", "quota used borrowed lent")
# The first three go by key. WAITING is in the order of the queue, and LEAVING has the IDs of preempted jobs that have ended but still
# hold their nodes. Where there are quotas, NOTICES go by job ID, USES by account, and BORROWING has job IDs.
Queue = collections.namedtuple("Queue", "running waiting leaving notices uses borrowing")
# The scenario runner. With INVARIANTS it also checks its own after each event, which takes several times as long.
Program = collections.namedtuple("Program", "path invariants cpu_seconds")


class RunnerFailed(Exception):
    pass


@dataclasses.dataclass
class Step:
    """The queue before and after the scheduler has decided all that it can at one time."""
    now: int
    before: Queue
    after: Queue
    line: int  # the length of the scenario so far
    checkpoints: dict  # the time of the last one, by Run
    has_changed: bool  # a job has finished, or a node was drained or resumed

    @functools.cached_property
    def started(self):
        return [waiting for key, waiting in self.before.waiting.items() if key in self.after.running]

    @functools.cached_property
    def victims(self):
        return [key for key in self.before.running if key not in self.after.running]

    def unsaved_since(self, run):
        return self.checkpoints.get(run, run.start)


@functools.cache
def node_numbers(text):
    numbers = []
    for low, high in re.findall(r"(\d+)-?(\d*)", text):
        numbers += range(int(low), int(high or low) + 1)
    return tuple(numbers)


def parse_plan(text):
    start, nodes, kind = text.split("/")
    return Plan(int(start), node_numbers(nodes), kind == "claim")


def tick(seconds):
    return [f"tick {seconds}"] if seconds else []


@contextlib.contextmanager
def runner_of(program):
    with subprocess.Popen([program.path, "/dev/stdin"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, env=dict(os.environ, SHOW="1")) as runner:
        resource.prlimit(runner.pid, resource.RLIMIT_CPU, (program.cpu_seconds, program.cpu_seconds))
        yield runner
        runner.kill()  # It would go on to replay the log, which the site simulation covers.


def read_rows(runner):
    rows = []
    while (line := runner.stdout.readline()) != ".\n":
        if not line or line.startswith("FAILED"):
            raise RunnerFailed(line + runner.stdout.read())
        if not line.startswith("line "):  # a refused submission
            rows.append(line.split())
    return rows


class Cluster:
    def __init__(self, site, runner):
        self.site, self.runner = site, runner
        self.jobs = {job.name: job for job in site.jobs}
        self.unstarted = {job.name: list(range(job.tasks)) for job in site.jobs}
        self.lines, self.steps, self.failure = [], [], ""
        self.now, self.queue, self.checkpoints = 0, Queue({}, {}, {}, {}, {}, set()), {}

    def read_queue(self):
        self.queue = self.parse(read_rows(self.runner))
        for kind, name, *words in read_rows(self.runner) if self.site.has_quotas else ():
            if kind == "quota":
                self.queue.uses[name] = Use(*map(int, words[1:5]))
                continue
            if words[0] == "yes":
                self.queue.borrowing.add(name)
            if words[3] != "-":
                self.queue.notices[name] = Notice(*map(int, words[2:4]))
        return self.queue

    def parse(self, rows):
        running, waiting, leaving = {}, [], {}
        for _, name, task, *_ in rows:
            if int(task) in self.unstarted[name]:
                self.unstarted[name].remove(int(task))
        for number, name, task, state, priority, eligible, nodes, *plans in rows:
            job = self.jobs[name]
            tasks = self.unstarted[name] if task == "-1" else [int(task)]
            if state == "R":
                key = name, tasks[0]
                running[key] = self.queue.running.get(key) or Run(job, number, node_numbers(nodes), self.now)
            elif state == "CG":
                leaving[name, tasks[0]] = number
            else:
                since = self.now if eligible == "none" else int(eligible)
                for index, each in enumerate(tasks):
                    plan = parse_plan(plans[index]) if index < len(plans) else None
                    waiting.append(Waiting((name, each), job, number, int(priority), since, plan))
        waiting.sort(key=lambda each: (-each.job.partition.tier, -each.priority, int(each.id), each.key))
        return Queue(running, {each.key: each for each in waiting}, leaving, {}, {}, set())

    def decide(self, lines, has_changed):
        """Victims use their whole grace time. They then leave their nodes at once, and the scheduler decides again."""
        show = ["show live", *["show quotas"] * self.site.has_quotas]
        while lines:
            self.lines += [*lines, "decide"]
            self.runner.stdin.write("\n".join([*lines, *show, "decide", *show, ""]))
            self.runner.stdin.flush()
            step = Step(self.now, self.read_queue(), self.read_queue(), len(self.lines), self.checkpoints, has_changed)
            self.steps.append(step)
            lines, has_changed = [f"end {number} signal=15" for number in step.after.leaving.values()], False

    def next_time(self, stops):
        """The next time at which a job ends or arrives, or at which a rule of the manual begins to apply."""
        times = [*stops, *(time for notice in self.queue.notices.values() for time in notice)]
        for run in self.queue.running.values():
            times += [run.start + run.job.run_time, run.start + self.site.minimum_run]
        for waiting in self.queue.waiting.values():
            if waiting.job.partition != self.site.foreign:
                times += [waiting.eligible, waiting.eligible + self.site.min_age, waiting.eligible + self.site.window]
                times += [waiting.plan.start] if waiting.plan else []
        return min((time for time in times if time > self.now), default=None)

    def checkpoint_lines(self):
        """A job that writes checkpoints does so whenever another job is submitted."""
        saving = [run for run in self.queue.running.values() if run.job.checkpoints and run.id not in self.queue.notices and
                  run.start + run.job.run_time > self.now]
        self.checkpoints = self.checkpoints | dict.fromkeys(saving, self.now)
        return [f"checkpoint {run.id}" for run in saving]

    def run(self, first_lines, more_stops, always_cycles):
        site, drains = self.site, list(layout.drain_lines(self.site))
        stops = {*more_stops, *(job.submitted for job in site.jobs), *(held.end for held in site.reservations), *dict(drains)}
        lines, clock = [*first_lines, *layout.setup_lines(site)], 0
        while len(self.steps) < STEPS_MAX:
            changes = [f"end {run.id}" for run in self.queue.running.values() if run.start + run.job.run_time == self.now]
            changes += [line for time, line in drains if time == self.now]
            submissions = [f"try submit user={job.user} --job-name={job.name} {layout.job_options(site, job)}"
                           for job in site.jobs if job.submitted == self.now]
            if submissions and site.fresh_priorities:
                lines += [*tick(self.now - 1 - clock), *submissions, *tick(1), *changes]
            else:
                lines += [*tick(self.now - clock), *changes, *submissions]
            if submissions:
                lines += self.checkpoint_lines()
            if always_cycles:
                lines.append("part foreign State=UP")
            self.decide(lines, bool(changes))
            time = self.next_time(stops)
            if time is None:
                return
            lines, clock, self.now = [], self.now, time


def simulate(program, site, more_stops=(), always_cycles=False):
    """Returns the Cluster after its last job. If the runner fails, `failure` has its message.

    Time also stops at MORE_STOPS. With ALWAYS_CYCLES, a request without effect starts a cycle at each stop."""
    with runner_of(program) as runner:
        cluster = Cluster(site, runner)
        try:
            cluster.run([] if program.invariants else ["check activity"], more_stops, always_cycles)
        except RunnerFailed as failure:
            cluster.failure = str(failure) or f"it crashed, or used its {program.cpu_seconds} s of CPU time"
    return cluster
