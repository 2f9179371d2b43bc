"""All commands give one expected start, and muster why charges each planted delay to its cause and its author."""
import time

import rest
from browser import Browser
from harness import USER, check, equal, local, test, wait_until
from test_explain import ADMIN, OPERATOR, OTHER, has, wait_running, with_roles
from test_page import MARKUP, check_layout, log_in
from why_claims import answer, check_division, check_same_start, moment

SETTINGS = {"KillWait": "1", "AccountingStorageEnforce": "limits,qos", "PriorityType": "priority/multifactor", "PriorityWeightQOS": "1000",
            "PriorityCalcPeriod": "00:00:02", "AuthAltTypes": "auth/jwt"}


def act(c, line, user=ADMIN):
    c.run(*line.split(), user=user).ok()


def busy_cluster(t, **settings):
    """n1 is free in one hour, and n2 in four."""
    c = with_roles(t, controllers=1, nodes=2, settings={**SETTINGS, **settings})
    holders = [c.sbatch("--exclusive", node, limit, "--wrap", "sleep 900", user=OTHER)
               for node, limit in (("-wn1", "-t60"), ("-wn2", "-t240"))]
    for holder in holders:
        wait_running(c, holder)
    return c, holders[0]


def submit(c, *options, user=USER):
    job = c.sbatch("--exclusive", "-t60", *options, "--wrap", "true", user=user)
    wait_until("a decision on job %d" % job, 60, lambda: c.run("squeue", "-h", "-j", job, "-o%r").ok().out != "None\n")
    return job


def let_wait(c, job, seconds=1.3):
    """The text leaves out what has cost less than a second."""
    before = answer(c, job)["waited_usec"]
    wait_until("a wait worth telling", 60, lambda: answer(c, job)["waited_usec"] > before + seconds * 1e6)


def check_told(c, job, *pieces):
    has(c.run("muster", "why", job).ok().out, *pieces)
    check_division(c, job)


@test(sizes="ci full", prolog=False)
def test_one_expected_start(t):
    """An owner's job starts when its quota has room, long before its turn in the queue. Another one waits behind a whole array."""
    c = t.cluster(controllers=3, nodes=2, gpus=2, settings={"KillWait": "1", "AccountingStorageEnforce": "limits",
                                                            "AccountingStorageTRES": "gres/gpu", "AuthAltTypes": "auth/jwt"})
    for line in ("account owner QuotaTRES=gres/gpu=2", "account guest", "user root account=owner,guest"):
        act(c, "sacctmgr -i add " + line, "root")
    web = rest.Client(rest.serve(c), rest.token_of(c))
    job = ("--gres=gpu:2", "--wrap", "sleep 900")
    for options in (("-Aowner", "-t30"), ("-Aguest", "-t600")):
        wait_running(c, c.sbatch(*options, *job))
    began = time.time()
    c.sbatch("-Aguest", "-t60", "-a1-99", *job)
    for options, minutes in ((("-Aowner", "-t30"), 30), (("-Aguest", "-t60"), 3300)):
        tested = moment(c.run("sbatch", "--test-only", *options, *job).ok().err)
        waiting = submit(c, *options, job[0], user="root")
        start = check_same_start(c, waiting, test_only=tested, arithmetic=began + minutes * 60)
        served = web.get("/slurm/v0.0.42/job/%d" % waiting).ok()["jobs"][0]["start_time"]["number"]
        check(abs(served - start) < 60, "REST has %d, not %d", served, start)
    act(c, "scancel -u root", "root")


