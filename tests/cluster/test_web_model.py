"""Slurm's data model through REST and --json. The expected values are those of Slurm 24.11, which tests/compat/rest runs."""
import json
import os
import subprocess

import rest
from harness import TOP, USER, Skip, check, equal, test, wait_until
from rest import SLURM, SLURMDB
from test_web import SUBMIT, TOKENS, job_body, number

UNSET = {"set": False, "infinite": False, "number": 0}
QOS = {"name": "high", "description": "Fast", "flags": ["DENY_LIMIT", "NO_DECAY"], "priority": 9, "usage_factor": 2.5,
       "preempt": {"list": ["low"], "mode": ["REQUEUE"], "exempt_time": number(90)},
       "limits": {"max": {"wall_clock": {"per": {"job": 60}},
                          "tres": {"minutes": {"per": {"qos": [{"type": "gres", "name": "gpu", "count": 4}]}}}}}}


class Site:
    def __init__(self, t, *name, nodes=1):
        self.c = t.cluster(*name, controllers=1, nodes=nodes, settings={**TOKENS, "KillWait": "1", "TaskPlugin": "task/affinity",
                                                                        "AccountingStorageTRES": "gres/gpu"})
        self.url = rest.serve(self.c, "--rate=10000")
        self.api = rest.Client(self.url, rest.token_of(self.c))

    def show(self, line):
        return self.c.run("sacctmgr", "-nP", "show", *line.split()).ok().out.splitlines()

    def printed(self, line, version="v0.0.41"):
        return json.loads(self.c.run(*line.split(), "--json=" + version).ok().out)

    def read(self, path):
        return self.api.get(SLURMDB + path).ok()

    def post(self, route, *records):
        return self.api.post(SLURMDB + route, {route: records})

    def changes(self):
        return len(self.show("transactions"))


def check_additions(s):
    s.post("qos", QOS, {"name": "low"}).ok()
    equal(s.show("qos high format=Descr,Flags,Priority,UsageFactor,Preempt,PreemptMode,PreemptExemptTime,MaxWall,GrpTRESRunMins"),
          ["Fast|DenyOnLimit,NoDecay|9|2.500000|low|requeue|00:01:30|01:00:00|gres/gpu=4"], "the QOS")
    qos, = s.read("qos?preempt_mode=REQUEUE")["qos"]
    equal((qos["flags"], qos["preempt"], qos["limits"]["max"]["tres"]["minutes"]["per"]["qos"]),
          (QOS["flags"], QOS["preempt"], [{"type": "gres", "name": "gpu", "id": 1001, "count": 4}]), "the QOS as JSON")
    s.post("qos", {"id": qos["id"], "flags": ["REMOVE", "NO_DECAY"]}).ok()
    equal([(q["flags"], q["priority"]) for q in s.read("qos?id=%d" % qos["id"])["qos"]], [(["DENY_LIMIT"], number(9))], "after an update")
    limits = {"maxjobs": number(5), "grptres": [{"type": "mem", "count": 2048}], "qoslevel": ["normal", "high"], "grpwall": UNSET}
    body = {"association_condition": {"accounts": ["lab"], "association": limits}, "account": {"description": "Lab, 'A'"}}
    check("lab" in s.api.post(SLURMDB + "accounts_association", body).ok()["added_accounts"], "the account is not reported")
    equal(len(s.api.post(SLURMDB + "accounts_association", body).ok()["warnings"]), 1, "warnings for a repetition")
    s.api.post(SLURMDB + "users_association", {"association_condition": {"users": ["ann", "ben"], "accounts": ["lab"]}, "user": {}}).ok()
    s.post("accounts", {"name": "team", "coordinators": [{"name": "ann"}]}).ok()
    s.post("associations", {"account": "team", "user": "", "parent_account": "lab"},
           {"account": "team", "user": "ben", "is_default": True, "max": {"jobs": {"active": 2}}}).ok()
    s.post("wckeys", {"user": "ann", "name": "red"}, {"user": "ann", "name": "blue"}).ok()
    s.post("users", {"name": "bea", "old_name": "ben"}).ok()
    s.post("users", {"name": "bea", "administrator_level": ["Operator"]}).ok()
    s.post("clusters", {"name": "far"}).ok()
    equal(s.show("assoc account=lab,team format=Account,User,MaxJobs,GrpTRES"),
          ["lab||5|mem=2G", "lab|ann|5|", "lab|bea|5|", "team||5|", "team|bea|2|"], "the associations")
    equal(s.show("user ann,bea format=User,DefaultAccount,DefaultWCKey,Admin"), ["ann|lab|red|None", "bea|team||Operator"], "the users")
    equal(s.show("account lab,team withcoord format=Descr,Coordinators"), ["Lab, 'A'|", "team|ann"], "the accounts")
    equal([key["name"] for key in s.read("wckeys?only_defaults=true")["wckeys"]], ["red"], "default WCKeys")


