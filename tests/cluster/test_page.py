"""The web page in headless Chromium, against a real cluster."""
import re
import time
import urllib.parse

import rest
from browser import Browser
from harness import USER, check, equal, local, test, wait_until

MARKUP = '<img src=x onerror="document.title=1"><b>x'


def moment_of(b):
    return urllib.parse.parse_qs(b.driver.current_url.partition("?")[2]).get("at", [None])[0]


def check_queue_matches_squeue(b, c):
    """Gives the jobs and their states."""
    at = moment_of(b)
    words = ["--at", at if at.startswith("@") else "uts" + at] if at else []
    expected = sorted(c.run("squeue", "-h", "-o", "%i %T", *words).ok().out.splitlines())

    def agrees():
        shown = sorted(map(" ".join, zip(b.texts("#jobs td:first-child"), b.texts("#jobs .badge"))))
        if shown != expected:
            raise ValueError("the page has %r, squeue %r" % (shown, expected))
        return b.texts("main[aria-busy=false] #jobs")
    wait_until("the queue at %s" % at, 60, agrees)
    return expected


def check_layout(b, name):
    equal([width for width in (390, 1280) if not b.fits_width(width, name)], [], "widths at which %s overflows" % name)
    equal(b.script("return document.querySelectorAll('main img, main b').length"), 0, "elements made of users' text in " + name)


def log_in(b, c, user=None):
    b.type("#token", "SLURM_JWT=" + rest.token_of(c, user), b.keys.ENTER)
    b.wait_for("#user", user or "root")


def wait_for_state(c, job, state):
    wait_until("job %d to be %s" % (job, state), 60, lambda: c.run("squeue", "-h", "-j", job, "-o", "%T").out.strip() == state)


def travel_in_time(b, c, blocker, waiter):
    """Leaves the page live."""
    both = ["%d RUNNING" % blocker, "%d PENDING" % waiter]
    second = int(time.time()) + 1
    wait_until("a whole second with both jobs", 10, lambda: time.time() > second + 1)
    c.run("scancel", blocker).ok()
    wait_for_state(c, waiter, "RUNNING")
    c.let_complete(blocker)
    equal(check_queue_matches_squeue(b, c), ["%d RUNNING" % waiter], "the live queue")
    wait_until("the slider to include that second", 30, lambda: b.script("return Number(slider.max)") > second)
    b.script("slider.value = arguments[0]; slider.dispatchEvent(new Event('input'))", second)
    equal((moment_of(b), check_queue_matches_squeue(b, c)), (str(second), both), "the moment and its queue")
    b.driver.refresh()
    equal(check_queue_matches_squeue(b, c), both, "the queue after a reload")

    def step(key):
        before = moment_of(b)
        b.type("#slider", key)
        wait_until("a step from " + before, 30, lambda: moment_of(b) != before)
        return moment_of(b), check_queue_matches_squeue(b, c)
    steps = [step("[")]
    while len(steps[-1][1]) > 1:
        steps.append(step("["))
    equal([step("]"), step("[")], steps[-2:], "a step forward and back")
    b.click("#live")
    equal((moment_of(b), check_queue_matches_squeue(b, c)), (None, ["%d RUNNING" % waiter]), "the page after Go live")


def follow_wait(b, c, blocker, waiter):
    b.type("#search", str(waiter), b.keys.ENTER)
    b.wait_for("#causes", "its team's jobs", "job %d" % blocker)
    equal(b.texts("#job-name"), [MARKUP], "a name with markup")
    b.screenshot("job")
    b.click("#decision a")
    position = re.search(r"decided in scheduling cycle \d+, (@\d+)", c.run("muster", "why", waiter, "--verbose").ok().out)[1]
    b.wait_for("main", "Event " + position, "job %d" % waiter, MARKUP)
    check_layout(b, "event")
    b.driver.back()
    b.type("#causes .blockers a", b.keys.ENTER)
    b.wait_for("h1", "Job %d" % blocker, "CANCELLED")


