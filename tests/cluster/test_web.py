"""muster-web: jobs through REST, transports, limits and failover. test_web_roles.py covers rights and schemas."""
import concurrent.futures
import itertools
import json
import os
import pathlib
import select
import socket
import ssl
import time
import urllib.parse

import rest
from harness import SLOW, USER, check, equal, local, test, wait_until
from jwt_signer import openssl
from openapi_check import Document
from rest import MUSTER, SLURM, SLURMDB

TOKENS = {"AuthAltTypes": "auth/jwt"}
SUBMIT = SLURM + "job/submit"
FUTURE = 2000000000


def number(value):
    return {"set": True, "infinite": False, "number": value}


def job_body(c, script="true", **fields):
    return {"script": "#!/bin/sh\n%s\n" % script,
            "job": {"current_working_directory": c.home, "environment": ["PATH=/usr/bin:/bin"], **fields}}


def shown(c, job):
    """The fields of scontrol show job."""
    return dict(word.partition("=")[::2] for word in c.run("scontrol", "-o", "show", "job", job, env={"TZ": "UTC"}).ok().out.split())


# Fields of a job description, and the options of sbatch that mean the same.
SAME = [
    ({"name": "a", "comment": "b", "tasks": 2, "cpus_per_task": 2, "time_limit": number(90), "time_minimum": 30},
     "-J a --comment b -n2 -c2 -t90 --time-min 30"),
    ({"nodes": "2", "tasks_per_node": 2, "memory_per_node": number(512), "time_limit": {"infinite": True}},
     "-N2 --ntasks-per-node 2 --mem 512 -t UNLIMITED"),
    ({"minimum_nodes": 1, "maximum_nodes": 2, "memory_per_cpu": 100, "nice": 7, "requeue": False},
     "-N1-2 --mem-per-cpu 100 --nice=7 --no-requeue"),
    ({"tres_per_node": "gres/gpu:test:1", "required_nodes": ["n1"], "excluded_nodes": ["n2"]}, "--gres gpu:test:1 -w n1 -x n2"),
    ({"tres_per_job": "gres/gpu=2", "cpus_per_tres": "gres/gpu:2", "memory_per_tres": "gres:gpu:64"},
     "-G2 --cpus-per-gpu 2 --mem-per-gpu 64"),
    ({"tres_per_task": "gres/gpu:1", "tasks": 2, "shared": ["none"], "contiguous": True},
     "--tres-per-task gres/gpu:1 -n2 --exclusive --contiguous"),
    ({"array": "0-9%2", "standard_output": "o%a", "standard_error": "/tmp/e", "begin_time": number(FUTURE)},
     "-a 0-9%2 -o o%a -e /tmp/e -b 2033-05-18T03:33:20"),
    ({"mail_type": ["END", "TIME=90%"], "mail_user": "ann", "flags": ["KILL_INVALID_DEPENDENCY", "SPREAD_JOB"]},
     "--mail-type END,TIME_LIMIT_90 --mail-user ann --kill-on-invalid-dep=yes --spread-job"),
    ({"shared": ["topo"]}, "--exclusive=topo"),
    ({"oom_kill_step": 1, "cores_per_socket": 1}, "--oom-kill-step=1 --cores-per-socket 1"),
    ({"minimum_cpus_per_node": 2, "tres_per_job": "gres/gpu:4"}, "--mincpus 2 -G4"),
    ({"delay_boot": 120, "profile": ["TASK"]}, "--delay-boot 2 --profile TASK"),
    ({"required_switches": 1, "wait_for_switch": 90, "user_id": USER}, "--switches 1@1:30"),
    ({"segment_size": 2, "flags": ["SPREAD_SEGMENTS"]}, "--segment=2 --spread-segments"),
    ({"segment_size": 0, "required_switches": 0, "distribution_plane_size": 0}, ""),
    ({"account": "", "qos": None, "x11": [], "reboot": False, "priority": {"set": False, "number": 0}, "deadline": 0}, ""),
]
REFUSED = [
    ({"segment_size": -1}, 400, "segment"),
    ({"partition": "nosuch"}, 422, "partition"), ({"tasks": "many"}, 400, "many"),
    ({"tasks": [1]}, 400, "Invalid tasks: [1]; expected an integer"),
    ({"hold": "yes"}, 400, "true or false"), ({"burst_buffer": "x"}, 400, "burst_buffer is not supported"),
    ({"mail_type": ["SOON"]}, 400, '"SOON" in mail_type'), ({"user_id": "root"}, 403, "X-SLURM-USER-NAME"),
    ({"group_id": "0"}, 403, "group_id"),
    ({"current_working_directory": "relative"}, 400, "absolute path"), ({"environment": None}, 400, "environment is required"),
    ({"clusters": "elsewhere"}, 400, "elsewhere"), ({"tres_per_job": "cpu=2"}, 400, "gres/gpu"),
]
PER_JOB = {"JobId", "ArrayJobId", "JobName", "SubmitTime", "EligibleTime", "AccrueTime", "LastSchedEval", "AllocNode:Sid", "Command",
           "SubmitLine"}


