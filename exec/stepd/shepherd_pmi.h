/* exec/stepd/shepherd_pmi.h: interface of shepherd_pmi.c. */
#ifndef EXEC_STEPD_SHEPHERD_PMI_H
#define EXEC_STEPD_SHEPHERD_PMI_H

#include "exec/stepd/shepherd_step.h"

enum { SHEP_PMI_ENV = 40, SHEP_PMI_CONTAINER_FD = 3 /* runtimes pass descriptors from 3 upwards */ };
int shep_pmi_open(struct shep_step *s, struct mu_err *err); /* before the tasks are started */
/* In a task's child: its variables into ENV, which has room for SHEP_PMI_ENV; how many. */
size_t shep_pmi_env(struct shep_step *s, const struct shep_task *t, char **env);
/* The "NAME=VALUE" of exec/common/pmi_socket.h, or NULL. INHERITED: the task would get that of another step. */
char *shep_pmi_socket_variable(const struct shep_step *s, bool inherited);
int shep_pmi_listener(const struct shep_step *s); /* to be watched; -1: none */
void shep_pmi_accept(struct shep_step *s);
bool shep_pmi_is_used(const struct shep_step *s); /* A task is connected, or waits for srun. */
void shep_pmi_task_ended(struct shep_step *s);
int shep_pmi_task_fd(const struct shep_task *t); /* the task's end, in its child; -1: none */
void shep_pmi_started(struct shep_task *t);	 /* the task has its end */
int shep_pmi_fd(const struct shep_task *t);	 /* to be watched; -1: none */
bool shep_pmi_has_output(const struct shep_task *t);
void shep_pmi_serve(struct shep_step *s, struct shep_task *t);
void shep_pmi_frame(struct shep_step *s, const struct stream_frame *f); /* from srun */
size_t shep_pmi_buffered_bytes(const struct shep_step *s);
void shep_pmi_close(struct shep_step *s); /* may be repeated */

#endif
