/* cli/client/door.h: the way to the agents of a job's nodes. By a node's Unix socket where this host has it, where
 * the kernel vouches for the user; else over TCP, encrypted by the job's key (log/net/stream_secure.h). */
#ifndef CLI_DOOR_H
#define CLI_DOOR_H

#include "cli/client/cli.h"
#include "log/net/stream.h"

struct cli_door {
	const char *node, *addr; /* addr NULL: to be asked for */
	uint32_t port;
};

/* A job as a client knows it. Zero-initialise; strings and rows live in the context's arena. */
struct cli_job {
	uint32_t job;
	struct cli_door first; /* its first node: the step manager */
	uint8_t key[STREAM_KEY];
	bool has_key;
	bool is_operator; /* the job is another user's, and the key only a stream_operator_key */
	bool waits_for_answer; /* of a paused agent, without a limit and without asking the controllers */
	Mu__JobRow *row; /* once it was asked for */
};

/* Has this host the socket of NODE's agent? */
bool cli_door_local(struct cli *c, const char *node);
/* Asks the controllers for J: its row (waiting for its start when UNTIL is 2, for its end when it is 1, at
 * most WAIT_MSEC) and its key. 0, or a code with a sentence. */
int cli_job_ask(struct cli *c, struct cli_job *j, uint32_t until, uint32_t wait_msec, struct mu_err *err);
/* Whether CODE only means that no controller can answer now. */
bool cli_controllers_are_away(int code);
/* cli_job_ask for a job that has started. srun and salloc wait out an outage of the controllers, since their
 * failure would end the job. So do cli_job_door and cli_door_find. */
int cli_job_fetch(struct cli *c, struct cli_job *j, struct mu_err *err);
/* Fills J->first, and asks the controllers for key and address where it cannot be reached without. */
int cli_job_door(struct cli *c, struct cli_job *j, struct mu_err *err);
/* Whether J's row shows an allocation with --no-kill, whose next node takes over if the first one fails. */
bool cli_job_can_move(const struct cli_job *j);
/* Asks for J's row. If another node has taken over, changes J->first and returns true. */
bool cli_job_follow(struct cli *c, struct cli_job *j);

enum { CLI_OUTAGE_MSEC = 300000 }; /* how long a command that waits for a job goes on without a controller */
enum { CLI_NODE_BUSY = 1, CLI_NODE_STARTING = 2 };

/* Sends BODY as KIND to DOOR's agent and reads the answer. 0: granted (RET, connection and what came behind
 * the grant are the caller's, who must send on it through RET_READER: stream_send, stream_flush); positive: ask
 * again later, because the job's resources are in use (CLI_NODE_BUSY) or the job or the agent is still starting
 * (CLI_NODE_STARTING); negative: refused or not reached. */
int cli_door_ask(struct cli *c, const struct cli_job *j, const struct cli_door *door, uint8_t kind,
		 struct mu_view body, int *ret_fd, struct stream_reader *ret_reader, Mu__StepGranted **ret,
		 struct mu_err *err);

/* Fills DOOR's address where NODE has no socket here. */
int cli_door_find(struct cli *c, struct cli_door *door, struct mu_err *err);
/* Fills the addresses of all DOORS, also of those that have a socket here, with one query. */
int cli_doors_find(struct cli *c, struct cli_door *doors, size_t door_count, struct mu_err *err);
/* MU_ELIMIT if the limit on open files leaves no room for connections to so many more NODES. */
int cli_doors_check_file_limit(size_t nodes, struct mu_err *err);
/* Does DOOR's agent take connections at this moment? Does not wait for it. */
bool cli_door_answers(struct cli *c, const struct cli_door *door);
/* Asks DOOR's agent what the steps of J use there; BODY is a Mu__UsageAsk. RET lives in C's arena. 0, or a code
 * with a sentence. */
int cli_door_look(struct cli *c, const struct cli_job *j, const struct cli_door *door, struct mu_view body,
		  Mu__UsageReply **ret, struct mu_err *err);

/* 0 if the job of ROW is running or suspended. Otherwise MU_EPENDING or MU_EALREADYDONE, with Slurm's text. */
int cli_job_check_started(const Mu__JobRow *row, struct mu_err *err);
/* Interprets CODE, the result of cli_job_ask for J. True if J no longer runs on NODE, or anywhere if NODE is NULL.
 * That includes a job that was requeued, purged or lost in a restore. False if the controllers gave no answer. */
bool cli_job_is_gone(const struct cli_job *j, int code, const char *node);

#endif
