"""Access can be withdrawn: by a command, by a logout, and by a user's removal from the directory."""
import json
import os
import pathlib
import subprocess
import time

import jwt_signer as jwt
import rest
from harness import USER, check, equal, local, test, wait_until
from test_tokens import SCOPE, claims, key_file, released_token

OTHER = "games"
REVOKED = "has been revoked"
REMOVED = "removed from the user directory"


def on_each_controller(c, token, *words):
    """The result of the command at each running controller."""
    lines = c.read(c.dir + "/muster.conf").splitlines(True)
    for name in c.up_controllers():
        text = "".join(line for line in lines if not line.startswith("SlurmctldHost=") or "=%s(" % name in line)
        yield c.run(*words, env={"SLURM_JWT": token, "SLURM_CONF": c.script(text, name + ".conf")})


def check_works(c, token):
    for result in on_each_controller(c, token, "squeue"):
        result.ok()


def check_revoked(c, token):
    for words in (["squeue"], ["sbatch", "--wrap", "true"], ["scontrol", "token", "revoke"]):
        for result in on_each_controller(c, token, *words):
            result.refused(REVOKED)


@test(prolog=False)
def test_revocation_on_all_controllers(t):
    """The first request after the command's answer fails everywhere, and a token of the same second works."""
    c = t.cluster(controllers=3, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    others, old = rest.token_of(c, OTHER), released_token(c, USER)
    for _ in range(5):
        token = rest.token_of(c, USER, "lifespan=31536000")
        check_works(c, token)
        c.run("scontrol", "token", "revoke", user=USER).ok()
        check_revoked(c, token)
    check_revoked(c, old)

    token = rest.token_of(c, USER)
    c.run("scontrol", "token", "revoke", "username=" + USER, user=OTHER).refused("Only administrators")
    c.run("scontrol", "token", "revoke", "username=nosuchuser").refused("nosuchuser")
    c.run("scontrol", "token", "revoke", "lifespan=5").refused("takes username=USER")
    check_works(c, token)
    c.run("scontrol", "token", "revoke", env={"SLURM_JWT": token}).ok()
    check_revoked(c, token)

    # One controller misses the revocation, and the leader that logged it dies.
    token, leader = rest.token_of(c, USER), c.leader()
    absent = next(name for name in c.controllers() if name != leader)
    c.stop(absent)
    c.run("sacctmgr", "-i", "add", "user", OTHER, "account=root", "adminlevel=admin").ok()
    c.run("scontrol", "token", "revoke", "username=" + USER, user=OTHER).ok()
    c.kill(leader)
    c.start(absent)
    c.leader()
    check_revoked(c, token)
    c.start(leader)
    check_revoked(c, token)
    check_works(c, rest.token_of(c, USER))
    check_works(c, others)
    acts = c.run("muster", "audit", "acts").ok().out
    check("revoke tokens of user " + USER in acts, "the audit trail lacks the revocations: %s", acts)

    # Without a leader, a controller cannot know. It still shows its own state, and does nothing else for a token.
    job = c.sbatch("--hold", "--wrap", "true", user=OTHER)
    read_script = ["scontrol", "write", "batch_script", job, "-"]
    for result in on_each_controller(c, others, *read_script):
        result.ok()
    for name in c.controllers()[1:]:
        c.stop(name)
    wait_until("the loss of the quorum", 60, lambda: "no quorum" in c.run("scontrol", "ping").err)
    check_works(c, others)
    c.run("squeue", env={"SLURM_JWT": token}).refused(REVOKED)
    c.run(*read_script, env={"SLURM_JWT": others}).refused("cannot check the token")


@test(prolog=False)
def test_revocation_of_foreign_tokens(t):
    shared, rsa = os.urandom(32), t.dir + "/rsa.pem"
    jwks = key_file(t.dir + "/jwks.json", json.dumps({"keys": [jwt.make_rsa_key(rsa)]}).encode(), 0o644)
    c = t.cluster(controllers=1, nodes=1, settings={
        "AuthAltTypes": "auth/jwt", "AuthAltParameters": "jwt_key=%s,jwks=%s,%s,jwks_min_uid=5" % (
            key_file(t.dir + "/jwt.key", shared), jwks, SCOPE)})
    url = rest.serve(c)

    def made(user, ahead=0, **more):
        values = claims(sun=user, iat=int(time.time()) + ahead, **more)
        return [jwt.encode(values, shared), jwt.encode(values, rsa, "RS256")]

    def whoami(token, user=None):
        return rest.Client(url, token, user).get(rest.MUSTER + "whoami")

    # The issuer's clock may be ahead, but no date escapes a revocation.
    tokens = made(USER) + made(USER, 55) + made(USER, -3600) + [rest.token_of(c, USER), made(USER, muster_revoked=2 ** 62)[1]]
    for token in tokens:
        whoami(token).ok()
    for token in made(USER, 600):
        whoami(token).refused(401, "60 s ahead")
    stream = rest.Stream(rest.Client(url, tokens[1]), rest.MUSTER + "events")
    link = c.run("muster", "web", "--url", url, user=USER).ok().out.strip().rpartition("=")[2]
    c.run("scontrol", "token", "revoke", "username=" + USER).ok()
    for token in tokens:
        whoami(token).refused(401, REVOKED)
    rest.Client(url, link).request("POST", rest.MUSTER + "login").refused(401, REVOKED)
    equal([(kind, REVOKED in data.get("description", "")) for kind, data in stream][-1:], [("error", True)], "the stream's end")
    whoami(rest.token_of(c, USER)).ok()
    equal(whoami(rest.token_of(c), USER).ok()["user"], USER, "the user for whom root's token acts")

    # After a logout, a later token of the same issuer works at once.
    tokens, script = made(OTHER, 30), rest.token_of(c, OTHER)
    equal(rest.Client(url, tokens[1]).request("POST", rest.MUSTER + "logout").ok()["user"], OTHER, "who has logged out")
    for token in (*tokens, script):
        whoami(token).refused(401, REVOKED)
    for token in made(OTHER, 31):
        check(whoami(token).ok()["revoked_until"] >= jwt.decode(tokens[0], shared)["iat"], "the page is not told of the logout")


class Users:
    """Users in this test's own /etc/passwd, and in a directory behind it."""

    def __init__(self, t):
        self.passwd, self.others = pathlib.Path(t.dir, "passwd"), pathlib.Path("/etc/passwd").read_text()
        self.directory = pathlib.Path(t.dir, "directory")
        self.directory.mkdir()
        self.passwd.write_text(self.others)
        subprocess.run(["mount", "--bind", self.passwd, "/etc/passwd"], check=True)

    def set_local(self, *uids):
        with open(self.passwd, "a") as f:
            f.truncate(len(self.others.encode()))
            f.write("".join("u%d:x:%d:100::/:/bin/sh\n" % (uid, uid) for uid in uids))

    def set_remote(self, *uids):
        """The directory changes in one step."""
        (self.directory / "next").write_text("".join("%d\n" % uid for uid in uids))
        (self.directory / "next").rename(self.directory / "users.0")


def run_as(c, uid, *words):
    return c.run("setpriv", "--reuid=%d" % uid, "--regid=100", "--clear-groups", *words)


def submit_as(c, uid, *words):
    return int(run_as(c, uid, "sbatch", "--parsable", "-o", "/dev/null", *words, "--wrap", "true").ok().out)


def reason_of(c, job):
    return c.run("squeue", "-h", "-j", job, "-o", "%r").ok().out.strip()


def token_as(c, uid):
    return run_as(c, uid, "scontrol", "token").ok().out.strip().partition("=")[2]


def answer_to(c, token):
    return c.run("squeue", env={"SLURM_JWT": token})


def users_are_missing(c):
    return "taken for an outage" in c.run("muster", "doctor").out


@test(prolog=False)
def test_removed_user(t):
    users, ann, bob = Users(t), 61234, 61235
    users.set_local(ann, bob)
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=test").ok()
    jobs, token, unused = [submit_as(c, ann), submit_as(c, ann, "--hold"), submit_as(c, bob)], token_as(c, ann), token_as(c, bob)
    answer_to(c, token).ok()
    users.set_local(bob)
    c.run("scontrol", "reconfigure").ok()
    wait_until("the hold", 60, lambda: reason_of(c, jobs[0]) == "UserRemoved")
    answer_to(c, token).refused(REMOVED)
    c.run("scontrol", "token", "username=%d" % ann).refused(str(ann))
    check("no longer has its owner" in c.run("muster", "why", jobs[0]).ok().out, "muster why does not explain the hold")

    c.stop("c1")
    c.start("c1")
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()
    c.run("scontrol", "release", jobs[1]).ok()
    c.wait_ended(jobs[2])
    wait_until("the hold of the released job", 60, lambda: [reason_of(c, job) for job in jobs[:2]] == ["UserRemoved"] * 2)
    answer_to(c, token).refused(REMOVED)

    users.set_local(ann, bob)
    c.wait_ended(*jobs)
    equal({c.states(job)[job][0] for job in jobs}, {"COMPLETED"}, "the jobs of a user who is back")
    answer_to(c, token).refused(REVOKED)
    answer_to(c, token_as(c, ann)).ok()

    # A token that was never used does not pass to the next owner of its user ID.
    users.set_local(ann)
    c.run("scontrol", "reconfigure").ok()
    c.wait_logged("c1", "no longer has uid %d" % bob)
    users.set_local(ann, bob)
    c.run("scontrol", "reconfigure").ok()
    wait_until("the new user", 60, lambda: REVOKED in answer_to(c, unused).err)


@test(build="plain", prolog=False)
def test_directory_outage_is_no_removal(t):
    """The directory answers "no such user" while it is down."""
    users, uids = Users(t), list(range(61240, 61246))
    users.set_remote(*uids)
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt", "GroupUpdateTime": "1"})
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=test").ok()
    c.stop("c1")
    os.environ.update(LD_PRELOAD=local.find_build() + "/tests/cluster/libslow_directory.so", SLOW_DIRECTORY=str(users.directory))
    c.start("c1")
    del os.environ["LD_PRELOAD"], os.environ["SLOW_DIRECTORY"]
    tokens, jobs = {}, {}

    def add(*new):
        for uid in new:
            tokens[uid], jobs[uid] = token_as(c, uid), submit_as(c, uid)

    def wait_for_rounds():
        calls = users.directory / ("calls.%d" % uids[0])
        before = calls.stat().st_size
        wait_until("further look-ups", 60, lambda: calls.stat().st_size >= before + 4)

    def removed():
        return [uid for uid in tokens if answer_to(c, tokens[uid]).code]

    def check_outage(*answering):
        wait_for_rounds()
        users.set_remote(*answering)
        wait_until("the warning", 60, lambda: users_are_missing(c), 0.3)
        wait_for_rounds()
        equal(removed(), [], "users without access while the directory has %s" % (answering,))
        users.set_remote(*uids)
        wait_until("the end of the warning", 60, lambda: not users_are_missing(c), 0.3)

    add(uids[0])
    check_outage()  # No other user shows that the directory works.
    add(*uids[1:])
    check_outage()
    check_outage(*uids[3:])  # A cache still has some users, or one of two domains is down.
    c.run("muster", "controller", "confirm", "removals").refused("No removal")

    users.set_remote(*uids[1:])
    wait_until("the hold", 60, lambda: reason_of(c, jobs[uids[0]]) == "UserRemoved")
    equal(removed(), uids[:1], "removed users")
    users.set_remote(*uids[3:])
    wait_until("the warning", 60, lambda: users_are_missing(c), 0.3)
    run_as(c, uids[5], "muster", "controller", "confirm", "removals").refused("denied")
    c.run("muster", "controller", "confirm", "removals").ok()
    wait_until("the confirmed removals", 60, lambda: removed() == uids[:3])
    wait_until("the end of the warning", 60, lambda: not users_are_missing(c), 0.3)

    # The look-up of a deleted user may end in an error for ever.
    (users.directory / ("fail.%d" % uids[3])).touch()
    users.set_remote(*uids[4:])
    wait_until("the warning about an error", 60, lambda: users_are_missing(c), 0.3)
    wait_for_rounds()
    equal(removed(), uids[:3], "users without access after an error")
    c.run("muster", "controller", "confirm", "removals").ok()
    wait_until("the confirmed removal", 60, lambda: removed() == uids[:4])
    users.set_remote(uids[5])
    wait_until("the next removal", 60, lambda: removed() == uids[:5])
    c.run("scancel", *jobs.values()).ok()


@test(build="plain", prolog=False)
def test_removal_needs_an_earlier_answer(t):
    """Each controller has its own view of the directory, and judges only users whom it has found before."""
    users, uids = Users(t), list(range(61250, 61262))
    new, early, late = uids[:3]
    c = t.cluster(controllers=3, nodes=1, settings={"AuthAltTypes": "auth/jwt", "GroupUpdateTime": "1"})
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=test").ok()
    views = {name: users.directory / name for name in c.controllers()}

    def set_view(name, *known):
        users.set_remote(*known)
        (users.directory / "users.0").rename(views[name] / "users.0")

    def start(name):
        os.environ.update(LD_PRELOAD=local.find_build() + "/tests/cluster/libslow_directory.so", SLOW_DIRECTORY=str(views[name]))
        c.start(name)
        del os.environ["LD_PRELOAD"], os.environ["SLOW_DIRECTORY"]

    def lead(name):
        wait_until(name + " as the leader", 60, lambda: c.run("muster", "controller", "transfer", name) and c.leader() == name, 0.5)

    def wait_for_rounds(name):
        calls = views[name] / ("calls.%d" % uids[-1])
        before = wait_until("a look-up", 60, lambda: calls.exists() and calls.stat().st_size)
        wait_until("further look-ups", 60, lambda: calls.stat().st_size >= before + 4)

    def removed():
        return [uid for uid in uids[:3] if reason_of(c, jobs[uid]) == "UserRemoved"]

    for name, view in views.items():
        view.mkdir()
        set_view(name, *(uids if name == "c1" else uids[1:]))
        c.stop(name)
        start(name)
    lead("c1")
    jobs = {uid: submit_as(c, uid) for uid in uids}
    for name in ("c2", "c3"):
        wait_for_rounds(name)

    # The new leader lacks one user, and another has left since it last asked as a follower.
    set_view("c2", *uids[2:])
    lead("c2")
    wait_until("the removal before the failover", 60, lambda: early in removed())
    wait_for_rounds("c2")
    equal(removed(), [early], "removed users")
    c.wait_logged("c2", "taken for an outage")

    for name in views:
        c.stop(name)
    for name in views:
        set_view(name, *([new] if name == "c1" else []), *uids[3:])
        start(name)
    wait_until("the removal while no controller ran", 60, lambda: late in removed())
    equal(removed(), [early, late], "removed users after the restart")
    c.run("scancel", *jobs.values()).ok()
