"""Tokens as Slurm's JWT guide describes them."""
import hashlib
import itertools
import json
import os
import pathlib
import pwd
import time

import jwt_signer as jwt
import rest
from harness import USER, check, equal, local, test, wait_until
from upgrades import start_previous, upgrade

SCOPE = "jwks_audience=portal|hpc,jwks_issuer=https://id.example"


def key_file(path, content, mode=0o600):
    pathlib.Path(path).write_bytes(content)
    os.chmod(path, mode)
    return path


def claims(**more):
    now = int(time.time())
    values = {"iat": now, "exp": now + 600, "iss": "https://id.example", "aud": "hpc", **more}
    return {name: value for name, value in values.items() if value is not None}


def submit_with(c, token):
    return c.run("sbatch", "--parsable", "--hold", "--wrap", "true", env={"SLURM_JWT": token})


def user_of(c, token):
    job = submit_with(c, token).ok().out.strip()
    user = c.run("squeue", "-h", "-j", job, "-o", "%u").ok().out.strip()
    c.run("scancel", job).ok()
    return user


def released_token(c, user):
    """As 0.1.0 made them: a uid, signed with a key derived from the cluster's secret."""
    seed = bytes.fromhex(c.read(c.dir + "/keys/cluster.secret").strip())[:32]
    key = hashlib.blake2b(b"muster-token-1\0" + seed, digest_size=32).digest()
    now = int(time.time())
    return jwt.encode({"exp": now + 358 * 86400, "iat": now, "uid": pwd.getpwnam(user).pw_uid}, key)


def write_parameters(c, parameters):
    lines = [line for line in c.read(c.dir + "/muster.conf").splitlines() if not line.startswith("AuthAltParameters=")]
    c.script("\n".join(lines + ["AuthAltParameters=" + parameters, ""]), "../muster.conf")


def restart_with(c, parameters):
    write_parameters(c, parameters)
    c.run("scontrol", "reconfigure").ok()
    c.stop("c1")
    c.start("c1")
    c.leader()


@test()
def test_token_shared_key(t):
    key = os.urandom(32) + b"\n"
    path = key_file(t.dir + "/jwt.key", key)
    c = t.cluster(controllers=1, nodes=1,
                  settings={"AuthAltTypes": "auth/jwt", "AuthAltParameters": "jwt_key=%s,max_token_lifespan=60" % path})
    issued = jwt.decode(rest.token_of(c, USER), key)
    equal((issued["sun"], issued["exp"] - issued["iat"]), (USER, 60), "the claims of a user's token")
    c.run("scontrol", "token", "lifespan=61", user=USER).refused("max_token_lifespan", "lifespan=60")
    issued = jwt.decode(rest.token_of(c, None, "username=games", "lifespan=9000"), key)
    equal((issued["sun"], issued["exp"] - issued["iat"]), ("games", 9000), "the claims of a token from root")

    for made in (claims(sun=USER), claims(username=USER), claims(sun=USER, uid=0), claims(sun=USER, padding="x" * 3000)):
        equal(user_of(c, jwt.encode(made, key)), USER, "the user of a portal's token with %s" % sorted(made))
    equal(user_of(c, released_token(c, USER)), USER, "the user of a token of 0.1.0")
    for made, message in ((claims(uid=0), "names no user"), (claims(sun="nosuchuser"), "nosuchuser is not known"),
                          (claims(sun=USER, exp=None), "lacks the claim"), (claims(sun=USER, iat=None), "lacks the claim"),
                          (claims(sun=USER, exp=1000), "expired"), (claims(sun=USER, nbf=int(time.time()) + 4000), "not valid yet")):
        submit_with(c, jwt.encode(made, key)).refused(message)
    for critical in (["unknown"], [], "exp", None):
        submit_with(c, jwt.encode(claims(sun=USER), key, header={"crit": critical})).refused("header crit")
    submit_with(c, jwt.encode(claims(sun=USER), key, "HS512")).refused("HS256 or RS256")
    for made in (claims(sun=USER), claims(sun=USER, padding="x" * 3000)):
        submit_with(c, jwt.encode(made, key.strip())).refused("not issued by this cluster")

    restart_with(c, "disable_token_creation,jwt_key=" + path)
    c.run("scontrol", "token", user=USER).refused("disable_token_creation")
    equal(user_of(c, rest.token_of(c, None, "username=" + USER)), USER, "the user of a token from root")

    os.chmod(path, 0o644)
    restart_with(c, "jwt_key=" + path)
    c.wait_logged("c1", "run chmod 600")
    submit_with(c, jwt.encode(claims(sun=USER), key)).refused("not issued by this cluster")
    equal(user_of(c, rest.token_of(c, USER)), USER, "the user of a token without the shared key")

    key_file(c.dir + "/state/c1/jwt_hs256.key", key)
    restart_with(c, "max_token_lifespan=3600")
    equal(user_of(c, jwt.encode(claims(sun=USER), key)), USER, "the user of a token with the key in StateSaveLocation")


