/* sched/boot_status.h: whether an agent is the one that serves its node. See sched/apply/boots.h. */
#ifndef SCHED_BOOT_STATUS_H
#define SCHED_BOOT_STATUS_H

#include "sched/sched.h"

enum sch_boot_status {
	SCH_BOOT_CURRENT,  /* the registered agent, or a later one of the same boot */
	SCH_BOOT_NEW,	   /* an unknown boot: the node has rebooted, or this is another host */
	SCH_BOOT_REPLACED, /* another agent has the node; this one must end its jobs, and then register */
	SCH_BOOT_REFUSED,  /* the same, but the conflict is recorded, and a registration would be refused */
};

/* Judges the agent of NODE, which must exist, with this boot ID and start time. START_USEC is 0 if unknown. */
enum sch_boot_status sch_boot_status(const struct sch_state *st, const char *node,
				     ProtobufCBinaryData boot_id, int64_t start_usec, int64_t now_usec);

/* Whether the registered agent of NODE, which must exist, has been heard within the last few heartbeats. */
bool sch_node_is_heard(const struct sch_state *st, const char *node, int64_t now_usec);

/* Whether an agent at address FROM must wait before it takes over NODE, which must exist. The registered host may only be
 * cut off, and needs time to freeze its runs. */
bool sch_node_awaits_freeze(const struct sch_state *st, const char *node, const char *from, int64_t now_usec);

/* Whether MusterNodeEnrollment=stateless is in force. */
bool sch_nodes_are_stateless(const struct sch_state *st);

/* Whether that setting lets an agent at address FROM, which may be NULL, replace the key of the node NAME. */
bool sch_node_may_be_replaced(const struct sch_state *st, const char *name, const char *from,
			      int64_t now_usec);

/* Names the registered host of ROW and the OTHER one. */
char *sch_boot_conflict_text(const Mu__NodeRow *row, const Mu__NodeBoot *other, struct mu_arena *arena);

#endif
