/* sched/explain/filter_context.c: see sched/filter_context.h. */
#include "sched/filter_context.h"

#include "proto/value/array.h"
#include "proto/value/hostlist.h"
#include "sched/apply/answers.h"
#include "sched/policy/account_rows.h"
#include "sched/state/account.h"
#include "sched/state/array.h"
#include "sched/state/partition.h"

static bool may_use(const Mu__PartitionConf *c, const Mu__Author *author)
{
	if (author->uid == 0)
		return !c->disable_root_jobs;
	if (author->operator_ || !c->n_allow_groups)
		return author->operator_ || !c->root_only;
	bool member = sch__listed(c->allow_groups, c->n_allow_groups, author->group);
	for (size_t i = 0; i < author->n_group_name; i++)
		member = member || sch__listed(c->allow_groups, c->n_allow_groups, author->group_name[i]);
	return member && !c->root_only;
}

void sch_filter_context(const struct sch_state *st, const Mu__Author *author, const char *owner,
			struct mu_arena *arena, struct sch_filter_context *ret)
{
	const struct sch_user *user = owner ? sch__user(st, owner) : NULL;
	const char *account = user ? user->row->default_account : NULL;

	*ret =
	    (struct sch_filter_context){.config_pos = st->config.row->since_pos, .default_account = account};
	ret->partition = mu_arena_alloc(arena, (st->part_count + 1) * sizeof(void *));
	for (uint32_t i = 0; i < st->part_count; i++) {
		const struct sch_part *part = st->part[i];

		if (!may_use(part->row->conf, author))
			continue;
		Mu__PartitionRow *row = mu_arena_dup(arena, part->row, sizeof *row);
		row->conf = mu_arena_dup(arena, row->conf, sizeof *row->conf);
		row->conf->n_node = 0;
		ret->partition[ret->partition_count++] = row;
	}
}

void sch_filter_partition_nodes(const struct sch_state *st, const char *name, struct mu_buf *out)
{
	const struct sch_part *part = sch__part(st, name);

	if (part && part->row->conf->n_node)
		mu_hostlist_fold((const char *const *)part->row->conf->node, part->row->conf->n_node, out);
}

void sch_filter_assoc_qos(const struct sch_state *st, const char *user, const char *account,
			  const char *partition, struct mu_buf *out)
{
	const struct sch_assoc *a =
	    account ? sch__qos_list_owner(st, sch__assoc_for(st, account, user, partition)) : NULL;
	const uint8_t *key = NULL;
	size_t len = 0, from = out->len;

	for (const struct sch_qos *q = mu_map_seek(&st->accounts.qos, NULL, 0, 0, &key, &len); a && q;
	     q = mu_map_seek(&st->accounts.qos, key, len, 1, &key, &len))
		if (sch__listed(a->row->qos, a->row->n_qos, q->row->name))
			mu_buf_printf(out, "%s%s", out->len > from ? "," : "", q->row->name);
}

void sch_filter_default_qos(const struct sch_state *st, const char *user, const char *account,
			    const char *partition, struct mu_buf *out)
{
	const struct sch_assoc *a = account ? sch__assoc_for(st, account, user, partition) : NULL;

	while (a && !a->row->default_qos)
		a = a->parent;
	if (a)
		mu_buf_printf(out, "%s", a->row->default_qos);
}

bool sch_filter_qos_priority(const struct sch_state *st, const char *name, uint32_t *ret)
{
	const struct sch_qos *qos = sch__qos(st, sch__qos_name(st, name));

	if (qos)
		*ret = qos->row->priority;
	return qos != NULL;
}

bool sch_filter_is_repeat(const struct sch_state *st, const Mu__RequestId *id)
{
	return id && sch__answer_find(st, id);
}

bool sch_filter_has_token(const struct sch_state *st, const Mu__Author *author, const Mu__SubmitAsk *ask)
{
	Mu__Submitted submitted = MU__SUBMITTED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	submitted.spec = ask->spec;
	submitted.token = ask->test_only ? NULL : ask->token;
	event.author = (Mu__Author *)author;
	event.kind_case = MU__EVENT__KIND_SUBMITTED;
	event.submitted = &submitted;
	return sch__token_find(st, &event) != NULL;
}

int sch_filter_check_rights(const struct sch_state *st, const Mu__Author *author, const Mu__JobSpec *spec)
{
	bool restricted =
	    spec->nice < 0 || spec->site_factor || (spec->admin_comment && *spec->admin_comment);

	return restricted && !sch_is_operator(st, author) ? MU_EPERM : 0;
}

uint32_t sch_filter_job_record(const struct sch_state *st, uint32_t job, const char *tasks)
{
	const struct sch_array *array = sch__array(st, job);

	if (!array)
		return sch__job(st, job) ? job : 0;
	/* The list is not spelt out, because admission has not bounded its size yet. */
	uint32_t first = tasks ? mu_array_lowest(tasks) : UINT32_MAX;
	const Mu__JobRow *row = first != UINT32_MAX ? sch_task(st, job, first) : NULL;

	row = row ? row : sch_array_job(st, job);
	return row ? row->id : 0;
}

uint32_t sch_filter_next_job(const struct sch_state *st, uint32_t from)
{
	uint64_t id = 0;

	return sch__job_from(st, from, &id) ? (uint32_t)id : 0;
}
