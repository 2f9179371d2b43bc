"""muster-web: every route of its OpenAPI document, for every role and with every kind of bad token."""
import json
import os
import re
import time
import urllib.parse

import jwt_signer as jwt
import rest
from command_scene import ACCOUNT, USERS, Scene
from command_table import LEADS, MEMBERS, OWNER, ROOT, STAFF
from harness import check, equal, test
from openapi_check import Document
from rest import MUSTER, SLURM, SLURMDB
from test_privacy import SECRETS, VALUES

MARKUP = '<img src=x onerror="alert(1)">'
SERVICE = MUSTER + "services/{service}"  # The scene has none; test_services.py checks who can read one.
# The query that a route cannot do without.
QUERIES = {MUSTER + "whatif": "from=now-1hour"}
# A route: the secret of the scene that it shows, and to whom.
SHOWS = {
    SLURM + "jobs": ("job", LEADS), SLURM + "job/{job_id}": ("job", LEADS),
    SLURM + "nodes": ("node", STAFF), SLURM + "node/{node_name}": ("node", STAFF),
    SLURM + "reservations": ("reservation", OWNER), SLURM + "reservation/{reservation_name}": ("reservation", OWNER),
    SLURMDB + "jobs": ("job", LEADS), SLURMDB + "job/{job_id}": ("job", LEADS),
    SLURMDB + "accounts": ("account", MEMBERS), SLURMDB + "associations": ("account", MEMBERS),
    SLURMDB + "config": ("account", MEMBERS), SLURM + "jobs/state": ("id", LEADS),
    SLURMDB + "users": ("user", OWNER), MUSTER + "why/{job_id}": ("job", LEADS), MUSTER + "events": ("job", OWNER),
    MUSTER + "queue": ("job", LEADS), MUSTER + "job/{job_id}": ("job", LEADS), MUSTER + "node/{node_name}": ("node", STAFF),
    MUSTER + "nodes": ("node", STAFF), MUSTER + "trace/{job_id}": ("id", LEADS), MUSTER + "decision/{position}": ("id", LEADS),
}
# A route, and the command that must give the same data for the same user and moment.
COMMANDS = {
    SLURM + "jobs": "squeue -t all", SLURM + "nodes": "scontrol show node", SLURM + "partitions": "scontrol show partition",
    SLURM + "reservations": "scontrol show reservation", SLURM + "shares": "sshare -a", SLURMDB + "jobs": "sacct -a",
    SLURMDB + "accounts": "sacctmgr show account", SLURMDB + "users": "sacctmgr show user",
    SLURMDB + "associations": "sacctmgr show association", SLURMDB + "qos": "sacctmgr show qos",
}
VERSIONS = ["v0.0.%d" % number for number in range(40, 46)]
RECONFIGURE = SLURM + "reconfigure"
OUTPUT = MUSTER + "output/{job_id}"
ADMINS = ("admin",) + ROOT
MANAGERS = ("coordinator",) + STAFF
LINK = {"account": ACCOUNT, "user": USERS["colleague"], "partition": "debug"}
LINK_QUERY = "?" + urllib.parse.urlencode(LINK)
# Each leaves the records that the next one needs: method, route, query, body, and who may.
ACCOUNTING = [
    ("POST", "accounts", "", {"accounts": [{"name": "new"}]}, MANAGERS),
    ("DELETE", "account/{account_name}", "", None, STAFF),
    ("POST", "accounts_association", "", {"association_condition": {"accounts": ["new"], "association": {"parent": "open"}}}, STAFF),
    ("DELETE", "account/{account_name}", "", None, STAFF),
    ("POST", "users", "", {"users": [{"name": "new", "administrator_level": ["Administrator"]}]}, ADMINS),
    ("POST", "wckeys", "", {"wckeys": [{"name": "new", "user": "new"}]}, STAFF),
    ("DELETE", "wckey/{id}", "", None, STAFF),
    ("POST", "config", "", {"users": [{"name": "new", "administrator_level": ["None"]}]}, ADMINS),
    ("DELETE", "user/{name}", "", None, STAFF),
    ("POST", "associations", "", {"associations": [LINK]}, MANAGERS),
    ("DELETE", "association", LINK_QUERY, None, MANAGERS),
    ("POST", "users_association", "", {"association_condition": {key + "s": [name] for key, name in LINK.items()}}, MANAGERS),
    ("DELETE", "associations", LINK_QUERY, None, MANAGERS),
    ("POST", "qos", "", {"qos": [{"name": "new"}]}, ADMINS),
    ("DELETE", "qos/{qos}", "", None, ADMINS),
    ("POST", "clusters", "", {"clusters": [{"name": "new"}]}, ADMINS),
    ("DELETE", "cluster/{cluster_name}", "", None, ADMINS),
    ("POST", "tres", "", {"TRES": [{"type": "cpu"}]}, ()),
]
CHANGES = {("POST", SLURM + "job/submit"), ("POST", SLURM + "job/{job_id}"), ("DELETE", SLURM + "job/{job_id}"),
           ("DELETE", SLURM + "jobs"), ("POST", SLURM + "node/{node_name}"), ("POST", SLURM + "job/allocate"), ("POST", SLURM + "nodes"),
           ("DELETE", SLURM + "node/{node_name}")} | {(method, SLURMDB + route) for method, route, *_ in ACCOUNTING}

