"""Draws a site: its nodes, partitions, policy, account tree and QOS."""
import dataclasses
import random

HOUR = 3600
DAY = 24 * HOUR
FIRST_RELEASED_LEVEL = 2


@dataclasses.dataclass
class Site:
    """What the generators of activity know about the site. They never see its state."""
    rng: random.Random
    level: int  # the feature version of the program
    days: int
    idle_users: int  # most users of a large site submit nothing in a given month
    nodes: int = 0
    gpu_nodes: int = 0  # n1 to this one
    gpus_per_node: int = 0
    gpu_types: list = dataclasses.field(default_factory=list)
    block_size: int = 0
    partitions: list = dataclasses.field(default_factory=list)  # those with GPUs; the default is repeated
    accounts: list = dataclasses.field(default_factory=list)  # those of the active users
    account_of: dict = dataclasses.field(default_factory=dict)  # by active user
    classes: list = dataclasses.field(default_factory=list)  # (account, first, last) of users who submit nothing
    qos: list = dataclasses.field(default_factory=list)
    reservations: list = dataclasses.field(default_factory=list)  # (name, user, end)
    jobs: list = dataclasses.field(default_factory=list)  # (label, user)
    stretch: float = 1  # of run times, so that a site of any size has a similar number of jobs
    now: int = 0
    work: float = 0  # GPU seconds that were submitted
    planned: list = dataclasses.field(default_factory=list)  # (time, line)
    serial: int = 0

    def chance(self, probability):
        return self.rng.random() < probability

    def between(self, low, high):
        """A whole number for which each order of magnitude is equally likely."""
        return round(low * (high / low) ** self.rng.random())

    def user(self):
        """A few users do most of the work."""
        users = list(self.account_of)
        return users[min(self.rng.randrange(len(users)), self.rng.randrange(len(users)))]

    def node_range(self, most=1):
        count = self.between(1, min(most, self.nodes))
        first = self.rng.randint(1, self.nodes - count + 1)
        return node_list(first, first + count - 1)

    def new_name(self, prefix):
        self.serial += 1
        return f"{prefix}{self.serial}"

    def later(self, seconds, line):
        self.planned.append((self.now + seconds, line))


def node_list(first, last):
    return f"n{first}" if first == last else f"n[{first}-{last}]"


def draw_nodes(site):
    rng = site.rng
    site.gpu_nodes = rng.choice([2, 4, 4, 8, 8, 12, 16, 16, 32])
    site.gpus_per_node = rng.choice([4, 8, 8])
    site.gpu_types = rng.choice([["a100"], ["a100", "h100"]])
    site.nodes = site.gpu_nodes + rng.choice([0, 2, 4])
    threads = rng.choice([1, 1, 2])
    for kind in site.gpu_types:
        yield (f"nodes {site.gpu_nodes // len(site.gpu_types)} cpus={4 * site.gpus_per_node * threads} sockets=2 threads={threads} "
               f"mem=512000 gpu={kind}:{site.gpus_per_node} feature={kind}")
    if site.nodes > site.gpu_nodes:
        yield f"nodes {site.nodes - site.gpu_nodes} cpus=32 sockets=2 mem=256000 feature=cpu"


def draw_topology(site):
    if site.gpu_nodes < 8 or site.chance(0.4):
        return
    blocks = site.chance(0.6)
    yield "config TopologyPlugin=topology/block BlockSizes=4,8" if blocks else "config TopologyPlugin=topology/tree"
    site.block_size = 4 if blocks else 0
    firsts = range(1, site.nodes + 1, 4)
    for number, first in enumerate(firsts, 1):
        last = min(first + 3, site.nodes)
        if not blocks or last - first == 3:
            yield f"switch s{number} Nodes={node_list(first, last)}"
    if not blocks:
        yield f"switch top Switches=s[1-{len(firsts)}]"


def draw_partitions(site, preemption):
    rng = site.rng
    gpu_nodes = node_list(1, site.gpu_nodes)
    by_partition = preemption == "partition_prio"
    yield f"partition main nodes=ALL default MaxTime=14-0 PriorityTier=2 {'PreemptMode=OFF' if by_partition and site.chance(0.5) else ''}"
    site.partitions = ["main"] * 3
    if by_partition or site.chance(0.5):
        yield f"partition scavenge nodes={gpu_nodes} PriorityTier=1 GraceTime={rng.choice([0, 120])}"
        site.partitions += ["scavenge"] * 2
    if site.chance(0.6):
        yield f"partition owners nodes={node_list(1, site.gpu_nodes // 2)} PriorityTier={rng.choice([2, 3])} PriorityJobFactor=4"
        site.partitions.append("owners")
    yield f"partition debug nodes={node_list(site.nodes - 1, site.nodes)} MaxTime=60 PriorityTier=2"


