"""Checks that events do what they did in each release. See tests/logs/README.md.

    released_logs.py replay RUNNER    replays tests/logs/release-*/logs.tar.xz
    released_logs.py record RUNNER    creates that file for this tree's version; it never replaces one

RUNNER is the program tests/sched/scenario of a build."""
import pathlib
import re
import runpy
import subprocess
import sys
import tempfile

TOP = pathlib.Path(__file__).resolve().parents[3]
ARCHIVE = "logs.tar.xz"
EXPECTED = "replayed.txt"
SITES, SMALL_SITES, FAULTY_SITES = 8, 60, 40


def scenarios(runner):
    """Yields the name and the lines of each scenario to record."""
    sys.path.insert(0, str(TOP / "tests/site"))
    from generate import generate, generate_small
    from program import Program
    generate_faulty = runpy.run_path(str(TOP / "tests/site/run_faults"))["generate"]
    program = Program(runner, cpu_seconds=900)
    for path in sorted(TOP.glob("tests/sched/scenarios/*.scn")):
        yield path.stem, path.read_text().splitlines()
    for seed in range(1, SITES + 1):
        yield f"site-{seed}", generate(seed, program, 1, ["jobs"], [])
    for seed in range(1, SMALL_SITES + 1):
        yield f"small-site-{seed}", generate_small(seed, ["jobs"], [])
    for seed in range(1, FAULTY_SITES + 1):
        yield f"faulty-site-{seed}", generate_faulty(seed, program.level)


def replay_directory(runner, directory):
    logs = sorted(path.name for path in directory.glob("*.log"))
    return subprocess.run([runner, "--replay", *logs], cwd=directory, stdout=subprocess.PIPE, text=True)


def record(runner, scratch):
    version = re.search(r'define MU_VERSION "(.*)"', (TOP / "proto/schema/version.h").read_text())[1]
    archive = TOP / "tests/logs" / f"release-{version}" / ARCHIVE
    if archive.exists():
        sys.exit(f"{archive} exists, and the logs of a release are never recorded again")
    for name, lines in scenarios(runner):
        subprocess.run([runner, "--record", "/dev/stdin", scratch / f"{name}.log"], input="\n".join([*lines, ""]), text=True,
                       stdout=subprocess.DEVNULL, check=True)
    replayed = replay_directory(runner, scratch)
    replayed.check_returncode()
    (scratch / EXPECTED).write_text(replayed.stdout)
    archive.parent.mkdir(exist_ok=True)
    subprocess.run(["tar", "--sort=name", "--mtime=@0", "-cJf", archive, "-C", scratch, "."], check=True)


def replay(runner, scratch):
    archives = sorted(TOP.glob(f"tests/logs/release-*/{ARCHIVE}"))
    if not archives:
        sys.exit(f"no release has a {ARCHIVE}")
    for archive in archives:
        directory = scratch / archive.parent.name
        directory.mkdir()
        subprocess.run(["tar", "--no-same-owner", "-xmf", archive, "-C", directory], check=True)
        expected = set((directory / EXPECTED).read_text().splitlines())
        replayed = replay_directory(runner, directory)
        changed = sorted(line.split()[1].rstrip(":") for line in expected - set(replayed.stdout.splitlines()))
        if changed:
            sys.exit(f"{len(changed)} logs of {archive} replay to other states: {' '.join(changed)}\n"
                     "A change to what an event does needs the next feature version.")
        replayed.check_returncode()
        print(f"{directory.name}: {len(expected)} logs replayed to their digests")


def main():
    actions = {"record": record, "replay": replay}
    if len(sys.argv) != 3 or sys.argv[1] not in actions:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as scratch:
        actions[sys.argv[1]](pathlib.Path(sys.argv[2]).resolve(), pathlib.Path(scratch))


if __name__ == "__main__":
    main()
