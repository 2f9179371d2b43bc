"""muster why names the event and the person behind each planted delay, with its cost."""
import json
import time

import rest
from browser import Browser
from harness import USER, check, equal, test, wait_until
from test_explain import ADMIN, OPERATOR, OTHER, has, reconfigure, wait_running, with_roles
from test_page import MARKUP, check_layout, log_in

SETTINGS = {"KillWait": "1", "AccountingStorageEnforce": "limits,qos", "PriorityType": "priority/multifactor", "PriorityWeightQOS": "1000",
            "PriorityCalcPeriod": "00:00:02", "AuthAltTypes": "auth/jwt"}


def act(c, line, user=ADMIN):
    c.run(*line.split(), user=user).ok()


def story_of(c, job, user="root"):
    return json.loads(c.run("muster", "why", job, "--json=2", user=user).ok().out)["story"]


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
    wait_until("a decision on job %d" % job, 60, lambda: story_of(c, job))
    return job


def last_move(c, job):
    def moved():
        step = story_of(c, job)["steps"][-1]
        return step["cause"] and step
    return wait_until("a move of job %d" % job, 60, moved)


def check_move(c, job, kind, user, hours, *pieces):
    step = last_move(c, job)
    cause = step["cause"]
    delay = step["start_usec"] and round(step["delay_usec"] / 3600e6)
    equal((cause["kind"], cause["event"]["user"], delay, cause["presumed"]), (kind, user, hours, False), "the move in %s" % step)
    has(c.run("muster", "why", job).ok().out, "@%d\n" % cause["event"]["pos"], *pieces)


def distract(c):
    act(c, "scontrol update nodename=n1 comment=dusty", "root")
    act(c, "sacctmgr -i modify qos normal set MaxSubmitJobsPerUser=500", "root")


@test(sizes="ci full", prolog=False, seconds=300)
def test_story_of_changes(t):
    """Each change moves the plan of a waiting job, and is behind the obstacles of a job that comes after it."""
    c, holder = busy_cluster(t)
    node, part, job = "scontrol update nodename=n1 ", "scontrol update partitionname=debug ", "scontrol update jobid=%d " % holder
    qos, account = "sacctmgr -i modify qos normal set ", "sacctmgr -i modify account lab set "
    cases = [(node + "state=drain reason=fan", node + "state=resume", "nodes_out", 3, 'n1 was taken out of service by %s ("fan")' % ADMIN),
             (job + "timelimit=180", job + "timelimit=60", "job_time_limit", 2, "the time limit of job %d (%s)" % (holder, OTHER)),
             ("scontrol create reservation reservationname=r starttime=now+90minutes duration=90 nodes=n1 users=root",
              "scontrol delete reservationname=r", "reservation_created", 2, "reservation r was created"),
             ("scontrol create reservation starttime=now+90minutes duration=600 nodes=n1 users=root",
              "scontrol delete reservationname=root_2", "reservation_created", 3, "Duration=10:00:00"),
             ("sacctmgr -i modify account root set MaxJobs=0", "sacctmgr -i modify account root set MaxJobs=-1",
              "account_changed", None, "MaxJobs=0"),
             (part + "state=down", part + "state=up", "partition_changed", None, "State=DOWN"),
             (part + "maxtime=10", part + "maxtime=unlimited", "partition_changed", None, "MaxTime=00:10:00"),
             (qos + "MaxJobsPerUser=0", qos + "MaxJobsPerUser=-1", "qos_changed", None, "QOS normal"),
             (account + "GrpJobs=0", account + "GrpJobs=-1", "account_changed", None, "GrpJobs=0")]
    for change, undo, kind, hours, words in cases:
        waiting = submit(c)
        distract(c)
        act(c, change)
        distract(c)
        check_move(c, waiting, kind, ADMIN, hours, words)
        act(c, "scancel %d" % waiting)
        has(c.run("muster", "why", waiting, user=USER).ok().out, "at first planned for ", "by " + ADMIN)
        late = submit(c)
        origins = story_of(c, late)["origins"]
        equal((origins[-1]["kind"], origins[-1]["event"]["user"]), (kind, ADMIN), "the last origin of %s" % origins)
        has(origins[-1]["text"], words)
        act(c, "scancel %d" % late)
        act(c, undo)
    waiting = submit(c)
    reconfigure(c, "PartitionName=other Nodes=n1")
    with open(c.dir + "/muster.conf", "r+") as f:
        text = f.read().replace("MaxTime=INFINITE", "MaxTime=00:30:00")
        f.seek(0)
        f.write(text)
    act(c, "scontrol reconfigure", "root")
    check_move(c, waiting, "configuration_changed", "root", None, "00:30:00")
    act(c, "scancel -u %s,%s" % (USER, OTHER))