# The changes that came with later versions, with the first of those. test_web_versions.py tries them as a user and as root.
LATER_CHANGES = {("POST", SLURM + "reservation"): 43, ("POST", SLURM + "reservations"): 43,
                 ("DELETE", SLURM + "reservation/{reservation_name}"): 43, ("POST", SLURM + "new/node"): 44,
                 ("POST", SLURMDB + "job/{job_id}"): 44, ("POST", SLURMDB + "jobs"): 44, ("POST", SLURM + "jobs/requeue"): 45,
                 ("POST", SLURM + "partitions"): 45, ("DELETE", SLURM + "partition/{partition_name}"): 45}
# No reads: the first changes a job, and the second is refused.
REQUEUE, DATABASE_CONF = "/slurm/v0.0.45/job/{job_id}/requeue", "/slurmdb/v0.0.45/conf"


def in_all_versions(path, first=40):
    return [path.replace("v0.0.41", version) for version in VERSIONS[first - 40:]]


class Site:
    def __init__(self, t):
        self.key = os.urandom(32)
        with open(os.open(t.dir + "/jwt.key", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as f:
            f.write(self.key)
        self.scene = Scene(t, MARKUP, PrivateData=VALUES, Licenses="matlab:2", MaxNodeCount="4", AuthAltTypes="auth/jwt",
                           AuthAltParameters="jwt_key=%s/jwt.key" % t.dir)
        self.c = self.scene.c
        self.url = rest.serve(self.c, "--rate=10000")
        self.clients = {role: rest.Client(self.url, rest.token_of(self.c, user)) for role, user in USERS.items()}
        self.document = Document(rest.Client(self.url))
        self.samples = {"job_id": self.scene.names["job"], "node_name": "n2", "partition_name": "debug", "reservation_name": "hiddenresv",
                        "id": "w", "account_name": ACCOUNT, "name": USERS["owner"], "qos": "urgent", "cluster_name": self.c.c["name"],
                        "service": "llm"}
        self.samples["position"] = self.clients["root"].get(self.target(MUSTER + "trace/{job_id}")).ok()["decisions"][0]["position"]

    def target(self, path, *query):
        words = [word for word in (QUERIES.get(path, "").format(**self.scene.names), *query) if word]
        return path.format(**self.samples) + ("?" + "&".join(words) if words else "")

    def change(self, role, method, path, body=None, **samples):
        reply = self.clients[role].request(method, path.format(**samples), body)
        return self.document.check_reply(method, path, reply)

    def secrets_in(self, text, target):
        """A reply may repeat the name that was asked for."""
        return {name for name, (pattern, _) in SECRETS.items()
                for found in re.finditer(pattern.format(**self.scene.names), text) if found[0] not in target}


def is_stream(operation):
    return "text/event-stream" in operation["responses"]["200"]["content"]


def check_document(document):
    text = json.dumps(document.json)
    equal(set(re.findall(r'"#/components/schemas/(\w+)"', text)) - set(document.json["components"]["schemas"]), set(), "undefined schemas")
    names = [operation["operationId"] for _, _, operation in document.operations]
    equal(len(set(names)), len(names), "distinct operation IDs")
    equal({(method, path) for method, path, _ in document.operations if method != "GET" and path.startswith("/slurm")},
          {(method, path) for (method, route), first in {**dict.fromkeys(CHANGES, 40), **LATER_CHANGES}.items()
           for path in in_all_versions(route, first)}, "routes that make changes")
    timeless = {path for method, path, operation in document.operations if method == "GET" and path.startswith("/slurm")
                and "at" not in [parameter["name"] for parameter in operation["parameters"]]}
    equal(timeless, {path for route in (SLURM + "ping", SLURMDB + "ping", SLURMDB + "diag", RECONFIGURE)
                     for path in in_all_versions(route)} | {REQUEUE, DATABASE_CONF}, "reads without ?at=")
    planted = {"jobs": [{"job_id": "7", "no_such_member": 1}], "errors": []}
    found = " ".join(document.problems({"$ref": "#/components/schemas/jobs_reply"}, planted, True))
    check(all(word in found for word in ("job_id", "no_such_member", "warnings")), "planted faults were missed: %s", found)


def check_bad_tokens(site):
    now = int(time.time())
    claims = {"sun": "root", "iat": now - 7200, "exp": now + 3600}
    tokens = {"no token": None, "has expired": jwt.encode({**claims, "exp": now - 3600}, site.key),
              "not issued by this cluster": jwt.encode(claims, os.urandom(32)), "not a signed": jwt.encode(claims, None, "none")}
    count = 0
    for method, path, operation in site.document.operations:
        has_all_tokens = VERSIONS[-1] in path or "v0.0." not in path
        for message, token in list(tokens.items())[:None if has_all_tokens else 1]:
            reply = rest.Client(site.url, token).request(method, site.target(path), {} if "requestBody" in operation else None)
            site.document.check_reply(method, path, reply)
            if operation.get("security") == []:
                check(path.startswith("/openapi") or path == MUSTER + "provider", "%s needs no token", path)
                reply.ok()
            else:
                equal(reply.refused(401, message)["error_number"], 1007, "the error number of " + reply.what)
                check(site.c.c["name"] not in reply.text, "%s names the cluster to a stranger", reply.what)
            count += 1
    return count


def read_stream(site, role, path, operation):
    target = site.target(path, "at=" + site.scene.names["past"])
    events = [data for _, data in rest.Stream(site.clients[role], target)]
    schema = operation["responses"]["200"]["content"]["text/event-stream"]["schema"]
    return target, json.dumps(events), [problem for data in events for problem in site.document.problems(schema, data)]


def read(site, role, path, *query):
    target = site.target(path, *query)
    reply = site.clients[role].get(target)
    problems = site.document.reply_problems("GET", path, reply)
    if reply.status not in ((200,) if role == "root" and path not in (OUTPUT, SERVICE) else (200, 403, 404)):
        problems.append("%s, as %s: status %d: %s" % (target, role, reply.status, reply.json["errors"]))
    return target, reply.text, problems


def check_reads(site):
    problems, count = set(), 0
    for method, path, operation in site.document.operations:
        if method != "GET" or operation.get("security") == [] or path in in_all_versions(RECONFIGURE) + [REQUEUE, DATABASE_CONF]:
            continue
        route = re.sub(r"v0\.0\.\d+", "v0.0.41", path)
        has_at = route == path and "at" in [parameter["name"] for parameter in operation["parameters"]]
        for role in USERS if route == path or VERSIONS[-1] in path else ("root",):
            for query in ("", "at=" + site.scene.names["past"])[:1 + (has_at and not is_stream(operation))]:
                target, text, found = read_stream(site, role, path, operation) if is_stream(operation) else read(site, role, path, query)
                seen = site.secrets_in(text, target + (USERS[role] or ""))
                problems |= set(found) | {"%s, as %s: leaks %s" % (target, role, name) for name in seen if role not in SECRETS[name][1]}
                secret, readers = SHOWS.get(route, (None, ()))
                if role in readers and not re.search(SECRETS[secret][0].format(**site.scene.names), text):
                    problems.add("%s, as %s: does not show %s" % (target, role, secret))
                count += 1
    scripts = SLURMDB + "jobs?show_batch_script=true&step=%d" % site.scene.names["job"]
    equal({role for role in USERS if "# hiddenscript" in site.clients[role].get(scripts).text}, {"owner", "root"}, "readers of a script")
    for route, text, readers in (("script/{job_id}", "# hiddenscript", {"owner", *ROOT}), ("run/{job_id}", '"has_script"', set(LEADS)),
                                 ("output/{job_id}", '"base64"', {"owner"})):
        equal({role for role in USERS if text in site.clients[role].get(site.target(MUSTER + route)).text}, readers, "readers of " + route)
    check(not problems, "%d problems:\n%s", len(problems), "\n".join(sorted(problems)[:60]))
    return count


def check_same_as_commands(site):
    def data(reply):
        return {name: value for name, value in reply.items() if name != "meta"}

    as_of = site.clients["root"].get(SLURM + "jobs").ok()["meta"]["as_of"]
    at = "@%(position)d,%(now_usec)d" % as_of
    for path, line in COMMANDS.items():
        for role in ("owner", "root"):
            printed = site.c.run(*line.split(), "--json", "--at", at, user=USERS[role])
            reply = site.clients[role].get(path + "?at=" + at)
            equal(reply.status == 200, printed.code == 0, "whether %s succeeds for %s" % (path, role))
            if printed.code == 0:
                equal(data(reply.json), data(json.loads(printed.out)), "%s for %s" % (path, role))
                equal(reply.json["meta"]["client"]["user"], USERS[role] or "root", "the user in meta")
    for cluster in ("all", "other"):  # The history server would see muster-web's own user.
        site.clients["root"].get(SLURMDB + "jobs?cluster=" + cluster).refused(400, "this cluster is " + site.c.c["name"])
    name = site.clients["owner"].get(site.target(SLURM + "job/{job_id}"))
    equal((name.json["jobs"][0]["name"], name.headers["X-Content-Type-Options"]), ("hiddenjob" + MARKUP, "nosniff"), "a name with HTML")


def check_changes(site):
    def show(job, fields):
        return site.c.run("squeue", "-h", "-t", "all", "-j", job, "-o", fields).ok().out.strip()

    def expect(reply, allowed, changed):
        check(changed == allowed and reply.status in ((200,) if allowed else (403, 404)), "%s: status %d, changed: %s, allowed: %s: %s",
              reply.what, reply.status, changed, allowed, reply.json["errors"])

    body = {"script": "#!/bin/sh\n", "job": {"hold": True, "current_working_directory": "/", "environment": ["A=b"]}}
    for role, user in USERS.items():
        own = site.change(role, "POST", SLURM + "job/submit", body).ok()["job_id"]
        equal(show(own, "%u"), user or "root", "the owner of a job submitted by " + role)
        site.change(role, "DELETE", SLURM + "job/{job_id}", job_id=own).ok()
        first, second = (site.clients["owner"].post(SLURM + "job/submit", body).ok()["job_id"] for _ in range(2))
        reply = site.change(role, "POST", SLURM + "job/{job_id}", {"comment": role}, job_id=first)
        expect(reply, role in LEADS, show(first, "%k") == role)
        reply = site.change(role, "DELETE", SLURM + "job/{job_id}", job_id=first)
        expect(reply, role in LEADS, show(first, "%T") == "CANCELLED")
        failures = site.change(role, "DELETE", SLURM + "jobs", {"jobs": [str(second)]}).ok()["status"]
        equal((show(second, "%T"), [failure["job_id"]["number"] for failure in failures]),
              ("CANCELLED", []) if role in LEADS else ("PENDING", [second]), "a list cancelled by " + role)
        reply = site.change(role, "POST", SLURM + "node/{node_name}", {"comment": role}, node_name="n1")
        expect(reply, role in ROOT + ("admin",), "Comment=" + role in site.c.run("scontrol", "show", "node", "n1").ok().out)
        reply = site.change(role, "POST", SLURM + "nodes", {"name": ["n1"], "extra": role})
        expect(reply, role in ADMINS, "Extra=" + role in site.c.run("scontrol", "show", "node", "n1").ok().out)
        site.c.run("scontrol", "create", "NodeName=d1", "State=FUTURE").ok()
        reply = site.change(role, "DELETE", SLURM + "node/{node_name}", node_name="d1")
        expect(reply, role in ADMINS, site.c.run("scontrol", "delete", "NodeName=d1").code != 0)
        equal(site.change(role, "GET", RECONFIGURE).status, 200 if role in ROOT else 403, "reconfigure as " + role)
        own = site.change(role, "POST", SLURM + "job/allocate", {"job": body["job"]}).ok()["job_id"]
        equal(show(own, "%u"), user or "root", "the owner of an allocation of " + role)
        site.c.run("scancel", first, second, own).ok()
    return len(CHANGES) * len(USERS)


def check_accounting_changes(site):
    """What a role may not do, root does for it. The version changes from role to role."""
    def records():
        return {name: value for name, value in site.clients["root"].get(SLURMDB + "config").ok().items() if name != "meta"}

    problems = []
    for number, role in enumerate(USERS):
        for method, route, query, body, allowed in ACCOUNTING:
            path = in_all_versions(SLURMDB + route)[number % len(VERSIONS)]
            target, before = re.sub("{.*}", "new", path) + query, records()
            reply = site.document.check_reply(method, path, site.clients[role].request(method, target, body))
            changed = records() != before
            if changed != (role in allowed) or reply.status not in ((200,) if changed else (200, 403, 422)):
                problems.append("%s, as %s: status %d, changed: %s, %s" % (reply.what, role, reply.status, changed, reply.json["errors"]))
            if not changed:
                check(not allowed or reply.json["errors"] or reply.json["warnings"], "%s, as %s, claims success", reply.what, role)
                site.clients["root"].request(method, target, body).ok()
    check(not problems, "%s", "\n".join(problems))


# Each of these sends hundreds of requests one after another. As one test, they would outlast all others on a busy machine.
@test(sizes="ci full", seconds=400)
def test_web_roles_bad_tokens(t):
    site = Site(t)
    check_document(site.document)
    t.say("%d routes: %d requests", len(site.document.operations), check_bad_tokens(site))
    check_same_as_commands(site)
    site.scene.end()


@test(sizes="ci full", seconds=400)
def test_web_roles_read(t):
    site = Site(t)
    t.say("%d reads", check_reads(site))
    site.scene.end()


@test(sizes="ci full", seconds=400)
def test_web_roles_change_accounts(t):
    site = Site(t)
    check_accounting_changes(site)
    site.scene.end()


@test(sizes="ci full", seconds=400)
def test_web_roles_change_jobs(t):
    site = Site(t)
    t.say("%d changes", check_changes(site))
    site.scene.end()