@test(sizes="ci full", prolog=False, seconds=300)
def test_story_of_changes(t):
    """Each change keeps a job from the idle node, while the other node is busy. The job is asked about when it is over."""
    c, holder = busy_cluster(t)
    act(c, "scancel %d" % holder)
    c.wait_ended(holder)
    node, part = "scontrol update nodename=n1 ", "scontrol update partitionname=debug "
    qos, account = "sacctmgr -i modify qos normal set ", "sacctmgr -i modify account lab set "
    cases = [(node + "state=drain reason=fan", node + "state=resume", 'nodes out of service: n1 ("fan")'),
             ("scontrol create reservation starttime=now+30minutes duration=600 nodes=n1 users=root",
              "scontrol delete reservationname=root_1", "reservations: root_1 on n1"),
             (part + "maxtime=10", part + "maxtime=unlimited", "its own conditions: PartitionTimeLimit"),
             (qos + "MaxJobsPerUser=0", qos + "MaxJobsPerUser=-1", "jobs and limits: the limit MaxJobsPerUser of QOS normal"),
             (account + "GrpJobs=1", account + "GrpJobs=-1", "GrpJobs of association lab, used by job %d" % (holder + 1))]
    for change, undo, words in cases:
        act(c, change)
        act(c, "scontrol update nodename=n1 comment=dusty", "root")
        act(c, qos + "MaxSubmitJobsPerUser=500", "root")
        job = submit(c)
        let_wait(c, job)
        act(c, undo, "root")
        c.wait_ended(job)
        check_told(c, job, words, "by " + ADMIN)
        origins = answer(c, job)["story"]["origins"]
        equal([(origin["event"]["user"], origin["presumed"]) for origin in origins], [(ADMIN, False)], "the authors of " + change)
        equal('("fan")' in origins[0]["text"], "fan" in change, "a node's reason in " + origins[0]["text"])
    act(c, qos + "GrpJobs=1")
    stranger = submit(c, user="root")
    let_wait(c, stranger)
    act(c, "scancel %d" % stranger)
    check_told(c, stranger, "other teams: the limit GrpJobs of QOS normal")
    act(c, "scancel -u " + OTHER)


@test(sizes="ci full", prolog=False, seconds=300)
def test_story_of_other_jobs(t):
    c, holder = busy_cluster(t)
    job, rival = submit(c), submit(c, user=OTHER)
    act(c, "scontrol update jobid=%d priority=9999" % rival, OPERATOR)
    check_told(c, job, "the priority of job %d (%s) was changed by %s" % (rival, OTHER, OPERATOR))
    equal([(origin["overtaken_by"], origin["presumed"]) for origin in answer(c, job)["story"]["origins"]], [(rival, True)], "the origins")
    act(c, "scancel %d %d" % (job, rival))

    child = submit(c, "-dafterok:%d" % holder)
    act(c, "scontrol update jobid=%d timelimit=61" % holder, OPERATOR)
    for at in ((), ("--at", "@%d" % c.check_equal()[0])):
        has(c.run("muster", "why", child, *at).ok().out, "the time limit of job %d (%s) was changed by %s" % (holder, OTHER, OPERATOR))
    act(c, "scancel %d" % child)

    parent, stranger = submit(c), submit(c, user="root")
    child = submit(c, "-dafterok:%d" % parent)
    let_wait(c, parent)
    act(c, "scontrol hold %d" % parent, OPERATOR)
    let_wait(c, parent)
    act(c, "scancel %d %d %d" % (child, parent, stranger))
    check_told(c, parent, "its team's jobs and limits: job %d" % holder, "JobHeldAdmin [this job was held by " + OPERATOR)
    check_told(c, stranger, "other teams: ", "job %d (%s) on n" % (holder, OTHER))
    check_told(c, child, "job %d (%s) was held by %s" % (parent, USER, OPERATOR))
    act(c, "scancel -u " + OTHER)


@test(sizes="ci full", prolog=False)
def test_story_of_backfilled_job(t):
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "1"})
    holder = c.sbatch("--exclusive", "-t60", "--wrap", "sleep 900")
    wait_running(c, holder)
    job = submit(c, "-N2")
    short = c.sbatch("--exclusive", "-t10", "--wrap", "sleep 900")
    wait_running(c, short)
    later = "1 later job started first, by backfill: job %d (root)." % short
    has(c.run("muster", "why", job, "-v", "--before", short).ok().out, later + "\n")
    for first, second in ((job, 9999), (9999, job)):
        c.run("muster", "why", first, "--before", second).refused("Invalid job id specified: 9999")
    act(c, "scontrol requeuehold %d" % short, "root")
    wait_until("the requeue", 60, lambda: c.states(short)[short][0] == "PENDING")
    has(c.run("muster", "why", job, "-v").ok().out, later)
    act(c, "scancel %d %d %d" % (job, short, holder), "root")
    has(c.run("muster", "why", job, "-v").ok().out, later)


@test(sizes="ci full", prolog=False)
def test_story_of_creations(t):
    c = with_roles(t, controllers=1, nodes=1, settings=SETTINGS)
    act(c, "scontrol create partitionname=new nodes=n1 state=down")
    act(c, "sacctmgr -i add qos new MaxJobsPerUser=0")
    act(c, "sacctmgr -i modify user %s set qos+=new" % USER)
    act(c, "sacctmgr -i add account new GrpJobs=0")
    act(c, "sacctmgr -i add user %s account=new" % USER)
    for kind in ("partition", "QOS", "account"):
        has(c.run("muster", "why", submit(c, "--%s=new" % kind.lower())).ok().out, "%s new was created by %s" % (kind, ADMIN))
    act(c, "sacctmgr -i add account language,vision,speech GrpJobs=0")
    act(c, "sacctmgr -i add user %s account=speech" % USER)
    told = c.run("muster", "why", submit(c, "--account=speech")).ok().out
    has(told, "account speech was created by %s (create association speech GrpJobs=0" % ADMIN)
    check("language" not in told and "vision" not in told, "muster why quotes other accounts: %s", told)
    act(c, "scancel -u " + USER)