def check_submissions(c, api, document):
    for fields, options in SAME:
        body = job_body(c, **{"hold": True, "standard_output": "out", **fields})
        reply = document.check_reply("POST", SUBMIT, api.post(SUBMIT, body)).ok()
        equal(reply["warnings"], [], "warnings for %s" % fields)
        ours = shown(c, reply["job_id"])
        theirs = shown(c, c.sbatch("-H", "-o", "out", *options.split(), "--wrap", "true", user=USER, env={"TZ": "UTC"}))
        equal({k: (ours.get(k), theirs.get(k)) for k in (ours.keys() | theirs.keys()) - PER_JOB if ours.get(k) != theirs.get(k)}, {},
              "differences between %s and sbatch %s" % (fields, options))
    equal(api.delete(SLURM + "jobs", {"user_name": USER, "job_state": ["PENDING"]}).ok()["status"], [], "failures of a wide cancel")
    for fields, status, message in REFUSED:
        document.check_reply("POST", SUBMIT, api.post(SUBMIT, job_body(c, **fields))).refused(status, message)
    for body, message in ((b"", "needs a JSON body"), (b"[]", "JSON object"), (b'{"job":\n', "line 2"), (b'{"a": "\xe9"}', "UTF-8"),
                          ("{}".encode("utf-16"), "UTF-8"), ({"script": "#!/bin/sh\n"}, "needs the object job"),
                          ({**job_body(c), "script": "echo"}, "#!"), ({**job_body(c), "script": None}, "script is required")):
        api.post(SUBMIT, body).refused(400, message)
    equal(c.run("squeue", "-h").ok().out, "", "the queue after the refusals")


def check_run(c, api):
    body = job_body(c, '#SBATCH -J ignored\necho "$(id -un) $1 $A $(umask) $(ulimit -n) $SLURM_JOB_NAME [$SLURM_JWT$TZ]"', name="rest",
                    time_limt=5,
                    argv=["job.sh", "one two"], environment=["PATH=/usr/bin:/bin", "A=x,y"], standard_output="run.out",
                    rlimits={"nofile": number(77)})
    reply = api.post(SUBMIT + "?submission_key=k", body).ok()
    job = reply["job_id"]
    equal([word in str(reply["warnings"]) for word in ("time_limt", "#SBATCH")], [True, True], "warnings")
    equal(api.post(SUBMIT + "?submission_key=k", body).ok()["job_id"], job, "the job of a repeated submission")
    c.wait_ended(job)
    equal(c.read("run.out"), USER + " one two x,y 0022 77 rest []\n", "the job's output")
    for query, found in (("job_name=rest&users=%s&start_time=%d&skip_steps" % (USER, time.time() - 600), [job]),
                         ("job_name=rest&users=root", []),
                         ("job_name=rest&start_time=1000&end_time=2000", [])):
        equal([record["job_id"] for record in api.get(SLURMDB + "jobs?" + query).ok()["jobs"]], found, "records for " + query)
    check("already" in api.delete(SLURM + "job/%d" % job).ok()["warnings"][0]["description"], "no warning for a job that has ended")
    component = job_body(c, hold=True)["job"]
    leader = api.post(SUBMIT, {"script": "#!/bin/sh\n", "jobs": [component, {"tasks": 2}]}).ok()["job_id"]
    equal(c.run("squeue", "-h", "-o", "%i %C").ok().out.split(), ["%d+0" % leader, "1", "%d+1" % leader, "2"], "a heterogeneous job")
    api.delete(SLURM + "job/%d" % leader).ok()


