/* See sync_history.h. */
#include "cli/import/sync_history.h"

#include <stdlib.h>

#include "cli/client/query.h"
#include "cli/client/safe_text.h"
#include "cli/import/sync_records.h"
#include "cli/sacctmgr/import_accounts.h"
#include "proto/base/compare.h"
#include "proto/schema/event.pb-c.h"
#include "proto/schema/why.pb-c.h"

struct recall {
	struct mu_arena *arena;
	struct mu_map *imported;
	bool is_import; /* of the present transaction */
};

static void note(struct recall *r, struct sync_name name)
{
	const char *id = sync_id(name, r->arena);

	if (r->is_import)
		mu_map_put_str(r->imported, id, (void *)id);
	else
		mu_map_del_str(r->imported, id);
}

static void note_account(struct recall *r, const Mu__AccountPut *put)
{
	if (put->create)
		note(r, (struct sync_name){.kind = SYNC_ACCOUNT, .name = put->name});
	for (size_t i = 0; i < put->n_coordinator_add; i++)
		note(r, (struct sync_name){
			    .kind = SYNC_COORDINATOR, .name = put->name, .user = put->coordinator_add[i]});
}

static void note_change(struct recall *r, const Mu__AccountsChange *c)
{
	Mu__AccountsChange__KindCase kind = c->kind_case;

	if (kind == MU__ACCOUNTS_CHANGE__KIND_ACCOUNT)
		note_account(r, c->account);
	if (kind == MU__ACCOUNTS_CHANGE__KIND_QOS && c->qos->create)
		note(r, (struct sync_name){.kind = SYNC_QOS, .name = c->qos->name});
	if (kind == MU__ACCOUNTS_CHANGE__KIND_USER && c->user->create)
		note(r, (struct sync_name){.kind = SYNC_USER, .user = c->user->name});
	if (kind == MU__ACCOUNTS_CHANGE__KIND_ASSOC && c->assoc->create && c->assoc->user)
		note(r, (struct sync_name){.kind = SYNC_ASSOCIATION,
					   .name = c->assoc->account,
					   .user = c->assoc->user,
					   .partition = c->assoc->partition});
	const Mu__MemberPut *member = kind == MU__ACCOUNTS_CHANGE__KIND_CATALOG ? c->catalog->member : NULL;

	for (size_t i = 0; member && i < member->n_wckey_add; i++)
		note(r, (struct sync_name){
			    .kind = SYNC_WCKEY, .name = member->wckey_add[i], .user = member->user});
}

static int by_position(const void *a, const void *b)
{
	uint64_t x = (*(Mu__Moment *const *)a)->pos, y = (*(Mu__Moment *const *)b)->pos;

	return (x > y) - (x < y);
}

int sync_recall_imports(struct cli *c, struct mu_map *ret, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACTS);
	struct recall r = {.arena = &c->arena, .imported = ret};
	void **rows;
	size_t count;

	query.has_accounting_only = query.accounting_only = true;
	if (cli_query_all(c, &query, &mu__moment__descriptor, &rows, &count, err))
		return err->code;
	if (count)
		qsort((void *)rows, count, sizeof *rows, by_position);
	for (size_t i = 0; i < count; i++) {
		const Mu__Moment *act = rows[i];
		const Mu__Event *event = cli_unpack(
		    c, &mu__event__descriptor, (struct mu_view){act->body.data, act->body.len}, &c->arena);

		if (act->code || !event || event->kind_case != MU__EVENT__KIND_ACCOUNTS_CHANGED)
			continue;
		r.is_import = mu_same_text(event->accounts_changed->line, MGR_IMPORT_LINE);
		for (size_t k = 0; k < event->accounts_changed->n_change; k++)
			note_change(&r, event->accounts_changed->change[k]);
	}
	return 0;
}
