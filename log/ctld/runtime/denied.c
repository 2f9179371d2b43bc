/* log/ctld/runtime/denied.c: see denied.h. */
#include "log/ctld/runtime/denied.h"

#include "log/ctld/runtime/quota.h"
#include "log/os/diag.h"
#include "proto/schema/event_type.h"

enum { EVENT_BYTES_MAX = 32 * 1024 };

bool ctl_denied_keep(const Mu__Event *event, int code, int64_t now_msec)
{
	if (code != (int)mu_event_type(event->kind_case).denial)
		return false;
	uint64_t owner = ctl_quota_owner(event->author->uid, false);

	if (ctl_quota_wait_msec(CTL_QUOTA_DENIALS, owner, now_msec)) {
		(void)ctl_quota_refuse(CTL_QUOTA_DENIALS, owner, now_msec, NULL);
		return false;
	}
	ctl_quota_spend(CTL_QUOTA_DENIALS, owner, 1, now_msec);
	if (mu__event__get_packed_size(event) <= EVENT_BYTES_MAX)
		return true;
	diag_info("A denied request of uid %u, of event type %u, is too large for the audit trail.", event->author->uid,
		  (unsigned)event->kind_case);
	return false;
}
