"""The page's summaries: a researcher's jobs and budgets, the map of GPUs, and what needs attention."""
import json
import os
import re
import shlex

import rest
from harness import USER, check, equal, local, test, wait_until
from listener import READY
from openapi_check import Document
from rest import MUSTER
from test_gpus import cluster
from test_page import MARKUP, check_layout, log_in, wait_for_state
from test_page_usage import open_browser

SETTINGS = {"AuthAltTypes": "auth/jwt", "AccountingStorageEnforce": "limits", "AccountingStorageTRES": "gres/gpu",
            "PriorityDecayHalfLife": "0", "PriorityUsageResetPeriod": "YEARLY"}
ACCOUNTS = ["add account lab GrpTRESMins=cpu=6000", "add account vision parent=lab QuotaTRES=gres/gpu=1 GrpTRESMins=gres/gpu=1200",
            "add account speech QuotaTRES=gres/gpu=3 GrpTRESMins=gres/gpu=60", "add user %s account=vision" % USER,
            "add user games account=speech", "modify user %s set GrpTRESMins=gres/gpu=600" % USER]


def checked_get(c, user, route, query=""):
    client = rest.Client(local.web_url(c.c), rest.token_of(c, user))
    return Document(client).check_reply("GET", MUSTER + route, client.get(MUSTER + route + query)).ok()


def reconfigure(c, line):
    with open(c.dir + "/muster.conf", "a") as conf:
        conf.write(line + "\n")
    c.run("scontrol", "reconfigure").ok()


def check_array(b, c):
    """Tasks 2 and 6 fail, and task 8 runs on, which keeps the last two pending."""
    script = "case $SLURM_ARRAY_TASK_ID in 2|6) exit 1;; 8) sleep 600;; esac"
    array = c.sbatch("-J", "sweep", "-a", "0-12:2%1", "--mem=10", "-t", 30, "--wrap", script, user=USER)
    b.wait_for("#active", "4 of 7 tasks ended", "1 running, 2 pending", "2 failed: 2, 6", "JobArrayTaskLimit")
    equal((b.texts("#active tbody td:first-child"), b.texts("#ended tbody tr")), (["%d_*" % array], []), "the rows of an array")
    checked_get(c, USER, "ended", "?group")
    check_layout(b, "array")
    b.click(".progress a")
    b.wait_for("h1", "Job %d_2" % array, "FAILED")
    b.go("/queue")
    equal(b.wait_for("#jobs tbody td:first-child", "_*"), ["%d_*" % array], "the array in the queue")
    b.go("/jobs")
    b.click("[data-action=Cancel]")
    b.click("dialog .primary")
    b.wait_for("#ended", "7 of 7 tasks ended", "3 cancelled", "2 failed: 2, 6")
    b.click("#ended td a")
    b.wait_for("h1", "Array %d" % array)
    b.wait_for("#ended", "%d_4" % array, "%d_8" % array)
    equal(b.texts("#ended tbody td:first-child")[:2], ["%d_6" % array, "%d_2" % array], "the first tasks on the array's page")
    b.go("/jobs?search=%d&failed=true" % array)
    wait_until("only the failed tasks", 60, lambda: b.texts("#ended tbody td:first-child") == ["%d_6" % array, "%d_2" % array])


def check_running_and_pending(b, c):
    """Gives the running job, which borrows, and another user's."""
    b.go("/jobs")
    train = c.sbatch("-J", MARKUP, "--gpus=3", "--mem=10", "-t", 120, "--wrap", 'sleep 2; echo checkpoint >>"$MUSTER_PROGRESS"; sleep 600',
                     user=USER)
    later = c.sbatch("--begin=now+5hours", "--mem=10", "-t", 10, "--wrap", "true", user=USER)
    b.wait_for("#active", "can be reclaimed", "1 h 5", " min left", "BeginTime", "Starts in 4 h 5", "Last checkpoint", " ago")
    b.wait_for("#allowances", "Quota of vision: GPU\n3 of 1 in use, 2 borrowed", "Budget of lab: CPU-hours", "Your budget in vision",
               "of 10.0")
    check("speech" not in b.texts("#allowances")[0], "another team's quota or budget is shown")
    check_layout(b, "researcher")
    words = shlex.split(b.texts("#active .command")[0])
    shell = c.run(*(word for word in words if word != "--pty"), "-c", "echo $SLURM_JOB_ID", user=USER)
    equal(shell.ok().out, "%d\n" % train, "the job that the command connects to")
    other = c.sbatch("-J", "listen", "--gpus=1", "--mem=10", "-t", 30, "--wrap", "sleep 600", user="games", cwd="/tmp")
    wait_for_state(c, other, "RUNNING")
    for order, jobs in (("-gpus", [train, other, later]), ("gpus", [later, other, train])):
        equal([job["job_id"] for job in checked_get(c, USER, "queue", "?sort=" + order)["jobs"]], jobs, "the queue by " + order)
    c.run("scancel", later).ok()
    return train, other


