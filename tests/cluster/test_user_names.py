"""A user is a UID, under whichever name the directory knows it. Further lines of /etc/passwd stand for other spellings."""
import pathlib
import subprocess

from harness import check, equal, test, wait_until
from stored_clusters import special_case, stored_cluster
from test_groups import bind_group_file
from test_upgrade import wait_upgraded

LOGIN, LOWER, ALIAS = "First.Last@ad.example.org", "first.last@ad.example.org", "flast"
UID = 54001
ENFORCED = {"AccountingStorageEnforce": "associations"}


def bind_passwd_file(t):
    """Gives this test its own /etc/passwd and /etc/group."""
    bind_group_file(t, "")
    copy = pathlib.Path(t.dir, "passwd")
    copy.write_text(pathlib.Path("/etc/passwd").read_text())
    copy.chmod(0o644)
    subprocess.run(["mount", "--bind", copy, "/etc/passwd"], check=True)


def add_to_directory(t, uid, *names):
    """The first name is the login name."""
    with open(pathlib.Path(t.dir, "passwd"), "a") as passwd:
        passwd.writelines("%s:x:%d:65534::/tmp:/bin/sh\n" % (name, uid) for name in names)


def sacctmgr(c, words, **options):
    return c.run("sacctmgr", "-inP", *words.split(), **options).ok().out.split()


def members(c):
    return sacctmgr(c, "show assoc account=lab format=user")


def reserve(c, users):
    c.run("scontrol", "create", "ReservationName=class", "StartTime=now+1day", "Duration=60", "Nodes=n1", "Users=" + users).ok()


def reserved_for(c):
    return c.run("scontrol", "show", "reservation").ok().out.partition("Users=")[2].split()[0]


def submit(c, *options):
    return c.run("sbatch", "-H", "-t1", *options, "--wrap", "true", user=LOGIN)


@test(sizes="ci full", build="plain", prolog=False)
def test_user_names_in_commands(t):
    bind_passwd_file(t)
    add_to_directory(t, UID, LOGIN, LOWER, ALIAS)
    c = t.cluster(controllers=1, nodes=1, settings=ENFORCED)
    sacctmgr(c, "add account lab")
    sacctmgr(c, "add user %s,%s account=lab" % (LOWER, ALIAS))
    equal(members(c), [LOGIN], "the users of the account")
    c.wait_ended(c.sbatch("-o", "/dev/null", "--wrap", "sleep 2", user=LOGIN))
    submit(c).ok()
    sacctmgr(c, "add coordinator account=lab names=" + ALIAS)
    sacctmgr(c, "add user daemon account=lab", user=LOGIN)
    for command in ("sacctmgr -P show user %s", "sacctmgr -P show transactions actor=%s", "sshare -P -u %s", "sshare --explain=%s",
                    "squeue -o %%u -u %s", "sacct -P -o user -u %s", "scontrol show assoc_mgr flags=users users=%s",
                    "sreport -P -t seconds cluster UserUtilizationByAccount start=now-2hours end=now+2hours users=%s"):
        check(LOGIN in c.run(*(command % ALIAS).split()).ok().out, "%s does not show the user", command % ALIAS)

    reserve(c, "root,%s,%s" % (LOWER, ALIAS))
    equal(reserved_for(c), "root," + LOGIN, "the users of the reservation")
    submit(c, "--reservation=class").ok()
    c.run("scancel", "-u", ALIAS).ok()
    for change in ("Users-=" + ALIAS, "Users=-" + LOWER):
        c.run("scontrol", "update", "ReservationName=class", change).ok()
        submit(c, "--reservation=class").refused("Access denied")
        c.run("scontrol", "update", "ReservationName=class", "Users+=" + ALIAS).ok()
    sacctmgr(c, "delete user " + ALIAS)
    submit(c).refused("Invalid account")


@test(sizes="ci full", build="plain", prolog=False)
def test_user_names_with_apostrophes(t):
    names = ["d'arcy", "o'brien"]
    bind_passwd_file(t)
    for uid, name in enumerate(names, UID):
        add_to_directory(t, uid, name)
    c = t.cluster(controllers=1, nodes=1, settings=ENFORCED)
    sacctmgr(c, "add account lab")
    sacctmgr(c, "add user %s account=lab" % ",".join(names))
    sacctmgr(c, "add coordinator account=lab names=o'brien")
    sacctmgr(c, "dump %s file=saved" % sacctmgr(c, "show cluster format=cluster")[0])
    sacctmgr(c, "delete user " + ",".join(names))
    equal(members(c), [], "the users after their deletion")
    sacctmgr(c, "load saved")
    equal(members(c), names, "the loaded users")
    equal(sacctmgr(c, "show account lab withcoord format=coordinators"), ["o'brien"], "the loaded coordinators")
    equal(c.run("srun", "printenv", "SLURM_JOB_USER", "SLURM_JOB_ACCOUNT", user="o'brien").ok().out, "o'brien\nlab\n", "the job")


@test(build="plain", prolog=False)
def test_user_names_before_the_directory(t):
    """The associations are older than the user. One of the two names cannot become the login name."""
    bind_passwd_file(t)
    c = t.cluster(controllers=1, nodes=1, settings=ENFORCED)
    sacctmgr(c, "add account lab")
    sacctmgr(c, "add user %s,%s account=lab" % (LOGIN, ALIAS))
    equal(members(c), [LOWER, ALIAS], "the users whom the directory lacks")
    sacctmgr(c, "add account other")
    sacctmgr(c, "add user bob account=other")
    add_to_directory(t, UID, LOGIN, LOWER, ALIAS)
    add_to_directory(t, UID + 1, "ubuntu", "bob")
    c.run("scontrol", "reconfigure").ok()
    wait_until("the login name", 30, lambda: LOGIN in members(c))
    submit(c).ok()
    check(LOGIN in c.run("sacctmgr", "-P", "show", "transactions").ok().out, "no transaction shows the new name")
    left, = set(members(c)) - {LOGIN}
    check('sacctmgr delete user "%s"' % left in c.run("muster", "doctor").out, "the doctor does not name the second record")
    sacctmgr(c, "delete user " + left)
    equal(members(c), [LOGIN], "the users after the doctor's remedy")
    equal(sacctmgr(c, "show assoc account=other format=user"), ["bob"], "a user whose UID a local account has too")
    check('sacctmgr modify user "bob" set NewName="ubuntu"' in c.run("muster", "doctor").out, "the doctor does not name bob")


@test(sizes="ci full", build="plain", prolog=False)
def test_user_names_of_0_5(t):
    """That release stored names as they were typed. The account has LOWER, and the reservation both LOWER and LOGIN."""
    bind_passwd_file(t)
    add_to_directory(t, UID, LOGIN, LOWER, ALIAS)
    c = stored_cluster(t, special_case("user-names"), settings=ENFORCED)
    c.start("c1")
    wait_upgraded(c)
    wait_until("the login names", 30, lambda: members(c) == [LOGIN] and reserved_for(c) == LOGIN)
    submit(c, "--reservation=class").ok()
