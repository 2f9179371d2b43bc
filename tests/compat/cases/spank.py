"""SPANK: what tests/spank/trace.c records in each context, and what happens when each of its callbacks fails.

Each cluster compiles the plugin against its own header. With another seed, it is compiled once, against Debian's."""
import base64
import pathlib
import subprocess
import tempfile

SEED = 0
TOP = pathlib.Path(__file__).resolve().parents[3]
COMPILE = ["cc", "-shared", "-fPIC", str(TOP / "tests/spank/trace.c")]
HEAD = r"""
nodes 2
muster-conf MusterSpank=yes
conf PrologFlags=Alloc
conf SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,bf_interval=1
conf Prolog=/tmp/cluster/program
conf Epilog=/tmp/cluster/program
conf TaskProlog=/tmp/cluster/task-prolog
conf JobSubmitPlugins=lua
file job_submit.lua
  function slurm_job_submit(job)
    if job.name == "show" then slurm.log_user("%s %s", job.spank_job_env_size, job.spank_job_env[0]) end
    return 0
  end
  function slurm_job_modify() return 0 end
file program
  #!/bin/sh
  echo job_script/$SLURMD_NODENAME $SLURM_SCRIPT_CONTEXT $SPANK_TRACE_init_post_opt >>/tmp/work/trace
file task-prolog
  #!/bin/sh
  echo "export TRACE_SEEN_BY_TASK_PROLOG=$TRACE_task_init"
shell AWAIT_N2='until grep -q n2.prolog_slurmd trace; do sleep 0.05; done'
shell stack() { echo "$*" >plugstack.conf; chmod 644 plugstack.conf; mv plugstack.conf /tmp/cluster; }
shell plug() { : >trace; chmod 666 trace; stack ${KIND:-required} /tmp/cluster/trace.so log=/tmp/work/trace "$@"; }
shell settle() { wait_for prints '' squeue -h -t RUNNING,COMPLETING; }
shell batch() { as alice sbatch -Q --no-requeue -o out "$@" && wait_for grep -q epilog trace && settle; }
shell traced() { settle; LC_ALL=C sort -s -k1,1 trace; : >trace; }
shell called() { traced | awk '{ printf "%s %s", $1 == role ? "" : "\n" $1 ":", $2; role = $1 } END { print "" }'; }
shell options() { traced | sed -n 's/ uid.* options=/ /p'; }
shell outcome() { "$@" >said 2>&1 && echo succeeded || echo failed; grep -hs '^ran' said out; }
shell drained() { sinfo -h -R -o %E | sort -u; scancel -u alice; scontrol update nodename=n[1-2] state=resume 2>/dev/null; :; }
mask slurmstepd-n\d => slurmstepd
"""
CASES = r"""
== setup
build_plugin; plug items calls; scontrol reconfigure 2>/dev/null; wait_for prints '[2-9]' grep -c ^slurmd trace;
  srun -Q -N2 true; settle; grep ^slurmd trace | sort -u

== srun-items
plug items; as alice srun -Q -N2 -n2 -c2 sh -c 'exit 3' 2>/dev/null
traced >all; grep -v '^local local_user_init' all
grep '^local local_user_init' all

== sbatch-items
plug items; batch -a 5 -N2 -n8 --wrap "$AWAIT_N2; srun -n1 -N1 --mem=50 true"; traced | grep -v '^local'

== salloc
plug getopt; as alice salloc -Q -N2 --trace-value=a srun true; traced

== calls
plug calls getopt; TRACE_UNWANTED=1 as alice srun -Q -w n1 --trace-flag --trace-value='a b' env | grep ^TRACE | sort; traced
batch -w n1 --trace-value=a --wrap env; grep '^TRACE\|^SLURM_SPANK' out | sort; traced | grep -v ^remote

== options
plug; srun -Q --trace-flag --trace-value=a --trace-v b --trace-maybe --trace-table=1 true; options
printf '#!/bin/sh\n#SBATCH --trace-value=script --trace-flag\n' >job; batch --trace-value=line --trace-maybe job; options
SLURM_SPANK__SLURM_SPANK_OPTION_trace_trace_value=variable srun -Q true; options
_SLURM_SPANK_OPTION_trace_trace_value=variable srun -Q true; options
batch --trace-value=a --trace-maybe=m --wrap 'srun --export=NONE --trace-value=b /bin/true'; options
srun --trace-value=bad true
sbatch --trace-value=bad job
sbatch --trace-table 1 job
sbatch -H -J show --trace-value=a --wrap true
srun --help | sed -n '/provided by plugins/,/^$/p' | tr -d [] | xargs

== heterogeneous
plug; srun -Q -w n1 --trace-value=a --trace-flag true : -w n2 --trace-value=b true; options | cut -d' ' -f2- | sort
plug getopt; batch -w n1 --trace-value=a : -w n2 --trace-flag --wrap "$AWAIT_N2"; traced | grep 'job_prolog\|task_init '

== messages
plug say; srun -w n1 true 2>&1 | grep ' in ' | sort
plug say; batch --wrap true; sort out

== tolerated
KIND=optional plug fail=remote.task_init; srun -Q echo ran
plug positive=remote.task_init; srun -Q echo ran
"""
REMOTE = ["remote." + name for name in "init init_post_opt user_init task_init_privileged task_post_fork task_init task_exit exit".split()]
SCRIPTS = ["job_script.job_prolog", "job_script.job_epilog"]
OWN = ["init", "init_post_opt", "exit"]
COMMANDS = {
    "srun": ("as alice srun -N2 echo ran", ["local." + name for name in OWN + ["local_user_init"]] + REMOTE + SCRIPTS[1:]),
    "salloc": ("as alice salloc -w n1 srun echo ran", ["allocator." + name for name in OWN] + REMOTE),
    "sbatch": ("batch -w n1 --wrap 'echo ran'", ["allocator." + name for name in OWN] + REMOTE + SCRIPTS),
}


def failure_cases():
    for name, (command, callbacks) in COMMANDS.items():
        for callback in callbacks:
            # The task's first callback races with the failure in its parent.
            hide = " | grep -v ': task_init_privileged$'" if callback == "remote.task_post_fork" else ""
            yield f"\n== {name}-fails-{callback.replace('.', '-')}\nplug fail={callback}; outcome {command}; called{hide}\ndrained\n"


def build_directives(seed):
    if seed == SEED:
        return f"shell build_plugin() {{ {' '.join(COMPILE)} -idirafter {TOP}/log/spank -o /tmp/cluster/trace.so; }}\n"
    import slurm_root
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "slurm").symlink_to(slurm_root.find() / "usr/include/slurm")
        subprocess.run([*COMPILE, "-I", folder, "-o", folder + "/trace.so"], check=True)
        text = base64.b64encode(pathlib.Path(folder, "trace.so").read_bytes()).decode()
    return f"file trace.txt\n  {text}\nshell build_plugin() {{ base64 -d /tmp/cluster/trace.txt >/tmp/cluster/trace.so; }}\n"


def generate(seed):
    return HEAD + build_directives(seed) + CASES + "".join(failure_cases())
