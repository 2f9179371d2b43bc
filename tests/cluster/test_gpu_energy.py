"""The energy of GPUs in sacct, sstat, sreport, seff, scontrol and the usage page. The tests move the fake NVML's counters."""
import csv
import json
import pathlib
import re
import time

from harness import USER, check, equal, test, wait_until
from test_gpu_usage import live, wait_released
from test_gpus import cards, cluster, drained, rescan, shown
from test_page_usage import open_browser
from test_shares import WAIT, with_shares

ON = {"AcctGatherEnergyType": "acct_gather_energy/gpu"}
KWH = 3600000
OLD = 500 * KWH  # what a card had consumed before the test


def set_counters(c, node, *joules):
    """One value for each card. None: it has no counter."""
    lines = "".join("energy card=%d mj=%d\n" % (card, value * 1000) for card, value in enumerate(joules) if value is not None)
    cards(c, node, lambda text: re.sub(r"energy .*\n", "", text) + lines)


def start(c, *options, script=WAIT % "go"):
    """Returns when the job's counters have been read."""
    job = c.sbatch(*options, "--mem=100", "--wrap", script, user=USER)
    wait_until("the first samples", 60, lambda: live(c, job) and all(gpu["memory_mib"] is not None for gpu in live(c, job)))
    return job


def wait_joules(c, job, expected):
    wait_until("an energy of %s" % expected, 60, lambda: [gpu["energy_joules"] for gpu in live(c, job)] == expected)


def finish(c):
    c.script("", "go")
    wait_released(c)
    pathlib.Path(c.home, "go").unlink()


def table(c, *words):
    return [tuple(line.split("|")) for line in c.run(*words, "-nP").ok().out.splitlines()]


def consumed(c, job, *options):
    return [row[0] for row in table(c, "sacct", "-X", "-j", job, "-o", "ConsumedEnergyRaw", *options)]


def report(c, *words, period=("start=now-1hour", "end=now+1hour")):
    return table(c, "sreport", *words, *period)


def node_watts(c, node="n1"):
    record = shown(c, "node", node)
    return record["CurrentWatts"], record["AveWatts"]


