"""Prints and counts test results. A skip counts as a failure unless tests/allowed-skips lists it."""
import re
import textwrap

from .settings import read_table

LAST_LINES = 40
SKIP_LINE = re.compile(r"^[ #]*skipped: (.*)$", re.M)


def allowed_skips(size):
    """(test, start of its reason) for each skip that is allowed at SIZE."""
    return [(name, reason) for name, sizes, reason in read_table("tests/allowed-skips") if size in sizes.split()]


class Results:
    """The results of one run."""

    def __init__(self, allowed):
        self.allowed = allowed
        self.passed = 0
        self.skips = []
        self.failures = []
        self.not_run = {}

    def cannot_run(self, name, reason):
        """Records a test that is not started, because this host lacks what it needs."""
        self.not_run.setdefault(reason, []).append(name)

    def add(self, name, verdict, detail="", output="", cases=1, verbose=False):
        """Records PASS, FAIL or SKIP, and returns the verdict that counts.

        A line `skipped: REASON` in OUTPUT is a skip even if the rest of the test passed."""
        lines = [line for line in output.splitlines() if line.strip()]
        reasons = SKIP_LINE.findall(output) or (lines[-1:] or ["no reason given"] if verdict == "SKIP" else [])
        for reason in reasons:
            if any(name.partition("+")[0] == test and reason.startswith(start) for test, start in self.allowed):
                self.skips.append("%s: %s" % (name, reason))
            else:
                lines.append("this skip is not in tests/allowed-skips: " + reason)
                verdict = "FAIL"
        if verdict == "PASS":
            self.passed += cases
        elif verdict != "SKIP":
            self.failures.append((name, lines[-LAST_LINES:]))
        shown = ["  " + line for line in lines[-1000:]] if verbose or verdict == "FAIL" else []
        print("\n".join(shown + ["%s %s%s" % (verdict, name, detail and " (%s)" % detail)]), flush=True)
        return verdict

    def finish(self, may_be_empty=False):
        """Prints the summary and returns the exit code. Failures are repeated, since a truncated log keeps only its end."""
        if not (self.passed or self.failures or self.not_run or may_be_empty):
            self.failures.append(("(no test ran)", []))
        for reason, names in self.not_run.items():
            print("%d skipped, because %s:" % (len(names), reason))
            print(textwrap.indent(textwrap.fill(", ".join(sorted(names)), 130, break_on_hyphens=False), "  "))
        for skip in self.skips:
            print("allowed skip: " + skip)
        for name, lines in self.failures:
            for line in lines:
                print("  | " + line[:400])
            print("FAILED " + name + (": " + lines[-1].strip()[:400] if lines else ""))
        print("%d passed, %d failed" % (self.passed, len(self.failures)), flush=True)
        return 1 if self.failures else 0
