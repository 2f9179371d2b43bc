/* See import.h. */
#include "sched/import/import.h"

#include "proto/schema/import_limits.h"
#include "proto/value/tres.h"
#include "sched/record/handlers.h"
#include "sched/record/require_level.h"
#include "sched/state/account.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/tally.h"

enum { ADMINISTRATOR = 2 };

static bool is_finished_run(const Mu__JobRow *j)
{
	return j && j->id && j->imported && j->spec && !j->n_alloc &&
	       (mu_job_state_ended(j->state) || j->state == JOB_RESIZING) && j->submit_usec > 0 &&
	       j->end_usec > 0 && j->start_usec >= 0 && j->start_usec <= j->end_usec &&
	       j->suspended_usec >= 0 && j->suspended_usec <= j->end_usec - j->start_usec;
}

int sch__import_check(const struct sch_state *st, const Mu__Event *event, struct mu_err *err)
{
	const Mu__JobsImported *import = event->jobs_imported;
	uint64_t nodes = 0;

	if (!event->author || sch__admin_level(st, event->author) < ADMINISTRATOR)
		return mu_fail(err, MU_EPERM, "Only an administrator can import job history");
	if (sch__require_level(st, SCH_LEVEL_IMPORT, "Importing", err))
		return MU_EINVAL;
	if (import->serial != st->cluster->imports + 1)
		return mu_fail(err, MU_EINVAL,
			       "Another import is running; repeat this one when it has ended");
	for (size_t i = 0; i < import->n_run; i++) {
		if (!is_finished_run(import->run[i]->job))
			return mu_fail(err, MU_EINVAL, "Imported record %zu is not a finished job", i + 1);
		nodes += import->run[i]->job->node_count;
	}
	if (nodes > MU_IMPORT_EVENT_NODES ||
	    mu__jobs_imported__get_packed_size(import) > MU_IMPORT_EVENT_BYTES)
		return mu_fail(err, MU_ELIMIT, "One request imports at most %d bytes and %d allocated nodes",
			       MU_IMPORT_EVENT_BYTES, MU_IMPORT_EVENT_NODES);
	return 0;
}

/* ---- usage ---- */

struct charger {
	struct sch_ev *ev;
	struct mu_map tres;  /* name -> 1 + its number */
	int64_t period_usec; /* the last reset of all usage; 0: none */
};

static bool some_node_has(const struct sch_state *st, const char *tres)
{
	char name[SCH_TRES_NAME];

	for (uint32_t i = 0; i < st->node_count; i++)
		for (size_t g = 0; g < 2 * st->node[i]->row->n_gres; g++) {
			const Mu__GresHave *have = st->node[i]->row->gres[g / 2];

			sch__tres_gres(name, have->name, g % 2 ? have->type : NULL);
			if (strcmp(name, tres) == 0)
				return true;
		}
	return false;
}

/* The number of a resource that jobs are charged for, else SCH_TRES_MAX. There are few numbers, so devices that the
 * cluster no longer has get none. */
static uint32_t find_tres(struct sch_state *st, const char *name)
{
	uint32_t known = sch__tres_known(st, name);

	if (known < SCH_TRES_FIXED || (known < SCH_TRES_MAX && st->accounts.policy.licences >> known & 1))
		return known;
	return some_node_has(st, name) ? sch__tres(st, name) : SCH_TRES_MAX;
}

static uint32_t tres_number(struct charger *c, const char *name)
{
	uintptr_t cached = (uintptr_t)mu_map_get_str(&c->tres, name);

	if (!cached) {
		cached = 1 + (uintptr_t)find_tres(c->ev->st, name);
		mu_map_put_str(&c->tres, name, (void *)cached);
	}
	return (uint32_t)(cached - 1);
}

/* How much of J's run time still counts. Slurm does not say when a job was suspended; it is taken to be at the end. */
static uint64_t counted_usec(const struct charger *c, const Mu__JobRow *j, bool decays)
{
	int64_t now = c->ev->now;
	uint64_t half = decays ? (uint64_t)c->ev->st->accounts.policy.half_life_usec : 0;
	int64_t from = decays && c->period_usec > j->start_usec ? c->period_usec : j->start_usec;
	int64_t to = j->end_usec - j->suspended_usec < now ? j->end_usec - j->suspended_usec : now;

	if (to <= from)
		return 0;
	uint64_t span = (uint64_t)(to - from);
	uint64_t at_end = mu_fixed_decayed_span(span, half, mu_fixed_left(span, half));
	return half ? mu_fixed_scale(at_end, mu_fixed_left((uint64_t)(now - to), half)) : at_end;
}

