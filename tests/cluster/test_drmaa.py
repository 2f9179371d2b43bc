"""libdrmaa.so, through Debian's python3-drmaa and from C. Python cannot load a library with sanitizers, so it gets the plain one."""
import concurrent.futures
import contextlib
import ctypes
import datetime
import importlib
import os
import pathlib
import pwd
import re
import shutil
import socket
import socketserver
import struct
import subprocess
import sys
import threading
import time

import inject
from harness import TOP, USER, Failed, check, equal, local, test, wait_until
from test_ends import EAT
from test_munge import Munge, far

PYTHON = {"sizes": "ci full", "build": "plain", "prolog": False}
FOREVER, ANY, ALL = -1, "DRMAA_JOB_IDS_SESSION_ANY", "DRMAA_JOB_IDS_SESSION_ALL"
GATED = "while [ ! -e gate ]; do sleep 0.1; done; exit $0"
BURN = "import time\nblock = b'x' * (40 << 20)\nwhile time.process_time() < 0.3: pass"
FILTER = """function slurm_job_submit(job)
    if job.name == "banned" then slurm.log_user("choose another name") return slurm.ERROR end
    return slurm.SUCCESS
end
function slurm_job_modify() return slurm.SUCCESS end
"""


def library(build="MUSTER_BUILD"):
    return os.environ[build] + "/cli/drmaa/libdrmaa.so.1"


def load(c):
    """Python's module, for this process as a client of C."""
    os.environ.update(local.environment(c.c), DRMAA_LIBRARY_PATH=library())
    os.chdir(c.home)
    sys.path.append("/usr/lib/python3/dist-packages")  # The tests may run in another Python than Debian's.
    return importlib.import_module("drmaa")


def start(c):
    session = load(c).Session()
    session.initialize()
    return session


@contextlib.contextmanager
def as_user():
    """Only the library may be called meanwhile."""
    user = pwd.getpwnam(USER)
    os.setegid(user.pw_gid)
    os.seteuid(user.pw_uid)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)


def template(session, *words, **attributes):
    jt = session.createJobTemplate()
    jt.remoteCommand, jt.args, jt.nativeSpecification = words[0], words[1:], "--mem=100"
    for name, value in attributes.items():
        check(name in vars(type(jt)), "there is no attribute %s", name)
        setattr(jt, name, value)
    return jt


def run(session, *words, **attributes):
    return session.runJob(template(session, *words, **attributes))


def outcome(end):
    kinds = ("exited", end.hasExited), (end.terminatedSignal, end.hasSignal), ("aborted", end.wasAborted)
    return (*(word for word, is_set in kinds if is_set), end.exitStatus, end.resourceUsage.get("state"))


def refused(error, text, function, *arguments, **more):
    try:
        function(*arguments, **more)
    except importlib.import_module("drmaa").errors.DrmaaException as exception:
        equal(type(exception).__name__, error + "Exception", str(exception))
        check(text in str(exception), "%r is not in %r", text, str(exception))
        return
    raise Failed("%s%r was not refused" % (function.__name__, (arguments, more)))


def shown(c, job):
    return dict(re.findall(r"(\w+)=(\S*)", c.run("scontrol", "show", "job", job).ok().out))


def wait_state(session, job, state):
    wait_until("%s to be %s" % (job, state), 60, lambda: session.jobStatus(job) == state)


def in_thread(function, *arguments, **more):
    """A future. Its thread does not keep a failed test from ending."""
    future = concurrent.futures.Future()

    def work():
        try:
            future.set_result(function(*arguments, **more))
        except Exception as trouble:
            future.set_exception(trouble)
    threading.Thread(target=work, daemon=True).start()
    return future


def result(future):
    wait_until("the end of a call", 120, future.done)
    return future.result()