@test()
def test_token_identity_provider(t):
    first, second, stranger = (os.path.join(t.dir, name + ".pem") for name in ("first", "second", "stranger"))
    public = [{**jwt.make_rsa_key(key), "kid": name} for name, key in (("a", first), ("b", second))]
    jwt.make_rsa_key(stranger)
    jwks = json.dumps({"keys": [{"kty": "EC", "kid": "skipped"}, *public]}, indent=1).replace("\n", "\r\n")
    path = key_file(t.dir + "/jwks.json", jwks.encode("utf-8-sig"), 0o644)
    provider = "jwks=%s,userclaimfield=preferred_username," % path
    parameters = provider + SCOPE
    c = t.cluster(controllers=1, nodes=1, web=True, settings={"AuthAltParameters": parameters})
    for key, header in ((first, {"kid": "a"}), (second, {"kid": "b"}), (second, None)):
        equal(user_of(c, jwt.encode(claims(preferred_username=USER), key, "RS256", header)), USER, "the user of an RS256 token")
    for key, header in ((stranger, {"kid": "a"}), (stranger, None), (first, {"kid": "b"})):
        submit_with(c, jwt.encode(claims(sun=USER), key, "RS256", header)).refused("not issued by this cluster")
    for kind in ("at+jwt", "application/at+jwt"):  # RFC 9068, section 4
        equal(user_of(c, jwt.encode(claims(preferred_username=USER), first, "RS256", {"typ": kind})), USER, "the user of an access token")
    submit_with(c, jwt.encode(claims(preferred_username=USER), stranger, "RS256", {"typ": "at+jwt"})).refused("not issued by this cluster")
    c.run("scontrol", "token").refused("jwks but no jwt_key")
    equal(user_of(c, released_token(c, USER)), USER, "the user of a token of 0.1.0")

    def whoami(owner, user):
        token = jwt.encode(claims(preferred_username=owner), first, "RS256")
        return rest.Client(rest.local.web_url(c.c), token, user).get(rest.MUSTER + "whoami")

    def signed(**more):
        return jwt.encode(claims(**{"preferred_username": USER, **more}), first, "RS256")

    large = signed(groups=["%036d" % number for number in range(200)])
    submit_with(c, large).refused("has %d bytes" % len(large), "8192")
    rest.Client(rest.local.web_url(c.c), large).get(rest.MUSTER + "whoami").refused(401, "has %d bytes" % len(large))
    client = rest.Client(rest.local.web_url(c.c), signed())
    connection, response = client.open("GET", rest.MUSTER + "whoami", headers={"Cookie": "s=" + "x" * 24000})
    equal(response.status, 200, "the status with a proxy's cookies")
    connection.close()

    equal(user_of(c, signed(username="root", sun="games")), USER, "the user of a token with other names")
    submit_with(c, signed(preferred_username=None, username=USER)).refused("claim preferred_username")
    whoami("root", "games").refused(401, "jwks_allow_root")
    for name in ("daemon", "games"):
        submit_with(c, signed(preferred_username=name)).refused("system account " + name, "jwks_system_users")
    submit_with(c, jwt.encode(claims(preferred_username=USER), first, "RS256", {"crit": ["unknown"]})).refused("header crit")
    check("jwks_" not in c.run("musterd", "-t").ok().err, "musterd -t warns")
    for audience in ("hpc", ["wiki", "portal"]):
        equal(user_of(c, signed(aud=audience)), USER, "the user of a token for this cluster")
    for audience in ("wiki", "hp", "portal|hpc", "", None, [], [["hpc"]], 1):
        submit_with(c, signed(aud=audience)).refused("another application")
    for issuer in ("https://id.example.org", None, ["https://id.example"]):
        submit_with(c, signed(iss=issuer)).refused("another issuer")

    for rest_of_line, missing in (("jwks_issuer=https://id.example,jwks_audience=|", "add jwks_audience=ID"),
                                  ("jwks_audience=hpc", "add jwks_issuer=URL"), ("", "jwks_audience=ID")):
        write_parameters(c, provider + rest_of_line)
        c.run("musterd", "-t").refused(missing)
        c.run("scontrol", "reconfigure").refused(missing)
    c.stop("c1")  # As after an upgrade: the cluster goes on, without the provider.
    c.start("c1")
    submit_with(c, signed()).refused("sets jwks_audience and jwks_issuer")
    check("provider's tokens are refused" in c.run("muster", "doctor").out, "muster doctor is silent")

    restart_with(c, parameters + ",jwks_system_users=gam|root|bin,jwks_min_uid=%d" % pwd.getpwnam("games").pw_uid)
    equal([user_of(c, signed(preferred_username=name)) for name in ("bin", "games")], ["bin", "games"], "users that the site allows")
    submit_with(c, signed(preferred_username="daemon")).refused("system account daemon")
    submit_with(c, signed(preferred_username="root")).refused("jwks_allow_root")
    restart_with(c, parameters + ",jwks_allow_root,jwks_default_claims")
    equal(user_of(c, signed(sun="games")), "games", "the user with jwks_default_claims")

    equal([whoami(*pair).ok()["user"] for pair in ((USER, None), (USER, USER), ("root", "games"))], [USER, USER, "games"], "users")
    equal(whoami("root", "games").ok()["superuser"], False, "whether a proxy lends its rights")
    whoami(USER, "root").refused(401, "does not belong to root")
    for name in ("nosuchuser", "caf\xe9", "x" * 300):
        whoami("root", name).refused(401, "user")

    key_file(path, b'{"keys": [\n', 0o644)
    restart_with(c, parameters)
    wait_until("a message about the file", 10, lambda: path + ", line 2: not JSON" in c.read(c.dir + "/log/c1.log"))
    whoami(USER, None).refused(401, "not issued by this cluster")