def check_round_trips(s, empty):
    before = s.changes()
    for version in ("v0.0.40", "v0.0.41", "v0.0.42"):
        for route in ("accounts", "associations", "clusters", "config", "qos", "tres", "users", "wckeys"):
            path = "/slurmdb/%s/%s" % (version, route)
            equal(s.api.post(path, s.api.get(path).ok()).ok()["warnings"], [], "warnings for " + path)
    equal(s.changes(), before, "changes after sending the replies back")
    saved = s.api.get(SLURMDB + "config").text.replace('"%s"' % s.c.c["name"].lower(), '"%s"' % empty.c.c["name"].lower())
    empty.api.post(SLURMDB + "config", saved.encode()).ok()
    for line in ("qos", "account withcoord", "user format=User,DefaultAccount,DefaultWCKey,Admin", "wckey format=User,WCKey",
                 "assoc format=Account,ParentName,User,MaxJobs,GrpTRES,QOS"):
        equal(sorted(empty.show(line)), sorted(s.show(line)), line + " of the copy")
    records = s.read("associations?account=lab")["associations"]
    records[0]["max"]["jobs"]["active"], records[0]["qos"] = number(7), ["normal"]
    records[0]["max"]["tres"]["total"] = [{"type": "cpu", "count": 3}]
    s.post("associations", *records).ok()
    equal(s.show("assoc account=lab format=User,MaxJobs,QOS,GrpTRES"), ["|7|normal|cpu=3", "ann|7|normal|", "bea|7|normal|"],
          "limits, which users still inherit")


def check_refusals(s):
    before, good = s.changes(), {"account": "lab", "user": "cat"}
    for record, status, message in (
            ({"account": "nosuch", "user": "cat"}, 422, "associations[1]: Account nosuch"), ({"user": "cat"}, 400, "account is required"),
            ({**good, "cluster": "mars"}, 422, "mars"), ({**good, "qos": ["nosuch"]}, 422, "nosuch"), ("cat", 400, "an object"),
            ({**good, "max": {"jobs": 4}}, 400, "Invalid jobs: 4"), ({**good, "max": {"jobs": {"active": "many"}}}, 400, "many"),
            ({**good, "max": {"tres": {"total": [{"type": "cpu"}]}}}, 400, "count"), ({**good, "user": "a,b"}, 400, "a,b"),
            ({"account": "lab", "parent_account": "team"}, 400, "lies below it")):
        s.post("associations", good, record).refused(status, message)
    s.post("users", {"name": "cat"}, {"name": "ann", "default": {"account": "team"}}).refused(422, "team")
    s.post("accounts", {"name": "new", "coordinators": [{"name": "ghost"}]}).refused(422, "ghost")
    s.post("users", *({"name": "u%d" % i} for i in range(1500))).refused(413, "in parts")
    s.api.post(SLURMDB + "users", {"name": "cat"}).refused(400, "users_request")
    s.api.post(SLURMDB + "users_association", {"association_condition": {"users": ["cat"], "accounts": ["lab", "no"]}}).refused(422)
    s.api.post(SLURMDB + "tres", {"TRES": [{"type": "license", "name": "x"}]}).refused(400, "AccountingStorageTRES")
    for path, message in (("associations", "Select"), ("associations?account=lab&usr=ann", "usr"), ("association?user=bea", "2 assoc"),
                          ("associations?account=lab&user=", "user is empty"), ("user/ann,bea", "one record")):
        s.api.delete(SLURMDB + path).refused(400, message)
    s.api.delete(SLURMDB + "associations", {"account": "lab", "user": []}).refused(400, "user")
    s.api.delete(SLURMDB + "account/team").refused(422, "default account")
    equal(s.changes(), before, "changes after the refusals")


def check_deletions(s):
    for path, member, count in (("cluster/far?federation=f", "deleted_clusters", 0), ("cluster/far", "deleted_clusters", 1),
                                ("wckey/blue", "deleted_wckeys", 1), ("qos/low", "removed_qos", 1), ("qos/low", "removed_qos", 0),
                                ("association?account=lab&user=bea", "removed_associations", 1), ("user/bea", "removed_users", 1),
                                ("account/team", "removed_accounts", 1), ("associations?account=lab", "removed_associations", 2)):
        equal(len(s.api.delete(SLURMDB + path).ok()[member]), count, "records removed by " + path)
    deleted = s.read("accounts?with_deleted=true")
    equal([a["name"] for a in deleted["accounts"] if "DELETED" in a["flags"]], ["team"], "deleted accounts")
    s.api.post(SLURMDB + "accounts", deleted).ok()
    equal([s.show(line) for line in ("account format=Account", "user format=User", "qos format=Name", "assoc format=Account")],
          [["lab", "root"], ["ann", "root"], ["normal", "high"], ["root", "root"]], "what is left")


