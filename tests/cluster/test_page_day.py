"""A day on the web page: logging in, following a job's output across a requeue, idle GPUs, and draining a node."""
import pathlib
import subprocess

import rest
from browser import Browser, npm_modules
from harness import TOP, USER, check, equal, local, test, wait_until
from test_gpu_usage import use
from test_gpus import cluster, shown
from test_page import MARKUP, check_layout

SETTINGS = {"AuthAltTypes": "auth/jwt", "AuthInfo": "cred_expire=1"}
PROVIDER = "oidc-provider@8.8.1"
# The job prints each file that the test puts there for its run.
SCRIPT = """#!/bin/sh
run=$((${SLURM_RESTART_COUNT:-0} + 1))
echo "run $run begins"
echo "a warning in run $run" >&2
until [ -e end.$run ]; do
    if [ -e say.$run ]; then mv say.$run said; cat said; fi
    sleep 0.2
done
exit 3
"""
# What a program prints, in pieces, and how that must read.
TEXTS = [
    ([b"10%\r50%\r", b"100%\r\nnext"], "100%\nnext"),
    ([b"a long line\r\x1b[Kshort"], "short"),
    ([b"outer 0\ninner 0\x1b[A\router 1\n\rinner 9"], "outer 1\ninner 9"),
    ([b"\x1b[1;3", b"1mred\x1b[0m \x1b]0;title\x07\x1b]8;;http://x\x1b", b"\\link\x1b(B"], "red link"),
    ([b"caf\xc3", b"\xa9 \xff\x00 \xe2\x80\xaeevil"], "caf\u00e9 \ufffd\ufffd \ufffdevil"),
    ([b"ab\bc\tx\x07"], "ac\tx"),
    ([b"".join(b"%d\n" % n for n in range(200)), b"end"], "".join("%d\n" % n for n in range(200)) + "end"),
]


def login_link(c, *words, user=USER):
    return c.run("muster", "web", *words, user=user, env={"MUSTER_WEB_URL": local.web_url(c.c)}).ok().out.strip()


def say(c, run, content):
    file = pathlib.Path(c.home, "next")
    file.write_bytes(content)
    file.rename(file.with_name("say.%d" % run))
    wait_until("the job to take the text", 60, lambda: not file.with_name("say.%d" % run).exists())


def follow_across_requeue(b, c, *options):
    """Gives the job, which is in its second run."""
    job = c.sbatch("-J", "train", "-t", 90, "-o", "out", "-e", "err", *options, c.script(SCRIPT), user=USER)
    b.wait_for("#active", "train", "RUNNING")
    b.click("#active td a")
    b.wait_for("#log", "run 1 begins")
    b.wait_for("main", "Ends by", "at its time limit", "following")
    say(c, 1, b"epoch 1:  0%\repoch 1: 50%\repoch 1: 100%\n\x1b[31m" + MARKUP.encode() + b"\x1b[0m \xff\n")
    first_run = "run 1 begins\nepoch 1: 100%\n" + MARKUP + " \ufffd"
    b.wait_for("#log", first_run)
    c.run("scontrol", "requeue", job).ok()
    text = b.wait_for("#log", first_run, "Run 2", "run 2 begins")[0]
    check(text.index("Run 2") < text.index("run 2 begins") and text.count("begins") == 2, "the log across the requeue: %r", text)
    return job


def drain_and_resume(b, c):
    b.go("/node/n2")
    b.click("[data-action=Drain]")
    b.type("dialog input", 'fan "3" ' + MARKUP)
    check_layout(b, "drain")
    b.click("dialog .primary")
    b.wait_for("main", "DRAIN", MARKUP)
    equal(c.run("sinfo", "-hn", "n2", "-o", "%t|%E|%u").ok().out, 'drain|fan "3" %s|%s\n' % (MARKUP, USER), "the drained node")
    b.go("/nodes")
    b.wait_for("[data-node=n2]", "Resume")
    check_layout(b, "nodes-admin")
    b.click("[data-action=Resume][data-node=n2]")
    b.click("dialog .primary")
    b.wait_for("[data-node=n2]", "Drain")
    equal(shown(c, "node", "n2")["State"], "IDLE", "the resumed node")


def make_administrator(b, c):
    for line in ("add account staff", "add user %s account=staff" % USER, "modify user %s set AdminLevel=Admin" % USER):
        c.run("sacctmgr", "-i", *line.split())
    b.driver.refresh()
    b.wait_for("header", "Audit")


def in_new_tab(b, url):
    b.driver.switch_to.new_window("tab")
    b.driver.get(url)


def check_texts(b):
    read = b.script("""return import("./output/screen.js").then(({Screen}) => arguments[0].map((pieces) => {
                           const screen = new Screen();
                           return pieces.map((piece) => screen.write(Uint8Array.from(piece))).join("") + screen.openText;
                       }))""", [[list(piece) for piece in pieces] for pieces, _ in TEXTS])
    equal(read, [text for _, text in TEXTS], "how output reads")


