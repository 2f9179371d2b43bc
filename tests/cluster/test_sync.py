"""Accounts follow their source, from Slurm to Muster and back, and data comes with the rules that protect it."""
import json
import os
import pathlib
import random
import re

import slurm_beside
from harness import USER, check, equal, test
from slurm_beside import WORK
from test_migration import record
from test_move import Site

LIMITS = "GrpJobs,GrpSubmit,GrpWall,GrpTRES,GrpTRESMins,GrpTRESRunMins,GrpJobsAccrue," \
         "MaxTRES,MaxTRESPerNode,MaxTRESMins,MaxWall,MinPrioThres"
# With inherited values, unlike the listings that the import reads.
LISTINGS = ("association format=Account,User,Partition,ParentName,Share,Priority,QOS,DefaultQOS,MaxJobs,MaxSubmit,Comment," + LIMITS,
            "qos format=Name,Description,Priority,GraceTime,Preempt,PreemptMode,PreemptExemptTime,Flags,UsageFactor,LimitFactor,"
            "UsageThres,MaxJobsPU,MaxSubmitPA,MaxTRESPU,MaxTRESPA,MinTRES," + LIMITS,
            "account withcoord format=Account,Description,Organization,Coordinators,Flags",
            "user format=User,AdminLevel,DefaultAccount,DefaultWCKey",
            "wckey format=User,WCKey",
            "resource withclusters format=Name,Server,Count,Allowed,Flags,Description")
SHOW = "; ".join("sacctmgr -nP show %s | sed 's/^/%s /'" % (listing, listing.split()[0]) for listing in LISTINGS)


class Sides(Site):
    def __init__(self, t, slurm):
        super().__init__(t, slurm, spare=False)
        self.cluster = self.words("sacctmgr", "-nP", "show", "cluster", "format=Cluster")[0]

    def in_muster(self, script):
        return self.c.run("sh", "-ec", script).ok().out

    def change_slurm(self, *commands):
        self.slurm.do("; ".join("sacctmgr -i " + command for command in commands))

    def change_muster(self, *commands):
        self.in_muster("; ".join("sacctmgr -i " + command for command in commands))

    def show(self, listing):
        return sorted(self.in_muster("sacctmgr -nP show " + listing).splitlines())

    def configure(self, line):
        with open(os.path.join(self.c.dir, "muster.conf"), "a") as conf:
            conf.write(line + "\n")
        self.words("scontrol", "reconfigure")


def difference(result):
    return sorted(re.findall(r"^(?:Add|Change|Remove|Keep|Not done:) .*", result.out, re.M))


