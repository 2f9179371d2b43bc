"""The expected failures: for each case, the exact values of the facts that differ from Slurm's, and that no rule explains.

    == CASE
    # CAUSE, ...              names in tests/compat/differences/generated.txt, or `unexplained`
    FACT: SLURM -> MUSTER
    ? FACT: SLURM -> MUSTER   a difference that only some runs have"""
import space

SOMETIMES = "? "


def read(path):
    """{case: its lines}"""
    _, *sections = ("\n" + path.read_text()).split("\n== ")
    return {space.parse(lines[0]): lines[1:] for lines in map(str.splitlines, sections)}


def write(path, cases):
    path.write_text("".join(f"{line}\n" for case, lines in sorted(cases.items()) if lines for line in [f"== {case}", *lines]))


def mismatches(differences, lines):
    """The differences that LINES lack, and those of LINES that have gone."""
    new = [line for line in differences if line not in lines and SOMETIMES + line not in lines]
    return new + ["no longer " + line for line in lines if not line.startswith(("#", SOMETIMES)) and line not in differences]


def revise(differences, causes, lines):
    """The lines for these differences."""
    kept = [line for line in differences if SOMETIMES + line not in lines] + [line for line in lines if line.startswith(SOMETIMES)]
    return ["# " + (", ".join(causes) or "unexplained"), *kept] if kept else []