static void charge_spot(struct charger *c, const struct sch_spot *spot, const uint64_t rate[SCH_TRES_MAX],
			uint64_t usec)
{
	struct sch_state *st = c->ev->st;
	struct sch_usage *u = spot->usage;

	sch__usage_settle(st, u, spot->tally, !sch__qos_flag(spot->qos, QOS_NoDecay));
	for (uint32_t i = 0; i < SCH_TRES_MAX; i++) {
		if (!rate[i])
			continue;
		if (u->count <= i) {
			u->amount =
			    sch__grow(st, u->amount, u->count * sizeof(uint64_t), (i + 1) * sizeof(uint64_t));
			memset(u->amount + u->count, 0, (i + 1 - u->count) * sizeof(uint64_t));
			u->count = i + 1;
		}
		u->amount[i] = mu_fixed_add(u->amount[i], mu_fixed_muldiv(rate[i], usec, SCH_USEC));
	}
	sch__touch(st, spot->rec);
}

/* The rates are those of sched/state/tally.c: thousandths, but whole MiB of memory. */
static bool read_rates(struct charger *c, const Mu__JobRow *j, uint64_t ret[SCH_TRES_MAX])
{
	const struct sch_qos *qos = sch__qos(c->ev->st, j->qos);
	uint64_t factor = qos && qos->row->has_usage_factor_milli ? qos->row->usage_factor_milli : 1000;
	struct mu_tres held;

	if (!j->imported->alloc_tres || mu_tres_parse(j->imported->alloc_tres, c->ev->arena, &held, NULL))
		return false;
	for (size_t i = 0; i < held.count; i++) {
		uint32_t tres = tres_number(c, held.item[i].name);

		if (tres < SCH_TRES_MAX)
			ret[tres] =
			    mu_fixed_muldiv(held.item[i].count, factor, tres == SCH_TRES_MEM ? 1000 : 1);
	}
	ret[SCH_TRES_BILLING] = mu_fixed_muldiv(j->billing, factor, 1);
	ret[SCH_TRES_WALL] = factor;
	return true;
}

/* The usage of a user who has left an account stays with the account, and that of a removed account with root. */
static uint32_t association_of(const struct sch_state *st, const Mu__JobRow *j)
{
	const struct sch_assoc *a = NULL;

	if (j->account && j->user)
		a = sch__assoc_for(st, j->account, j->user, j->partition);
	if (!a && j->account)
		a = sch__assoc_at(st, j->account, NULL, NULL);
	if (!a)
		a = sch__assoc_at(st, "root", NULL, NULL);
	return a ? a->row->id : 0;
}

static void charge(struct charger *c, const Mu__JobRow *j)
{
	const struct sch_state *st = c->ev->st;
	const struct sch_part *part = j->partition ? sch__part(st, j->partition) : NULL;
	uint64_t rate[SCH_TRES_MAX] = {0};
	struct sch_spot spot[SCH_SPOTS];

	if (!j->start_usec || !read_rates(c, j, rate))
		return;
	uint64_t decayed = counted_usec(c, j, true);
	uint32_t count = sch__spots(st, association_of(st, j), j->qos, part ? part->row->conf->qos : NULL,
				    NULL, NULL, spot);
	for (uint32_t i = 0; i < count; i++) {
		uint64_t usec = sch__qos_flag(spot[i].qos, QOS_NoDecay) ? counted_usec(c, j, false) : decayed;

		if (usec)
			charge_spot(c, &spot[i], rate, usec);
	}
}

int sch__evolve_jobs_imported(struct sch_ev *ev)
{
	const Mu__JobsImported *import = ev->event->jobs_imported;
	Mu__ClusterRow *cluster = ev->st->cluster;
	struct charger charger = {.ev = ev};
	int64_t next_reset;
	int rc = sch__import_check(ev->st, ev->event, &ev->err);

	if (rc)
		return rc;
	if (cluster->import_pos == ev->at->pos) /* The cluster's row names one event of an entry. */
		return mu_fail(&ev->err, MU_EINVAL,
			       "Another import is running; repeat this one when it has ended");
	sch__usage_period(ev->st, &charger.period_usec, &next_reset);
	for (size_t i = 0; i < import->n_run; i++) {
		const Mu__JobRow *j = import->run[i]->job;

		if (j->id > cluster->imported_max_id)
			SCH_SET(cluster, imported_max_id, j->id);
		if (!import->run[i]->more_steps)
			charge(&charger, j);
	}
	mu_map_clear(&charger.tres);
	if (import->next_job_id > cluster->next_job_id)
		SCH_SET(cluster, next_job_id, import->next_job_id);
	SCH_SET(cluster, imports, import->serial);
	SCH_SET(cluster, import_pos, ev->at->pos);
	SCH_SET(cluster, import_event, ev->at->n);
	sch__fair_soon(ev->st); /* Pending jobs follow within PriorityCalcPeriod. */
	sch__wake(ev->st);
	return 0;
}
