"""What an event costs the scheduler on a full site, how that grows with the site, and how it compares with the previous release.

Times are CPU times, without I/O. The targets are judged at --size full."""
import json
import os
import pathlib
import random
import shlex
import statistics
import subprocess

import benchlib
import harness
import pins
import release_build
from bench_scheduler import BUILD, CYCLE, FULL_SITE, whole_cycles

SOURCE = "tests/bench/cycle.c"
PROGRAM = os.path.join(BUILD, CYCLE)
TRAITS = "diverse arrays partitions reserved blocks typed limits preempting licenses responsive quotas".split()
STATES = {"filled": "just filled", "steady": "steady"}
EVENTS = {"end": "a job's end", "submit": "a submission", "cancel": "a cancellation", "drain": "a drain", "reserve": "a new reservation"}
TARGET_GROWTH = 3  # At ten times the size.
END_TARGET_RATIO, MONTH_TARGET_RATIO, SLICE_TARGET_RATIO = 5, 3, 30  # To the previous release.
LIMIT_SEC = 7200
Figures = dict[str, float]


def released_program(bench: benchlib.Bench) -> str:
    """Today's cycle.c, compiled and linked with the commands of the baseline's own. The baseline's directories are only read."""
    build = pathlib.Path(benchlib.baseline_build(CYCLE))
    entry, = (entry for entry in json.loads((build / "compile_commands.json").read_text()) if entry["file"].endswith(SOURCE))
    link = subprocess.run(["ninja", "-C", build, "-t", "commands", "-s", CYCLE], capture_output=True, text=True, check=True).stdout
    program = os.path.join(bench.dir, "released_cycle")
    replacements = {entry["file"]: str(release_build.TOP / SOURCE), entry["output"]: program + ".o", entry["output"] + ".d": program + ".d",
                    CYCLE: program}
    for command in entry["command"], link:
        ran = subprocess.run([replacements.get(word, word) for word in shlex.split(command)], cwd=build, capture_output=True, text=True)
        harness.check(ran.returncode == 0, "cannot build %s against %s:\n%s", SOURCE, build, ran.stderr)
    return program


def all_events(program: str, nodes: int, pending: int, *words: str) -> Figures:
    return whole_cycles("all", nodes, pending, *words, program=program, limit_sec=LIMIT_SEC)


def longest_slice(figures: Figures) -> float:
    return max(value for name, value in figures.items() if name.endswith("longest_slice_ms"))


def conclude(bench: benchlib.Bench, judgement: pins.Judgement) -> None:
    if bench.size == "full":
        bench.conclude(judgement)


def bench_event_costs(bench: benchlib.Bench) -> None:
    """Five events in two states and at two sizes, and a simulated month."""
    judgement, released = pins.Judgement("event_costs"), released_program(bench)
    nodes, pending = bench.sized((32, 100), (128, 1000), (1024, 10000))
    old_small, small, old_large, large = (all_events(program, times * nodes, times * pending, *bench.sized(["brief"], [], []), *FULL_SITE)
                                          for times in (1, 10) for program in (released, PROGRAM))
    for state, state_name in STATES.items():
        for event, event_name in EVENTS.items():
            case, key = f"{event_name}, {state_name}", f"{state}_{event}_ms_median"
            ratio, growth = old_small[key] / small[key], large[key] / small[key]
            target = {"target_at_least": END_TARGET_RATIO} if event == "end" else {}
            bench.row(f"{case}, {nodes} nodes", small[key], "ms", released=old_small[key], ratio=ratio, **target)
            bench.row(f"{case}, at ten times the size", growth, "times", target_at_most=TARGET_GROWTH, ms=large[key],
                      worst_ms=large[f"{state}_{event}_ms_max"], released=old_large[key] / old_small[key], released_ms=old_large[key])
            judgement.at_most(case, "times the cost at ten times the size", growth, TARGET_GROWTH)
            if event == "end":
                judgement.at_least(case, "times as fast", ratio, END_TARGET_RATIO)
    bench.row(f"the longest slice, {10 * nodes} nodes", longest_slice(large), "ms", released=longest_slice(old_large),
              ratio=longest_slice(old_large) / longest_slice(large))

    jobs = bench.sized(300, 3000, 30000)
    before, now = (whole_cycles("month", 128, jobs, program=program)["seconds"] for program in (released, PROGRAM))
    bench.row(f"a simulation of {jobs} jobs on 128 nodes", now, "s", released=before, ratio=before / now,
              target_at_least=MONTH_TARGET_RATIO)
    judgement.at_least("a simulation", "times as fast", before / now, MONTH_TARGET_RATIO)
    conclude(bench, judgement)


def bench_drawn_sites(bench: benchlib.Bench) -> None:
    """The longest slice after any of the five events, in either state, on sites that each have a drawn half of the traits.

    The baseline is the previous release's longest slice after a job's end, on the full site."""
    nodes, pending, sites = bench.sized((32, 600, 3), (1024, 10000, 10), (10240, 100000, 30))
    before = longest_slice(whole_cycles("end", nodes, pending, "brief", *FULL_SITE, program=released_program(bench), limit_sec=LIMIT_SEC))
    judgement, draw, slices = pins.Judgement("drawn_sites"), random.Random(1), []
    for _ in range(sites):
        traits = [trait for trait in TRAITS if draw.random() < 0.5]
        figures = all_events(PROGRAM, nodes, pending, "brief", *traits)
        slices.append(longest_slice(figures))
        bench.row("the longest slice, " + " ".join(traits), slices[-1], "ms",
                  **{f"{state}_end_ms": figures[f"{state}_end_ms_median"] for state in STATES})
    ratio = before / max(slices)
    bench.row(f"the longest slice of {sites} sites of {nodes} nodes", max(slices), "ms", median_site=statistics.median(slices),
              released_on_the_full_site=before, ratio=ratio, target_at_least=SLICE_TARGET_RATIO)
    judgement.at_least("the longest slice", "times shorter", ratio, SLICE_TARGET_RATIO)
    conclude(bench, judgement)


def bench_site_growth(bench: benchlib.Bench) -> None:
    """A wide reclaim, new priorities and the memory on a full site, and on one with ten times the nodes and jobs."""
    nodes, pending = bench.sized((32, 100), (128, 1000), (1024, 10000))
    for event, what in ("period", "new priorities"), ("reclaim", "an owner reclaims an eighth"):
        small, large = (whole_cycles(event, times * nodes, times * pending, *FULL_SITE) for times in (1, 10))
        bench.row(f"{what}, {10 * nodes} nodes", large["ms_median"], "ms", with_a_tenth=small["ms_median"],
                  ratio=large["ms_median"] / small["ms_median"], target_at_most=15, longest_slice_ms=large["longest_slice_ms"])
    bench.row(f"memory, {10 * nodes} nodes", large["peak_mib"], "MiB", with_a_tenth=small["peak_mib"],
              ratio=large["peak_mib"] / small["peak_mib"], target_at_most=12)


def bench_huge_site(bench: benchlib.Bench) -> None:
    """A site with as many nodes as a configuration can have."""
    nodes, pending = bench.sized((32, 100), (1024, 10000), (100000, 1000000))
    figures = whole_cycles("end", nodes, pending, "brief", limit_sec=LIMIT_SEC)
    bench.row(f"filling {nodes} nodes and a queue of {pending}", figures["fill_seconds"], "s", running=int(figures["running"]))
    bench.row("a job's end", figures["ms_median"], "ms", worst=figures["ms_max"], longest_slice_ms=figures["longest_slice_ms"])
    bench.row("peak memory", figures["peak_mib"], "MiB")
