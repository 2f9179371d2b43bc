"""The Ansible role, over SSH on hosts with systemd, from a signed repository."""
import json
import re
import ssl
import urllib.request

import debs
import jwt_signer
import release_build
import repositories
import systemd_hosts
from harness import Skip, check, equal, test, wait_until
from install_page import CONTROLLERS, wait_idle
from playbook import Playbook, daemons
from portable import run
from test_packaged_site import roles, submit, wait_completed

# Each task notes its start, and so shows if it is started twice.
LONG_JOB = """-N2 -o long.out --wrap 'srun sh -c "hostname >>starts; until [ -e gate ]; do sleep 1; done"; srun echo after'"""
PROGRAM = '#!/bin/sh\necho "$(basename "$0") $(hostname)" >>/home/programs\n'
# Stands for a job that starts between the role's question and the activation.
BLIND_PLAN = '#!/bin/sh\n[ "$*" = "reconfigure --plan" ] || exec /usr/bin/scontrol "$@"\n'


def version_of(packages):
    return run("dpkg-deb", "-f", packages["muster-client"], "Version").strip()


def check_web_page(site, certificate):
    context = ssl.create_default_context(cafile=certificate)
    token = site["login"].run("scontrol token", user="ann").ok().out.strip().split("=", 1)[1]
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    opener.addheaders = [("X-SLURM-USER-TOKEN", token)]
    url = "https://%s:6820/" % site["login"].address
    check(b"<title>" in opener.open(url).read(), "there is no web page")
    return [node["name"] for node in json.load(opener.open(url + "slurm/v0.0.41/nodes"))["nodes"]]


def install(site, play, packages):
    repositories.publish(play.key, play.repository, packages.values())
    certificate, key = str(site.dir / "web.pem"), str(site.dir / "web.key")
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=login", "-out", certificate, "-keyout", key,
        "-addext", "subjectAltName=IP:" + site["login"].address)
    play.variables.update(muster_web_listen=":6820", muster_web_tls_certificate=certificate, muster_web_tls_key=key)
    play.run().ok()
    equal(sorted(roles(site["login"]).values()), ["follower", "follower", "leader"], "the controllers' roles")
    equal(sorted(site["login"].run("srun -N2 hostname", user="ann").ok().out.split()), ["n1", "n2"], "the hosts of a user's job")
    equal(check_web_page(site, certificate), ["n1", "n2"], "the nodes that the web server lists")


def feature_version(site):
    controllers = json.loads(site["login"].run("muster controller list --json").ok().out)["controllers"]
    return max(controller["level"] for controller in controllers)


def upgrade(site, play, packages):
    """The hold keeps the feature version during the upgrade. Without the hold, the version rises by itself."""
    repositories.publish(play.key, play.repository, packages.values())
    play.check_unchanged()  # A newer version in the repository is no request to upgrade.
    version, old_feature_version = version_of(packages), feature_version(site)
    play.variables["muster_slurmctld_parameters"] = ["hold_feature_version"]
    play.run("-e", "muster_version=" + version).refused("hold_feature_version is not active yet")
    config = play.variables["muster_config"]
    play.variables["muster_config"] += "SlurmdParameters=compat_confinement\nTaskPlugin=task/affinity\n"
    play.run().ok()
    play.run("-e", "muster_version=" + version).refused("compat_confinement", "Nothing is upgraded")
    play.variables["muster_config"] = config
    play.run().ok()
    play.variables["muster_version"] = version
    before = daemons(site)

    leader = next(name for name, role in roles(site["login"]).items() if role == "leader")
    output = play.run().ok().out
    order = re.findall(r"TASK \[muster : Upgrade (head\d)\]", output)
    equal((sorted(order), order[-1]), (CONTROLLERS, leader), "the upgraded controllers, and the last of them")
    after = daemons(site)
    equal([name for name in before if name not in after or after[name] == before[name]], [], "daemons that were not restarted")
    for name in {name for name, _ in before}:
        equal(site[name].run("dpkg-query -W -f '${Version}' muster-client").ok().out, version, "the version on " + name)
    check(site["head1"].path("/var/backups/muster/before-%s/BACKUP" % version).exists(), "there is no backup")
    configure = "/var/lib/dpkg/info/muster-controller.postinst configure 0.7.0"
    site["head1"].run("echo KillWait=soon >>/etc/slurm/slurm.conf && " + configure).refused("KillWait", "keeps running")
    site["head1"].run("sed -i /KillWait=soon/d /etc/slurm/slurm.conf").ok()
    equal(daemons(site), after, "the daemons after a package has refused the file")
    play.check_unchanged()
    equal(feature_version(site), old_feature_version, "the feature version under the hold")
    del play.variables["muster_slurmctld_parameters"]
    play.run().ok()
    wait_until("the new feature version", 60, lambda: feature_version(site) > old_feature_version, 1)


