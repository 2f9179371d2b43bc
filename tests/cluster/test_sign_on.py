"""Single sign-on with providers that change their keys, name users with a domain, and differ about consent."""
import json
import os
import pathlib
import subprocess

import rest
from browser import Browser
from harness import USER, check, equal, local, test, wait_until
from mock_provider import DISCOVERY, Provider
from test_tokens import restart_with, submit_with, user_of


def parameters(t, issuer, more="userclaimfield=upn"):
    return "jwks=%s/jwks.json,jwks_audience=muster,jwks_issuer=%s,%s" % (t.dir, issuer, more)


def start_cluster(t, provider, *more):
    local.write(t.dir + "/jwks.json", json.dumps(provider.documents["/keys"]), 0o644)
    return t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt",
                                                       "AuthAltParameters": parameters(t, provider.issuer, *more)})


def verdicts(c):
    return [row["status"] for row in json.loads(c.run("muster", "doctor", "--json").out)["checks"] if row["check"] == "provider"]


@test(sizes="ci full", build="plain", prolog=False)
def test_provider_changes_its_key(t):
    provider, file = Provider(t, USER), pathlib.Path(t.dir, "jwks.json")
    c, old = start_cluster(t, provider), provider.token()
    equal(user_of(c, old), USER, "the user")
    provider.change_key()
    equal(verdicts(c), ["fault"], "the doctor's verdict on old keys")
    submit_with(c, provider.token()).refused("has a new key")
    check("1 new, 1 withdrawn" in c.run("musterd", "--fetch-jwks").ok().out, "the change is not reported")
    wait_until("the new key", 30, lambda: submit_with(c, provider.token()).code == 0)
    submit_with(c, old).refused("not issued by this cluster")
    equal(verdicts(c), ["ok"], "the doctor's verdict on current keys")
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/etc/default"], check=True)
    local.write("/etc/default/muster-jwks", "PATH=/nowhere\n")  # No proxy is used for the loopback.
    equal(verdicts(c), ["warning"], "the doctor's verdict if the timer's variables hide curl")
    subprocess.run(["umount", "/etc/default"], check=True)

    before, sound = (file.read_text(), file.stat().st_ino), provider.documents
    equal(c.run("musterd", "--fetch-jwks").ok().out, "", "the output without a change")
    for path, document, message in (
            ("/keys", None, "404"), ("/keys", b"", "not JSON"), ("/keys", b"<html>", "not JSON"), ("/keys", {"keys": []}, "no RS256 key"),
            ("/keys", {"keys": [{"kty": "RSA", "n": "AQAB", "e": "AQAB"}]}, "2048 bits"), (DISCOVERY, [], "set jwks_uri"),
            (DISCOVERY, {**sound[DISCOVERY], "issuer": provider.issuer + "/"}, "but jwks_issuer has"),
            (DISCOVERY, {**sound[DISCOVERY], "jwks_uri": file.as_uri()}, "does not use HTTPS")):
        provider.documents = {**sound, path: document}
        c.run("musterd", "--fetch-jwks").refused(message)
    equal((file.read_text(), file.stat().st_ino), before, "the file after bad answers")
    equal(verdicts(c), ["warning"], "the doctor's verdict without an answer")

    second = Provider(t, USER)
    os.unlink(file)
    restart_with(c, parameters(t, provider.issuer + "|" + second.issuer,
                               "userclaimfield=upn,jwks_uri=%s/keys?appid=1|%s/keys" % (provider.issuer, second.issuer)))
    c.run("musterd", "--fetch-jwks").ok()
    wait_until("the keys of both", 30, lambda: all(submit_with(c, each.token()).code == 0 for each in (provider, second)))


@test(sizes="ci full", prolog=False)
def test_provider_domains(t):
    address = USER + "@example.org"
    provider = Provider(t, address)
    c = start_cluster(t, provider, "userclaimfield=upn,jwks_domains=lab.example|Example.org")
    for name in (address, USER + "@LAB.example", USER):
        equal(user_of(c, provider.token(upn=name)), USER, "the user of " + name)
    for domain in ("example.com", "sub.example.org", "example.org.test", "example.com@example.org", ""):
        submit_with(c, provider.token(upn=USER + "@" + domain)).refused("trusted domain", "jwks_domains")
    for name, message in (("root", "jwks_allow_root"), ("daemon", "system account"), ("65534", "not known"), ("", "trusted domain")):
        submit_with(c, provider.token(upn=name + "@example.org")).refused(message)
    restart_with(c, parameters(t, provider.issuer, "userclaimfield=email,jwks_domains=example.org"))
    equal(user_of(c, provider.token(email=address, email_verified=True)), USER, "the user of a verified address")
    for more in ({}, {"email_verified": False}):
        submit_with(c, provider.token(email=address, **more)).refused("has not verified")
    restart_with(c, parameters(t, provider.issuer))
    submit_with(c, provider.token()).refused(address + " is not known")


@test(sizes="full", seconds=300, prolog=False)
def test_provider_prompts(t):
    """Logins in a browser at mock providers that refuse or demand prompt=consent."""
    provider, address = Provider(t, USER), "127.0.0.1:%d" % local.free_ports(1)[0]
    c = start_cluster(t, provider)
    rest.serve(c, "--oidc-issuer=" + provider.issuer, "--oidc-client=muster", "--oidc-scope=openid offline_access", address)
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    b.driver.get("http://" + address)
    for consent, prompts in (("refused", [""]), ("refused", ["login"]), ("for refresh", ["login", "consent"]),
                             ("required", ["login", "login consent"])):
        provider.consent, provider.prompts = consent, []
        b.click("#provider")
        b.wait_for("#user", USER)
        equal(provider.prompts, prompts, "the prompts if consent is " + consent)
        b.click("#log-out")
        b.wait_for("h1", "Log in")
