"""The settings from which cases are drawn, and the draw that covers their pairs.

A setting is SCOPE:TEXT, and a case is a tuple of settings. A case has at most one setting of each group, and the default for the others.
Only Random.random() is used, because Python keeps its sequence stable between versions."""
import itertools
import random
import re

SITE_SCOPES = ("cluster", "cgroup", "nodes", "topology")
SITE_COUNT = 12
# The settings of a case beside those of its site: many until all pairs have met, and then fewer, so that fewer jobs are refused.
MOST_SETTINGS, FEWEST_SETTINGS = 14, 8


def group(scope, *texts):
    return tuple(f"{scope}:{text}" for text in texts)


SITE_GROUPS = [
    group("cluster", "DefMemPerCPU=40", "DefMemPerNode=300"),
    group("cluster", "MaxMemPerCPU=250"),
    group("cluster", "SelectTypeParameters=CR_CPU_Memory"),
    group("cluster", "DisableRootJobs=yes"),
    group("cluster", "EnforcePartLimits=ALL"),
    group("cluster", "KillOnBadExit=1"),
    group("cluster", "JobRequeue=0"),
    group("cluster", "PreemptType=preempt/qos"),
    group("cluster", "PreemptMode=CANCEL"),
    group("cluster", "PrologFlags=Contain"),
    group("cgroup", "ConstrainDevices=yes"),
    group("cgroup", "AllowedRAMSpace=150"),
    group("nodes", "smt"),
    group("topology", "tree", "block"),
]
JOB_SIZE = group("job", "--nodes=2", "--ntasks=2", "--ntasks=3", "--nodes=2 --ntasks=4", "--nodes=2 --ntasks-per-node=2",
                 "--nodelist=n1,n2")
JOB_GPUS = group("job", "--gres=gpu:1", "--gpus=2", "--gpus-per-node=a:2", "--gpus-per-task=1")
QOS_LIMITS = group("qos", "MaxTRESPerJob=cpu=8", "MaxTRESPerUser=gres/gpu=4", "MaxTRESPerNode=mem=1000", "MaxWall=40", "GrpTRES=billing=20")
EVENTS = (
    group("update", "TimeLimit=10", "TimeLimit=50", "NumNodes=2", "NumTasks=4", "CPUsPerTask=2", "MinMemoryNode=320", "Gres=gpu:2",
          "QOS=spare", "Partition=spare", "ExcNodeList=n1")
    + group("scontrol", "notify JOB hello", "hold JOB", "requeue JOB")
    + group("scancel", "JOB", "JOB.0", "--signal=KILL JOB", "--signal=TERM JOB", "--signal=USR1 JOB", "--signal=USR1 --batch JOB",
            "--signal=USR1 --full JOB")
    + group("kill", "TERM", "USR1")
    + group("task", "first exit 3", "last exit 3", "last exit 0", "last signal SEGV", "last exceed memory")
    + group("down", "first", "last")
    + group("happens", "preemption", "time limit"))
CASE_GROUPS = [
    group("partition", "DefMemPerCPU=60", "DefMemPerGPU=150", "DefMemPerNode=400"),
    group("partition", "MaxMemPerCPU=150", "MaxMemPerNode=1000"),
    group("partition", "DefCpuPerGPU=2"),
    group("partition", "MaxCPUsPerNode=6"),
    group("partition", "OverSubscribe=EXCLUSIVE"),
    group("partition", "MaxTime=60", "DefaultTime=20"),
    group("partition", "TRESBillingWeights=CPU=0.5,Mem=2G,GRES/gpu=3"),
    group("grace", "600"),
    QOS_LIMITS,
    group("qos", "Flags=DenyOnLimit"),
    group("attach", "partition"),
    group("filter", "show", "default_time", "default_memory", "cpus_for_gpus", "whole_nodes"),
    group("command", "salloc", "srun"),
    JOB_SIZE,
    group("job", "--cpus-per-task=2", "--cpus-per-gpu=2"),
    group("job", "--mem=200", "--mem=0", "--mem-per-cpu=50", "--mem-per-cpu=200", "--mem-per-gpu=100"),
    JOB_GPUS,
    group("job", "--exclusive"),
    group("job", "--hint=nomultithread"),
    group("job", "--time=30"),
    group("job", "--no-kill"),
    group("job", "--requeue", "--no-requeue"),
    group("job", "--signal=USR1@5", "--signal=B:USR1@5"),
    group("step", "--nodes=1 --ntasks=1", "--ntasks=2"),
    group("step", "--cpus-per-task=1"),
    group("step", "--mem=100", "--mem-per-cpu=35"),
    group("step", "--gpus-per-node=1", "--gres=none"),
    group("step", "--exact", "--overlap"),
    group("srun", "--kill-on-bad-exit", "--kill-on-bad-exit=0", "--wait=5"),
    group("srun", "--no-kill"),
    group("srun", "--label"),
    group("state", "pending", "suspended", "completing", "finished"),
    group("actor", "root", "bob"),
    group("meanwhile", "State=DRAIN", "AllowAccounts=other"),
    EVENTS,
]
CASE_SETTINGS = [setting for settings in CASE_GROUPS for setting in settings]
GROUP_OF = {setting: settings for settings in SITE_GROUPS + CASE_GROUPS for setting in settings}
POSITION = {setting: position for position, setting in enumerate(GROUP_OF)}
# Patterns of settings that cannot be in one case.
CONFLICTS = [
    ("command:srun", "step:"),
    ("command:", "job:--(no-)?requeue|job:--signal=B"),
    ("state:|actor:", "kill:|task:|down:|happens:"),
    ("job:--time=", "happens:time limit"),
]
# A setting that matches the pattern is refused or has no effect without one of the group.
NEEDS = [("job:--(cpus|mem)-per-gpu|step:--gpus|filter:cpus_for_gpus|partition:Def...PerGPU", JOB_GPUS),
         ("job:--gpus-per-task|step:--ntasks=2|task:|down:last", JOB_SIZE), ("qos:Flags|attach:", QOS_LIMITS)]