def check_updates(c, api, root):
    job = api.post(SUBMIT, job_body(c, "trap 'echo got >signal.out' USR1; echo >ready; while :; do sleep 0.1; done",
                                    hold=True)).ok()["job_id"]
    path = SLURM + "job/%d" % job
    before = "@%d" % api.get(path).ok()["meta"]["as_of"]["position"]
    api.post(path, {"name": "new name", "array": "1-2"}).refused(400, "array cannot be changed")
    api.post(path, {"nmae": "x"}).refused(400, "nmae")
    api.post(path, {"name": "new name", "time_limit": number(7), "hold": False}).ok()
    c.read("ready", 60)
    equal([(j["name"], j["job_state"]) for query in ("", "?at=" + before) for j in api.get(path + query).ok()["jobs"]],
          [("new name", ["RUNNING"]), ("sbatch", ["PENDING"])], "the job now and before")
    equal(shown(c, job)["TimeLimit"], "00:07:00", "the time limit")
    api.delete(path + "?signal=USR1&flags=BATCH_JOB").ok()
    equal(c.wait_text("signal.out", "\n", 60), "got\n", "what the signal's handler wrote")
    for body, message in (({}, "No job identification"), ({"jobs": []}, "jobs is empty"),
                          ({"user_name": USER, "nmae": "x"}, "unknown field"),
                          ({"job_name": ""}, "name"), ({"jobs": ["--me"]}, "--me")):
        api.delete(SLURM + "jobs", body).refused(400, message)
    api.delete(path + "?signal=LOUD").refused(400, "LOUD")
    equal(c.states(job)[job][0], "RUNNING", "the job after the refusals")
    api.delete(path).ok()
    equal(c.wait_ended(job)[job][0], "CANCELLED", "the job's state")
    for reply in (api.get(SLURM + "job/999"), api.delete(SLURM + "job/999"), api.post(SLURM + "job/999", {"name": "x"})):
        equal(reply.refused(404)["error_number"], 2017, "the error number of " + reply.what)
    equal(api.get(SLURMDB + "job/999").ok()["jobs"], [], "the records of an unknown job")
    api.get(SLURM + "node/n9").refused(404, "Failure to query node")
    root.post(SLURM + "node/n9", {"comment": "x"}).refused(404)
    root.post(SLURM + "node/n2", {"state": ["DRAIN"], "reason": "a fan"}).ok()
    equal(c.run("sinfo", "-h", "-n", "n2", "-o", "%E").ok().out, "a fan\n", "the node's reason")
    root.post(SLURM + "node/n2", {"state": ["RESUME"]}).ok()


def check_parameters(api, document):
    """Each one that the document lists is understood by the command behind the route."""
    samples = {"cluster": api.get(SLURM + "ping").ok()["meta"]["slurm"]["cluster"], "state": "COMPLETED", "node": "n1",
               "reason": "Priority",
               "qos": "normal", "default_qos": "normal", "preempt_mode": "cancel", "admin_level": "operator", "step": "1", "id": "1",
               "association": "1", "start_time": "now-1hour", "end_time": "now", "at": "now", "job_id": "1",
               "exit_code": "0", "reservation_id": "", "job_altered": "false"}
    problems = []
    for method, path, operation in document.operations:
        for parameter in operation["parameters"] if method == "GET" and path.startswith((SLURM, SLURMDB)) and "{" not in path else ():
            name = parameter["name"]
            value = {"true": "true", "Unix": "now", "Mini": "1", "Maxi": "9"}.get(parameter["description"][:4], "root")
            reply = api.get("%s?%s=%s" % (path, urllib.parse.quote(name), samples.get(name, value)))
            problems += [] if reply.status == 200 or parameter["name"] == "at" else ["%s: %s" % (reply.what, reply.json["errors"])]
    equal(problems, [], "refused parameters")
    for query, message in (("ping?at=now", 'Unknown query parameter "at"'), ("jobs?at=soon", "soon"),
                           ("job/--help", "dash"), ("jobs?at=%d" % FUTURE, "not in the past")):
        api.get(SLURM + query).refused(400, message)
    api.get(SLURMDB + "jobs?exit_code=x").refused(400, "exit_code")
    api.get(SLURMDB + "jobs?skip_steps=maybe").refused(400, "true or false")