@test(sizes="ci full", prolog=False, seconds=300)
def test_story_of_other_jobs(t):
    c, holder = busy_cluster(t)
    act(c, "sacctmgr -i add qos urgent")
    act(c, "sacctmgr -i modify user %s set qos+=urgent" % OTHER)

    job, rival = submit(c), submit(c, user=OTHER)
    act(c, "scontrol update jobid=%d priority=9999" % rival, OPERATOR)
    check_move(c, job, "job_priority", OPERATOR, 1, "the priority of job %d" % rival, "that job went ahead")
    act(c, "scancel %d %d" % (job, rival))

    job, rival = submit(c), submit(c, "-qurgent", user=OTHER)
    act(c, "sacctmgr -i modify qos urgent set priority=10")
    equal(last_move(c, job)["cause"]["overtaken_by"], rival, "the job that went ahead")
    has(c.run("muster", "why", job).ok().out, "QOS urgent was changed by " + ADMIN)
    act(c, "scancel %d %d" % (job, rival))

    child = submit(c, "-dafterok:%d" % holder)
    act(c, "scontrol update jobid=%d timelimit=61" % holder, OPERATOR)
    for moment in ((), ("--at", "@%d" % c.check_equal()[0])):
        has(c.run("muster", "why", child, *moment).ok().out, "the time limit of job %d (%s) was changed by %s" % (holder, OTHER, OPERATOR))
    act(c, "scancel %d" % child)

    parent = submit(c)
    child = submit(c, "-dafterok:%d" % parent)
    act(c, "scontrol hold %d" % parent, OPERATOR)
    check_move(c, parent, "job_held", OPERATOR, None, "so far (JobHeldAdmin): this job was held by " + OPERATOR)
    act(c, "scancel %d %d" % (child, parent))
    has(c.run("muster", "why", child).ok().out, "job %d (%s) was held by %s" % (parent, USER, OPERATOR))

    job, rival = submit(c), submit(c, "-qurgent", user=OTHER)
    check_move(c, job, "job_submitted", OTHER, 1, "job %d (%s) was submitted" % (rival, OTHER))
    act(c, "scancel %d" % holder, OPERATOR)
    c.wait_ended(job)
    has(c.run("muster", "why", job).ok().out, "sooner: job %d (%s) was cancelled by %s" % (holder, OTHER, OPERATOR),
        "1 later job started first: job %d (%s)" % (rival, OTHER))

    child = submit(c, "-dafterany:%d" % (holder + 1))
    act(c, "scontrol update jobid=%d comment=paper" % child)
    wait_until("a wait worth telling", 60, lambda: story_of(c, child)["steps"][0]["delay_usec"] > 1e6)
    act(c, "scancel -u " + OTHER)
    c.wait_ended(child)
    said = c.run("muster", "why", child).ok().out
    check("job %d (%s) was cancelled by %s" % (holder + 1, OTHER, ADMIN) in said and "paper" not in said, "the story: %s", said)


@test(sizes="ci full", prolog=False)
def test_story_of_backfilled_job(t):
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "1"})
    holder = c.sbatch("--exclusive", "-t60", "--wrap", "sleep 900")
    wait_running(c, holder)
    job = submit(c, "-N2")
    short = c.sbatch("--exclusive", "-t10", "--wrap", "sleep 900")
    wait_running(c, short)
    later = "1 later job started first, by backfill: job %d (root)." % short
    has(c.run("muster", "why", job, "--before", short).ok().out, "Only job %d runs that long." % holder, later + "\n")
    for first, second in ((job, 9999), (9999, job)):
        c.run("muster", "why", first, "--before", second).refused("Invalid job id specified: 9999")
    act(c, "scontrol requeuehold %d" % short, "root")
    wait_until("the requeue", 60, lambda: c.states(short)[short][0] == "PENDING")
    has(c.run("muster", "why", job).ok().out, later)
    act(c, "scancel %d %d %d" % (job, short, holder), "root")
    has(c.run("muster", "why", job).ok().out, later)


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
    act(c, "scancel -u " + USER)


@test(sizes="ci full", prolog=False)
def test_story_is_private(t):
    c, holder = busy_cluster(t, PrivateData="jobs,nodes,reservations,accounts")
    job = submit(c)
    changes = ["scontrol update jobid=%d timelimit=90" % holder,
               "scontrol create reservation reservationname=secret starttime=now+2hours duration=60 nodes=n1 users=root",
               "scontrol update nodename=n1 state=drain reason=secret", "sacctmgr -i modify account lab set GrpJobs=0"]
    for count, change in enumerate(changes, 2):
        act(c, change)
        wait_until("the move", 60, lambda count=count: len(story_of(c, job)["steps"]) >= count)
    equal([step["cause"]["event"]["user"] for step in story_of(c, job)["steps"][1:]], [ADMIN] * 4, "the authors for an administrator")
    for asked in (job, submit(c)):
        for form in ("--verbose", "--json=2"):
            said = c.run("muster", "why", asked, form, user=USER).ok().out
            check(not any(word in said for word in (ADMIN, OTHER, "secret")), "private names in %s", said)
    has(c.run("muster", "why", job, user=USER).ok().out, "00:30:00 later: another job's time limit was changed, @")
    act(c, "scancel -u %s,%s" % (USER, OTHER))


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_story_on_page(t):
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    c, holder = busy_cluster(t)
    act(c, "scontrol update jobid=%d timelimit=300" % (holder + 1))
    job = submit(c)
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=" + MARKUP, user=ADMIN).ok()
    last_move(c, job)
    b.driver.get(rest.serve(c) + "/#/job/%d" % job)
    log_in(b, c)
    b.wait_for("#story", "It was first planned for", "later: n1 was taken out of service by " + ADMIN, MARKUP, "the time limit of job")
    act(c, "scontrol hold %d" % job)
    b.wait_for("#story", "No plan for", "this job was held")
    check_layout(b, "story")
    b.click("#story svg a[aria-label*='this job was held']")
    b.wait_for("main", "Event @", "Held or released by " + ADMIN)
    act(c, "scancel -u %s,%s" % (USER, OTHER))


@test(sizes="full", prolog=False, seconds=300)
def test_story_without_controllers(t):
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "1"})
    wait_running(c, c.sbatch("--exclusive", "-t1", "--wrap", "sleep 50"))
    job = submit(c)
    planned = story_of(c, job)["steps"][0]["start_usec"] / 1e6
    c.stop("c1")
    wait_until("a missed start", 120, lambda: time.time() > planned + 20)
    c.start("c1")
    c.leader()
    c.wait_ended(job)
    has(c.run("muster", "why", job).ok().out, "later: the controllers had no leader until then")