@test(sizes="ci full", prolog=False)
def test_story_of_a_quota(t):
    """A later change of what the account lends has nothing to do with a wait for its own quota."""
    c = t.cluster(controllers=1, nodes=2, gpus=2, settings={"KillWait": "1"})
    for line in ("add account owner QuotaTRES=gres/gpu=2", "add user root account=owner", "modify account owner set LendTRES=gres/gpu=1"):
        act(c, "sacctmgr -i " + line, "root")
    options = ("-Aowner", "--borrow=no", "--gres=gpu:2")
    wait_running(c, c.sbatch(*options, "--wrap", "sleep 900"))
    job = submit(c, *options, user="root")
    let_wait(c, job)
    origins = " ".join(origin["text"] for origin in answer(c, job)["story"]["origins"])
    check("QuotaTRES" in origins and "LendTRES" not in origins, "the changes behind the wait: %s", origins)
    check_division(c, job)


@test(sizes="ci full", prolog=False)
def test_story_is_private(t):
    c, holder = busy_cluster(t, PrivateData="jobs,nodes,reservations,accounts")
    job = submit(c)
    changes = [["scontrol update jobid=%d timelimit=90" % holder],
               ["scontrol update nodename=n1 state=drain reason=secret", "scancel %d" % holder],
               ["scontrol create reservation reservationname=secret starttime=now duration=60 nodes=n1 users=root flags=maint",
                "scontrol update nodename=n1 state=resume"], ["sacctmgr -i modify account lab set GrpJobs=0"]]
    for lines in changes:
        for line in lines:
            act(c, line)
        let_wait(c, job)
    check_told(c, job, '("secret")', "reservations: secret", ADMIN, OTHER)
    for asked in (job, submit(c)):
        for form in ("--verbose", "--json"):
            said = c.run("muster", "why", asked, form, user=USER).ok().out
            check(not any(word in said for word in (ADMIN, OTHER, "secret")), "private names in %s", said)
    has(c.run("muster", "why", job, user=USER).ok().out, "nodes out of service: nodes that you cannot view")
    act(c, "scancel -u %s,%s" % (USER, OTHER))


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_story_on_page(t):
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    c, holder = busy_cluster(t)
    job = submit(c)
    let_wait(c, job)
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=" + MARKUP, user=ADMIN).ok()
    act(c, "scancel %d" % holder)
    b.driver.get(rest.serve(c) + "/#/job/%d" % job)
    log_in(b, c)
    let_wait(c, job)
    act(c, "scontrol hold %d" % job)
    b.wait_for("#causes", "its team's jobs and limits", "n1 was taken out of service by " + ADMIN, MARKUP, "this job was held")
    check_layout(b, "story")
    act(c, "scancel -u %s,%s" % (USER, OTHER))


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_story_names_task(t):
    c = t.cluster(controllers=1, nodes=1, web=True)
    array = c.sbatch("--array=1-3", "--wrap", "test $SLURM_ARRAY_TASK_ID != 2", user=USER)
    job = c.sbatch("-d", "afterok:%d" % array, "--wrap", "true", user=USER)
    wait_until("the task's failure", 60, lambda: "Never" in c.run("squeue", "-hj", job, "-o%r").ok().out)
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    b.driver.get(local.web_url(c.c) + "/#/job/%d" % job)
    log_in(b, c)
    b.wait_for("#causes .blockers", "%d_2" % array)


@test(sizes="ci full", prolog=False)
def test_story_without_controllers(t):
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "1"})
    c.sbatch("--exclusive", "-t10", "--wrap", "touch began; until [ -e go ]; do sleep .1; done; touch ended")
    c.read("began", 60)
    job = submit(c)
    c.stop("c1")
    c.run("touch", "go").ok()
    c.read("ended", 60)
    time.sleep(3)  # Only the outage after the holder's end delays the job.
    c.start("c1")
    c.leader()
    c.wait_ended(job)
    check_told(c, job, " no controller.")
