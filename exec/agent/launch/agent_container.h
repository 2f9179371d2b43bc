/* exec/agent/launch/agent_container.h: interface of agent_container.c. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_CONTAINER_H
#define EXEC_AGENT_LAUNCH_AGENT_CONTAINER_H

#include "exec/agent/runtime/agent.h"

/* Reads oci.conf for the next agent_container_order, which reports any error in it. 0 or MU_EBUSY. */
int agent_container_read_conf(const struct agent *a, struct mu_err *err);
/* Puts the container of BUNDLE, relative to WORK_DIR, into O, whose devices are known; nothing where BUNDLE is NULL
 * or empty. With an IMAGE, BUNDLE is its name. 0, or MU_EINVAL with what is wrong with oci.conf. */
int agent_container_order(const struct agent *a, const struct agent_attempt *t, Mu__StepOrder *o,
			  const char *bundle, Mu__ImageAsk *image, ProtobufCBinaryData work_dir,
			  struct mu_arena *arena, struct mu_err *err);
bool agent_images_remove(struct agent *a, struct agent_attempt *t); /* true: it goes on, T waits for it */
/* The shepherd of S was killed: what its containers left is taken away, T waits for it. */
void agent_container_clear(struct agent *a, struct agent_attempt *t, const struct agent_step *s);

#endif
