/* log/ctld/storage/repair.h: finishes the repair that open.h began, decides when damage found later is repaired, and
 * tells the other controllers how complete this one's data is. Core thread only. */
#ifndef LOG_CTLD_STORAGE_REPAIR_H
#define LOG_CTLD_STORAGE_REPAIR_H

#include "log/ctld/runtime/ctld.h"

void ctl_repair_housekeeping(struct ctl *c);
/* Takes a CTL_PEER_STORAGE message: u8 repairing, u8 percent of the history, be64 position, chain hash there. */
void ctl_repair_from_peer(struct ctl *c, uint64_t from, struct mu_view bytes);
/* Adds what is known about the storage of PEER (NULL: this controller) to STATE. */
void ctl_repair_describe(struct ctl *c, const struct ctl_peer *peer, Mu__ControllerState *state);
/* 0, or MU_EINVAL if the remaining controllers still need the data or the vote of MEMBER. */
int ctl_repair_check_removal(struct ctl *c, const struct log_member *member, struct mu_err *err);

#endif
