/* log/ctld/watch/history_servers.c: see history_servers.h. */
#include "log/ctld/watch/history_servers.h"

#include <stdatomic.h>

#include "log/ctld/runtime/post.h"
#include "proto/schema/version.h"

static _Atomic int64_t old_until_msec;

void ctl_history_servers_note(const Mu__LogAsk *ask)
{
	if (ask->has_supported_level && ask->supported_level < MU_LEVEL)
		atomic_store(&old_until_msec, ctl_mono_msec() + CTL_HISTORY_SERVER_MSEC);
}

bool ctl_history_servers_include_old(void)
{
	return ctl_mono_msec() < atomic_load(&old_until_msec);
}