@test(**PYTHON)
def test_drmaa_ends(t):
    c = t.cluster(controllers=1, nodes=1, cpus=8, settings={"MinJobAge": "2"})
    s = start(c)
    ends = {run(s, "true"): ("exited", 0, "COMPLETED"),
            run(s, "sh", "-c", "exit 255"): ("exited", 255, "FAILED"),
            run(s, "no-such-program"): ("exited", 127, "FAILED"),
            run(s, "sh", "-c", "kill -USR1 $$"): ("SIGUSR1", 138, "FAILED"),
            run(s, "true", outputPath=":" + c.home): ("aborted", 1, "FAILED"),
            run(s, "true", workingDirectory=c.home + "/missing", outputPath=":/dev/null"): ("exited", 1, "FAILED")}
    held = run(s, "true", jobSubmissionState="drmaa_hold")
    plain = run(s, "sh", "-c", "touch plain; exec sleep 1000")
    polite = run(s, "sh", "-c", "trap 'exit 0' TERM; touch polite; sleep 1000 & wait")
    burner = run(s, "python3", "-c", BURN)
    c.read("plain", 60), c.read("polite", 60)
    for job in held, plain, polite:
        s.control(job, "terminate")
    ends.update({held: ("aborted", 1, "CANCELLED"), plain: ("SIGTERM", 143, "CANCELLED"), polite: ("SIGTERM", 143, "CANCELLED")})
    equal({job: outcome(s.wait(job, FOREVER)) for job in ends}, ends, "the ends")
    refused("InvalidJob", "reported already", s.wait, held, FOREVER)

    usage = s.wait(burner, 120).resourceUsage
    check(float(usage["cpu"]) >= 0.25 and int(usage["mem"]) >= 40 << 20, "the usage is too low: %s", usage)
    fields = c.run("sacct", "-nP", "--noconvert", "-j", burner + ".batch", "-o", "MaxRSS").ok().out.split()
    equal(usage["mem"], str(int(fields[-1].rstrip("K")) * (1024 if fields[-1].endswith("K") else 1)), "the memory, against sacct")
    times = c.run("sacct", "-XnP", "-j", burner, "-o", "Submit,Start,End", env={"SLURM_TIME_FORMAT": "%s"}).ok().out.strip()
    equal("{submission_time}|{start_time}|{end_time}".format(**usage), times, "the times, against sacct")

    tasks = s.runBulkJobs(template(s, "sh", "-c", "exit $SLURM_ARRAY_TASK_ID"), 1, 3, 1)
    wait_until("an empty queue", 120, lambda: not c.run("squeue", "-h", "-t", "all").ok().out, 0.3)
    equal(outcome(s.wait(ANY, 0))[:2], ("exited", 1), "a task that has left the queue")
    s.exit()
    s.initialize()
    ends.update({task: ("exited", int(task[-1]), "FAILED") for task in tasks})
    equal({job: outcome(s.wait(job, 0)) for job in ends}, ends, "the ends, from history in a new session")
    equal([s.jobStatus(job) for job in (burner, held, tasks[1])], ["done", "failed", "failed"], "states from history")
    s.control(burner, "terminate")
    refused("HoldInconsistentState", "not pending", s.control, burner, "hold")
    refused("InvalidJob", "one task", s.jobStatus, tasks[0].split("_")[0])
    s.exit()


