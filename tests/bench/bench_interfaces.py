"""Times every row of interface_table.py on a site and on one ten times as large.

    MUSTER_BENCH_ROWS      a regular expression: only the sequences with a row whose name matches it
    MUSTER_BENCH_SEED      of the site's jobs; by default a fresh one
    MUSTER_BENCH_BASELINE  see gpu_site.builds; adds that build's times on the large site

A row's time is the median of five calls. Its CPU time is the least of those, and is that of the command, the controller and the web
server, without the nodes and the browser. The log advances before each read, as on a busy site, so that at neither size a cache has the
answer. A read's CPU time therefore leaves out the controller's core thread.

The exception is the simulation of the queue, which listings share for some seconds (query/store/forecast_cache.h). A read is called at
least three times, so that its least time is without one. The row `squeue --at {past} --json` has a simulation of its own in every call."""
import collections
import contextlib
import json
import os
import random
import re
import resource
import shlex
import shutil
import statistics
import subprocess
import tempfile
import time

import gpu_site
import harness
import interface_site
import interface_table as table
import pins
import rest
import test_drmaa
from browser import Browser

GROWTH_TARGET = 15
NOISE_MS = 5  # The controller also serves the nodes meanwhile.
ROUNDS, LEAST_READS, SEQUENCE_SECONDS = 5, 3, 2
OPEN_VIEW = """const main = document.querySelector("main");
               return new Promise(resolve => {
                 new MutationObserver(() => {
                   if (main.getAttribute("aria-busy") === "false") requestAnimationFrame(() => setTimeout(resolve));
                 }).observe(main, { attributeFilter: ["aria-busy"] });
                 location.hash = arguments[0];
               })"""
Figures = collections.namedtuple("Figures", "wall_ms cpu_ms")


class Caller:
    """For a row, `prepare` returns the function to time. That returns the ID of the job that it has made, if it has."""

    def __init__(self, site, stack):
        self.site, self.stack = site, stack
        self.browser = self.session = None
        document = site.client.get("/openapi.json").ok()
        self.sequences, self.versions = table.sequences(document), table.versions_of(document)
        self.owner = rest.Client(site.url, rest.token_of(site.cluster, site.names["owner"]))
        self.names = dict(site.names, job_id=site.names["job"], node_name="n2", partition_name="debug", reservation_name="r0", id="w",
                          account_name="open", name=site.names["owner"], qos="normal", cluster_name=site.names["cluster"], made="new",
                          dir=tempfile.mkdtemp(dir=site.cluster.home))
        site.run("sacctmgr -i add user %s wckey=w" % site.names["owner"])
        self.names["position"] = site.client.get(rest.MUSTER + "trace/%d" % site.names["job"]).ok()["decisions"][0]["position"]

    def fill(self, text):
        if "{dir}" in text:
            shutil.rmtree(self.names["dir"])
            os.mkdir(self.names["dir"])
            os.chmod(self.names["dir"], 0o777)
        return re.sub(r"\{(\w+)\}", lambda found: str(self.names[found[1]]), text)

    def command(self, row):
        commands, words = self.site.commands, shlex.split(self.fill(row.line))
        program, submits = shutil.which(words[0], path=commands.environment["PATH"]), words[0] in ("sbatch", "qsub", "bsub")

        def call():
            ran = subprocess.run(words, executable=program, env=commands.environment, cwd=commands.directory, stdin=subprocess.DEVNULL,
                                 stdout=subprocess.PIPE if submits else subprocess.DEVNULL, stderr=subprocess.PIPE)
            harness.check(ran.returncode == 0 or (ran.returncode > 0 and row.line.startswith(table.REPORTS)), "exit code %d: %s",
                          ran.returncode, ran.stderr.decode(errors="replace")[-300:])
            number = re.search(rb"\d+", ran.stdout or b"")
            return number and int(number[0])
        return call

    def route(self, row):
        harness.check(table.pattern_of(*row[:2]) in self.versions, "the server has no such route")
        version = re.search(r"v0\.0\.\d+|$", self.versions[table.pattern_of(*row[:2])])[0]
        target = self.fill(row.path.replace("v0.0.41", version) + row.query)
        body = row.body and self.fill(json.dumps(row.body)).encode()
        client = self.owner if row.path.startswith(rest.MUSTER + "output/") else self.site.client

        def call():
            connection, response = client.open(row.method, target, body)
            with contextlib.closing(connection):
                head = response.read(4096)
                while response.read(1 << 20):
                    pass
            harness.check(response.status == 200, "status %d: %s", response.status, head[-300:].decode(errors="replace"))
            number = re.search(rb'"job_id":(\d+)', head)
            return number and int(number[1])
        return call

    def view(self, row):
        if not self.browser:
            self.browser = self.stack.enter_context(contextlib.closing(Browser(self.site.cluster.dir + "/browser")))
            self.browser.driver.set_script_timeout(600)
            self.browser.driver.get("%s/#/none?token=%s" % (self.site.url, self.site.token))
        self.browser.go("/none")
        self.browser.wait_for("main", "No such page")
        address = self.fill(row.address)
        return lambda: self.browser.script(OPEN_VIEW, address)

    def drmaa(self, row):
        if not self.session:
            os.environ.setdefault("MUSTER_BUILD", harness.local.find_build())
            self.stack.callback(os.chdir, os.getcwd())
            self.stack.callback(os.environ.update, dict(os.environ))
            self.session = test_drmaa.start(self.site.cluster)
            self.stack.callback(self.session.exit)
        session, job = self.session, str(self.names.get("new"))
        return {"runJob": lambda: test_drmaa.run(session, "true", jobSubmissionState="drmaa_hold"),
                "jobStatus": lambda: session.jobStatus(job), "control": lambda: session.control(job, "terminate"),
                "wait": lambda: session.wait(job, test_drmaa.FOREVER)}[row.call]

    def prepare(self, row):
        return {table.Command: self.command, table.Route: self.route, table.View: self.view, table.Drmaa: self.drmaa}[type(row)](row)

    def clocks(self, only_reads):
        commands = resource.getrusage(resource.RUSAGE_CHILDREN)
        servers = self.site.servers_cpu() - (self.site.core_thread_cpu() if only_reads else 0)
        return time.perf_counter(), servers + commands.ru_utime + commands.ru_stime

    def measure(self, rows, only_reads):
        """The Figures of each row, by its name. A slow sequence has fewer rounds."""
        samples, began = collections.defaultdict(list), time.monotonic()
        for done in range(1, ROUNDS + 1):
            for index, row in enumerate(rows):
                if only_reads:
                    self.names["past"] = self.site.new_moment()
                call, before = self.prepare(row), self.clocks(only_reads)
                made = call()
                samples[table.name_of(row)].append([1e3 * (end - start) for end, start in zip(self.clocks(only_reads), before)])
                if index == 0:
                    self.names["new"] = made
            if time.monotonic() - began > SEQUENCE_SECONDS and (done >= LEAST_READS or not only_reads):
                break
        return {name: Figures(statistics.median(wall for wall, _ in values), min(cpu for _, cpu in values))
                for name, values in samples.items()}


