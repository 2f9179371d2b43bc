"""JobSubmitPlugins: what tests/compat/cases/job_submit.txt cannot compare with Slurm."""
import concurrent.futures
import json
import os
import pathlib
import pwd
import re
import shutil
import time

import rest
import wire
from harness import SLOW, TOP, USER, check, equal, local, test, wait_until
from test_fork import Fork
from test_join import Site
from upgrades import previous_build

SUBMIT, EVENT, FILTERED = 10, 12, 460
# A job's name selects its rule. Each call appends "name pid uid" to the file calls.
RULES = """
local function note(name)
    local status = assert(io.open("/proc/self/stat"))
    local pid = status:read("*n")
    status:close()
    local calls = assert(io.open(HOME .. "/calls", "a"))
    calls:write(name, " ", pid, " ", io.popen("id -u"):read("*l"), "\\n")
    calls:close()
    return pid
end
local rules = {
    route = function(d) d.partition = "gpu" d.time_limit = 9 slurm.log_user("routed") end,
    refuse = function(d) slurm.log_user("not \\27[31mtoday\\27[2J\\7") return slurm.ESLURM_INVALID_QOS end,
    unknown_code = function(d) return slurm.ESLURM_NOT_IN_ANY_TABLE end,
    loop = function(d) while true do end end,
    wait = function(d) os.execute("echo $$ >" .. HOME .. "/waiter; until [ -e " .. HOME .. "/go ]; do sleep 0.05; done") end,
    error = function(d) d.comment = "half done" error("broken rule") end,
    bad_value = function(d) d.min_nodes = -7 end,
    exit = function(d) os.exit(0) end,
    crash = function(d, pid) os.execute("kill -KILL " .. pid) end,
    memory = function(d) local s = "x"
        while true do s = s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s end end,
    flood = function(d) for i = 1, 20000 do slurm.log_user("line %d", i) slurm.log_info("flood %d", i) end end,
    rewrite = function(d) d.script = d.script .. "\\necho added\\n" d.environment.SECRET = "hunter2" d.environment.GONE = nil end,
    modules = function(d) d.comment = require("cjson").encode{dofile(HOME .. "/part.lua"), io.popen("sinfo -h -pgpu -o%R"):read("*l")} end,
    count = function(d) local n = 0 for _ in pairs(slurm.jobs) do n = n + 1 end d.comment = n end,
    book = function(d) local spent = io.open(HOME .. "/spent")
        os.execute("until [ -e " .. HOME .. "/go ]; do sleep 0.05; done")
        if spent then slurm.log_user("no budget") return slurm.ERROR end
        io.open(HOME .. "/spent", "w"):close() end,
    trusted = function(d) d.admin_comment = (d.admin_comment or "") .. "seen" end,
    whose = function(d) slurm.log_user("%s %s", d.user_name, tostring(d.cron_job)) end,
    slots = function(d) d.tres_per_job = "gres/slot=3" d.partition = "slots" end,
    shards = function(d) d.tres_per_job = "gres/shard=4" d.partition = "shards" d.features = "x,y" end,
    output = function(d) slurm.log_user("%s", d.std_out) end,
    argv = function(d) slurm.log_user("%d %s %s", d.argc, d.argv[0], d.argv[1]) end,
}
function slurm_job_submit(d, parts, uid)
    local pid = note(d.name or "none")
    return rules[d.name] and rules[d.name](d, pid) or slurm.SUCCESS
end
function slurm_job_modify(d, job, parts, uid)
    if d.comment == "loop" then rules.loop() end
    if d.time_limit ~= slurm.NO_VAL and d.time_limit > 30 then
        d.time_limit = 30
        slurm.log_user("capped")
    end
    return slurm.SUCCESS
end
"""
NAMED = 'function slurm_job_submit(d) d.comment = "%s" return 0 end function slurm_job_modify() return 0 end\n'


def write_script(c, text):
    path = pathlib.Path(c.dir, "job_submit.lua")
    pathlib.Path(c.dir, "new.lua").write_bytes(text if isinstance(text, bytes) else text.encode())
    os.rename(c.dir + "/new.lua", path)
    return path