@test(sizes="ci full", prolog=False)
def test_token_keys_reload(t):
    def accepted(token):
        return c.run("squeue", env={"SLURM_JWT": token}).code == 0

    def doctor_says(text):
        return text in c.run("muster", "doctor").out

    private = [os.path.join(t.dir, name + ".pem") for name in ("old", "new")]
    sets = [json.dumps({"keys": [jwt.make_rsa_key(key)]}).encode() for key in private]
    secrets = [os.urandom(32), os.urandom(32)]
    jwks, shared = key_file(t.dir + "/jwks.json", sets[0]), key_file(t.dir + "/jwt.key", secrets[0])
    c = t.cluster(controllers=1, nodes=1,
                  settings={"AuthAltTypes": "auth/jwt", "AuthAltParameters": "jwks=%s,jwt_key=%s,%s" % (jwks, shared, SCOPE)})
    for path, content, keys, algorithm, faults in (
            (jwks, sets[1], private, "RS256", ((sets[1][:200], "not JSON"), (sets[1][:-2] + b', {"kty": "RSA"}]}', "key 2 needs"))),
            (shared, secrets[1], secrets, "HS256", ((secrets[1][:16], "has only 16 bytes"), (b"", "must be a file of 1")))):
        old, new = (jwt.encode(claims(sun=USER), key, algorithm) for key in keys)
        for broken, message in (*faults, (None, "cannot read " + path)):
            if broken is None:
                os.unlink(path)
            else:
                key_file(path, broken)
            wait_until("doctor's report of " + message, 30, lambda: doctor_says(message), 0.4)
            equal((accepted(old), accepted(new)), (True, False), "whether the old and the new key work after " + message)
        os.rename(key_file(path + ".new", content), path)
        wait_until("the new key in " + path, 30, lambda: accepted(new), 0.2)
        submit_with(c, old).refused("not issued by this cluster")
        wait_until("the end of the warning", 30, lambda: not doctor_says("previous keys"))
    equal(jwt.decode(rest.token_of(c, USER), secrets[1])["sun"], USER, "the user of a token signed with the new key")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_token_upgrade(t):
    """During a rolling upgrade, tokens, commands and controllers of both versions work in every combination."""
    c, new_build = start_previous(t, controllers=3, settings={"AuthAltTypes": "auth/jwt"})
    local.link_programs(c.c["build"], t.dir)
    tokens = [rest.token_of(c, USER)]
    local.link_programs(new_build, c.dir)
    upgrade(c, "c1", new_build)
    lines = c.read(c.dir + "/muster.conf").splitlines(True)
    only = {name: c.script("".join(line for line in lines if not line.startswith("SlurmctldHost=") or "=%s(" % name in line),
                           name + ".conf")
            for name in ("c1", "c2")}
    tokens.append(c.run("scontrol", "token", user=USER, env={"SLURM_CONF": only["c1"]}).ok().out.strip().partition("=")[2])
    job = c.sbatch("--hold", "--wrap", "true", user=USER)
    for token, programs, conf in itertools.product(tokens, (t.dir, c.dir), only.values()):
        env = {"SLURM_JWT": token, "SLURM_CONF": conf}
        c.run(programs + "/bin/scontrol", "update", "JobId=%d" % job, "Comment=x", env=env).ok()
        c.run(programs + "/bin/scontrol", "update", "NodeName=n1", "Comment=x", env=env).refused("Invalid user id")
    c.run("scancel", job).ok()
    for name in ("c2", "c3", "n1"):
        upgrade(c, name, new_build)
    c.check_equal()
