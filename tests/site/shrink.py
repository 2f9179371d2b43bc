"""Shrinks a failing scenario by delta debugging: first its lines, then their words, then their counts."""
import collections
import re
import time

CLEAR_PERCENT = 300  # a measured failure is kept this far above its limit, so that it also fails on another machine
KEPT = ("check", "nodes", "found")  # these lines always stay
COUNT = re.compile(r"(?<=^repeat )\d+|(?<=^elapse )\d+")
NAME_RANGE = re.compile(r"user\[(\d+)-(\d+)\]")


def kind_of(line):
    return re.match(r"(try )?\w+", line)[0]


def join_pauses(lines):
    joined = []
    for line in lines:
        if joined and kind_of(line) == kind_of(joined[-1]) == "elapse":
            line = f"elapse {int(joined.pop().split()[1]) + int(line.split()[1])}"
        joined.append(line)
    return joined


def halved(line):
    line = COUNT.sub(lambda count: str(int(count[0]) // 2), line)
    return NAME_RANGE.sub(lambda names: f"user[{names[1]}-{(int(names[1]) + int(names[2])) // 2}]", line)


class Shrinker:
    def __init__(self, program, lines, failure, seconds):
        self.program, self.failure = program, failure
        self.least_percent = min(failure.percent * 0.7, CLEAR_PERCENT)
        self.deadline = time.monotonic() + seconds
        self.lines = lines[:failure.line or None]

    def attempt(self, lines):
        """Keeps LINES, up to the one that fails, if they fail in the same way."""
        if time.monotonic() > self.deadline or lines == self.lines:
            return False
        for failure in self.program.run(lines).failures:
            if failure.kind == self.failure.kind and failure.percent >= self.least_percent:
                self.lines, self.failure = lines[:failure.line or None], failure
                return True
        return False

    def replace(self, index, line):
        return index < len(self.lines) and self.attempt(self.lines[:index] + [line] + self.lines[index + 1:])

    def remove(self, indexes):
        return self.attempt(join_pauses([line for index, line in enumerate(self.lines) if index not in indexes]))

    def remove_kinds(self):
        """Whole kinds of lines go first, the most frequent before the others, which soon makes the runs short."""
        for kind, _ in collections.Counter(map(kind_of, self.lines)).most_common():
            if kind not in KEPT:
                self.remove({index for index, line in enumerate(self.lines[:-1]) if kind_of(line) == kind})

    def remove_lines(self, kept):
        def candidates():
            return [index for index, line in enumerate(self.lines) if kind_of(line) not in kept]

        size = max(len(candidates()) // 2, 1)
        while size:
            start = 0
            while start < len(candidates()):
                if not self.remove(set(candidates()[start:start + size])):
                    start += size
            size //= 2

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
        self.replace(0, f"check {self.failure.check or 'activity'}")
        self.attempt([NAME_RANGE.sub(r"user[\1-\1]", line) for line in self.lines])  # Most failures need no large tree.
        self.remove_kinds()
        self.remove_lines(KEPT + ("elapse",))  # The other lines keep their times.
        before = None
        while before != self.lines:
            before = self.lines
            self.remove_lines(KEPT)
            self.remove_words()
            self.halve_counts()
        return self.lines, self.failure
