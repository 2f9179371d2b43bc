"""The figures of the page's views, on a drawn history, against the commands and against plain bounds.

The page draws what these routes give, so no browser is needed."""
import collections
import json
import re
import time

import rest
from harness import USER, check, equal, local, test, wait_until
from openapi_check import Document
from rest import MUSTER
from test_gpus import cluster

NODES, GPUS = ["n1", "n2", "n3"], 2
TEAMS = ["vision", "speech"]
SETTINGS = {"AuthAltTypes": "auth/jwt", "AccountingStorageTRES": "gres/gpu", "AuthInfo": "cred_expire=1", "MinJobAge": "4"}
STATES = {"PENDING": "pending", "COMPLETED": "completed", "CANCELLED": "cancelled", "RUNNING": "running", "SUSPENDED": "running",
          "COMPLETING": "running"}


def single_jobs(name):
    """12_[1-5:2,6%2] gives 12_1, 12_3, 12_5 and 12_6."""
    array, _, tasks = name.partition("_[")
    ranges = re.findall(r"(\d+)(?:-(\d+))?(?::(\d+))?", tasks.partition("%")[0])
    return ["%s_%d" % (array, task) for first, last, step in ranges
            for task in range(int(first), int(last or first) + 1, int(step or 1))] or [name]


class History:
    """Each step may be refused, because the job or node that it has drawn can change meanwhile."""

    def __init__(self, c, draw):
        self.c, self.draw = c, draw

    def submit(self, *options):
        self.c.sbatch("-A", self.draw.choice(TEAMS), "--mem=10", "-t", 10, "--requeue", *options, user=USER)

    def some_job(self, state):
        return self.draw.choice(self.c.run("squeue", "-h", "-r", "-t", state, "-o", "%i").ok().out.split() or ["999999"])

    def job(self):
        self.submit("--gpus=%d" % self.draw.randint(1, GPUS), "--wrap", "sleep %d" % self.draw.randint(2, 8))

    def array(self):
        script = "sleep $((SLURM_ARRAY_TASK_ID %% 2)); [ $((SLURM_ARRAY_TASK_ID %% 3)) != %d ]" % self.draw.randint(0, 2)
        self.submit("-a", "1-%d%%2" % self.draw.randint(3, 6), "--gpus=1", "--wrap", script)

    def service(self):
        self.submit("--replicas=1", "-J", "llm", "--wrap", self.draw.choice(["sleep 600", "sleep 2; exit 1"]))

    def requeue(self):
        self.c.run("scontrol", "requeue", self.some_job("R"))

    def suspension(self):
        job = self.some_job("R")
        self.c.run("scontrol", "suspend", job)
        yield
        self.c.run("scontrol", "resume", job)

    def hold(self):
        job = self.some_job("PD")
        self.c.run("scontrol", "hold", job)
        yield
        self.c.run("scontrol", "release", job)

    def cancellation(self):
        self.c.run("scancel", self.some_job("PD,R"))

    def outage(self):
        what = ["nodename=" + self.draw.choice(NODES)]
        state = self.draw.choice(["down", "drain", "gpu"])
        what += ["gpus=%d" % self.draw.randrange(GPUS)] if state == "gpu" else []
        self.c.run("scontrol", "update", *what, "state=" + state.replace("gpu", "drain"), "reason=drawn")
        yield
        self.c.run("scontrol", "update", *what, "state=resume")

    def play(self):
        """Yields after each step. A step that has two halves is finished two steps later."""
        later = collections.deque([None, None])
        self.service()
        steps = [self.job, self.job, self.array, self.requeue, self.suspension, self.hold, self.cancellation, self.outage, self.outage]
        self.draw.shuffle(steps)
        for step in [self.job, self.array] + steps:
            later.append(step())
            next(later[-1] or iter(()), None)
            next(later.popleft() or iter(()), None)
            time.sleep(0.5)  # Only lets the jobs gather run time.
            yield
        for step in later:
            next(step or iter(()), None)