def configure(c, *lines):
    with open(c.dir + "/muster.conf", "a") as conf:
        conf.write("".join(line + "\n" for line in lines))
    c.run("scontrol", "reconfigure").ok()


def set_timeout(c, seconds):
    """Changes the script's time limit, but not how long commands wait."""
    text = pathlib.Path(c.dir, "muster.conf").read_text().replace("MessageTimeout=120", "MessageTimeout=%d" % seconds)
    c.run("scontrol", "reconfigure", env={"SLURM_CONF": c.script(text, "../short.conf")}).ok()


def filtered_cluster(t, controllers=1, **settings):
    c = t.cluster(controllers=controllers, nodes=1, settings={"JobSubmitPlugins": "lua", **settings})
    write_script(c, 'HOME = "%s"\n%s' % (c.home, RULES))
    configure(c, "PartitionName=gpu Nodes=n1")
    return c


def sbatch(c, name, *words, user=USER):
    return c.run("sbatch", "--parsable", "-H", "-J", name, *words, "--wrap", "true", user=user)


def shown(c, job, columns):
    return c.run("squeue", "-h", "-j", str(job).strip(), "-o", columns).ok().out.strip()


def calls(c, name):
    """(pid, uid) of each call for a job of that name."""
    path = pathlib.Path(c.home, "calls")
    lines = [line.split() for line in path.read_text().splitlines()] if path.exists() else []
    return [(int(words[1]), int(words[2])) for words in lines if words[0] == name]


def is_gone(pid):
    try:
        return pathlib.Path("/proc/%s/stat" % pid).read_text().rpartition(") ")[2][0] == "Z"
    except OSError:
        return True


def history(c, job, *words):
    return c.run("scontrol", "show", "job", str(job).strip(), "--history", *words, user=USER).ok().out


def check_history(c):
    plain, routed = sbatch(c, "plain").ok(), sbatch(c, "route", "-t", "5", "-a", "1-2").ok()
    equal((routed.err, shown(c, routed.out, "%P %l")), ("sbatch: routed\n", "gpu 9:00"), "the routed array")
    told = history(c, routed.out)
    check("submit filter: partition: (unset) -> gpu" in told and "submit filter: time_limit: 5 -> 9" in told, "history: %s", told)
    check("submit filter" not in history(c, plain.out), "an unchanged job has changes")
    first = json.loads(history(c, routed.out, "--json").splitlines()[0])
    equal([change["field"] for change in first["filtered"]["change"]], ["partition", "time_limit"], "the changes as JSON")

    equal(c.run("scontrol", "update", "job=" + plain.out.strip(), "timelimit=50", user=USER).ok().err, "scontrol: capped\n", "message")
    check("submit filter: time_limit: 50 -> 30" in history(c, plain.out), "history: %s", history(c, plain.out))
    events = c.run("muster", "events", "--job", plain.out.strip(), "--from", "@1", user=USER).ok().out
    check("time_limit: 50 -> 30" in events, "events: %s", events)

    het = c.sbatch("-H", "-J", "plain", ":", "-J", "route", "--wrap", "true", user=USER)
    equal(["submit filter" in history(c, het + k) for k in (0, 1)], [False, True], "changes by component")

    with concurrent.futures.ThreadPoolExecutor(8) as pool:  # Some share a log entry.
        jobs = list(pool.map(lambda minutes: sbatch(c, "route", "-t", minutes).ok().out, range(10, 18)))
    for minutes, job in enumerate(jobs, 10):
        check("time_limit: %d -> 9" % minutes in history(c, job), "history of job %s: %s", job, history(c, job))


def check_rewriting(c):
    for size in (0, 200000):  # The second is stored in pieces.
        path = c.script("#!/bin/sh\necho $SECRET ${GONE-gone}\n#" + "x" * size)
        words = ("-J", "rewrite", "-o", "out%d" % size, "--token", "key%d" % size, path)
        before = len(calls(c, "rewrite"))
        job = c.sbatch(*words, user=USER, env={"GONE": "here"})
        equal((c.sbatch(*words, user=USER), len(calls(c, "rewrite"))), (job, before + 1), "a retry with the token, and the calls")
        c.wait_ended(job)
        equal(c.read("out%d" % size), "hunter2 gone\nadded\n", "output")
        told = history(c, job)
        check("script changed" in told and "environment.SECRET changed" in told and "hunter2" not in told, "history: %s", told)