def measure_site(bench, build, nodes, seed):
    """The Figures by name, and the number of sequences that failed."""
    figures, failed, wanted = {}, 0, re.compile(os.environ.get("MUSTER_BENCH_ROWS", ""))
    with interface_site.running(bench, build, nodes, seed) as site, contextlib.ExitStack() as stack:
        caller = Caller(site, stack)
        for rows, only_reads in caller.sequences:
            if not any(wanted.search(table.name_of(row)) for row in rows):
                continue
            try:
                figures.update(caller.measure(rows, only_reads))
            except harness.Failed as failure:
                bench.say("%d nodes: %s: %s", nodes, "; ".join(map(table.name_of, rows))[:200], failure)
                failed += 1
    return figures, failed


def bench_interfaces(bench):
    """By default, the large site has 1,000 nodes and 10,000 jobs in its queue."""
    nodes, seed = bench.sized(100, 1000, 10000), int(os.environ.get("MUSTER_BENCH_SEED", random.randrange(1 << 30)))
    *baselines, build = gpu_site.builds().values()
    bench.say("MUSTER_BENCH_SEED=%d", seed)
    (small, small_failed), (large, large_failed) = (measure_site(bench, build, count, seed) for count in (nodes // 10, nodes))
    baseline = measure_site(bench, baselines[0], nodes, seed)[0] if baselines else {}
    judgement = pins.Judgement("interfaces")
    for name in sorted(large.keys() & small.keys(), key=lambda name: -large[name].wall_ms):
        beside = {"baseline_ms": round(baseline[name].wall_ms), "ratio": baseline[name].wall_ms / large[name].wall_ms,
                  "cpu_ratio": baseline[name].cpu_ms / large[name].cpu_ms} if name in baseline else {}
        bench.row(name, large[name].wall_ms, "ms", cpu_ms=round(large[name].cpu_ms), at_a_tenth=small[name].cpu_ms,
                  growth=large[name].cpu_ms / small[name].cpu_ms, **beside)
        judgement.at_most(name, "growth", (large[name].cpu_ms - NOISE_MS) / small[name].cpu_ms, GROWTH_TARGET)
    judgement.at_most("total", "failed sequences", small_failed + large_failed, 0)
    if "MUSTER_BENCH_ROWS" not in os.environ:
        judgement.reject_unknown_pins()
    harness.check(judgement.report(bench.output) == 0, "see the figures above")