class Views:
    def __init__(self, c):
        self.c = c
        self.client = rest.Client(local.web_url(c.c), rest.token_of(c))
        self.document = Document(self.client)

    def get(self, route, query="", **names):
        return self.document.check_reply("GET", MUSTER + route, self.client.get(MUSTER + route.format(**names) + "?" + query)).ok()

    def rows(self, *words):
        return [line.split("|") for line in self.c.run(*words).ok().out.splitlines()]

    def moment(self):
        return "@%(position)d,%(now_usec)d" % self.get("cluster")["meta"]["as_of"]

    def tasks(self, array, at):
        """The state of each task of ARRAY, by sacct."""
        rows = self.rows("sacct", "-nPX", "--array", "-j", array, "-o", "JobID,State", "--at", at)
        return {int(job.partition("_")[2]): STATES.get(state.split()[0], "failed") for job, state in rows}

    def check_group(self, row, at):
        tasks, group = self.tasks(row["id"].partition("_")[0], at), row["group"]
        counts = collections.Counter(tasks.values())
        completing = len(self.rows("squeue", "-h", "-r", "-t", "CG", "--at", at))  # sacct shows the end of such a task already.
        names = ("pending", "running", "completed", "failed", "cancelled")
        equal((group["size"], sum(group[name] for name in names)), (len(tasks),) * 2, "the size of %s at %s" % (row["id"], at))
        if not completing:
            equal({name: group[name] for name in names if group[name]}, dict(counts), "the tasks of %s at %s" % (row["id"], at))
            equal(group["failed_tasks"].split(), [str(task) for task in sorted(tasks) if tasks[task] == "failed"][:5], "its failed tasks")

    def check_queue(self, at):
        listed = self.rows("squeue", "-h", "-r", "-t", "PD,R", "-o", "%T|%r", "--at", at)
        pending = collections.Counter(reason.partition(",")[0] for state, reason in listed if state == "PENDING")
        expected = {"running": sum(state == "RUNNING" for state, _ in listed), "pending": sum(pending.values())}
        queue, totals = self.get("queue", "group&at=" + at), self.get("plan", "at=" + at)["totals"]
        for name, reply in (("queue", queue), ("timeline", totals)):
            equal({key: reply[key] for key in expected}, expected, "the jobs in the %s at %s" % (name, at))
        equal(sum(item["count"] for item in queue["reasons"]), expected["pending"], "the sum of the reasons at " + at)
        for row in queue["jobs"]:
            if "group" in row and "service" not in row:
                self.check_group(row, at)
                check(row["group"]["pending"] == row["group"]["held"] or "Held" not in row["reason"], "a held task stands for %s", row)
        shown = [row["gpus"] for row in self.get("queue", "sort=-gpus&at=" + at)["jobs"]]
        equal(shown, sorted(shown, reverse=True), "the order by GPUs at " + at)
        pages = [self.get("queue", "group&limit=2&offset=%d&at=%s" % (offset, at))["jobs"] for offset in range(0, queue["total"], 2)]
        equal([row["id"] for page in pages for row in page], [row["id"] for row in queue["jobs"]], "the pages at " + at)
        return totals

    def check_nodes(self, at, totals):
        nodes = self.get("nodes", "all&at=" + at)["nodes"]
        listed = {name: (state, int(re.search(r"gpu:(?:[^:]+:)?(\d+)", used)[1]))
                  for name, state, used in self.rows("sinfo", "-hN", "-O", "NodeList:0|,StateLong:0|,GresUsed:0", "--at", at)}
        held = collections.Counter(item["node"] for job in self.get("holders", "at=" + at)["jobs"] for item in job["allocations"]
                                   for gres in item.get("gres", []) for _ in gres.get("index", []))
        for node in nodes:
            state, used = listed[node["name"]]
            allocated = sum(device["allocated"] for device in node["gpu_devices"])
            is_out = bool(re.search(r"down|drain|\*", state))
            equal((allocated, bool(node["outage"])), (used, is_out), "the GPUs and the outage of %s at %s" % (node["name"], at))
            check(held[node["name"]] <= allocated <= GPUS, "jobs hold %d GPUs of %s", held[node["name"]], node)
            check(node["gpus_free"] <= (0 if is_out else GPUS - max(allocated, len(node["gpu_drains"]))), "too many free GPUs: %s", node)
        equal([totals[name] for name in ("gpus", "gpus_allocated", "nodes_out", "gpus_drained")],
              [GPUS * len(NODES), sum(used for _, used in listed.values()), sum(bool(node["outage"]) for node in nodes),
               sum(len(node["gpu_drains"]) for node in nodes)], "the timeline's tiles at " + at)
        equal([node["name"] for node in self.get("nodes", "problems&at=" + at)["nodes"]],
              [node["name"] for node in nodes if node["outage"] or node["gpu_drains"] or node["suspect"]], "the nodes on Attention")
        return nodes

    def check_timeline(self, period, moments):
        """MOMENTS has the nodes at some times."""
        spans = self.get("timeline", period)["spans"]
        uses = collections.defaultdict(list)
        for span in spans:
            for index in span["job"]["gpu_indexes"] if span["kind"] == "job" else []:
                uses[span["node"], index].append((span["from_usec"], span["to_usec"]))
        for gpu, times in uses.items():
            times.sort()
            check(all(first[1] <= second[0] for first, second in zip(times, times[1:])), "two runs share GPU %s: %s", gpu, times)
        for at, nodes in moments.items():
            usec = int(at.partition(",")[2])
            drawn = {(span["node"], span["kind"], span.get("gpu")) for span in spans
                     if span["kind"] in ("down", "drained") and span["from_usec"] <= usec < (span["to_usec"] or 2**62)}
            expected = {(node["name"], node["outage"], None) for node in nodes if node["outage"]}
            expected |= {(node["name"], "drained", drain["index"]) for node in nodes if not node["outage"] for drain in node["gpu_drains"]}
            equal(drawn, expected, "the timeline's outages at " + at)
        runs = self.rows("sacct", "-anPXD", "-S", "now-1hour", "-o", "AllocTRES,JobID,State,Start,End,NodeList")
        equal(sum(map(len, uses.values())), sum(int(match[1]) for tres, *_ in runs if (match := re.search(r"gres/gpu=(\d+)", tres))),
              "the GPUs of the runs %s in %s" % (runs, [span["job"]["id"] for span in spans if span["kind"] == "job"]))

    def check_usage(self, start, end):
        usage = self.get("usage", "from=%d&to=%d&series=%d,%d,%d" % (start, end, start, (start + end) // 2, end))
        whole = usage["allocated"]["gpu_sec"]
        check(0 < whole <= usage["capacity"]["gpu_sec"] and usage["allocated"]["idle_gpu_sec"] <= whole, "out of bounds: %s", usage)
        equal([sum(usage["gpu_series"]), sum(row["gpu_sec"] for row in usage["tree"] if row["is_user"]), usage["tree"][0]["gpu_sec"]],
              [whole] * 3, "the sums of the chart, of the users and of the tree")
        report = self.rows("sreport", "-nP", "-t", "seconds", "-T", "gres/gpu", "cluster", "AccountUtilizationByUser",
                           "start=uts%d" % start, "end=uts%d" % end, "format=Account,Login,Used")
        equal({(row["account"], row["user"]): row["gpu_sec"] for row in usage["tree"] if row["gpu_sec"]},
              {(account.strip(), user): int(used) for account, user, used in report if int(used)}, "the usage by account and user")

    def check_interruptions(self, start, end):
        reply = self.get("interruptions", "from=%d&to=%d" % (start, end))
        command = json.loads(self.c.run("muster", "interruptions", "--json", "--from", "uts%d" % start, "--to", "uts%d" % end).ok().out)
        names = ("runs", "gpu_hours", "lost_gpu_hours", "resumed")
        equal([reply[name] for name in names], [command[name] for name in names], "the interruptions")
        check(sum(row["runs"] for row in reply["accounts"]) == reply["runs"] >= reply["resumed"], "the runs do not add up: %s", reply)
        check(reply["lost_gpu_hours"] <= reply["gpu_hours"], "more is lost than was used: %s", reply)

    def check_ended(self, period):
        at = self.moment()
        # Without -j, sacct leaves out a job that was cancelled while it was held.
        jobs = self.rows("sacct", "-anPX", "--array", "-j", ",".join(map(str, range(1, 200))), "-o", "JobID,State")
        rows = self.get("ended", "all_users&failures_first&" + period)["jobs"]
        shown, listed = [(job, row["state"]) for row in rows for job in single_jobs(row["id"])], [(job, s.split()[0]) for job, s in jobs]
        equal((len(shown), set(shown) ^ set(listed)), (len(listed), set()), "the ended jobs, and those that differ from sacct's")
        failed = [row["state"] not in STATES for row in rows]
        equal(failed, sorted(failed, reverse=True), "which of the ended jobs have failed, in order")
        equal(self.get("ended", "all_users&search=lab&" + period)["total"], len(rows), "the jobs below a parent account")
        for row in self.get("ended", "all_users&group&" + period)["jobs"]:
            if "group" in row and "service" not in row:
                self.check_group(row, at)
        for row in rows:
            self.check_job(row)

    def check_job(self, row):
        changes = self.get("job/{job_id}", job_id=row["job_id"])["changes"]
        check(all(change["event"] for change in changes), "a change of %s has no cause, although nothing is purged: %s", row["id"], changes)

    def check_node_history(self):
        for name in NODES:
            shown = [change["state"] for change in self.get("node/{node_name}", node_name=name)["changes"]]
            lines = self.c.run("scontrol", "show", "node", name, "--history").ok().out.splitlines()[1:]
            equal(shown[::-1], [line.split()[1] for line in lines], "the history of " + name)
            check(not re.search("IDLE|MIXED|ALLOC", " ".join(shown)), "the history claims to know the node's load: %s", shown)


@test(sizes="ci full", build="plain", seconds=300, prolog=False)
def test_view_figures(t):
    c = cluster(t, nvml=GPUS, nodes=len(NODES), web=True, settings=SETTINGS)
    for line in ("add account lab", "add account %s parent=lab" % ",".join(TEAMS), "add user %s account=%s" % (USER, ",".join(TEAMS))):
        c.run("sacctmgr", "-i", *line.split()).ok()
    c.run("scontrol", "update", "PartitionName=debug", "AllowServices=YES").ok()
    views, start = Views(c), int(time.time()) - 1  # As in sacct, a period leaves out a run that ends in its first second.
    moments = [views.moment() for _ in History(c, t.draw).play()]
    c.run("scancel", "-u", USER).ok()
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    end = int(time.time()) + 1
    wait_until("the end of the period", 10, lambda: time.time() > end + 1)
    period = "from=%d&to=%d" % (start, end)
    nodes = {at: views.check_nodes(at, views.check_queue(at)) for at in moments}
    views.check_timeline(period, nodes)
    views.check_usage(start, end)
    views.check_interruptions(start, end)
    views.check_ended(period)
    views.check_node_history()


COLUMNS = {"free": "free", "allocated": "used", "draining": "used", "allocated_down": "used", "reserved": "reserved",
           "drained": "down", "down": "down", "fault": "down", "unavailable": "down"}


def check_gpu_states(views, *expected):
    """EXPECTED has the states of the GPUs of each node."""
    def shown():
        nodes = views.get("nodes", "all")["nodes"]
        states = [" ".join(gpu["state"] for gpu in node["gpu_devices"]) for node in nodes]
        if states != list(expected):
            raise ValueError("the map has %r" % states)
        return nodes
    nodes = wait_until("the states of the GPUs", 60, shown)
    counts = collections.Counter(COLUMNS[state] for state in " ".join(expected).split())
    (census,) = json.loads(views.c.run("muster", "gpus", "--json").ok().out)["types"]
    equal({column: census[column] for column in COLUMNS.values()}, {column: counts[column] for column in COLUMNS.values()}, "muster gpus")
    equal(sum(node["gpus_free"] for node in nodes), census["free"], "the free GPUs")


@test(sizes="ci full", build="plain", prolog=False)
def test_map_counts_gpus_like_the_command(t):
    c = cluster(t, nvml=GPUS, nodes=len(NODES), web=True, settings=dict(SETTINGS, SlurmdTimeout="24", MusterHeartbeat="1"))
    views, sleep = Views(c), ("--mem=10", "--wrap", "sleep 600")
    c.sbatch("-w", "n1", "--gpus=1", *sleep)
    c.sbatch("-w", "n2", "--gpus=1", *sleep)
    whole = c.sbatch("-w", "n3", "--exclusive", *sleep)
    check_gpu_states(views, "allocated free", "allocated free", "allocated allocated")
    c.run("scancel", whole).ok()
    c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=fan").ok()
    c.run("scontrol", "create", "reservation", "start=now", "duration=60", "nodes=n3", "users=root", "flags=IGNORE_JOBS").ok()
    check_gpu_states(views, "allocated free", "draining drained", "reserved reserved")
    c.kill("n1")

    def is_silent():
        at = views.moment()
        state, = views.rows("sinfo", "-hN", "-n", "n1", "-o", "%t", "--at", at)[0]
        equal(views.get("nodes", "at=" + at)["nodes"][0]["outage"], "down" if "*" in state else "", "the outage beside " + state)
        return "*" in state
    wait_until("the silence of n1", 60, is_silent, 0.5)
    check_gpu_states(views, "allocated_down down", "draining drained", "reserved reserved")
    c.start("n1")
    c.run("scancel", "-u", "root").ok()


@test(sizes="ci full", build="plain", prolog=False)
def test_audit_view_has_the_outcomes_of_the_command(t):
    c = t.cluster(controllers=1, nodes=1, web=True)
    views = Views(c)
    c.run("scontrol", "token", "username=" + USER).ok()
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=fan").ok()
    c.run("scontrol", "update", "nodename=n1", "state=resume", user=USER).refused("Invalid user id")

    def outcomes():
        listed = [line.split()[3] for line in c.run("muster", "audit", "acts").ok().out.splitlines()]
        return {"asked", "done", "denied"} <= set(listed) and listed
    listed = wait_until("all three outcomes", 60, outcomes)
    equal([act["outcome"] for act in views.get("audit", "from=now-1hours")["acts"]], listed[::-1], "the outcomes")