def reconfigure(site, play):
    """A node and a partition are added, which restarts nothing. Then come settings that daemons read only at their start."""
    login, before = site["login"], daemons(site)
    play.groups["muster_nodes"].append("n3")
    play.variables["muster_partitions"] = ["PartitionName=debug Nodes=ALL Default=YES", "PartitionName=short Nodes=n3 MaxTime=10"]
    play.run("--limit", "n3").refused("line for n3", "--limit muster_controllers,n3")
    play.run("--limit", "muster_controllers,n3").ok()
    equal(login.run("srun -p short hostname && sinfo -h -p short -o %l", user="ann").ok().out, "n3\n10:00\n", "the new node and partition")
    equal({name: pids for name, pids in daemons(site).items() if name[0] != "n3"}, before, "the other daemons")

    config = "DefMemPerCPU=100\nMusterMetrics=:9341\nProlog=/etc/slurm/prolog-*.sh\nHealthCheckProgram=/etc/slurm/health.sh\n" \
             "HealthCheckInterval=5\nsrunprolog = /etc/slurm/srun.sh\nResvProlog=/etc/slurm/secret.sh\n# Epilog=/etc/slurm/secret.sh\n" \
             "PrologSlurmctld=/etc/slurm/slurm.sh\nTaskProlog=/etc/slurm/task.sh\n" + start_provider(site)
    files = dict.fromkeys(["prolog-1.sh", "prolog-2.sh", "health.sh", "srun.sh", "secret.sh", "library.sh", "slurm.sh", "task.sh"], PROGRAM)
    play.variables.update(muster_config=config, muster_config_files={"cgroup.conf": "ConstrainCores=no\n", **files},
                          muster_node_files=["library.sh"], muster_backup_timer=True, muster_backup_dir="/home/100% safe",
                          muster_file_modes={"library.sh": "0600"}, muster_jwks_timer=True)
    play.run("--limit", "muster_controllers").refused("The nodes need", "prolog-1.sh", "n1")
    site.dir.joinpath("home/programs").touch()
    site.dir.joinpath("home/programs").chmod(0o666)
    play.run().ok()
    for name in CONTROLLERS:
        check(site[name].run("ss -Hltn sport 9341 && systemctl -q is-active muster-backup.timer").ok().out, "%s has no metrics", name)
    check("ConstrainCores=no" in site["n1"].run("cat /run/slurm/conf/cgroup.conf").ok().out, "the node lacks the new file")
    site["head2"].run("systemctl start muster-backup.service && ls '/home/100% safe'/muster-*/BACKUP").ok()


def files_of(site, *names):
    return [{path.name: path.read_text() for path in site[name].path("/etc/slurm").iterdir()} for name in names]


def check_programs(site):
    """Each host has the programs that it runs, and no others."""
    site["login"].run("srun -p short true", user="ann").ok()
    expected = {"prolog-1.sh n3", "prolog-2.sh n3", "srun.sh login", "health.sh n1", "health.sh n2", "health.sh n3",
                "slurm.sh n3", "task.sh n3"}
    wait_until("the programs", 60, lambda: set(site.dir.joinpath("home/programs").read_text().splitlines()) == expected)
    equal([sorted(files) for files in files_of(site, "n1", "login")],
          [["health.sh", "library.sh", "prolog-1.sh", "prolog-2.sh", "slurm.sh", "srun.sh", "task.sh"], ["srun.sh"]],
          "the files on a node and a login host")
    for host, user, names in (("n1", "ann", "srun task"), ("head1", "ann", "srun task"), ("head1", "slurm", "secret slurm srun task")):
        found = site[host].run("cd / && runuser -u %s -- find /etc/slurm /var/lib/muster-ansible -name '*.sh' -size +0 -readable" % user)
        equal(sorted(set(re.findall(r"([^/]+)\.sh", found.out))), names.split(), "the programs that %s can read on %s" % (user, host))


def publish_provider_key(site):
    """Gives the modulus of a new key."""
    key = jwt_signer.make_rsa_key(str(site.dir / "provider.pem"))
    site.dir.joinpath("home/keys").write_text(json.dumps({"keys": [key]}))
    return key["n"]


def start_provider(site):
    """Each controller's host serves the provider's keys to itself. Gives the line for slurm.conf."""
    publish_provider_key(site)
    for name in CONTROLLERS:
        site[name].run("systemd-run python3 -m http.server -b 127.0.0.1 -d /home 8080").ok()
        wait_until("the provider", 60, lambda: site[name].run("curl -f http://127.0.0.1:8080/keys").code == 0, 1)
    return "AuthAltParameters=jwks=/etc/muster/jwks.json,jwks_uri=http://127.0.0.1:8080/keys,jwks_audience=hpc,jwks_issuer=id\n"