def check_rights_go(s):
    s.change_slurm("add qos high,low priority=5", "add account lab grptres=cpu=90,mem=1536 qos=normal,high", "add account old",
                   "add user ada account=lab adminlevel=admin wckey=k1,k2", "add user bob,%s account=lab,old" % USER,
                   "add coordinator account=lab names=bob", "add resource name=lic server=s count=9 type=license cluster=site allowed=50")
    s.slurm.do("for r in course gone; do scontrol create reservation=$r Users=root,%s StartTime=2090-01-01 Duration=60 Nodes=n2 "
               "Flags=overlap,magnetic; done" % USER)
    (WORK / "dump").write_text("Cluster - site\nParent - root\nAccount - earlier\nParent - earlier\nUser - zed:AdminLevel=Admin\n")
    s.words("muster", "import", "slurm", "--accounts", WORK / "dump")
    equal([line for line in difference(s.move("--sync").ok()) if line.startswith("Remove")],
          ["Remove account earlier", "Remove association of zed in earlier", "Remove user zed"], "what an import without marks has left")
    equal(s.show("user ada format=AdminLevel,DefaultWCKey") + s.show("assoc account=lab user= format=GrpTRES"),
          ["Administrator|k1", "cpu=90,mem=1.50G"], "the first copy")
    s.change_muster("add account own", "add user cy account=own,lab", "add coordinator account=lab names=cy",
                    "modify account lab set QuotaTRES=gres/gpu=2", "modify qos high set Flags=AllowServices IdleGpuTime=30")
    job = s.c.sbatch("-H", "-A", "old", "job", user=USER, cwd=WORK)
    s.change_slurm("modify user ada set adminlevel=none", "modify account lab set grptres=cpu=-1", "delete user bob", "delete qos low",
                   "modify qos high set flags=nodecay priority=-1", "delete account old", "delete user ada wckey=k2", "delete resource lic")
    s.slurm.do("scontrol delete reservation=gone; scontrol update reservation=course Users=root Flags-=magnetic")
    before = s.in_muster(SHOW)
    equal(difference(s.move("--sync", "--plan").ok()),
          sorted(["Change user ada: AdminLevel Administrator -> None", "Change account lab: GrpTRES/cpu 90 -> (none)",
                  "Change qos high: Priority 5 -> 0; Flags (none) -> NoDecay", "Remove user bob", "Remove qos low", "Remove account old",
                  "Remove association of bob in lab", "Remove association of bob in old", "Remove association of %s in old" % USER,
                  "Remove coordinator bob of lab", "Remove wckey k2 of ada", "Remove license lic@s"]), "the plan")
    s.move("--sync", "--max-removals=8").refused("nothing was changed", "--max-removals 9")
    equal(s.in_muster(SHOW), before, "the records after a plan and a refusal")
    out = s.move("--sync").refused("attention").out
    check("Not done: Remove association of %s in old: Job(s) active" % USER in out, "the report: %s", out)
    equal(s.show("assoc account=old format=User,GrpSubmit"), [USER + "|0", "|"], "an association that has a job")
    s.words("scancel", job)
    equal(difference(s.move("--sync").ok()), ["Remove account old", "Remove association of %s in old" % USER], "the rest")
    equal(s.show("user format=User,AdminLevel"), sorted(["ada|None", "cy|None", USER + "|None", "root|Administrator"]), "the users")
    equal(s.show("account lab,own withcoord format=Account,Coordinators") + s.show("assoc account=lab user= format=GrpTRES,QuotaTRES") +
          s.show("qos high,low format=Priority,Flags,IdleGpuTime") + s.show("wckey format=WCKey") + s.show("resource"),
          ["lab|cy", "own|", "mem=1.50G|gres/gpu=2", "0|NoDecay,AllowServices|00:30:00", "k1"], "what stays")
    shown = s.in_muster("scontrol show reservation")
    check(" Users=root " in shown and "MAGNETIC" not in shown and "=gone" not in shown, "the reservations: %s", shown)


def check_return(s):
    s.change_slurm("modify user ada,%s set adminlevel=operator" % USER, "add user dee,eve account=lab")
    s.move("--sync").ok()
    s.change_muster("modify user ada set adminlevel=none", "delete user dee", "modify account lab set grptres=mem=-1")
    s.change_slurm("modify user %s set adminlevel=none" % USER, "delete user eve", "add user new account=lab",
                   "modify account lab set maxjobs=3")
    planned = difference(s.move("--return", "--plan").ok())
    equal([line for line in planned if not line.startswith("Add")],
          ["Change account lab: GrpTRES/mem 1536 -> (none)", "Change user ada: AdminLevel Operator -> None",
           "Remove association of dee in lab", "Remove user dee"], "the plan of the return")
    equal(difference(s.give_back().ok()), planned, "the return")
    s.slurm.expect("sacctmgr -nP show user format=User,AdminLevel; sacctmgr -nP show assoc account=lab user= format=GrpTRES,MaxJobs",
                   "ada|None", "cy|None", "new|None", USER + "|None", "root|Administrator", "|3")
    equal(difference(s.give_back().ok()), [], "a second return")


def check_administrator_without_association(s):
    s.change_muster("add account brief", "add user boss account=brief adminlevel=admin", "add coordinator account=lab names=boss")
    s.give_back().ok()
    s.slurm.expect("sacctmgr -nP show user boss format=AdminLevel", "Administrator")
    s.change_muster("delete account brief")
    for _ in range(2):
        out = s.give_back().ok().out
        check("Left out: user boss" in out and "Left out: coordinator boss of lab" in out, "the report: %s", out)
    s.change_muster("add user boss account=lab")
    s.give_back().ok()
    s.slurm.expect("sacctmgr -nP show user boss withcoord format=AdminLevel,Coordinators", "Administrator|lab")


def check_brake(s):
    s.move("--sync").ok()
    before = s.in_muster(SHOW)
    s.slurm.before("show association .*ParentName", "false")
    s.move("--sync").refused("injected failure")
    s.change_slurm("delete user ada,cy,new," + USER, "delete account lab,own")
    count = re.search(r"--max-removals (\d+)", s.move("--sync").refused("nothing was changed").err)[1]
    equal(s.in_muster(SHOW), before, "the records after the brake")
    s.move("--sync", "--max-removals", count).ok()
    equal(s.show("assoc format=Account,User"), ["root|", "root|root"], "the records after a confirmed removal")


