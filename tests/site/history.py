"""The scenario of a site while it is written. The activities of users.py and administrators.py add to it, and never see the state."""
import dataclasses

import layout
import sites


@dataclasses.dataclass
class History:
    draw: sites.Draw
    site: layout.Site
    days: int = 0
    classes: list = dataclasses.field(default_factory=list)  # (account, first, last) of users who submit nothing
    reservations: list = dataclasses.field(default_factory=list)  # (name, user, end)
    jobs: list = dataclasses.field(default_factory=list)  # (label, user)
    stretch: float = 1  # of run times, so that a site of any size has a similar number of jobs
    now: int = 0
    work: float = 0  # GPU seconds that were submitted
    planned: list = dataclasses.field(default_factory=list)  # (time, line)
    serial: int = 0

    @property
    def rng(self):
        return self.draw.rng

    def chance(self, probability):
        return self.draw.chance(probability)

    def between(self, low, high):
        return self.draw.between(low, high)

    def user(self):
        """A few users do most of the work."""
        users = list(self.site.account_of)
        return users[min(self.rng.randrange(len(users)), self.rng.randrange(len(users)))]

    def account(self):
        return self.rng.choice(self.site.accounts).name

    def partition(self):
        return self.rng.choice(self.site.partitions).name

    def node_range(self, most=1):
        count = self.between(1, min(most, self.site.all_nodes))
        first = self.rng.randint(1, self.site.all_nodes - count + 1)
        return layout.node_list(range(first, first + count))

    def new_name(self, prefix):
        self.serial += 1
        return f"{prefix}{self.serial}"

    def later(self, seconds, line):
        self.planned.append((self.now + seconds, line))

    def submit_line(self, job, label):
        """Also plans the job's checkpoints."""
        for _ in range(3 * job.checkpoints):
            self.later(job.submitted - self.now + self.rng.randint(1, job.run_time), f"try checkpoint ${label}")
        return f"try submit user={job.user} as={label} runs={job.run_time} {layout.job_options(self.site, job)}"

    def advance(self, until):
        """Lets time pass, with the lines that were planned for it."""
        self.planned.sort(key=lambda planned: planned[0])
        while self.planned and self.planned[0][0] <= until:
            time, line = self.planned.pop(0)
            yield f"elapse {max(time - self.now, 0)}"
            yield line
            self.now = max(time, self.now)
        yield f"elapse {until - self.now}"
        self.now = until
