"""The packages' scripts and the Ansible role, with the built programs and with stand-ins for systemd and apt."""
import json
import os
import pathlib
import shutil
import subprocess

from harness import SLOW, TOP, Result, check, equal, local, test

CONF = "ClusterName=lab\nSlurmctldHost=localhost\nNodeName=n1\nPartitionName=p Nodes=ALL\n"
# Answers in the forms of systemd 252.
SYSTEMCTL = """#!/bin/sh
top=${0%/*}
case $* in
*is-active*) test -e "$top/active" ;;
"show --property Environment --value "*) echo "'GREETING=a b' SLURM_CONF=/nonexistent" ;;
"show --property EnvironmentFiles --value "*) printf '%s (ignore_errors=yes)\\n' /nonexistent "$top/options" ;;
"show --property ExecStart --value "*) echo '{ path=/usr/sbin/x ; argv[]=/usr/sbin/x $OPTIONS ; ignore_errors=no ; pid=0 ; status=0/0 }' ;;
try-restart) touch "$top/restarted" ;;
*) exit 2 ;;
esac
"""


def run(top, *words):
    env = dict(PATH="%s:/usr/bin:/bin:/usr/sbin:/sbin" % top, HOME=str(top), LC_ALL="C.UTF-8", SLURM_CONF=str(top / "slurm.conf"),
               ANSIBLE_PIPELINING="1", ANSIBLE_REMOTE_TEMP=str(top / "remote"), ANSIBLE_ROLES_PATH=TOP + "/deploy/ansible/roles",
               ANSIBLE_PYTHON_INTERPRETER="/usr/bin/python3", PYTHONDONTWRITEBYTECODE="1")
    done = subprocess.run(words, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=200 * SLOW)
    return Result(words, done.returncode, done.stdout, done.stderr, 0)


def lay_out(t):
    """Puts what the packages would install into usr in the test's directory."""
    top, build = pathlib.Path(t.dir), os.environ["MUSTER_BUILD"]
    for name in ("usr/sbin", "usr/libexec/muster"):
        (top / name).mkdir(parents=True)
    for program in ("musterd", "muster-web"):
        (top / "usr/sbin" / program).symlink_to(local.find_program(build, program))
    shutil.copy(TOP + "/deploy/check-upgrade", top / "usr/libexec/muster")
    for name in ("usr/libexec/muster/keep-auditor", "muster"):
        (top / name).symlink_to("/bin/true")
    local.write(str(top / "systemctl"), SYSTEMCTL, 0o755)
    return top


@test(sizes="ci full", build="plain", prolog=False)
def test_packages_check_before_restart(t):
    top = lay_out(t)
    good, bad = top / "good.conf", top / "with blank.conf"
    good.write_text(CONF + "MCSPlugin=mcs/user\n")  # It has had no effect so far either.
    bad.write_text(CONF + "MCSPlugin=mcs/user\nKillWait=soon\n")

    def upgrade(package, options):
        script = pathlib.Path(TOP, "deploy/debian", package + ".postinst").read_text()
        (top / "postinst").write_text(script.replace("/usr/", "%s/usr/" % top).replace("#DEBHELPER#", "systemctl try-restart"))
        (top / "options").write_text(options)
        (top / "restarted").unlink(missing_ok=True)
        done = run(top, "sh", str(top / "postinst"), "configure", "0.7.0")
        equal((top / "restarted").exists(), done.code == 0, "the restart after %r, which gave %s" % (options, done.err))
        return done

    upgrade("muster-controller", "SLURM_CONF=%s" % bad).ok()  # It does not run.
    (top / "active").touch()
    for options in ("SLURM_CONF=%s" % bad, "SLURM_CONF=%s\nOPTIONS=\"-D \\\n -f '%s'\"\r\n" % (good, bad)):
        upgrade("muster-controller", options).refused("KillWait", "keeps running", "dpkg --configure -a")
    for options in ('SLURM_CONF="%s"' % good, "OPTIONS=-f /x\nOPTIONS=-D -n localhost -f %s\n# OPTIONS=-f /y\n" % good):
        upgrade("muster-controller", options).ok()
    upgrade("muster-web", 'OPTIONS=":6820"\n').refused("--behind-tls-proxy", "keeps running")
    login = '--oidc-issuer=https://localhost --oidc-client=muster --oidc-scope="openid profile"'
    for options in ("", "OPTIONS='%s --behind-tls-proxy :6820'\n" % login):
        upgrade("muster-web", options).ok()


def play(top, tasks, variables):
    """Runs TASKS with the role's variables on this host."""
    load = {"ansible.builtin.include_role": {"name": "muster", "tasks_from": "try_version.yml", "public": True, "apply": {"when": False}}}
    (top / "play.json").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [load, *tasks]}]))
    (top / "variables.json").write_text(json.dumps(variables))
    return run(top, "/usr/bin/ansible-playbook", "-c", "local", "-i", "head1,", "-e", "@%s/variables.json" % top, str(top / "play.json"))