def check_rest(c):
    api = rest.Client(rest.serve(c), rest.token_of(c, USER))

    def submit(name, **more):
        job = {"name": name, "hold": True, "current_working_directory": c.home, "environment": ["A=b"], **more}
        return api.post(rest.SLURM + "job/submit", {"script": "#!/bin/sh\n", "job": job})
    reply = submit("route").ok()
    equal((reply["job_submit_user_msg"], shown(c, reply["job_id"], "%P")), ("routed", "gpu"), "a job submitted by REST")
    equal(submit("output", standard_output="r-%j.out").ok()["job_submit_user_msg"], "r-%j.out", "a path as slurmrestd passes it on")
    submit("refuse").refused(422, "today", "Invalid qos specification")
    changed = api.post(rest.SLURM + "job/%d" % reply["job_id"], {"time_limit": 50}).ok()
    equal((changed["job_submit_user_msg"], shown(c, reply["job_id"], "%l")), ("capped", "30:00"), "a job changed by REST")


@test(sizes="ci full")
def test_submit_filter_rules(t):
    """Changes reach the job and its history by every route, and the log replays without the script."""
    c = filtered_cluster(t, AuthAltTypes="auth/jwt", MessageTimeout="60")
    check_history(c)
    check_rewriting(c)
    check_rest(c)
    equal(sbatch(c, "refuse").refused().err,
          "sbatch: error: not \x1b[31mtoday?[2J?\x1b[0m\n"
          "sbatch: error: Batch job submission failed: Invalid qos specification\n", "a refusal")
    sbatch(c, "unknown_code").refused("Unspecified error")
    check("2 echo word" in c.run("srun", "-J", "argv", "echo", "word", user=USER).ok().err, "the command of srun")
    c.script("return 7", "part.lua")
    equal(shown(c, sbatch(c, "modules").ok().out, "%k"), '[7,"gpu"]', "what modules and programs gave")
    c.run("muster", "bench", "submit", "-c", "8", "-n", "520").ok()  # more than one page of slurm.jobs
    count = len(c.run("squeue", "-h", "-t", "all", "-o", "%A").ok().out.split())
    equal(shown(c, sbatch(c, "count").ok().out, "%k"), str(count), "the size of slurm.jobs")

    shutil.copy(TOP + "/deploy/examples/job_submit.lua", c.dir)
    equal(shown(c, sbatch(c, "example", "-G1").ok().out, "%P %l"), "gpu 1:00:00", "the example's routing")
    for partitions in ("gpu", "debug,gpu"):
        sbatch(c, "example", "-p", partitions).refused("request a GPU", "Invalid generic resource")
    os.unlink(c.dir + "/job_submit.lua")
    c.check_history()


@test(sizes="ci full")
def test_limits_on_interactive_jobs(t):
    """Follows the section of that name in the guide."""
    page = pathlib.Path(TOP, "deploy/docs/inside-a-job.md").read_text(encoding="utf-8")
    c = t.cluster(controllers=1, nodes=1, gpus=4, settings={
        "JobSubmitPlugins": "lua", "AccountingStorageEnforce": "associations,limits", "AccountingStorageTRES": "gres/gpu",
        "DefMemPerCPU": "64"})
    rule = re.search(r"```lua\n(.*?)```", page, re.S)[1]
    write_script(c, "function slurm_job_submit(job_desc)\n%sreturn 0 end\nfunction slurm_job_modify() return 0 end\n" % rule)
    for command in ("sacctmgr -i add account lab", "sacctmgr -i add user %s account=lab" % USER, re.search(r"sacctmgr .*", page)[0]):
        c.run(*command.split()).ok()
    configure(c, re.search(r"PartitionName=interactive .*", page)[0])
    for command in ("srun", "salloc"):
        equal(c.run(command, "-Q", "-G2", "sh", "-c", "squeue -h -j $SLURM_JOB_ID -o '%P %l'", user=USER).ok().out,
              "interactive 2:00:00\n", "the partition and time limit of " + command)
    equal(shown(c, sbatch(c, "plain").ok().out, "%P"), "debug", "the partition of a batch job")
    c.wait_ended(1, 2)

    def waits(reason, *options):
        job = c.sbatch("-p", "interactive", *options, "--wrap", "true", user=USER)
        wait_until("the reason " + reason, 30, lambda: shown(c, job, "%r") == reason)
        c.run("scancel", job).ok()

    waits("QOSMaxGRESPerUser", "-G3")
    waits("QOSMaxWallDurationPerJobLimit", "-t9:00:00")
    notebook = c.sbatch("-p", "interactive", "--wrap", "sleep 600", user=USER)
    wait_until("the notebook's start", 30, lambda: shown(c, notebook, "%T") == "RUNNING")
    waits("QOSMaxJobsPerUserLimit")
    c.run("scancel", "-u", USER).ok()
    c.wait_ended()


