/* log/ctld/runtime/clear_text.c: see clear_text.h. */
#include "log/ctld/runtime/clear_text.h"

#include <strings.h>

#include "proto/config/conf.h"

bool ctl_clear_text_allowed(const struct sch_state *st)
{
	if (!sch_founded(st))
		return false;
	const char *value = mu_conf_MusterAllowClearText(sch_config(st));
	if (strcasecmp(value, "auto") == 0)
		return !sch_cluster(st)->always_encrypted;
	return strcasecmp(value, "yes") == 0;
}