@test(sizes="ci full", build="plain", prolog=False)
def test_role_tries_new_version(t):
    top = lay_out(t)
    package = top / "package"
    shutil.copytree(top / "usr", package / "usr", symlinks=True)
    (package / "DEBIAN").mkdir()
    (package / "DEBIAN/control").write_text("Package: muster-controller\nVersion: 2\nArchitecture: all\nMaintainer: a\nDescription: a\n")
    local.write(str(top / "apt-get"), '#!/bin/sh\necho "$*" >{0}/calls\ndpkg-deb -b {0}/package new.deb\n'.format(top), 0o755)
    tasks = [{"ansible.builtin.include_role": {"name": "muster", "tasks_from": "try_version.yml"}}]
    variables = {"muster_package_manager": "apt", "muster__version": "2", "muster__state_dir": str(top)}

    (top / "slurm.conf").write_text(CONF + "MaxJobCount=many\n")
    done = play(top, tasks, variables)
    check(done.code and "MaxJobCount" in done.out and "old muster_version" in done.out, "the refusal:\n%s", done.out)
    equal((top / "calls").read_text(), "-qq download muster-client=2 muster-controller=2\n", "the call of apt-get")
    # A cluster keeps an unsupported setting that it already runs with.
    (top / "slurm.conf").write_text(CONF + "JobSubmitPlugins=throttle\n")
    play(top, tasks, variables).ok()
    check(not (top / "trial").exists(), "the unpacked programs remain")


@test(sizes="ci full", build="plain", prolog=False)
def test_role_gives_web_server_known_options(t):
    """One inventory serves the release before an upgrade, and the one after it."""
    top = pathlib.Path(t.dir)
    write = {"ansible.builtin.copy": {"content": "{{ muster__web_options }}", "dest": str(top / "options")}}
    for version, is_given in (("0.7.0-1", False), ("0.8.0", True), ("0.10.0", True), ("", True)):
        play(top, [write], {"muster__version": version, "muster_web_options": "--behind-tls-proxy -v", "muster_web_listen": ":6820"}).ok()
        equal((top / "options").read_text().split('"')[1].split(), ["--behind-tls-proxy"] * is_given + ["-v", ":6820"],
              "the options for version %r" % version)


@test(sizes="ci full", build="plain", prolog=False)
def test_role_keeps_files_private(t):
    top, script = pathlib.Path(t.dir), "#!/bin/sh\n"
    files = {
        "slurm.conf": ("include nodes-%c.conf\nInclude /etc/slurm/more.conf\nProlog=/etc/slurm/prolog\nEpilog=epilog\n"
                       "TaskProlog=/etc/slurm/task\nResumeProgram=/etc/slurm/resume\nMailProg=/etc/slurm/mail\n# include bmc-password\n"
                       "AuthAltParameters=jwt_key=/etc/slurm/jwt.key\nMusterClusters=west.conf,/etc/slurm/east.conf\n", "0644"),
        "prolog": (script + "ipmitool -f /etc/slurm/bmc-password\n", "0700"), "bmc-password": ("x", "0640"), "jwt.key": ("x", "0640"),
        "task": (script + ". /etc/slurm/task.env # not bmc-password\necho * $*\n", "0755"), "task.env": ("A=1", "0644"),
        "epilog": (script, "0755"), "resume": (script, "0750"), "mail": (script, "0750"), "helper": (script, "0750"),
        "job_submit.lua": ("require 'secrets'", "0640"), "secrets.lua": ("", "0640"), "chosen": ("", "0604"),
        "oci.conf": ('ImageImport=/etc/slurm/import "$1" "$2"', "0644"), "import": (script, "0755"),
        "plugstack.conf": ("include /etc/slurm/spank-*.conf", "0644"),
        **dict.fromkeys(["gres.conf", "nodes-lab.conf", "more.conf", "spank-a.conf", "west.conf", "east.conf"], ("", "0644"))}
    write = {"ansible.builtin.copy": {"content": "{{ lookup('ansible.builtin.template', modes) | from_yaml | to_json }}",
                                      "dest": str(top / "modes.json")}}
    (top / "templates").symlink_to(TOP + "/deploy/ansible/roles/muster/templates")
    play(top, [write], {"muster__files": {name: text for name, (text, _) in files.items()}, "muster_file_modes": {"chosen": "0604"},
                        "modes": "modes.j2"}).ok()
    equal(json.loads((top / "modes.json").read_text()), {name: mode for name, (_, mode) in files.items()}, "the modes")
