"""axe-core's checks of the web page and of the manual's site, light and dark, wide and narrow."""
import functools
import http.server
import pathlib
import subprocess
import threading

from browser import PHONE_WIDTH, Browser, npm_modules
from harness import TOP, equal, local, test, wait_until
from test_page_usage import open_browser

AXE = "axe-core@4.14.1"
CHECK = """return axe.run({resultTypes: ["violations"]}).then(({violations}) => violations
               .filter(({impact}) => impact === "serious" || impact === "critical")
               .map(({id, nodes}) => `${id}: ${nodes[0].html.slice(0, 200)}: ${nodes[0].failureSummary}`))"""


def serious_faults(b, name, themes):
    if not b.script("return 'axe' in window"):
        b.script(pathlib.Path(npm_modules(AXE), "axe-core/axe.min.js").read_text())
    faults = []
    for theme in themes:
        for width in (1280, PHONE_WIDTH):
            b.script("document.documentElement.dataset.theme = arguments[0]", theme)
            b.resize(width, 900)
            faults += ["%s, %s, %d: %s" % (name, theme, width, fault) for fault in b.script(CHECK)]
    return faults


@test(sizes="full", build="plain", seconds=900, prolog=False, host="network")
def test_page_accessibility(t):
    c = t.cluster(controllers=1, nodes=0, web=True, name="demo", start=False)
    local.up_demo(c.c)
    for line in ("add user root account=language", "modify account language set GrpTRESMins=gres/gpu=600000"):
        c.run("sacctmgr", "-i", *line.split()).ok()
    c.sbatch("-A", "language", "-a", "1-9%2", "-t", 60, "--wrap", "true")
    pending = c.run("squeue", "-h", "-tPD", "-S", "i", "-o", "%A").ok().out.split()[0]
    failed = c.run("muster", "suspects").ok().out.split("EXAMPLE JOBS\n")[1].split()[7].split(",")[0]
    b = open_browser(t, c, "/queue")
    faults = []
    for address, selector in (("jobs", "#allowances .card"), ("queue", "#jobs .badge"), ("job/" + pending, "#obstacles"),
                              ("job/" + failed, ".suspicion"), ("nodes", "#map .suspect"), ("node/gpu11", ".suspicion"),
                              ("attention", "#faults .tiles"), ("search/final", "#results td"), ("usage", ".tiles"), ("shares", "#quotas"),
                              ("audit", "#acts td"), ("timeline", ".tiles"), ("event", "main h1"),
                              ("whatif?period=day&add_nodes=new[1-6]&run=1", "#result .notice")):
        title = b.driver.title
        b.go("/" + address)
        wait_until("the view " + address, 60, lambda: b.driver.title != title)
        b.wait_for(selector)
        faults += serious_faults(b, address, ("light", "dark"))
    b.click("#log-out")
    b.wait_for("h1", "Log in")
    equal(faults + serious_faults(b, "login", ("light", "dark")), [], "serious faults")


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *words):
        pass


@test(sizes="full", build="plain", seconds=600, prolog=False, host="network")
def test_manual_accessibility(t):
    build = pathlib.Path(t.dir, "build")
    (build / "cli").mkdir(parents=True)
    (build / "cli/muster").symlink_to(local.find_program(pathlib.Path(local.find_build()), "muster"))
    subprocess.run([TOP + "/deploy/build-site", build], check=True, capture_output=True)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(QuietFiles, directory=build / "site"))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    t.after.append(server.shutdown)
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    faults = []
    for page in ("index", "tutorial", "web", "man/muster.1", "man/muster-web.8"):
        b.driver.get("http://127.0.0.1:%d/%s.html" % (server.server_port, page))
        b.screenshot("manual-" + page.replace("/", "-"))
        faults += serious_faults(b, page, ("light",))
    b.resize(1280, 900)
    b.click(".dropdown-toggle")
    equal(faults + serious_faults(b, "the open menu", ("light",)), [], "serious faults")