@test()
def test_web_accounts(t):
    s = Site(t)
    check_additions(s)
    check_round_trips(s, Site(t, "copy"))
    check_refusals(s)
    check_deletions(s)
    s.c.run("sacctmgr", "-i", "add", "account", "busy").ok()
    s.c.run("sacctmgr", "-i", "add", "user", USER, "account=busy").ok()
    s.c.run("sbatch", "-H", "-A", "busy", "--wrap=true", user=USER).ok()
    equal(s.api.delete(SLURMDB + "user/" + USER).json["errors"][0]["error_number"], 7001, "deleting a user who has jobs")


def check_finished_job(s):
    body = job_body(s.c, "srun printenv A SLURM_CPU_BIND_LIST; kill -9 $$", minimum_cpus=4, maximum_cpus=8, admin_comment="note",
                    site_factor=3, cpu_binding_flags=["CPU_BIND_MAP", "VERBOSE"], cpu_binding="2",
                    environment={"A": "b", "PATH": s.c.dir + "/bin:/usr/bin", "SLURM_CONF": s.c.dir + "/muster.conf"})
    rest.Client(s.url, rest.token_of(s.c, USER)).post(SUBMIT, body).refused(403)
    reply = s.api.post(SUBMIT, body).ok()
    job = reply["job_id"]
    equal(reply["warnings"], [], "warnings")
    for status, fields in ((422, {"minimum_cpus": 3, "maximum_cpus": 2}), (400, {"maximum_cpus": 2, "shared": ["none"]}),
                           (400, {"cpu_binding": "0"}), (400, {"cpu_binding_flags": ["CPU_BIND_NONE", "CPU_BIND_TO_CORES"]})):
        s.api.post(SUBMIT, job_body(s.c, "true", **fields)).refused(status)
    s.c.wait_ended(job)
    equal(s.c.read("slurm-%d.out" % job).splitlines().count("2"), 1, "the step's binding")
    equal(s.c.read("slurm-%d.out" % job).split().count("b"), 1, "tasks of a job with four CPUs")
    record, = s.read("jobs?exit_code=9&cpus_min=4&show_batch_script=true")["jobs"]
    equal((record["exit_code"]["return_code"], record["stdout"], record["script"], record["comment"]["administrator"]),
          (UNSET, s.c.home + "/slurm-%j.out", body["script"], "note"), "the record")
    equal([step["step"]["id"] for step in record["steps"]], ["%d.batch" % job, "%d.0" % job], "the steps")
    equal(s.read("jobs?skip_steps=true")["jobs"][0]["steps"], [], "skipped steps")
    for query, count in (("exit_code=0", 0), ("cpus_max=3", 0), ("reservation=r", 0), ("scheduler_unset", 0), ("job_started", 1),
                         ("users=%s&users=root" % USER, 1), ("colour=red", 1)):
        equal(len(s.read("jobs?" + query)["jobs"]), count, "records for " + query)
    for user, count in ((USER, 0), ("root", 1)):
        equal(len(s.api.request("GET", SLURMDB + "jobs", {"users": [user]}).ok()["jobs"]), count, "records for a filter in the body")


