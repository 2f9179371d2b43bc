/* exec/agent/runtime/ledger.h: which runs this node has accepted, and which log it follows.
 *
 * Orders say what should run, not whether it has started. So a run enters the ledger after its spool record is written
 * and before anything of it starts, and stays while it is ordered. One that is listed but has no record was lost, and is
 * never started again. If the ledger cannot know (it was lost too, or the log was restored), every ordered run that may
 * have started is listed.
 *
 * There are two copies, so that the loss of a directory loses nothing: SlurmdSpoolDir/ledger and MusterRunDir/ledger.NODE.
 * They are not synced, because a registration after a reboot ends all earlier runs. Main thread only. */
#ifndef EXEC_AGENT_RUNTIME_LEDGER_H
#define EXEC_AGENT_RUNTIME_LEDGER_H

#include "exec/agent/runtime/agent.h"

void ledger_load(const struct agent *a);
/* Writes both copies if a run was added or the generation has changed. */
void ledger_save(const struct agent *a);

/* Of the latest orders that were followed. Earlier ones must be ignored. */
const Mu__LogPosition *ledger_position(void);
/* Moves forward to POS, as reported by ORIGIN. ORIGIN is NULL if that is unknown. */
void ledger_advance(const Mu__LogPosition *origin, uint64_t pos);
/* Continues in another log at TO, or at the same position if TO is NULL. */
void ledger_begin_resync(const Mu__LogPosition *to);
/* From then until the next registration, a held run may belong to the former log. */
bool ledger_is_resyncing(void);
/* Whether the run began before this agent saw the log go back. It may then have ended here long ago. */
bool ledger_predates_restore(const Mu__AttemptOrder *order);
void ledger_registered(const struct agent *a);

/* Whether the node has been given another cluster.pub since its last registration. */
bool ledger_key_was_replaced(const struct agent *a);
/* Call this before a resync to another cluster. The second function then recognizes the one that was left. */
void ledger_leave_cluster(void);
bool ledger_is_former_cluster(ProtobufCBinaryData cluster_id);

/* START_USEC is that of the run's order, or 0. */
void ledger_add(uint32_t job, uint32_t attempt, int64_t start_usec);
bool ledger_has(uint32_t job, uint32_t attempt);
/* Drops the runs that SET does not have, and adds those that may have started without being listed. */
void ledger_follow(const Mu__OrderSet *set);

#endif
