"""Simulates the GPU jobs of several teams with `muster sim --csv`, and measures the runs. Times are seconds."""
import collections
import csv
import dataclasses
import heapq
import itertools
import os
import re

import harness
from bench_scheduler import BUILD, HISTORY, run

HOUR, DAY, GPUS = 3600, 86400, 8
GRACE, MINIMUM_RUN = 120, 600
SAMPLES = 40
Job = collections.namedtuple("Job", "team submitted run_time gpus time_limit idle_after idle_for", defaults=["", 0, 0])
# NUMBER tells equal jobs apart. The work is of use until SAVED.
Run = collections.namedtuple("Run", "job number start end saved is_preempted nodes was_idle", defaults=[False])


@dataclasses.dataclass(frozen=True)
class Site:
    """Each team owns so many nodes of 8 GPUs."""
    team_nodes: dict
    settings: tuple = ()
    nodes_down: int = 0

    @property
    def nodes(self):
        return sum(self.team_nodes.values())

    def quota(self, team):
        return self.team_nodes[team] * GPUS

    def configuration(self):
        shape, up = f"CPUs={8 * GPUS} RealMemory=512000 Gres=gpu:{GPUS}", self.nodes - self.nodes_down
        lines = ["ClusterName=teams", "SlurmctldHost=c", "GresTypes=gpu", "SelectTypeParameters=CR_Core", "MaxJobCount=1000000",
                 "AccountingStorageEnforce=limits", "AccountingStorageTRES=gres/gpu", f"PreemptExemptTime=00:{MINIMUM_RUN // 60}:00",
                 *self.settings, f"NodeName=n[1-{up}] {shape}"]
        if self.nodes_down:
            lines.append(f"NodeName=n[{up + 1}-{self.nodes}] {shape} State=DRAIN Reason=repair")
        return "\n".join([*lines, f"PartitionName=gpu Nodes=ALL Default=YES GraceTime={GRACE}", ""])

    def limits(self, name):
        """The words of --set that give each team its GPUs as a QuotaTRES or a GrpTRES."""
        return [f"account:{team}:{name}=gres/gpu={self.quota(team)}" for team in self.team_nodes]


def node_numbers(text):
    return [number for low, high in re.findall(r"(\d+)-?(\d*)", text) for number in range(int(low), int(high or low) + 1)]


def simulate(bench, site, jobs, settings=(), options=()):
    """The runs of each of the JOBS, which are in the order of their submission. SETTINGS are words of --set."""
    trace, conf, out = (os.path.join(bench.dir, name) for name in ("trace.csv", "teams.conf", "runs.csv"))
    with open(trace, "w") as file:
        csv.writer(file).writerows([("team", "submit", "duration", "gpus", "time_limit", "idle_after", "idle_for"), *jobs])
    with open(conf, "w") as file:
        file.write(site.configuration())
    run(os.path.join(BUILD, HISTORY), "sim", "--csv", trace, "--conf", conf, "--out", out, *options,
        *(["--set", *settings] if settings else []))
    runs = [[] for _ in jobs]
    with open(out) as file:
        for row in csv.DictReader(file):
            harness.check(row["start"], "a job did not start: %s", row)
            index, start, end = int(row["line"]) - 2, int(row["start"]), int(row["end"])
            is_preempted, was_idle = row["state"] in ("PREEMPTED", "IDLE"), row["state"] == "IDLE"
            saved = start + int(row["checkpoint"]) if is_preempted else end
            runs[index].append(Run(jobs[index], index, start, end, saved, is_preempted, tuple(node_numbers(row["nodes"])), was_idle))
    return runs


def all_runs(runs):
    return [each for own in runs for each in own]


def useful_gpu_hours(runs, until):
    return sum(each.job.gpus * max(0, min(each.saved, until) - each.start) for each in all_runs(runs)) / HOUR


def lost_gpu_hours(runs, until):
    return sum(each.job.gpus * max(0, min(each.end, until) - each.saved) for each in all_runs(runs)) / HOUR


def within_quota(site, jobs, runs):
    """For each job: whether, at its submission, it and its team's unfinished jobs together fitted the quota."""
    unfinished, held = [], collections.Counter()
    for job, own in zip(jobs, runs):
        while unfinished and unfinished[0][0] <= job.submitted:
            _, ended = heapq.heappop(unfinished)
            held[ended.team] -= ended.gpus
        heapq.heappush(unfinished, (own[-1].end, job))
        held[job.team] += job.gpus
        yield held[job.team] <= site.quota(job.team)


def running_at(runs, time):
    return [each for each in runs if each.start <= time < each.end]


def borrowed(site, running):
    """By team; negative for one that is below its quota."""
    return {team: sum(each.job.gpus for each in running if each.job.team == team) - site.quota(team) for team in site.team_nodes}


def reclaimed_within_quota(site, runs):
    """The preempted runs whose team had borrowed nothing just before their signal."""
    every = all_runs(runs)
    return [each for each in every if each.is_preempted and borrowed(site, running_at(every, each.end - GRACE - 1))[each.job.team] <= 0]


def ways_to_free(running, node, gpus):
    """The sets of runs whose end leaves NODE with so many free GPUs, and of which none is needless."""
    present = [each for each in running if node in each.nodes]

    def extend(chosen, missing, rest):
        if missing <= 0:
            yield frozenset(chosen)
            return
        for index, each in enumerate(rest):
            yield from extend([*chosen, each], missing - each.job.gpus / len(each.nodes), rest[index + 1:])

    return list(extend([], sum(each.job.gpus / len(each.nodes) for each in present) + gpus - GPUS, present))


def reclaim_can_help(site, running, job):
    """Whether JOB would fit if no team lost more than it has borrowed. The nodes are taken in turn. A state is what each team has lost
    so far, and the victims that also have later nodes; it keeps the most nodes that are then free."""
    width, budget = -(-job.gpus // GPUS), borrowed(site, running)
    teams = [team for team in budget if budget[team] > 0]
    states = {((0,) * len(teams), frozenset()): 0}
    for node in range(1, site.nodes - site.nodes_down + 1):
        ways = [way for way in ways_to_free(running, node, job.gpus / width) if all(each.job.team in teams for each in way)]
        following = collections.Counter()
        for ((lost, gone), count), way in itertools.product(states.items(), [None, *ways]):
            if way is not None:
                more = [each.job for each in way - gone]
                lost = tuple(amount + sum(victim.gpus for victim in more if victim.team == team) for amount, team in zip(lost, teams))
                gone, count = gone | way, count + 1
            if all(amount <= budget[team] for amount, team in zip(lost, teams)):
                state = lost, frozenset(each for each in gone if max(each.nodes) > node)
                following[state] = max(following[state], count)
        states = following
        if max(states.values()) >= width:
            return True
    return False


def time_without_victims(site, runs, job, until):
    """For how long, between its submission and UNTIL, only moving a running job could have made room for JOB. It is sampled."""
    near = [each for each in all_runs(runs) if each.start < until and each.end > job.submitted]
    step = (until - job.submitted) / SAMPLES
    moments = (frozenset(running_at(near, job.submitted + (index + 0.5) * step)) for index in range(SAMPLES))
    return sum(count * step for running, count in collections.Counter(moments).items() if not reclaim_can_help(site, running, job))