def check_protection(t, s):
    def derived(name):
        s.move("--pilot", "--into", pathlib.Path(t.dir, name)).ok()
        s.c.run("musterd", "-t", "-f", pathlib.Path(t.dir, name, "muster.conf")).ok()
        return re.findall(r"^(?:PrivateData|MusterKeep).*", pathlib.Path(t.dir, name, "muster.conf").read_text(), re.M)

    s.slurm.configure("ReturnToService", "PrivateData=nodes\nReturnToService")
    s.slurm.configure_database("PrivateData=jobs,usage\nPurgeJobAfter=12\nPurgeStepAfter=2days\nPurgeTXNAfter=6\nArchiveTXN=yes\n")
    equal(derived("usage-stays"), ["PrivateData=jobs,nodes,usage", "MusterKeepEvents=13months", "MusterKeepScripts=13months",
                                   "MusterKeepSteps=3days", "MusterKeepJobDetails=13months"], "the settings if Slurm keeps the usage")
    s.slurm.configure_database("PrivateData=jobs\nPurgeJobAfter=12\nPurgeEventAfter=30\nPurgeUsageAfter=24\nDisableCoordDBD=yes\n")
    equal(derived("usage-goes")[3:], ["MusterKeepJobs=25months", "MusterKeepNodes=31months", "MusterKeepJobDetails=13months"],
          "the settings if Slurm purges it")
    s.change_slurm("add account secret", "add user spy account=secret", "add coordinator account=secret names=spy")
    s.move("--sync").refused("set PrivateData=jobs,nodes in")
    equal(s.show("account secret"), [], "what a refused sync has copied")
    s.configure("PrivateData=all")
    s.move("--sync").ok()
    equal(s.show("account secret withcoord format=Account,Coordinators"), ["secret|"], "coordinators who have no rights in Slurm")


def sync_and_return(t, slurm):
    s = Sides(t, slurm)
    check_rights_go(s)
    check_return(s)
    check_brake(s)
    check_protection(t, s)


@test(sizes="ci full", seconds=240, prolog=False, build="plain")
def test_sync_recorded(t):
    with slurm_beside.recorded("sync") as slurm:
        sync_and_return(t, slurm)


@test(sizes="full", seconds=400, prolog=False, build="plain")
def test_move_real_sync(t):
    with slurm_beside.real() as slurm:
        sync_and_return(t, slurm)
    record("sync")


@test(sizes="full", seconds=400, prolog=False, build="plain")
def test_move_real_user_without_association(t):
    with slurm_beside.real() as slurm:
        s = Sides(t, slurm)
        s.change_slurm("add account lab")
        s.move("--sync").ok()
        check_administrator_without_association(s)


@test(sizes="full", seconds=400, prolog=False, build="plain")
def test_move_real_default_association(t):
    """Slurm does not remove a user's default association, even if another one stays in that account."""
    with slurm_beside.real() as slurm:
        s = Sides(t, slurm)
        s.change_slurm("add account lab", "add user ada account=lab", "add user ada account=lab partition=debug")
        s.move("--sync").ok()
        s.change_muster("delete user where name=ada account=lab partition=")
        out = s.give_back().refused("attention").out
        check("Not done: Remove association of ada in lab" in out, "the report: %s", out)
        s.slurm.expect("sacctmgr -nP show assoc user=ada format=Partition,GrpSubmit", "|0", "debug|")


def replay_first_sync(listing="", edit=lambda text: text):
    """Slurm answers as at the start of the recording, with EDIT applied to the listings whose names begin with LISTING."""
    recorded = [json.loads(line) for line in (slurm_beside.DATA / "sync").read_text().splitlines()]
    answers = [[call, code, edit(out) if call.startswith("sacctmgr show " + listing) else out, err] for call, code, out, err in recorded]
    (slurm_beside.DIR / "bin/recorded").write_text("".join(json.dumps(answer) + "\n" for answer in answers))
    (slurm_beside.DIR / "bin/calls").write_text("")


