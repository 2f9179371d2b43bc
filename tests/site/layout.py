"""What a generated site consists of, and the scenario lines for it. Times are seconds since the start, and nodes are numbers from 1."""
import dataclasses
import functools

MINUTE, HOUR, DAY = 60, 3600, 86400
GPUS, CPUS = 4, 16  # of each node, unless the site has the feature "hardware"
QOS = ("low", "normal", "high")
QOS_WEIGHT = 100000
FOREIGN_USER, FOREIGN_NODES = "dave", 2
ANY_GPU, CPU = "gres/gpu", "cpu"


@dataclasses.dataclass(frozen=True)
class Partition:
    name: str
    nodes: range
    tier: int = 1
    options: str = ""


@dataclasses.dataclass(frozen=True)
class Account:
    """The three amounts are of TRES. None is a setting that it does not have."""
    name: str
    parent: str = "root"
    users: tuple = ()
    shares: int = 1
    tres: str = ANY_GPU
    quota: int = None
    borrow: int = None
    lend: int = None


@dataclasses.dataclass(frozen=True)
class Limit:
    """OWNER is how a scenario names the account or user, and USERS are all who count towards it."""
    owner: str
    users: tuple
    amount: int
    counts_gpus: bool  # or else jobs

    def share(self, job):
        if job.user not in self.users:
            return 0
        return job.width * job.gpus if self.counts_gpus else 1


@dataclasses.dataclass(frozen=True)
class Span:
    """Of a reservation or a drain."""
    nodes: range
    start: int
    end: int


@dataclasses.dataclass(frozen=True)
class Job:
    """A submission. GPUS and CPUS are for each of its WIDTH nodes, unless SHAPE asks for resources in another way."""
    name: str
    submitted: int
    user: str
    partition: Partition
    qos: int  # an index into QOS
    width: int
    gpus: int
    cpus: int
    time_limit: int  # 0: none
    run_time: int
    tasks: int = 1
    other_partition: Partition = None
    gpu_type: str = ""
    type_as_feature: bool = False
    borrows: bool = True
    checkpoints: bool = False
    shape: str = ""
    options: str = ""

    @property
    def partitions(self):
        return (self.partition, self.other_partition) if self.other_partition else (self.partition,)


