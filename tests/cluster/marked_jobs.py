"""Batch jobs that record each of their starts, and run until they are told to finish."""
import os

from harness import equal, wait_until

SCRIPT = """#!/bin/sh
echo "${SLURM_RESTART_COUNT:-0} $$" >> "$1.starts"
until [ -e "$1.finish" ]; do sleep 0.1; done
echo "$1 done"
"""


class Job:
    def __init__(self, cluster, name, *options, wait=True):
        self.cluster, self.name, self.path = cluster, name, os.path.join(cluster.home, name)
        self.id = cluster.sbatch("-J", name, "-o", name + ".out", "--mem=16", *options, cluster.script(SCRIPT), name)
        if wait:
            self.wait_started()

    def starts(self):
        """[SLURM_RESTART_COUNT, process ID] of each start."""
        with open(self.path + ".starts") as file:
            return [[int(word) for word in line.split()] for line in file]

    def wait_started(self, times=1):
        wait_until("start %d of %s" % (times, self.name), 60, lambda: len(self.starts()) >= times)

    def first_run_is_alive(self):
        try:
            with open("/proc/%d/cmdline" % self.starts()[0][1]) as file:
                return self.name in file.read()
        except OSError:
            return False

    def let_finish(self):
        open(self.path + ".finish", "w").close()

    def expect(self, states, restart_counts):
        """Lets the job finish, and checks its records and its starts."""
        self.let_finish()
        wait_until("the end of " + self.name, 60, lambda: str(self.id) not in self.cluster.run("squeue", "-ho", "%i").ok().out.split())
        equal(self.cluster.run("sacct", "-DXnP", "-o", "State", "-j", self.id).ok().out.split(), states, "records of " + self.name)
        equal([count for count, _ in self.starts()], restart_counts, "starts of " + self.name)
        if states[-1] == "COMPLETED":
            equal(self.cluster.read(self.name + ".out").splitlines()[-1], self.name + " done", "output of " + self.name)

    def completes_once(self):
        self.expect(["COMPLETED"], [0])
