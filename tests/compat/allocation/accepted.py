"""The accepted differences from Slurm: for each case, Muster's exact value of every fact that differs.

    == CASE
    # REASON            a name in tests/compat/differences/allocation.txt, for the facts that follow
    FACT SLURM -> MUSTER

A missing value is written (none)."""
from typing import NamedTuple

NONE = "(none)"


class Entry(NamedTuple):
    reason: str
    values: tuple  # Slurm's and Muster's


def differences(slurm, muster):
    """{fact: (Slurm's value, Muster's)}"""
    pairs = {fact: (slurm.get(fact) or NONE, muster.get(fact) or NONE) for fact in sorted({*slurm, *muster})}
    return {fact: pair for fact, pair in pairs.items() if pair[0] != pair[1]}


def mismatches(slurm, muster, entries):
    """The facts that differ from Slurm in another way than ENTRIES say, or that no longer differ."""
    found, stored = differences(slurm, muster), {fact: entry.values for fact, entry in entries.items()}
    return [fact for fact in sorted({*found, *stored}) if found.get(fact) != stored.get(fact)]


def revise(slurm, muster, entries, reason):
    """The entries for these answers. New and changed ones get REASON."""
    changed = mismatches(slurm, muster, entries)
    return {fact: Entry(reason, pair) if fact in changed else entries[fact] for fact, pair in differences(slurm, muster).items()}


def read(path):
    """{case: {fact: Entry}}"""
    cases, entries, reason = {}, None, None
    for number, line in enumerate(path.read_text().splitlines(), 1):
        word, _, rest = line.partition(" ")
        if word == "==":
            entries, reason = cases.setdefault(rest, {}), None
        elif word == "#":
            reason = rest
        elif entries is not None and reason and " -> " in rest:
            entries[word] = Entry(reason, tuple(rest.split(" -> ", 1)))
        else:
            raise ValueError(f"{path}:{number}: expected `== CASE`, `# REASON` and `FACT SLURM -> MUSTER`, in this order")
    return cases


def write(path, cases):
    lines = []
    for case, entries in sorted(cases.items()):
        lines += [f"== {case}"] if entries else []
        for reason in sorted({entry.reason for entry in entries.values()}):
            lines.append(f"# {reason}")
            lines += [f"{fact} {' -> '.join(entry.values)}" for fact, entry in sorted(entries.items()) if entry.reason == reason]
    path.write_text("".join(line + "\n" for line in lines))