@test(sizes="ci full", seconds=240)
def test_submit_filter_faults(t):
    """A script that fails in any way costs that one request."""
    c = filtered_cluster(t, MessageTimeout="120", SlurmctldParameters="job_submit_processes=2")
    for name, said in (("error", "broken rule"), ("bad_value", "job_desc.min_nodes: -7 is not between"), ("exit", "exited or crashed"),
                       ("crash", "exited or crashed"), ("memory", "more than 512 MiB")):
        sbatch(c, name).refused("job_submit.lua failed", said)
        sbatch(c, "plain").ok()
    equal(len(sbatch(c, "flood").ok().err.splitlines()), 100, "lines for the user")
    wait_until("the flood in the log", 30, lambda: c.read("../log/c1.log").count("lua: flood") >= 1000)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(sbatch, c, "wait")
        wait_until("the call", 30, lambda: calls(c, "wait"))
        equal(c.run("srun", "-J", "route", "printenv", "SLURM_JOB_PARTITION").ok().out, "gpu\n", "another user's job")
        check(not waiting.done(), "the script did not wait")
        c.script("", "go")
        waiting.result().ok()
    os.unlink(c.home + "/go")
    equal(c.read("../log/c1.log").count("lua: flood"), 1000, "lines in the log")

    job = sbatch(c, "plain").ok().out.strip()
    set_timeout(c, 2)
    sbatch(c, "loop").refused("did not finish within 1.8 seconds")
    c.run("scontrol", "update", "job=" + job, "comment=loop").refused("did not finish within")
    sbatch(c, "wait").refused("did not finish within")
    wait_until("the end of the script and its program", 30,
               lambda: is_gone(c.read("waiter").strip()) and all(is_gone(pid) for pid, _ in calls(c, "loop")))
    equal(sorted(c.run("squeue", "-h", "-t", "PD", "-o", "%j").ok().out.split()), ["flood"] + ["plain"] * 6 + ["wait"], "the queue")


@test(sizes="ci full", prolog=False)
def test_submit_filter_one_at_a_time(t):
    """A call has the site's data to itself and sees the jobs of earlier calls, and a command keeps waiting for its turn."""
    c = filtered_cluster(t, MessageTimeout="40")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        first = pool.submit(sbatch, c, "book")
        wait_until("the first call", 30, lambda: calls(c, "book"))
        said = c.script("", "second")
        second = pool.submit(c.run, "sh", "-c", "sbatch -v -H -J book --wrap true 2>>%s" % said)
        wait_until("the second command's wait", 30, lambda: "busy with earlier requests" in c.read("second"))
        equal(len(calls(c, "book")), 1, "calls while the first one runs")
        c.script("", "go")
        first.result().ok()
        second.result().refused()
        check("no budget" in c.read("second"), "the second command said %s", c.read("second"))

        jobs = list(pool.map(lambda user: sbatch(c, "count", user=user).ok().out, [USER, None] * 8))
    equal(sorted(int(shown(c, job, "%k")) for job in jobs), list(range(1, 17)), "the jobs that each call saw")


