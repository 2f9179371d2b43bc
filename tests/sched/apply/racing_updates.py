#!/usr/bin/env python3
"""racing_updates.py SCENARIO_PROGRAM SEED: updates that race the start of their job either act or are refused.

Each update commits before the basis of the decision that starts the job, between the basis and the decision, or after the
decision. Only the last kind may be refused, and the job must run with what the accepted update asked for."""
import collections
import os
import random
import subprocess
import sys
import tempfile

SETUP = ["nodes 2 cpus=8 gpu=2 mem=8000", "nodes 1 cpus=8 gpu=2 mem=8000 feature=big",
         "config SlurmdTimeout=0 SelectTypeParameters=CR_CPU_Memory"]
REQUEST = "--mem=48 -t10"
UNCHANGED = "nodes=n1 cpus=1 mem@n1=48"
CHANGES = {"-c2": "cpus=2", "-n3": "cpus=3", "-N2 -n2": "nodes=n[1-2]", "--mem=500": "mem@n1=500", "--gres=gpu:2": "gpu@n1=0,1",
           "-x n1": "nodes=n2", "-w n3": "nodes=n3", "-C big": "nodes=n3", "--exclusive": "cpus=8", "--mincpus=4": "cpus=4"}
ROUNDS_PER_FILE = 100


def one_round(draw, first_id, moments):
    """The lines of a round, and the job IDs that it uses."""
    change, effect = draw.choice(sorted(CHANGES.items()))
    moment = draw.choice(("before", "between", "between", "between", "after"))
    kind = draw.choice(("plain", "array"))
    moments[moment] += 1
    job = f"{first_id}_1" if kind == "array" else str(first_id)
    update = f"update {job} {change} user=alice"
    if kind == "plain":
        lines = [f"submit user=alice {REQUEST}"]
    else:
        lines = [f"submit user=alice -a 1-2%1 {REQUEST}"]
        update = f"update {first_id} {change} user=alice" if moment != "after" else update
    if moment == "after" and change.startswith(("-N", "-w")):  # On a running job these ask to shrink it.
        update = f"update {job} -c2 user=alice"
    lines += {"before": [update], "between": [f"race {update}"], "after": ["decide", f"refused ENOTPENDING {update}"]}[moment]
    lines += ["decide", f"expect job {job} state=RUNNING {UNCHANGED if moment == 'after' else effect}"]
    if kind == "array":
        lines.append(f"cancel {first_id}_2")
    return lines + [f"end {job}"], 2 if kind == "array" else 1


def main(program, seed):
    draw, moments = random.Random(seed), collections.Counter()
    count = int(os.environ.get("MUSTER_SIZE_RACING_UPDATES", 100))
    for done in range(0, count, ROUNDS_PER_FILE):
        lines, next_id, raced_before = list(SETUP), 1, moments["between"]
        for _ in range(min(ROUNDS_PER_FILE, count - done)):
            more, ids = one_round(draw, next_id, moments)
            lines += more
            next_id += ids
        lines.append(f"expect count starts_void={moments['between'] - raced_before}")
        with tempfile.NamedTemporaryFile("w", suffix=".scn", delete=False) as file:
            file.write("\n".join(lines) + "\n")
        if subprocess.run([program, file.name], stdout=subprocess.DEVNULL).returncode:
            return f"seed {seed}: {file.name} fails"
        os.unlink(file.name)
    print(f"{count} updates: {moments['before']} before the basis and {moments['between']} after it acted, "
          f"{moments['after']} after the start were refused")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], int(sys.argv[2])))