@test(**PYTHON)
def test_drmaa_interruptions(t):
    c = t.cluster(controllers=1, nodes=1, cpus=8)
    s = start(c)
    greedy = run(s, "python3", "-c", EAT, nativeSpecification="--mem=60")
    equal(outcome(s.wait(greedy, FOREVER)), ("SIGKILL", 137, "OUT_OF_MEMORY"), "an OOM kill")
    again, cancelled = [run(s, "sh", "-c", '[ -z "$SLURM_RESTART_COUNT" ] || exit 9; touch $0; exec sleep 1000', name) for name in "ab"]
    lost = run(s, "sh", "-c", "touch c; exec sleep 1000", nativeSpecification="--mem=100 --no-requeue")
    for name in "abc":
        c.read(name, 60)
    wait = in_thread(s.wait, again, FOREVER)
    c.run("scontrol", "suspend", lost).ok()
    equal(s.jobStatus(lost), "system_suspended", "after scontrol suspend")
    refused("ResumeInconsistentState", lost, s.control, lost, "resume")
    c.run("scontrol", "resume", lost).ok()
    for job in again, cancelled:
        c.run("scontrol", "requeuehold", job).ok()
        wait_state(s, job, "user_on_hold")
    refused("ExitTimeout", "not ended", s.wait, ANY, 0)
    with as_user():
        equal(s.jobStatus(again), "user_on_hold", "a requeued job, from the accounting records")
    s.control(cancelled, "terminate")
    equal(outcome(s.wait(cancelled, FOREVER)), ("aborted", 1, "CANCELLED"), "a job cancelled between two runs")
    c.run("scontrol", "update", "jobid=" + again, "starttime=now").ok()
    s.control(again, "release")
    equal(outcome(result(wait)), ("exited", 9, "FAILED"), "the second run")
    c.run("scontrol", "update", "nodename=n1", "state=down", "reason=test").ok()
    end = s.wait(lost, FOREVER)
    equal((end.hasExited, end.wasAborted, end.resourceUsage["state"]), (False, False, "NODE_FAIL"), "after a node failure")
    check(end.exitStatus, "the exit code is 0")
    equal(shown(c, lost)["JobState"], "NODE_FAIL", "the state that Galaxy then asks scontrol for")
    s.exit()


