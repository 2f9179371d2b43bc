"""A job's output and login links through muster-web's routes."""
import base64
import concurrent.futures
import os
import pathlib
import pwd
import re
import socket
import stat
import struct

import rest
from harness import USER, check, equal, local, test, wait_until
from openapi_check import Document
from rest import MUSTER, SLURM
from test_hangs import file_server

OTHER = "games"
TOKENS = {"AuthAltTypes": "auth/jwt"}
PIECE = 128 * 1024
STREAM_REFUSED, STREAM_OUTPUT_ASK = 3, 40


def output(client, job, query=""):
    return client.get("%soutput/%s?%s" % (MUSTER, job, query))


def data(reply):
    return base64.b64decode(reply.ok()["base64"])


def give(path, user):
    os.lchown(path, pwd.getpwnam(user).pw_uid, pwd.getpwnam(user).pw_gid)


def check_pieces(client, job, path):
    content = bytes(range(256)) * 1200
    path.write_bytes(content)
    first = Document(client).check_reply("GET", MUSTER + "output/{job_id}", output(client, job)).ok()
    equal([first[name] for name in ("run", "node", "path", "size", "offset")], [1, "n1", str(path), len(content), 0], "the first piece")
    for offset, expected in ((0, content[:PIECE]), (2 * PIECE, content[2 * PIECE:]), (-10, content[-10:]), (-10**9, content[:PIECE]),
                             (10**12, b"")):
        check(data(output(client, job, "offset=%d" % offset)) == expected, "wrong bytes at offset %d", offset)
    equal(data(output(client, job, "stderr")), b"trouble\n", "the error file")
    output(client, job, "offset=end").refused(400, "offset")
    output(client, job, "run=2").refused(404, "no run 2")
    output(client, 999).refused(404, "Invalid job id")


def check_planted_files(c, client, job, path):
    """Each of these is put in the output's place, in a directory that everybody can write."""
    def secret(name, user, mode):
        file = path.parent / name
        file.write_text("secret")
        give(file, user)
        file.chmod(mode)
        return file

    def link(target, user):
        path.symlink_to(target)
        give(path, user)

    def special(kind, device=0):
        os.mknod(path, kind | 0o666, device)
        give(path, USER)

    own, roots, others = secret("own", USER, 0o600), secret("roots", "root", 0o600), secret("others", OTHER, 0o644)
    closed = path.with_name("closed")
    closed.mkdir(0o770)
    inside = secret("closed/inside", USER, 0o644)
    for plant, message in ((lambda: link(own, OTHER), "a link that another user has made"),
                           (lambda: link(roots, USER), "does not belong to the job's owner"),
                           (lambda: link(others, USER), "does not belong to the job's owner"),
                           (lambda: os.link(others, path), "does not belong to the job's owner"),
                           (lambda: link(inside, USER), "Permission denied"),  # root and its group could
                           (lambda: secret(path.name, USER, 0), "Permission denied"),
                           (lambda: link("/dev/zero", USER), "not a regular file"),
                           (lambda: special(stat.S_IFIFO), "not a regular file"),
                           (lambda: special(stat.S_IFSOCK), "not a regular file")):
        path.unlink()
        plant()
        output(client, job).refused(403, str(path), message)
    path.unlink()
    output(client, job).refused(404, "No such file")
    link(own, USER)
    equal(data(output(client, job)), b"secret", "the owner's link to their own file")

    theirs = c.sbatch("-w", "n1", "-o", path.with_name("theirs"), "--wrap", "ln -sf %s %s" % (own, path.with_name("theirs")), user=OTHER)
    c.wait_ended(theirs)
    check(path.with_name("theirs").is_symlink(), "the job has not replaced its output")
    own.chmod(0o644)
    output(rest.Client(client.url, rest.token_of(c, OTHER)), theirs).refused(403, "does not belong to the job's owner")


def check_needs_ticket(c):
    port = int(re.search(r"Port=(\d+)", c.run("scontrol", "show", "node", "n1").ok().out)[1])
    for ticket in (b"", b"x" * 200):
        with socket.create_connection(("127.0.0.1", port), 60) as connection, connection.makefile("rb") as answer:
            answer.read(8 + 16)  # the greeting
            connection.sendall(struct.pack(">IBBH", len(ticket), STREAM_OUTPUT_ASK, 0, 0) + ticket)
            frame = answer.read()
        check(frame[4] == STREAM_REFUSED and b"not for this node" in frame, "the answer to a false ticket: %r", frame)


@test(prolog=False)
def test_web_output(t):
    c = t.cluster(controllers=1, nodes=2, settings=TOKENS)
    url = rest.serve(c, "--rate=1000")
    client = rest.Client(url, rest.token_of(c, USER))
    shared = pathlib.Path(c.home, "shared")
    shared.mkdir()
    shared.chmod(0o777)
    job = c.sbatch("-H", "-w", "n1", "-o", shared / "out", "-e", "err", "--wrap", "echo hello; echo trouble >&2", user=USER)
    output(client, job).refused(404, "has not started")
    c.run("scontrol", "release", job).ok()
    array = c.sbatch("-a", "4-5", "--wrap", "echo task $SLURM_ARRAY_TASK_ID", user=USER)
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    equal([data(output(client, name)) for name in (job, "%d_4" % array, "%d_5" % array)], [b"hello\n", b"task 4\n", b"task 5\n"],
          "the output")
    for user in (OTHER, None):
        output(rest.Client(url, rest.token_of(c, user)), job).refused(403, "Only the owner")
    check("REQUEST_OUTPUT" in c.run("sdiag").ok().out, "sdiag does not count the requests")
    check_needs_ticket(c)
    check_pieces(client, job, shared / "out")
    check_planted_files(c, client, job, shared / "out")

    c.stop("n1")
    equal(output(client, job, "stderr").ok()["node"], "n2", "the node that reads while the job's own is away")
    c.stop("n2")
    output(client, job).refused(503, "cannot reach the agent of node n1")
    c.start("n1")
    c.start("n2")
    with open(local.environment(c.c)["SLURM_CONF"], "a") as conf:
        conf.write("SlurmctldParameters=disable_web_output\n")
    c.run("scontrol", "reconfigure").ok()
    output(client, job).refused(409, "disable_web_output")


