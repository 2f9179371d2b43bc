"""The cases that the checkers leave unjudged, and how common each may be.

Cases come in clusters within a site, but sites are independent. So a bound is a share of the sites, and a batch fails only if chance
cannot explain its count. That holds for a batch of any size."""
import enum
import math

FALSE_ALARM_CHANCE = 1e-5


class Excuse(enum.Enum):
    """A description, and the percentage of sites that may have such a case."""
    SEVERAL_PREEMPTORS = "preemptions that were not for one waiting job", 25
    PLAN_NO_LONGER_FIRM = "delays after a plan ceased to be firm", 2
    UNLIKE_TWIN = "differences after paired runs ceased to be alike", 2

    def __init__(self, text, percent):
        self.text, self.percent = text, percent

    def most_sites(self, sites):
        """In how many of SITES it may occur: a quantile of the binomial distribution."""
        share, tail = self.percent / 100, 0
        for count in range(sites, 0, -1):
            ways = math.lgamma(sites + 1) - math.lgamma(count + 1) - math.lgamma(sites - count + 1)
            tail += math.exp(ways + count * math.log(share) + (sites - count) * math.log(1 - share))
            if tail > FALSE_ALARM_CHANCE:
                return count
        return 0


def report(counts_of_sites):
    """Prints the excuses that were used. Returns whether all are within their bounds."""
    are_rare = True
    for excuse in Excuse:
        cases = [counts[excuse] for counts in counts_of_sites if counts.get(excuse)]
        most = excuse.most_sites(len(counts_of_sites))
        if cases:
            print(f"Excused: {sum(cases)} {excuse.text}, in {len(cases)} sites (at most {most})")
        if len(cases) > most:
            print(f"FAILED: too many sites have {excuse.text}")
            are_rare = False
    return are_rare