def check_budget(c):
    def used_minutes():
        return json.loads(c.run("muster", "budget", "--json", user=USER).ok().out)["budgets"][1]["used_minutes"]
    wait_until("a used GPU-minute", 90, used_minutes, 1)
    at = "@%d" % checked_get(c, USER, "cluster")["meta"]["as_of"]["position"]
    raw = c.run("sshare", "-nP", "-A", "vision", "-o", "GrpTRESRaw", "--at", at).ok().out
    used = int(re.search(r"gres/gpu=(\d+)", raw)[1])
    lines = c.run("muster", "budget", "--user", USER, "--at", at).ok().out.splitlines()
    equal([line.split()[:4] for line in lines[1:4]],
          [["lab", "-", "cpu", "100.0"], ["vision", "-", "gres/gpu", "20.0"], ["vision", USER, "gres/gpu", "10.0"]], "the budgets")
    equal(lines[2].split()[4:6], ["%.1f" % (used / 60), "%.1f" % ((1200 - used) / 60)], "the hours used and left")
    check(lines[4].startswith("Usage is next cleared at ") and len(lines) == 5, "the remarks: %s", lines[4:])
    equal(checked_get(c, USER, "budget", "?at=" + at)["budgets"][1]["used_minutes"], used, "the route's used minutes")
    check("No budget" in c.run("muster", "budget").ok().out, "root has a budget")
    c.run("muster", "budget", "vision").refused("usage: muster budget")
    c.run("muster", "budget", "--at", "soon").refused("soon")


def search(b, text, *parts):
    b.type("#search", text, b.keys.ENTER)
    b.wait_for("h1", text)
    return b.wait_for("main", *parts)[0]


def check_privacy(b, c):
    reconfigure(c, "PrivateData=jobs,usage")
    search(b, "speech", "Nothing that you may see matches")
    equal({job["user"] for job in checked_get(c, USER, "holders")["jobs"]}, {USER}, "the holders that a user sees")
    equal(checked_get(c, USER, "ended", "?all_users&group&search=listen")["total"], 0, "another user's ended jobs")
    check("speech" not in c.run("muster", "budget", "--user", "games", user=USER).ok().out, "another team's usage is shown")
    b.go("/nodes?color=team")
    b.wait_for("#map .legend", "vision", "Not shown to you")


@test(sizes="ci full", seconds=400, prolog=False)
def test_page_researcher(t):
    c = cluster(t, nvml=4, nodes=1, web=True, settings=SETTINGS)
    for line in ACCOUNTS:
        c.run("sacctmgr", "-i", *line.split()).ok()
    b = open_browser(t, c, "/jobs", USER)
    check_array(b, c)
    train, other = check_running_and_pending(b, c)
    for text in ("liste", "games", "speech"):
        check("sweep" not in search(b, text, "In the queue", "listen"), "a search for %s finds another job", text)
    search(b, "swee", "Ended", "7 of 7 tasks ended")
    search(b, MARKUP, "In the queue", str(train))
    check_layout(b, "search")
    search(b, "n1", "Node n1")
    check_budget(c)
    ended = c.sbatch("-H", "-J", "listen", "--wrap", "true", user="games", cwd="/tmp")
    c.run("scancel", ended).ok()
    equal(checked_get(c, USER, "ended", "?all_users&search=listen")["total"], 1, "another user's ended jobs")
    check_privacy(b, c)
    equal(b.console_errors(), [], "errors in the browser's console")
    c.run("scancel", train, other).ok()


def wait_for_cells(b, expected):
    """EXPECTED has the states of the GPUs of each group."""
    def agrees():
        groups = b.script("""return [...document.querySelectorAll(".gpu-map section")].map((group) => [
                                 group.querySelector("h3").textContent, [...group.querySelectorAll("i")].map((cell) => cell.title)])""")
        shown = {name: [re.search(r"GPU \d+: (\w+)", title)[1] for title in titles] for name, titles in groups}
        if shown != expected:
            raise ValueError("the map has %r" % shown)
        return True
    wait_until("the map", 60, agrees)


def drain_gpu(b, c, job):
    b.click(".gpu-map a")
    b.click("[data-action=Drain][data-gpus='0']")
    b.type("dialog input", MARKUP, b.keys.ENTER)
    b.wait_for("#node-gpus", "draining", MARKUP)
    check_layout(b, "drained-gpu")
    equal(c.run("squeue", "-h", "-j", job, "-o", "%T").ok().out, "RUNNING\n", "the job on the drained GPU")
    node = checked_get(c, None, "nodes", "?all")["nodes"][0]
    equal((node["state"], node["gpus_free"]), ("MIXED", 1), "the node of the drained GPU")


