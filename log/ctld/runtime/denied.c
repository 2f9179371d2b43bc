/* log/ctld/runtime/denied.c: see denied.h. */
#include "log/ctld/runtime/denied.h"

#include "log/os/diag.h"
#include "proto/schema/event_type.h"

bool ctl_denied_keep(struct ctl_denied *d, const Mu__Event *event, int code, int64_t now_msec)
{
	if (code != (int)mu_event_type(event->kind_case).denial)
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
