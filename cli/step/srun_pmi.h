/* cli/step/srun_pmi.h: srun as the hub of a step's PMI and PMIx traffic. It completes fences, passes requests
 * for a task's values to that task's node, and keeps the step's published names. Nodes are numbered from 0.
 * Does no I/O.
 *
 * No request is left waiting for a node that has ended: it gets a failed reply. A fence of all tasks has no
 * such reply, so the functions below return an error for it, and the caller must kill the step. */
#ifndef CLI_SRUN_PMI_H
#define CLI_SRUN_PMI_H

#include <stddef.h>

#include "log/net/stream.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"

struct srun_pmi;

/* NAMES, one for each node, are borrowed. */
struct srun_pmi *srun_pmi_new(const char *const *names, size_t count);
void srun_pmi_free(struct srun_pmi *hub);

/* Takes a STREAM_PMI or STREAM_STARTED frame from NODE. 0, MU_ELIMIT, MU_EPROTO or MU_ECONNECT. After an
 * error the hub ignores all input. */
int srun_pmi_take(struct srun_pmi *hub, size_t node, const struct stream_frame *frame, struct mu_err *err);

/* NODE's part of the step has ended or was lost. 0, or MU_ECONNECT if tasks wait for it in a fence. */
int srun_pmi_node_ended(struct srun_pmi *hub, size_t node, struct mu_err *err);

/* Appends the next few whole frames for NODE, if any, to OUT. Call it whenever OUT has been sent: the result
 * of a fence is held once, not once for each node. */
void srun_pmi_next(struct srun_pmi *hub, size_t node, struct mu_buf *out);

#endif
