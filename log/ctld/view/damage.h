/* log/ctld/view/damage.h: what a running controller does about data that is damaged or incomplete. */
#ifndef LOG_CTLD_VIEW_DAMAGE_H
#define LOG_CTLD_VIEW_DAMAGE_H

#include "log/ctld/runtime/ctld.h"

enum { CTL_DAMAGED_VIEW = 1, CTL_DAMAGED_LOG = 2 };

/* Keeps the command line for restarts. Call before changing the user. */
void ctl_damage_init(char **argv);
/* Notes that PARTS (may be none) are damaged, and restarts the controller, which repairs them as it starts. After a
 * change of user or directory it only exits, and relies on its service manager. Any thread. */
_Noreturn void ctl_damage_restart(struct ctl *c, unsigned parts, const char *why);
/* Ends the controller after a failed write to the view. Any thread. */
_Noreturn void ctl_damage_write_failed(struct ctl *c, const struct mu_err *err);

/* Restarts to rebuild everything, because its history is not the cluster's. ARG is the controller. Core thread. */
void ctl_damage_diverged(void *arg);
/* The same if this controller has another history at POS than the cluster's CHAIN. */
void ctl_damage_check_chain(struct ctl *c, uint64_t pos, const struct mu_hash *chain);

/* 0, or MU_ENOTREADY while history is being copied. Any thread. */
int ctl_history_check(struct ctl *c, struct mu_err *err);
/* Whether the answer to REQUEST depends on complete history. */
bool ctl_history_is_needed(const Mu__Request *request);
/* Refuses REQ after a failed read, so that the client asks another controller if that can help. Any thread. */
void ctl_damage_refuse(struct ctl *c, struct ctl_req *req, int code, const char *text);

/* Whether PEER is up, and has complete and undamaged data as far as it knows. Core thread. */
bool ctl_peer_is_whole(const struct ctl *c, const struct ctl_peer *peer);

#endif
