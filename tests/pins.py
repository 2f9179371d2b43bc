"""Judges the figures of a comparison or benchmark against their targets, or against the bounds in tests/pinned/SUITE.txt.

A row of such a file is `case | figure | bound | reason`. Its bound takes the place of that figure's target."""
import math
import operator
import sys

from driver.settings import read_table


def read_pins(path):
    """The bound and the reason, by case and figure."""
    pins = {}
    for row in read_table(path):
        try:
            case, figure, bound, reason = row
            is_valid = all(row) and math.isfinite(float(bound))
        except ValueError:
            is_valid = False
        if not is_valid:
            sys.exit("%s: write the row `%s` as `case | figure | number | reason`" % (path, " | ".join(row)))
        if (case, figure) in pins:
            sys.exit("%s: `%s | %s` has two rows; remove one" % (path, case, figure))
        pins[case, figure] = float(bound), reason
    return pins


class Judgement:
    """`failures` and `excused` hold a sentence for each case and figure."""

    def __init__(self, suite):
        self.path = "tests/pinned/%s.txt" % suite
        self.pins = read_pins(self.path)
        self.judged, self.failures, self.excused = set(), {}, {}

    def at_most(self, case, figure, value, target):
        self.judge((case, figure), value, target, operator.le)

    def at_least(self, case, figure, value, target):
        self.judge((case, figure), value, target, operator.ge)

    def judge(self, key, value, target, meets):
        self.judged.add(key)
        sentence, bound = "%g, target %g" % (round(value, 2), round(target, 2)), target
        if key in self.pins:
            bound, reason = self.pins[key]
            sentence += ", pinned at %g (%s)" % (bound, reason)
        if not meets(value, bound):
            self.failures[key] = sentence
        elif not meets(value, target):
            self.excused[key] = sentence

    def reject_unknown_pins(self):
        """Call this after a run of all cases."""
        for key in sorted(self.pins.keys() - self.judged):
            self.failures[key] = "there is no such case or figure; correct or remove its row in " + self.path

    def report(self, output=None):
        """Returns the exit code."""
        for label, sentences in ("excused", self.excused), ("FAILED", self.failures):
            for (case, figure), sentence in sentences.items():
                print("%s: %s | %s: %s" % (label, case, figure, sentence), file=output)
        print("%d figures judged, %d failed, %d excused by the %d pins of %s" % (
            len(self.judged), len(self.failures), len(self.excused), len(self.pins), self.path), file=output, flush=True)
        return 1 if self.failures else 0