@test()
def test_submit_filter_loading(t):
    """An edit takes effect at once. A broken script never lets a job through, and the checkers name it."""
    c = t.cluster(controllers=1, nodes=1, settings={"JobSubmitPlugins": "lua", "MessageTimeout": "60"})

    def comment():
        return shown(c, sbatch(c, "any").ok().out, "%k")

    def check_reported(*parts):
        c.run("musterd", "-t", "-f", c.dir + "/muster.conf").refused("JobSubmitPlugins=lua", *parts)
        warning = c.run("scontrol", "reconfigure").ok().err
        check(all(part in warning for part in parts), "scontrol reconfigure said %s", warning)
        said = c.run("muster", "doctor", "--name", "c1")
        check(said.code == 1 and all(part in said.out for part in parts), "muster doctor said %s", said.out)
    sbatch(c, "any").refused("job_submit.lua cannot be loaded", "No such file")
    check_reported("job_submit.lua", "No such file")
    write_script(c, "function slurm_job_submit() return 0 end")
    sbatch(c, "any").refused("does not define the function slurm_job_modify")
    write_script(c, NAMED % "first")
    equal(comment(), "first", "the first version")
    c.run("musterd", "-t", "-f", c.dir + "/muster.conf").ok()
    write_script(c, ("\ufeff#!/usr/bin/lua\n" + NAMED % "second").replace("\n", "\r\n"))
    equal(comment(), "second", "a version with a byte order mark, #! and CRLF")
    for text, said in (("\nx = = 1", "job_submit.lua:2:"), ("x\u00a0= 1", "no-break space"), ("x = 1".encode("utf-16"), "UTF-16"),
                       ("\33[32mx = 1", "color code"), ("require 'nothing'", "module 'nothing' not found")):
        write_script(c, text)
        equal(comment(), "second", "the previous version")
        check_reported(said)
    write_script(c, "os.exit(0)")
    check_reported("ends the process")
    sbatch(c, "any").refused("exited or crashed")
    write_script(c, "").unlink()
    equal(comment(), "second", "the previous version in a new process")

    module = c.script("return 'one'", "part.lua")
    write_script(c, "part = dofile('%s') " % module + NAMED.replace('"%s"', "part"))
    equal(comment(), "one", "a value from another file")
    c.script("return 'two'", "part.lua")
    configure(c)
    equal(comment(), "two", "that value after scontrol reconfigure")

    pathlib.Path(c.dir, "site_rules.lua").write_text("return 'three'")
    write_script(c, "part = require('site_rules') " + NAMED.replace('"%s"', "part"))
    equal(comment(), "three", "a value from a module next to the script")
    check("job_submit.lua" not in c.run("scontrol", "reconfigure").ok().err, "a warning about a good script")
    write_script(c, "require 'nothing'")
    check_reported("not found: no field", "no file '%s/nothing.lua'" % c.dir)


@test()
def test_submit_filter_message_formats(t):
    """A message that does not match its format is still delivered, and the rules after it run."""
    c = t.cluster(controllers=1, nodes=1, settings={"JobSubmitPlugins": "lua"})
    write_script(c, NAMED.replace("d.comment =", """
        slurm.log_info("account %s", d.account) slurm.log_info()
        slurm.log_user("%s %s %d", d.account, true, 7)
        slurm.log_user("90% of the quota")
        slurm.log_user("%d tasks", d.account)
        d.comment =""").replace('= "%s"', '= "reached"'))
    done = sbatch(c, "any").ok()
    equal(done.err.splitlines(), ["sbatch: nil true 7", "sbatch: 90% of the quota", "sbatch: %d tasks nil"], "the messages")
    equal(shown(c, done.out, "%k"), "reached", "the rule after the messages")
    log = pathlib.Path(c.dir, "log", "c1.log")
    wait_until("the line in the log", 30, lambda: "job_submit.lua:4: the message does not match its format" in log.read_text())


