"""Draws a small site with account quotas, and its submissions, from a seed. Times are seconds, and amounts are GPUs.

Where the quotas are of CPUs, each GPU of the model stands for one CPU."""
import dataclasses
import random

from sites import GPUS, HOUR, MINUTE, Partition, node_list

MAIN = Partition("main", range(0))
ANY_GPU, GPU_TYPE, CPU = "gres/gpu", "gres/gpu:h100", "cpu"
REQUESTS = {ANY_GPU: "--gres=gpu:", GPU_TYPE: "--gres=gpu:h100:", CPU: "-c"}
BYSTANDER = "bystander"  # runs on GPUs of another type, so no quota counts it, and nobody may reclaim it


@dataclasses.dataclass(frozen=True)
class Account:
    """It has one user. None is a setting that it does not have."""
    name: str
    parent: str = "root"
    quota: int = None
    borrow: int = None
    lend: int = None
    hard_limit: int = None


@dataclasses.dataclass(frozen=True)
class Job:
    name: str
    submitted: int
    account: str
    width: int
    gpus: int  # on each node
    time_limit: int
    run_time: int
    borrows: bool = True
    tasks: int = 1
    partition: Partition = MAIN

    @property
    def size(self):
        return self.width * self.gpus


@dataclasses.dataclass(frozen=True)
class Site:
    nodes: int
    accounts: tuple
    grace: int = 0
    minimum_run: int = 0
    block_size: int = 0
    fair_share: bool = False
    drains: tuple = ()  # (node, from, until)
    jobs: tuple = ()
    tres: str = ANY_GPU


def setup_lines(site):
    resources = {ANY_GPU: f"cpus=16 gpu={GPUS}", GPU_TYPE: f"cpus=16 gpu=h100:{GPUS}", CPU: f"cpus={GPUS}"}
    others = 2 if site.tres == GPU_TYPE else 0
    yield f"nodes {site.nodes} {resources[site.tres]}"
    if others:
        yield f"nodes {others} cpus=16 gpu=a100:{GPUS}"
    yield f"partition main Nodes=ALL default GraceTime={site.grace}"
    yield f"config AccountingStorageEnforce=limits SlurmdTimeout=0 PreemptExemptTime=00:{site.minimum_run // MINUTE:02}:00"
    if site.fair_share:
        yield "config PriorityType=priority/multifactor PriorityWeightFairshare=10000"
    if site.block_size:
        yield f"config TopologyPlugin=topology/block BlockSizes={site.block_size}"
        for first in range(1, site.nodes + others + 1, site.block_size):
            yield f"switch b{first} Nodes={node_list(range(first, first + site.block_size))}"
    for number, account in enumerate(site.accounts, 1):
        settings = {"QuotaTRES": account.quota, "BorrowTRES": account.borrow, "LendTRES": account.lend, "GrpTRES": account.hard_limit}
        words = [f"{name}={site.tres}={amount}" for name, amount in settings.items() if amount is not None]
        yield " ".join([f"account {account.name} parent={account.parent}", *words])
        yield f"user user{number} account={account.name}"
    if others:
        yield f"submit user=user1 --job-name={BYSTANDER} --gres=gpu:a100:{GPUS} -t100000"


def submit_line(site, job):
    number = [account.name for account in site.accounts].index(job.account) + 1
    line = f"submit user=user{number} --job-name={job.name} -N{job.width} -n{job.width} -t{job.time_limit // MINUTE}"
    line += f" {REQUESTS[site.tres]}{job.gpus}"
    if not job.borrows:
        line += " --borrow=no" if job.run_time % 120 else " --no-requeue"
    return line + (f" -a0-{job.tasks - 1}" if job.tasks > 1 else "")