@test(seconds=300)
def test_web_jobs(t):
    c = t.cluster(controllers=1, nodes=2, settings={**TOKENS, "KillWait": "1"})
    url = rest.serve(c, "--rate=10000")
    api, root = rest.Client(url, rest.token_of(c, USER)), rest.Client(url, rest.token_of(c))
    document = Document(api)
    check_submissions(c, api, document)
    check_run(c, api)
    check_updates(c, api, root)
    check_parameters(root, document)


def make_certificate(directory):
    openssl("req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=localhost", "-keyout", directory + "/key.pem",
            "-out", directory + "/cert.pem")
    return "--tls-cert=%s/cert.pem" % directory, "--tls-key=%s/key.pem" % directory


def check_start_up(t, c, tls):
    address = "127.0.0.1:%d" % local.free_ports(1)[0]
    for words, message in (([address], "Refusing to run as root"), (["-u", "nosuchuser", address], "nosuchuser"),
                           (["nowhere"], "HOST:PORT"),
                           (["127.0.0.1:%d" % c.c["web"]["port"]], "already in use"), (["unix:%s/rest.sock" % t.dir], "already in use"),
                           (["--rate=0"], "--rate"), ([tls[0]], "--tls-key"), (["--static=/nonexistent"], "/nonexistent"),
                           (["-u", USER, tls[0], tls[0].replace("cert=", "key="), address], "PEM")):
        c.run("muster-web", *words).refused(message)
    for public in (":6820", "0.0.0.0:6820", "[::]:6820", "192.0.2.1:6820"):
        for words in (["-t"], ["--static=/nonexistent"]):  # Neither would listen if the address were allowed.
            c.run("muster-web", *words, address, public).refused(public, "clear text", "--behind-tls-proxy")
        for words in (["--behind-tls-proxy"], ["--tls-cert=/nonexistent", "--tls-key=/nonexistent"]):
            c.run("muster-web", "-t", *words, public).ok()
    c.run("muster-web", "-t", "127.0.0.1:%d" % c.c["web"]["port"], "[::1]:6820", "unix:%s/rest.sock" % t.dir).ok()
    status = pathlib.Path("/proc/%d/status" % local.child_of(c.c, "web")).read_text()
    check("Uid:\t65534\t65534\t65534\t65534\n" in status and "CapEff:\t0000000000000000" in status, "muster-web is privileged: %s", status)


def check_static_files(t, client):
    page = client.get("/")
    policy = page.headers["Content-Security-Policy"]
    equal((page.status, page.headers["Content-Type"]), (200, "text/html; charset=utf-8"), "the page")
    check("default-src 'none'" in policy and "unsafe" not in policy and "http" not in policy, "the policy is not strict: %s", policy)
    for name in ("static/sub/a.js", "static/.hidden.js", "static/notes.txt", "outside.js"):
        pathlib.Path(t.dir, name).write_text("let a;")
    equal(client.get("/sub/a.js").text, "let a;", "a static file")
    for path in ("/../outside.js", "/%2e%2e/outside.js", "/sub/../../outside.js", "/" + t.dir + "/outside.js", "/.hidden.js", "/notes.txt",
                 "/sub"):
        client.get(path).refused(404, "Unknown path")


