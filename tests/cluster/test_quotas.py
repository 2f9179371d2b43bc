"""One user cannot use up what all share in a controller. Small settings bring the limits near."""
import contextlib
import os
import pwd
import re
import resource
import time

import inject
import wire
from harness import USER, Clients, check, equal, local, test, wait_until
from test_disk import disks

OTHER = "games"
ASK_WAIT, ASK_DIAG, ASK_RESTORE = 23, 26, 400
KIB = 1024


def cluster(t, parameters="", controllers=1, settings=None, **options):
    settings = {"MessageTimeout": "5", "ScronParameters": "enable", **(settings or {})}
    if parameters:
        settings["SlurmctldParameters"] = parameters
    return t.cluster(controllers=controllers, nodes=1, gpus=0, settings=settings, **options)


def metric(c, name, labels="", controller="c1"):
    rows = wire.fields(wire.one(wire.request(c.socket(controller), wire.field(ASK_DIAG, b""), 60), 25, b""))[1]
    wanted = (name.encode(), labels.encode())
    bits, = [wire.one(row, 3) for row in map(wire.fields, rows) if (wire.one(row, 1), wire.one(row, 2, b"")) == wanted]
    return int(memoryview(bits.to_bytes(8, "little")).cast("d")[0])


def refusals(c, quota, controller="c1"):
    return metric(c, "muster_quota_refused_total", 'quota="%s"' % quota, controller)


def update(c, job, user=USER):
    return c.run("scontrol", "update", "jobid=%d" % job, "comment=" + os.urandom(7 * KIB).hex(), user=user)


