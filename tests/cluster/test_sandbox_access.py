"""Every way into a sandbox admits only its creator."""
import os
import pathlib
import re
import socket

import rest
from harness import USER, check, equal, test, wait_until
from test_fork import Fork
from test_munge import Munge

REFUSAL = "only the user who created it"


def conf_of_stranger(c, sandbox_conf, munge):
    """A file that names the sandbox's port, which every user of the host can find."""
    lines = re.findall(r"^(?:ClusterName|SlurmctldHost)=.*", pathlib.Path(sandbox_conf).read_text(), re.M)
    lines += [f"AuthInfo=socket={munge.socket}", f"MusterRunDir={c.home}/nowhere", f"MusterKeyDir={c.home}/nowhere"]
    return {"SLURM_CONF": c.script("\n".join(lines) + "\n", "stranger.conf")}


def http_reply(conf, path):
    port = int(re.search(r"^SlurmctldHost=.*?:(\d+)", pathlib.Path(conf).read_text(), re.M)[1])
    with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
        connection.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
        try:
            return connection.makefile("rb").read()
        except ConnectionError:
            return b""


@test(build="plain", prolog=False)
def test_fork_admits_its_creator(t):
    """The port takes the site's MUNGE, and the original serves metrics on its own."""
    munge = Munge(t, os.path.join(t.dir, "munge"))
    c = t.cluster(controllers=1, nodes=1, settings={"AuthInfo": "socket=" + munge.socket, "MetricsType": "metrics/openmetrics"})
    c.sbatch("-H", "-J", "secret", "--wrap", "true")
    fork = Fork(c, "fork")
    t.before_down.append(fork.stop)
    conf = os.path.join(fork.dir, "muster.conf")
    env = conf_of_stranger(c, conf, munge)
    check("secret" in c.run("squeue", env=env).ok().out, "the creator cannot use the port")
    for words in (["sacct", "-a"], ["squeue"], ["sinfo"], ["scontrol", "show", "config"], ["sbatch", "--wrap", "true"]):
        c.run(*words, user=USER, env=env).refused(REFUSAL)
    check(b"slurm_jobs" not in http_reply(conf, "/metrics/jobs"), "the sandbox serves metrics")
    equal(os.stat(fork.dir).st_mode & 0o777, 0o700, "the mode of the directory")


@test(sizes="ci full", build="plain", prolog=False)
def test_sandbox_page_admits_its_creator(t):
    """This is the kind that an import makes."""
    c = t.cluster(controllers=1, nodes=1)
    fork = Fork(c, "fork", "--empty", os.path.join(c.dir, "muster.conf"))
    t.before_down.append(fork.stop)
    url = "http://" + pathlib.Path(fork.dir, "web-address").read_text()

    def status(*words):
        token = fork.run("scontrol", "token", *words).ok().out.strip().partition("=")[2]
        return wait_until("the page", 30, lambda: rest.Client(url, token).get("/slurm/v0.0.41/jobs")).status

    equal([status(), status("username=" + USER)], [200, 403], "the replies to the creator and to another user")