@test(sizes="ci full", prolog=False, build="plain")
def test_sync_gives_no_right_back(t):
    s = Sides(t, slurm_beside.Recorded())

    def sync(*edit):
        replay_first_sync(*edit)
        return s.move("--sync")

    def check_refused(*rights):
        before = s.in_muster(SHOW)
        out = sync().refused("nothing was changed", "in-slurm sacctmgr", "grant it again").out
        equal(sorted(re.findall(r"^Taken away in Muster, but not in Slurm: (.*)", out, re.M)), sorted(rights), "the rights")
        equal(s.in_muster(SHOW), before, "the records after the refusal")

    sync().ok()
    copied = sorted(s.in_muster(SHOW).splitlines())
    s.change_muster("modify user ada set adminlevel=operator", "delete coordinator account=lab names=bob", "delete user bob account=old",
                    "delete user " + USER, "modify account lab set maxjobs=1", "delete qos low", "modify user bob set adminlevel=admin")
    of_user = ["user " + USER, "association of %s in lab" % USER, "association of %s in old" % USER]
    check_refused("AdminLevel of user ada", "coordinator bob of lab", "association of bob in old", *of_user)
    s.change_muster("modify user ada set adminlevel=admin", "add coordinator account=lab names=bob", "add user bob account=old")
    check_refused(*of_user)
    s.change_muster("add user %s account=lab,old" % USER)
    sync().ok()
    equal(sorted(s.in_muster(SHOW).splitlines()), copied, "the records once the rights are granted again")

    s.change_muster("modify user ada set adminlevel=none")
    check_refused("AdminLevel of user ada")
    sync("user", lambda text: re.sub(r"(?m)^(ada\|.*)Administrator", r"\1None", text)).ok()
    equal(s.show("user ada format=AdminLevel"), ["None"], "a right that is gone on both sides")
    sync().ok()
    equal(s.show("user ada format=AdminLevel"), ["Administrator"], "a right that Slurm grants later")


@test(sizes="ci full", prolog=False, build="plain")
def test_sync_of_accounts_needs_no_export(t):
    s = Sides(t, slurm_beside.Recorded())
    replay_first_sync()
    answers = slurm_beside.DIR / "bin/recorded"
    answers.write_text(answers.read_text().partition('["sacct -aDp')[0])
    s.move("--sync").refused("Slurm's sacct says")
    equal(s.show("user ada format=AdminLevel"), ["Administrator"], "a user after a sync whose export has failed")


@test(sizes="ci full", prolog=False, build="plain")
def test_sync_refuses_partial_answers(t):
    s = Sides(t, slurm_beside.Recorded())
    before = s.in_muster(SHOW)
    for listing, damage, refusal in (("association", lambda text: "", "lack account root"),
                                     ("association", lambda text: text[:-9], "is cut off"),
                                     ("association", lambda text: re.sub(r"site\|lab\|\|.*\n", "", text), "lack the account above"),
                                     ("user", lambda text: "", "lack user"), ("qos", lambda text: "", "lack qos normal")):
        replay_first_sync(listing, damage)
        s.move("--sync").refused(refusal)
    equal(s.in_muster(SHOW), before, "the records after the refusals")