def divide(rng, amount, parts):
    """Mostly all of AMOUNT, and sometimes less or more."""
    amount += rng.choice((0, 0, 0, 0, -GPUS, GPUS))
    cuts = sorted(rng.randint(0, max(amount, 0)) for _ in range(parts - 1))
    if rng.random() < 0.5:
        cuts = [cut // GPUS * GPUS for cut in cuts]
    return [high - low for low, high in zip([0, *cuts], [*cuts, max(amount, 0)])]


def draw_accounts(rng, capacity):
    has_limits = rng.random() < 0.35

    def maybe(low, high):
        return rng.randint(low, high) if has_limits and rng.random() < 0.35 else None

    def account(name, parent, quota, is_leaf=True):
        return Account(name, parent, quota, borrow=maybe(0, capacity // 2), lend=maybe(0, quota),
                       hard_limit=maybe(max(quota, GPUS), 2 * capacity) if is_leaf else None)

    first, *others = divide(rng, capacity, rng.randint(2, 3))
    accounts = [account(f"team{number}", "root", quota) for number, quota in enumerate(others, 1)]
    if rng.random() < 0.5:
        accounts.append(account("dept", "root", first, is_leaf=False))
        accounts += [account(f"group{number}", "dept", quota) for number, quota in enumerate(divide(rng, first, 2), 1)]
    else:
        accounts.append(account("team0", "root", first))
    return (*accounts, Account("guests"))


def draw_job(rng, site, number, submitted):
    minutes = rng.randint(10, 400)
    width = min(rng.choice((1, 1, 1, 1, 2, 2, 3)), site.block_size or site.nodes)
    return Job(f"j{number}", submitted, rng.choice(site.accounts).name, width, gpus=rng.choice((1, 1, 2, GPUS, GPUS)),
               time_limit=minutes * MINUTE, run_time=rng.choice((minutes, rng.randint(1, minutes))) * MINUTE,
               borrows=rng.random() < 0.85, tasks=rng.choice((1, 1, 1, 1, 1, 1, 3)))


def draw_jobs(rng, site):
    """Bursts, each mostly of one account."""
    now, jobs = MINUTE, []
    for _ in range(rng.randint(3, 6)):
        account = rng.choice(site.accounts).name
        for _ in range(rng.randint(1, site.nodes)):
            job = draw_job(rng, site, len(jobs) + 1, now)
            jobs.append(dataclasses.replace(job, account=account) if rng.random() < 0.8 else job)
            now += rng.choice((0, 1, rng.randint(1, 20))) * MINUTE
        now += rng.randint(1, 90) * MINUTE
    return tuple(jobs)


def draw(seed):
    rng = random.Random(seed)
    block_size = rng.choice((0, 0, 0, 2))
    nodes = 2 * rng.randint(2, 3) if block_size else rng.randint(3, 7)
    site = Site(nodes, draw_accounts(rng, nodes * GPUS), grace=rng.choice((0, MINUTE, 2 * MINUTE)),
                minimum_run=rng.choice((0, 10 * MINUTE, 30 * MINUTE)), block_size=block_size, fair_share=rng.random() < 0.5)
    if rng.random() < 0.3:
        start = rng.randint(1, 180) * MINUTE + 30
        site = dataclasses.replace(site, drains=((rng.randint(1, nodes), start, start + rng.randint(1, 4) * HOUR),))
    return dataclasses.replace(site, jobs=draw_jobs(rng, site), tres=rng.choice((ANY_GPU, ANY_GPU, GPU_TYPE, CPU)))


def draw_splits(seed):
    """Yields a description and a site for several ways in which a team can present the same work, while the other team has work for
    its whole quota. The quotas fill the cluster."""
    rng = random.Random(seed)
    nodes = rng.randint(3, 6)
    own = rng.randint(1, nodes - 1) * GPUS
    part = rng.randint(0, own)
    rival = Account("rival", quota=nodes * GPUS - own)
    accounts, users = rng.choice((
        ((Account("team", quota=own), Account("a", "team", part), Account("b", "team", own - part)), "ab"),
        ((Account("team", quota=own), Account("a", "team", own), Account("b", "team", own)), "ab"),
        ((Account("a", quota=part), Account("b", quota=own - part)), "ab"),
        ((Account("a", quota=own),), "a")))
    early, late = rng.sample((MINUTE, HOUR), 2)
    rival_jobs = [Job(f"r{number}", late, "rival", 1, GPUS, 10 * HOUR, 10 * HOUR) for number in range(nodes)]
    for width, gpus in ((nodes, GPUS), (1, GPUS), (1, 1)):
        count = nodes * GPUS // (width * gpus)
        jobs = [Job(f"j{number}", early, users[number % len(users)], width, gpus, 10 * HOUR, 10 * HOUR) for number in range(count)]
        yield f"{count} jobs", Site(nodes, (*accounts, rival), grace=MINUTE, minimum_run=10 * MINUTE, jobs=(*jobs, *rival_jobs))