def use_timeline(b, c, blocker):
    """Clicks the middle of the blocker's run, in the first row."""
    started, ended = (rest.Client(local.web_url(c.c), rest.token_of(c)).get("%sjob/%d" % (rest.MUSTER, blocker)).ok()["job"][name]
                      for name in ("start_usec", "end_usec"))
    middle = round((started + ended) / 2e6)
    b.go("/timeline?nodes=n1&from=%d&to=%d" % (middle - 40, middle + 40))
    b.wait_for(".toolbar", "1 min 20 s")
    b.type("canvas", "+")
    wait_until("the zoomed period in the address", 30, lambda: "from=%d&to=%d" % (middle - 20, middle + 20) in b.driver.current_url)
    b.wait_for(".toolbar", "40 s")
    b.click("canvas")
    b.wait_for("h1", "Job %d" % blocker)


def visit_other_views(b, c):
    c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=" + MARKUP).ok()
    for address, selector, parts in (("/timeline", "main", ("n1", "n2", "Running jobs\n1")), ("/node/n2", "main", ("DRAIN", MARKUP)),
                                     ("/usage", "main", ("GPU-hours by account",)), ("/audit", "#acts", ("node n2", MARKUP)),
                                     ("/job/999", "[role=alert]", ("Not found",)), ("/queue?at=soon", "[role=alert]", ("soon",)),
                                     ("/queue?user=nobody", "#jobs", ("No job matches",)), ("/nothing", "main", ("No such page",))):
        b.go(address)
        b.wait_for(selector, *parts)
        check_layout(b, re.sub(r"\W+", "-", address[1:]))
    b.go("/whatif")
    b.type("[name=add_nodes]", "n[3-4]=n1", b.keys.ENTER)
    b.wait_for("#result", "Jobs that start sooner\n1", "Chance explains up to")
    check_layout(b, "whatif")
    c.run("scontrol", "update", "nodename=n2", "state=resume").ok()


def lose_leader(b, c):
    """Gives a job that was submitted afterwards."""
    b.go("/health")
    b.wait_for("#controllers", "All controllers are up")
    leader = c.leader()
    c.kill(leader)
    b.wait_for("#controllers", "The cluster works, without " + leader)
    b.screenshot("health")
    b.go("/queue")
    job = c.sbatch("-H", "-J", "afterwards", "--wrap", "true", user=USER)
    b.wait_for("#jobs", "afterwards")
    check_queue_matches_squeue(b, c)
    c.start(leader)
    return job


def check_as_user(b, c, own, foreign):
    b.click("#log-out")
    log_in(b, c, USER)
    equal(b.wait_for("#jobs td:first-child"), [str(own)], "the queue under PrivateData=jobs")
    for address, message in (("/job/%d" % foreign, "Not found"), ("/audit", "You may not see this")):
        b.go(address)
        b.wait_for("[role=alert]", message)


@test(sizes="ci full", seconds=400)
def test_page(t):
    c = t.cluster(web=True, settings={"PrivateData": "jobs"})
    url = local.web_url(c.c)
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    b.driver.get(url + "/#/queue")
    b.type("#token", "not a token", b.keys.ENTER)
    b.wait_for("[role=alert]", "scontrol token")
    b.screenshot("login")
    log_in(b, c)
    b.wait_for("#jobs", "The queue is empty")

    blocker = c.sbatch("-N2", "--exclusive", "-t", 10, "-J", "blocker", "--wrap", "sleep 600")
    wait_for_state(c, blocker, "RUNNING")
    b.wait_for("#jobs", "blocker")
    waiter = c.sbatch("-t", 10, "-J", MARKUP, "--wrap", "sleep 600")
    b.wait_for("#jobs", MARKUP, "Resources")
    travel_in_time(b, c, blocker, waiter)
    follow_wait(b, c, blocker, waiter)
    use_timeline(b, c, blocker)
    visit_other_views(b, c)
    own = lose_leader(b, c)
    check_as_user(b, c, own, waiter)

    b.go("token=" + rest.token_of(c))
    b.wait_for("#user", "root")
    check("token" not in b.driver.current_url, "the login link stays in the address: %s", b.driver.current_url)
    loaded = b.script("return performance.getEntriesByType('resource').map(entry => entry.name)")
    equal({name.startswith(url + "/") for name in loaded}, {True}, "whether everything came from muster-web")
    equal(b.console_errors(), [], "errors in the browser's console")
    c.run("scancel", waiter, own).ok()
    c.wait_idle()
