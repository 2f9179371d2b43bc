/* exec/stepd/exec_failure.h: tells the user why a task's program did not start. */
#ifndef EXEC_STEPD_EXEC_FAILURE_H
#define EXEC_STEPD_EXEC_FAILURE_H

/* Writes to standard error. ERROR is the errno of execve. It reads PROGRAM, so call it as the job's user. */
void exec_failure_report(const char *program, int error);

#endif