def draw_policy(site, preemption):
    rng = site.rng
    yield f"config SelectTypeParameters={rng.choice(['CR_Core_Memory', 'CR_Core_Memory', 'CR_CPU_Memory'])} DefMemPerCPU=2000"
    yield f"config AccountingStorageEnforce={rng.choice(['limits,qos', 'limits,qos,safe'])} AccountingStorageTRES=gres/gpu"
    yield f"config SlurmdTimeout={4 * HOUR} ReturnToService={rng.choice([0, 1, 2, 2])} MinJobAge={rng.choice([300, HOUR])}"
    yield "config Licenses=solver:4 ScronParameters=enable MaxNodeCount=100"
    if site.chance(0.85):
        period = rng.choice([120, 360]) if site.idle_users < 1000 else 720
        yield (f"config PriorityType=priority/multifactor PriorityCalcPeriod={period} PriorityWeightAge=1000 "
               f"PriorityWeightFairshare={rng.choice([0, 10000, 100000])} PriorityWeightQOS=5000 PriorityWeightPartition=1000 "
               f"PriorityWeightJobSize={rng.choice([0, 1000])} PriorityDecayHalfLife={rng.choice(['1-0', '7-0'])}")
    if preemption:
        yield f"config PreemptType=preempt/{preemption} PreemptMode={rng.choice(['REQUEUE', 'REQUEUE', 'CANCEL', 'SUSPEND,GANG'])}"
    for probability, line in [(0.3, "MusterSchedulerPolicy=responsive"), (0.3, "SchedulerParameters=enable_user_top"),
                              (0.3, "SlurmctldParameters=enable_expedited_requeue"), (0.3, "DependencyParameters=kill_invalid_depend"),
                              (0.2, "PreemptExemptTime=00:30:00"), (0.2, "PrologSlurmctld=/prolog EpilogSlurmctld=/epilog")]:
        if site.chance(probability):
            yield "config " + line


def draw_limit(site):
    """One limit of an association, which ordinary work runs into."""
    gpus = site.gpu_nodes * site.gpus_per_node
    return site.rng.choice([f"GrpTRES=gres/gpu={gpus // 2}", f"GrpTRES=gres/gpu={gpus * 3 // 4}", "MaxJobs=8", "GrpJobs=20",
                            f"GrpTRESRunMins=gres/gpu={gpus * 3 * 24 * 60}", f"GrpTRES=node={site.nodes * 3 // 4}", "MaxJobsAccrue=4"])


def draw_accounts(site):
    rng = site.rng
    gpus = site.gpu_nodes * site.gpus_per_node
    site.qos = ["normal", "normal", "low", "high"]
    yield "qos low priority=1 usagefactor=500"
    yield f"qos normal priority=10 preempt=low {rng.choice(['', 'MaxJobsPerUser=12', f'MaxTRESPerUser=gres/gpu={gpus * 3 // 4}'])}"
    yield f"qos high priority=100 preempt=low,normal GrpTRES=gres/gpu={gpus // 2} {rng.choice(['', 'flags=DenyOnLimit'])}"
    parents = ["root"]
    for number in range(1, rng.randint(2, 8) + 1):
        name, limit = f"team{number}", draw_limit(site) if site.chance(0.4) else ""
        yield f"account {name} parent={rng.choice(parents)} fairshare={site.between(1, 100)} qos=low,normal,high defaultqos=normal {limit}"
        parents.append(name)
        site.accounts.append(name)
    for number in range(1, rng.randint(3, 16) + 1):
        site.account_of[f"user{number}"] = rng.choice(site.accounts)
        yield f"user user{number} account={site.account_of[f'user{number}']} {draw_limit(site) if site.chance(0.15) else ''}"
    first = 1000
    for number in range(1, 6):
        last = first + site.idle_users // 5 - 1
        yield f"account class{number} parent={rng.choice(parents)}"
        yield f"user user[{first}-{last}] account=class{number}"
        site.classes.append((f"class{number}", first, last))
        first = last + 1


def plan_upgrades(site, first_level):
    """An upgrade may skip releases, and many administrators never reconfigure afterwards."""
    levels = [level for level in range(first_level + 1, site.level) if site.chance(0.5)] + [site.level]
    times = sorted(site.rng.randrange(site.days * DAY // 3) for _ in levels)
    reconfigures = site.chance(0.5)
    for level, time in zip(levels, times):
        site.later(time, f"try level {level}")
        if reconfigures:
            site.later(time + HOUR, "try reconfigure")
    return reconfigures


def draw_site(site, seed):
    """The lines that set the site up, and whether its administrators ever reconfigure it."""
    # These two take turns, like the size of the tree, so that a few consecutive seeds have every choice.
    preemption = ["qos", "partition_prio", "qos", "partition_prio", None][seed % 5]
    first_levels = [*range(FIRST_RELEASED_LEVEL, site.level), *[site.level] * 3]
    first_level = first_levels[seed % len(first_levels)]
    lines = [*draw_nodes(site), *draw_topology(site), *draw_partitions(site, preemption), *draw_policy(site, preemption),
             f"found level={first_level}", *draw_accounts(site)]
    if site.chance(0.3):
        lines.append(f"budget {site.between(2000, 100000)}")
    return lines, first_level == site.level or plan_upgrades(site, first_level)
