"""Turns the selected tests into tasks, with the builds that they need."""
import functools
import sys
import typing

from . import cluster, meson, pool, settings


def uses_release(entry):
    if not entry.needs_cluster or entry.is_quick:
        return False
    return bool({"release_build", "previous_build", "start_previous"} & vars(sys.modules[entry.test.__module__]).keys())


def release_task():
    """A test builds the previous release if it is missing, but the compiler would starve the other tests."""
    command = [sys.executable, cluster.release_build.__file__]
    return pool.Task("previous release", lambda _: meson.execute(command, settings.TOP, {}), pool.CPUS, background=True,
                     judge=lambda code, _: ("FAIL" if code else "PASS", 0))


def start_rank(entry):
    if entry.needs_cluster:
        return 0, entry.test.seconds
    return entry.test["priority"], entry.test["timeout"]


class Plan(typing.NamedTuple):
    plain: meson.Tree
    sanitized: meson.Tree
    arguments: object
    record: object  # a FullRecord, or None

    def tree_of(self, entry):
        return self.sanitized if entry.is_sanitized else self.plain

    def seed_of(self, entry):
        """A test that has failed must pass with the same seed."""
        failed_seeds = self.record.failed_seeds(entry) if self.record and not self.arguments.has_given_seed else []
        return min(failed_seeds, default=self.arguments.seed)

    def build_tasks(self, entries):
        """{tree: its build}. One ninja runs in a tree at a time, and cluster/quickstart starts another one."""
        builds = {}
        for tree in (self.plain, self.sanitized):
            users = [entry for entry in entries if self.tree_of(entry) is tree or (entry.needs_cluster and tree is self.plain)]
            targets = {target for entry in users if not entry.needs_cluster for target in entry.test["depends"]}
            if users:
                builds[tree] = tree.build_task(tree.programs() | targets, background=tree is not self.plain)
        return builds

    def meson_task(self, entry, builds):
        tree, counts = self.tree_of(entry), {}
        # Sanitizers make a seed four times as slow, so they get small counts of a test that also runs without.
        if entry.is_sanitized and meson.suites(entry.test) & {"seeds", "slow"}:
            counts = settings.size_variables("ci" if self.arguments.counts == "long" else "fast")
        return tree.test_task(entry.test, self.arguments.size, self.seed_of(entry), counts, (builds[tree],))

    def cluster_task(self, entry, builds):
        is_full = self.arguments.size == "full"
        after = builds[self.plain], builds[self.tree_of(entry)]
        if is_full and "network" in entry.test.host:  # Hosts in namespaces miss deadlines beside the compiler.
            after = tuple(builds.values())
        return cluster.task(entry.test, self.seed_of(entry), self.arguments.keep, is_full, after, entry.has_prolog, entry.is_sanitized)

    def tasks(self, entries):
        """In the order in which to start them. No test starts before the builds that it needs have ended."""
        builds = self.build_tasks(entries)
        is_whole_run = not self.arguments.only and any(entry.part == "cluster" and uses_release(entry) for entry in entries)
        release = (release_task(),) if is_whole_run else ()
        tasks = [*builds.values(), *release]
        for entry in sorted(entries, key=start_rank, reverse=True):
            task = self.cluster_task(entry, builds) if entry.needs_cluster else self.meson_task(entry, builds)
            task.name = entry.label
            if uses_release(entry):
                task.after += release
            if self.seed_of(entry) != self.arguments.seed:
                print("%s gets the seed %d, with which it has failed" % (entry.label, self.seed_of(entry)))
            if self.record:
                task.on_verdict = functools.partial(self.record.add, entry, self.seed_of(entry))
            tasks.append(task)
        return tasks
