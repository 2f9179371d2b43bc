"""Placements under topology/block against a search of all sets of nodes.

    block_oracle.py SCENARIO_PROGRAM [SEED [CASES]]

Each case drains random nodes of a small cluster and submits one job. The scheduler must start it exactly if some set of
the remaining nodes obeys the rules of the manual, on such a set, and with as many nodes of its range as any set has."""
import collections
import itertools
import math
import os
import random
import re
import subprocess
import sys
import tempfile

Case = collections.namedtuple("Case", "block_of sizes free low high segment required")


def counts(case, nodes, size):
    """The nodes in each block of SIZE; None stands for base blocks."""
    span = size // case.sizes[0] if size else 1
    return collections.Counter(case.block_of[n] // span for n in nodes).values()


def has_segments(case):
    """The option has no effect on a job that is smaller than a segment, or is one segment that no block holds."""
    if case.high == case.segment:
        return case.segment <= max(case.sizes or counts(case, case.block_of, None))
    return 0 < case.segment < case.high


def obeys(case, nodes):
    if not case.low <= len(nodes) <= case.high or not case.required <= set(nodes):
        return False
    if has_segments(case):
        size = next((s for s in case.sizes if s >= case.segment), None)
        return (size or not case.sizes) and all(c % case.segment == 0 for c in counts(case, nodes, size))
    above = [s for s in case.sizes if s >= len(nodes)]
    below = [s for s in case.sizes if s < len(nodes)]
    return ((not above or len(counts(case, nodes, above[0])) == 1) and
            (not below or len(counts(case, nodes, below[-1])) <= math.ceil(len(nodes) / below[-1])))


def best_size(case):
    for size in range(min(case.high, len(case.free)), case.low - 1, -1):
        if any(obeys(case, nodes) for nodes in itertools.combinations(case.free, size)):
            return size
    return 0


def draw(rng):
    base = rng.randint(1, 4)
    blocks = [b for b in range(8) for _ in range(base + (rng.random() < 0.25))][:rng.randint(6, 13)]
    rng.random() < 0.3 and rng.shuffle(blocks)
    segment = rng.choice([0, 0, 1, 2, 2, 3, 4])
    sizes = [base] + [base * factor for factor in (2, 4, 8) if rng.random() < 0.5]
    if segment and rng.random() < 0.3:
        sizes = []
    nodes = range(1, len(blocks) + 1)
    free = [n for n in nodes if rng.random() < 0.8]
    low = rng.randint(1, 3) * segment if segment and rng.random() < 0.8 else rng.randint(1, 8)
    required = set(rng.sample(free, min(len(free), low, rng.choice([0, 0, 0, 1, 2]))))
    return Case(dict(zip(nodes, blocks)), sizes, free, low, low + rng.choice([0, 0, 1, 5]), segment, required)


def scenario(case, ending):
    lines = ["nodes %d cpus=1" % len(case.block_of), "config TopologyPlugin=topology/block"]
    if case.sizes:
        lines.append("config BlockSizes=" + ",".join(map(str, case.sizes)))
    for block in sorted(set(case.block_of.values())):
        lines.append("switch b%d Nodes=%s" % (block, ",".join("n%d" % n for n, b in case.block_of.items() if b == block)))
    lines += ["node n%d drain reason=x" % n for n in case.block_of if n not in case.free]
    submit = "submit user=a -N%d-%d" % (case.low, case.high)
    submit += " --segment=%d" % case.segment if case.segment else ""
    submit += " -w " + ",".join("n%d" % n for n in case.required) if case.required else ""
    return "\n".join(lines + [ending % submit]) + "\n"


def expand(text):
    spans = re.findall(r"(\d+)(?:-(\d+))?", text)
    return [n for first, last in spans for n in range(int(first), int(last or first) + 1)]


def judge(program, path, case):
    """Returns the kind of outcome; raises AssertionError if it is wrong."""
    size = best_size(case)
    possible = size or best_size(case._replace(free=list(case.block_of)))
    text = scenario(case, "%s\ndecide\nexpect job 1 state=RUNNING\nshow jobs" if size else
                    "%s\ndecide\nexpect job 1 state=PENDING" if possible else "refused ENODECONFIG %s")
    with open(path, "w") as f:
        f.write(text)
    done = subprocess.run([program, path], env={**os.environ, "SHOW": "1"}, capture_output=True, text=True)
    assert done.returncode == 0, text + done.stdout + done.stderr
    if size:
        nodes = expand(re.search(r"\bn(\[[-\d,]+\]|\d+)", done.stdout).group(1))
        assert len(nodes) == size and set(nodes) <= set(case.free) and obeys(case, nodes), \
            "%sgot %s; the best has %d nodes" % (text, nodes, size)
    return "started" if size else "waiting" if possible else "refused"


def main(program, seed="1", cases="400"):
    print("seed", seed)
    rng = random.Random(int(seed))
    with tempfile.TemporaryDirectory() as folder:
        seen = collections.Counter(judge(program, os.path.join(folder, "case.scn"), draw(rng)) for _ in range(int(cases)))
    print(dict(seen))
    assert len(seen) == 3, "the cases lack a kind of outcome"


if __name__ == "__main__":
    main(*sys.argv[1:])
