"""Records histories of fresh seeds with the previous release, and replays them with this build. See tests/logs/README.md."""
import argparse
import collections
import concurrent.futures
import pathlib
import random
import runpy
import subprocess
import sys
import tempfile
from collections.abc import Callable

TOP = pathlib.Path(__file__).resolve().parents[3]
# The words of SlurmctldParameters that 0.7.0 had in admission, or in the code that applies events.
DELETED_OPTIONS = ["compat_core_spec", "compat_drain_reason", "compat_job_updates", "compat_memory_cpus", "compat_partition_lists",
                   "compat_power_down", "compat_resume_busy", "enable_ignored_settings"]
KINDS = ["site", *["small site"] * 5, *["faulty site"] * 4]  # The seeds take these in turn.

Generator = Callable[[int], list[str]]


def load_generators(commit: str, runner: pathlib.Path, scratch: pathlib.Path) -> dict[str, Generator]:
    """Those of COMMIT, because its runner may not know the lines that later ones write."""
    archive = subprocess.check_output(["git", "-C", TOP, "archive", commit, "tests/site", "tests/driver"])
    subprocess.run(["tar", "-x", "-C", scratch], input=archive, check=True)
    sys.path.insert(0, str(scratch / "tests/site"))
    from generate import generate, generate_small
    from program import Program
    generate_faulty = runpy.run_path(str(scratch / "tests/site/run_faults"))["generate"]
    program = Program(runner, cpu_seconds=900)
    return {"site": lambda seed: generate(seed, program, 1, ["jobs"], []),
            "small site": lambda seed: generate_small(seed, ["jobs", "services"][:1 + seed % 2], []),
            "faulty site": lambda seed: generate_faulty(seed, program.level)}


def with_options(lines: list[str], options: list[str]) -> list[str]:
    """Adds them to the site's own SlurmctldParameters, since a second line would replace the first."""
    key = "SlurmctldParameters="
    words = ",".join(options)
    if any(key in line for line in lines):
        return [line.replace(key, f"{key}{words},") for line in lines]
    return [lines[0], f"config {key}{words}", *lines[1:]]


def draw_options(seed: int) -> list[str]:
    rng = random.Random(f"options {seed}")
    return rng.sample(DELETED_OPTIONS, rng.randint(4, len(DELETED_OPTIONS))) if rng.random() < 0.5 else []


def replay(runner: pathlib.Path, log: pathlib.Path) -> str:
    """The verdict, the number of events, and the sum of the digests after each."""
    return subprocess.run([runner, "--replay", log], stdout=subprocess.PIPE, text=True).stdout


def compare(args: argparse.Namespace, generators: dict[str, Generator], scratch: pathlib.Path, seed: int) -> collections.Counter[str]:
    kind, options, log = KINDS[seed % len(KINDS)], draw_options(seed), scratch / f"{seed}.log"
    lines = generators[kind](seed)
    if options:
        lines = with_options(lines, options)
    recorded = subprocess.run([args.previous, "--record", "/dev/stdin", log], input="\n".join([*lines, ""]), text=True, capture_output=True)
    if recorded.returncode:
        print(f"seed {seed} ({kind}) fails in the previous release: {recorded.stderr.strip()[-300:]}", flush=True)
        return collections.Counter({"not recorded": 1})
    expected, actual = replay(args.previous, log), replay(args.runner, log)
    log.unlink()
    if actual != expected or not actual.startswith("ok "):
        print(f"seed {seed} ({kind}) differs:\n  previous: {expected.strip()}\n  this: {actual.strip()}", flush=True)
        return collections.Counter({"different": 1})
    return collections.Counter({"equal": 1, f"{kind}s": 1, "with deleted options": bool(options), "events": int(actual.split()[2])})


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="the commit of the previous release")
    parser.add_argument("previous", type=pathlib.Path, help="tests/sched/scenario of a build of that commit")
    parser.add_argument("runner", type=pathlib.Path, help="tests/sched/scenario of this build")
    parser.add_argument("--seed", type=int, default=random.randrange(1, 1 << 31), help="the first seed (default: a random one)")
    parser.add_argument("--seeds", type=int, default=1000, help="how many consecutive seeds (default: %(default)s)")
    parser.add_argument("--jobs", type=int, default=1, help="how many run at a time (default: %(default)s)")
    args = parser.parse_args()
    print(f"{args.seeds} histories from seed {args.seed}", flush=True)
    with tempfile.TemporaryDirectory() as directory, concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        scratch = pathlib.Path(directory)
        generators = load_generators(args.commit, args.previous, scratch)
        results = pool.map(lambda seed: compare(args, generators, scratch, seed), range(args.seed, args.seed + args.seeds))
        totals = sum(results, collections.Counter[str]())
    print(", ".join(f"{name}: {count}" for name, count in sorted(totals.items())))
    return 1 if totals["different"] or not totals["equal"] else 0


if __name__ == "__main__":
    sys.exit(main())
