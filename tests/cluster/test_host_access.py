"""Remote administrators, REST callers and SlurmUser get no hold on the host of a daemon."""
import contextlib
import os
import pathlib
import pwd
import select
import socket

import rest
import schema
import wire
from harness import USER, check, equal, local, test, wait_until
from test_absent_fields import send


@test(sizes="ci full", prolog=False)
def test_remote_administrator(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"AuthAltTypes": "auth/jwt"})
    original = c.read("../muster.conf")
    remote = {"SLURM_JWT": rest.token_of(c), "SLURM_CONF": c.script(original, "../remote.conf")}
    program = c.script("#!/bin/sh\necho >>%s/ran\n" % c.home)
    script = "JobCompType=jobcomp/script\nJobCompLoc=%s\n" % program
    trigger = ("strigger", "--set", "--reconfig", "--program=" + program)

    def reconfigure(lines):
        c.script(original + lines + "\n", "../remote.conf")
        return c.run("scontrol", "reconfigure", env=remote)

    c.run(*trigger, env=remote).refused("on a controller's host", "trust_remote_admins")
    c.run("muster", "backup", c.home + "/backup", env=remote).refused("on a controller's host")
    for lines in [key + "Program=" + program for key in ("Resume", "ResumeFail", "Suspend", "Reboot")] + [
            script, "JobCompType=jobcomp/filetxt\nJobCompLoc=%s/ran" % c.home, "SlurmctldParameters=allow_user_triggers",
            "SlurmctldParameters=reboot_from_controller"]:
        reconfigure(lines).refused(lines.split()[0], "not in the file of controller c1")
    reconfigure("SlurmctldParameters=trust_remote_admins").ok()
    c.run(*trigger, env=remote).refused("on a controller's host")
    c.run("srun", "true").ok()
    equal({"ran", "backup"} & set(os.listdir(c.home)), set(), "files made by refused requests")
    check("set trigger " + program in c.run("muster", "audit", "acts").ok().out, "the refusal is not recorded")

    c.script(original + script, "../muster.conf")
    reconfigure(script).ok()
    c.run("srun", "true").ok()
    c.read("ran", 60)
    c.script(original, "../muster.conf")
    reconfigure(script + "MaxArraySize=77").ok()
    reconfigure(script.replace("jobcomp/script", "jobcomp/filetxt")).refused("JobCompType")

    c.script(original + "SlurmctldParameters=trust_remote_admins\n", "../muster.conf")
    c.run("strigger", "--set", "--reconfig", "--program=" + c.script("#!/bin/sh\necho >%s/fired\n" % c.home, "fire"), env=remote).ok()
    reconfigure("RebootProgram=/bin/true").ok()
    c.read("fired", 60)


@test(prolog=False)
def test_recorded_value_adds_no_key(t):
    c = t.cluster(controllers=1, nodes=1)
    ask = schema.decode("ReconfigureAsk", wire.one(send(c, "read_config", {}), schema.MESSAGES["Reply"]["read_config"][1]))
    next(pair for pair in ask["config"]["key"] if pair["key"] == b"MailDomain")["value"] = "example\nResumeProgram=/bin/true"
    equal(wire.one(send(c, "reconfigure", ask), 1), 0, "the code of the reconfiguration")
    c.run("squeue").ok()
    c.run("muster", "fork", t.dir + "/fork").refused("sets ResumeProgram")


@contextlib.contextmanager
def replaced_by_link(path, target, owner):
    os.rename(path, path + ".real")
    os.symlink(target, path)
    os.lchown(path, owner, -1)
    yield
    os.unlink(path)
    os.rename(path + ".real", path)


@test(sizes="ci full", build="plain", prolog=False)
def test_links_of_slurm_user(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"SlurmUser": "daemon"})
    uid, state = pwd.getpwnam("daemon").pw_uid, c.dir + "/state/c1"
    private = pathlib.Path(t.dir, "private")
    private.mkdir(0o700)
    (private / "file").write_text("kept")

    def check_untouched():
        equal([(p.name, p.owner()) for p in (private, *private.iterdir())], [("private", "root"), ("file", "root")], "root's files")
        equal((private / "file").read_text(), "kept", "the content of root's file")

    c.stop("c1")
    log = c.dir + "/log/c1.log"
    for path, target in ((state + "/view", private), (state + "/raft", private), (state, private), (log, private / "file"),
                         (log, private / "new")):
        with replaced_by_link(path, target, uid):
            result = c.run("musterd", "-D", "-n", "c1", timeout=20)
        check_untouched()
        result.refused("a link that another account controls")
    with replaced_by_link(c.c["run"] + "/musterd.c1.folding", private / "file", uid):
        c.run("musterd", "-n", "c1", "--void", 5, "--chain", "00").refused("musterd.c1.folding")
    check_untouched()

    # Root's links work, and so do SlurmUser's to its own directories.
    with replaced_by_link(state + "/view", "view.real", uid), replaced_by_link(state + "/raft", "raft.real", 0):
        c.start("c1")
        equal(c.run("srun", "echo", "ran").ok().out, "ran\n", "the output of a job")
        c.stop("c1")
    c.run("muster", "controller", "recover", state, "--i-have-lost-the-others").ok()
    equal({path.owner() for path in pathlib.Path(state).rglob("*")}, {"daemon"}, "the owners of the files after root's recovery")
    c.start("c1")
    c.leader(60)


@test(sizes="ci full", prolog=False)
def test_web_reads_no_files(t):
    c = t.cluster(controllers=1, nodes=1, web=True)
    client = rest.Client(local.web_url(c.c), rest.token_of(c, USER))
    os.mkfifo(c.home + "/fifo", 0o666)
    for path in (c.script("confidential\n"), c.home + "/fifo", c.home + "/missing"):
        job = {"script": "#!/bin/sh\ntrue", "current_working_directory": "/", "environment": ["A=1"]}
        replies = [client.delete(rest.SLURM + "jobs", {"nodes": [path]})]
        replies += [client.post(rest.SLURM + "job/submit", {"job": {**job, name: [path]}}) for name in ("required_nodes", "excluded_nodes")]
        for reply in replies:
            check("confidential" not in reply.text, "%s shows the file", reply.what)
            reply.refused(400, "does not read")


@test(sizes="ci full", prolog=False)
def test_web_slow_clients(t):
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    client = rest.Client(rest.serve(c), rest.token_of(c, USER))
    stream = rest.Stream(client, rest.MUSTER + "events")
    slow = []
    for start in (b"GET /livez HTTP/1.1\r\nHost: ", b"GET /openapi.json HTTP/1.1\r\nHost: h\r\nContent-Length: 1000\r\n\r\n"):
        slow.append(socket.create_connection(("127.0.0.1", c.c["web"]["port"])))
        slow[-1].sendall(start)

    def all_closed():
        closed = select.select(slow, [], [], 0)[0]
        for connection in set(slow) - set(closed):
            connection.sendall(b"x")
        return len(closed) == len(slow)
    wait_until("the end of the slow connections", 40, all_closed, 0.5)
    c.sbatch("-H", "-J", "late", "--wrap", "true", user=USER)
    check(any("late" in str(event) for event in stream), "the stream was closed too")
    stream.close()
