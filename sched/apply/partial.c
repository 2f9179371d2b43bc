/* sched/apply/partial.c: see sched/partial.h. */
#include "sched/partial.h"

#include "sched/apply/load.h"
#include "sched/state/account.h"
#include "sched/state/queue.h"
#include "sched/state/tally.h"
#include "sched/state/user_load.h"

void sch_partial_know_gres(struct sch_state *st, const char *name)
{
	char tres[SCH_TRES_NAME];

	sch__tres_gres(tres, name, NULL);
	(void)sch__tres(st, tres);
}

static struct sch_str *text_in(struct mu_arena *arena, const char *text)
{
	if (!text)
		return NULL;
	size_t len = strlen(text);
	struct sch_str *s = mu_arena_alloc(arena, sizeof(*s) + len + 1);

	s->len = (uint32_t)len;
	memcpy(s->text, text, len + 1);
	return s;
}

static struct sch_alloc amounts_of(const Mu__AllocNode *row, struct mu_arena *arena)
{
	struct sch_alloc a = {.name = text_in(arena, ""), .cpus = row->cpus, .mem_mib = row->mem_mib};

	a.idle_cpus = (uint16_t)row->idle_cpus;
	a.got = mu_arena_alloc(arena, row->n_gres * sizeof(a.got[0]));
	for (; a.got_count < row->n_gres; a.got_count++) {
		const Mu__GresGot *got = row->gres[a.got_count];

		a.got[a.got_count] = (struct sch_got){.name = text_in(arena, got->name),
						      .type = text_in(arena, got->type),
						      .count = got->count};
	}
	return a;
}

void sch_partial_count_usage(struct sch_state *st, uint32_t assoc, const Mu__JobRow *row)
{
	struct mu_arena *arena = &st->scratch->event;
	struct sch_person nobody = {0};
	struct sch_job_rare rare = {0};
	struct sch_run run = {.billing = row->billing,
			      .usage_factor_milli = row->usage_factor_milli,
			      .suspended_usec = row->suspended_usec};
	struct sch_job job = {.state = JOB_RUNNING,
			      .who = &nobody,
			      .rare = &rare,
			      .run = &run,
			      .assoc = assoc,
			      .start_usec = row->start_usec,
			      .time_limit_sec = row->time_limit_sec};

	if (row->is_node_test)
		return;
	mu_arena_reset(arena);
	rare.licenses = text_in(arena, row->spec ? row->spec->licenses : NULL);
	job.qos = text_in(arena, row->qos);
	run.part_qos = text_in(arena, row->part_qos);
	run.alloc = mu_arena_alloc(arena, row->n_alloc * sizeof(run.alloc[0]));
	for (; run.alloc_count < row->n_alloc; run.alloc_count++)
		run.alloc[run.alloc_count] = amounts_of(row->alloc[run.alloc_count], arena);
	st->loading = true;
	sch__count_running(st, &job, 1);
}

int sch_partial_add_job(struct sch_state *st, uint32_t id, const uint8_t *row, size_t len, struct mu_err *err)
{
	if (sch__job(st, id))
		return 0;
	int rc = sch_load_row(st, SCH_ROW_JOB, row, len, err);
	struct sch_job *j = sch__job(st, id);

	if (rc || !j)
		return rc;
	sch__load_shape(st, j);
	sch__user_load_update(st, j);
	return 0;
}

void sch_partial_count_quotas(struct sch_state *st)
{
	uint64_t id = 0;

	for (struct sch_job *j; st->accounts.quotas && (j = sch__job_from(st, id + 1, &id));) {
		const struct sch_assoc *account =
		    j->assoc && j->account ? sch__assoc_at(st, j->account->text, NULL, NULL) : NULL;

		j->assoc = account ? account->row->id : 0;
		if (!j->run || j->is_node_test)
			continue;
		mu_map_put_u64(&st->living, j->id, j);
		sch__count_under_quota(st, j);
	}
}

bool sch_partial_needs_owner_jobs(const struct sch_state *st)
{
	return st->accounts.policy.responsive;
}
