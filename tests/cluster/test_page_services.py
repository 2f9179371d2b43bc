"""A service that is down, on the web page."""
from browser import Browser
from harness import USER, check, equal, local, test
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
