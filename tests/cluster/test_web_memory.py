"""muster-web refuses a request that is too large before the work, and shares its memory among the users."""
import json
import os

import rest
from harness import USER, check, equal, test, wait_until
from rest import SLURM, SLURMDB

MIB = 1 << 20


def start(t, *words):
    with open(os.open(t.dir + "/jwt.key", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as f:
        f.write(os.urandom(32))
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt", "AuthAltParameters": "jwt_key=%s/jwt.key" % t.dir})
    url = rest.serve(c, "--rate=10000", *words)
    return c, rest.Client(url, rest.token_of(c)), rest.Client(url, rest.token_of(c, USER))


def names(prefix, count):
    return ["%s%d" % (prefix, number) for number in range(count)]


@test(sizes="ci full")
def test_web_refuses_large_accounting_requests_early(t):
    c, root, user = start(t)
    c.run("sacctmgr", "-i", "add", "account", "lab").ok()
    product = {"association_condition": {"accounts": ["lab"], "users": names("u", 300), "partitions": names("p", 300)}}
    user.post(SLURMDB + "users_association", product).refused(403)
    root.post(SLURMDB + "users_association", product).refused(413, "90000 associations", "send them in parts")
    keys = {"wckeys": [{"name": name, "user": "root"} for name in names("key", 12000)]}
    user.post(SLURMDB + "wckeys", keys).refused(403)
    root.post(SLURMDB + "wckeys", keys).refused(413, "WCKeys are too many")
    user.post(SLURMDB + "users", {"users": [{"name": name} for name in names("u", 2000)]}).refused(413, "2000 users")
    user.post(SLURMDB + "associations", {"associations": [{"account": "lab", "qos": names("q", 2000)}]}).refused(413, "2000 items")
    # Each of these users takes three changes, which the lengths of the lists do not show.
    root.post(SLURMDB + "users_association", {"association_condition": {"accounts": ["lab"], "users": names("u", 600)}}).refused(413, "999")
    check(c.run("sacctmgr", "-nP", "show", "user", "format=user").ok().out == "root\n", "a refused request added users")
    root.post(SLURMDB + "users_association", {"association_condition": {"accounts": ["lab"], "users": names("u", 300)}}).ok()
    found = root.request("GET", SLURMDB + "associations", {"user": names("nobody", 5000) + ["u7"]}).ok()["associations"]
    check([association["user"] for association in found] == ["u7"], "a long filter finds %s", found)


@test()
def test_web_memory_is_shared(t):
    """With 64 MiB, a user has 16, and the work on one body 2."""
    c, root, user = start(t, "--max-memory=64")
    user.post(SLURM + "job/submit", {"job": {"environment": [{}] * 50000}}).refused(413, "more than 2 MiB", "--max-memory")

    def begin_upload():
        connection = user.connect()
        connection.putrequest("POST", SLURM + "job/submit")
        for name, value in {**user.headers, "Content-Length": 7 * MIB, "Expect": "100-continue"}.items():
            connection.putheader(name, value)
        connection.endheaders()
        return connection, connection.sock.recv(4096).decode()

    uploads = [begin_upload() for _ in range(3)]
    check([reply.split()[1] for _, reply in uploads] == ["100", "100", "429"], "three bodies of 7 MiB: %s", [reply for _, reply in uploads])
    user.delete(SLURM + "job/%d" % c.sbatch("-H", "--wrap", "true", user=USER)).ok()
    root.request("GET", SLURMDB + "users", b" " * (7 * MIB)).ok()
    for connection, _ in uploads:
        connection.close()

    def is_admitted():
        connection, reply = begin_upload()
        connection.close()
        return reply.split()[1] == "100"

    wait_until("the user's share to be free again", 60, is_admitted)


@test(sizes="ci full")
def test_web_long_reply_streams(t):
    """The reply is longer than a user's 16 MiB. Jobs change while it is half read, and it still shows one moment."""
    c, root, user = start(t, "--max-memory=64")
    c.run("muster", "bench", "submit", "-c", 16, "-n", 4000, timeout=300).ok()
    for _ in range(3):
        connection, response = user.open("GET", SLURM + "jobs")
        check(response.read(100).startswith(b'{"meta":'), "the reply does not start with its meta part")
        response.close()
        connection.close()
    connection, response = user.open("GET", SLURM + "jobs")
    equal((response.status, response.headers["Transfer-Encoding"]), (200, "chunked"), "the status and the encoding")
    text = response.read(MIB)
    c.run("scancel", 4000).ok()
    text += response.read()
    connection.close()
    check(len(text) > 16 * MIB, "the reply has only %d bytes", len(text))
    reply = json.loads(text)
    equal([(job["job_id"], job["job_state"]) for job in reply["jobs"]], [(job, ["PENDING"]) for job in range(1, 4001)], "the jobs")
    equal((reply["errors"], reply["warnings"]), ([], []), "the end of the reply")
    printed = c.run("squeue", "--json", "--at", "@%(position)d,%(now_usec)d" % reply["meta"]["as_of"], user=USER).ok().out
    check(json.loads(printed)["jobs"] == reply["jobs"], "squeue --json lists other jobs for that moment")
    check("Content-Length" in root.get(SLURM + "job/1").headers, "a short reply has no length")