def check_reports(c, job, by_node):
    total = sum(by_node)
    equal(report(c, "-t", "seconds", "-T", "energy", "cluster", "UtilizationByNode", "format=nodename,used"),
          [("n1", str(by_node[0])), ("n2", str(by_node[1]))], "joules by node")
    equal(report(c, "-t", "hours", "-T", "energy", "user", "top", "format=login,used"), [(USER, str(total // 3600))], "watt-hours")
    equal(report(c, "-t", "seconds", "-T", "energy", "cluster", "Utilization", "format=allocated,idle,reported"),
          [(str(total), "0", str(total))], "the cluster's joules")
    equal(report(c, "-t", "seconds", "cluster", "AccountUtilizationByUser", "format=login,energy")[0], ("", str(total)), "the column")
    times = json.loads(c.run("sacct", "--json", "-j", job).ok().out)["jobs"][0]["time"]
    border = "uts%d" % (times["start"] + 1)
    first = [report(c, "-t", "seconds", "-T", "energy", "user", "top", "format=used", period=period)[0][0]
             for period in (("start=now-1hour", "end=" + border), ("start=" + border, "end=now+1hour"))]
    share = sum(joules // (times["end"] - times["start"]) for joules in by_node)
    equal(first, [str(share), str(total - share)], "the job's first second, and the rest")


def check_page(t, c):
    b = open_browser(t, c, "/usage", USER)
    b.wait_for(".tiles", "GPU energy\n6.5 kWh")
    b.wait_for("#tree", "GPU energy (kWh)")
    equal(set(b.texts("#tree td:nth-child(4)")), {"6.5"}, "the tree's kWh")
    downloads = pathlib.Path(t.dir, "downloads")
    b.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(downloads)})
    b.click("#download")
    text = wait_until("the download", 60, lambda: "".join(path.read_text("utf-8-sig") for path in downloads.glob("*.csv")))
    equal([row[-1] for row in csv.reader(text.splitlines())][:2], ["GPU energy (kWh)", "6.5"], "the CSV file")


@test(sizes="ci full", seconds=300, prolog=False)
def test_gpu_energy(t):
    """A job has two GPUs on each of two nodes. Its step has the first of each, and a fifth GPU is not the job's."""
    c = cluster(t, nvml=3, nodes=2, web=True, settings=ON)
    for node in "n1", "n2":
        set_counters(c, node, OLD, OLD, OLD)
    srun = "srun -N2 --gres=gpu:1 sh -c 'touch in.$SLURMD_NODENAME; %s'" % (WAIT % "stop")
    job = start(c, "-N2", "--gres=gpu:2", script="; ".join([WAIT % "step", srun, "touch out", WAIT % "go"]))
    set_counters(c, "n1", OLD + KWH, OLD, OLD + 9 * KWH)
    wait_joules(c, job, [KWH, None, None, None])
    c.script("", "step")
    wait_until("the step", 60, lambda: len(list(pathlib.Path(c.home).glob("in.*"))) == 2)
    set_counters(c, "n1", OLD + 2 * KWH, OLD + KWH, OLD + 9 * KWH)
    set_counters(c, "n2", OLD + 2 * KWH, OLD + KWH, OLD)
    steps = [("%d.batch" % job, "10.80M", str(3 * KWH)), ("%d.0" % job, "10.80M", str(3 * KWH))]
    columns = "JobID,ConsumedEnergy,ConsumedEnergyRaw"
    wait_until("sstat's figures", 60, lambda: table(c, "sstat", "-a", "-j", job, "-o", columns) == steps)
    step = json.loads(c.run("sstat", "--json", "-j", "%d.0" % job, user=USER).ok().out)["steps"][0]
    equal(step["statistics"]["energy"]["consumed"]["number"], 3 * KWH, "sstat's JSON")
    c.script("", "stop")
    wait_until("the step's end", 60, pathlib.Path(c.home, "out").exists)
    set_counters(c, "n2", OLD + 2 * KWH, OLD + 3 * KWH // 2, OLD)  # The job ends at once, most likely before the next sample.
    finish(c)

    total = 13 * KWH // 2
    equal(table(c, "sacct", "-j", job, "-o", columns), [(str(job), "23.40M", str(total))] + steps, "sacct")
    for option, text in ("--noconvert", "23400000"), ("--units=K", "23400K"), ("--units=G", "0.02G"):
        equal(table(c, "sacct", "-X", "-j", job, "-o", "ConsumedEnergy", option), [(text,)], option)
    (allocated, _), _, (_, used) = table(c, "sacct", "-j", job, "-o", "AllocTRES,TRESUsageInTot")
    check(",energy=%d," % total in allocated and ",energy=%d," % (3 * KWH) in used, "the TRES: %s and %s", allocated, used)
    record = json.loads(c.run("sacct", "--json", "-j", job).ok().out)["jobs"][0]
    equal([tres["count"] for tres in record["tres"]["allocated"] if tres["type"] == "energy"], [total], "the job in JSON")
    equal([step["statistics"]["energy"]["consumed"]["number"] for step in record["steps"]], [3 * KWH] * 2, "its steps")
    check("GPU Energy: 6.500 kWh\n" in c.run("seff", job).ok().out, "seff has no energy")
    equal(json.loads(c.run("seff", "--json", job).ok().out)["jobs"][0]["energy_joules"], total, "seff's JSON")
    check_reports(c, job, [3 * KWH, 7 * KWH // 2])
    check_page(t, c)
    c.check_history()


@test(sizes="ci full", seconds=300, prolog=False)
def test_gpu_energy_interruptions(t):
    """The job goes on through a reset, an unreadable counter, a crash of the agent and a shrink, and ends while no agent runs."""
    c = cluster(t, nvml=2, nodes=2, settings=ON)
    set_counters(c, "n1", OLD, OLD)
    set_counters(c, "n2", OLD, None)
    job = start(c, "-N2", "--gres=gpu:2", script=WAIT % "go" + "; touch ended")
    c.kill("n1")
    set_counters(c, "n1", OLD + 100, OLD + 1)
    c.start("n1")
    wait_joules(c, job, [100, 1, None, None])
    for first, second, charged in (7, 2, 100), (27, 3, 120), (None, 4, 120), (327, 5, 420):  # The second GPU shows each sample.
        set_counters(c, "n1", first, OLD + second)
        wait_joules(c, job, [charged, second, None, None])
    c.kill("n1")
    c.start("n1")
    set_counters(c, "n1", 327, OLD + 6)
    wait_joules(c, job, [420, 6, None, None])
    equal(table(c, "sstat", "-j", job, "-o", "ConsumedEnergy"), [("426",)], "the batch step")

    set_counters(c, "n2", OLD + 50000, None)
    c.run("scontrol", "update", "JobId=%d" % job, "NumNodes=1").ok()
    wait_until("n2 to be released", 60, lambda: shown(c, "node", "n2")["State"] == "IDLE")
    c.stop("n1")
    set_counters(c, "n1", 4327, OLD + 6)
    c.script("", "go")
    wait_until("the script's end", 60, pathlib.Path(c.home, "ended").exists)
    c.start("n1")
    finish(c)
    equal(dict(table(c, "sacct", "-DX", "-j", job, "-o", "State,ConsumedEnergyRaw")), {"RESIZING": "", "COMPLETED": "54426"},
          "the records of both sizes")
    # A report ends before the second of the log's last entry, and the last record may lie wholly within that second.
    time.sleep(1)
    c.run("scontrol", "update", "NodeName=n2", "Comment=later").ok()
    equal(report(c, "-t", "seconds", "-T", "energy", "cluster", "UtilizationByNode", "format=used"), [("4426",), ("50000",)], "by node")
    check("GPU Energy: 0.015 kWh (some GPUs were not measured)" in c.run("seff", job).ok().out, "seff hides the unreadable GPU")
    c.check_history()


@test(seconds=300, prolog=False)
def test_gpu_energy_runs(t):
    """Each run has its own energy, and none has what the GPU consumed between them. Shards and unreadable GPUs have none."""
    c = with_shares(t, "shard:4", settings={**ON, "AuthInfo": "cred_expire=0"})
    set_counters(c, "n1", OLD, None)
    job = start(c, "--gres=gpu:1")
    set_counters(c, "n1", OLD + 300, None)
    c.run("scontrol", "requeuehold", job).ok()
    wait_until("the requeue", 60, lambda: c.run("squeue", "-hj", job, "-o", "%t").ok().out.strip() in ("PD", "RH"))
    equal(consumed(c, job, "-D"), ["300", ""], "the first run, and the job that waits")
    set_counters(c, "n1", OLD + 5000, None)
    c.run("scontrol", "release", job).ok()
    wait_until("the second run", 60, lambda: [gpu for gpu in live(c, job) if gpu["memory_mib"] is not None])
    set_counters(c, "n1", OLD + 5040, None)
    finish(c)
    equal(consumed(c, job, "-D"), ["300", "40"], "both runs")
    equal(json.loads(c.run("seff", "--json", job).ok().out)["jobs"][0]["energy_joules"], 340, "seff's sum")

    shared = c.sbatch("--gres=shard:1", "--mem=100", "--wrap", WAIT % "go", user=USER)
    unreadable = start(c, "--gres=gpu:1")
    equal(live(c, unreadable)[0]["index"], 1, "the GPU that the shard has left")
    set_counters(c, "n1", OLD + 9000, None)
    finish(c)
    for other in shared, unreadable:
        equal(table(c, "sacct", "-j", other, "-o", "ConsumedEnergy,ConsumedEnergyRaw"), [("", "")] * 2, "job %d" % other)
        check("energy" not in c.run("sacct", "-nP", "-j", other, "-o", "AllocTRES,TRESUsageInTot").ok().out, "a TRES has a value")
        step = json.loads(c.run("sacct", "--json", "-j", other).ok().out)["jobs"][0]["steps"][0]
        equal(step["statistics"]["energy"]["consumed"]["set"], False, "whether JSON has a value")
        check("Energy" not in c.run("seff", other).ok().out, "seff has a value")


@test(sizes="ci full", seconds=300, prolog=False)
def test_gpu_energy_of_nodes(t):
    """A card with two MIG instances counts once for its node, and not for a job. n2 has no counters."""
    c = cluster(t, nvml=3, nodes=2, settings=ON)
    now = time.time() * 1000
    parts = "".join("part card=0 uuid=MIG-%d gi=%d ci=0 name=H100_MIG mem=9728\n" % (i, i + 1) for i in range(2))
    rates = "energy card=0 watts=400 at=%d\nenergy card=1 watts=100 at=%d\n" % (now, now)
    c.stop("n1")
    cards(c, "n1", lambda text: re.sub(r"card uuid=GPU-00000002.*\n", "", text).replace(" mem", " mig=1 mem", 1) + parts + rates)
    c.start("n1")
    c.wait_idle()
    job = start(c, "-w", "n1", "--gres=gpu:1")

    def is_measured():
        rescan(c)  # for the idle card
        return all(watts.isdigit() and 450 <= int(watts) <= 550 for watts in node_watts(c))
    wait_until("500 W", 90, is_measured, 1)
    equal(node_watts(c, "n2"), ("n/s", "n/s"), "a node without counters")
    first, second = (node["energy"] for node in json.loads(c.run("scontrol", "--json", "show", "nodes").ok().out)["nodes"])
    check(400 < first["current_watts"]["number"] < 600 and 400 < first["average_watts"] < 600, "in JSON: %s", first)
    equal(second["current_watts"]["set"], False, "whether n2 has a value in JSON")
    finish(c)
    equal(consumed(c, job), [""], "the energy of a MIG instance")
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_gpu_energy_after_driver_upgrade(t):
    """No new monitor can start, so the old one outlasts the end of a neighbouring job."""
    c = cluster(t, nvml=2, nodes=1, settings=ON)
    set_counters(c, "n1", OLD, OLD)
    job, neighbour = (start(c, "--gres=gpu:1") for _ in range(2))
    cards(c, "n1", lambda text: text + "upgraded driver=1\n")
    rescan(c)
    drained(c, "n1", "reboot the node")
    c.run("scancel", neighbour).ok()
    wait_until("the neighbour's release", 60, lambda: shown(c, "job", neighbour)["JobState"] == "CANCELLED")
    set_counters(c, "n1", OLD + 15000, OLD)
    finish(c)
    equal(consumed(c, job), ["15000"], "the job's energy")
