/* cli/accounting/report_names.c: see report_names.h. */
#include "cli/accounting/report_names.h"

#include <string.h>
#include <strings.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "proto/config/keys.h"

char *report_names_find(const struct report_names *names, const char *name)
{
	for (size_t i = 0; i < names->count; i++)
		if (strcasecmp(names->name[i], name) == 0)
			return names->name[i];
	return NULL;
}

void report_names_add(struct report_names *names, const char *name, struct mu_arena *arena)
{
	if (!name || !*name || report_names_find(names, name))
		return;
	char **longer = mu_arena_alloc(arena, (names->count + 1) * sizeof *longer);

	if (names->count)
		memcpy(longer, names->name, names->count * sizeof *longer);
	longer[names->count++] = mu_arena_strdup(arena, name);
	names->name = longer;
}

const char *report_names_text(const struct report_names *names, struct mu_arena *arena)
{
	const char *text = "";

	for (size_t i = 0; i < names->count; i++)
		text = mu_arena_printf(arena, "%s%s%s", text, i ? ", " : "", names->name[i]);
	return text;
}

static void add_tracked(struct report_names *names, const char *list, struct mu_arena *arena)
{
	size_t count;
	char **words = cli_split(arena, list, &count);

	for (size_t i = 0; i < count; i++)
		if (strncasecmp(words[i], "license/", strlen("license/")) != 0)
			report_names_add(names, words[i], arena);
}

static int add_gres_of_nodes(struct cli *c, struct report_names *names, struct mu_err *err)
{
	void **rows;
	size_t count;

	int rc = cli_query_rows(c, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++) {
		const Mu__NodeRow *node = rows[i];

		for (size_t k = 0; k < node->n_gres; k++) {
			const Mu__GresHave *gres = node->gres[k];
			const char *general =
			    mu_arena_printf(&c->arena, "gres/%s", gres->name ? gres->name : "");

			report_names_add(names, general, &c->arena);
			if (gres->type && *gres->type)
				report_names_add(names,
						 mu_arena_printf(&c->arena, "%s:%s", general, gres->type),
						 &c->arena);
		}
	}
	return rc;
}

int report_tres_names(struct cli *c, const struct report_rows *rows, struct report_names *ret,
		      struct mu_err *err)
{
	const Mu__ConfigRow *config;
	int rc = muster_held_config(c, &config, err);

	if (rc)
		return rc;
	add_tracked(ret, mu_conf_AccountingStorageTRES(NULL), &c->arena);
	add_tracked(ret, mu_conf_AccountingStorageTRES(config->config), &c->arena);
	if (report_names_find(ret, "gres/gpu"))
		add_tracked(ret, "gres/gpumem,gres/gpuutil", &c->arena);
	for (size_t i = 0; i < rows->count; i++)
		for (size_t k = 0; k < rows->row[i]->n_used; k++)
			report_names_add(ret, rows->row[i]->used[k]->name, &c->arena);
	return add_gres_of_nodes(c, ret, err);
}

static int add_qos(struct cli *c, bool deleted, struct report_names *names, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_QOS);
	void **rows;
	size_t count;

	query.has_deleted = query.deleted = deleted;
	int rc = cli_query_all(c, &query, &mu__qos_row__descriptor, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++)
		report_names_add(names, ((const Mu__QosRow *)rows[i])->name, &c->arena);
	return rc;
}

int report_qos_names(struct cli *c, const struct report_rows *rows, struct report_names *ret,
		     struct mu_err *err)
{
	if (add_qos(c, false, ret, err) || add_qos(c, true, ret, err))
		return err->code;
	for (size_t i = 0; i < rows->count; i++)
		report_names_add(ret, rows->row[i]->qos, &c->arena);
	return 0;
}