def random_change(rng, shown, cluster):
    """A command for sacctmgr, which may refuse it. It is about a record in SHOWN, or a new one."""
    def rows(kind):
        return [line.split(" ", 1)[1].split("|") for line in shown if line.startswith(kind + " ")]

    def either(*values):
        return rng.choice(values)

    def limit(*more):
        count, wall = either(-1, 0, rng.randint(1, 50)), either(-1, 90, "2-00:00:00")
        tres = either("cpu=%d" % count, "mem=%s" % either(-1, 1500, 1536, "2G"), "gres/gpu=%d" % count, "node=%d,cpu=8" % count)
        return either("GrpJobs=%d" % count, "GrpSubmitJobs=%d" % count, "GrpJobsAccrue=%d" % count, "MinPrioThresh=%d" % count,
                      "Priority=%d" % count, "MaxWall=%s" % wall, "GrpWall=%s" % wall,
                      *[name + "=" + tres for name in ("GrpTRES", "MaxTRES", "MaxTRESPerNode", "GrpTRESRunMins")],
                      *[pattern.format(count=count, tres=tres) for pattern in more])

    def setting():
        return either(limit("MaxJobs={count}", "MaxSubmitJobs={count}"), limit(), "Fairshare=%s" % either(1, 7, "parent"),
                      "QOS=normal," + qos, "QOS+=" + qos, "QOS-=" + qos, "QOS=", "DefaultQOS=%s" % either(qos, "normal", -1),
                      "Comment=%s" % either("", "'a note'"))

    qos, other_qos = (rng.choice(rows("qos"))[0] for _ in range(2))
    account, other = (rng.choice(rows("account"))[0] for _ in range(2))
    member = rng.choice([row for row in rows("association") if row[1] not in ("", "root")] or [["a0", "u0", ""]])
    user, place = member[1], "where name=%s account=%s partition=%s" % (member[1], member[0], member[2])
    number = rng.randrange(8)
    parents, above = {row[0]: row[3] for row in rows("association") if not row[1]}, other
    while above not in ("", account):
        above = parents[above]
    if above:  # Slurm can hang when an account moves below itself.
        other = "root"
    qos_setting = either(limit("MaxJobsPerUser={count}", "MaxSubmitJobsPerAccount={count}", "MaxTRESPerUser={tres}",
                               "MinTRESPerJob={tres}"),
                         "Flags%s=%s" % (either("", "+", "-"), either("DenyOnLimit", "NoDecay")), "GraceTime=%d" % either(-1, 70),
                         "Preempt%s=%s" % (either("", "+", "-"), other_qos), "PreemptMode=" + either("cluster", "requeue"),
                         "UsageFactor=%s" % either(-1, 0.5), "LimitFactor=%s" % either(-1, 2), "UsageThreshold=%s" % either(-1, 0.25),
                         "PreemptExemptTime=%s" % either(-1, "00:05:00"), "Description='tier %d'" % number)
    choices = {
        "add qos q%d %s" % (number % 5, limit()): 3, "delete qos q%d" % (number % 5): 1.5, "modify qos %s set %s" % (qos, qos_setting): 6,
        "add account a%d parent=%s %s" % (number, account, setting()): 6, "delete account a%d" % number: 2,
        "modify account %s set %s" % (account, setting()): 8, "modify account %s set parent=%s" % (account, other): 3,
        "modify account %s set %s" % (account, either("Description='no. %d'" % number, "Organization=o%d" % number,
                                                      "Flags=UsersAreCoords", "Flags=NoUsersAreCoords")): 3,
        "add user u%d account=%s %s" % (number, account, either("", "", "partition=debug", setting())): 8,
        "delete user " + user: 1.5, "delete user " + place: 2, "modify user %s set %s" % (place, setting()): 8,
        "modify user %s set AdminLevel=%s" % (user, either("None", "Operator", "Admin")): 3,
        "modify user %s set DefaultAccount=%s" % (user, member[0]): 2,
        "%s coordinator account=%s names=%s" % (either("add", "add", "delete"), account, user): 4,
        "%s user %s wckey=k%d" % (either("add", "add", "delete"), user, number % 3): 3,
        "modify user %s set DefaultWCKey=k%d" % (user, number % 3): 2,
        either("add resource name=lic%d server=s count=10 type=license cluster=%s allowed=50" % (number % 2, cluster),
               "modify resource name=lic%d server=s set count=%d" % (number % 2, 10 + number),
               "delete resource name=lic%d" % (number % 2)): 3}
    return rng.choices(list(choices), list(choices.values()))[0]


def with_all_coordinators(lines):
    """Adds those who are coordinators of an account above, or by its flag. After a move of accounts, Slurm lists only some of them."""
    associations = [line.split(" ", 1)[1].split("|") for line in lines if line.startswith("association ")]
    accounts = {row[0]: row for row in (line.split(" ", 1)[1].split("|") for line in lines if line.startswith("account "))}
    parents = {row[0]: row[3] for row in associations if not row[1]}

    def has_flag(name):
        return bool(name) and (accounts[name][4] == "UsersAreCoords" or has_flag(parents[name]))

    def coordinators(name):
        if not name:
            return set()
        found = set(accounts[name][3].split(",")) | coordinators(parents[name])
        if has_flag(name):
            found |= {row[1] for row in associations if row[0] == name}
        return found - {""}
    return [line for line in lines if not line.startswith("account ")] + [
        "account " + "|".join([*row[:3], ",".join(sorted(coordinators(name))), row[4]]) for name, row in accounts.items()]


def of_cluster(output):
    """The lines of SHOW, without the accounts and the users without rights that stay after their last association."""
    placed = set(re.findall(r"^association ([^|]*)", output, re.M))
    lines = [line for line in output.splitlines() if not re.fullmatch(r"user \w+\|None\|\|", line)]
    lines = [line for line in lines if not line.startswith("account ") or re.split("[ |]", line)[1] in placed]
    return sorted(with_all_coordinators(lines))


