/* proto/config/conf_repair.c: see conf_repair.h. */
#include "proto/config/conf_repair.h"

#include <string.h>

#include "proto/config/repair_settings.h"

int conf__check_repair(struct conf *c)
{
	struct mu_repair_settings settings = mu_repair_settings(c->config);

	if (settings.test && *settings.test != '/')
		return conf__fail(c, MU_EINVAL,
				  "MusterNodeTest=%s: give the absolute path of a script on the nodes",
				  settings.test);
	if (settings.test && strchr(settings.test, '=')) /* env(1) would run nothing, and succeed. */
		return conf__fail(c, MU_EINVAL, "MusterNodeTest=%s: give a path without an equals sign",
				  settings.test);
	if (settings.program && *settings.program != '/')
		return conf__fail(c, MU_EINVAL,
				  "MusterNodeRepair=%s: give the word reboot, or the absolute path of a "
				  "program on the controllers",
				  settings.program);
	if (settings.reboots && !*mu_conf_RebootProgram(c->config))
		return conf__fail(c, MU_EINVAL, "MusterNodeRepair=reboot: set RebootProgram too");
	if (!settings.timeout_sec)
		return conf__fail(c, MU_EINVAL,
				  "MusterNodeTimeout=0: give the time that a test or a repair may take, "
				  "such as 00:30:00");
	return 0;
}