def check_long_output(b, c):
    say(c, 2, b"".join(b"step %06d loss 0.123456\n" % n for n in range(20000)))
    b.wait_for("#log", "step 019999", "not shown")
    check(b.script("return log.scrollHeight - log.scrollTop - log.clientHeight < 24"), "the log is not scrolled to its end")
    b.click("#more-output")
    b.wait_for("#log", "run 2 begins\nstep 000000", "step 019999")
    equal(b.script("return log.textContent.split('\\n').length"), 20002, "the lines of the whole file")
    b.click("#stream-2")
    equal(b.wait_for("#log", "a warning in run 2"), ["a warning in run 2"], "the error file")
    c.script("", "end.2")
    b.wait_for("h1", "FAILED")
    b.driver.refresh()
    b.wait_for("#log", "step 019999")
    check_layout(b, "ended-output")


def check_page_before_why(b, job):
    b.go("/jobs")
    b.wait_for("#active", "train")
    b.script("""const real = fetch;
                const held = new Promise((resolve) => { window.release = resolve; });
                window.fetch = (url, options) => (url.includes("/why/") ? held.then(() => real(url, options)) : real(url, options));""")
    b.go("/job/%d" % job)
    b.wait_for("main", "Summary", "run 2 begins", "Changes of state")
    equal(b.texts("#runs"), [], "the explanation while it is held back")
    b.script("release()")
    b.wait_for("#runs", "Run 1", "Run 2")


def decline_link_of_other_user(b, c):
    for link in (login_link(c, user="games"), local.web_url(c.c) + "/#token=" + rest.token_of(c, "games")):
        in_new_tab(b, link)
        b.wait_for("dialog", "You are logged in as " + USER, "this link is for games")
        b.click("dialog button")
        b.wait_for("#user", USER)


def check_logins(b, c, url, link):
    first = b.driver.current_window_handle
    in_new_tab(b, url + "/#/queue")
    b.wait_for("#user", USER)
    b.click("#log-out")
    b.wait_for("h1", "Log in")
    b.driver.switch_to.window(first)
    b.wait_for("h1", "Log in")
    b.driver.get(link)
    b.wait_for("[role=alert]", "has been used")
    check_layout_of_login(b)
    b.type("#token", rest.token_of(c, USER), b.keys.ENTER)
    b.wait_for("#user", USER)
    b.script("""const post = BroadcastChannel.prototype.postMessage;
                BroadcastChannel.prototype.postMessage = function (data) { setTimeout(() => post.call(this, data), 1000); };""")
    in_new_tab(b, url)  # The first tab answers late, as a busy one would.
    b.wait_for("#user", USER)
    equal(b.script("return [Object.keys(localStorage), document.cookie]"), [[], ""], "what is stored of a pasted token")
    b.click("#log-out")
    b.wait_for("h1", "Log in")
    b.driver.get(login_link(c, "--lifespan=1"))
    b.wait_for("[role=alert]", "Your login has expired")
    b.driver.switch_to.window(first)  # Only one tab finds the expired token, but all must name the cause.
    b.driver.refresh()
    b.wait_for("[role=alert]", "Your login has expired")


def check_layout_of_login(b, name="login"):
    equal([width for width in (390, 1280) if not b.fits_width(width, name)], [], "widths at which the login overflows")


@test(sizes="ci full", seconds=400, prolog=False)
def test_page_day(t):
    c = t.cluster(controllers=1, nodes=2, web=True, settings=SETTINGS)
    url = local.web_url(c.c)
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    link = login_link(c)
    b.driver.get(link)
    b.wait_for("h1", "My jobs")
    equal((b.texts("#user"), b.driver.current_url), ([USER], url + "/#/jobs"), "where the link leads")
    check_texts(b)
    job = follow_across_requeue(b, c, "-w", "n1", "--open-mode=truncate")
    check_layout(b, "running-output")
    check_page_before_why(b, job)
    check_long_output(b, c)
    array = c.sbatch("-H", "-a", "1-5", "--wrap", "true", user=USER)
    b.go("/job/%d_3" % array)
    b.wait_for("#obstacles", "JobHeldUser")
    c.run("scancel", array).ok()
    b.go("/nodes")
    b.wait_for("main", "n2")
    equal(b.texts("[data-node]"), [], "a user's actions on nodes")
    make_administrator(b, c)
    drain_and_resume(b, c)
    decline_link_of_other_user(b, c)
    check_logins(b, c, url, link)
    equal(b.console_errors(), [], "errors in the browser's console")


