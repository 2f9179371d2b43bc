"""The data models from v0.0.43 on: their members, their operations, and exact replies of the earlier ones."""
import gzip
import json
import os
import re

import rest
from harness import USER, Skip, check, equal, test, wait_until
from openapi_check import Document
from test_web import FUTURE, TOKENS, job_body, number

EXACT = "SlurmctldParameters=exact_data_models"
READS = ["slurm/" + route for route in "ping diag jobs jobs/state job/{job} nodes node/{node} partitions partition/{partition} "
         "reservations reservation/{reservation} licenses shares resources/{job} conf".split()] + \
        ["slurmdb/" + route for route in "jobs job/{job} accounts associations?with_usage=true users qos wckeys clusters tres config "
         "instances diag ping account/{account} user/{user} qos/{qos} cluster/{cluster}".split()]


class Site:
    """Every reply is checked against DOCUMENTS, which maps a version to a Document, with no further members allowed."""

    def __init__(self, t, documents=None, exact=False):
        settings = {**TOKENS, "KillWait": "1", "Licenses": "matlab:2", "MaxNodeCount": "4", "AccountingStorageTRES": "gres/gpu",
                    "PrologFlags": "Alloc", **dict([EXACT.split("=")] if exact else [])}
        self.c = t.cluster(controllers=1, nodes=2, gpus=2, settings=settings)
        self.url = rest.serve(self.c, "--rate=10000")
        self.api = rest.Client(self.url, rest.token_of(self.c))
        self.user = rest.Client(self.url, rest.token_of(self.c, USER))
        self.own = Document(self.api)
        self.documents, self.problems = documents or {}, set()

    def find(self, version, method, route):
        """The document, and the path of the route in it or None."""
        document = self.documents.get(version, self.own)
        prefix, _, rest_of_route = route.partition("?")[0].partition("/")
        wanted = "/%s/v0.0.%d/%s" % (prefix, version, re.sub("{.*?}", "{}", rest_of_route))
        return document, next((path for known, path, _ in document.operations
                               if known == method and re.sub("{.*?}", "{}", path).rstrip("/") == wanted), None)

    def call(self, version, method, route, body=None, client=None, **names):
        document, path = self.find(version, method, route)
        reply = (client or self.api).request(method, "/" + route.replace("/", "/v0.0.%d/" % version, 1).format(**names), body)
        response = document.json["paths"][path][method.lower()]["responses"]["200" if reply.status == 200 else "default"]
        self.problems |= {"v0.0.%d %s %s: %s" % (version, method, route, problem)
                          for problem in document.problems(response["content"]["application/json"]["schema"], reply.json, True)}
        return reply

    def shown(self, kind, name):
        return dict(word.partition("=")[::2] for word in self.c.run("scontrol", "show", kind, name, env={"TZ": "UTC"}).ok().out.split())

    def printed(self, line, model):
        return json.loads(self.c.run(*line.split(), "--json=" + model).ok().out)

    def end(self):
        check(not self.problems, "%s", "\n".join(sorted(self.problems)[:60]))

    def fill(self):
        """Gives the names of a record of each kind."""
        c = self.c
        c.run("sacctmgr", "-i", "add", "account", "lab").ok()
        c.run("sacctmgr", "-i", "add", "user", USER, "account=lab", "wckey=red").ok()
        c.run("scontrol", "create", "reservation=later", "start=now+1day", "duration=60", "nodes=n2", "users=root",
              "flags=maint,purge_comp=5").ok()
        job = c.sbatch("-n2", "-t20", "--gres=gpu:1", "-Lmatlab", "-o", "out.%j", "--wrap", "srun -t5 true; sleep 600", user=USER)
        c.sbatch("--hold", "--array=1-3", "--wrap", "true", user=USER)
        wait_until("the job's steps", 60, lambda: {"batch", "true"} <= set(c.run("sacct", "-nPj", job, "-o", "JobName").ok().out.split()))
        return {"job": job, "node": "n1", "partition": "debug", "reservation": "later", "account": "lab", "user": USER, "qos": "normal",
                "cluster": c.c["name"]}

    def read_all(self, version, names):
        return {route: self.call(version, "GET", route, **names).ok() for route in READS if self.find(version, "GET", route)[1]}

    def change_jobs(self, version):
        body = job_body(self.c, hold=True)
        first, second = (self.call(version, "POST", "slurm/job/submit", body).ok()["job_id"] for _ in range(2))
        self.call(version, "POST", "slurm/job/{job}", {"comment": "new"}, job=first).ok()
        self.call(version, "DELETE", "slurm/job/{job}", job=first).ok()
        self.call(version, "DELETE", "slurm/jobs", {"jobs": [str(first), str(second)]}).ok()
        self.call(version, "GET", "slurm/job/{job}", job=999999).refused(404)
        self.call(version, "POST", "slurm/job/submit", job_body(self.c, partition="none")).refused(422)
        self.call(version, "POST", "slurmdb/accounts_association", {"association_condition": {"accounts": ["new"]}}).ok()
        self.call(version, "DELETE", "slurmdb/account/{account}", account="new").ok()


