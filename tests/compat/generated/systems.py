"""Runs cases on Slurm or Muster, one cluster for each site, and keeps Slurm's answers."""
import collections
import fcntl
import json
import lzma
import os
import sys
import types
from multiprocessing import Pipe, connection

import execute
import release_build
import scenario
import sites
import space

CASES_PER_CLUSTER = 48


def read_answers(path):
    stored = json.loads(lzma.decompress(path.read_bytes())) if path.exists() else {}
    return {space.parse(text): answer for text, answer in stored.items()}


def write_answers(path, answers, compression=1):
    text = json.dumps({str(case): answer for case, answer in answers.items()}, sort_keys=True)
    partial = path.with_suffix(".partial")
    partial.write_bytes(lzma.compress(text.encode(), preset=compression))
    partial.rename(path)


def start_site(cluster):
    from_child, to_parent = Pipe(duplex=False)
    no_file = types.SimpleNamespace(name="generated", directives=cluster.directives, number=lambda _, default: default)
    child = execute.serve(cluster, no_file, lambda _: to_parent.send(list(scenario.observe_all(cluster).values())))
    to_parent.close()
    return from_child, child


def observe(system, cases, at_once, receive):
    """Calls RECEIVE({case: facts}) as each cluster finishes. Exits if one of them fails."""
    by_site = collections.defaultdict(list)
    for case in dict.fromkeys(cases):
        by_site[case.site].append(case)
    todo = [same[first:first + CASES_PER_CLUSTER] for same in by_site.values() for first in range(0, len(same), CASES_PER_CLUSTER)]
    running, failed = {}, []
    while todo or running:
        while todo and len(running) < at_once:
            cluster = system(todo.pop(0))
            pipe, child = start_site(cluster)
            running[pipe] = cluster, child
        for pipe in connection.wait(running):
            cluster, child = running.pop(pipe)
            try:
                receive(dict(zip((place.case for place in cluster.places), pipe.recv())))
            except EOFError:
                pass
            pipe.close()
            if os.waitpid(child, 0)[1]:
                failed.append(str(cluster.places[0].case.site))
            cluster.remove_cgroups()
    if failed:
        sys.exit(f"tests/compat/generated/run: {system.kind} failed at these sites: {failed}")


def on_muster(cases, at_once):
    answers = {}
    observe(sites.Muster, cases, at_once, answers.update)
    return answers


def cache_path():
    return release_build.cache_directory() / "generated-slurm.json.xz"


def on_slurm(cases, at_once, again=False):
    """Runs only the cases that the cache lacks, or with AGAIN all."""
    path = cache_path()

    def store(answers):
        with open(path.with_suffix(".lock"), "a") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            write_answers(path, read_answers(path) | answers)

    known = {} if again else read_answers(path)
    observe(sites.Slurm, [case for case in cases if case not in known], at_once, store)
    known = read_answers(path)
    return {case: known[case] for case in cases}
