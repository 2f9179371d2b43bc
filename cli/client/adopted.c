/* cli/client/adopted.c: see adopted.h. */
#include "cli/client/adopted.h"

#include "cli/client/ask.h"
#include "proto/schema/version.h"

bool cli_predates(struct cli *c, enum sch_level rule)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ping = MU__PING_ASK__INIT;
	Mu__Reply *reply = NULL;

	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ping;
	if (!c->feature_version && !c->followed)
		(void)cli_ask(c, &request, &reply, &(struct mu_err){0});
	if (!c->feature_version)
		c->feature_version = MU_LEVEL;
	return c->feature_version < (uint32_t)rule;
}
