"""The sequences that can be drawn. A sequence is one line of text: its start, and its commands, separated by ` ; `.

A sequence about a job starts with a state and options of sbatch. One about accounts starts with `records`. Words in capitals stand for
the things of the lane in which it runs (lanes.py), and JOB for the job. A command runs as root, or after `owner` as the job's owner."""
import random
from typing import NamedTuple

STATES = ("held configuring prolog running suspended exiting cancelling requeuing requeuing-slowly requeuing-held requeued "
          "ended").split()
OPTIONS = ["-p SMALL", "-p SMALL", "-p SMALL,OPEN", "-p OPEN,SMALL", "-p SERIAL,OPEN", "-p OPEN", "-p OPEN"]
MORE_OPTIONS = ["-L SIM:2", "-L SIM:3", "-L SIM:0", "-q CAPPED", "-A TEAM", "-N2", "--no-requeue", "--mem=200", "--time-min=5"]
UPDATES = """TimeLimit=5 TimeLimit=20 TimeLimit+=5 StartTime=now+2hours StartTime=now Partition=SMALL Partition=OPEN Partition=SERIAL,OPEN
    QOS=CAPPED QOS=normal Account=TEAM Account=lab Name=other Comment=text AdminComment=text Nice=10 Priority=0 Requeue=0 Requeue=1
    Licenses=SIM:1 Licenses=SIM:4 Licenses= ExcNodeList=FIRST NumNodes=1 CPUsPerTask=2 MinMemoryNode=300 MailType=END StdOut=/dev/null
    Dependency=afterany:GUARD Dependency= TimeMin=2""".split()
ACTIONS = ["scontrol %s JOB" % verb for verb in "hold uhold release requeue requeuehold suspend resume".split()] + ["scancel JOB"]
SUBMISSIONS = ["owner sbatch " + words for words in (
    "-p SMALL", "-p SMALL,OPEN", "-p SERIAL", "-p OPEN -L SIM:2", "-p OPEN -L SIM:3", "-p OPEN -q CAPPED -L SIM:1", "-p OPEN -q CAPPED",
    "-p OPEN -A TEAM -L SIM:2", "-p OPEN -A TEAM", "-p OPEN -d afterany:JOB", "-p OPEN -d afterok:JOB")]
SETTINGS = """QOS=+gold QOS=+silver QOS=-normal QOS=-gold QOS=normal,silver QOS=gold Fairshare=5 Fairshare=7 MaxJobs=3 MaxJobs=-1
    GrpTRES=cpu=8 GrpTRES=node=2 MaxWall=60 GrpJobs=4""".split()


class Sequence(NamedTuple):
    start: str
    commands: tuple

    def __str__(self):
        return " ; ".join([self.start, *self.commands])

    @property
    def state(self):
        return self.start.split()[0]

    def smaller(self):
        """Each sequence that lacks one command or one option."""
        for place in range(len(self.commands)):
            yield Sequence(self.start, self.commands[:place] + self.commands[place + 1:])
        for option in MORE_OPTIONS:
            if f" {option} " in self.start + " ":
                yield Sequence((self.start + " ").replace(f" {option} ", " ").strip(), self.commands)


def parse(text):
    start, *commands = (" ".join(part.split()) for part in text.split(";"))
    if not start or start.split()[0] not in [*STATES, "records"]:
        raise ValueError(f"'{text}' must start with records, or with one of {', '.join(STATES)}")
    return Sequence(start, tuple(commands))


def job_command(rng):
    kind = rng.choices(["update", "action", "submission"], [5, 3, 3])[0]
    if kind == "submission":
        return rng.choice(SUBMISSIONS)
    command = rng.choice(ACTIONS) if kind == "action" else "scontrol update job=JOB " + rng.choice(UPDATES)
    return rng.choice(["", "owner "]) + command


def job_sequence(rng):
    state = rng.choice(STATES)
    more = {option.split("=")[0].split()[0]: option for option in rng.sample(MORE_OPTIONS, rng.randint(0, 2))}
    if state.startswith("requeu"):
        more.pop("--no-requeue", None)
    return Sequence(" ".join([state, rng.choice(OPTIONS), *more.values()]), tuple(job_command(rng) for _ in range(rng.randint(2, 4))))


def records_sequence(rng):
    commands = [f"{rng.choice(['load', 'load', 'modify'])} {rng.choice(['account', 'account', 'user'])} {rng.choice(SETTINGS)}"
                for _ in range(rng.randint(2, 3))]
    return Sequence("records", tuple(commands))


def draw(seed, count):
    """The first COUNT different sequences of SEED."""
    rng, drawn = random.Random(seed), {}
    while len(drawn) < count:
        drawn[records_sequence(rng) if rng.random() < 0.1 else job_sequence(rng)] = None
    return list(drawn)