@test(**PYTHON)
def test_drmaa_attributes(t):
    c = t.cluster(controllers=1, nodes=1, cpus=8, settings={"MailProg": "/bin/true"})
    s, home = start(c), pathlib.Path(c.home)
    hostile = ["", "two words", "$(touch bad)", "`touch bad`", "it's", '"', "\\", "a\nb", "*", "%j", "-x", "é", "$drmaa_incr_ph$"]
    directory = home / "it's $(touch bad) %j"
    directory.mkdir()
    program = directory / "a=b; c"
    program.write_text("#!/usr/bin/python3\nimport os, sys\n"
                       "print(ascii([sys.argv[1:], os.getcwd(), os.umask(0), sys.stdin.read(),\n"
                       "             [os.environ.get(name) for name in ('A', 'odd.name', 'OWN', 'SLURM_CPU_FREQ_REQ')]]))\n"
                       "print('error', file=sys.stderr)")
    program.chmod(0o755)
    (directory / "in%x").write_text("input")
    os.environ.update(OWN="own", A="replaced")
    os.umask(0o027)
    environ = ctypes.POINTER(ctypes.c_char_p).in_dll(ctypes.CDLL(None), "environ")

    def process():
        status = pathlib.Path("/proc/self/status").read_text()
        return list(iter(iter(environ).__next__, None)), os.getcwd(), re.findall(r"(?:Umask|Sig(?:Blk|Ign|Cgt)|Threads):.*", status)

    before = process()
    files = {"workingDirectory": str(directory), "inputPath": ":in%x"}
    jobs = [run(s, str(program), *hostile, jobEnvironment={"A": "$(touch bad)\n'", "odd.name": "1"}, outputPath="host:$drmaa_wd_ph$/out%",
                errorPath=":%s/err" % c.home, nativeSpecification="--mem=100 --cpu-freq=low -o unused", **files),
            run(s, str(program), jobEnvironment={"A": "set"}, outputPath=":joined", errorPath=":unused", joinFiles=True,
                nativeSpecification="--mem=100 --export=NIL", **files)]
    s.synchronize(jobs, FOREVER, True)
    equal(process(), before, "the program's environment, directory, umask, signals and threads")
    equal((directory / "out%").read_text().strip(),
          ascii([hostile, str(directory), 0o027, "input", ["$(touch bad)\n'", "1", "own", "Low"]]), "the job's view")
    equal(c.read("err"), "error\n", "the error file")
    equal(sorted((directory / "joined").read_text().splitlines()),
          [ascii([[], str(directory), 0o027, "input", ["set", None, None, None]]), "error"], "joined files")
    equal([*home.rglob("bad"), *home.rglob("unused")], [], "files that must not exist")

    for index in 2, 5:
        (home / ("task%d" % index)).mkdir()
    tasks = s.runBulkJobs(template(s, "pwd", workingDirectory=c.home + "/task$drmaa_incr_ph$", outputPath=":out.$drmaa_incr_ph$"), 2, 7, 3)
    equal([task.split("_")[1] for task in tasks], ["2", "5"], "the indexes")
    s.synchronize([ALL], FOREVER, True)
    equal([c.read("task%d/out.%d" % (i, i)) for i in (2, 5)], ["%s/task%d\n" % (c.home, i) for i in (2, 5)], "the tasks' directories")
    refused("InvalidJob", "no job left", s.wait, ANY, FOREVER)

    def held(**attributes):
        return shown(c, run(s, "/bin/true", jobSubmissionState="drmaa_hold", **attributes))

    os.environ.update(TZ="UTC")
    time.tzset()
    elapsed = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0, tzinfo=None) - datetime.timedelta(minutes=5)
    job = held(jobName="name", workingDirectory="$drmaa_hd_ph$/dir", hardWallclockTimeLimit=b"1:90:1",
               hardRunDurationLimit=b"99999", email=["ann", "bob"], startTime="2090/12/31 16:47:27 -07:00", deadlineTime="01/02 03:04",
               nativeSpecification="-J other -t 5 # remark\n -c2 \\\n --comment=a#'b\\'\"\\\"\"")
    expected = {"JobName": "name", "WorkDir": pwd.getpwuid(0).pw_dir + "/dir", "TimeLimit": "02:31:00", "MailUser": "ann,bob",
                "MailType": "END,FAIL", "Deadline": "2091-01-02T03:04:00", "Comment": "a#b\\\"", "Task": "2", "Command": "/bin/true"}
    equal({name: job.get(name) for name in expected}, expected, "the job's fields")
    tomorrow = (elapsed + datetime.timedelta(days=1)).isoformat()
    for text, moment in ("2090/12/31 16:47:27 -07:00", "2090-12-31T23:47:27"), (elapsed.strftime("%H:%M:%S"), tomorrow):
        equal(shown(c, run(s, "true", startTime=text))["EligibleTime"], moment, "the start time " + text)
    check(held(email=["ann"], blockEmail=True).get("MailType", "NONE") in ("NONE", "None"), "mail is not blocked")
    s.control(ALL, "terminate")
    s.exit()


