"""The page's reports in headless Chromium: usage by calendar month, faults, fair share and free GPUs."""
import csv
import datetime
import json
import pathlib
import re
import time
import zoneinfo

import rest
from browser import PHONE_WIDTH, Browser
from harness import USER, check, equal, local, test, wait_until
from openapi_check import Document
from rest import MUSTER
from slurm_export import HEADER, record
from test_import import import_jobs
from test_page import check_layout, log_in

ZONE = "Europe/Berlin"
HOUR = 3600
PHONE_HEIGHT = 844
FORMULA = "=1+1"


def second(*date):
    return int(datetime.datetime(*date, tzinfo=zoneinfo.ZoneInfo(ZONE)).timestamp())


def gpu_job(job, user, account, gpus, start, end):
    return record(job, User=user, UID=5000 + job, Account=account, Submit=start, Start=start, End=end, Timelimit="60-00:00:00",
                  AllocTRES="cpu=1,gres/gpu=%d,node=1" % gpus)


def last_month():
    today = datetime.datetime.now(zoneinfo.ZoneInfo(ZONE))
    before = today.replace(day=1) - datetime.timedelta(days=1)
    return second(before.year, before.month, 1), second(today.year, today.month, 1)


def import_history(c):
    """Summer time began on 30 March 2025. In the last days, twelve users' jobs failed on n2 and succeeded on n1."""
    for words in ("account research", "account vision,speech,007 parent=research", "account secret", "user %s account=speech" % USER,
                  "coordinator account=research names=" + USER):
        c.run("sacctmgr", "-i", "add", *words.split()).ok()
    begin, end = last_month()
    jobs = [gpu_job(1, "ann", "vision", 8, second(2025, 2, 28, 14), second(2025, 3, 2)),
            gpu_job(2, "ben", "vision", 4, second(2025, 3, 29), second(2025, 4, 2)),
            gpu_job(3, "cem", "speech", 2, second(2025, 3, 10), second(2025, 3, 10) + 100 * HOUR),
            gpu_job(4, FORMULA, "007", 1, second(2025, 3, 5), second(2025, 3, 5) + 10 * HOUR),
            gpu_job(5, "eve", "secret", 8, second(2025, 3, 5), second(2025, 3, 9)),
            gpu_job(6, "ann", "vision", 1, begin - 10 * HOUR, end)]
    for i in range(48):
        node, state = (("n1", "COMPLETED"), ("n2", "NODE_FAIL"))[i % 2]
        jobs.append(record(10 + i, User="user%d" % (i // 4), UID=6000 + i // 4, Account="secret", NodeList=node, State=state,
                           Submit=int(time.time()) - (12 + 24 * (i // 2 % 2)) * HOUR))
    import_jobs(c, HEADER + "".join(jobs)).ok()


def open_browser(t, c, fragment, user=None):
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    b.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": ZONE})
    b.driver.get(local.web_url(c.c) + "/#" + fragment)
    log_in(b, c, user)
    return b


def shown_hours(b):
    return list(zip(b.texts("#tree td:nth-child(1)"), b.texts("#tree td:nth-child(2)")))


def click_to_project(b):
    """Three clicks."""
    b.click("header nav a[href*=usage]")
    b.click("#periods a[href*=last-month]")
    b.wait_for("#periods [aria-current]", "Last month")
    b.click("#tree a[href*='account=research']")
    b.wait_for("h1", "research")


def check_on_phone(b, selector):
    """The first such element is on the first screen."""
    b.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                             {"width": PHONE_WIDTH, "height": PHONE_HEIGHT, "deviceScaleFactor": 1, "mobile": False})
    box = b.script("scrollTo(0, 0); return document.querySelector(arguments[0]).getBoundingClientRect().toJSON()", selector)
    b.driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})
    check(0 < box["right"] <= PHONE_WIDTH and box["bottom"] <= PHONE_HEIGHT, "%s is off a phone's screen: %s", selector, box)


def check_download(b, directory):
    b.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": directory})
    b.click("#download")
    path = pathlib.Path(directory, "usage-2025-03-01-to-2025-03-31.csv")
    rows = list(csv.reader(wait_until("the download", 60, lambda: path.exists() and path.read_text("utf-8-sig")).splitlines()))
    equal([row[:4] for row in rows],
          [["Account", "Parent account", "User", "GPU-hours"], ["research", "root", "", "686"], ["vision", "research", "", "476"],
           ["vision", "", "ben", "284"], ["vision", "", "ann", "192"], ["speech", "research", "", "200"], ["speech", "", "cem", "200"],
           ["'007", "research", "", "10"], ["'007", "", "'" + FORMULA, "10"]], "the CSV file")


def check_same_as_sreport(c, user, start, end):
    client = rest.Client(local.web_url(c.c), rest.token_of(c, user))
    borders = ",".join(map(str, (start, (start + end) // 2, end)))
    reply = client.get(MUSTER + "usage?from=%d&to=%d&series=%s" % (start, end, borders)).ok()
    shown = {(row["account"], row["user"], name): row[key] for row in reply["tree"]
             for name, key in (("cpu", "cpu_sec"), ("gres/gpu", "gpu_sec")) if row[key]}
    text = c.run("sreport", "-nP", "-t", "seconds", "-T", "cpu,gres/gpu", "cluster", "AccountUtilizationByUser", "start=uts%d" % start,
                 "end=uts%d" % end, "format=Account,Login,TresName,Used", user=user).ok().out
    rows = [line.split("|") for line in text.splitlines()]
    equal(shown, {tuple(row[:3]): int(row[3]) for row in rows if row[3] != "0"}, "the tree beside sreport, for %s" % user)
    equal((sum(reply["gpu_series"]), sum(reply["cpu_series"])), (shown["root", "", "gres/gpu"], shown["root", "", "cpu"]),
          "the series' sums")
    return shown


def check_fault_routes(c):
    for user, nodes in ((None, ["n2"]), (USER, [])):
        client = rest.Client(local.web_url(c.c), rest.token_of(c, user))
        start, end = int(time.time()) - 100 * HOUR, int(time.time())
        for verb in ("interruptions", "suspects"):
            target = "%s%s?from=%d&to=%d" % (MUSTER, verb, start, end)
            reply = Document(client).check_reply("GET", MUSTER + verb, client.get(target)).ok()
            expected = json.loads(c.run("muster", verb, "--from", start, "--to", end, "--json", user=user).ok().out)
            times = ("from_usec", "to_usec")
            equal({name: reply[name] for name in expected if name not in times},
                  {name: value for name, value in expected.items() if name not in times}, "%s for %s" % (verb, user))
        equal([suspect["node"] for suspect in reply["suspects"]], nodes, "the suspects that %s sees" % user)


def check_users_text(b, c):
    """Only the server's own times change their zone."""
    note, reason = "2036-02-02T10:00:00", '19" rack, until 14:00 or 2036-02-02T10:00'
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=" + reason).ok()
    job = c.sbatch("-A", "speech", "-w", "n1", "--wrap", "true", user=USER)
    b.go("/job/%d" % job)
    b.wait_for("#causes", reason)
    c.run("scontrol", "update", "jobid=%d" % job, "comment=" + note, "starttime=uts%d" % second(2036, 1, 1, 10, 30)).ok()
    event = next(each for each in map(json.loads, c.run("muster", "events", "--kind", "job_update", "--json=2").ok().out.splitlines())
                 if note in json.dumps(each["changes"]))
    b.go("/event?at=@%d,%d" % (event["pos"], event["time_usec"]))
    b.wait_for("main", note, "2036-01-01 00:00:00")
    c.run("scancel", job).ok()
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()


def check_settings_zone(b):
    """The times in a request's settings change their zone too, but a comment does not."""
    text = b.script("return import('./zone.js').then(m => m.inBrowserZone(arguments[0]))",
                    "(StartTime=2036-01-01T09:30:00, EndTime=2036-01-01T10:30:00, Comment=2036-01-01T09:30:00)")
    check(re.fullmatch(r"\(StartTime=[\d-]+ [\d:]+, EndTime=[\d-]+ [\d:]+, Comment=2036-01-01T09:30:00\)", text), "the times in %s", text)


def check_cut_search(b):
    """Only a long queue cuts the search short, so the reply is made up."""
    why = {"job": {"job_id": 1}, "meta": {"as_of": {"now_usec": 1}}, "summary": "It waits.", "utc_offset_sec": 0,
           "obstacles": [{"reason": "Priority", "text": "It waits behind job 2.", "jobs": [], "job_count": 0}]}
    for is_cut in (False, True):
        text = b.script("return import('./views/job_wait.js').then(m => m.obstaclesCard(arguments[0]).textContent)",
                        {**why, "search_cut": is_cut})
        equal("cut short" in text, is_cut, "the notice in " + text)


def check_job_page(b, c):
    """The browser is in a zone that no server has."""
    b.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "Pacific/Marquesas"})
    job = c.sbatch("-A", "speech", "--begin=uts%d" % second(2036, 1, 1, 10, 30), "--wrap", "true", user=USER)
    b.go("/job/%d" % job)
    text = b.wait_for("main", "Why it does not start", "2036-01-01 00:00:00", "What helps")[0]
    check(not re.search(r"\d\dT\d\d|09:30", text), "a time is in the cluster's zone: %s", text)
    b.wait_for("#obstacles", "What helps: An earlier begin time")
    c.run("scancel", job).ok()
    b.wait_for(".notice", "It was cancelled at ", " by root.")
    check_users_text(b, c)
    check_settings_zone(b)
    check_cut_search(b)
    b.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": ZONE})


@test(sizes="ci full", seconds=400, prolog=False)
def test_page_usage(t):
    """A coordinator finds last month's GPU-hours of a project and its users."""
    c = t.cluster(controllers=1, web=True, settings={"PrivateData": "jobs", "AccountingStorageTRES": "gres/gpu"})
    import_history(c)
    c.wait_ended(c.sbatch("-A", "speech", "--gpus=1", "--wrap", "sleep 2", user=USER))
    b = open_browser(t, c, "/jobs?at=%d" % second(2025, 4, 10), USER)
    click_to_project(b)
    equal(shown_hours(b), [("research", "686"), ("vision", "476"), ("ben", "284"), ("ann", "192"), ("speech", "200"), ("cem", "200"),
                           ("007", "10.0"), (FORMULA, "10.0")], "the GPU-hours of March")
    days = b.script("return [...document.querySelectorAll('.column-chart div')].map(e => e.title)")
    equal((len(days), days[28:]), (31, ["2025-03-29: 96.0 GPU-hours", "2025-03-30: 92.0 GPU-hours", "2025-03-31: 96.0 GPU-hours"]),
          "the days")
    check("of capacity" not in b.texts("main")[0], "imported usage is compared with a capacity that is not known")
    check_download(b, t.dir + "/downloads")
    check_on_phone(b, ".tiles strong")
    check_layout(b, "project")

    b.go("/jobs")
    b.wait_for("h1", "My jobs")
    click_to_project(b)
    begin, end = last_month()
    equal(shown_hours(b), [(name, str((end - begin) // HOUR)) for name in ("research", "vision", "ann")], "the GPU-hours of last month")
    b.go("/usage?from=2025-01-01&to=2025-03-30")
    b.wait_for(".tiles", "GPU-hours allocated\n670")
    check("secret" not in b.texts("main")[0], "the coordinator sees another account's usage")
    b.go("/usage?from=2025-02-30")
    b.wait_for("main", "No such period")
    for user in (None, USER):
        shown = check_same_as_sreport(c, user, second(2025, 3, 1), int(time.time()))
        check(shown["speech", USER, "gres/gpu"] > 0, "the job that Muster ran is missing: %s", shown)

    check_fault_routes(c)
    check_job_page(b, c)
    b.go("/shares")
    b.wait_for("#shares", "speech", USER)
    b.click("#log-out")
    log_in(b, c)
    b.go("/faults")
    b.wait_for("#suspects", "n2", "24 of 24")
    b.go("/attention?period=hour")
    b.wait_for("#attention", "Node n2 is suspect")
    check_layout(b, "suspects")
    equal(b.console_errors(), [], "errors in the browser's console")


def check_free_gpus(c, client):
    """The demo's nodes have 8 GPUs. Those of a drained node are not free."""
    local.stop(c.c, "sim")  # No job ends between the two readings.
    c.run("scancel", "-t", "PD", "-p", "gpu").ok()
    used = {line.split()[0]: int(line.split()[1].split(":")[2].partition("(")[0])
            for line in c.run("sinfo", "-hN", "-O", "NodeList,GresUsed:80").ok().out.splitlines()}
    drained = min(used, key=used.get)
    c.run("scontrol", "update", "nodename=" + drained, "state=drain", "reason=test").ok()
    expected = {name: 0 if name == drained else 8 - count for name, count in used.items()}
    reply = client.get(MUSTER + "nodes?partitions").ok()
    equal({node["name"]: node["gpus_free"] for node in reply["nodes"]}, expected, "free GPUs by node")
    equal(reply["partitions"], [{"name": "gpu", "gpus": 96, "gpus_free": sum(expected.values()), "most_gpus_free": max(expected.values())}],
          "free GPUs by partition")
    equal(client.get(MUSTER + "nodes?gpus_free=1").ok()["total"], sum(count > 0 for count in expected.values()), "nodes with a free GPU")


def check_folding(client, job):
    whole, folded = (client.get("%sjob/%s%s" % (MUSTER, job, query)).ok()["changes"] for query in ("", "?fold"))
    unfolded = [(row["state"], row["detail"]) for row in folded for _ in range(row["count"])]
    equal(unfolded, [(row["state"], row["detail"]) for row in whole], "the folded changes, repeated")
    check(len(folded) < len(whole), "nothing is folded of %s", whole)


def check_suspicion(b, c):
    """It is shown beside a job that failed on the GPU and on the node, and no longer needs attention once the GPU is drained."""
    suspect, = json.loads(c.run("muster", "suspects", "--json").ok().out)["suspects"]
    text = "GPU %d of node %s is suspect" % (suspect["gpus"][0], suspect["node"])
    earliest = c.run("sacct", "-naX", "-S", "now-7days", "-E", "now", "-s", "FAILED", "-N", suspect["node"],
                     "-o", "jobidraw").ok().out.split()[0]
    for address in ("job/" + earliest, "node/" + suspect["node"]):
        b.go("/" + address)
        b.wait_for("h1", address.partition("/")[2])
        b.wait_for(".suspicion", text, "gpus=%d" % suspect["gpus"][0])
    b.click(".suspicion button")
    b.click("dialog .primary")
    b.wait_for(".suspicion", "It is drained")
    b.go("/attention")
    b.wait_for("#suspects", suspect["node"])
    check(text not in b.wait_for("#attention", "is drained: suspect")[0], "a drained GPU is still listed as a suspect")
    b.click("[data-action=Resume][data-gpus]")
    b.wait_for("dialog", "GPU %d is still suspect" % suspect["gpus"][0])
    b.click("dialog .primary")
    b.wait_for("#attention", text)


@test(sizes="full", build="plain", seconds=600, prolog=False)
def test_page_every_view(t):
    """On the generated week, every view fits a phone, and has its answer on the first screen."""
    c = t.cluster(controllers=1, nodes=0, web=True, name="demo", start=False)
    local.up_demo(c.c)
    client = rest.Client(local.web_url(c.c), rest.token_of(c))
    job = c.run("squeue", "-h", "-tPD", "-S", "i", "-o", "%A").ok().out.split()[0]
    check_folding(client, job)
    b = open_browser(t, c, "/jobs")
    for address, answer, text in (("queue", "#jobs .badge", "RUNNING"), ("job/" + job, ".card p strong", job), ("nodes", ".gpu-map a", ""),
                                  ("usage", ".tiles strong", ""), ("shares", "#quotas td", "language"),
                                  ("attention", "#attention .badge", "fault"),
                                  ("audit", "#acts .wide strong, #acts .wide a", ""),
                                  ("timeline", ".tiles strong", ""), ("node/gpu01", "h1 .badge", ""),
                                  ("whatif?period=day&add_nodes=new[1-6]&run=1", "#result .notice", "Effect: the mean wait falls")):
        title = b.driver.title
        b.go("/" + address)
        wait_until("the view " + address, 60, lambda: b.driver.title != title)
        b.wait_for(answer, text)
        check_layout(b, "demo-" + address.replace("/", "?").partition("?")[0])
        check_on_phone(b, answer)
    b.go("/job/" + job)
    b.wait_for("main", " times, until ")
    check_suspicion(b, c)
    b.go("/nodes")
    b.wait_for("#reservations", "driver-update")
    equal(b.console_errors(), [], "errors in the browser's console")
    check_free_gpus(c, client)


@test(sizes="ci full", build="plain", prolog=False)
def test_page_usage_of_reservations(t):
    """Idle reserved time is allocated, unless it is for maintenance. That holds also for a user who cannot see reservations."""
    c = t.cluster(controllers=1, nodes=3, cpus=2, web=True, settings={"PrivateData": "reservations"})
    c.run("sacctmgr", "-i", "add", "user", USER, "account=root").ok()
    for words in ("nodes=n1 flags=MAINT users=" + USER, "nodes=n2 users=" + USER, "nodes=n3 users=daemon"):
        c.run("scontrol", "create", "reservation", "starttime=now", "duration=60", *words.split()).ok()
    start = int(time.time()) + 1
    wait_until("two reserved seconds", 30, lambda: time.time() > start + 3)
    c.run("scontrol", "update", "nodename=n1", "comment=later").ok()
    for user, nodes in ((USER, 1), (None, 2)):  # Nobody is charged for n3, so only the cluster's total has it.
        usage = rest.Client(local.web_url(c.c), rest.token_of(c, user)).get(MUSTER + "usage?from=%d&to=%d" % (start, start + 2)).ok()
        equal([usage[name]["cpu_sec"] for name in ("allocated", "maintenance", "charged")], [4 * nodes, 4, 8], "CPU seconds for %s" % user)
    report = c.run("sreport", "-nP", "-t", "seconds", "cluster", "utilization", "start=uts%d" % start, "end=uts%d" % (start + 2),
                   "format=Allocated").ok().out
    equal(report.strip(), "8", "what sreport counts as allocated")