def submit_random(c, kib, user=USER):
    return c.run("sbatch", "--parsable", "-H", stdin="#!/bin/sh\n#%s\n" % os.urandom(kib * KIB // 2).hex(), user=user)


def other_job_runs(c):
    job = c.sbatch("--mem=16", "--wrap", "true", user=OTHER)
    equal(c.wait_ended(job)[job][0], "COMPLETED", "another user's job")


def start_waiting(t, c, job, count, user=USER):
    """Opens COUNT connections of USER, and asks on each what sbatch --wait does. Gives those that were not closed at once."""
    request = wire.envelope(wire.field(ASK_WAIT, wire.field(1, job) + wire.field(2, 30000) + wire.field(3, 1)))
    peers = []
    os.seteuid(pwd.getpwnam(user).pw_uid)
    try:
        for _ in range(count):
            with contextlib.suppress(ConnectionError):
                peer = wire.Peer(c.socket("c1"), 60)
                t.after.append(peer.close)
                peer.greet().socket.sendall(peer.frame(b"\x80\0\0\1" + request))
                peers.append(peer)
    finally:
        os.seteuid(0)
    return peers


def reply_of(peer):
    size = int.from_bytes(peer.receive(9)[1:], "big")
    return wire.fields(wire.one(wire.fields(peer.receive(size)[4:]), 2))


@test(prolog=False)
def test_quota_of_log_bytes(t):
    c = cluster(t, "user_log_mib=1")
    held, cancelled = (c.sbatch("-H", "--wrap", "true", user=USER) for _ in range(2))
    running = c.sbatch("--mem=16", "--wrap", "until [ -e go ]; do sleep 0.1; done; srun true " + "x" * 2000, user=USER)
    for _ in range(3):
        submit_random(c, 300).ok()
    codes = [update(c, held).code for _ in range(15)]
    check(codes[:5] == [0] * 5 and codes[-1] == 1, "exit codes of updates of 14 KiB, with 120 KiB left: %s", codes)
    submit_random(c, 1).refused("quota", "user_log_mib=1", "stop any loop")
    before = metric(c, "muster_log_bytes_total")
    for words in (("scontrol", "uhold", held), ("scontrol", "requeue", running), ("scancel", "-s", "USR1", running),
                  ("scrontab", c.script("0 0 1 1 * true\n", "table"))):
        c.run(*words, user=USER).refused("user_log_mib=1")
    check(update(c, held).code and metric(c, "muster_log_bytes_total") - before < 14 * KIB, "a refused update is in the log")
    check(refusals(c, "user_log_mib") >= 6, "the metric lacks refusals")
    c.wait_logged("c1", "uid %d has reached a quota" % pwd.getpwnam(USER).pw_uid)

    c.script("", "go")
    equal(c.wait_ended(running)[running][0], "COMPLETED", "the user's running job")
    line = c.run("sacct", "-nP", "-j", "%d.0" % running, "-o", "SubmitLine").ok().out.strip()
    check(len(line) == 128 and line.endswith("xxx..."), "the command line of a step beyond the quota is %r", line[:200])
    c.run("scancel", cancelled, user=USER).ok()
    equal(c.states(cancelled)[cancelled][0], "CANCELLED", "the job that the user cancelled")
    update(c, held, user=None).ok()
    other_job_runs(c)
    c.run("sacctmgr", "-i", "add", "user", USER, "account=root", "AdminLevel=Operator").ok()
    update(c, held).ok()


@test(sizes="ci full", prolog=False)
def test_quota_of_changes(t):
    c = cluster(t, "user_changes=3")
    jobs = [c.sbatch("-H", "--wrap", "true", user=USER) for _ in range(3)]
    c.run("scontrol", "release", jobs[0], user=USER).refused("user_changes=3")
    c.run("sbatch", "--test-only", "--wrap", "true", user=USER).ok()
    c.run("scancel", *jobs, user=USER).ok()
    other_job_runs(c)


@test(sizes="ci full", prolog=False)
def test_repeated_environment_counts_once(t):
    c = cluster(t, "user_log_mib=1")
    env = {"LARGE": os.urandom(20 * KIB).hex()}
    c.run("sh", "-ec", "for i in $(seq 40); do sbatch -H --wrap true; done", user=USER, env=env).ok()


@test(sizes="ci full", build="plain", prolog=False)
def test_low_disk_takes_only_cancellations(t):
    c = cluster(t, start=False)
    disk = disks(t, c)["c1"]
    local.up(c.c)
    job = c.sbatch("-H", "--wrap", "true", user=USER)
    running = c.sbatch("--mem=16", "--wrap", "sleep 600", user=USER)
    c.run("scrontab", c.script("0 0 1 1 * true\n", "table"), user=USER).ok()
    with inject.full(disk.where, 100):
        wait_until("a low disk", 30, lambda: metric(c, "muster_disk_low"))
        update(c, job).refused("No space left", "only cancel")
        for words in (("scontrol", "release", job), ("scontrol", "requeue", running), ("scancel", "-s", "USR1", running),
                      ("scrontab", c.home + "/table")):
            c.run(*words, user=USER).refused("No space left")
        update(c, job, user=None).ok()
        c.run("scrontab", "-r", user=USER).ok()
        c.run("scancel", job, running, user=USER).ok()
        equal({row[0] for row in c.wait_ended(job, running).values()}, {"CANCELLED"}, "the jobs' states")


@test(sizes="ci full", prolog=False)
def test_writes_are_paced(t):
    """Writes beyond the rate wait for their turn, at a follower too, and are refused by name if it is far off."""
    c = cluster(t, "user_write_mib=1", controllers=3)
    leader = c.leader()
    follower = next(name for name in c.controllers() if name != leader)
    run_dir = os.path.join(c.dir, "follower-only")
    os.makedirs(run_dir)
    os.symlink(c.socket(follower), os.path.join(run_dir, os.path.basename(c.socket(follower))))
    conf = re.sub(r"MusterRunDir=.*", "MusterRunDir=" + run_dir, c.read(c.dir + "/muster.conf"))
    env = {"SLURM_CONF": c.script(conf, "follower.conf")}
    accepted = []

    def submit(index, draw):
        done = c.run("sbatch", "-H", stdin="#!/bin/sh\n#%s\n" % os.urandom(256 * KIB).hex(), user=USER, env=env)
        if done.code == 0:
            accepted.append(index)
        else:
            check("user_write_" in done.err or "unknown" in done.err.lower(), "sbatch said %s", done.err)

    began = time.monotonic()
    loops = Clients(t, 6, submit)
    try:
        wait_until("writes that waited too long", 60,
                   lambda: len(accepted) >= 6 and any(refusals(c, "user_write_mib", name) for name in (follower, leader)), 0.5)
        other_job_runs(c)
    finally:
        loops.stop()
    seconds = time.monotonic() - began
    check(len(accepted) / 2 <= seconds + 2, "%d scripts of 0.5 MiB were accepted in %.1f s", len(accepted), seconds)
    wait_until("a turn for the user", 30, lambda: c.run("sbatch", "-H", "--wrap", "true", user=USER).code == 0)


@test(prolog=False)
def test_many_writes_at_once_all_pass(t):
    c = cluster(t, "user_write_percent=5", settings={"MessageTimeout": "60"})
    c.run("muster", "bench", "submit", "-c", "16", "-n", "200", user=USER).ok()
    equal(len(c.run("squeue", "-h", "-t", "all", "-u", USER).ok().out.splitlines()), 200, "the user's jobs")


@test(sizes="ci full", prolog=False)
def test_quota_of_waiting_commands(t):
    c = cluster(t, "user_waits=3")
    job = c.sbatch("-H", "--wrap", "true", user=USER)
    peers = start_waiting(t, c, job, 5)
    wait_until("two refusals", 30, lambda: refusals(c, "user_waits") == 2)
    c.run("squeue", user=USER).ok()
    c.run("sbatch", "--wait", "--mem=16", "--wrap", "true", user=OTHER).ok()
    c.run("scancel", job, user=USER).ok()
    texts = [wire.one(reply_of(peer), 2, b"").decode() for peer in peers]
    equal(sorted("too many waiting commands (SlurmctldParameters=user_waits=3)" in text for text in texts), [False] * 3 + [True] * 2,
          "refusals among %s" % texts)
    c.run("sbatch", "--wait", "--mem=16", "--wrap", "true", user=USER).ok()


@test(sizes="ci full", prolog=False)
def test_jobs_run_beyond_the_quota_of_waiting_commands(t):
    c = cluster(t, "user_waits=1")
    job = c.sbatch("-H", "--wrap", "true", user=USER)
    start_waiting(t, c, job, 2)
    wait_until("a refusal", 30, lambda: refusals(c, "user_waits"))
    equal(c.run("srun", "--begin=now+1", "--mem=16", "echo", "hi", user=USER, timeout=25).ok().out, "hi\n", "the output of srun")
    equal(c.run("sbatch", "--wait", "--mem=16", "--wrap", "exit 3", user=USER).code, 3, "the exit code of sbatch --wait")


@test(prolog=False)
def test_quota_with_a_unit_is_not_misread(t):
    c = cluster(t, "user_changes=1k,user_tokens=99999999999,user_write_percent=500,max_listed_tasks=10")
    warnings = c.run("scontrol", "reconfigure").ok().err
    for text in ("no unit", "user_tokens=99999999999 is read as the maximum", "user_write_percent=500 sets no limit"):
        check(text in warnings, "no warning with %r in %r", text, warnings)
    c.run("sbatch", "-H", "-a", "1-6,1-6", "--wrap", "true", user=USER).refused("max_listed_tasks=10")
    for _ in range(3):
        c.sbatch("-H", "--wrap", "true", user=USER)


@test(sizes="ci full", prolog=False)
def test_restore_does_not_spell_out_a_huge_list(t):
    """Spelling out the first list would keep a reader thread busy for minutes."""
    c = cluster(t)
    job = c.sbatch("-H", "-a", "1-3", "--wrap", "true")
    c.run("scancel", job).ok()
    c.run("sacct", "-j", job).ok()

    def restore(tasks):
        request_id = wire.field(1, wire.field(1, time.time_ns() // 1000) + wire.field(2, os.urandom(16)))
        ask = wire.field(ASK_RESTORE, wire.field(1, job) + wire.field(2, tasks) + wire.field(4, 1))
        return wire.one(wire.request(c.socket("c1"), request_id + ask, 20), 2, b"").decode()

    for tasks in (b",".join([b"1-4000000"] * 50000), b"1,4"):
        check("did not have these tasks" in restore(tasks), "the tasks %s were not refused", tasks[:30])
    restore(b"1,3")
    equal(c.run("squeue", "-hro", "%K").ok().out.split(), ["1", "3"], "the restored tasks")


def anonymous_kib(c):
    with open("/proc/%d/status" % local.child_of(c.c, "c1")) as status:
        return int(re.search(r"RssAnon:\s+(\d+)", status.read())[1])


@test(sizes="ci full", build="plain", prolog=False)
def test_waiting_commands_take_little_memory(t):
    count = 800
    c = cluster(t)
    job = c.sbatch("-H", "--wrap", "true", user=USER)
    before = anonymous_kib(c)
    peers = start_waiting(t, c, job, count)
    wait_until("the waiting commands", 60, lambda: metric(c, "muster_requests_waiting") > count)
    most = 0
    for _ in range(30):  # The memory once grew with time.
        most = max(most, anonymous_kib(c) - before)
        time.sleep(0.1)
    t.say("%.1f KiB for each waiting command", most / count)
    check(most < 16 * count, "%d waiting commands take %d KiB", count, most)
    c.run("scancel", job).ok()
    equal([wire.one(reply_of(peer), 1) for peer in peers], [0] * count, "the codes of the answers")
    peak = max(before + most, anonymous_kib(c))
    for peer in peers:
        peer.close()
    # A new controller also grows for other reasons, so compare with the peak and not with the first reading.
    wait_until("the return of 1 KiB for each command", 60, lambda: peak - anonymous_kib(c) > count, 0.5)


@test(sizes="ci full", build="plain", prolog=False)
def test_waiting_commands_leave_descriptors_for_agents(t):
    c = cluster(t)
    held = c.sbatch("-H", "--wrap", "true", user=USER)
    resource.prlimit(local.child_of(c.c, "c1"), resource.RLIMIT_NOFILE, (130, 130))

    def is_refused():
        start_waiting(t, c, held, 1)
        return refusals(c, "user_waits")
    wait_until("a lowered quota", 60, is_refused)
    for user in (USER, "root"):
        start_waiting(t, c, held, 150, user)
    c.kill("n1")
    c.start("n1")
    other_job_runs(c)


@test(sizes="ci full", prolog=False)
def test_quotas_of_tokens_and_denials(t):
    c = cluster(t, "user_tokens=1,user_denials=1", settings={"AuthAltTypes": "auth/jwt", "MessageTimeout": "2"})
    wait_until("a refusal", 60, lambda: "user_tokens=1" in c.run("scontrol", "token", user=USER).err)
    for user in (OTHER, None, None):
        c.run("scontrol", "token", user=user).ok()
    began = time.monotonic()
    for user in [USER] * 5 + [OTHER]:
        c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=x", user=user).refused("Invalid user id")
    acts = c.run("muster", "audit", "acts").ok().out
    check(1 <= acts.count(USER) <= 1 + (time.monotonic() - began) // 60 and OTHER in acts, "the audit trail is %s", acts)


@test(sizes="ci full", build="plain", prolog=False)
def test_controller_without_new_threads(t):
    c = cluster(t, start=False)
    mark = os.path.join(t.dir, "no-threads")
    inject.preload(c, "c1", "no_threads", NO_THREADS=mark, MUSTER_SCRUB_MSEC="100")
    local.up(c.c)
    other_job_runs(c)
    pid = local.child_of(c.c, "c1")

    def bytes_verified():
        for task in os.listdir("/proc/%d/task" % pid):
            with contextlib.suppress(FileNotFoundError), open("/proc/%d/task/%s/comm" % (pid, task)) as name:
                if name.read() == "scrub\n":
                    return int(c.read("/proc/%d/task/%s/io" % (pid, task)).split()[1])

    open(mark, "w").close()
    for _ in range(6):
        before = bytes_verified()
        wait_until("another check of the stored data", 60, lambda: bytes_verified() > before, 0.3)
    job = c.sbatch("--mem=16", "--wrap", "true", user=OTHER)
    equal(c.wait_ended(job)[job][0], "COMPLETED", "a job")
    equal(local.child_of(c.c, "c1"), pid, "the controller's process")
    os.unlink(mark)