@test(**PYTHON)
def test_drmaa_errors(t):
    c = t.cluster(controllers=1, nodes=1, settings={"JobSubmitPlugins": "lua"}, start=False)
    pathlib.Path(c.dir, "job_submit.lua").write_text(FILTER)
    local.up(c.c, None, c.waiting)
    s = load(c).Session()
    refused("NoActiveSession", "drmaa_init", s.jobStatus, "1")
    refused("InvalidContactString", c.c["name"], s.initialize, "other")
    conf, os.environ["SLURM_CONF"] = os.environ["SLURM_CONF"], "/no/such.conf"
    refused("DrmsInit", "/no/such.conf", s.initialize)
    os.environ["SLURM_CONF"] = conf
    s.initialize(c.c["name"])
    refused("AlreadyActiveSession", "drmaa_exit", s.initialize)
    equal((s.contact, s.drmsInfo.split()[0], s.drmaaImplementation.split()[0], str(s.version)),
          (c.c["name"], "SLURM", "Muster", "1.0"), "the names")

    value, form = "InvalidAttributeValue", "InvalidAttributeFormat"
    for attribute, text, error, says in (
            ("jobCategory", "big", value, "drmaa_job_category"), ("transferFiles", "o", value, "drmaa_transfer_files"),
            ("softWallclockTimeLimit", b"5", value, "drmaa_wct_slimit"), ("softRunDurationLimit", b"5", value, "drmaa_duration_slimit"),
            ("hardWallclockTimeLimit", 60, form, "drmaa_wct_hlimit"), ("hardRunDurationLimit", b"0", value, "one second"),
            ("startTime", "02/30 10:00", form, "drmaa_start_time"), ("deadlineTime", "24:00", form, "drmaa_deadline_time"),
            ("jobSubmissionState", "later", value, "drmaa_hold"), ("jobEnvironment", {"": "x"}, form, "NAME=VALUE"),
            ("remoteCommand", "", value, "drmaa_remote_command"),
            ("errorPath", ":e.$drmaa_incr_ph$", value, "drmaa_error_path"), ("inputPath", "host:", value, "[HOST]:PATH")):
        refused(error, says, run, s, "true", **{attribute: text})
    for native, error, says in (
            ("--no-such", value, "'--no-such'"), ("-J 'open", value, "quote"), ("-n1 : -n2", value, '":"'), ("--mem=much", value, "much"),
            ("--array=1-3", value, "drmaa_run_bulk_jobs"), ("-W", value, "--wait"), ("--uid=nobody", value, "--uid"),
            ("--help", value, "--help"), ("--bb=x", value, "--bb"), ("--mem-bind=odd", value, "--mem-bind"),
            ("-M other", value, "--clusters=other is not supported"),
            ("--mem=1 --mem-per-cpu=1", "ConflictingAttributeValues", "--mem"), ("-p none", "DeniedByDrm", "partition"),
            ("-J banned", "DeniedByDrm", "choose another name")):
        refused(error, says, run, s, "true", nativeSpecification=native)
    refused("InvalidArgument", "from 3 to 2", s.runBulkJobs, template(s, "true"), 3, 2, 1)
    equal(c.states(), {}, "the jobs")
    for job in "999", "1.0", "1_[1-2]", "x":
        refused("InvalidJob", job, s.jobStatus, job)
    refused("InvalidJob", "999", s.wait, "999", FOREVER)
    s.exit()
    refused("NoActiveSession", "drmaa_init", s.exit)


@test(**dict(PYTHON, sizes="fast ci full"))
def test_drmaa_control(t):
    """As an ordinary user, in a process that was root at its last call."""
    c = t.cluster(controllers=1, nodes=1)
    s = start(c)
    of_root = run(s, "true", jobSubmissionState="drmaa_hold")
    s.exit()
    s.initialize()
    equal(s.jobStatus(of_root), "user_on_hold", "root's job")
    with as_user():
        equal(s.jobStatus(of_root), "user_on_hold", "another user's job")
        refused("Authorization", of_root, s.control, of_root, "terminate")
        job = run(s, "sh", "-c", "sleep 1000 & echo $! >pid.new; mv pid.new pid; wait", jobSubmissionState="drmaa_hold")
        began = time.monotonic()
        refused("ExitTimeout", "not ended", s.wait, job, 1)
        check(time.monotonic() - began >= 0.99, "the wait ended early")
        refused("ExitTimeout", "not ended", s.wait, ANY, 0)
        refused("ExitTimeout", "not ended", s.synchronize, [ALL], 0, True)
        refused("SuspendInconsistentState", "not running", s.control, job, "suspend")
        s.control(job, "release")
        wait_state(s, job, "running")
        child = int(c.read("pid", 60))
        for action, error in ("hold", "Hold"), ("release", "Release"), ("resume", "Resume"):
            refused(error + "InconsistentState", job, s.control, job, action)
        for action, state, letter in ("suspend", "user_suspended", "T"), ("resume", "running", "S"), ("suspend", "user_suspended", "T"):
            s.control(job, action)
            equal(s.jobStatus(job), state, "the state after " + action)
            wait_until("the job's process to be in state " + letter, 30, lambda: inject.process_state(child) == letter)
        s.control(job, "terminate")
        equal(outcome(s.wait(job, FOREVER)), ("SIGTERM", 143, "CANCELLED"), "the end of a suspended job")

        tasks = s.runBulkJobs(template(s, "true", startTime="2090/01/01 00:00"), 1, 5, 1)
        s.control(tasks[1], "hold")
        s.control(tasks[3], "terminate")
        equal([s.jobStatus(task) for task in tasks],
              ["queued_active", "user_on_hold", "queued_active", "failed", "queued_active"], "the tasks")
        s.control(ALL, "hold")
        equal([s.jobStatus(task) for task in tasks].count("user_on_hold"), 4, "the held tasks")
    equal(shown(c, job)["UserId"].split("(")[0], USER, "the job's owner")
    c.run("scontrol", "hold", tasks[0]).ok()
    with as_user():
        equal(s.jobStatus(tasks[0]), "system_on_hold", "after an operator's hold")
        refused("Authorization", tasks[0], s.control, tasks[0], "release")
        s.control(ALL, "terminate")
        equal({end.jobId: outcome(end) for end in [s.wait(ANY, FOREVER) for _ in tasks]},
              dict.fromkeys(tasks, ("aborted", 1, "CANCELLED")), "the tasks' ends")
    equal(s.jobStatus(of_root), "user_on_hold", "the job from outside the session")
    s.control(of_root, "terminate")
    s.exit()