@dataclasses.dataclass(frozen=True)
class Site:
    nodes: int  # those with GPUs, without the foreign partition's
    partitions: tuple
    accounts: tuple
    multifactor: bool  # or else priority/basic, where --nice stands for the QOS
    has_foreign: bool  # a partition that shares neither nodes nor users with the others
    gpus: int = GPUS
    gpu_types: tuple = ()  # each has an equal run of the nodes
    hardware: tuple = ()  # for each of those runs, the options of its nodes
    shards: bool = False
    cpu_nodes: int = 0
    block_size: int = 0
    switch_size: int = 0
    responsive: bool = False
    fresh_priorities: bool = False  # They are recalculated between the submissions and the scheduler's decision.
    age_weight: int = 0
    fairshare_weight: int = 0
    preemption: str = ""
    preempt_mode: str = "CANCEL"
    youngest_first: bool = False
    grace: int = 0
    minimum_run: int = 0
    window: int = DAY
    min_age: int = 0
    array_plans: int = 20
    limit_stop: bool = False
    settings: tuple = ()  # further KEY=VALUE of the configuration; the values of one key are joined
    records: tuple = ()  # further lines about accounts and QOS
    budget: int = 0  # of a slice
    limits: tuple = ()
    reservations: tuple = ()
    drains: tuple = ()
    jobs: tuple = ()

    @property
    def foreign(self):
        first = self.nodes + self.cpu_nodes + 1
        return Partition("foreign", range(first, first + FOREIGN_NODES)) if self.has_foreign else None

    @property
    def all_nodes(self):
        return self.nodes + self.cpu_nodes + FOREIGN_NODES * self.has_foreign

    @property
    def requeue(self):
        return self.preempt_mode == "REQUEUE"

    @property
    def has_quotas(self):
        return any(account.quota is not None for account in self.accounts)

    @property
    def similar_priority(self):
        """The bound on the points of `responsive` in muster-scheduling(7)."""
        return self.age_weight + (self.fairshare_weight or QOS_WEIGHT) // 10

    @functools.cached_property
    def account_of(self):
        return {user: account for account in self.accounts for user in account.users}

    def type_of(self, node):
        return self.gpu_types[(node - 1) * len(self.gpu_types) // self.nodes] if self.gpu_types and node <= self.nodes else ""


def node_list(nodes):
    if nodes[-1] - nodes[0] >= len(nodes):
        return f"n[{','.join(map(str, nodes))}]"
    return f"n[{nodes[0]}-{nodes[-1]}]" if len(nodes) > 1 else f"n{nodes[0]}"


def node_lines(site):
    for index, kind in enumerate(site.gpu_types or [""]):
        count = sum(site.type_of(node) == kind for node in range(1, site.nodes + 1))
        gres = f"gpu:{kind}:{site.gpus}".replace("::", ":") + (f",shard:{3 * site.gpus},mps:{100 * site.gpus}" if site.shards else "")
        yield f"nodes {count} {site.hardware[index] if site.hardware else f'cpus={CPUS}'} gres={gres} feature={kind or 'gpu'}"
    if site.cpu_nodes:
        yield f"nodes {site.cpu_nodes} cpus=32 sockets=2 mem=256000 feature=cpu"
    if site.has_foreign:
        yield f"nodes {FOREIGN_NODES} cpus={CPUS} gpu={GPUS} feature=foreign"


def topology_lines(site):
    if site.block_size:
        sizes = [site.block_size] + [2 * site.block_size] * (site.nodes >= 8)
        yield f"config TopologyPlugin=topology/block BlockSizes={','.join(map(str, sizes))}"
        for first in range(1, site.nodes + 1, site.block_size):
            yield f"switch b{first} Nodes={node_list(range(first, first + site.block_size))}"
    if site.switch_size:
        yield "config TopologyPlugin=topology/tree"
        firsts = range(1, site.all_nodes + 1, site.switch_size)
        for number, first in enumerate(firsts, 1):
            yield f"switch s{number} Nodes={node_list(range(first, min(first + site.switch_size, site.all_nodes + 1)))}"
        yield f"switch top Switches=s[1-{len(firsts)}]"


def settings(site):
    yield from ("AccountingStorageEnforce=limits,qos", "AccountingStorageTRES=gres/gpu")
    yield (f"SchedulerParameters=bf_window={site.window // MINUTE},bf_min_age_reserve={site.min_age},"
           f"bf_max_job_array_resv={site.array_plans}" + ",assoc_limit_stop" * site.limit_stop)
    if site.multifactor:
        yield from ("PriorityType=priority/multifactor", f"PriorityWeightQOS={QOS_WEIGHT}", f"PriorityWeightAge={site.age_weight}",
                    f"PriorityWeightFairshare={site.fairshare_weight}")
    if site.fresh_priorities:
        yield "PriorityCalcPeriod=0:01"
    if site.responsive:
        yield "MusterSchedulerPolicy=responsive"
    if site.preemption:
        yield from (f"PreemptType=preempt/{site.preemption}", f"PreemptMode={site.preempt_mode}")
    if site.preemption and site.youngest_first:
        yield "PreemptParameters=youngest_first"
    if site.minimum_run:
        yield f"PreemptExemptTime=00:{site.minimum_run // MINUTE:02}:00"
    yield from site.settings


def configuration(site):
    yield from node_lines(site)
    for partition in filter(None, (*site.partitions, site.foreign)):
        words = [f"Nodes={node_list(partition.nodes)} PriorityTier={partition.tier}", f"GraceTime={site.grace}" * bool(site.grace),
                 "default" * (partition == site.partitions[0]), partition.options]
        yield " ".join(filter(None, ["partition", partition.name, *words]))
    values = {}
    for key, _, value in (setting.partition("=") for setting in settings(site)):
        values.setdefault(key, []).append(value)
    yield from (f"config {key}={','.join(parts)}" for key, parts in values.items())
    yield from topology_lines(site)


def quota_lines(site):
    for account in site.accounts:
        amounts = {"QuotaTRES": account.quota, "BorrowTRES": account.borrow, "LendTRES": account.lend}
        if account.quota is not None:
            yield " ".join(["account", account.name, *(f"{key}={account.tres}={n}" for key, n in amounts.items() if n is not None)])


def record_lines(site):
    """What follows the configuration, except for the quotas."""
    for level, name in enumerate(QOS):
        yield f"qos {name} priority={50 * level} grace={site.grace}" + (f" preempt={','.join(QOS[:level])}" if level else "")
    for account in (*site.accounts, *[Account("foreigners", users=(FOREIGN_USER,))] * site.has_foreign):
        yield f"account {account.name} parent={account.parent} fairshare={account.shares} qos={','.join(QOS)} defaultqos=normal"
        yield from (f"user {user} account={account.name}" for user in account.users)
    for limit in site.limits:
        yield f"{limit.owner} {'GrpTRES=gres/gpu' if limit.counts_gpus else 'GrpJobs'}={limit.amount}"
    yield from site.records
    for number, held in enumerate(site.reservations):
        yield f"resv held{number} create start={held.start} end={held.end} nodes={node_list(held.nodes)} users=root"
    if site.budget:
        yield f"budget {site.budget}"


def setup_lines(site):
    return [*configuration(site), *record_lines(site), *quota_lines(site)]


def drain_lines(site):
    """With their times."""
    for drain in site.drains:
        yield drain.start, f"try node {node_list(drain.nodes)} drain reason=repair"
        yield drain.end, f"try node {node_list(drain.nodes)} resume"


def job_options(site, job):
    words = [f"-p{','.join(partition.name for partition in job.partitions)} -q{QOS[job.qos]}"]
    named_type = f"{job.gpu_type}:" if job.gpu_type and not job.type_as_feature else ""
    words.append(job.shape or f"-N{job.width} -n{job.width} -c{job.cpus} --gres=gpu:{named_type}{job.gpus}")
    optional = {f"-C{job.gpu_type}": job.gpu_type and job.type_as_feature, f"-t{job.time_limit // MINUTE}": job.time_limit,
                f"--nice={1000 * (len(QOS) - 1 - job.qos)}": not site.multifactor, f"-a0-{job.tasks - 1}": job.tasks > 1,
                "--borrow=no" if job.run_time % 120 else "--no-requeue": not job.borrows, job.options: job.options}
    return " ".join(words + [word for word, is_given in optional.items() if is_given])
