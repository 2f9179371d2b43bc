"""Runs a site with quotas in the scenario runner. Victims use their whole grace time."""
import collections
import dataclasses
import os
import resource
import subprocess

import cluster
import quota_sites
from quota_model import Tree

Use = collections.namedtuple("Use", "effective used borrowed lent")
# Of a running job. The last three are None unless it is reclaimed.
Standing = collections.namedtuple("Standing", "is_borrowing reclaimed_for signal end")
# The members of cluster.Queue, then the Use by account and the Standing by job ID.
Queue = collections.namedtuple("Queue", "running waiting leaving uses standings")


@dataclasses.dataclass
class Step:
    now: int
    before: Queue
    after: Queue
    line: int
    tree: Tree
    is_external: bool  # a job has come or ended by itself, or a node has changed

    @property
    def started(self):
        return [waiting for key, waiting in self.before.waiting.items() if key in self.after.running]


def optional(text, kind):
    return None if text == "-" else kind(text)


class Cluster(cluster.Cluster):
    def __init__(self, site, runner):
        super().__init__(site, runner)
        self.standings = {}

    def parse(self, rows):
        if any(name == quota_sites.BYSTANDER and state != "R" and self.now for _, name, _, state, *_ in rows):
            raise cluster.RunnerFailed("a job on GPUs of another type was reclaimed")
        return super().parse([row for row in rows if row[1] != quota_sites.BYSTANDER])

    def read_all(self):
        queue, uses, self.standings = self.read_queue(), {}, {}
        for kind, name, *words in (line.split() for line in iter(self.runner.stdout.readline, ".\n")):
            if kind == "quota":
                uses[name] = Use(*map(int, words[1:]))
            else:
                self.standings[name] = Standing(words[0] == "yes", optional(words[1], str), *(optional(each, int) for each in words[2:]))
        return Queue(*queue, uses, self.standings)

    def decide(self, lines, is_external):
        show = ["show live", "show quotas"]
        up = [node for node in range(1, self.site.nodes + 1)
              if not any(node == drained and start <= self.now < end for drained, start, end in self.site.drains)]
        while lines:
            self.lines += [*lines, "decide"]
            self.runner.stdin.write("\n".join([*lines, *show, "decide", *show, ""]))
            self.runner.stdin.flush()
            step = Step(self.now, self.read_all(), self.read_all(), len(self.lines), Tree(self.site, up), is_external)
            self.steps.append(step)
            lines, is_external = [f"end {number} signal=15" for number in step.after.leaving.values()], False

    def external_lines(self):
        lines = [f"end {run.id}" for run in self.queue.running.values() if run.start + run.job.run_time == self.now]
        for node, start, end in self.site.drains:
            lines += [f"node n{node} drain reason=repair"] * (self.now == start) + [f"node n{node} resume"] * (self.now == end)
        return lines + [quota_sites.submit_line(self.site, job) for job in self.site.jobs if job.submitted == self.now]

    def next_stop(self):
        times = [job.submitted for job in self.site.jobs] + [time for _, *span in self.site.drains for time in span]
        times += [run.start + run.job.run_time for run in self.queue.running.values()]
        times += [waiting.eligible for waiting in self.queue.waiting.values()]
        times += [time for standing in self.standings.values() for time in (standing.signal, standing.end) if time]
        return min((time for time in times if time > self.now), default=None)

    def run_until(self, first_lines, until):
        lines = [*first_lines, *quota_sites.setup_lines(self.site)]
        while len(self.steps) < cluster.STEPS_MAX:
            external = self.external_lines()
            self.decide(lines + external, bool(external))
            time = self.next_stop()
            if time is None or time > until:
                return
            lines, self.now = [f"tick {time - self.now}"], time
        raise cluster.RunnerFailed("the site does not come to rest")


def simulate(program, site, until=float("inf")):
    """Returns the Cluster after its last job, or at UNTIL. If the runner fails, `failure` has its message."""
    with subprocess.Popen([program.path, "/dev/stdin"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, env=dict(os.environ, SHOW="1")) as runner:
        resource.prlimit(runner.pid, resource.RLIMIT_CPU, (program.cpu_seconds, program.cpu_seconds))
        result = Cluster(site, runner)
        try:
            result.run_until([] if program.invariants else ["check activity"], until)
        except cluster.RunnerFailed as failure:
            result.failure = str(failure) or f"it crashed, or used its {program.cpu_seconds} s of CPU time"
        runner.kill()
    return result
