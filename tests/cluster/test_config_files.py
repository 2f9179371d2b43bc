"""Joining, nodes, the diff, the doctor and the audit agree on the files of a configuration."""
import pathlib

import plain_hosts
from harness import check, equal, test
from test_first_start import HEAD, N1
from test_join import Site
from test_reconfigure import reconfigure, set_key, write


@test(sizes="ci full", prolog=False)
def test_join_fetches_every_file(t):
    c = Site(t, ["SlurmctldHost=c1", "SlurmctldHost=c2", "SlurmctldParameters=enable_configless", "Prolog=prolog", "Epilog=epilog",
                 "JobContainerType=job_container/tmpfs"])
    files = {"prolog": (b"#!/bin/sh\n", 0o755), "epilog": (b"\x7fELF\0binary", 0o755), "oci.conf": (b"", 0o644),
             "job_container.conf": (b"BasePath=none\n", 0o644), "job_submit.lua": (b"-- private\n", 0o600),
             "plugstack.conf": (b"include plugins/*\n", 0o644), "plugins/one": (b"optional one.so\n", 0o644)}
    c.path("c1", "etc/plugins").mkdir()
    for name, (content, mode) in files.items():
        c.path("c1", "etc/" + name).write_bytes(content)
        c.path("c1", "etc/" + name).chmod(mode)
    c.start("c1")
    c.join("c2", c.token()).ok()
    copies = {name: c.path("c2", "etc/" + name) for name in files}
    equal({name: (p.read_bytes(), p.stat().st_mode & 0o777) for name, p in copies.items() if p.exists()}, files, "the copies")
    c.run("muster", "config", "diff", host="c2").ok()
    c.run("musterd", "--reload", host="c2").ok()


@test(sizes="ci full", prolog=False)
def test_changed_files_are_shown(t):
    c = t.cluster(controllers=1, nodes=1, settings={"SlurmctldParameters": "enable_configless"})
    file = pathlib.Path(c.dir, "oci.conf")
    for text, signs in ("# one\n", "+"), ("# two\n", "-+"), (None, "-"):
        if text:
            write(c, file.name, text)
        else:
            file.unlink()
        equal([line.split(":")[0] for line in c.run("muster", "config", "diff").out.splitlines()],
              [sign + " file oci.conf" for sign in signs], "the diff")
        check("configuration in oci.conf" in " ".join(c.run("muster", "doctor").out.split()), "the doctor misses the file")
        reconfigure(c)
        c.run("muster", "config", "diff").ok()
    equal(c.run("muster", "audit", "acts").ok().out.count("oci.conf: "), 3, "the changes in the audit")


@test(sizes="ci full", prolog=False)
def test_agents_must_be_able_to_start(t):
    def refused(complaint):
        for command in ("musterd", "-t"), ("scontrol", "reconfigure"), ("musterd", "-n", "c1", "--reload"):
            c.run(*command).refused(complaint)

    c = t.cluster(controllers=1, nodes=2, gpus=0)
    set_key(c, "JobContainerType", "job_container/tmpfs")
    for text, complaint in (("BasePath=scratch", "absolute path"), ("BasePath=none Shared=perhaps", "perhaps"),
                            ("BasePath=none\nNodeName=n2 Size=lots", "Size"), ("AutoBasePath=2 BasePath=none", "AutoBasePath")):
        write(c, "job_container.conf", text)
        refused(complaint)
    set_key(c, "SlurmctldParameters", "enable_configless")
    pathlib.Path(c.dir, "job_container.conf").unlink()
    refused("job_container.conf is missing")
    write(c, "job_container.conf", "NodeName=n1 BasePath=none\n")
    refused("for node n2")
    write(c, "job_container.conf", "NodeName=n[1-2] BasePath=none\n")
    c.run("musterd", "-t").ok()
    write(c, "muster.conf", c.read("../muster.conf") + "GresTypes=gpu\nNodeName=big NodeAddr=127.0.0.1 Gres=gpu:257\n")
    for line in "Name=gpu File=/dev/card[0-255]\nNodeName=big Name=gpu File=/dev/card256", "AutoDetect=nvml":
        write(c, "gres.conf", "NodeName=big %s\n" % line)
        refused("257 devices")


@test(sizes="ci full", prolog=False)
def test_fetched_files_act_and_are_saved(t):
    """The directory is not in /etc, of which a backup takes everything."""
    site = plain_hosts.Site(t)
    head, node = site.host("head"), site.host("n1")
    lines = (*HEAD, N1, "SlurmctldParameters=enable_configless")
    head.configure(*lines)
    head.run("slurmctld").ok()
    node.run("slurmd --conf-server 127.0.0.1 && mkdir /run/scratch && touch /run/scratch/host").ok()
    equal(node.run("srun ls /run/scratch").ok().out, "host\n", "the shared directory")
    head.configure(*lines, "JobContainerType=job_container/tmpfs", "Prolog=prolog")
    head.write("/etc/slurm/prolog", "#!/bin/sh\n", 0o755)
    head.write("/etc/slurm/job_container.conf", "AutoBasePath=true BasePath=/run/private Dirs=/run/scratch\n")
    equal(node.run("scontrol reconfigure >/dev/null && srun ls /run/scratch").ok().out, "", "the private directory")
    head.run("cp -a /etc/slurm /run/site && SLURM_CONF=/run/site/slurm.conf muster backup --keys /var/lib/saved").ok()
    saved = head.run("tar -tf /var/lib/saved/*.tar.gz").ok().out.split()
    check({"run/site/prolog", "run/site/job_container.conf"} <= set(saved), "a file is not in the backup: %s", saved)


@test(sizes="ci full", prolog=False)
def test_forms_of_job_container_conf(t):
    c = t.cluster(controllers=1, nodes=1, settings={"SlurmctldParameters": "enable_configless"})
    set_key(c, "JobContainerType", "job_container/tmpfs")
    write(c, "job_container.conf", 'AutoBasePath="true"\rNodeName="n1" BasePath="/x"\rSharde=true\r')
    c.run("musterd", "-t").refused("the key Sharde")
    write(c, "job_container.conf", 'AutoBasePath="true"\rNodeName="n1" BasePath="/x"\r')
    c.run("musterd", "-t").ok()
