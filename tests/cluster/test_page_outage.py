"""The page while controllers and nodes are down: it claims no health, keeps the login, and comes back by itself."""
import contextlib
import time

import inject
from harness import USER, check, equal, test, wait_until
from test_page import check_layout, wait_for_state
from test_page_usage import open_browser

# Gives the texts of the visible elements that have one of the two greens of style.css.
GREEN = """const greens = ["rgb(23, 117, 63)", "rgb(95, 208, 141)"];
           return [...document.querySelectorAll("body *")].filter((e) => e.checkVisibility() && !e.closest(".gpu-map, .swatch")
               && greens.some((green) => [getComputedStyle(e).color, getComputedStyle(e).backgroundColor].includes(green)))
               .map((e) => e.outerHTML.slice(0, 80))"""
IS_ON_SCREEN = """scrollTo(0, document.body.scrollHeight);
                  const box = document.querySelector("#status").getBoundingClientRect();
                  return box.top >= 0 && box.bottom <= innerHeight + 1"""
HEALTH_CLAIMS = ("All controllers are up", "Nothing that you may see needs attention")


def wait_for_status(b, pattern):
    """Unlike wait_for, this does not wait for the view to load."""
    def shown():
        text = "".join(b.texts("#status"))
        if pattern not in text:
            raise ValueError("the status is %r" % text)
        return text
    return wait_until("the status " + pattern, 60, shown)


def open_view(b, view):
    title = b.driver.title
    b.go("/" + view)
    wait_until("the view " + view, 60, lambda: b.driver.title != title)


def check_no_claim(b, view):
    text = b.texts("body")[0]
    equal([claim for claim in HEALTH_CLAIMS if claim in text], [], "claims of health in " + view)


def check_degraded(b, views, name):
    """The cluster works without the controller NAME, so every view loads."""
    wait_for_status(b, name + " down")
    for view in views:
        open_view(b, view)
        b.wait_for("main h1")
        wait_for_status(b, name + " down")
        check_no_claim(b, view)


def check_unconfirmed(b, views):
    """The first of VIEWS was loaded before the outage."""
    wait_for_status(b, "Not confirmed")
    for width in (390, 1280):
        b.resize(width, 400)
        check(b.script(IS_ON_SCREEN), "the warning scrolls away at a width of %d", width)
    check_layout(b, "outage")
    for view in views:
        if view != views[0]:
            open_view(b, view)
        check("Not confirmed" in b.texts("#status")[0], "%s claims to be current", view)
        equal(b.script(GREEN), [], "what is green in " + view)
        check_no_claim(b, view)


def check_without_quorum(b, job):
    """The remaining controller shows what it knows, but gives out no script."""
    open_view(b, "job/%d" % job)
    b.wait_for("main", "RUNNING", "The script is not available")
    check("Not confirmed" in b.texts("#status")[0], "the job claims to be current")


@contextlib.contextmanager
def killed(c, *names):
    for name in names:
        c.kill(name)
    yield
    for name in names:
        c.start(name)


def check_recovery(t, b, c, what):
    c.leader(60)
    began = time.monotonic()
    wait_until("the page to be live", 60, lambda: b.texts("#status") == ["Live"] or "Live, " in "".join(b.texts("#status")))
    t.say("%s: live %.1f s after there was a leader", what, time.monotonic() - began)
    wait_until("all controllers", 60, lambda: b.texts("#status") == ["Live"])


def check_dead_node(b, c, job):
    """Its state is still MIXED or ALLOCATED, with the flag NOT_RESPONDING."""
    c.kill("n1")
    for view, selector in (("node/n1", "h1 .badge.bad"), ("nodes", "td .badge.bad"), ("search/n", "td .badge.bad")):
        open_view(b, view)
        b.wait_for(selector, "NOT_RESPONDING")
    open_view(b, "timeline")
    b.wait_for(".tiles", "Nodes down or drained\n1")
    open_view(b, "attention")
    b.wait_for("#attention", "Node n1 is")
    c.start("n1")
    c.run("scancel", job).ok()


@test(sizes="ci full", build="plain", seconds=400, prolog=False)
def test_page_outage(t):
    c = t.cluster(controllers=3, nodes=2, web=True, settings={"SlurmdTimeout": "60", "MusterHeartbeat": "2"})
    array = c.sbatch("-a", "1-2", "--mem=10", "--wrap", "true", user=USER)
    job = c.sbatch("-w", "n1", "--mem=10", "--wrap", "sleep 600", user=USER)
    wait_for_state(c, job, "RUNNING")
    views = ["attention", "jobs", "timeline", "queue", "job/%d" % job, "array/%d" % array, "nodes", "node/n1", "usage", "shares", "whatif",
             "audit", "event", "search/wrap"]
    b = open_browser(t, c, "/queue")
    wait_for_status(b, "Live")
    check(b.script(GREEN), "the check for green finds nothing on a healthy page")

    for what, fault in (("one down", killed), ("one hung", inject.paused)):
        leader = c.leader()
        with fault(c, leader):
            check_degraded(b, views, leader)
        check_recovery(t, b, c, what)
    for what, fault, count in (("two down", killed, 2), ("three down", killed, 3), ("three hung", inject.paused, 3)):
        open_view(b, "attention")
        b.wait_for("main", *HEALTH_CLAIMS)
        with fault(c, *c.controllers()[:count]):
            check_unconfirmed(b, views)
            if count == 2:
                check_without_quorum(b, job)
        check_recovery(t, b, c, what)
        if count == 2:
            b.wait_for("#files", "sleep 600")

    with killed(c, *c.controllers()):
        b.driver.refresh()
        b.wait_for("#waiting", "Your login is kept", "contact")
        equal(b.texts("#token"), [], "the login form in an outage")
    check_recovery(t, b, c, "a reload with three down")
    equal(b.texts("#user"), ["root"], "the user after the outage")
    check_dead_node(b, c, job)
    equal(b.console_errors(), [], "errors in the browser's console")
