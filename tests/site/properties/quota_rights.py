"""The amounts that the accounts of a site are promised, use and withhold."""
import collections

from layout import ANY_GPU, CPU

# A pending job on certain nodes. It has the members of a Run that the sums need.
Placed = collections.namedtuple("Placed", "job nodes")
# An account with a quota. One that has handed down a part of it also has a rest, for its own jobs.
Share = collections.namedtuple("Share", "name parent account quota")


def shares_of(site):
    shares = {}
    for account in site.accounts:
        children = [child for child in site.accounts if child.parent == account.name and child.quota is not None]
        if account.quota is None or account.parent != "root":
            continue
        top = shares[account.name] = Share(account.name, None, account, account.quota)
        handed_down = sum(child.quota for child in children)
        for child in children:
            quota = child.quota * account.quota // handed_down if handed_down > account.quota else child.quota
            shares[child.name] = Share(child.name, top, child, quota)
        if children:
            shares[account.name + "/rest"] = Share(account.name + "/rest", top, account, max(account.quota - handed_down, 0))
    return shares


class Rights:
    def __init__(self, site):
        self.site, self.shares = site, shares_of(site)
        self.chains = {}
        for user, account in site.account_of.items():
            own = self.shares.get(account.name + "/rest") or self.shares.get(account.name)
            self.chains[user] = [share for share in (own, own and own.parent) if share]

    def amount(self, held):
        """What a Run or Placed holds of the TRES of its account."""
        tres = self.site.account_of[held.job.user].tres
        if tres == CPU:
            return len(held.nodes) * held.job.cpus
        return held.job.gpus * sum(tres in (ANY_GPU, f"{ANY_GPU}:{self.site.type_of(node)}") for node in held.nodes)

    def chain(self, held):
        """The shares under which it counts, from its own up. On GPUs of a type that its account does not own, there are none."""
        return self.chains[held.job.user] if self.amount(held) else []

    def use(self, share, holders):
        return sum(self.amount(held) for held in holders if share in self.chains[held.job.user])

    def withheld(self, share, holders):
        """What stays idle because of the LendTRES of SHARE and of those below it. With None, in the whole cluster."""
        below = sum(self.withheld(child, holders) for child in self.shares.values() if child.parent == share)
        if not share or share.account.lend is None or share.name != share.account.name:
            return below
        return max(below, share.quota - share.account.lend - self.use(share, holders))

    def share_with_room(self, placed, holders):
        """The lowest share that has room for PLACED beside HOLDERS, or None."""
        both = [*holders, placed]
        return next((share for share in self.chain(placed) if self.use(share, both) + sum(
            self.withheld(child, both) for child in self.shares.values() if child.parent == share) <= share.quota), None)

    def exceeded_limit(self, placed, holders, shares):
        """The name of a limit that PLACED would exceed beside HOLDERS, or None. BorrowTRES counts for the SHARES."""
        both, job = [*holders, placed], placed.job
        for share in shares:
            has_limit = share.account.borrow is not None and share.name == share.account.name
            if has_limit and self.use(share, both) > share.quota + share.account.borrow:
                return "BorrowTRES"
        if any(limit.share(job) and sum(limit.share(held.job) for held in both) > limit.amount for limit in self.site.limits):
            return "a limit"
        for share in self.chain(placed)[:1]:
            if not job.borrows and self.use(share, [held for held in both if not held.job.borrows]) > share.quota:
                return "the quota for jobs that do not borrow"
        return None