FIELDS = """account acctg_freq admin_comment array_inx batch_features begin_time bitflags comment container contiguous core_spec
cores_per_socket cpus_per_task cpus_per_tres dependency end_time exc_nodes extra features gres licenses mail_type mail_user max_nodes
mem_per_tres min_cpus min_mem_per_cpu min_mem_per_node min_nodes name nice ntasks_per_gpu ntasks_per_node num_tasks partition
pn_min_cpus pn_min_memory pn_min_tmp_disk prefer priority qos reboot req_nodes req_switch requeue reservation script shared site_factor
std_out time_limit time_min tres_bind tres_freq tres_per_job tres_per_socket tres_per_task wait4switch wckey work_dir"""
ODD_VALUES = r"""
local values = {0, -1, -3, 0.5, 65535, 2^32 - 1, 2^63, 2^64, 1/0, 0/0, "", " ", "7", ",,", "\0", "\255", "gpu:", "gres/gpu=1,x:y:z:1",
                "gpu:99999999999999999999", ("x"):rep(70000), true, {}}
local function scramble(d)
    local seed, set = tonumber(d.comment), 0
    math.randomseed(seed)
    for name in FIELDS:gmatch("%S+") do
        for i = 1, seed == 0 and #values + 1 or math.random(20) == 1 and 1 or 0 do
            set = set + (pcall(function() d[name] = values[seed == 0 and i or math.random(#values)] return d[name] end) and 1 or 0)
        end
    end
    slurm.log_user("set %d", set)
end
slurm_job_submit, slurm_job_modify = scramble, scramble
"""


@test()
def test_submit_filter_odd_values(t):
    """Whatever a script writes, it gets a Lua error or the request gets a verdict. Seed 0 tries every pair of field and value."""
    c = filtered_cluster(t, MessageTimeout="60")
    job = sbatch(c, "plain").ok().out.strip()
    write_script(c, "FIELDS = [[%s]]\n%s" % (FIELDS, ODD_VALUES))
    for seed in range(30):
        for done in (sbatch(c, "odd", "--comment=%d" % seed), c.run("scontrol", "update", "job=" + job, "comment=%d" % seed)):
            check(done.code in (0, 1) and "set " in done.err and "job_submit.lua failed" not in done.err, "seed %d: %s", seed, done.err)
    c.run("scancel", "-u", USER).ok()


def request_id():
    return wire.field(1, wire.field(1, int(time.time() * 1e6)) + wire.field(2, os.urandom(16)))


def submission(name):
    """A held allocation."""
    return request_id() + wire.field(SUBMIT, wire.field(1, wire.field(1, name) + wire.field(50, 1) + wire.field(65, "/")))


@test()
def test_submit_filter_rights(t):
    """The script runs as SlurmUser. A client can neither write its record nor borrow its rights."""
    c = filtered_cluster(t, SlurmUser="daemon", PriorityType="priority/multifactor", MessageTimeout="60")
    job = sbatch(c, "trusted").ok().out.strip()
    daemon = pwd.getpwnam("daemon").pw_uid
    check("AdminComment=seen" in c.run("scontrol", "show", "job", job).ok().out, "the script's admin_comment is lost")
    equal(calls(c, "trusted")[0][1], daemon, "the script's uid")
    check(calls(c, "trusted")[0][0] != local.child_of(c.c, "c1"), "the script runs in musterd")
    sbatch(c, "trusted", "--nice=-5").refused("Invalid --nice value")
    eager = c.sbatch("-J", "trusted", "-b", "now+1hour", "--priority=99999999", "--wrap", "true", user=USER)
    check(shown(c, eager, "%Q") != "99999999", "a user has set the priority")

    forged = wire.field(FILTERED, wire.field(1, wire.field(2, "forged") + wire.field(4, "yes")))
    update = wire.field(1, int(job)) + wire.field(2, wire.field(5, "changed")) + forged
    reply = wire.request(c.socket("c1"), request_id() + wire.field(EVENT, wire.field(1, wire.field(34, update))))
    events = c.run("muster", "events", "--job", job, "--from", "@1").ok().out
    check(wire.one(reply, 1) == 0 and "changed" in events and "forged" not in events, "reply %s, events %s", reply, events)

    os.chmod(c.dir + "/job_submit.lua", 0o600)
    c.run("musterd", "-t", "-f", c.dir + "/muster.conf").refused("uid %d cannot read" % daemon)


