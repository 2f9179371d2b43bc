/* cli/tunnel/session.h: the environment of an SSH session in a job.
 *
 * sshd can pass on only a limited number of variables, and none with several lines, such as a shell function. So it starts
 * each session through session_run, which reads them from a file. */
#ifndef CLI_TUNNEL_SESSION_H
#define CLI_TUNNEL_SESSION_H

#include "cli/client/cli.h"

/* The command of the subsystem sftp. */
#define SESSION_SFTP "internal-sftp"

/* On the caller's host: appends to the keys of ssh_keys_collect a NUL byte and the job's values of the variables that a
 * step overwrites, each ended by a NUL byte. The process must have the job's environment. */
void session_add_job_variables(struct mu_buf *setup);

/* In the step: sets the variables that FD lists in the form of /proc/PID/environ, and closes it. */
void session_read_step_variables(int fd, struct mu_arena *arena);

/* In the step: appends the variables of a session to OUT, each ended by a NUL byte. They are this process's, with the
 * JOB_VARIABLES of session_add_job_variables. */
void session_list_variables(struct mu_view job_variables, struct mu_buf *out);

/* Under sshd: executes what the client has asked for, with the variables in the file PATH. Returns 1 after printing an error. */
int session_run(struct cli *c, const char *path);

#endif
