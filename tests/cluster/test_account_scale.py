"""Changes and queries in an account tree that is too large for one request, and for factors in its own rows."""
import os

from harness import USER, check, equal, test, wait_until

SETTINGS = {"AccountingStorageEnforce": "associations,limits", "PriorityType": "priority/multifactor", "PriorityWeightFairshare": "10000",
            "PriorityWeightAssoc": "1000", "PriorityWeightJobSize": "1000", "PriorityWeightAge": "0"}
SHARE_COLUMNS = "Account,User,RawShares,NormShares,RawUsage,NormUsage,EffectvUsage,FairShare,LevelFS,TRESRunMins"


def sacctmgr(c, *words):
    return c.run("sacctmgr", "-i", *words)


def users_of(c):
    return set(c.run("sacctmgr", "-nP", "show", "user", "format=user").ok().out.split())


def load_users(c, accounts):
    """ACCOUNTS maps each name to its users."""
    path = os.path.join(c.home, "tree.cfg")
    with open(path, "w") as f:
        f.write("Cluster - '%s'\nParent - 'root'\n" % c.c["name"])
        f.writelines("Account - '%s'\n" % name for name in accounts)
        for name, users in accounts.items():
            f.write("Parent - '%s'\n" % name)
            f.writelines("User - '%s':DefaultAccount='%s'\n" % (user, name) for user in users)
    sacctmgr(c, "load", "file=" + path).ok()


@test(sizes="ci full", build="plain")
def test_deleting_many_users_says_what_is_left(t):
    c = t.cluster(controllers=1, nodes=1, settings=SETTINGS)
    names = ["u%04d" % number for number in range(1100)]
    load_users(c, {"big": [USER] + names})  # USER sorts first, and so is deleted last.
    job = c.sbatch("-H", "--wrap", "true", user=USER)
    refused = sacctmgr(c, "delete", "user", "where", "account=big").refused("of 2202 changes were made", "Not made:", "Job(s) active")
    listed = {line.split()[-1] for line in refused.err.splitlines() if line.startswith("  delete user ")}
    check(USER in listed and len(listed) < len(names), "%d users are listed as not deleted", len(listed))
    equal(users_of(c) - {"root"}, listed, "the users that are left")
    c.run("scancel", job).ok()
    sacctmgr(c, "delete", "user", "where", "account=big").ok()
    equal(users_of(c), {"root"}, "the users after the command was repeated")


@test(build="plain")
def test_shares_and_priorities_of_a_large_tree(t):
    """The present is computed from a few rows, and the past from a whole state. Both must give the same."""
    c = t.cluster(controllers=1, nodes=2, settings={**SETTINGS, "MusterSchedulerPolicy": "responsive"})
    load_users(c, {"a%d" % a: ["u%d_%d" % (a, u) for u in range(60)] for a in range(10)})
    for line in ("add account flat parent=a1 fairshare=parent", "add account deep parent=flat fairshare=3", "add user daemon account=a2",
                 "add user %s account=deep priority=5" % USER, "modify user u7_7 set priority=20"):
        sacctmgr(c, *line.split()).ok()
    wait_until("a factor for the newest user", 60, lambda: float(c.run("sshare", "-nPU", "-o", "FairShare", user=USER).ok().out) > 0)
    for user in (USER, "daemon"):
        c.sbatch("-t", "60", "-o", "/dev/null", "--wrap", "sleep 600", user=user)
    wait_until("two running jobs", 60, lambda: c.run("squeue", "-h", "-t", "R", "-o", "%t").ok().out == "R\nR\n")
    job = c.sbatch("--begin=now+1day", "--array=1-5", "--wrap", "true", user=USER)

    def has_usage():
        sacctmgr(c, "modify", "account", "a9", "set", "description=moves the log's time on").ok()
        return int(c.run("sshare", "-nPU", "-o", "RawUsage", user=USER).ok().out) > 0

    wait_until("usage", 60, has_usage, pause=0.5)
    sshare = ["sshare", "-nP", "-o", SHARE_COLUMNS]
    for words in (sshare + ["-U"], sshare, sshare + ["-a", "-A", "a2,DEEP"], sshare + ["-u", "daemon,u3_3"], ["sprio", "-hl", "-j", job],
                  ["sprio", "-hn", "-u", USER]):
        present, _, moment = c.run(*words, "--as-of", user=USER).ok().out.rpartition("As of ")
        position = moment.split(",")[0]
        c.run("scontrol", "update", "job", job, "comment=after" + position).ok()
        check(present.strip(), "%s shows nothing", words)
        equal(present, c.run(*words, "--at", position, user=USER).ok().out, " ".join(map(str, words)))
    everyone = c.run("sshare", "-anP", "-o", "Account,User,NormShares,FairShare").ok().out
    own = c.run("sshare", "-UnP", "-o", "Account,User,NormShares,FairShare", user=USER).ok().out
    check(own.startswith("deep|%s|1.000000|" % USER) and own in everyone, "sshare -U shows %r", own)
    equal(c.run("sshare", "-nP", "-A", "deep", "-o", "NormShares").ok().out, "%.6f\n" % (3 / 63), "3 shares beside the 60 users of a1")
    equal(c.run("sprio", "-h", "-j", job, "-o", "%B").ok().out.split(), ["250"], "an association's priority of 5, where 20 is the highest")
