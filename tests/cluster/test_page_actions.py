"""The page's buttons do what the user saw, once, and say what has happened. Its search finds what was asked for."""
import pathlib
import re

from harness import USER, check, equal, test, wait_until
from test_page import check_layout, wait_for_state
from test_page_day import login_link
from test_page_usage import open_browser


def button(action, job):
    return "[data-action=%s][data-job='%s']" % (action, job)


def reasons(c, job):
    return c.run("squeue", "-h", "-r", "-j", job, "-o", "%r").ok().out.split()


def submit_for_later(c, *options):
    return c.sbatch("--begin=now+1hour", "--mem=10", *options, "--wrap", "sleep 600", user=USER)


def check_double_click(b, c):
    """The second click comes when the first has turned Hold into Release."""
    job = submit_for_later(c)
    b.click(button("Hold", job))
    b.wait_for("#outcome", "Job %d is held" % job)
    b.wait_for(button("Release", job))
    b.script("document.querySelector(arguments[0]).dispatchEvent(new MouseEvent('click', {bubbles: true, detail: 2}))",
             button("Release", job))
    equal((b.texts("main.acting"), reasons(c, job)), ([], ["JobHeldUser"]), "what follows the second click")
    c.run("scancel", job).ok()


def check_hold_of_started_job(b, c):
    """The list stays as it was while the job starts."""
    job = submit_for_later(c)
    b.wait_for(button("Hold", job))
    b.script("""const real = fetch;
                const held = new Promise((resolve) => { window.release = resolve; });
                window.fetch = (url, options) => (url.includes("/queue?") ? held.then(() => real(url, options)) : real(url, options));""")
    c.run("scontrol", "update", "jobid=%d" % job, "starttime=now").ok()
    wait_for_state(c, job, "RUNNING")
    b.click(button("Hold", job))
    wait_until("the result", 60, lambda: "Job %d is no longer pending" % job in "".join(b.texts("#outcome")))
    b.script("release()")
    check(c.run("squeue", "-h", "-j", job, "-o", "%Q").ok().out.strip() != "0", "the running job has got a hold")
    c.run("scancel", job).ok()
    b.click("#outcome button")


def check_heterogeneous_job(b, c):
    job = c.sbatch("--begin=now+1hour", "-n1", "--mem=10", ":", "-n1", "--mem=10", "--wrap", "true", user=USER)
    b.click(button("Cancel", job))
    b.wait_for("dialog", "Cancel heterogeneous job %d?" % job)
    b.click("dialog .primary")
    b.wait_for("#outcome", "is cancelled")
    equal(c.run("squeue", "-h", "-t", "PD").ok().out, "", "the pending jobs")


def check_one_task(b, c):
    array = submit_for_later(c, "-a", "1-4")
    b.go("/job/%d_1" % array)
    b.click(button("Hold", "%d_1" % array))
    b.wait_for("#outcome", "is held")
    equal(sorted(reasons(c, array)), ["BeginTime"] * 3 + ["JobHeldUser"], "the tasks after the hold of one")
    b.go("/jobs")
    b.wait_for("#active", "3 pending, 1 held", "BeginTime", "Next starts in", "Hold array", "Release array")
    check_layout(b, "partly-held")
    c.run("scancel", array).ok()


def check_rerun(b, c):
    array = c.sbatch("-J", "sweep", "-a", "1-6", "--mem=10", "--wrap", '[ $SLURM_ARRAY_TASK_ID != 2 ] || [ -e fixed ]', user=USER)
    summary = c.sbatch("-d", "afterok:%d" % array, "--mem=10", "--wrap", "true", user=USER)
    b.type("#search", str(array), b.keys.ENTER)
    b.wait_for("main", "Array %d" % array, "1 failed: 2", "6 of 6 tasks ended")
    equal(b.texts("#ended tbody td:first-child")[0], "%d_2" % array, "the first task")
    check_layout(b, "failed-array")
    b.click("#ended a[href$='/%d_6']" % array)
    b.wait_for("h1", "Job %d_6" % array, "COMPLETED")
    b.click("#array")
    pathlib.Path(c.home, "fixed").touch()
    b.click(button("Rerun", array))
    b.click("dialog .primary")
    again = re.search(r"again as array (\d+)", b.wait_for("#outcome", "Job %d now waits" % summary)[0])[1]
    b.wait_for("#rerun", "array " + again)
    b.screenshot("rerun")
    equal(b.texts("[data-action]"), [], "the buttons after the rerun")
    equal(c.wait_ended(summary)[summary][0], "COMPLETED", "the dependent job")


def check_search(b, c):
    def search(text, *parts):
        b.type("#search", text, b.keys.ENTER)
        return b.wait_for("main", *parts)[0]
    submit_for_later(c, "-J", "70707")
    submit_for_later(c, "-J", "run-70707-long")
    check("long" not in search("70707", "Search for 70707", "In the queue"), "a number matches a part of a name")
    later = submit_for_later(c, "-J", "70707")
    b.type("#search", "70707", b.keys.ENTER)
    equal(len(b.wait_for("#results tbody tr")), 2, "the jobs that the same search finds at once")
    named = submit_for_later(c, "-J", str(later))
    search(str(later), "Job %d" % later)
    b.click("#search-names")
    b.wait_for("#results", str(named))


def check_focus(b, c):
    """A new job moves the focused button down by one row."""
    b.go("/jobs")
    job = submit_for_later(c)
    b.wait_for(button("Cancel", job))
    b.script("document.querySelector(arguments[0]).focus()", button("Cancel", job))
    b.wait_for(button("Cancel", submit_for_later(c)))
    equal(b.script("return document.activeElement.getAttribute('aria-label')"), "Cancel job %d" % job, "what has the focus")


def check_used_link(b, c):
    link = login_link(c, user="games")
    b.driver.get(link)
    b.click("dialog .primary")
    b.wait_for("#user", "games")
    b.driver.get(login_link(c))
    b.click("dialog .primary")
    b.wait_for("#user", USER)
    b.driver.get(link)
    b.click("dialog .primary")
    b.wait_for("#outcome", "has been used", "still logged in as " + USER)


@test(sizes="ci full", build="plain", seconds=400, prolog=False)
def test_page_actions(t):
    c = t.cluster(controllers=1, nodes=2, web=True)
    b = open_browser(t, c, "/jobs", USER)
    for step in (check_double_click, check_hold_of_started_job, check_heterogeneous_job, check_one_task, check_rerun, check_search,
                 check_focus, check_used_link):
        step(b, c)
    equal(b.console_errors(), [], "errors in the browser's console")
    c.run("scancel", "-u", USER).ok()
