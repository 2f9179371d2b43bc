/* cli/client/quorum.c: see quorum.h. */
#include "cli/client/quorum.h"

#include <string.h>

enum { VOTERS_FOR_TAKEOVER = 3 };

char *cli_quorum_text(struct cli *c, const Mu__Quorum *quorum)
{
	return mu_arena_printf(&c->arena, "no quorum: %u of %u voting controllers reachable, %u needed",
			       quorum->reachable, quorum->voters, quorum->voters / 2 + 1);
}

const Mu__ControllerState *cli_member(const Mu__PingReply *ping, const char *name)
{
	for (size_t i = 0; ping && i < ping->n_controller; i++)
		if (ping->controller[i]->name && strcmp(ping->controller[i]->name, name) == 0)
			return ping->controller[i];
	return NULL;
}

const char *cli_faults_text(struct cli *c, const Mu__PingReply *ping)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	for (size_t i = 0; i < ping->n_problem; i++) {
		const Mu__HealthProblem *p = ping->problem[i];

		if (p->fault && p->controller && p->text)
			mu_buf_printf(&text, "%scontroller %s: %s", text.len ? "; " : "", p->controller,
				      p->text);
	}
	return text.len ? mu_arena_strdup(&c->arena, (char *)text.data) : NULL;
}

const char *cli_takeover_warning(struct cli *c, const Mu__PingReply *ping)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	size_t voters = 0, hosts = ping->n_controller;
	const char *absent = NULL;

	for (size_t i = 0; i < ping->n_controller; i++)
		voters += ping->controller[i]->voter != 0;
	for (unsigned i = 0; i < c->conf.controllers; i++) {
		const char *name = c->conf.controller[i].name;

		if (cli_member(ping, name))
			continue;
		absent = absent ? mu_arena_printf(&c->arena, "%s and %s", absent, name) : name;
		hosts++;
	}
	if (voters >= VOTERS_FOR_TAKEOVER || hosts < 2)
		return NULL;
	mu_buf_printf(&text,
		      "the backup cannot take over: that needs 3 voting controllers, and the cluster has %zu",
		      voters);
	if (voters == 2)
		mu_buf_str(&text, ", so it stops if either fails");
	if (!absent && hosts >= VOTERS_FOR_TAKEOVER)
		return mu_arena_printf(&c->arena,
				       "%s. The others become voters once they are up and have caught up",
				       (char *)text.data);
	mu_buf_str(&text, ". Run `muster controller token` on a controller");
	if (absent)
		mu_buf_printf(&text, ", then `muster controller join TOKEN` on %s", absent);
	if (hosts < VOTERS_FOR_TAKEOVER)
		mu_buf_str(&text, ", then `muster controller join --tie-breaker TOKEN` on a third host");
	return mu_arena_strdup(&c->arena, (char *)text.data);
}