def check_attention(b, c):
    c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=fan").ok()
    c.run("scontrol", "update", "nodename=n3", "state=down", "reason=power").ok()
    for former in ("health", "faults?period=day"):
        b.go("/" + former)
        b.wait_for("header [aria-current]", "Attention")
    b.wait_for("#attention", "n3 is down", "n2 is drained")
    equal([text.partition(":")[0] for text in b.texts("#attention td:nth-child(2)")],
          ["Node n3 is down", "Node n2 is drained", "GPU 0 of node n1 is drained"], "the concerns")
    check_layout(b, "attention")
    for command in b.texts("#attention tr:nth-child(-n+2) .command:last-child"):
        c.run(*shlex.split(command)).ok()
    b.click("[data-action=Resume][data-gpus='0']")
    b.click("dialog .primary")
    b.wait_for("#attention", "Nothing that you may see needs attention")


@test(sizes="ci full", seconds=400, prolog=False)
def test_page_map(t):
    c = cluster(t, nvml=2, nodes=3, web=True, settings={"AuthAltTypes": "auth/jwt"})
    local.write(os.path.join(c.dir, "topology.conf"), "BlockName=left Nodes=n[1-2]\nBlockName=right Nodes=n3\nBlockSizes=1\n", 0o644)
    reconfigure(c, "TopologyPlugin=topology/block")
    job = c.sbatch("-J", MARKUP, "-w", "n1", "--gpus=1", "-t", 30, "--wrap", "sleep 600", user=USER)
    b = open_browser(t, c, "/nodes")
    before = {"Block left": ["allocated", "free", "free", "free"], "Block right": ["free", "free"]}
    wait_for_cells(b, before)
    position = checked_get(c, None, "cluster")["meta"]["as_of"]["position"]
    b.click("#map a[href*='color=team']")
    b.wait_for("#map .legend", USER, "Free")
    check_layout(b, "map")
    drain_gpu(b, c, job)
    c.run("scancel", job).ok()
    b.go("/nodes")
    wait_for_cells(b, {**before, "Block left": ["drained", "free", "free", "free"]})
    b.go("/nodes?at=@%d" % position)
    wait_for_cells(b, before)
    check_attention(b, c)
    b.go("/nodes")
    wait_for_cells(b, {**before, "Block left": ["free"] * 4})
    b.click("#log-out")
    log_in(b, c, USER)
    b.go("/node/n1")
    b.wait_for("#node-gpus", "free")
    equal(b.texts("[data-action]"), [], "a user's actions on GPUs")
    names = b.script("""return import("./names.js").then(({expandHosts}) => expandHosts("r[1-2]n[09-10],x,y[7,9]"))""")
    equal(names, ["r1n09", "r1n10", "r2n09", "r2n10", "x", "y7", "y9"], "a host list")
    equal(b.console_errors(), [], "errors in the browser's console")


@test(sizes="ci full", seconds=400, prolog=False)
def test_page_service(t):
    """The first two replicas to start become ready."""
    c = t.cluster(controllers=1, nodes=2, web=True)
    c.run("scontrol", "update", "PartitionName=debug", "AllowServices=YES").ok()
    script = f"if mkdir first || mkdir second; then {READY}; fi; exec sleep 600"
    service = c.sbatch("-J", "llm", "--replicas=3", "--mem=50", "-t", 60, "--wrap", script, user=USER)
    b = open_browser(t, c, "/jobs", USER)
    for view, selector in (("queue", "#jobs"), ("jobs", "#active")):
        b.go("/" + view)
        b.wait_for("main", "2 of 3 ready", "3 running, 0 pending")
        equal(b.wait_for(selector + " tbody td:first-child"), [str(service)], "the rows of a service in " + view)
    equal(b.texts("#active .command"), ["muster forward llm"], "the command that connects")
    checked_get(c, USER, "queue", "?group")
    check_layout(b, "service-row")
    b.click("#active td a")
    b.wait_for("main", "Service %d" % service, "Replicas: 2 ready", "is ready at", "muster forward llm")
    equal(b.texts("#replicas .badge"), ["RUNNING"] * 3, "the replicas")
    check_layout(b, "service")
    b.click("[data-action=Cancel]")
    b.click("dialog .primary")
    b.go("/jobs")
    b.wait_for("main", "You have no job in the queue", "CANCELLED")
    equal(b.texts("#ended tbody td:first-child"), [str(service)], "the rows of an ended service")
    equal(b.console_errors(), [], "errors in the browser's console")