@test()
def test_web_transports(t):
    c = t.cluster(controllers=1, nodes=1, settings=TOKENS)
    os.makedirs(t.dir + "/static/sub")
    tls, token = make_certificate(t.dir), rest.token_of(c, USER)
    for _ in range(2):  # The second start finds the first one's socket file.
        rest.serve(c, *tls, "--static=%s/static" % t.dir, "unix:%s/rest.sock" % t.dir)
    context = ssl.create_default_context(cafile=t.dir + "/cert.pem")
    context.check_hostname = False
    secure = rest.Client(local.web_url(c.c).replace("http", "https"), token, tls=context)
    unix = rest.Client("unix:%s/rest.sock" % t.dir, token, USER)
    for client in (secure, unix):
        for path in (SLURM + "ping", SLURM + "ping/", "/" + SLURM + "ping"):
            equal(client.get(path).ok()["pings"][0]["pinged"], "UP", path)
    anonymous = rest.Client(unix.url)
    anonymous.get(SLURM + "ping").refused(401, "no token")
    equal(anonymous.get(MUSTER + "whoami", {"Authorization": "Bearer " + token}).ok()["user"], USER, "the user of a bearer token")
    unix.get("/slurm/v0.0.46/ping").refused(404, "/openapi.json")
    unix.request("PUT", SLURM + "jobs").refused(405, "DELETE, GET")
    unix.get(SUBMIT).refused(405, "POST")
    equal(unix.request("HEAD", SLURM + "nodes").status, 200, "the status of HEAD")
    check_static_files(t, anonymous)
    check_start_up(t, c, tls)
    check(token not in c.read(c.dir + "/log/web.err"), "the log has a token")


def begin_upload(client, length=100):
    """Gives the connection once the server has admitted the request, or its first line if it has refused it."""
    connection = client.connect()
    connection.putrequest("POST", SUBMIT)
    for name, value in {**client.headers, "Content-Length": length, "Expect": "100-continue"}.items():
        connection.putheader(name, value)
    connection.endheaders()
    line = connection.sock.recv(4096).decode().partition("\r\n")[0]
    return connection if " 100 " in line else line


def first_refusal(client, path, expected):
    return wait_until("a refusal", 30, lambda: next((r for r in (client.get(path) for _ in range(50)) if r.status != expected), None))


@test()
def test_web_limits(t):
    c = t.cluster(controllers=1, nodes=1, settings=TOKENS)
    tokens = {user: rest.token_of(c, user) for user in (USER, "games", "lp", "uucp", None)}
    url = rest.serve(c, "--max-requests=4", "--max-connections=12")
    clients = {user: rest.Client(url, token) for user, token in tokens.items()}
    check(" 413 " in begin_upload(clients[None], (8 << 20) + 1), "a large body was not refused before it was sent")
    check(" 401 " in begin_upload(rest.Client(url)), "a stranger's body was not refused before it was sent")
    uploads = [begin_upload(clients[USER])]
    clients[USER].get(SLURM + "ping").refused(429, "concurrent requests of this user: the limit is 1")
    uploads += [begin_upload(clients[user]) for user in ("games", "lp", "uucp")]
    busy = clients[None].get(SLURM + "ping")
    busy.refused(503, "requests in progress: the limit is 4")
    equal(busy.headers["Retry-After"], "1", "Retry-After")
    idle = [socket.create_connection(("127.0.0.1", c.c["web"]["port"]), 20 * SLOW) for _ in range(9)]
    equal({s.recv(1) for s in select.select(idle, [], [], 20 * SLOW)[0]}, {b""}, "what connections past the limit receive")
    for connection in uploads + idle:
        connection.close()
    wait_until("service after the load", 30, lambda: local.web_answers(c.c) and clients[USER].get(SLURM + "ping").status == 200)

    url = rest.serve(c, "--rate=1")
    known = rest.Client(url, tokens["games"])
    known.get(SLURM + "ping").ok()
    first_refusal(rest.Client(url, tokens[USER]), SLURM + "ping", 200).refused(429, "requests a second from this user: the limit is 1")
    first_refusal(rest.Client(url, tokens[USER][:-4] + "AAAA"), SLURM + "ping", 401).refused(429, "invalid tokens")
    rest.Client(url, tokens["lp"]).get(SLURM + "ping").ok()
    replies = (rest.Client(url, "%s%04d" % (tokens[USER][:-4], n)).get(SLURM + "ping") for n in range(1000))
    next(reply for reply in replies if reply.status != 401).refused(429, "invalid tokens")
    known.get(SLURM + "ping").ok()


