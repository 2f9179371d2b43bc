"""Compares Muster's results with Slurm's answers, after the masks and the intended differences."""
import difflib

import casefile
from casefile import result_lines, result_of
from normalise import substitute_results


def differing(case, first, second):
    return [number for number in range(1, len(case.commands) + 1) if result_of(first, number) != result_of(second, number)]


def diff(case, expected, seen):
    """Lines for the commands whose results differ: - is expected, + is Muster's."""
    lines = []
    for number in differing(case, expected, seen):
        lines.append("  $ " + case.commands[number - 1].replace("\n", "\n    "))
        sides = [result_lines(number, result_of(results, number), True) for results in (expected, seen)]
        lines += ["  " + line for line in list(difflib.unified_diff(*sides, lineterm="", n=1))[2:] if not line.startswith("@@")]
    return lines


def pins(case, expected, seen):
    """The same as rows for a file in differences/."""
    return ["== " + case.name] + [line for n in differing(case, expected, seen) for line in result_lines(n, result_of(seen, n), True)]


class Comparison:
    def __init__(self, case_file):
        self.masks = case_file.directives["mask"]
        self.own = casefile.read_differences(case_file.name, case_file.home)

    def masked(self, results):
        return substitute_results(self.masks, results)

    def expected(self, case, answer):
        results = self.masked(answer)
        for row in self.own:
            results.update(row.pinned(case.name))
        return results

    def judge(self, case, answer, seen):
        """One of "equal", "intended" and "differ"."""
        if differing(case, self.expected(case, answer), self.masked(seen)):
            return "differ"
        return "intended" if differing(case, self.masked(answer), self.masked(seen)) else "equal"

    def stale_rows(self, answers):
        """Sentences about the rows of this file's differences that change no answer."""
        for row in self.own:
            if not row.pins:
                yield "%s: this reason has no case" % row.place
            for patterns, results in row.pins:
                for pattern in patterns:
                    found = [self.masked(answer) for name, (_, answer) in answers.items() if casefile.matches(name, [pattern])]
                    for number, result in results.items():
                        if all(result_of(answer, number) == result for answer in found):
                            yield "%s: command %d of %s no longer differs; remove it" % (row.place, number, pattern)
