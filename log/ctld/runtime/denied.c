/* log/ctld/runtime/denied.c: see denied.h. */
#include "log/ctld/runtime/denied.h"

#include "log/os/diag.h"
#include "proto/base/err.h"

/* Only kinds of which evolve checks the author's right itself, before it changes anything. */
static bool is_denied_act(const Mu__Event *event, int code)
{
	switch (event->kind_case) {
	case MU__EVENT__KIND_NODE_UPDATE:
	case MU__EVENT__KIND_NODES_CHANGED:
	case MU__EVENT__KIND_RESERVATION_CHANGED:
		return code == MU_EUSER;
	case MU__EVENT__KIND_ASKED:
	case MU__EVENT__KIND_POWER_EXCLUSIONS:
	case MU__EVENT__KIND_PARTITION_UPDATE:
	case MU__EVENT__KIND_ACCOUNTS_CHANGED:
		return code == MU_EPERM;
	default:
		return false;
	}
}

bool ctl_denied_keep(struct ctl_denied *d, const Mu__Event *event, int code, int64_t now_msec)
{
	if (!is_denied_act(event, code))
		return false;
	unsigned at = event->author->uid % CTL_DENIED_SLOTS;

	if (now_msec - d->slot[at].since_msec >= 60000) {
		d->slot[at].since_msec = now_msec;
		d->slot[at].count = 0;
	}
	if (d->slot[at].count > CTL_DENIED_A_MINUTE)
		return false;
	if (++d->slot[at].count <= CTL_DENIED_A_MINUTE &&
	    mu__event__get_packed_size(event) <= CTL_DENIED_BYTES)
		return true;
	diag_info("Denied requests of uid %u exceed the audit rate or size limit; not recording one of event "
		  "type %u.",
		  event->author->uid, (unsigned)event->kind_case);
	return false;
}
