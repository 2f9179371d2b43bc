"""Runs scenarios with build/tests/sched/scenario, and reads what it reports."""
import collections
import dataclasses
import re
import signal
import subprocess
import tempfile


@dataclasses.dataclass
class Failure:
    text: str
    line: int  # 0: unknown

    @property
    def check(self):
        """The name of the check that found it, or None."""
        found = re.match(r"check (\w+): ", self.text)
        return found and found[1]

    @property
    def kind(self):
        """What stays the same while its scenario is shrunk."""
        parts = self.text.split(": ")
        return re.sub(r"\d+", "N", ": ".join(parts[:2 if self.check else 1]))

    @property
    def percent(self):
        """For a failure that is measured, by how much: 100 is the least that fails."""
        found = re.search(r"(\d+) % of its allowance", self.text)
        return int(found[1]) if found else 0


@dataclasses.dataclass
class Outcome:
    failures: list = dataclasses.field(default_factory=list)
    counts: collections.Counter = dataclasses.field(default_factory=collections.Counter)
    peaks: collections.Counter = dataclasses.field(default_factory=collections.Counter)


class Program:
    def __init__(self, path, cpu_seconds):
        self.path = path
        self.cpu_limit = f"--cpu={cpu_seconds}:{cpu_seconds + 1}"
        described = subprocess.run([path, "--describe"], check=True, stdout=subprocess.PIPE, text=True).stdout
        rows = [line.split() for line in described.splitlines()]
        self.level = int(rows[0][1])
        self.fields = [tuple(row[1:]) for row in rows[1:]]  # (event, path, type)

    def run(self, lines):
        with tempfile.NamedTemporaryFile("w", encoding="utf-8", suffix=".scn") as file:
            file.write("\n".join(lines) + "\n")
            file.flush()
            ran = subprocess.run(["prlimit", self.cpu_limit, "--core=0", self.path, file.name], capture_output=True,
                                 text=True, errors="replace")
        outcome = Outcome()
        for kind, name, value in re.findall(r"^(count|peak) (.*) (\d+)$", ran.stdout, re.M):
            (outcome.counts if kind == "count" else outcome.peaks)[name] = int(value)
        for text, line in re.findall(r"^FAILED (?:\S+:\d+: )?(.*) \(line (\d+)\)$", ran.stderr, re.M):
            outcome.failures.append(Failure(text, int(line)))
        crashed = ran.returncode not in (0, 1) or "Sanitizer" in ran.stderr
        if crashed or (ran.returncode and not outcome.failures):
            outcome.failures.append(Failure(describe_crash(ran), 0))
        return outcome


def describe_crash(ran):
    found = re.search(r"SUMMARY: .*|\w+: Assertion .*", ran.stderr)
    if found:
        return "crash, " + found[0].replace(": ", " ")
    if ran.returncode < 0:
        return f"crash, {signal.Signals(-ran.returncode).name}"
    return f"exit code {ran.returncode}: {ran.stderr[-300:]}"