@test()
def test_submit_filter_past(t):
    """A restored job is filtered again. A simulation and a fork keep what the script did, and never run it."""
    c = filtered_cluster(t, MessageTimeout="60")
    c.wait_ended(c.sbatch("-J", "trusted", "--wrap", "true", user=USER))
    job = c.sbatch("-H", "-J", "rewrite", "-o", "out", "--wrap", "echo first", user=USER)
    c.run("scancel", job, user=USER).ok()
    cancel = [line for line in c.run("muster", "events", "--job", job, "--from", "@1").ok().out.splitlines() if "cancel" in line][0]
    c.run("muster", "undo", [word for word in cancel.split() if word[0] == "@"][0], "--apply", user=USER).ok()
    equal(c.run("scontrol", "write", "batch_script", job + 1, "-").ok().out.count("echo added"), 2, "additions to the restored script")

    before = c.read("calls")
    told = c.run("muster", "whatif", "--from", "@1", "--set", "KillWait=2", "--json").ok().out
    equal([json.loads(told)[key] for key in ("refused", "different")], [0, 0], "events that the simulation refused or changed")
    fork = Fork(c, "fork")
    try:
        fork.run("sbatch", "-H", "-J", "refuse", "--wrap", "true").ok()
    finally:
        fork.stop()
    equal(c.read("calls"), before, "the calls")


@test()
def test_submit_filter_scrontab(t):
    """Each entry of a table is filtered as a job of the table's owner, and one refusal leaves the old table."""
    c = filtered_cluster(t, ScronParameters="enable", MessageTimeout="60")

    def install(*names):
        table = "".join("#SCRON -J %s -D /tmp\n0 0 29 2 * true\n" % name for name in names)
        return c.run("scrontab", "-u", USER, c.script(table, "table"))
    said = install("whose", "route", "rewrite", "trusted").ok().err
    check("routed" in said and "%s true" % USER in said, "the messages: %s", said)
    install("plain", "refuse").refused("today", "line 4: Invalid qos specification")
    jobs = dict(line.split() for line in c.run("squeue", "-h", "-o", "%j %A").ok().out.splitlines())
    equal({name: shown(c, job, "%P") == "gpu" for name, job in jobs.items()},
          {"whose": False, "route": True, "rewrite": False, "trusted": False}, "the jobs, and which were routed")
    check("echo added" in c.run("scontrol", "write", "batch_script", jobs["rewrite"], "-").ok().out, "the script is unchanged")
    equal([name for name, job in jobs.items() if "submit filter: partition" in history(c, job)], ["route"], "histories with the change")
    configure(c, "GresTypes=gpu,slot", "NodeName=later NodeAddr=127.0.0.1 Port=1 CPUs=4 RealMemory=4000 Gres=slot:4",
              "PartitionName=slots Nodes=later")
    install("slots").ok()
    check("TresPerJob=gres/slot:3" in c.run("scontrol", "show", "job").ok().out, "the entry lacks the filter's total")
    configure(c, "GresTypes=gpu,slot,shard", "PartitionName=shards Nodes=s[1-3]",
              "NodeName=s[1-3] NodeAddr=127.0.0.1 Port=[2-4] CPUs=4 RealMemory=4000 Gres=gpu:1,shard:4 Features=x,y")
    install("shards").ok()
    c.run("sbatch", "-H", "-J", "shards", "-N2-3", "--wrap", "true").ok()
    equal(c.run("squeue", "-h", "-S", "i", "-n", "shards", "-o", "%D %b %f").ok().out, "1 gres/shard:4 x&y\n2 gres/shard:2 x&y\n",
          "the entry and the job after the filter")
    c.run("sbatch", "-H", "-J", "shards", "-N3", "--wrap", "true").refused("request it for each node")


@test(sizes="ci full", prolog=False)
def test_submit_filter_dependencies(t):
    """What a filter writes is read like the option, which tests/compat compares with Slurm."""
    c = t.cluster(controllers=1, nodes=1, settings={"JobSubmitPlugins": "lua"})
    write_script(c, "function slurm_job_submit(d) d.dependency = d.comment or d.dependency return 0 end\n"
                    "slurm_job_modify = slurm_job_submit\n")
    plain, array = (sbatch(c, "parent", *words).ok().out.strip() for words in ([], ["-a", "1-3"]))
    for text in "afterok:%s_1,%s" % (array, plain), "afterok:%s_[1-2]" % array, "afterany:%s+5" % plain:
        by_option, by_filter = (sbatch(c, "child", option + text).ok().out for option in ("--dependency=", "--comment="))
        equal(shown(c, by_filter, "%E"), shown(c, by_option, "%E"), "the dependency " + text)
    sbatch(c, "child", "--comment=afterok:%s_[1-20000]" % array).refused("dependency")