@test(sizes="ci full", build="plain", prolog=False)
def test_web_output_hung(t):
    """The reads of one user hang and cannot be killed. The node and other users go on."""
    share = file_server(t)
    c = t.cluster(controllers=1, nodes=1, settings=TOKENS)
    url = rest.serve(c)
    client, other = (rest.Client(url, rest.token_of(c, user)) for user in (USER, OTHER))
    job = c.sbatch("-o", share.path + "/out", "--wrap", "echo shared", user=USER)
    c.wait_ended(job)
    share.hang(killable=False)
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        reads = [pool.submit(output, client, job) for _ in range(6)]
        wait_until("a read that hangs", 60, share.has_waiters)
        later = c.sbatch("-o", "local.out", "--wrap", "echo local", user=OTHER)
        equal(c.wait_ended(later)[later][0], "COMPLETED", "a job that starts meanwhile")
        equal(data(output(other, later)), b"local\n", "another user's read")
        equal(sorted(read.result().status for read in reads), [503] * 2 + [504] * 4, "the statuses of the hung reads")
    output(client, job).refused(503, "the file system may hang")
    share.resume()
    wait_until("the output", 60, lambda: output(client, job).status == 200)
    equal(data(output(client, job)), b"shared\n", "the output afterwards")


def link_token(c, *words, user=USER):
    return c.run("muster", "web", *words, user=user).ok().out.strip().partition("login=")[2]


def lifespan_of(token):
    claims = base64.urlsafe_b64decode(token.split(".")[1] + "==").decode()
    return int(re.search(r'"exp": ?(\d+)', claims)[1]) - int(re.search(r'"iat": ?(\d+)', claims)[1])


@test(sizes="ci full", prolog=False)
def test_web_login_links(t):
    settings = {**TOKENS, "AuthAltParameters": "max_token_lifespan=7200", "MusterWebURL": "https://muster.example.org/gpu"}
    c = t.cluster(controllers=3, nodes=1, settings=settings)
    check(c.run("muster", "web", "12_3", user=USER).ok().out.startswith("https://muster.example.org/gpu/#/job/12_3?login=ey"), "the link")
    c.run("muster", "web", "--url", "muster.example.org").refused("--url", "https://")
    c.run("muster", "web", "train").refused("Invalid job id")
    c.run("muster", "web", "--lifespan", "7201", user=USER).refused("max_token_lifespan")
    url = rest.serve(c, "-v")

    def redeem(token):
        return rest.Client(url, token).request("POST", MUSTER + "login")

    link = link_token(c)
    equal(lifespan_of(link), 120, "the lifespan of a link")
    rest.Client(url, link).get(SLURM + "jobs").refused(401, "login link")
    token = Document(rest.Client(url)).check_reply("POST", MUSTER + "login", redeem(link)).ok()["token"]
    equal((rest.Client(url, token).get(MUSTER + "whoami").ok()["user"], lifespan_of(token)), (USER, 7200), "the login")
    equal([lifespan_of(redeem(new).ok()["token"]) for new in (link_token(c, "--lifespan=60"), link_token(c, user=None))], [60, 12 * 3600],
          "a chosen lifespan, and the default")
    redeem(token).refused(401, "has been used")
    c.run("muster", "web", user=USER, env={"SLURM_JWT": token}).refused("without a token")
    redeem(link).refused(401, "has been used")
    leader = c.leader()
    c.kill(leader)
    c.leader(among=[name for name in c.controllers() if name != leader])
    redeem(link).refused(401, "has been used")
    redeem(link_token(c)).ok()
    c.start(leader)
    for log in pathlib.Path(c.dir, "log").iterdir():
        check(not any(secret.split(".")[2] in log.read_text() for secret in (link, token)), "%s has a token", log)


@test(sizes="ci full", prolog=False)
def test_web_provider_options(t):
    c = t.cluster(controllers=1, nodes=1, settings=TOKENS)
    equal(rest.Client(rest.serve(c)).get(MUSTER + "provider").ok(), {}, "the provider by default")
    client = rest.Client(rest.serve(c, "--oidc-issuer=https://id.example.org:8443/realms/hpc", "--oidc-client=muster",
                                    "--oidc-origin=https://tokens.example.org"))
    equal(client.get(MUSTER + "provider").ok(),
          {"issuer": "https://id.example.org:8443/realms/hpc", "client_id": "muster", "scope": "openid profile"}, "the provider")
    policy = client.get("/").headers["Content-Security-Policy"]
    check(policy.endswith("connect-src 'self' https://id.example.org:8443 https://tokens.example.org"), "the policy: %s", policy)
    c.run("muster-web", "--oidc-client=muster", user=USER).refused("both --oidc-issuer and --oidc-client")
    for issuer in ("http://id.example.org", "http://localhost.example.org", "id.example.org", "https://", "https://a; script-src *"):
        c.run("muster-web", "--oidc-client=muster", "--oidc-issuer=" + issuer, user=USER).refused("Invalid --oidc-issuer")