@test(**PYTHON)
def test_drmaa_threads_and_failover(t):
    """Over TCP, as on a login host."""
    munge = Munge(t, t.dir + "/munge")
    c = t.cluster(controllers=3, nodes=1, cpus=8, settings={"AuthInfo": "socket=" + munge.socket, "MessageTimeout": "60"})
    s = load(c).Session()
    os.environ.update(far(c, "login"))
    s.initialize()
    gated = [run(s, "sh", "-c", GATED, code) for code in (3, 4)]
    for job in gated:
        wait_state(s, job, "running")
    waits = [in_thread(s.wait, gated[0], FOREVER), in_thread(s.synchronize, gated, FOREVER, False)]
    submitted, failed_over = [], threading.Event()

    def submit():
        while not failed_over.wait(0.05):
            job = run(s, "true", jobSubmissionState="drmaa_hold")
            submitted.append(job)
            equal(s.jobStatus(job), "user_on_hold", "a job just submitted")

    submitters = [in_thread(submit) for _ in range(3)]
    for _ in range(2):
        count = len(submitted)
        wait_until("submissions", 60, lambda: len(submitted) > count + 5 or any(future.done() for future in submitters), 0.02)
        leader = c.leader()
        c.kill(leader)
        check(c.leader(60) != leader, "the leader has stayed")
        pos = max(digest[0] for digest in c.digests().values())
        c.start(leader)
        wait_until("the return of " + leader, 60, lambda: c.digests().get(leader, [0])[0] >= pos)
    failed_over.set()
    for future in submitters:
        result(future)
    equal(sorted(c.states()), sorted(map(int, gated + submitted)), "the jobs, against the IDs returned")
    check(not any(future.done() for future in waits), "a wait has ended early")

    def reap():
        ends = []
        with contextlib.suppress(importlib.import_module("drmaa").InvalidJobException):
            while True:
                ends.append(s.wait(ANY, FOREVER))
        return ends

    c.script("", "gate")
    equal(outcome(result(waits[0])), ("exited", 3, "FAILED"), "the job that was waited for")
    result(waits[1])
    reapers = [in_thread(reap) for _ in range(3)]
    leader = c.leader()
    c.kill(leader)
    s.control(ALL, "terminate")
    ends = [end for future in reapers for end in result(future)]
    equal(sorted((end.jobId, end.exitStatus) for end in ends), sorted([(gated[1], 4)] + [(job, 1) for job in submitted]), "each end, once")
    c.start(leader)
    s.exit()


