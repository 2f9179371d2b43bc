"""A cluster with work of every kind, and what its programs print. It also runs on the programs of the previous release."""
import os
import re
import sys

import release_data
import rest
from harness import USER, local, wait_until
from release_data import submit
from test_gpus import cards
from test_monitoring import get

WINDOW = "start=now-1hour end=now+1hour"
JSON_QUERIES = [
    "squeue", "squeue -s", "sinfo", "sacct -a", "sshare -a", "sshare --quota", "sprio", "sdiag", "scontrol ping",
    "seff {done}", "sstat -j {running}", "sstat --gpus -j {running}",
    "sreport cluster Utilization " + WINDOW, "sreport cluster AccountUtilizationByUser " + WINDOW,
    *("scontrol show " + what for what in ("config", "job", "step", "nodes", "partition", "reservation", "licenses")),
    *("sacctmgr show " + what for what in ("account", "association", "cluster", "event", "qos", "stats", "transaction", "tres", "user")),
    *("muster " + verb for verb in ("controller list", "digest", "doctor", "node list", "config diff", "forecast", "forecast --score",
                                    "suspects", "interruptions", "wait {done}", "undo {drain} --plan", "replay backup",
                                    "audit replay backup", "whatif backup --from @2", "doctor --nodes", "undo --last --plan")),
]
# These also take --json=2.
VERSIONED_QUERIES = ["muster why {waiting}", "muster why {limited}", "muster why {done}", "muster events --from @1", "muster audit acts",
                     "muster diff --from @2"]
# These print protobuf messages.
DUMP_QUERIES = ["muster config get", "muster log dump 1-20"]
# Flags that the synopses leave out because they have no effect: the command line that tries each, and the flag as a synopsis has it.
UNLISTED_FLAGS = {"muster adopt --apply": "--apply", **{query + " --json=2": "--json[=2]" for query in VERSIONED_QUERIES}}
ROUTES = ["whoami", "why/{waiting}", "cluster", "controllers", "queue", "ended", "timeline", "plan", "job/{running}", "run/{running}",
          "script/{running}", "nodes", "node/n1", "entry", "usage", "audit", "quotas", "interruptions", "suspects"]


class Scene:
    """T is a test, and BUILD the build directory of the programs; by default the current one."""

    def __init__(self, t, label="c", build=None):
        self.metrics = os.path.join(t.dir, label + ".metrics")
        self.c = c = t.cluster(label, controllers=1, nodes=2, cpus=4, nvml=1, start=False,
                               settings={**release_data.SETTINGS, "MusterMetrics": self.metrics, "AuthAltTypes": "auth/jwt",
                                         "MusterHeartbeat": "2"})
        self.build = c.c["build"] = build or c.c["build"]
        local.up(c.c)
        self.add_work()
        self.client = rest.Client(rest.serve(c), rest.token_of(c))

    def add_work(self):
        c = self.c
        self.names = names = {"done": release_data.make_history(c)[0], "limited": max(release_data.submit_pending(c))}
        c.run("sacctmgr", "-i", "modify", "account", "physics", "set", "QuotaTRES=gres/gpu=1", "BorrowTRES=gres/gpu=1",
              "LendTRES=gres/gpu=1").ok()
        c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=service").ok()
        names["drain"] = re.findall(r"@\d+", c.run("muster", "audit", "acts").ok().out)[-1]
        cards(c, "n1", lambda text: text + "use card=0 pid=1 mem=512 util=50\n")
        names["running"] = submit(c, "running", "srun sleep 3600", "--gres=gpu:1", "-t60")
        wait_until("the running step", 60, lambda: "%d.0" % names["running"] in c.run("squeue", "-s").out)
        names["waiting"] = submit(c, "waiting", "true", "--gres=gpu:1", "-t10")
        c.run("scontrol", "update", "jobid=%d" % names["limited"], "nice=10000").ok()  # Another job goes before it.
        wait_until("the plan", 60, lambda: re.match(r"Resources \d", c.run("squeue", "-h", "-j", names["waiting"], "-o", "%r %S").out))
        c.run("muster", "backup", c.home + "/backup").ok()

    def read_help(self, top):
        """TOP is the source tree of the programs."""
        c = self.c
        verbs = c.muster_verbs()
        commands = {"muster " + verb: ["muster", verb] for verb in verbs}
        commands["sackd"] = ["muster", "sackd"]
        commands["local-cluster"] = [sys.executable, "-B", os.path.join(top, "deploy/local-cluster")]
        for name in ("musterd", "muster-agent", "muster-history", "muster-web"):
            commands[name] = [local.find_program(self.build, name)]
        texts = {}
        for name, words in commands.items():
            done = c.run(*words, "--help")
            if done.code == 0 and name in done.out.partition("\n")[0]:
                texts["help", name] = done.out
        for line, synopsis in UNLISTED_FLAGS.items():
            done = c.run(*line.format(**self.names).split())
            if done.out and not done.err:
                texts["accepted", line] = synopsis
        for name in local.WRAPPERS:
            texts["usage", name] = c.run(name, "--help").out
        return texts

    def read_answers(self):
        """A query that the programs do not know gives no JSON, and so no items."""
        def ask(query, option):
            command, *words = query.format(**self.names).split()
            words = [*words, option] if command == "muster" else [option, *words]
            return self.c.run(command, *words).out
        texts = {("json", query + " --json"): ask(query, "--json") for query in JSON_QUERIES + VERSIONED_QUERIES}
        texts.update({("dump", query + " --json"): ask(query, "--json") for query in DUMP_QUERIES})
        texts.update({("json", query + " --json=2"): ask(query, "--json=2") for query in VERSIONED_QUERIES})
        texts["metrics", ""] = get(self.metrics, "/metrics")[1]
        texts["openapi", ""] = self.client.get("/openapi.json").text
        for route in ROUTES:
            reply = self.client.get(rest.MUSTER + route.format(**self.names))
            texts["json", "GET " + rest.MUSTER + route] = reply.text if reply.status == 200 else ""
        return texts

    def end(self):
        self.c.run("scancel", "-u", USER).ok()
        wait_until("an empty queue", 60, lambda: not self.c.run("squeue", "-h").ok().out)
