/* cli/step/srun.h: the two halves of srun: asking for a step, and being its terminal. */
#ifndef CLI_SRUN_H
#define CLI_SRUN_H

#include <sys/resource.h>

#include "cli/submit/allocate.h"

/* The value of --external-launcher for a step of muster ssh-proxy, which outlives its srun. */
#define SRUN_SESSION_LAUNCHER "ssh-proxy"

struct srun;

#define SRUN_NO_GROUP UINT32_MAX

/* The step on one node: its shepherd is at the other end. */
struct srun_conn {
	int fd;
	struct srun *of; /* whose part of the step it is: of the step itself, or of one component */
	bool has_succeeded; /* its node has reported an end without any failure */
	const char *node;
	struct stream_reader reader;
	struct mu_buf to_send;
	size_t sent;
	struct stream_credit in, out; /* in: what we may send; out: what may come */
	int64_t granted_msec, ended_msec; /* when its tasks began and ended; 0: unknown */
	bool over, lost;
	bool node_failed; /* the controllers have given up its node */
	bool start_failed, tasks_started; /* as in StepEnded */
};

/* Where the tasks' standard output, or error, goes. Zeroed: that of all tasks to srun's own. */
struct srun_sink {
	int file; /* 0: none */
	bool one_task, broken;
	uint32_t task;
	int partial; /* the task of an unfinished line, counted from 1 */
};

struct srun {
	struct cli *cli;
	int input; /* the descriptor that the tasks' input is read from */
	struct srun_sink sink[2];
	bool append;
	bool no_kill; /* the step goes on without a node that fails */
	bool is_dispensable; /* the step goes on without this srun, which therefore passes on no signal */
	const struct cli_args *args;
	struct cli_args all_args;   /* ARGS with all of the job's variables, also those that do not size the step */
	const Mu__JobSpec *own_job; /* the request for srun's own allocation; NULL without one */
	struct cli_job job;
	struct srun_conn *conn;
	size_t conns;
	struct cli_session *manager; /* with the step manager of a step on several nodes; NULL: none */
	struct mu_buf environment;
	ProtobufCBinaryData programs; /* --multi-prog: the file's text */
	Mu__StepGranted *granted;
	const char *failed_node; /* on which a part could not be started; NULL: none */
	int signal; /* that gave srun's exit code; 0: it is a task's own */
	Mu__Usage usage; /* of all its nodes */
	/* A step over components of a heterogeneous job: one srun for each, which has no connections to nodes
	 * of its own. Here are those of all; the first component's manager gives the step its number. */
	struct srun *part;
	size_t parts;
	uint32_t group;
	uint32_t last_task; /* of a component: its labels are as wide as this number */
	bool one_job;	    /* the components share an ordinary job, and with it this step manager */
	uint32_t port;	    /* srun_reserve_port */
	bool node_shut_down; /* as in StepRow */
	bool site_failed;   /* see srun_site.h */
	bool was_interrupted; /* by Ctrl-C, which also cancels its own job */
	int64_t granted_msec;
	bool joins; /* sattach: the step is another srun's, and goes on without us */
};

/* Moves input, output and signals until the step has ended. Returns srun's exit code: the highest of the
 * tasks', 128 + signal for a task that a signal ended. */
int srun_stream(struct srun *s);

/* Raises the soft limit of open files to the hard one, since each node of a step takes a connection. Returns the
 * old limit. Call it after srun_fill_ask, which records the limit that the tasks get. */
struct rlimit srun_raise_file_limit(void);

/* Makes the connection on which S's step was granted as parts the session with its manager. */
void srun_keep_manager(struct srun *s, int fd, struct stream_reader reader);
/* Closes all of S's connections. */
void srun_hang_up(struct srun *s);

/* Puts SPEC's input and outputs into ASK, whose tasks and folder are known. MU_EIO where it is plain already
 * that a file cannot be opened. */
int srun_files_ask(struct srun *s, Mu__StepAsk *ask, const Mu__JobSpec *spec, struct mu_err *err);
/* Opens the files that S's grant names, for the rest of the process's life. 0 or MU_EIO. */
int srun_files_open(struct srun *s, struct mu_err *err);

/* Whether this process runs in JOB, or in another component of the same heterogeneous job. */
bool srun_runs_in_job(uint32_t job);

/* Binds a TCP port on this host for the rest of the process's life, and returns it; 0: there is none. Tools take
 * SLURM_SRUN_COMM_PORT for a number that no other step of this host has. Nothing listens on it. */
uint32_t srun_reserve_port(void);

/* ---- between srun.c and srun_het.c ---- */
int srun_fill_ask(struct srun *s, Mu__StepAsk *ask, const Mu__JobSpec *spec, int argc, char **argv,
		  struct mu_err *err);
int srun_send_ask(struct srun *s, const Mu__StepAsk *ask, const struct cli_door *door, int *ret_fd,
		  struct stream_reader *ret_reader, Mu__StepGranted **ret, struct mu_err *err);
/* As srun_send_ask to the job's first node, but waits while that node has yet to start a job that the controllers
 * report as running. */
int srun_ask_first_node(struct srun *s, const Mu__StepAsk *ask, int *ret_fd, struct stream_reader *ret_reader,
			Mu__StepGranted **ret, struct mu_err *err);
/* If the cluster has a Prolog, waits until PART's node has finished it. Call it for all parts but the first before
 * starting any, so that no task runs while srun does not read its output or forward signals. */
int srun_await_part(struct srun *s, struct srun *into, const Mu__StepAsk *step,
		    Mu__StepPart *part, Mu__StepWhole *whole,
		    struct mu_err *err);
/* Starts PART of the step WHOLE, node NODE_INDEX of it, as S's; the connection is one of INTO's. */
int srun_start_part(struct srun *s, struct srun *into, const Mu__StepAsk *ask, Mu__StepPart *part,
		    const Mu__StepWhole *whole, uint32_t node_index, struct mu_err *err);
/* If the job has --no-kill and spare nodes, excludes from ASK the granted nodes that do not answer. Returns true if
 * there were any. */
bool srun_exclude_silent(struct srun *s, Mu__StepAsk *ask);
/* After the step: if its tasks could not start on some nodes but did on as many others, blames one of the former. */
void srun_report_failed_start(struct srun *s);
/* Waits a little longer each time that a step is refused as busy, and tells so once; false: it must not wait.
 */
struct srun_patience {
	unsigned msec;
	uint64_t waited_msec;
	bool told;
};
bool srun_wait(struct srun *s, const Mu__StepAsk *ask, struct srun_patience *p);
/* Prolog, the step that START starts, its streams, epilog. Gives srun's exit code. */
int srun_run(struct srun *s, int (*start)(void *arg, struct mu_err *err), void *arg);
/* Reads what is said of GROUP's step (SRUN_NO_GROUP: of a component's in an ordinary job):
 * the environment's words for it, then ARGS's own. */
int srun_read_group(struct cli *c, const struct cli_args *args, uint32_t group, struct cli_args *ret_all,
		    struct cli_args *ret_args,
		    Mu__JobSpec *ret_spec, struct mu_err *err);

/* True where the step is to run in other components than the first, or in several: then it has run, and
 * *RET_EXIT is srun's exit code. S->job is the job that srun belongs to; 0: none, then an allocation is made
 * where ARGS has more than one component. */
bool srun_het(struct srun *s, struct cli_args *args, int argc, char **argv, int *ret_exit);

int cli_srun(struct cli *c, int argc, char **argv);

#endif
