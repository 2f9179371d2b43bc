"""An ordinary user's jobs on the web page, behind a proxy that passes an identity provider's token."""
import http.server
import json
import pathlib
import threading
import time

import jwt_signer as jwt
import rest
from browser import Browser
from harness import USER, check, equal, local, test, wait_until
from openapi_check import Document
from rest import MUSTER, SLURM
from test_gpu_usage import stored, use
from test_gpus import cluster, shown
from test_page import MARKUP, check_layout
from test_resume import ENABLED, SCRIPT, break_gpu, wait_for_run


class Proxy(http.server.BaseHTTPRequestHandler):
    """Adds the token to every request, as for a user who is logged in. /blank is an empty page."""

    def forward(self):
        status, headers, data = 200, [("Content-Type", "text/html")], b"<p>blank"
        if self.path != "/blank":
            body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
            sent = {**self.headers, "Authorization": "Bearer " + self.server.token}
            connection, response = self.server.upstream.open(self.command, self.path, body, sent)
            status, headers, data = response.status, response.getheaders(), response.read()
            connection.close()
        self.server.seen.append((self.command, status))
        self.send_response_only(status)
        for name, value in headers:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_DELETE = do_OPTIONS = forward


def start_proxy(t, url, token):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
    server.upstream, server.token, server.seen = rest.Client(url), token, []
    server.url = "http://127.0.0.1:%d" % server.server_port
    threading.Thread(target=server.serve_forever, daemon=True).start()
    t.after.append(server.shutdown)
    return server


def fail_twice(c):
    """The job's first run loses a GPU, and its second exits with an error."""
    use(c, "n1", 80)
    job = c.sbatch("--requeue=expedite", "-J", "train", "--gpus=2", "-o", "out", c.script(SCRIPT + "# %s\n" % MARKUP), user=USER)
    wait_for_run(c, 1, "n1")
    wait_until("measured GPU use", 60, lambda: stored(c, job)[0]["mean_percent"] == 80)
    pathlib.Path(c.home, "fail.2.0").touch()
    break_gpu(c, "n1")
    wait_until("the end", 60, lambda: shown(c, "job", job)["JobState"] == "FAILED")
    return job


def find_failure(b, c):
    b.wait_for("#ended", "train", "FAILED", "1 restart")
    b.click("#ended td a")
    b.wait_for("#runs", "GPU 0 of node n1 failed (Xid 79", "on n2 with exit code 7")
    b.wait_for("main", "in 2 runs")
    b.wait_for("#steps", "run 2", "exit code 7", "MiB")
    b.wait_for("#files", c.home + "/out", MARKUP)
    b.click("#runs a")
    b.wait_for("#gpus", "run 1", "n1:0", "80%", "512 MiB")
    check(b.script("return document.querySelector('.gpu-chart rect[height=\"80\"]')"), "the chart has no bar of 80%%")
    equal(b.texts("[data-action]"), [], "actions on an ended job")
    check("attempt_ended" not in b.texts("main")[0], "a cause is shown by its internal name")
    check_layout(b, "failed-job")


def manage_jobs(b, c, running, array):
    def press(action, job):
        b.click("[data-action=%s][data-job='%d']" % (action, job))

    def reason_becomes(reason):
        wait_until(reason or "no task", 60, lambda: c.run("squeue", "-h", "-j", array, "-o", "%r").out.strip() == reason)

    b.go("/jobs")
    press("Cancel", running)
    b.click("dialog button")
    press("Hold", array)
    reason_becomes("JobHeldUser")
    press("Release", array)
    reason_becomes("BeginTime")
    c.run("scontrol", "update", "jobid=%d_7" % array, "comment=apart").ok()
    b.click("#active a[title='List its tasks']")
    b.click("[data-action=Cancel][data-job='%d_7']" % array)
    b.click("dialog .primary")
    b.wait_for("#ended", "%d_7" % array)
    b.go("/jobs")
    b.wait_for("main", "1 running, 99 pending, 1 ended", "1 of 99 tasks ended")
    equal(shown(c, "job", running)["JobState"], "RUNNING", "the job after Keep")
    press("Cancel", running)
    check_layout(b, "cancel")
    b.click("dialog .primary")
    b.wait_for("#ended", MARKUP)
    # The page lists a job as ended while it is still completing.
    wait_until("the job to be CANCELLED", 60, lambda: shown(c, "job", running)["JobState"] == "CANCELLED")
    press("Cancel", array)
    b.click("dialog .primary")
    reason_becomes("")


