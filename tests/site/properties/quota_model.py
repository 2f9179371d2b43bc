"""What deploy/docs/quotas.md says of quotas and borrowing, computed from a site and its running jobs."""
import collections
import itertools

from sites import GPUS

ROOT = "root"


def rest_of(name):
    return name + "/rest"


def sums_of(sizes):
    """All that some of SIZES add up to."""
    sums = {0}
    for size in sizes:
        sums |= {each + size for each in sums}
    return sums


def filling(runs, room):
    """The runs that fill ROOM, each in its order if it fits. The first that does not fit replaces others, if that fills it exactly."""
    fitting, left = [], room
    for run in runs:
        if run.job.size <= left:
            fitting.append(run)
            left -= run.job.size
    miss = next((run for run in runs if run not in fitting), None)
    sizes = [run.job.size for run in fitting]
    if left <= 0 or not miss or room - miss.job.size not in sums_of(sizes):
        return fitting
    chosen, left = [miss], room - miss.job.size
    for index, run in enumerate(fitting):
        if left - run.job.size in sums_of(sizes[index + 1:]):
            chosen.append(run)
            left -= run.job.size
    return chosen


class Tree:
    """The accounts with a quota, while the nodes UP are in service. One with children also has its rest as a child."""

    def __init__(self, site, up):
        self.site, self.up, self.capacity = site, up, len(up) * GPUS
        self.accounts = {account.name: account for account in site.accounts}
        self.parent = {account.name: account.parent for account in site.accounts if account.quota is not None}
        self.parent.update({rest_of(name): name for name in set(self.parent.values())})
        self.quota = {}
        self.share_out(ROOT, self.capacity, 0)

    def children(self, name):
        return [child for child, parent in self.parent.items() if parent == name]

    def share_out(self, name, effective, as_set):
        self.quota[name] = effective
        wanted = {child: self.accounts[child].quota for child in self.children(name) if child in self.accounts}
        if not wanted:
            return
        wanted[rest_of(name)] = max(0, (effective if name == ROOT else as_set) - sum(wanted.values()))
        total = sum(wanted.values())
        for child, amount in wanted.items():
            self.share_out(child, amount * effective // total if total > effective else amount, amount)

    def leaf(self, job):
        name = job.account if job.account in self.parent else ROOT
        return rest_of(name) if rest_of(name) in self.parent else name

    def chain(self, job):
        """The quotas that can cover JOB, from its own up."""
        name, found = self.leaf(job), []
        while name not in (ROOT, rest_of(ROOT)):
            found.append(name)
            name = self.parent[name]
        return found

    def use(self, name, jobs):
        return sum(job.size for job in jobs if name in (ROOT, self.leaf(job), *self.chain(job)))

    def setting(self, name, field):
        return getattr(self.accounts.get(name), field, None)

    def kept_below(self, name, jobs):
        """The idle GPUs that the accounts below NAME do not lend."""
        total = 0
        for child in self.children(name):
            lend = self.setting(child, "lend")
            own = 0 if lend is None else self.quota[child] - lend - self.use(child, jobs)
            total += max(own, self.kept_below(child, jobs))
        return total

    def within(self, job, others):
        """The lowest quota that has room for JOB beside OTHERS, or None."""
        jobs = [*others, job]
        return next((name for name in self.chain(job) if self.use(name, jobs) + self.kept_below(name, jobs) <= self.quota[name]), None)

    def refusing_fit(self, job, others):
        leaf = self.leaf(job)
        return self.use(leaf, [each for each in (*others, job) if not each.borrows]) <= self.quota[leaf]

    def covers(self, runs, signals, now):
        """For the ID of each run, the quota that covers it, or None. SIGNALS has the time of the signal for each that is reclaimed."""
        jobs = [run.job for run in runs]
        cover = {run.id: None if run.job.borrows else self.leaf(run.job) for run in runs}
        order = [run for run in runs if signals.get(run.id, now + 1) > now]
        order.sort(key=lambda run: (run.id in signals, run.start, int(run.id)))
        for level in (2, 1):
            for name in {chain[-level] for chain in map(self.chain, jobs) if len(chain) >= level}:
                room = self.quota[name] - self.use(name, [run.job for run in runs if cover[run.id]]) - self.kept_below(name, jobs)
                for run in filling([run for run in order if not cover[run.id] and name in self.chain(run.job)], room):
                    cover[run.id] = name
        return cover

    def is_above(self, name, other):
        while other in self.parent:
            other = self.parent[other]
            if other == name:
                return True
        return False

    def has_nodes(self, job, holders):
        """Whether JOB fits beside HOLDERS, which are pairs of a job and its nodes."""
        taken = collections.Counter()
        for holder, nodes in holders:
            taken.update(dict.fromkeys(nodes, holder.gpus))
        free = [node for node in self.up if taken[node] + job.gpus <= GPUS]
        size = self.site.block_size or self.site.nodes
        return any(len(list(block)) >= job.width for _, block in itertools.groupby(free, key=lambda node: (node - 1) // size))