class Relay(socketserver.ThreadingUnixStreamServer):
    """Stands for the socket of controller c1 in the configuration that it writes. It keeps the requests, and drops the replies to
    submissions until it has seen LOSSES different ones."""
    daemon_threads, block_on_close, losses = True, False, 0

    def __init__(self, c):
        super().__init__(c.home + "/musterd.c1.sock", None)
        self.target, self.requests, self.lost = c.socket("c1"), [], set()
        text = "ClusterName=%s\nSlurmctldHost=c1(127.0.0.1)\nMusterRunDir=%s\nMessageTimeout=15\n" % (c.c["name"], c.home)
        self.conf = c.script(text, "relay.conf")
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, client, address):
        def message(connection):
            head = connection.recv(9, socket.MSG_WAITALL)
            return head + connection.recv(struct.unpack(">BQ", head)[1], socket.MSG_WAITALL)

        with socket.socket(socket.AF_UNIX) as server, contextlib.suppress(OSError, struct.error):
            server.connect(self.target)
            client.sendall(server.recv(8, socket.MSG_WAITALL))
            server.sendall(client.recv(8, socket.MSG_WAITALL))
            while True:
                request = message(client)
                self.requests.append(request)
                server.sendall(request)
                reply = message(server)
                if b"drmaa-" in request and len(self.lost) < self.losses:
                    self.lost.add(request[13:])
                if request[13:] not in self.lost:
                    client.sendall(reply)


@test(**PYTHON)
def test_drmaa_requests(t):
    """A lost reply, the cost of waiting, and an outage."""
    c = t.cluster(controllers=1, nodes=1)
    s, relay = load(c).Session(), Relay(c)
    os.environ["SLURM_CONF"] = relay.conf
    s.initialize()
    relay.losses = 1
    job = run(s, "sh", "-c", GATED, 5)
    equal((len(relay.lost), list(c.states())), (1, [int(job)]), "the lost replies, and the jobs")
    wait_until("the job's start", 60, lambda: c.states()[int(job)][0] == "RUNNING")
    for waited, most in (job, 3), (ANY, 20):
        relay.requests.clear()
        refused("ExitTimeout", "is over", s.wait, waited, 3)
        t.say("%d requests in 3 s for %s", len(relay.requests), waited)
        check(1 <= len(relay.requests) <= most, "too many requests")

    wait = in_thread(s.wait, job, FOREVER)
    c.stop("c1")
    refused("DrmCommunication", "", s.jobStatus, job)
    c.start("c1")
    c.script("", "gate")
    equal(outcome(result(wait)), ("exited", 5, "FAILED"), "the end after the outage")
    s.exit()


@test(sizes="ci full", prolog=False)
def test_drmaa_from_c(t):
    c = t.cluster(controllers=1, nodes=1)
    header = pathlib.Path(TOP, "cli/drmaa/drmaa.h").read_text()
    functions = set(re.findall(r"^\w[\w *]*\b(drmaa_\w+)\(", header, re.M))
    listing = subprocess.check_output(["nm", "-DP", library("MUSTER_BUILD_PLAIN")], text=True)
    symbols = [line.split()[:2] for line in listing.splitlines()]
    equal(({name for name, kind in symbols if kind not in "Uw"}, len(functions)), (functions, 36), "the exported symbols")
    banned = {"setenv", "putenv", "unsetenv", "chdir", "umask", "sigaction", "signal", "fork", "exit", "_exit", "printf"}
    equal(banned & {name.split("@")[0] for name, _ in symbols}, set(), "what the library must not use")
    probe = c.home + "/probe"
    shutil.copy(library(), c.home)
    subprocess.run(["cc", "-fsanitize=address", "-pthread", "-I", TOP, "-o", probe, TOP + "/tests/cluster/drmaa_probe.c",
                    c.home + "/libdrmaa.so.1", "-Wl,-rpath," + c.home], check=True)
    ran = c.run(probe, c.home, timeout=120).ok()
    equal(ran.out + ran.err, "", "the program's output")