def check_members(s):
    names = s.fill()
    job, out = names["job"], "%s/out.%d" % (s.c.home, names["job"])
    replies = {version: s.read_all(version, names) for version in (43, 44, 45)}
    for version in replies:
        s.change_jobs(version)

    def versions(route, name, *path):
        def has(value):
            for key in path:
                value = value[key]
            return name in value
        return [version for version, found in replies.items() if has(found[route])]

    equal({"as_of": versions("slurm/nodes", "as_of", "meta"), "idle_cpus": versions("slurm/nodes", "idle_cpus", "nodes", 0),
           "tres_weighted": versions("slurm/nodes", "tres_weighted", "nodes", 0), "pinged": versions("slurm/ping", "pinged", "pings", 0),
           "submit_line": versions("slurm/jobs", "submit_line", "jobs", 0), "sluid": versions("slurmdb/jobs", "sluid", "jobs", 0)},
          {"as_of": [], "idle_cpus": [], "tres_weighted": [43, 44], "pinged": [43, 44], "submit_line": [44, 45], "sluid": [45]},
          "the versions that have a member")
    shown, = replies[45]["slurm/job/{job}"]["jobs"]
    equal((shown["stdout_expanded"], shown["licenses_allocated"], shown["step_id"]["job_id"], shown["job_resources"]["select_type"]),
          (out, "matlab", number(job), ["CR_CPU_MEMORY"]), "the job")
    steps = {step["step"]["name"]: step for step in replies[45]["slurmdb/job/{job}"]["jobs"][0]["steps"]}
    equal((steps["batch"]["step"]["stdout_expanded"], steps["true"]["time"]["limit"], steps["true"]["submit_line"].split()[1:]),
          (out, number(5), ["-t5", "true"]), "its steps")
    node, = replies[44]["slurm/resources/{job}"]["nodes"]
    equal((node["node"], node["core_bitmap"], [(gres["name"], gres["count"], gres["index"]) for gres in node["gres"]]),
          ("n1", "0-1", [("gpu", 1, "0")]), "its resources")
    conf = replies[45]["slurm/conf"]["slurm_conf"]
    equal([conf[key] for key in ("KillWait", "Licenses", "PrologFlags", "JobRequeue", "SlurmUser", "SlurmUserId", "Prolog")],
          [1, ["matlab:2"], ["Alloc"], True, "root", 0, []], "the configuration")
    s.api.get("/slurmdb/v0.0.45/conf").refused(501, "slurmdb_v0045_get_conf is not supported")
    s.api.get("/slurmdb/v0.0.44/jobs?job_altered=true").refused(400, "job_altered is not supported")
    s.api.get("/slurm/v0.0.44/conf").refused(404, "Unknown path")
    return names


def check_reservations(s):
    body = {"name": "work", "start_time": number(FUTURE), "duration": 90, "node_list": ["n1"], "users": [USER], "flags": ["STATIC", "FLEX"],
            "max_start_delay": 120, "comment": "a b", "groups": [], "burst_buffer": ""}
    s.call(43, "POST", "slurm/reservation", body, s.user).refused(403)
    made, = s.call(43, "POST", "slurm/reservation", body).ok()["reservations"]
    equal((made["end_time"], made["node_list"], made["users"], made["node_count"]), (number(FUTURE + 5400), ["n1"], [USER], number(1)),
          "the reply")
    changes = [{"name": "work", "flags": ["NO_FLEX"], "duration": 30},
               {"name": "seats", "start_time": FUTURE, "duration": 5, "accounts": ["lab"], "flags": ["ANY_NODES"],
                "tres": [{"type": "license", "name": "matlab", "count": 1}]}]
    s.call(45, "POST", "slurm/reservations", {"reservations": changes}).ok()
    work = s.shown("reservation", "work")
    equal((work["Duration"], work["Flags"], work["MaxStartDelay"], s.shown("reservation", "seats")["Licenses"]),
          ("00:30:00", "SPEC_NODES,STATIC", "00:02:00", "matlab:1"), "the reservations")
    bad = [{"name": "work", "duration": 10}, {"name": "seats", "burst_buffer": "x"}]
    s.call(45, "POST", "slurm/reservations", {"reservations": bad}).refused(400, "burst_buffer is not supported")
    equal(s.shown("reservation", "work")["Duration"], "00:30:00", "after a refused request")
    s.call(43, "POST", "slurm/reservation", {"duration": 5}).refused(400, "name is required")
    s.call(44, "DELETE", "slurm/reservation/{name}", client=s.user, name="work").refused(403)
    s.call(44, "DELETE", "slurm/reservation/{name}", name="work").ok()
    s.call(44, "DELETE", "slurm/reservation/{name}", name="work").refused(404)


