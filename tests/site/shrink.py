"""Shrinks a failing scenario by delta debugging: first its lines, then their words, then their counts."""
import re
import time

CLEAR_PERCENT = 300  # a measured failure is kept this far above its limit, so that it also fails on another machine
SETUP_WORDS = ("check", "nodes", "found")  # lines that stay
COUNT = re.compile(r"(?<=^repeat )\d+|(?<=^elapse )\d+")
NAME_RANGE = re.compile(r"user\[(\d+)-(\d+)\]")


class Shrinker:
    def __init__(self, program, lines, failure, seconds):
        self.program, self.failure = program, failure
        self.least_percent = min(failure.percent * 0.7, CLEAR_PERCENT)
        self.deadline = time.monotonic() + seconds
        self.lines = lines[:failure.line or None]

    def attempt(self, lines):
        """Keeps LINES if they fail in the same way."""
        if time.monotonic() > self.deadline or lines == self.lines:
            return False
        for failure in self.program.run(lines).failures:
            if failure.kind == self.failure.kind and failure.percent >= self.least_percent:
                self.lines, self.failure = lines[:failure.line or None], failure
                return True
        return False

    def replace(self, index, line):
        return index < len(self.lines) and self.attempt(self.lines[:index] + [line] + self.lines[index + 1:])

    def without(self, start, end):
        return [line for i, line in enumerate(self.lines) if not start <= i < end or line.startswith(SETUP_WORDS)]

    def remove_kinds(self):
        """Whole kinds of lines go first, since time and submissions are what makes a run slow."""
        for prefix in ("elapse", "try submit", "repeat", "try event", "try user", "user user[", "outage", "try"):
            self.attempt([line for line in self.lines[:-1] if not line.startswith(prefix)] + self.lines[-1:])

    def remove_lines(self):
        size = max(len(self.lines) // 2, 1)
        while size:
            start = 0
            while start < len(self.lines):
                if not self.attempt(self.without(start, start + size)):
                    start += size
            size //= 2

    def join_pauses(self):
        lines = []
        for line in self.lines:
            if lines and line.startswith("elapse ") and lines[-1].startswith("elapse "):
                line = f"elapse {int(lines.pop().split()[1]) + int(line.split()[1])}"
            lines.append(line)
        self.attempt(lines)

    def remove_words(self):
        for index, line in enumerate(list(self.lines)):
            words = line.split()
            for position in reversed(range(1, len(words))):
                shorter = words[:position] + words[position + 1:]
                is_option = words[position].startswith("-") or "=" in words[position]
                if is_option and self.replace(index, " ".join(shorter)):
                    words = shorter

    def halve_counts(self):
        for index in range(len(self.lines)):
            while index < len(self.lines) and self.replace(index, halved(self.lines[index])):
                pass

    def shrink(self):
        if self.failure.check:
            self.replace(0, f"check {self.failure.check}")
        self.remove_kinds()
        before = None
        while before != self.lines:
            before = self.lines
            self.remove_lines()
            self.join_pauses()
            self.remove_words()
            self.halve_counts()
        return self.lines, self.failure


def halved(line):
    line = COUNT.sub(lambda count: str(int(count[0]) // 2), line)
    return NAME_RANGE.sub(lambda names: f"user[{names[1]}-{(int(names[1]) + int(names[2])) // 2}]", line)
