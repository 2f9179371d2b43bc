"""The cluster key is replaced while jobs run."""
import os
import shutil

import rest
from harness import USER, check, equal, test, wait_until
from marked_jobs import Job
from plain_hosts import Site
from test_first_start import HEAD, KEYS, N1
from test_generations import backup, lengthen_log, restore
from test_join import Site as NetworkSite


@test(sizes="ci full", prolog=False)
def test_rotation_keeps_old_data(t):
    """Two rotations on one controller, with muster-web running."""
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    url, old_token = rest.serve(c), rest.token_of(c)
    rest.Client(url, old_token).get(rest.SLURM + "jobs").ok()
    job = Job(c, "job", "--receipt=receipt")
    c.run("muster", "log", "export", "slice", "2-").ok()
    c.run("muster", "archive", "export", "archive").ok()
    saved = backup(c, "backup")
    c.run("muster", "key", "rotate", user=USER).refused("as root on a controller")
    for _ in range(2):
        c.run("muster", "key", "rotate").ok()
        c.stop("c1")
        c.start("c1")
        new_token = rest.token_of(c)
        equal(rest.Client(url, new_token, USER).get(rest.SLURM + "jobs").ok()["jobs"][0]["job_id"], job.id, "the job over REST")
        rest.Client(url, old_token).get(rest.SLURM + "jobs").refused(401)
        old_token = new_token
    for words in ("receipt verify receipt", "log verify slice", "archive import archive imported"):
        check("since been rotated" in c.run("muster", *words.split()).ok().err, "muster %s does not warn", words)
    c.kill("n1")
    c.start("n1")
    restore(c, saved)
    job.completes_once()

    c.run("muster", "key", "make", "other").ok()
    shutil.copy(c.dir + "/keys/cluster.rotations", c.home + "/other")
    c.run("muster", "receipt", "verify", "receipt", "--key", "other/cluster.pub").refused("does not match")
    key = c.read(c.dir + "/keys/cluster.secret")
    os.truncate(c.dir + "/keys/cluster.rotations", 500)
    c.run("muster", "key", "rotate").refused("cluster.rotations", "damaged")
    equal(c.read(c.dir + "/keys/cluster.secret"), key, "the key after a refused rotation")


@test(prolog=False)
def test_rotation_reaches_other_hosts(t):
    """A configless node that is down meanwhile, and a login host with its own copy of cluster.pub."""
    site = Site(t)
    head, node, login = site.host("head"), site.host("n1"), site.host("login")
    for host in (head, login):
        host.configure(*HEAD, N1, "SlurmUser=slurm", "SlurmctldParameters=enable_configless")
    head.run("slurmctld").ok()
    node.run("slurmd --conf-server 127.0.0.1").ok()
    public = KEYS + "/cluster.pub"
    login.run("mkdir -p " + KEYS).ok()
    login.write(public, head.read(public))
    login.run("sbatch --receipt=/run/receipt --open-mode=append -o /run/out "
              "--wrap 'echo started; until [ -e /run/go ]; do sleep 0.1; done; srun echo done'").ok()
    node.wait_output("cat /run/out", "started")
    node.stop("slurmd")
    head.run("cp -a %s /run/old && muster key rotate" % KEYS).ok()
    head.stop("slurmctld")
    head.run("slurmctld").ok()
    equal(login.run("squeue -h -o %t", user=USER).ok().out, "R\n", "a user's command with the old public key")
    check(login.read(public) != head.read(public), "the key has not changed")
    login.run("scontrol ping && muster receipt verify /run/receipt").ok()
    node.run("slurmd --conf-server 127.0.0.1 && touch /run/go").ok()
    equal(node.wait_output("cat /run/out", "done"), "started\ndone\n", "the job's output")
    for host in (node, login):
        equal(host.read(public), head.read(public), "the stored key")

    # A controller with the old key is not trusted any more, nor with another successor of it.
    for command in ("rm %s/cluster.* && cp /run/old/cluster.* %s" % (KEYS, KEYS), "muster key rotate"):
        head.run(command).ok()
        head.stop("slurmctld")
        head.run("slurmctld").ok()
        login.run("squeue").refused("does not have this cluster's key")


@test(sizes="ci full", build="plain", prolog=False)
def test_rotation_on_three_controllers(t):
    """Each host has its own keys. c3 is down during the first rotation, and comes back with the old key."""
    c = NetworkSite(t, ["SlurmctldHost=c1", "SlurmctldHost=c2", "SlurmctldHost=c3", "SelectTypeParameters=CR_CPU"])
    c.start("c1")
    for host in ("c2", "c3"):
        c.join(host, c.token()).ok()
    c.start_node()
    job, old_token = Job(c, "job"), c.token()

    def install(host):
        for path in c.path("c1", "etc/keys").glob("cluster.*") if host != "c1" else ():
            shutil.copy(path, c.path(host, "etc/keys"))
        c.kill(host)
        c.start(host)

    c.kill("c3")
    c.run("muster", "key", "rotate", host="c1").ok()
    install("c1")
    install("c2")
    c.start("c3")
    c.leader(30, among=["c1", "c2", "c3"])  # Without a quorum, these commands give up after 2.5 s.
    Job(c, "first").completes_once()
    check("disagree on the cluster's key" in c.run("muster", "doctor").out, "doctor does not report the old key")
    c.kill("c3")
    c.run("muster", "controller", "remove", "c3", host="c1").ok()
    for directory in ("etc/keys", "var/state"):
        shutil.rmtree(c.path("c3", directory))
    c.join("c3", old_token).refused("rotated")
    c.join("c3", c.token()).ok()
    equal(*(c.path(host, "etc/keys/cluster.rotations").read_text() for host in ("c3", "c1")), "the new controller's former keys")

    c.run("muster", "key", "rotate", host="c1").ok()
    for host in ("c1", "c2", "c3"):
        install(host)
        Job(c, "after-" + host).completes_once()
    job.completes_once()


@test(sizes="full", prolog=False)
def test_rotation_keeps_purge_signatures(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MusterKeepEvents": "00:00:03"})
    verify = ("muster", "log", "verify", c.dir + "/state/c1")
    wait_until("a purge", 90, lambda: lengthen_log(c) or "no longer kept" in c.run(*verify).out, 1)
    c.run("muster", "key", "rotate").ok()
    for words in (verify, verify[:-1]):
        check("signed by the cluster" in c.run(*words).ok().out, "the purge record is not verified")
