"""Shell completion, in an interactive bash on a terminal."""
import os
import re
import shlex
import signal

from harness import USER, check, equal, local, test
from terminal import Terminal
from test_refusals import make_site

PROMPT = "ready> "
# Ctrl-T prints the line and empties it. Ctrl-N inserts all completions.
BASHRC = r"""PS1='%s'
unset HISTFILE
source <(muster completion bash)
bind -x '"\C-t": printf "\n<<%%s>>\n" "$READLINE_LINE"; READLINE_LINE='
bind '"\C-n": insert-completions'
""" % PROMPT


class Shell(Terminal):
    def __init__(self, c, *prefix):
        super().__init__(c, *prefix, "bash", "--rcfile", c.script(BASHRC, "bashrc"), "-i", env={"TERM": "dumb", "INPUTRC": "/dev/null"})
        c.test.before_down.append(self.process.kill)
        self.read_until(PROMPT)

    def line_after(self, keys):
        self.type(keys + "\x14")
        self.read_until("\n<<")
        line = self.read_until(">>\r\n")
        self.read_until(PROMPT)
        return line

    def offers(self, line):
        """All completions of the last word, or of its part behind = or :."""
        start = re.match(r".*[ =:]", line).end()
        return sorted(shlex.split(self.line_after(line + "\x0e")[start:]))


@test(sizes="ci full")
def test_bash_completion(t):
    c = make_site(t)
    odd = "my $(touch planted) `touch planted` 'job';*"
    job, second = (c.sbatch("--hold", "-J", name, "--wrap", "true", user=USER) for name in (odd, "line\nbreak\033[2J"))
    foreign = c.sbatch("--hold", "-J", "foreign", "--wrap", "true")
    jobs = [str(job), str(second)]
    c.script("", "train.sh")
    c.run("muster", "completion", "zsh").refused("muster completion bash")
    shell = Shell(c, "env", "--block-signal=ALRM")  # Otherwise a completion gives up when the host stalls for 2 s.
    offers = [
        ("sbatch -p ", "debug short theirs wide"),
        ("salloc --account=", "speech vision"),
        ("sacct -A ", "other root speech vision"),
        ("srun --qos ", "high normal single"),
        ("srun -w ", "n1 n2"),
        ("sinfo --nodes=", "n1 n2"),
        ("sbatch --reservation ", "closed course"),
        ("sbatch -L ", "ansys matlab"),
        ("sbatch --open-mode=", "append truncate"),
        ("sbatch --gpus-per-", "--gpus-per-node= --gpus-per-socket= --gpus-per-task="),
        ("muster controller confirm ", "clock outage removals"),
        ("muster node ", "enroll list remove"),
        ("muster forward 1 80 --", "--allow --help --node"),
        ("muster events --node ", "n1 n2"),
        ("muster ssh-proxy dev -A ", "speech vision"),
        ("muster gpus -A ", "speech vision"),
        ("scontrol show node ", "n1 n2"),
        ("scontrol update NodeName=", "n1 n2"),
        ("sacctmgr modify qos ", "high normal single vip"),
    ]
    for line in ("scancel ", "muster why ", "muster logs -f ", "scontrol hold ", "scontrol show job ", "squeue -hj ", "seff ",
                 "muster scancel ", "srun --jobid="):
        offers.append((line, " ".join(jobs)))
    equal([(line, seen) for line, words in offers if (seen := shell.offers(line)) != words.split()], [], "the offers that differ")
    completed = [
        ("sbatch --parti\tsh\t", "sbatch --partition=short "),
        ("squeue -p debug,w\t", "squeue -p debug,wide "),
        ("sbatch -pw\t", "sbatch -pwide "),
        ("sbatch --gres=gpu:t\t", "sbatch --gres=gpu:test "),
        ("srun -G t\t", "srun -G test:"),
        ("sbatch -C 'fast&b\t", "sbatch -C 'fast&big' "),
        ("squeue -t PEN\t", "squeue -t PENDING "),
        ("sbatch -N 2 tra\t", "sbatch -N 2 train.sh "),
        ("sbatch --output=tra\t", "sbatch --output=train.sh "),
        ("scancel tra\t", "scancel tra"),
        ("srun cat --parti\t", "srun cat --parti"),
        ("muster wh\ty\t--what\t", "muster why --what-would-help "),
        ("muster verify tra\t", "muster verify train.sh "),
        ("scontrol sho\tpart\tw\t", "scontrol show partitions wide "),
        ("sacctmgr sho\tasso\t", "sacctmgr show associations "),
        ("true; sinfo -p w\t", "true; sinfo -p wide "),
        ("scancel -n li\t", "scancel -n li"),
        ("scancel -n for\t", "scancel -n for"),
        ('scancel -n "my\t', 'scancel -n "my'),
    ]
    equal([(keys, seen) for keys, line in completed if (seen := shell.line_after(keys)) != line], [], "the lines that differ")
    for keys in ("scancel -n m\t", "scancel -n my\\ \\$\t", "muster forward m\t", "muster logs m\t"):
        line = shell.line_after(keys)
        equal(c.run("bash", "-c", 'last() { printf %s "${@: -1}"; }; last ' + line).ok().out, odd, "the name in " + line)
    shell.line_after("scancel -n $(touch planted)\t")
    check(not os.path.exists(os.path.join(c.home, "planted")), "completion has run a command")

    # Each option in a command's usage is offered.
    for verb in c.muster_verbs():
        usage = " ".join(re.findall(r"^  muster .*(?:\n {6}\S.*)*", c.run("muster", verb, "--help").out.split("Examples:")[0], re.M))
        offered = c.run("env", "--block-signal=ALRM", "muster", "completion", "line", "muster %s --" % verb, "--").ok().out.split()
        equal(set(re.findall(r"--[a-z-]+", usage)) - set(offered), set(), "the options of %s that are not offered" % verb)

    shell.type("exit\n")
    shell.finish()
    shell = Shell(c)
    controller = local.child_of(c.c, "c1")
    os.kill(controller, signal.SIGSTOP)
    try:
        equal(shell.line_after("sbatch -p sh\t --hol\t"), "sbatch -p sh --hold ", "the line while the controller is stopped")
        c.run("muster", "completion", "line", "scancel ", "", env={"SLURM_CONF": c.script(
            c.read("../muster.conf") + "MessageTimeout=600\n", "patient.conf")}).refused()
    finally:
        os.kill(controller, signal.SIGCONT)
    shell.type("exit\n")
    shell.finish()
    c.run("scancel", job, second, foreign).ok()
