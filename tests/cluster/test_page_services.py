"""A service that is down and a job on a node that does not respond, on the web page."""
from browser import Browser
from harness import USER, check, equal, local, test, wait_until
from test_page import log_in
from test_services import cancel, service_cluster


@test(sizes="ci full", seconds=240, prolog=False)
def test_page_services(t):
    c = service_cluster(t, controllers=1, nodes=1, web=True)
    job = c.sbatch("-Jllm", "--replicas=1", "--wrap", "exit 7", user=USER)
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    b.driver.get(local.web_url(c.c) + "/#/jobs")
    log_in(b, c, USER)
    b.wait_for("main", "llm", "Down")
    b.go("/attention")
    b.wait_for("#attention", f"Service {job} (llm) of {USER} is down.")
    b.go(f"/job/{job}")
    b.wait_for("#replicas", "The service is down")
    b.wait_for("#ended-replicas", "FAILED")
    check("purged" not in b.wait_for("main", "Changes of state")[0], "a change of the service is blamed on a purged entry")
    cancel(c, job)
    b.go("/jobs")
    b.wait_for("#ended", "llm", "CANCELLED")
    b.go(f"/job/{job}")
    b.click("#ended-replicas td a")
    b.wait_for("main", f"Service {job}", "FAILED")
    equal(b.console_errors(), [], "errors in the console")


@test(sizes="ci full", seconds=240, prolog=False)
def test_page_silent_node(t):
    c = t.cluster(controllers=1, nodes=2, web=True, settings={"KillWait": "1", "SlurmdTimeout": "120"})
    jobs = [c.sbatch("-J", "on-" + node, "-w", node, "--mem=10", "--wrap", "sleep 600", user=USER) for node in ("n1", "n2")]
    jobs.append(c.sbatch("-J", "array-on-n1", "-w", "n1", "-a1-2", "--mem=10", "--wrap", "sleep 600", user=USER))
    wait_until("the starts", 60, lambda: c.run("squeue", "-ho%T").ok().out.split() == ["RUNNING"] * 4)
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    b.driver.get(local.web_url(c.c) + "/#/jobs")
    log_in(b, c, USER)
    c.kill("n1")
    wait_until("the node's silence", 120, lambda: "*" in c.run("sinfo", "-hn", "n1", "-o%t").ok().out)
    for view in ("/queue", "/jobs"):
        b.go(view)
        rows = b.wait_for("main tr", "on-n2", "1 node not responding")
        equal(["on-n1" in row for row in rows if "not responding" in row], [True] * 2, "the marked rows of " + view)
    c.start("n1")
    c.run("scancel", *jobs).ok()