def check_queue(s):
    job = s.c.sbatch("-wn1", "-n2", "--mem=100", "--gres=gpu:1", "--wrap", "srun sleep 600")
    array = s.c.sbatch("-H", "-a1-2", "--wrap", "true")
    shell = s.api.post(SLURM + "job/allocate", {"job": job_body(s.c, required_nodes=["n2"], memory_per_node=50)["job"]}).ok()["job_id"]
    wait_until("a step's second", 30, lambda: any(step["time"]["elapsed"] for step in s.read("job/%d" % job)["jobs"][0]["steps"][1:]))
    equal(s.c.run("srun", "--jobid", shell, "printenv", "SLURMD_NODENAME").ok().out, "n2\n", "a step in the allocation")
    for line in ("squeue -s -j", "scontrol show step"):
        step = s.printed("%s %d" % (line, job))["steps"][-1]
        equal([step[key] for key in ("id", "name", "number_tasks", "nodes")], ["%d.0" % job, "sleep", 2, "n1"], line)
    equal([(j["job_id"], j["state"]) for j in s.api.get(SLURM + "jobs/state?job_id=%d" % array).ok()["jobs"]],
          [("%d_%d" % (array, task), ["PENDING"]) for task in (1, 2)], "states")
    equal([s.printed("squeue -j %d" % array, v)["jobs"][0]["job_resources"] for v in ("v0.0.40", "v0.0.42")], [{}, None], "no resources")
    equal(s.printed("scontrol show job 999")["jobs"], [], "an unknown job")
    equal([(g["nodes"]["nodes"], g["memory"]["allocated"], g["cpus"]["maximum"], type(g["cpus"]["load"]["maximum"]))
           for g in s.printed("sinfo")["sinfo"]], [(["n1"], 100, 4, int), (["n2"], 50, 4, int)], "sinfo")
    check("account" in s.api.get(SLURM + "jobs?account=lab").ok()["warnings"][0]["description"], "no warning for an unknown parameter")
    failures = s.api.delete(SLURM + "jobs", {"jobs": [job, array, shell, 999]}).ok()["status"]
    equal([(f["step_id"], f["error"]["code"]) for f in failures], [("999", 2017)], "failed cancellations")
    s.c.wait_ended(job, shell)
    for query, used in (("", True), ("&usage_end=1000", False)):
        record, = s.read("associations?user=root&with_usage=true" + query)["associations"]
        equal(any(u["TRES"]["type"] == "cpu" and u["allocated"]["seconds"] >= 2 for u in record["accounting"]), used, "usage" + query)


def check_cluster(s):
    for version, id_type, factor_is_object in (("v0.0.40", dict, False), ("v0.0.41", int, False), ("v0.0.42", int, True)):
        reply = s.api.get("/slurmdb/%s/associations?user=root" % version).ok()
        equal((reply["meta"]["plugin"]["data_parser"], type(reply["associations"][0]["id"]), reply["associations"][0]["lineage"]),
              ("data_parser/" + version, id_type, "/0-root/"), "an association")
        equal(isinstance(s.printed("sshare", version)["shares"]["shares"][0]["fairshare"]["factor"], dict), factor_is_object, version)
        check("data_parser/" + version in s.c.run("sinfo", "--yaml=" + version).ok().out, "YAML is not in %s", version)
    cluster, = s.read("clusters")["clusters"]
    equal((cluster["nodes"], cluster["tres"][0]), ("n[1-2]", {"type": "cpu", "name": "", "id": 1, "count": 8}), "the cluster")
    check(s.printed("sacctmgr show stats")["statistics"]["RPCs"][0]["count"], "no request was counted")
    s.c.run("scontrol", "update", "NodeName=n2", "InstanceId=i-1").ok()
    equal([[i["node_name"] for i in s.read("instances?" + query)["instances"]] for query in ("", "node_list=n1", "instance_id=i-2")],
          [["n2"], [], []], "instances")
    with open(s.c.dir + "/muster.conf", "a") as conf:
        conf.write("PartitionName=added Nodes=ALL ResumeTimeout=70\n")
    s.api.get(SLURM + "reconfigure").ok()
    partition, = s.api.get(SLURM + "partition/added").ok()["partitions"]
    equal((partition["nodes"]["configured"], partition["timeouts"]), ("n[1-2]", {"resume": number(70), "suspend": UNSET}), "the partition")


@test()
def test_web_values(t):
    s = Site(t, nodes=2)
    check_finished_job(s)
    check_queue(s)
    check_cluster(s)


@test(sizes="full", build="plain", seconds=1200, prolog=False)
def test_web_beside_slurmrestd(t):
    if not os.environ.get("MUSTER_SLURM_ROOT"):
        raise Skip("MUSTER_SLURM_ROOT is not set")
    ran = subprocess.run([TOP + "/tests/compat/rest/run"], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    check(ran.returncode == 0, "%s", (ran.stdout + ran.stderr)[-20000:])
    t.say("%s", ran.stdout.splitlines()[-1])


@test(prolog=False)
def test_web_pending_tasks(t):
    """The page's routes count each pending task of an array, and jobs/state has only Slurm's members."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings=TOKENS)
    c.sbatch("--array=1-5", "--hold", "--wrap", "true", user=USER)
    client = rest.Client(rest.serve(c), rest.token_of(c, USER))
    equal([client.get(rest.MUSTER + "queue").ok()["pending"], client.get(rest.MUSTER + "plan").ok()["totals"]["pending"]], [5, 5],
          "the pending jobs")
    equal(sorted(client.get(SLURM + "jobs/state").ok()["jobs"][0]), ["job_id", "state"], "a job of jobs/state")
