"""Runs inside the guest: SSH logins to a node with systemd-logind. Each harm is also shown to happen without its remedy."""
import os
import re
import sys

from harness import TOP, check, equal, wait_until
from systemd_site import CONF, HOME, attempt, install, read, run_stages, saved, sh, wait_for_output, write

DROP_IN = "/etc/systemd/logind.conf.d/99-test.conf"
# Two drivers that anyone can open stand in for GPUs.
LIST_GPUS = "#!/bin/sh\nfor n in 0 1; do (: </dev/gpu$n) 2>/dev/null && printf $n; done; true\n"
ESCAPE = "systemd-run --user --quiet --wait sh -c 'gpus >escaped'; cat escaped; rm -f escaped"
JOB = "echo data >/dev/shm/training; ipcmk -M 4096; gpus >job.gpus; read line <gate"


def ssh(command):
    return attempt('ssh -o BatchMode=yes -o StrictHostKeyChecking=no -o LogLevel=ERROR 127.0.0.1 "%s"' % command, "alice")


def is_logged_out():
    """loginctl fails if a user leaves while it makes the list."""
    users = attempt("loginctl list-users")
    return users.returncode == 0 and "alice" not in users.stdout


def wait_for_logout():
    wait_until("the end of the user's sessions", 30, is_logged_out, 2)


def log_in_and_out():
    login = ssh("printenv XDG_SESSION_ID")
    check(login.stdout.strip(), "the login has no logind session: %s", login.stderr)
    wait_for_logout()


def shared_memory():
    return os.path.exists("/dev/shm/training"), "alice" in sh("ipcs -m")


def doctor():
    return attempt("muster doctor").stdout


def documented(pattern):
    lines = re.findall(r"^ {7}(%s.*)" % pattern, read(TOP + "/deploy/docs/nodes.md"), re.M)
    check(lines, "the manual has no line like %s", pattern)
    return "\n".join(lines) + "\n"


def start_logind():
    """Before the installation, which must make it read the package's setting."""
    sh("pam-auth-update --package --enable systemd && systemctl start systemd-logind systemd-user-sessions")


def start_job():
    write("/usr/bin/gpus", LIST_GPUS)
    write("/etc/slurm/slurm.conf", CONF.replace("CPUs=2", "CPUs=2 Gres=gpu:2") + "GresTypes=gpu\nPrologFlags=Contain\nGetEnvTimeout=120\n")
    write("/etc/slurm/gres.conf", "Name=gpu File=/dev/gpu[0-1]\n")
    write("/etc/slurm/cgroup.conf", "ConstrainDevices=yes\n")
    write("/root/sshd_config", "ListenAddress 127.0.0.1\nUsePAM yes\nHostKey /root/host-key\n")
    sh("chmod 755 /usr/bin/gpus && mknod -m 666 /dev/gpu0 c 10 200 && mknod -m 666 /dev/gpu1 c 10 229")
    sh("ssh-keygen -q -t ed25519 -N '' -f /root/host-key && mkdir -p /run/sshd && /usr/sbin/sshd -f /root/sshd_config")
    sh("systemctl start slurmctld slurmd")
    sh("mkdir .ssh && ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 && cp .ssh/id_ed25519.pub .ssh/authorized_keys", "alice")
    saved["job"] = sh("mkfifo gate && sbatch --parsable --gres=gpu:1 --wrap '%s'" % JOB, "alice")
    equal(wait_until("the job", 20, lambda: read(HOME + "/job.gpus"), 1), "0", "the job's GPUs")


def logout_keeps_shared_memory():
    log_in_and_out()
    equal(shared_memory(), (True, True), "the job's POSIX and System V memory")
    check("RemoveIPC" not in doctor(), "doctor warns of RemoveIPC")


def profile_stays_in_job():
    write(HOME + "/.profile", "export SEEN=$(gpus)\n")
    sh("sbatch --wait --export=NONE --gres=gpu:1 -o profile.out --wrap 'echo $SEEN $XDG_RUNTIME_DIR'", "alice")
    equal(read(HOME + "/profile.out"), "1", "the GPUs and the session's directory in the login environment")


def logout_harms_without_setting():
    os.makedirs(os.path.dirname(DROP_IN), exist_ok=True)
    write(DROP_IN, "[Login]\nRemoveIPC=yes\n")
    sh("systemctl restart systemd-logind")
    check("RemoveIPC=yes" in doctor(), "doctor does not warn of RemoveIPC")
    log_in_and_out()
    equal(shared_memory(), (False, False), "the job's POSIX and System V memory")
    sh("rm %s && systemctl restart systemd-logind" % DROP_IN)


def login_escapes_with_user_manager():
    write("/etc/pam.d/sshd", read("/etc/pam.d/sshd") + "\n" + documented(r"\w+ required pam_slurm_adopt"))
    equal(ssh("gpus; echo; " + ESCAPE).stdout.split(), ["0", "01"], "the GPUs of the login and of its service")
    check("user@.service is not masked" in doctor(), "doctor does not warn of the service manager")


def login_stays_in_job():
    sh(documented("systemctl "))
    sh("loginctl enable-linger alice")
    equal(ssh("gpus; systemd-run --user --scope gpus; " + ESCAPE).stdout, "0", "the GPUs of the login, a scope and a service")
    check("SSH logins join the user's job" in doctor(), "doctor says:\n%s", doctor())
    sh("loginctl disable-linger alice")
    wait_for_logout()
    sh("timeout 60 sh -c 'echo >gate'", "alice")
    wait_for_output("sacct -nPX -o State -j " + saved["job"], "COMPLETED")
    equal(ssh("echo admitted").stdout, "", "a login without a job")


if __name__ == "__main__":
    run_stages(start_logind, install, start_job, logout_keeps_shared_memory, profile_stays_in_job, logout_harms_without_setting,
               login_escapes_with_user_manager, login_stays_in_job)
    sys.exit("failed: " + ", ".join(saved["failed"]) if saved["failed"] else 0)
