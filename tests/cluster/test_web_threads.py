"""muster-web under ThreadSanitizer, while several users send requests to all routes at once."""
import concurrent.futures
import os
import pathlib
import re

import release_build
import rest
from harness import TOP, USER, check, equal, local, test
from rest import MUSTER, SLURM


def build_server(directory):
    release_build.run("meson", "setup", "--buildtype=plain", "-Db_sanitize=thread", "-Dc_args=-O0 -g1 -w -pipe", directory, TOP)
    release_build.run("ninja", "-j2", "-C", directory, "cli/web/muster-web")
    return directory


def use_all_routes(c, api, user, paths):
    stream = rest.Stream(api, MUSTER + "events")
    description = {"current_working_directory": c.home, "environment": [], "hold": True, "begin_time": 2000000000}
    for _ in range(2):
        job = str(api.post(SLURM + "job/submit", {"script": "#!/bin/sh\n", "job": description}).ok()["job_id"])
        api.post(SLURM + "job/" + job, {"comment": user, "time_limit": 5}).ok()
        api.delete(SLURM + "job/%s?signal=no%s" % (job, job)).refused(400, "no" + job)
        rest.Client(api.url, "wrong").get(SLURM + "jobs")
        for path in paths:
            reply = api.get(re.sub(r"{\w+}", "root", path.replace("{job_id}", job).replace("{node_name}", "n1")))
            check(reply.status < 500 or reply.status == 501, "%s: %s", reply.what, reply.text[-600:])
            if "meta" in reply.json:
                equal(reply.json["meta"]["client"]["user"], user, "the user in the reply to " + reply.what)
        api.delete(SLURM + "job/" + job).ok()
    next(iter(stream))
    stream.close()


@test(sizes="full", build="plain", seconds=900, prolog=False, own_cpus=1)
def test_web_threads(t):
    build = build_server(t.dir + "/build")
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    os.environ["TSAN_OPTIONS"] = "suppressions='%s/tests/cluster/tsan.supp'" % TOP
    c.c["build"] = build
    url = rest.serve(c, "--rate=10000")
    check("libtsan" in pathlib.Path("/proc/%d/maps" % local.child_of(c.c, "web")).read_text(), "muster-web runs without the sanitizer")
    routes = rest.Client(url).get("/openapi.json").ok()["paths"]
    paths = [path for path in routes if "get" in routes[path] and path.rstrip("/") != MUSTER + "events"]
    clients = [(rest.Client(url, rest.token_of(c, user)), user) for user in ("root", USER, "games")] * 3
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        list(pool.map(lambda client: use_all_routes(c, *client, paths), clients))
    c.stop("web")
    reports = re.findall(r"WARNING: ThreadSanitizer.*?SUMMARY[^\n]*", c.read(c.dir + "/log/web.err"), re.S)
    check(not reports, "%d reports:\n%s", len(reports), "\n".join(reports[:3]))