def refuse_files(site, play):
    """A job runs in the partition debug. No refused file stays on a controller."""
    before, sound = files_of(site, *CONTROLLERS), dict(play.variables)

    def refused(message, **changes):
        play.variables.update(changes)
        result = play.run("--limit", "muster_controllers").refused(message)
        equal(files_of(site, *CONTROLLERS), before, "the files after a refused change")
        play.variables.update(sound)
        return result.out

    refused("CRLF", muster_config_files={**sound["muster_config_files"], "health.sh": PROGRAM.replace("\n", "\r\n")})
    refused("NoSuchKey", muster_config="NoSuchKey=1\n")
    without_debug = {"muster_partitions": ["PartitionName=short Nodes=ALL Default=YES"],
                     "muster_config_files": {**sound["muster_config_files"], "new.conf": "#\n"}}
    check("Install the files" not in refused("Partition debug has jobs", **without_debug), "the refused files were installed")
    for name in CONTROLLERS:
        site[name].path("/usr/local/bin/scontrol").write_text(BLIND_PLAN)
        site[name].run("chmod +x /usr/local/bin/scontrol").ok()
    check("Install the files" in refused("Partition debug has jobs", **without_debug), "the files were refused too early for this test")
    for name in CONTROLLERS:
        site[name].path("/usr/local/bin/scontrol").unlink()


def reinstall_controller(site, play):
    """The first controller, from which the others got their keys, loses everything of Muster and MUNGE."""
    site["head1"].run("systemctl stop musterd munge && apt-get -qy purge 'muster-*' munge && rm -rf /etc/muster /etc/slurm /etc/munge "
                      "/var/lib/muster /var/lib/muster-ansible", timeout=300).ok()
    wait_until("the loss of head1", 60, lambda: roles(site["login"])["head1"] == "down", 1)
    play.run("--limit", "head1").ok()
    equal(sorted(roles(site["login"]).values()), ["follower", "follower", "leader"], "the roles after the reinstallation")


def find_faults(site, play):
    """The run fails for hosts that it did not touch, until they are repaired or drained."""
    login = site["login"]
    play.variables["muster_wait_seconds"] = 4
    site["n1"].run("mv /etc/slurm/prolog-1.sh /root && install -m 644 /root/prolog-1.sh /etc/slurm").ok()
    site["n2"].run("systemctl stop muster-agent && rm -r /etc/muster/keys && systemctl --no-block start muster-agent").ok()
    site["head2"].run("systemctl stop musterd").ok()
    wait_until("the refusal of n2", 120, lambda: "Wrong node key" in login.run("scontrol show node n2").out, 1)
    play.run("--limit", "n3").refused("Controller head2 is down", "on n1: Prolog: /etc/slurm/prolog-1.sh is not executable", "Node n2 is",
                                      "muster node remove n2")

    # The run repairs head2 and n1, and removes a program.
    login.run("scontrol update NodeName=n2 State=DRAIN Reason=repair").ok()
    play.variables.update(muster_node_files=[], muster_wait_seconds=300)
    result = play.run("--limit", "!n2").ok()
    check("were not checked: n2" in " ".join(result.err.split()), "the run does not mention the drained node: %s", result.err)
    check("library.sh" not in files_of(site, "n1")[0], "a file that the inventory no longer has is still on n1")


def keep_quorum(site, play):
    """With one controller down, no other is restarted."""
    before = [site[name].pids("slurmctld") for name in CONTROLLERS[:2]]
    play.close_connections()
    site["head3"].power_off()
    play.variables.update(muster_config="DefMemPerCPU=200\n", muster_wait_seconds=4)
    play.run("--limit", "head1,head2").refused("no voter is down")
    equal([site[name].pids("slurmctld") for name in CONTROLLERS[:2]], before, "the remaining controllers")


@test(sizes="full", build="plain", seconds=1500, host="network", prolog=False)
def test_ansible_role(t):
    """Installs the previous release, then upgrades and changes the cluster under a job. Usual mistakes must be handled or named."""
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    old, new = debs.build_release(), debs.build()
    site = systemd_hosts.Site(t, CONTROLLERS + ["n1", "n2", "n3", "login"])
    login = site["login"]
    play = Playbook(t, site, {"muster_controllers": CONTROLLERS, "muster_nodes": ["n1", "n2"], "muster_login": ["login"],
                              "muster_web": ["login"]})
    with site.logs_on_failure():
        install(site, play, old)
        job = submit(login, LONG_JOB)
        wait_until("the job's tasks", 60, lambda: len(site.home("ann", "starts").read_text().split()) == 2)
        t.say("installed")
        upgrade(site, play, new)
        t.say("upgraded")
        reconfigure(site, play)
        check_programs(site)
        key = publish_provider_key(site)
        refuse_files(site, play)
        wait_until("the provider's new key", 180,
                   lambda: all(key in site[name].path("/etc/muster/jwks.json").read_text() for name in CONTROLLERS), 1)
        reinstall_controller(site, play)
        play.check_unchanged()
        t.say("changed")
        site.home("ann", "gate").touch()
        wait_completed(login, job)
        equal(sorted(site.home("ann", "starts").read_text().split()), ["n1", "n2"], "the tasks of the job that ran all the while")
        equal(site.home("ann", "long.out").read_text(), "after\nafter\n", "its output")
        wait_idle(login, ["n1", "n2", "n3", "n3"])
        find_faults(site, play)
        keep_quorum(site, play)