def without_users_that_slurm_cannot_make(lines, in_slurm):
    """LINES without the users who have no association, unless Slurm still has them."""
    members = {line.split("|")[1] for line in lines if line.startswith("association ")}
    kept = members | set(re.findall(r"^user ([^|]*)", in_slurm, re.M))
    result = []
    for line in lines:
        kind, _, rest = line.partition(" ")
        row = rest.split("|")
        if kind == "account":
            row[3] = ",".join(name for name in row[3].split(",") if name in kept)
        if kind not in ("user", "wckey") or row[0] in kept:
            result.append(kind + " " + "|".join(row))
    return result


def removes_part_of_default_account(command, shown):
    """Whether COMMAND removes one of several associations that a user has in the default account."""
    removal = re.match(r"delete user where name=(\w+) account=(\w+)", command)
    if not removal:
        return False
    user, account = removal.groups()
    is_default = any(re.match(r"user %s\|\w*\|%s\|" % (user, account), line) for line in shown)
    return is_default and sum(line.startswith("association %s|%s|" % (account, user)) for line in shown) > 1


def has_orphans(output):
    """Whether SHOW lists users in an account that has no association of its own."""
    associations = re.findall(r"^association ([^|]*)\|([^|]*)", output, re.M)
    return any((account, "") not in associations for account, _ in associations)


def random_changes(t, is_return):
    """SYNC_CHANGES and SYNC_SEED set the count and the seed."""
    count, seed = int(os.environ.get("SYNC_CHANGES", 200)), int(os.environ.get("SYNC_SEED", t.draw.randrange(10 ** 6)))
    rng = random.Random(seed)
    print("SYNC_SEED=%d" % seed)
    with slurm_beside.real() as slurm:
        s = Sides(t, slurm)
        source, target = (s.in_muster, slurm.do) if is_return else (slurm.do, s.in_muster)
        s.move("--sync").ok()
        shown, done = of_cluster(source(SHOW)), []
        while len(done) < count:
            command = random_change(rng, shown, s.cluster if is_return else "site")
            # For root, Slurm hangs on a parent, refuses an empty list, and shows fewer of the coordinators that follow from others.
            if re.match("modify account root set (parent=|QOS=$|Flags=Users)|add coordinator account=root", command):
                continue
            # When an account moves in Slurm, those below it keep the coordinators of the old place.
            moved = re.match(r"modify account (\w+) set parent=", command)
            if is_return and moved and any(re.match(r"association \w+\|\|\|%s\|" % moved[1], line) for line in shown):
                continue
            # Slurm may refuse this; see test_move_real_default_association.
            if is_return and removes_part_of_default_account(command, shown):
                print("skipped after %d changes: %s" % (len(done), command))
                continue
            output = source("sacctmgr -i %s >/dev/null 2>&1 || exit 0; %s" % (command, SHOW))
            # Now and then, Slurm deletes an account and leaves the users of one below it. Nothing can be copied from then on.
            if not is_return and command.startswith("delete account") and has_orphans(output):
                before = target(SHOW)
                s.move("--sync", "--max-removals=1000").refused("lack the account above")
                equal(target(SHOW), before, "the records after Slurm's database was damaged")
                print("Slurm's database is damaged after %d changes, by: %s" % (len(done), command))
                return
            after = of_cluster(output)
            if not after or after == shown:
                continue
            shown = after
            done.append(command)
            result = s.give_back("--max-removals=1000") if is_return else s.move("--sync", "--max-removals=1000")
            copy = target(SHOW)
            expected = set(without_users_that_slurm_cannot_make(shown, copy) if is_return else shown)
            unequal = expected ^ set(of_cluster(copy))
            check(not unequal and not result.code, "with SYNC_SEED=%d, after\n%s\n%s%sthe source has %s, and the copy %s", seed,
                  "\n".join(done), result.out, result.err, sorted(unequal & expected), sorted(unequal - expected))


@test(sizes="full", seconds=1800, prolog=False, build="plain")
def test_move_real_random_sync(t):
    random_changes(t, is_return=False)


@test(sizes="full", seconds=1800, prolog=False, build="plain")
def test_move_real_random_return(t):
    random_changes(t, is_return=True)