def check_limits(b, c):
    for words in ("add account lab GrpJobs=7 GrpWall=120", "modify account staff set parent=lab GrpTRES=cpu=64,mem=2G",
                  "modify user %s set MaxJobs=3 MaxSubmitJobs=9 MaxWall=60" % USER,
                  "modify qos normal set MaxTRESPerUser=node=5 MaxJobsPerUser=4"):
        c.run("sacctmgr", "-i", *words.split()).ok()
    b.go("/nodes")
    b.wait_for("#limits", "Account lab", "GrpJobs 7", "GrpWall 2 h", "GrpTRES cpu=64, mem=2 GiB", "MaxJobs 3", "MaxSubmitJobs 9",
               "MaxWall 1 h", "MaxTRESPerUser node=5", "MaxJobsPerUser 4")
    check_layout(b, "limits")


def check_other_site(b, c, proxy, other, job):
    path = "%sjob/%d" % (SLURM, job)
    b.driver.get(other.url + "/blank")
    proxy.seen.clear()
    b.script("""const body = '{"comment": "forged"}';
                return Promise.allSettled([fetch(arguments[0], {method: "POST", mode: "no-cors", body}),
                                           fetch(arguments[0], {method: "POST", headers: {"X-Muster-Page": "1"}, body})]).then(() => 0)""",
             proxy.url + path)
    equal({seen for seen in proxy.seen if seen[0] != "GET"}, {("OPTIONS", 405), ("POST", 403)}, "another origin's requests")
    for headers in ({}, {"X-Muster-Page": "1", "Sec-Fetch-Site": "cross-site"}):
        for method, target in (("DELETE", path), ("GET", SLURM + "reconfigure")):
            rest.Client(proxy.url).request(method, target, headers=headers).refused(403, "X-Muster-Page")
    equal(c.run("squeue", "-h", "-j", job, "-o", "%T %k").ok().out, "PENDING (null)\n", "the job afterwards")


@test(sizes="ci full", seconds=400)
def test_page_jobs(t):
    key, keys = t.dir + "/provider.pem", t.dir + "/jwks.json"
    local.write(keys, json.dumps({"keys": [jwt.make_rsa_key(key)]}), 0o644)
    parameters = "jwks=%s,jwks_audience=hpc,jwks_issuer=id" % keys
    c = cluster(t, nvml=2, nodes=2, settings={**ENABLED, "AuthAltTypes": "auth/jwt", "AuthAltParameters": parameters})
    url = rest.serve(c, "--sign-on=Authorization")
    claims = {"sun": USER, "aud": "hpc", "iss": "id", "iat": int(time.time()) - 7200, "exp": int(time.time()) + 3600}
    proxy = start_proxy(t, url, jwt.encode(claims, key, "RS256"))
    expired = start_proxy(t, url, jwt.encode({**claims, "exp": claims["iat"] + 1}, key, "RS256"))
    failed = fail_twice(c)
    client = rest.Client(url, proxy.token)
    Document(client).check_reply("GET", MUSTER + "run/{job_id}", client.get("%srun/%d?run=1" % (MUSTER, failed))).ok()
    client.get("%srun/%d?run=3" % (MUSTER, failed)).refused(404, "no run 3")
    running = c.sbatch("-J", MARKUP + "x" * 200, "--wrap", "sleep 600", user=USER)
    array = c.sbatch("-a", "1-99", "--begin=now+1hour", "--wrap", "true", user=USER)
    held, foreign = (c.sbatch("--begin=now+1hour", "--wrap", "true", user=user) for user in (USER, None))
    c.run("scontrol", "hold", held).ok()

    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    b.driver.get(proxy.url + "/#/jobs")
    b.wait_for("main", "1 running, 100 pending, 1 ended")
    equal(b.texts("header nav a, #log-out"), ["My jobs", "Timeline", "Queue", "Nodes", "Usage", "Fair share", "Attention"],
          "what the header offers")
    equal(b.texts("[data-job='%d']" % held), ["Cancel"], "actions on a job that an administrator holds")
    check_layout(b, "my-jobs")
    find_failure(b, c)
    for view, *parts in (("nodes", "debug", "n2", "Xid 79"), ("health", "GPU 0 of node n1 has a fault", "Xid 79"), ("queue", "101 pending"),
                         ("timeline", "Pending jobs\n101"), ("node/n1", "hardware and health"), ("usage", "GPU-hours"),
                         ("job/%d" % foreign, "BeginTime")):
        b.go("/" + view)
        b.wait_for("main", *parts)
        check_layout(b, view.partition("/")[0])
    equal(b.texts("[data-action], .script"), [], "actions and script of another user's job")
    manage_jobs(b, c, running, array)
    equal(b.console_errors(), [], "errors in the browser's console")
    for words in (("add", "account", "staff"), ("add", "user", USER, "account=staff", "AdminLevel=Operator")):
        c.run("sacctmgr", "-i", *words).ok()
    b.driver.refresh()
    b.wait_for("body", "Audit", "Release")
    check_limits(b, c)
    check_other_site(b, c, proxy, expired, held)
    b.driver.get(expired.url)
    b.wait_for("[role=alert]", "has expired")
    c.run("scancel", held, foreign).ok()
