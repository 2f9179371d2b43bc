"""What a coordinator may change on other clusters, and MusterAccountRights. tests/compat/cases/accounting-rights.txt has the rest."""
import json

from harness import USER, check, equal, test, wait_until


def start(t, **settings):
    c = t.cluster(controllers=1, nodes=1, settings=settings)
    for line in ("add cluster far", "add account bio,chem", "add account lab parent=bio", "add user %s account=bio" % USER,
                 "add user daemon account=chem,lab defaultaccount=chem", "add coordinator account=bio names=" + USER):
        c.run("sacctmgr", "-i", *line.split()).ok()
    return c


def as_coordinator(c, line):
    return c.run("sacctmgr", "-i", *line.split(), user=USER)


def default_account(c):
    return c.run("sacctmgr", "-nP", "show", "user", "daemon", "format=defaultaccount").ok().out


@test(sizes="ci full")
def test_coordinator_stays_within_own_accounts(t):
    c = start(t)
    before = c.run("sacctmgr", "-nP", "show", "association").ok().out
    for line, message in (("modify account chem where cluster=far set parent=bio", "this association of account chem"),
                          ("modify account bio where cluster=far set fairshare=1000", "this association of account bio"),
                          ("modify account lab where cluster=far set parent=chem", "this association of account lab"),
                          ("modify user daemon where cluster=far set defaultaccount=lab", "default account of user daemon"),
                          ("modify user daemon set defaultaccount=lab", "default account of user daemon"),
                          ("add user daemon wckeys=mine", "WCKeys of user daemon")):
        as_coordinator(c, line).refused("only an operator can change", message)
    equal(c.run("sacctmgr", "-nP", "show", "association").ok().out, before, "the associations")
    equal(default_account(c), "chem\n", "the other user's default account")
    wait_until("a denial in the audit trail", 30, lambda: "denied" in c.run("muster", "audit", "acts", "--who", USER).out)
    as_coordinator(c, "modify account lab set fairshare=5").ok()
    c.run("sacctmgr", "-i", "add", "user", "student", "account=lab").ok()
    acts = c.run("muster", "audit", "acts", user=USER).ok().out
    check("lab/student" in acts and "chem/daemon" not in acts, "with two clusters, the coordinator sees %s", acts)
    as_coordinator(c, "add account class parent=lab").ok()
    # These take several requests, so some default accounts follow in another request than their users.
    as_coordinator(c, "add user %s account=class" % ",".join("student%d" % number for number in range(400))).ok()


@test(sizes="ci full")
def test_wide_account_rights(t):
    c = start(t, MusterAccountRights="wide")
    as_coordinator(c, "modify user daemon set defaultaccount=lab").ok()
    equal(default_account(c), "lab\n", "the default account that the coordinator set")


WCKEY_REPORTS = ("sacctmgr show wckey", "sacctmgr --json show wckey", "sreport cluster WCKeyUtilizationByUser",
                 "sreport cluster UserUtilizationByWCKey", "sreport job SizesByWCKey", "sreport job SizesByAccountAndWCKey")
# Slurm 24.11 denies each of these to the owner, and all but Reboot only to users who are not operators.
OPERATOR_UPDATES = ("Contiguous=yes", "CoreSpec=1", "Deadline=now+1day", "OverSubscribe=yes", "Reboot=no", "TasksPerNode=1",
                    "ThreadSpec=1")


def wckeys_of_other_user(c):
    user = json.loads(c.run("sacctmgr", "--json", "show", "user", "daemon", user=USER).ok().out)["users"][0]
    return user["default"]["wckey"], [key["name"] for key in user["wckeys"] if key["cluster"] != "far"]


def start_with_wckeys(t, **settings):
    c = start(t, **settings)
    c.run("sacctmgr", "-i", "add", "user", "daemon," + USER, "wckeys=first,second").ok()
    return c, c.sbatch("-H", "--wrap", "true", user=USER)


@test()
def test_restrictions_of_slurm(t):
    """A coordinator is denied what Slurm denies, until made an operator."""
    c, job = start_with_wckeys(t)
    for line in WCKEY_REPORTS:
        c.run(*line.split(), user=USER).refused("only operators can list WCKeys")
    equal(wckeys_of_other_user(c), ("first", []), "the WCKeys of another user")
    as_coordinator(c, "modify user %s set defaultwckey=second" % USER).refused("only an operator can change")
    for word in OPERATOR_UPDATES:
        c.run("scontrol", "update", "jobid=%d" % job, word, user=USER).refused("Access/permission denied")
    c.run("sacctmgr", "-i", "modify", "user", USER, "set", "adminlevel=operator").ok()
    for line in WCKEY_REPORTS:
        c.run(*line.split(), user=USER).ok()
    equal(wckeys_of_other_user(c), ("first", ["first", "second"]), "the WCKeys that an operator sees")
    c.run("scontrol", "update", "jobid=%d" % job, "Contiguous=yes", "Deadline=now+1day", user=USER).ok()


@test(sizes="ci full", prolog=False)
def test_usage_by_wckey_needs_operator(t):
    """A filter on a WCKey must not reveal what the reports by WCKey refuse."""
    c = start(t)
    c.run("sacctmgr", "-i", "add", "user", "daemon", "wckeys=secret").ok()
    c.run("sbatch", "--wait", "--wckey=secret", "-D", "/", "-o", "/dev/null", "--wrap", "sleep 2", user="daemon").ok()

    def users(*more, **who):
        words = "sreport -nP -t seconds user topusage start=now-1hour end=now+1hour format=login".split()
        return c.run(*words, *more, **who).ok().out.split()

    wait_until("the usage that an administrator sees", 60, lambda: users("wckeys=secret") == ["daemon"])
    equal(users(user=USER), ["daemon"], "the usage that another user sees")
    equal(users("wckeys=secret", user=USER), [], "the usage of the WCKey that another user sees")


@test(sizes="ci full", prolog=False)
def test_history_of_coordinators(t):
    c = t.cluster(controllers=1, nodes=1)
    for line in ("add account lab", "add user daemon,%s account=lab" % USER, "add coordinator account=lab names=" + USER):
        c.run("sacctmgr", "-i", *line.split()).ok()
    job = c.sbatch("-H", "-A", "lab", "-J", "of-lab", "--wrap", "true", user="daemon")
    c.run("sacctmgr", "-i", "modify", "account", "lab", "set", "MaxJobs=71").ok()
    events = c.run("muster", "events", "--from", "@1", user=USER).ok().out
    check("of-lab" in events and "MaxJobs=71" in events, "the coordinator gets the events %s", events)
    check("MaxJobs=71" in c.run("muster", "audit", "acts", user=USER).ok().out, "the coordinator does not get the action")
    c.run("scancel", job).ok()
