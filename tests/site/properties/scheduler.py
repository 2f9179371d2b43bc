"""Drives one scenario runner, and reads what an operator could see of its jobs and quotas."""
import collections

from cluster import Run, node_numbers, parse_plan, read_rows

Pending = collections.namedtuple("Pending", "job id priority eligible plan")
# The first two go by ID. ENDING has the IDs of the jobs that are completing.
Jobs = collections.namedtuple("Jobs", "running pending ending")
Amounts = collections.namedtuple("Amounts", "cpus memory gpus")


class Scheduler:
    def __init__(self, site, process):
        self.process, self.named = process, {job.name: job for job in site.jobs}
        self.lines, self.now, self.jobs, self.names, self.notices = [], 0, Jobs({}, {}, set()), {}, set()
        self.borrowing, self.reclaimed = set(), set()  # the IDs of the jobs that squeue shows as such
        self.held, self.homes = {}, {}  # the Amounts by job ID and node; the nodes by account

    def send(self, lines):
        self.lines += lines
        self.process.stdin.write("\n".join([*lines, "show live", "show quotas", ""]))
        self.process.stdin.flush()
        old, self.jobs = self.jobs, Jobs({}, {}, set())
        for number, name, _, state, priority, eligible, nodes, *plans in read_rows(self.process):
            job = self.names[number] = self.named[name]
            if state == "R":
                run, earlier = Run(job, number, node_numbers(nodes), self.now), old.running.get(number)
                self.jobs.running[number] = earlier if earlier and earlier.nodes == run.nodes else run
            elif state == "CG":
                self.jobs.ending.add(number)
            else:
                since = None if eligible == "none" else int(eligible)
                self.jobs.pending[number] = Pending(job, number, int(priority), since, parse_plan(plans[0]) if plans else None)
        self.read_quotas(read_rows(self.process))

    def read_quotas(self, rows):
        jobs = [words for kind, *words in rows if kind == "job"]
        self.homes = {words[0]: set(node_numbers(words[6])) for kind, *words in rows if kind == "quota" and words[6:]}
        self.notices = {int(time) for words in jobs if words[4] != "-" for time in words[3:5]}
        self.borrowing = {words[0] for words in jobs if words[1] == "yes"}
        self.reclaimed = {words[0] for words in jobs if words[2] != "-"}
        self.held = {(words[0], int(node[1:])): Amounts(*map(int, amounts))
                     for words in jobs for node, *amounts in (word.split("/") for word in words[5:])}

    def settle(self, lines):
        """Decides until no victim is left on its nodes. Returns the IDs of the victims."""
        ended = set()
        self.send([*lines, "decide"])
        while victims := sorted(self.jobs.ending):
            ended.update(victims)
            self.send([*(f"end {number} signal=15" for number in victims), "decide"])
        return ended


def has_claim(pending):
    return bool(pending.plan and pending.plan.is_claim)