def check_partitions_and_nodes(s):
    body = {"name": "short", "nodes": {"configured": "n2"}, "maximums": {"time": number(10)}, "flags": ["HIDDEN"], "alternate": "",
            "priority": {"tier": 3}, "cpus": {"task_binding": ["CPU_BIND_TO_CORES"]}, "partition": {"exclusive": "USER"}}
    s.call(45, "POST", "slurm/partitions", {"partitions": [body]}, s.user).refused(403)
    s.call(45, "POST", "slurm/partitions", {"partitions": [body]}).ok()
    before = s.shown("partition", "short")
    equal([before[key] for key in ("Nodes", "MaxTime", "Hidden", "PriorityTier", "ExclusiveUser", "CpuBind")],
          ["n2", "00:10:00", "YES", "3", "YES", "cores"], "the partition")
    read, = s.call(45, "GET", "slurm/partition/{name}", name="short").ok()["partitions"]
    equal((read["flags"], read["cpus"]["task_binding"], read["partition"]["exclusive"]), (["HIDDEN"], ["CPU_BIND_TO_CORES"], "USER"),
          "the partition as JSON")
    read["maximums"]["time"], read["flags"] = {"infinite": True}, ["HIDDEN_CLEAR"]
    read["nodes"]["configured"] = ""
    equal(s.call(45, "POST", "slurm/partitions", {"partitions": [read]}).ok()["warnings"], [], "warnings for a record that was read")
    equal(s.shown("partition", "short"), {**before, "MaxTime": "UNLIMITED", "Hidden": "NO"}, "the changed partition")
    s.call(45, "DELETE", "slurm/partition/{name}", client=s.user, name="short").refused(403)
    s.call(45, "DELETE", "slurm/partition/{name}", name="short").ok()
    s.c.run("scontrol", "show", "partition", "short").refused("")
    line = 'NodeName=d1 CPUs=3 Features="a,b" State=CLOUD'
    s.call(44, "POST", "slurm/new/node", {"node_conf": line}, s.user).refused(403)
    s.call(44, "POST", "slurm/new/node", {"node_conf": line + "\nNodeName=d2"}).refused(400, "expected one line")
    s.call(44, "POST", "slurm/new/node", {"node_conf": line}).ok()
    equal([s.shown("node", "d1")[key] for key in ("CPUTot", "AvailableFeatures")], ["3", "a,b"], "the node")


def check_job_operations(s, job):
    s.call(45, "GET", "slurm/job/{job}/requeue?Hodl=true", job=job).refused(400, "Hodl")
    equal(s.api.request("HEAD", "/slurm/v0.0.45/job/%d/requeue" % job).status, 405, "the status of HEAD")
    s.call(45, "GET", "slurm/job/{job}/requeue", job=job).ok()
    wait_until("the requeue", 60, lambda: s.shown("job", job)["Restarts"] == "1")
    failed = s.c.sbatch("--wrap", "exit 3")
    s.c.wait_ended(failed)
    edit = {"comment": {"job": 'a "b", c=d', "administrator": "seen"}, "derived_exit_code": {"return_code": number(7)}}
    s.call(44, "POST", "slurmdb/job/{job}", edit, s.user, job=failed).refused(403)
    equal(s.call(44, "POST", "slurmdb/job/{job}", edit, job=failed).ok()["results"], [str(failed)], "the changed records")
    s.call(45, "POST", "slurmdb/jobs", {"job_id_list": [str(failed)], "job_rec": {"comment": {"system": "too"}}}).ok()
    equal(s.c.run("sacct", "-nPX", "-j", failed, "-o", "Comment,AdminComment,SystemComment,DerivedExitCode").ok().out,
          'a "b", c=d|seen|too|7:0\n', "the record")
    s.call(44, "POST", "slurmdb/job/{job}", {"extra": "x"}, job=failed).refused(400, "extra is not supported")
    s.call(44, "POST", "slurmdb/job/{job}", edit, job=999999).refused(404)
    body = {"jobs": ["999999", str(failed)], "flags": ["Hold", "SpecialExit"]}
    check(all(result["error_code"] for result, in s.call(45, "POST", "slurm/jobs/requeue", body, s.user).ok()["status"]), "another user's")
    equal([result["error_code"] for result, in s.call(45, "POST", "slurm/jobs/requeue", body).ok()["status"]], [2017, 0], "the results")
    equal(s.shown("job", failed)["JobState"], "SPECIAL_EXIT", "the requeued job")