@test(sizes="ci full", seconds=400, prolog=False)
def test_page_idle_gpus(t):
    """A borrowing job keeps one of its two GPUs busy. The other counts as idle after a minute."""
    c = cluster(t, nvml=2, nodes=1, web=True, settings=SETTINGS)
    for line in ("add account vision QuotaTRES=gres/gpu=1", "add account speech QuotaTRES=gres/gpu=1", "add user %s account=vision" % USER):
        c.run("sacctmgr", "-i", *line.split()).ok()
    use(c, "n1", 80)
    job = c.sbatch("-J", "train", "-A", "vision", "-t", 90, "--gpus=2", "--wrap", "echo training; sleep 600", user=USER)
    client = rest.Client(local.web_url(c.c), rest.token_of(c, USER))

    def current():
        return client.get(rest.MUSTER + "queue").ok()["jobs"][0].get("gpu_use")
    equal(wait_until("measured GPUs", 60, current), {"measured": 2, "percent": 40, "idle": 0, "idle_sec": 0}, "the use at first")
    check(wait_until("an idle GPU", 180, lambda: current()["idle_sec"], 1) >= 60, "the GPU is idle too early")
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    b.driver.get(login_link(c, job))
    b.wait_for("main", "1 of its 2 GPUs has been idle for ", "It is borrowing", "at its time limit", "training")
    check_layout(b, "idle-job")
    for view in ("jobs", "queue", "nodes", "node/n1"):
        b.go("/" + view)
        b.wait_for("td .gpu-use", "40% 1 idle")
        check_layout(b, "idle-" + view.replace("/", "-"))
    for view, selector, text in (("nodes?color=use", "#map .legend", "25 to 74%"), ("attention", "#attention", "has left 1 GPU idle")):
        b.go("/" + view)
        b.wait_for(selector, text)
    busy = c.sbatch("-A", "vision", "--mem=10", "--wrap", "sleep 600", user=USER)
    for order, expected in (("-idle", [(job, 1), (busy, 0)]), ("idle", [(busy, 0), (job, 1)])):
        rows = client.get(rest.MUSTER + "queue?sort=" + order).ok()["jobs"]
        equal([(row["job_id"], row["gpus_idle"]) for row in rows], expected, "the queue by " + order)
    by_time = client.get(rest.MUSTER + "queue?sort=idle_time&limit=1").ok()
    equal(([row["job_id"] for row in by_time["jobs"]], by_time["idle_jobs"]), ([busy], 1), "the job that is idle least, and the idle jobs")
    b.go("/queue?sort=-idle")
    use(c, "n1", 0)
    b.wait_for("td .gpu-use", "0% 1 idle")
    b.go("/nodes?color=use")
    b.wait_for("#map .legend", "Idle")
    equal(b.console_errors(), [], "errors in the browser's console")
    c.run("scancel", job, busy).ok()


def start_provider(t, redirect_uri):
    """Gives its issuer, and the file with what it has printed."""
    port, log = local.free_ports(1)[0], pathlib.Path(t.dir, "provider.log")
    with log.open("w") as out:
        words = ["node", TOP + "/tests/cluster/oidc_provider.mjs", npm_modules(PROVIDER), str(port), redirect_uri, "12"]
        child = subprocess.Popen(words, stdout=out, stderr=out, stdin=subprocess.DEVNULL)
    t.after.append(lambda: (child.kill(), child.wait()))
    wait_until("the provider", 60, lambda: "listening" in log.read_text())
    return "http://127.0.0.1:%d" % port, log


def log_in_at_provider(b, user):
    b.click("#provider")
    b.type("[name=login]", user)
    b.type("[name=password]", "any", b.keys.ENTER)
    b.click("[value=consent] ~ button")


@test(sizes="full", seconds=400, prolog=False, host="network")
def test_page_provider(t):
    """The provider's tokens last 12 s, so the page must renew them."""
    port = local.free_ports(1)[0]
    url = "http://127.0.0.1:%d" % port
    issuer, log = start_provider(t, url + "/")
    local.write(t.dir + "/jwks.json", rest.Client(issuer).get("/jwks").text, 0o644)
    parameters = "jwks=%s/jwks.json,jwks_audience=muster,jwks_issuer=%s,userclaimfield=preferred_username" % (t.dir, issuer)
    c = t.cluster(controllers=1, nodes=2, settings={**SETTINGS, "AuthAltParameters": parameters})
    rest.serve(c, "-v", "--oidc-issuer=" + issuer, "--oidc-client=muster", "127.0.0.1:%d" % port)
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    b.driver.get(url + "/?code=planted&state=guessed")
    b.wait_for("[role=alert]", "not begun in this tab")
    b.go("/jobs?search=train")
    b.click("#provider")
    b.click("a[href$=abort]")
    b.wait_for("[role=alert]", "The identity provider refuses")
    check_layout_of_login(b, "login-provider")
    log_in_at_provider(b, USER)
    b.wait_for("#user", USER)
    equal(b.driver.current_url, url + "/#/jobs?search=train", "the address after the login")

    in_new_tab(b, url)
    job = follow_across_requeue(b, c, "-w", "n1")
    make_administrator(b, c)
    drain_and_resume(b, c)
    wait_until("two renewals", 120, lambda: log.read_text().count("granted refresh_token") >= 2)
    b.go("/job/%d" % job)
    b.wait_for("#log", "run 1 begins", "run 2 begins")
    b.click("#log-out")
    b.wait_for("h1", "Log in")
    check("revoked" in log.read_text() and "refused" not in log.read_text(), "the provider's log: %s", log.read_text())
    check("eyJ" not in c.read(c.dir + "/log/web.err") and "code=" not in c.read(c.dir + "/log/web.err"), "muster-web logs a secret")
    log_in_at_provider(b, "root")  # It asks for the password again.
    b.wait_for("[role=alert]", "not accepted", "root")
    c.run("scancel", job).ok()
