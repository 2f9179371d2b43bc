/* proto/schema/released_text.h: reads facts out of the sentences of releases 0.1.0 and 0.2.0, whose stored rows
 * have no field for them. No other file may branch on a message or reason; tests/lint/lint.py checks that. Replay below
 * feature version 4 depends on these results, so they never change. Pure. */
#ifndef PROTO_SCHEMA_RELEASED_TEXT_H
#define PROTO_SCHEMA_RELEASED_TEXT_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/schema/rows.pb-c.h"

/* Reply.cause, where a reply has none: the stored answer to a repeated request, and a refused authentication. */
enum mu_cause mu_released_cause(int code, const char *text);

/* NodeRow.reason_kind and NodeRow.reason_own_bytes. */
bool mu_released_reason_is(const Mu__NodeRow *node, Mu__ReasonKind kind);
uint32_t mu_released_reason_own_bytes(const Mu__NodeRow *node);
/* Whether the reason of NODE is the FAULT that its agent reported. */
bool mu_released_reason_is_fault(const Mu__NodeRow *node, const char *fault);

/* Whether REASON, which may be NULL, marks a drain that is only for a move from Slurm, or only for the return. Up to 0.7.0,
 * these stood for NodeRow.manager. */
bool mu_released_reason_is_move(const char *reason);
bool mu_released_reason_is_return(const char *reason);

/* Appends JobRow.failed_node. */
void mu_released_failed_node(const Mu__JobRow *job, struct mu_buf *out);
/* Whether DETAIL, which may be NULL, names the job that preempted another. */
bool mu_released_names_preemptor(const char *detail);
/* Where the host list begins in the DETAIL of ReqNodeNotAvail, or 0. This format is Slurm's, so it is still written. */
size_t mu_released_node_list_offset(const char *detail);

#endif
