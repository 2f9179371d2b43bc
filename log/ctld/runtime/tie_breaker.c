/* log/ctld/runtime/tie_breaker.c: see tie_breaker.h. */
#include "log/ctld/runtime/tie_breaker.h"

#include <string.h>
#include <unistd.h>

#include "log/shared/setup.h"
#include "proto/config/conf.h"
#include "proto/config/conf_net.h"

int ctl_tie_breaker_load(struct ctl *c, struct mu_err *err)
{
	struct mu_arena *arena = &c->conf_arena;
	const char *dir = mu_conf_path(mu_conf_StateSaveLocation(c->conf), c->opt.name, arena);
	const char *path = mu_arena_printf(arena, "%s/tie-breaker", dir), *text;
	Mu__ControllerConf self = MU__CONTROLLER_CONF__INIT;

	if (access(path, F_OK) != 0)
		return 0;
	int rc = ctl_read_file(path, arena, &text, err);
	if (rc)
		return rc;
	if (!mu_controller_address_parse(text, strcspn(text, "\r\n"), arena, &self) || !self.peer_port)
		return mu_fail(err, MU_ESYNTAX, "%s must contain one line of the form ADDRESS:PORT:PEERPORT.",
			       path);
	self.name = c->opt.name;
	c->self = mu_arena_dup(arena, &self, sizeof self);
	c->tie_breaker = true;
	return 0;
}
