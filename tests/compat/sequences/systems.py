"""Runs sequences on Slurm or Muster, and keeps Slurm's answers."""
import collections
import contextlib
import json
import lzma
import os
import sys
import threading
import types
from concurrent.futures import ThreadPoolExecutor
from multiprocessing import Pipe

import clusters
import execute
import grammar
import lanes
import play
import release_build

# A cluster gets slower with the jobs and accounts of earlier sequences.
SEQUENCES_PER_CLUSTER = 500
LANES = 12


def read_answers(path):
    stored = json.loads(lzma.decompress(path.read_bytes())) if path.exists() else {}
    return {grammar.parse(text): facts for text, facts in stored.items()}


def write_answers(path, answers):
    partial = path.with_suffix(".partial%d" % os.getpid())
    partial.write_bytes(lzma.compress(json.dumps({str(sequence): facts for sequence, facts in answers.items()}).encode()))
    partial.rename(path)


def play_all(cluster, all_lanes, sequences, pipe):
    """Some sequences make Slurm miscount, which spoils their lane. Once half of the lanes are lost, the rest is left to a new cluster."""
    lanes.set_up(cluster, all_lanes)
    guard = cluster.run("sbatch", "--parsable", "-H", "--wrap=true").stdout.strip()
    todo, spoiled, lock = collections.deque(sequences), [], threading.Lock()

    def take(lane):
        with lock:
            return todo.popleft() if todo and lane not in spoiled and 2 * len(spoiled) < len(all_lanes) else None

    def use(lane):
        while sequence := take(lane):
            facts = play.Play(cluster, lane, guard).play(sequence)
            with lock:
                pipe.send((sequence, facts))
                if "leaked" in facts or "stuck" in facts:
                    spoiled.append(lane)

    with ThreadPoolExecutor(len(all_lanes)) as pool:
        list(pool.map(use, all_lanes))
    cluster.run("scancel", guard)
    pipe.send(None)


def observe(system, sequences):
    """Yields (sequence, facts) as each ends. Exits if a cluster fails."""
    todo = list(sequences)
    while batch := todo[:SEQUENCES_PER_CLUSTER]:
        all_lanes = [lanes.Lane(number) for number in range(min(LANES, (len(batch) + 3) // 4))]
        cluster = system(lanes.directives(all_lanes))
        from_child, to_parent = Pipe(duplex=False)
        no_file = types.SimpleNamespace(name="sequences", directives=cluster.directives, number=lambda _, default: default)
        child = execute.serve(cluster, no_file, lambda _: play_all(cluster, all_lanes, batch, to_parent))
        to_parent.close()
        with contextlib.suppress(EOFError), from_child:
            for sequence, facts in iter(from_child.recv, None):
                todo.remove(sequence)
                yield sequence, facts
        if os.waitpid(child, 0)[1]:
            sys.exit(f"tests/compat/sequences/run: {system.kind} failed")


def on_muster(sequences):
    return dict(observe(clusters.Muster, sequences))


def on_slurm(sequences, again=False):
    """Runs only the sequences that the cache lacks, or with AGAIN all."""
    path = release_build.cache_directory() / "sequences-slurm.json.xz"
    known, new = read_answers(path), {}
    try:
        for sequence, facts in observe(clusters.Slurm, [sequence for sequence in sequences if again or sequence not in known]):
            new[sequence] = facts
    finally:
        if new:
            write_answers(path, read_answers(path) | new)
    known |= new
    return {sequence: known[sequence] for sequence in sequences}