def check_new_versions(s):
    names = check_members(s)
    check_reservations(s)
    check_partitions_and_nodes(s)
    check_job_operations(s, names["job"])
    s.end()
    s.c.run("scancel", "-u", USER).ok()


@test(sizes="ci full", prolog=False, seconds=300)
def test_web_new_versions(t):
    s = Site(t)
    check_new_versions(s)
    for model, has in ("v0.0.41", [True, True, False]), ("v0.0.43", [False, False, True]), ("v0.0.43+additions", [True, True, True]):
        version, _, additions = model.partition("+")
        for reply in s.printed("scontrol show node", model), s.api.get("/slurm/%s/nodes?additions=%s" % (version, bool(additions))).ok():
            equal(["as_of" in reply["meta"], "idle_cpus" in reply["nodes"][0], "topology" in reply["nodes"][0]], has, "members of " + model)
    for line in "squeue -t all", "sinfo", "sacct -a", "sacctmgr show user", "sdiag", "sshare":
        text = s.c.run(*line.split(), "--yaml=v0.0.45").ok().out
        check("data_parser/v0.0.45" in text and "as_of" not in text, "%s --yaml: %s", line, text[:600])


@test(sizes="ci full", prolog=False, seconds=300)
def test_web_exact_older_versions(t):
    s = Site(t, exact=True)
    names = s.fill()
    ping = ["hostname", "latency", "mode", "pinged"]
    for version, members in (40, ping), (42, ping + ["primary", "responding"]):
        replies = s.read_all(version, names)
        equal((sorted(replies["slurm/ping"]["pings"][0]), sorted(replies["slurm/nodes"]["meta"])),
              (members, ["client", "command", "plugin", "slurm"]), "members of v0.0.%d" % version)
        s.change_jobs(version)
    s.end()
    check("as_of" not in s.printed("squeue", "v0.0.41")["meta"], "--json is not exact")
    check("as_of" in s.api.get(rest.SLURM + "jobs?additions=true").ok()["meta"], "the additions are missing")
    check("as_of" in s.api.get(rest.MUSTER + "queue").ok()["meta"], "Muster's own routes have changed")
    s.c.run("scancel", "-u", USER).ok()


@test(sizes="full", prolog=False, seconds=600)
def test_web_against_published_schemas(t):
    """MUSTER_SLURM_OPENAPI is a directory with Slurm's OpenAPI documents, named v0.0.N.json.gz. Those before 43 are optional."""
    directory = os.environ.get("MUSTER_SLURM_OPENAPI")
    if not directory:
        raise Skip("MUSTER_SLURM_OPENAPI is not set")
    paths = {version: "%s/v0.0.%d.json.gz" % (directory, version) for version in range(40, 46)}
    documents = {}
    for version, path in paths.items():
        if version >= 43 or os.path.exists(path):
            with gzip.open(path) as file:
                documents[version] = Document(document=json.load(file))
    s = Site(t, documents, exact=True)
    check_new_versions(s)
    job = s.c.sbatch("--wrap", "sleep 600")
    wait_until("a running job", 60, lambda: s.shown("job", job)["JobState"] == "RUNNING")
    names = {"job": job, "node": "n1", "partition": "debug", "reservation": "later", "account": "lab", "user": USER, "qos": "normal",
             "cluster": s.c.c["name"]}
    for version in sorted(documents)[:-3]:
        s.read_all(version, names)
        s.change_jobs(version)
    s.end()
    s.c.run("scancel", job).ok()