@test(sizes="ci full", build="plain", seconds=180)
def test_submit_filter_join(t):
    """A controller that joins gets the script."""
    c = Site(t, ["SlurmctldHost=c1", "JobSubmitPlugins=lua"])
    c.path("c1", "etc/job_submit.lua").write_text(NAMED % "joined")
    c.start("c1")
    c.join("c2", c.token()).ok()
    equal(c.path("c2", "etc/job_submit.lua").read_text(), NAMED % "joined", "the fetched script")


@test(sizes="ci full", seconds=240)
def test_submit_filter_failover(t):
    """The leader dies during a call. Its successor filters the request, and repetitions make no second job."""
    c = filtered_cluster(t, controllers=3, MessageTimeout="120", SlurmctldParameters="job_submit_processes=2")
    leader = c.leader()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting, looping = pool.submit(sbatch, c, "wait"), pool.submit(sbatch, c, "loop", user=None)
        wait_until("both calls", 30, lambda: calls(c, "wait") and calls(c, "loop") and c.read("waiter"))
        orphans = [calls(c, "wait")[0][0], calls(c, "loop")[0][0], c.read("waiter").strip()]
        c.kill(leader)
        wait_until("the end of the old leader's processes", 30, lambda: all(is_gone(pid) for pid in orphans))
        wait_until("both calls by the new leader", 60, lambda: len(calls(c, "wait")) > 1 and len(calls(c, "loop")) > 1)
        c.script("", "go")
        waiting.result().ok()
        set_timeout(c, 2)
        looping.result().refused("did not finish within")
        configure(c)
    c.start(leader)
    equal(shown(c, sbatch(c, "route").ok().out, "%P"), "gpu", "routing after the failover")
    sbatch(c, "refuse").refused("today")
    sbatch(c, "crash").refused("exited or crashed")
    c.check_equal()

    os.unlink(c.home + "/go")
    request, before = submission("wait"), len(calls(c, "wait"))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        replies = [pool.submit(wire.request, c.socket(name), request, 60 * SLOW) for name in c.controllers()]
        wait_until("the call", 30, lambda: len(calls(c, "wait")) > before)
        c.script("", "go")
        jobs = {wire.one(reply.result(), 3) for reply in replies}
    before = len(calls(c, "wait"))
    jobs.add(wire.one(wire.request(c.socket(leader), request), 3))
    check(len(jobs) == 1 and 0 not in jobs and len(calls(c, "wait")) == before, "repetitions gave the jobs %s", jobs)
    equal(sorted(c.run("squeue", "-h", "-o", "%j").ok().out.split()), ["route", "wait", "wait"], "the queue")

    # The default limit is longer than a follower waits before it forwards a request again.
    set_timeout(c, 10)
    follower = next(name for name in c.controllers() if name != c.leader())
    text = wire.one(wire.request(c.socket(follower), submission("loop"), 60 * SLOW), 2, b"").decode()
    check("did not finish within 9 seconds" in text, "a follower answered %r", text)
    os.unlink(c.dir + "/job_submit.lua")
    c.check_history(*c.controllers())


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_submit_filter_released_clients(t):
    """The commands of the previous release are filtered, and show the refusals."""
    c = t.cluster(controllers=1, nodes=1, settings={"MessageTimeout": "60"})
    local.link_programs(previous_build(), c.home)
    write_script(c, 'HOME = "%s"\n%s' % (c.home, RULES))
    configure(c, "JobSubmitPlugins=lua", "PartitionName=gpu Nodes=n1")

    def old(command, *words):
        return c.run(c.home + "/bin/" + command, *words)
    job = old("sbatch", "--parsable", "-H", "-J", "route", "--wrap", "true").ok().out.strip()
    old("scontrol", "update", "job=" + job, "timelimit=50").ok()
    equal(shown(c, job, "%P %l"), "gpu 30:00", "the job")
    old("sbatch", "-J", "refuse", "--wrap", "true").refused("today", "Invalid qos specification")
    old("srun", "-J", "error", "true").refused("broken rule")
    old("sbatch", "-H", "-J", "trusted", "--wrap", "true").ok()