@test(sizes="ci full")
def test_web_failover(t):
    """Concurrent users get only their own replies, also while the leader is killed."""
    c = t.cluster(controllers=3, nodes=1, settings={**TOKENS, "PrivateData": "jobs"})
    url = rest.serve(c, "--rate=10000")
    users = (USER, "games", "lp", "uucp")
    clients = {user: rest.Client(url, rest.token_of(c, user)) for user in users}

    def work(user):
        jobs = []
        for turn in range(12):
            if (user, turn) == (USER, 4):
                c.kill(leader)
            jobs.append(clients[user].post(SUBMIT, job_body(c, hold=True, name=user)).ok()["job_id"])
            reply = clients[user].get(SLURM + "jobs").ok()
            equal({job["name"] for job in reply["jobs"]} | {reply["meta"]["client"]["user"]}, {user}, "names in the reply to " + user)
        equal(sorted(job["job_id"] for job in reply["jobs"]), jobs, "the jobs of " + user)

    leader = c.leader()
    with concurrent.futures.ThreadPoolExecutor(len(users)) as pool:
        list(pool.map(work, users))
    second = c.leader()
    c.kill(second)
    wait_until("a warning", 30, lambda: "no quorum" in str(clients[USER].get(SLURM + "ping").ok()["warnings"]))
    c.start(second)
    c.start(leader)
    c.leader()
    c.run("scancel", "-t", "PENDING").ok()
    c.check_equal()


def cancelled_in(stream, count):
    """The next COUNT jobs whose cancellation STREAM reports."""
    jobs = (change["job_id"] for _, event in stream for change in event["changes"] if change["action"] == "cancel")
    return list(itertools.islice(jobs, count))


@test(seconds=240)
def test_web_events(t):
    c = t.cluster(controllers=3, nodes=1, settings=TOKENS)
    url = rest.serve(c, "--max-streams=16")
    token = rest.token_of(c, USER)
    api, events = rest.Client(url, token), MUSTER + "events"

    def cancel_new_job(user=USER):
        job = c.sbatch("--hold", "--wrap", "true", user=user)
        c.run("scancel", job, user=user).ok()
        return job

    jobs = [cancel_new_job()]
    stream, second = rest.Stream(api, events), rest.Stream(api, events)
    api.get(events).refused(429, "streams of this user: the limit is 2")
    second.close()
    cancel_new_job("games")
    jobs.append(cancel_new_job())
    equal(cancelled_in(stream, 1), jobs[1:], "the user's own new events")
    leader = c.leader()
    c.kill(leader)
    jobs.append(cancel_new_job())
    equal(cancelled_in(stream, 1), jobs[2:], "events after a failover")
    c.start(leader)
    stream.close()

    jobs.append(cancel_new_job())
    url = rest.serve(c)
    api = rest.Client(url, token)
    resumed = rest.Stream(api, events + "?from=@1", stream.last_id)
    equal(cancelled_in(resumed, 1), jobs[3:], "the next event after resuming on a new server")
    resumed.close()

    root = rest.Client(url, rest.token_of(c))
    end = "?at=@%d" % root.get(SLURM + "jobs").ok()["meta"]["as_of"]["position"]
    everything = [event for _, event in rest.Stream(root, events + end)]
    printed = [json.loads(line) for line in c.run("muster", "events", "--json=2", "--to", end[4:]).ok().out.splitlines()]
    equal(everything, printed, "the stream and muster events")
    for index in t.draw.sample(range(len(everything)), 5):
        rest_of_it = rest.Stream(root, events + end, "%(pos)d.%(part)d" % everything[index])
        equal([event for _, event in rest_of_it], everything[index + 1:], "the events after number %d" % index)
    equal(cancelled_in(rest.Stream(api, events + end + "&from=now-1hour"), 9), jobs, "the user's past events")
    api.get(events, {"Last-Event-ID": "x"}).refused(400, "Last-Event-ID")
    api.get(events + "?from=soon").refused(400, "soon")

    def stream_with_short_token():
        client = rest.Client(url, rest.token_of(c, USER, "lifespan=2"))
        reply = client.get(events)
        return reply.status == 200 and reply.text

    last = wait_until("a stream that starts before its token expires", 60, stream_with_short_token).strip().rpartition("\n\n")[2]
    check(last.startswith("event: error\n") and "expired" in last, "the end of a stream whose token expires: %r", last)
    c.check_equal()