class Case(tuple):
    def __new__(cls, settings):
        return super().__new__(cls, sorted(settings, key=lambda setting: POSITION.get(setting, len(POSITION))))

    def __str__(self):
        return " | ".join(self)

    def all(self, scope):
        return [setting.partition(":")[2] for setting in self if setting.startswith(scope + ":")]

    def one(self, scope, default=None):
        return next(iter(self.all(scope)), default)

    def has(self, pattern):
        return any(re.match(pattern, setting) for setting in self)

    def without(self, settings):
        return Case(setting for setting in self if setting not in settings)

    @property
    def site(self):
        return Case(setting for setting in self if setting.partition(":")[0] in SITE_SCOPES)


def parse(text):
    case = Case(filter(None, map(str.strip, text.split("|"))))
    scopes = {setting.partition(":")[0] for setting in GROUP_OF}
    for setting in case:
        if setting.partition(":")[0] not in scopes:
            raise ValueError(f"{setting}: expected SCOPE:TEXT, with one of the scopes {', '.join(sorted(scopes))}")
    return case


def may_meet(one, other):
    return GROUP_OF[one] is not GROUP_OF[other] and not any(
        re.match(left, a) and re.match(right, b) for left, right in CONFLICTS for a, b in ((one, other), (other, one)))


PAIRS = [pair for pair in itertools.combinations(GROUP_OF, 2) if may_meet(*pair)]


def uncovered(cases):
    covered = {pair for case in cases for pair in itertools.combinations(case, 2)}
    return [pair for pair in PAIRS if pair not in covered]


def shuffled(rng, items):
    return sorted(items, key=lambda _: rng.random())


def draw_sites(rng):
    """Each two groups meet in every combination of settings and defaults."""
    columns = []
    while len(columns) < len(SITE_GROUPS):
        values = (None, *SITE_GROUPS[len(columns)])
        for _ in range(500):
            column = shuffled(rng, values * (SITE_COUNT // len(values)))
            if all(len(set(zip(column, other))) == len(values) * len(set(other)) for other in columns):
                columns.append(column)
                break
        else:
            columns.clear()
    return [Case(filter(None, row)) for row in zip(*columns)]


def partners():
    found = {setting: set() for setting in GROUP_OF}
    for one, other in PAIRS:
        found[one].add(other)
        found[other].add(one)
    return found


def draw_case(rng, site, allowed, unmet):
    """Greedy: a pair that has not met, an event, and then the settings that meet most others for the first time."""
    chosen = set(site)

    def add_best(candidates):
        fitting = [setting for setting in candidates if chosen <= allowed[setting]]
        if not fitting:
            return
        best = max(fitting, key=lambda setting: len(unmet[setting] & chosen) + len(unmet[setting]) / 100 + rng.random() * 0.9)
        chosen.add(best)
        for pattern, needed in NEEDS:
            if re.match(pattern, best):
                add_best(needed)

    possible = chosen.union(CASE_SETTINGS)
    if open_settings := [setting for setting in CASE_SETTINGS if unmet[setting] & possible]:
        first = shuffled(rng, open_settings)[0]
        add_best([first])
        add_best(sorted(unmet[first] & possible))
    add_best(shuffled(rng, EVENTS)[:8])
    # Most fields can change only while a job waits, and some only by root.
    if Case(chosen).has("update:"):
        for setting in ("state:pending", "actor:root"):
            add_best([setting] if rng.random() < 0.5 else [])
    size = MOST_SETTINGS if open_settings else FEWEST_SETTINGS
    while len(chosen) < len(site) + size:
        count = len(chosen)
        add_best(CASE_SETTINGS)
        if len(chosen) == count:
            break
    for setting in chosen:
        unmet[setting] -= chosen
    return Case(chosen)


def draw(seed, count):
    rng, allowed, unmet = random.Random(seed), partners(), partners()
    sites = draw_sites(rng)
    return [draw_case(rng, sites[number % SITE_COUNT], allowed, unmet) for number in range(count)]
