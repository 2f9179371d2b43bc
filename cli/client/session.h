/* cli/client/session.h: a connection to the agent of a job's first node that outlasts restarts of that agent.
 *
 * salloc and srun hold an allocation through one, and srun a step on several nodes. A thread reconnects whenever the
 * connection closes, so that works while the command runs a program or waits for a full pipe. The session is over
 * when the agent sends STREAM_OVER, or refuses to resume it because the allocation or step has ended. Either one
 * acknowledges the command's last message, which is sent again on every new connection until then.
 *
 * Call these functions from one thread. */
#ifndef CLI_CLIENT_SESSION_H
#define CLI_CLIENT_SESSION_H

#include "cli/client/door.h"

struct cli_session;

/* Takes over FD and READER, on which the agent has granted a request for JOB. RESUME, of kind KIND, asks for the same
 * on a new connection. The session borrows from C's arena. */
struct cli_session *cli_session_new(const struct cli *c, const struct cli_job *job, uint8_t kind,
				    const ProtobufCMessage *resume, int fd, struct stream_reader reader);
/* Closes the connection. An agent takes that for the death of the command, unless the session is over. */
void cli_session_free(struct cli_session *s);

/* A descriptor that becomes readable when the session is over. */
int cli_session_fd(const struct cli_session *s);
/* If it is over, RET_CAUSE gets an enum mu_end_cause. It may be NULL. */
bool cli_session_is_over(const struct cli_session *s, uint32_t *ret_cause);

/* Sends the last message, and waits for a few seconds. Returns whether it was acknowledged. */
bool cli_session_finish(struct cli_session *s, uint8_t kind, struct mu_view message);
/* ATTEMPT is that of the grant. If it is 0, only the agent can take the result. */
Mu__ResultReported cli_session_result(uint32_t job, uint32_t attempt, int exit_code, int exit_signal,
				      uint32_t cause);
/* Gives RESULT to the controllers. Returns whether they have taken it. */
bool cli_session_report(struct cli *c, Mu__ResultReported *result);
/* Goes on waiting after cli_session_finish, and offers RESULT to the controllers instead. True once they or the agent have
 * it, or the job has ended. False if STOP_FD becomes readable, or after a quarter of an hour. */
bool cli_session_await(struct cli *c, struct cli_session *s, Mu__ResultReported *result, int stop_fd);

#endif
