"""The differences that stay. Each rule has a reason of its name in tests/compat/differences/sequences.txt."""
import re
from typing import NamedTuple

import grammar


class Difference(NamedTuple):
    sequence: grammar.Sequence
    slurm: dict
    muster: dict
    fact: str

    @property
    def values(self):
        return self.slurm.get(self.fact), self.muster.get(self.fact)

    def place_of(self, pattern, slurm, muster):
        """The number of the first command that matches PATTERN and has these results, or 0."""
        for number, command in enumerate(self.sequence.commands, 1):
            results = self.slurm.get(f"command {number}"), self.muster.get(f"command {number}")
            if re.search(pattern, command) and results == (slurm, muster):
                return number
        return 0

    def is_result_of(self, pattern, slurm, muster):
        stage, _, number = self.fact.partition(" ")
        if stage not in ("command", "message"):
            return False
        results = self.slurm.get("command " + number), self.muster.get("command " + number)
        return results == (slurm, muster) and bool(re.search(pattern, self.sequence.commands[int(number) - 1]))

    def follows(self, number):
        """Whether the fact was observed at or after that command, which has given the systems different jobs."""
        stage, _, place = self.fact.partition(" ")
        return number > 0 and (stage not in ("command", "message") or int(place) >= number)


def other_words(one):
    return one.fact.startswith("message") and None not in one.values


def hold_reason(one):
    both_held = one.slurm.get("first job0.Held") == one.muster.get("first job0.Held") == "True"
    return one.fact.endswith("job0.Reason") and both_held and one.muster["first job0.Restarts"] != "0"


def suspension_stays(one):
    was_requeued = "suspend" in str(one.sequence) and one.muster.get("first job0.Restarts", "0") != "0"
    is_released = one.slurm.get("first job0.Held") == "False" and one.muster.get("first job0.Reason") == "JobHeldAdmin"
    return was_requeued and is_released and ("job0." in one.fact or one.is_result_of("owner scontrol release", "accepted", "refused"))


def partition_of_cancelled(one):
    is_cancelled = one.slurm.get("first job0.JobState") == one.muster.get("first job0.JobState") == "CANCELLED"
    return one.fact.endswith("job0.Partition") and is_cancelled and one.muster["first job0.Restarts"] != "0"


def keeps_its_place(one):
    """A requeued job and a later one compete, and Slurm starts the later one. It does not do so each time."""
    states = [(one.slurm.get(f"last job{number}.JobState"), one.muster.get(f"last job{number}.JobState")) for number in range(5)]
    is_restarted = one.muster.get("first job0.JobState") == "PENDING" and one.muster["first job0.Restarts"] != "0"
    return one.fact.startswith("last job") and is_restarted and states[0][1] == "RUNNING" and ("RUNNING", "PENDING") in states[1:]


def ignored_update(one):
    return one.is_result_of("TimeMin=", "accepted", "refused")


def running_qos(one):
    return one.follows(one.place_of("^scontrol update .*QOS=", "refused", "accepted"))


def dependent_fields(one):
    """Slurm gives a task of two CPUs only one."""
    return one.fact == "last job0.AllocTRES" and one.place_of("CPUsPerTask=", "accepted", "accepted")


def never_runs(one):
    return "-N2" in one.sequence.start and one.follows(one.place_of("ExcNodeList=", "accepted", "refused"))


def ended_run(one):
    """A job that is cancelled while it is being requeued ends with that run. Slurm has counted the restart by then."""
    slurm, muster = (int(facts.get("first job0.Restarts", 0)) for facts in (one.slurm, one.muster))
    return slurm > muster and "job0." in one.fact and one.place_of("scancel", "accepted", "accepted")


def slurm_miscounts(one):
    """Slurm's count of submitted jobs or of licenses stays too high, and then keeps other jobs out."""
    if "leaked" not in one.slurm or "leaked" in one.muster:
        return False
    return one.fact == "leaked" or one.follows(one.place_of("sbatch", "refused", "accepted")) or one.slurm["leaked"] == "Licenses"


RULES = [other_words, hold_reason, suspension_stays, partition_of_cancelled, keeps_its_place, ignored_update,
         running_qos, dependent_fields, never_runs, ended_run, slurm_miscounts]


def differences(sequence, slurm, muster):
    """{fact: the name of the rule that explains its difference, or None}"""
    found = [Difference(sequence, slurm, muster, fact) for fact in slurm | muster if slurm.get(fact) != muster.get(fact)]
    return {one.fact: next((rule.__name__ for rule in RULES if rule(one)), None) for one in found}
