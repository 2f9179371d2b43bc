/* sched/apply/evolve_resv.c: what operators do with reservations, and what time does with them. */

#include <assert.h>
#include <stdlib.h>

#include "proto/value/cron.h"
#include "proto/value/hostlist.h"
#include "sched/record/handlers.h"
#include "sched/job/evolve_job.h"
#include "sched/apply/evolve_resv.h"
#include "sched/apply/resv_part.h"
#include "sched/apply/resv_plans.h"
#include "sched/apply/resv_rights.h"
#include "sched/gres/gpu_index.h"
#include "sched/select/filter.h"
#include "sched/state/account.h"
#include "sched/state/cluster.h"
#include "sched/recurring.h"
#include "sched/state/digest.h"
#include "sched/needs/features.h"
#include "sched/state/licence.h"
#include "sched/record/merge.h"
#include "sched/state/queue.h"
#include "sched/state/resv.h"
#include "sched/state/resv_overlap.h"
#include "sched/state/resv_summary.h"
#include "sched/state/room.h"
#include "sched/state/work.h"

enum { PURGE_SEC = 300, USERS_MAX = 10000 };
#define YEAR_SEC (INT64_C(365) * 86400)

static const uint64_t repeats =
    RESV_FLAG_HOURLY | RESV_FLAG_DAILY | RESV_FLAG_WEEKLY | RESV_FLAG_WEEKDAY | RESV_FLAG_WEEKEND;

static bool given(const char *text)
{
	return text && *text;
}

/* ---- what a reservation may have ---- */

struct plan { /* a reservation that is being made or changed */
	const struct sch_state *st;
	struct sch_resv want;	    /* a row in the event's memory */
	const struct sch_resv *old; /* NULL: a new one */
	struct mu_arena *arena;
	struct mu_err *err;
	struct sch_resv_taken taken; /* by others, while its nodes are chosen */
};

static bool as_slurm_24(const struct plan *p)
{
	return sch__since(p->st, SCH_LEVEL_RESV_RULES);
}

/* Whether another reservation has any of N at a common time. */
static bool taken_by_others(const struct plan *p, const struct sch_node *n)
{
	const struct sch_resv_units *units = mu_map_get_u64(&p->taken.units, n->rank);
	return mu_bits_test(&p->taken.whole, n->rank) || (units && mu_bits_count(&units->cpu));
}

/* What jobs hold of N when the reservation begins. Those of its own do not count. */
static void taken_by_jobs(const struct plan *p, const struct sch_node *n, struct sch_resv_units *ret)
{
	int64_t from, until, now = p->st->cluster->now_usec;
	if (sch__resv_flag(&p->want, RESV_FLAG_IGNORE_JOBS))
		return;
	sch__resv_time(&p->want, now, 0, &from, &until);
	for (uint32_t i = 0; i < n->hold_count; i++) {
		const struct sch_job *j = n->hold[i].job;
		const struct sch_alloc *a = sch__alloc_on(n->hold[i].job, n->hold[i].attempt, n);
		int64_t end = j->state == JOB_COMPLETING ? now : sch__job_end_usec(j);
		if (end <= from || (sch__rare(j)->resv && sch__same(sch__rare(j)->resv->text, p->want.row->name)))
			continue;
		mu_bits_or(&ret->cpu, &a->cpu);
		sch__add_gpus_of(a, &ret->gpu);
	}
}

static bool free_whole(const struct plan *p, const struct sch_node *n)
{
	MU_CLEANUP(sch__resv_units_free) struct sch_resv_units held = {0};
	taken_by_jobs(p, n, &held);
	return !taken_by_others(p, n) && mu_bits_count(&held.cpu) == 0;
}

/* See sch__resv_choose_part. */
static Mu__ResvCores *choose_part(const struct plan *p, const struct sch_node *n, uint32_t nodes_left,
				  struct sch_resv_amount *left)
{
	MU_CLEANUP(sch__resv_units_free) struct sch_resv_units taken = {0};
	const struct sch_resv_units *reserved = mu_map_get_u64(&p->taken.units, n->rank);
	if (mu_bits_test(&p->taken.whole, n->rank))
		return NULL;
	if (reserved)
		sch__resv_units_add(&taken, reserved);
	taken_by_jobs(p, n, &taken);
	return sch__resv_choose_part(p->want.row, n, &taken, nodes_left, left, p->arena);
}

/* ---- which nodes ---- */

static int nodes_busy(const struct plan *p)
{
	return sch__refuse(p->err, MU_ENODEBUSY);
}

static const struct sch_part *part_of(const struct plan *p)
{
	const struct sch_state *st = p->st;
	if (given(p->want.row->partition))
		return sch__part(st, p->want.row->partition);
	for (uint32_t i = 0; i < st->part_count; i++)
		if (st->part[i]->row->conf->is_default)
			return st->part[i];
	return st->part_count ? st->part[0] : NULL;
}

/* How many N has of the devices that the reservation asks for. */
static uint64_t devices_of(const struct plan *p, const struct sch_node *n)
{
	const Mu__GresAsk *ask = p->want.row->gres;
	uint64_t sum = 0;
	for (size_t g = 0; ask && g < n->row->n_gres; g++) {
		const Mu__GresHave *have = n->row->gres[g];
		if (sch__same(have->name, ask->name) &&
		    (!given(ask->type) || sch__same(have->type, ask->type)))
			sum += have->count - sch__drained_of_entry(n, g);
	}
	return sum;
}

/* What a whole node counts: 1 towards NodeCnt if it has its share of the devices, or else its devices. */
static uint64_t worth_of(const struct plan *p, const struct sch_node *n)
{
	const Mu__ReservationRow *w = p->want.row;
	if (!w->gres)
		return 1;
	if (!w->node_cnt)
		return devices_of(p, n);
	return devices_of(p, n) > (w->gres->count - 1) / w->node_cnt ? 1 : 0;
}

static bool has_features(const struct plan *p, const struct sch_node *n)
{
	const char *features = p->want.row->features;
	return !given(features) || sch__features_match(features, n, SCH_ANY_CHOICE);
}

static bool suits(const struct plan *p, const struct sch_node *n)
{
	return n->usable && has_features(p, n);
}

static char *fold(const struct plan *p, const struct mu_bits *nodes)
{
	struct mu_buf buf = {0};
	const char **names = mu_arena_alloc(p->arena, (mu_bits_count(nodes) + 1) * sizeof(names[0]));
	size_t count = 0;
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		names[count++] = p->st->by_rank[r]->row->name;
	mu_hostlist_fold_sorted(names, count, &buf);
	char *text = mu_arena_strdup(p->arena, buf.data ? (const char *)buf.data : "");
	mu_buf_free(&buf);
	return text;
}

enum liking { OWN_BUSY, OWN_IDLE, IDLE, BUSY, UNFIT };

/* It keeps what it has, above all where jobs run; of others it takes those that nobody uses. */
static enum liking liking(const struct plan *p, const struct sch_node *n)
{
	if (p->old && mu_bits_test(&p->old->nodes, n->rank) && has_features(p, n))
		return n->hold_count ? OWN_BUSY : OWN_IDLE;
	return !suits(p, n) ? UNFIT : n->hold_count ? BUSY : IDLE;
}

static bool in_group(const struct plan *p, uint32_t group, const struct sch_node *n)
{
	uint32_t count;
	return group == SCH_NO_GROUP || sch__features_group(p->want.row->features, group, n, &count);
}

/* Adds to GOT so many nodes of FROM, or nodes with so many devices, as LEFT says. With a GROUP, only nodes that
 * have that counted feature. Returns how many are missing. */
static uint64_t take_nodes(const struct plan *p, const struct mu_bits *from, uint32_t group, uint64_t left,
			   struct mu_bits *got)
{
	for (enum liking turn = OWN_BUSY; turn < UNFIT; turn++)
		for (uint32_t r = mu_bits_next(from, 0); r != UINT32_MAX && left;
		     r = mu_bits_next(from, r + 1)) {
			const struct sch_node *n = p->st->by_rank[r];
			uint64_t worth = worth_of(p, n);
			if (!worth || mu_bits_test(got, r) || liking(p, n) != turn || !in_group(p, group, n) ||
			    !free_whole(p, n))
				continue;
			mu_bits_set(got, r);
			left -= worth < left ? worth : left;
		}
	return left;
}

static struct sch_features features_of(const struct plan *p)
{
	struct sch_features kind = {0};
	if (given(p->want.row->features))
		sch__features_kind(p->want.row->features, &kind);
	return kind;
}

/* The nodes that Features counts, as in [a*1&b*2]. Returns how many are missing. */
static uint64_t take_groups(const struct plan *p, const struct mu_bits *from, struct mu_bits *got)
{
	uint64_t missing = 0;
	uint32_t groups = features_of(p).groups, count;
	for (uint32_t group = 0; group < groups && p->st->node_count; group++) {
		sch__features_group(p->want.row->features, group, p->st->by_rank[0], &count);
		missing += take_nodes(p, from, group, count, got);
	}
	return missing;
}

static uint32_t count_featured(const struct plan *p, const struct mu_bits *nodes)
{
	uint32_t count = 0;
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		count += has_features(p, p->st->by_rank[r]);
	return count;
}

/* NodeCnt nodes, or as many as have its devices, into NODES: of those in it where they are NAMED, else of the
 * partition. The partition also makes up for too few named ones. */
static int choose_nodes(struct plan *p, struct mu_bits *nodes, bool named)
{
	const struct sch_part *part = part_of(p);
	const struct mu_bits *from = named || !part ? nodes : &part->nodes;
	const Mu__ReservationRow *w = p->want.row;
	struct mu_bits got = {0};
	uint64_t left = as_slurm_24(p) ? take_groups(p, from, &got) : 0;
	uint32_t have = mu_bits_count(&got), possible = count_featured(p, from);
	if (!left)
		left = take_nodes(p, from, SCH_NO_GROUP, w->node_cnt ? w->node_cnt - have : w->gres->count, &got);
	if (as_slurm_24(p) && named && part && w->node_cnt > possible && mu_bits_count(&got) == possible) {
		left = take_nodes(p, &part->nodes, SCH_NO_GROUP, left, &got);
		possible = w->node_cnt;
	}
	mu_bits_copy(nodes, &got);
	mu_bits_free(&got);
	if (left && as_slurm_24(p) && w->node_cnt > possible)
		return sch__refuse(p->err, MU_ENODECONFIG);
	return left ? nodes_busy(p) : 0;
}

/* Named nodes must all be free. */
static int check_free(const struct plan *p, const struct mu_bits *nodes)
{
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		if (taken_by_others(p, p->st->by_rank[r]) && as_slurm_24(p))
			return mu_fail(p->err, MU_ENODEBUSY, "Requested reservation overlaps with another reservation");
		if (!free_whole(p, p->st->by_rank[r]))
			return nodes_busy(p);
	}
	return 0;
}

/* Of named NODES those with the features are meant. */
static int keep_featured(const struct plan *p, struct mu_bits *nodes)
{
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		if (!has_features(p, p->st->by_rank[r]))
			mu_bits_clear(nodes, r);
	return mu_bits_count(nodes) ? 0 : sch__refuse(p->err, MU_ENODECONFIG);
}

static int named_nodes(struct plan *p, struct mu_bits *ret)
{
	Mu__ReservationRow *w = p->want.row;
	if (strcasecmp(w->nodes, "ALL") == 0) {
		for (uint32_t i = 0; i < p->st->node_count; i++)
			if (p->st->by_rank[i]->row->base_state != NODE_FUTURE)
				mu_bits_set(ret, i);
		const struct sch_part *part = sch__part(p->st, w->partition);
		for (uint32_t i = 0; i < ret->words && part; i++)
			ret->word[i] &= i < part->nodes.words ? part->nodes.word[i] : 0;
		if (!part)
			w->flags |= RESV_FLAG_ALL_NODES;
		if (sch__resv_flag(&p->want, RESV_FLAG_PART_NODES) && !part)
			return sch__refuse(p->err, MU_EPARTITION);
		return 0;
	}
	/* Cores that the cluster chose stay on their nodes, which nobody has named by that. */
	if (!(w->core_cnt && p->old && w->nodes == p->old->row->nodes))
		w->flags |= RESV_FLAG_SPEC_NODES;
	return sch__name_bits(p->st, w->nodes, p->arena, ret, p->err);
}

static int set_cores(struct plan *p, struct mu_bits *nodes, bool named)
{
	Mu__ReservationRow *w = p->want.row;
	const struct sch_part *part = part_of(p);
	const struct mu_bits *from = named ? nodes : part ? &part->nodes : nodes;
	struct mu_bits got = {0};
	struct sch_resv_amount left = {w->core_cnt, w->gres ? w->gres->count : 0};
	uint32_t cap = mu_bits_count(from), most = w->node_cnt ? w->node_cnt : UINT32_MAX;
	if (!w->node_cnt && w->flags & RESV_FLAG_SPEC_NODES) {
		if (left.cores < cap)
			return mu_fail(p->err, MU_EINVAL,
				       "CoreCnt is spread over Nodes: it takes at least one for each");
		most = cap;
	}
	w->cores = mu_arena_alloc(p->arena, (cap + 1) * sizeof(w->cores[0]));
	w->n_cores = 0;
	uint64_t existing = 0;
	for (uint32_t r = mu_bits_next(from, 0); w->gres && r != UINT32_MAX; r = mu_bits_next(from, r + 1))
		existing += devices_of(p, p->st->by_rank[r]);
	for (uint32_t r = mu_bits_next(from, 0); r != UINT32_MAX && left.cores && w->n_cores < most;
	     r = mu_bits_next(from, r + 1)) {
		const struct sch_node *n = p->st->by_rank[r];
		if (!named && !suits(p, n))
			continue;
		Mu__ResvCores *c = choose_part(p, n, most == UINT32_MAX ? 0 : most - (uint32_t)w->n_cores, &left);
		if (!c)
			continue;
		w->cores[w->n_cores++] = c;
		mu_bits_set(&got, r);
	}
	mu_bits_copy(nodes, &got);
	mu_bits_free(&got);
	if (w->gres && left.gpus)
		return sch__refuse_missing_gpus(w->gres, existing, left.gpus, p->err);
	return left.cores ? nodes_busy(p) : 0;
}

static int check_gres_exists(const struct plan *p)
{
	for (uint32_t r = 0; r < p->st->node_count; r++)
		if (devices_of(p, p->st->by_rank[r]))
			return 0;
	return sch__refuse_unknown_gres(p->want.row->gres, p->err);
}

static int find_nodes(struct plan *p)
{
	Mu__ReservationRow *w = p->want.row;
	struct mu_bits nodes = {0};
	struct sch_resv_spans spans = {0};
	bool named = given(w->nodes);
	int rc = 0;
	sch__resv_find_taken(p->st, &spans, &p->want, p->old, &p->taken);
	sch__resv_spans_free(&spans);
	if (named)
		rc = named_nodes(p, &nodes);
	if (!rc && named && given(w->features))
		rc = keep_featured(p, &nodes);
	if (!rc && w->gres && !w->core_cnt && sch__since(p->st, SCH_LEVEL_RESV_GPUS))
		rc = check_gres_exists(p);
	bool counted = !named || w->node_cnt != mu_bits_count(&nodes);
	if (!rc && w->core_cnt)
		rc = set_cores(p, &nodes, named);
	else if (!rc && (w->gres || (counted && w->node_cnt)))
		rc = choose_nodes(p, &nodes, named);
	else if (!rc)
		rc = check_free(p, &nodes);
	if (!rc && !p->old && as_slurm_24(p) && !given(w->partition) && part_of(p) &&
	    (w->core_cnt || (!named && (w->node_cnt || w->gres))))
		w->partition = part_of(p)->row->conf->name;
	if (!rc && (named || w->core_cnt || w->node_cnt || w->gres))
		w->nodes = fold(p, &nodes);
	w->has_flags = w->flags != 0; /* That its nodes were named may be its only flag. */
	mu_bits_free(&nodes);
	sch__resv_taken_free(&p->taken);
	return rc;
}

/* ---- checks ---- */

static int check_words(const struct plan *p, const Mu__ReservationRow *w)
{
	const struct sch_state *st = p->st;
	if (!w->n_user && !w->n_account && !w->n_group)
		return mu_fail(p->err, MU_EINVAL, "Either Users/Groups and/or Accounts must be specified");
	if (w->n_user > USERS_MAX || w->n_account > USERS_MAX || w->n_group > USERS_MAX ||
	    w->n_gid != w->n_group)
		return mu_fail(p->err, MU_EINVAL, "A reservation names at most %d users, accounts or groups",
			       USERS_MAX);
	for (size_t i = 0; i < w->n_account; i++)
		if (!sch__account(st, w->account[i]))
			return sch__refuse(p->err, MU_EACCOUNT);
	if (given(w->partition) && !sch__part(st, w->partition))
		return sch__refuse(p->err, MU_EPARTITION);
	if (w->flags & (RESV_FLAG_REPLACE | RESV_FLAG_REPLACE_DOWN) &&
	    (w->core_cnt || w->flags & RESV_FLAG_STATIC))
		return mu_fail(p->err, MU_EINVAL, "REPLACE is for whole nodes that the cluster chose");
	if (given(w->features))
		return sch__features_check(st, w->features, p->err);
	return given(w->licenses) ? sch__lic_check(st, w->licenses, p->err) : 0;
}

/* Why the devices cannot be reserved as requested, or NULL. */
static const char *device_clash(const struct plan *p)
{
	const Mu__ReservationRow *w = p->want.row;
	if (!w->gres)
		return NULL;
	bool is_invalid = !w->gres->count || w->flags & RESV_FLAG_PART_NODES;
	if (!sch__since(p->st, SCH_LEVEL_RESV_GPUS) && (is_invalid || w->node_cnt || w->core_cnt))
		return "Devices are reserved in whole nodes: their count goes with none of nodes or CPUs";
	if (is_invalid)
		return "A GRES in TRES needs a count above 0, and cannot be combined with PART_NODES";
	if (w->core_cnt && !sch__same(w->gres->name, "gpu"))
		return "Only gres/gpu can be reserved together with CPUs; leave out the CPUs to reserve whole nodes";
	return NULL;
}

/* Why words of the change would have no effect, or one that nobody meant; NULL: they go together. */
static const char *clash(const struct plan *p, const Mu__ReservationChanged *c)
{
	const Mu__ReservationRow *w = p->want.row, *old = p->old ? p->old->row : NULL;
	bool named = given(c->row->nodes) || w->flags & RESV_FLAG_SPEC_NODES;
	bool all = given(c->row->nodes) && strcasecmp(c->row->nodes, "ALL") == 0;
	bool follows = old && old->flags & RESV_FLAG_PART_NODES && !given(c->row->nodes);
	if (w->flags & (RESV_FLAG_REPLACE | RESV_FLAG_REPLACE_DOWN) && (named || !w->node_cnt))
		return "REPLACE and REPLACE_DOWN go with NodeCnt, not with Nodes";
	if (device_clash(p))
		return device_clash(p);
	if (w->flags & RESV_FLAG_PART_NODES &&
	    (!(all || follows) || w->node_cnt || w->core_cnt || given(w->features)))
		return "PART_NODES goes with Nodes=ALL and PartitionName alone";
	if (w->flags & RESV_FLAG_TIME_FLOAT &&
	    (w->flags & (repeats | RESV_FLAG_PURGE_COMP) || c->row->has_end_usec))
		return "TIME_FLOAT goes with a Duration: not with EndTime, PURGE_COMP or a flag that repeats";
	if (old && (old->flags ^ w->flags) & RESV_FLAG_TIME_FLOAT)
		return "TIME_FLOAT cannot be added to a reservation or taken from it";
	if (old && p->old->jobs && old->active && w->start_usec != old->start_usec && !as_slurm_24(p))
		return "StartTime cannot change while jobs run in the reservation";
	if (!as_slurm_24(p))
		return given(c->row->features) && strpbrk(w->features, "*[")
			   ? "Features of a reservation take neither counts nor brackets"
			   : NULL;
	struct sch_features kind = features_of(p);
	if (kind.choices)
		return "Features of a reservation cannot have alternatives in brackets; use | without them";
	if (kind.groups && (w->core_cnt || w->node_cnt < kind.nodes || (kind.only && w->node_cnt > kind.nodes)))
		return "The counts in Features must add up to NodeCnt";
	if (c->row->flags && w->flags & (RESV_FLAG_REPLACE | RESV_FLAG_REPLACE_DOWN) && w->flags & RESV_FLAG_MAINT)
		return "REPLACE and REPLACE_DOWN cannot be combined with MAINT";
	if (w->n_user && w->n_group && (c->set_users || c->set_groups))
		return "Users and Groups are mutually exclusive";
	if (old && old->active && w->start_usec != old->start_usec)
		return "Reservation already started";
	return NULL;
}

/* With those of all others whose times it meets, its licences must be there. */
static int check_licences(const struct plan *p)
{
	struct sch_lic_ask *ask;
	uint32_t count = sch__lic_parse(p->want.row->licenses, p->arena, &ask);
	for (uint32_t i = 0; i < count; i++) {
		const struct sch_lic *lic = mu_map_get(&p->st->lics, ask[i].name, ask[i].len);
		uint64_t sum = ask[i].count;
		for (const struct sch_resv *r = sch__resv_next(p->st, NULL); r; r = sch__resv_next(p->st, r))
			if (r != p->old && given(r->row->licenses) &&
			    sch__resv_times_meet(&p->want, r, p->st->cluster->now_usec))
				sum += sch__lic_asked(r->row->licenses, &ask[i]);
		if (!lic || sum > lic->total)
			return mu_fail(p->err, MU_ELICENSE, "%s: other reservations keep %.*s at that time",
				       mu_strerror(MU_ELICENSE), (int)ask[i].len, ask[i].name);
	}
	return 0;
}

static int check_times(const struct plan *p, Mu__ReservationRow *w, const Mu__ReservationChanged *c)
{
	const char *invalid = as_slurm_24(p) ? "Invalid time specified" : "Invalid time value";
	int64_t now = p->st->cluster->now_usec, length = c->duration_sec < 0 ? YEAR_SEC : c->duration_sec;
	if (w->start_usec <= 0 || w->start_usec > INT64_MAX / 4 || w->end_usec < 0 ||
	    w->end_usec > INT64_MAX / 4 || length > 100 * YEAR_SEC)
		return mu_fail(p->err, MU_EINVAL, "%s", invalid);
	if (c->has_duration_sec && !c->row->has_end_usec)
		SCH_SET(w, end_usec, w->start_usec + length * SCH_USEC);
	else if (p->old && !c->row->has_end_usec) /* It moves, and is as long as it was. */
		SCH_SET(w, end_usec, w->start_usec + p->old->row->end_usec - p->old->row->start_usec);
	if (c->row->has_start_usec && w->flags & RESV_FLAG_TIME_FLOAT)
		SCH_SET(w, float_usec, w->start_usec > now ? w->start_usec - now : 0);
	bool floats = w->flags & RESV_FLAG_TIME_FLOAT;
	if (w->end_usec <= w->start_usec || (w->end_usec <= now && !floats))
		return mu_fail(p->err, MU_EINVAL, "%s", invalid);
	if ((w->flags & repeats) & ((w->flags & repeats) - 1))
		return mu_fail(p->err, MU_EINVAL, "A reservation repeats in one way only");
	int64_t period = w->flags & RESV_FLAG_HOURLY   ? 3600
			 : w->flags & RESV_FLAG_WEEKLY ? 7 * 86400
			 : w->flags & repeats	       ? 86400
						       : 0;
	if (period && w->end_usec - w->start_usec > period * SCH_USEC)
		return mu_fail(p->err, MU_EINVAL,
			       "A reservation that repeats must end before it begins again");
	return 0;
}

static char *new_name(const struct plan *p)
{
	const Mu__ReservationRow *w = p->want.row;
	const char *who = w->n_account ? w->account[0] : w->n_user ? w->user[0] : w->group[0];
	for (uint32_t i = p->st->cluster->next_resv_id ? p->st->cluster->next_resv_id : 1;; i++) {
		char *name = mu_arena_printf(p->arena, "%.200s_%u", who, i);
		if (!sch__resv(p->st, name))
			return name;
	}
}

static bool name_fits(const char *name)
{
	for (const char *c = name; *c; c++)
		if ((unsigned char)*c <= ' ' || strchr(",=/", *c))
			return false;
	return strlen(name) <= SCH_KEY_MAX;
}

/* ---- making and changing ---- */

static void merge_lists(Mu__ReservationRow *w, const Mu__ReservationChanged *c)
{
	const Mu__ReservationRow *from = c->row;
	if (c->set_users) {
		w->n_user = from->n_user;
		w->user = from->user;
		SCH_SET(w, deny_users, from->deny_users);
	}
	if (c->set_accounts) {
		w->n_account = from->n_account;
		w->account = from->account;
		SCH_SET(w, deny_accounts, from->deny_accounts);
	}
	if (c->set_groups) {
		w->n_group = from->n_group;
		w->group = from->group;
		w->n_gid = from->n_gid;
		w->gid = from->gid;
	}
}

/* The row as it would be, in the event's memory. */
static void merged(struct plan *p, const Mu__ReservationChanged *c)
{
	Mu__ReservationRow *w = mu_arena_alloc(p->arena, sizeof(*w));
	mu__reservation_row__init(w);
	if (p->old)
		*w = *p->old->row;
	uint64_t flags = (w->flags & ~c->flags_clear) | c->row->flags;
	bool nodes = given(c->row->nodes) || c->row->has_node_cnt || c->row->has_core_cnt || c->row->gres;
	bool resized = as_slurm_24(p) && c->row->has_node_cnt && !given(c->row->nodes);
	uint64_t kept = resized ? flags & RESV_FLAG_SPEC_NODES : 0;
	if (nodes) { /* A new choice of nodes replaces the old one whole. */
		w->gres = NULL;
		w->nodes = NULL;
		w->has_node_cnt = w->has_core_cnt = 0;
		w->node_cnt = w->core_cnt = 0;
		w->has_counts_cpus = w->counts_cpus = w->has_core_per_socket = w->core_per_socket = 0;
		w->n_cores = 0;
		flags = (flags & ~(RESV_FLAG_SPEC_NODES | RESV_FLAG_ALL_NODES)) | kept;
	}
	Mu__ReservationRow from = *c->row;
	from.n_user = from.n_account = from.n_group = from.n_gid = from.n_cores = 0;
	from.has_deny_users = from.has_deny_accounts = from.has_id = from.has_active = from.has_idle_usec = 0;
	from.has_utc_offset_sec = 0;
	from.creator = NULL;
	from.has_counts_cpus = from.counts_cpus && from.has_core_cnt;
	sch__merge(&w->base, &from.base);
	SCH_SET(w, flags, flags);
	merge_lists(w, c);
	if (w->flags & RESV_FLAG_PURGE_COMP && !w->purge_sec)
		SCH_SET(w, purge_sec, PURGE_SEC);
	p->want.row = w;
}

/* Within the time that it had it needs no look at others. */
static bool changes_place(const struct plan *p, const Mu__ReservationChanged *c)
{
	const Mu__ReservationRow *r = c->row, *w = p->want.row;
	bool same = p->old && !given(r->nodes) && !r->has_node_cnt && !r->has_core_cnt &&
		    !given(r->partition) && !given(r->features);
	if (r->gres || (p->old && w->flags & repeats & ~p->old->row->flags))
		return true;
	if (same && w->start_usec >= p->old->row->start_usec && w->end_usec <= p->old->row->end_usec)
		return false;
	return c->create || given(r->nodes) || r->has_node_cnt || r->has_core_cnt || r->has_start_usec ||
	       r->has_end_usec || c->has_duration_sec || given(r->partition) || given(r->features);
}

/* Nodes that the cluster chose, or that follow a partition, do not become named ones by a change. */
static void unname(struct plan *p, const Mu__ReservationChanged *c)
{
	Mu__ReservationRow *w = p->want.row;
	const uint64_t stay = RESV_FLAG_SPEC_NODES | RESV_FLAG_ALL_NODES | RESV_FLAG_STATIC;
	if (w->flags & RESV_FLAG_PART_NODES)
		w->nodes = (char *)"ALL";
	else if (!given(c->row->nodes) && (w->node_cnt || w->gres) && !w->core_cnt && !(w->flags & stay))
		w->nodes = NULL;
}

/* An update must not take the reservation from a job that has asked for it. */
static int check_access_kept(const struct plan *p)
{
	struct sch_resv_asker who;
	const struct sch_job *last = NULL;
	const char *name = p->old->row->name;
	for (const struct sch_job *j = p->old->refs ? sch__resv_job_after(p->st, name, 0) : NULL; j;
	     j = sch__resv_job_after(p->st, name, j->id)) {
		if (last && j->who == last->who && j->account == last->account && j->assoc == last->assoc)
			continue;
		last = j;
		sch__resv_asker(j, &who);
		if (sch__resv_open_to(p->st, p->old, &who) && !sch__resv_open_to(p->st, &p->want, &who))
			return mu_fail(p->err, MU_EBUSY,
				       "Job %u would lose access to the reservation; cancel or update it first", j->id);
	}
	return 0;
}

static int check(struct plan *p, const Mu__ReservationChanged *c)
{
	merged(p, c);
	Mu__ReservationRow *w = p->want.row;
	int rc = check_words(p, w);
	if (!rc)
		rc = check_times(p, w, c);
	if (!rc && p->old && as_slurm_24(p) && (c->set_users || c->set_accounts || c->set_groups))
		rc = check_access_kept(p);
	if (rc)
		return rc;
	if (c->create && !given(w->name))
		w->name = new_name(p);
	if (!name_fits(w->name))
		return mu_fail(p->err, MU_EINVAL, "A reservation's name has no blanks and none of , = /");
	if (!given(w->nodes) && !w->node_cnt && !w->core_cnt && !w->gres && !given(w->licenses))
		return mu_fail(p->err, MU_EINVAL, "Nodes, NodeCnt, CoreCnt or Licenses must be specified");
	bool moves = changes_place(p, c);
	const char *why = clash(p, c);
	if (why)
		return mu_fail(p->err, MU_EINVAL, "%s", why);
	if (moves)
		unname(p, c);
	if ((moves || given(c->row->licenses)) && !(w->flags & (RESV_FLAG_MAINT | RESV_FLAG_OVERLAP)))
		rc = check_licences(p);
	return !rc && moves ? find_nodes(p) : rc;
}

/* Jobs that run in it end with it. */
static void move_ends(struct sch_state *st, const struct sch_resv *r)
{
	uint64_t id = 0;
	for (struct sch_job *j = r->jobs ? mu_map_next_u64(&st->living, 0, &id) : NULL; j;
	     j = mu_map_next_u64(&st->living, id + 1, &id)) {
		if (!sch__rare(j)->resv || !sch__same(sch__rare(j)->resv->text, r->row->name))
			continue;
		sch__due_clear(st, j);
		j->run->resv_end_usec = sch__resv_job_end(st, r);
		sch__due_set(st, j);
		sch__touch(st, &j->rec);
	}
}

/* The time has come, or is over, or neither any more. */
static void set_active(struct sch_state *st, struct sch_resv *r, bool active)
{
	SCH_SET(r->row, active, active && !sch__resv_flag(r, RESV_FLAG_TIME_FLOAT));
	SCH_SET(r->row, idle_usec, r->row->active && !r->jobs && !r->refs ? st->cluster->now_usec : 0);
	sch__touch(st, &r->rec);
}

/* The caller then sets the flags of the nodes, once for all reservations that it has changed. */
static void settle(struct sch_ev *ev, struct sch_resv *r)
{
	struct sch_state *st = ev->st;
	sch__resv_set_zone(st, r, sch_recurring(st)->zone);
	sch__resv_derive(st, r);
	set_active(st, r, r->row->start_usec <= ev->now && r->row->end_usec > ev->now);
	move_ends(st, r);
	sch__touch(st, &r->rec);
	sch__resv_drop_plans(ev);
	sch__pass_restart(st);
}

static int create(struct sch_ev *ev, struct plan *p, const Mu__ReservationChanged *c)
{
	struct sch_state *st = ev->st;
	if (st->resvs.count >= SCH_RESVS_MAX)
		return mu_fail(&ev->err, MU_ELIMIT, "A cluster has at most %d reservations", SCH_RESVS_MAX);
	int rc = check(p, c);
	if (rc)
		return rc;
	Mu__ReservationRow *w = p->want.row;
	if (sch__resv(st, w->name))
		return mu_fail(&ev->err, MU_EEXIST, "Duplicate reservation name");
	if (sch__work_pending(st, MU__WORK_KIND__WORK_FORGET_RESERVATION) && sch__resv_job_after(st, w->name, 0))
		return mu_fail(&ev->err, MU_EBUSY,
			       "The jobs of the previous reservation %s are still being updated; try again", w->name);
	if (!st->cluster->next_resv_id)
		st->cluster->next_resv_id = 1;
	SCH_SET(w, id, st->cluster->next_resv_id++);
	w->creator = ev->author->user;
	struct sch_resv *r = sch__resv_build(st, sch__copy_message(&w->base));
	settle(ev, r);
	mu_fail(&ev->err, 0, "%s", r->row->name); /* The verdict's text tells a name that was made up. */
	return 0;
}

static void replace_row(struct sch_state *st, struct sch_resv *r, const Mu__ReservationRow *w)
{
	Mu__ReservationRow *copy = sch__copy_message(&w->base);
	for (uint32_t i = 0; i < r->part_count; i++)
		sch__resv_units_free(&r->part[i].units);
	sch__free(st, r->part, r->row->n_cores * sizeof(r->part[0]));
	r->part = NULL;
	r->part_count = 0;
	mu__reservation_row__free_unpacked(r->row, NULL);
	r->row = copy;
}

/* To the first time that is not over at NOW. If the clocks have changed in between, it keeps its local time. */
static void next_time(struct sch_state *st, struct sch_resv *r, int64_t now)
{
	const Mu__TimeZone *zone = sch_recurring(st)->zone;
	int64_t from, until;
	sch__resv_set_zone(st, r, zone);
	for (uint32_t k = 1; k < SCH_RESV_TIMES_MAX && sch__resv_time(r, now, k, &from, &until); k++) {
		int64_t change_usec = 0;
		if (sch__resv_follows_zone(st, r))
			change_usec = (mu_zone_offset_sec(zone, from / SCH_USEC) - r->row->utc_offset_sec) * SCH_USEC;
		if (until - change_usec <= now && k + 1 < SCH_RESV_TIMES_MAX)
			continue;
		SCH_SET(r->row, start_usec, from - change_usec);
		SCH_SET(r->row, end_usec, until - change_usec);
		sch__resv_set_zone(st, r, zone);
		return;
	}
}

static void remove_reservation(struct sch_ev *ev, struct sch_resv *r);

static int change_reservation(struct sch_ev *ev)
{
	Mu__ReservationChanged *c = ev->event->reservation_changed;
	static const Mu__ReservationRow nothing = MU__RESERVATION_ROW__INIT;
	if (!ev->author->operator_ && !sch__resv_user_deletes(ev->st, ev->author, c))
		return sch__refuse(&ev->err, sch__since(ev->st, SCH_LEVEL_RESV_RULES) ? MU_EUSER : MU_EPERM);
	if (!c->row)
		c->row = mu_arena_dup(ev->arena, &nothing, sizeof(nothing));
	struct sch_resv *r = sch__resv(ev->st, c->row->name);
	struct plan p = {.st = ev->st, .old = r, .arena = ev->arena, .err = &ev->err};
	if (c->create) {
		if (r)
			return mu_fail(&ev->err, MU_EEXIST, "Duplicate reservation name");
		return create(ev, &p, c);
	}
	if (!r)
		return sch__refuse(&ev->err, MU_ERESERVATION);
	if (c->remove) {
		if (r->jobs || (r->refs && as_slurm_24(&p)))
			return mu_fail(&ev->err, MU_EBUSY, "Requested reservation is in use");
		remove_reservation(ev, r);
		return 0;
	}
	if (c->skip) {
		if (!sch__resv_flag(r, repeats))
			return mu_fail(&ev->err, MU_EINVAL,
				       "Only a reservation that repeats can skip a time");
		next_time(ev->st, r, ev->now);
		settle(ev, r);
		return 0;
	}
	int rc = check(&p, c);
	if (rc)
		return rc;
	replace_row(ev->st, r, p.want.row);
	settle(ev, r);
	return 0;
}

int sch__evolve_reservation_changed(struct sch_ev *ev)
{
	int rc = change_reservation(ev);
	if (!rc)
		sch__resv_node_flags(ev->st);
	return rc;
}

/* ---- the end of a reservation ---- */

static void remove_reservation(struct sch_ev *ev, struct sch_resv *r)
{
	struct sch_state *st = ev->st;
	assert(r->jobs == 0);
	sch__jobs_forget_resv(ev, r);
	mu_map_del_str(&st->resvs, r->row->name);
	sch__gone(st, &r->rec);
	sch__resv_drop_plans(ev);
	sch__pass_restart(st);
}

/* ---- nodes that are to be replaced ---- */

static bool wants_another(const struct sch_resv *r, const struct sch_node *n)
{
	return (!n->usable && !(n->row->flags & NODE_FLAG_POWERING_DOWN)) || sch__resv_has_drained_gpu(r, n) ||
	       (sch__resv_flag(r, RESV_FLAG_REPLACE) && n->hold_count);
}

/* Does IN have the counted features that OUT has, and as many GPUs if those are counted? */
static bool is_as_good(const struct plan *p, const struct sch_node *out, const struct sch_node *in)
{
	for (uint32_t group = features_of(p).groups; as_slurm_24(p) && group-- > 0;)
		if (in_group(p, group, out) && !in_group(p, group, in))
			return false;
	return !sch__resv_parts_may_move(p->st, p->old) || worth_of(p, in) >= worth_of(p, out);
}

/* The first node of R from rank FROM on that is to go, or UINT32_MAX. */
static uint32_t next_to_go(const struct sch_state *st, const struct sch_resv *r, uint32_t from)
{
	uint32_t out = mu_bits_next(&r->nodes, from);
	while (out != UINT32_MAX && !wants_another(r, st->by_rank[out]))
		out = mu_bits_next(&r->nodes, out + 1);
	return out;
}

/* Nodes that may be able to come. On a full cluster there are none, which is found without a look at any node. */
static void find_spares(struct plan *p, struct sch_resv_spans *spans, struct mu_bits *ret)
{
	const struct sch_part *part = part_of(p);
	if (!part)
		return;
	mu_bits_copy(ret, &part->nodes);
	mu_bits_and(ret, &p->st->usable);
	mu_bits_andnot(ret, &p->st->in_use);
	mu_bits_andnot(ret, &p->old->nodes);
	if (mu_bits_next(ret, 0) == UINT32_MAX)
		return;
	sch__resv_find_taken(p->st, spans, &p->want, p->old, &p->taken);
	mu_bits_andnot(ret, &p->taken.whole);
}

/* Takes out of SPARES the first node that can replace OUT, and those before it that can replace none. */
static uint32_t take_spare(const struct plan *p, uint32_t out, struct mu_bits *spares)
{
	for (uint32_t in = mu_bits_next(spares, 0); in != UINT32_MAX; in = mu_bits_next(spares, in + 1)) {
		const struct sch_node *n = p->st->by_rank[in];
		bool is_free = !n->hold_count && suits(p, n) && worth_of(p, n) && free_whole(p, n);
		if (is_free && !is_as_good(p, p->st->by_rank[out], n))
			continue;
		mu_bits_clear(spares, in);
		if (is_free)
			return in;
	}
	return UINT32_MAX;
}

/* Whole nodes that the cluster chose are replaced unasked, but for a maintenance, in which they are meant to
 * go down. */
static bool replaces(const struct plan *p)
{
	const struct sch_resv *r = p->old;
	bool unasked = (r->row->node_cnt || sch__resv_parts_may_move(p->st, r)) && !r->row->core_cnt &&
		       !sch__resv_flag(r, RESV_FLAG_STATIC | RESV_FLAG_MAINT | RESV_FLAG_PART_NODES);
	bool ticks = sch__resv_flag(r, RESV_FLAG_TIME_FLOAT) || r->row->end_usec > p->st->cluster->now_usec;
	return ticks && (unasked || sch__resv_flag(r, RESV_FLAG_REPLACE | RESV_FLAG_REPLACE_DOWN)) &&
	       !sch__resv_flag(r, RESV_FLAG_SPEC_NODES | RESV_FLAG_ALL_NODES);
}

/* Whether R has a node to replace, and there is one to come. If so, RET gets its nodes after all that can be
 * replaced, up to the first that cannot. */
static bool find_replacements(const struct sch_state *st, const struct sch_resv *r, struct sch_resv_spans *spans,
			      struct mu_bits *ret)
{
	struct plan p = {.st = st, .want = {.row = r->row}, .old = r};
	struct mu_bits spares = {0};
	uint32_t out = replaces(&p) ? next_to_go(st, r, 0) : UINT32_MAX;
	bool any = false;
	if (out == UINT32_MAX)
		return false;
	find_spares(&p, spans, &spares);
	mu_bits_copy(ret, &r->nodes);
	for (; out != UINT32_MAX; out = next_to_go(st, r, out + 1)) {
		uint32_t in = take_spare(&p, out, &spares);
		if (in == UINT32_MAX)
			break;
		mu_bits_clear(ret, out);
		mu_bits_set(ret, in);
		any = true;
	}
	mu_bits_free(&spares);
	sch__resv_taken_free(&p.taken);
	return any;
}

/* Whether R has cores on a node that is out of service, and all of it fits elsewhere. If so, P gets the new row. */
static bool find_other_parts(const struct sch_state *st, const struct sch_resv *r, struct mu_arena *arena, struct plan *p)
{
	bool is_over = !sch__resv_flag(r, RESV_FLAG_TIME_FLOAT) && r->row->end_usec <= st->cluster->now_usec;
	if (!r->row->core_cnt || !sch__resv_parts_may_move(st, r) || is_over ||
	    next_to_go(st, r, 0) == UINT32_MAX)
		return false;
	*p = (struct plan){.st = st, .old = r, .arena = arena, .err = mu_arena_alloc(arena, sizeof(*p->err))};
	p->want.row = mu_arena_dup(arena, r->row, sizeof(*r->row));
	p->want.row->nodes = NULL;
	return find_nodes(p) == 0;
}

bool sch__resv_replace_due(const struct sch_state *st)
{
	MU_CLEANUP(sch__resv_spans_free) struct sch_resv_spans spans = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct plan moved;
	if (!sch__resvs_may_need_nodes(st))
		return false;
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		if (find_replacements(st, r, &spans, &nodes) || find_other_parts(st, r, &arena, &moved))
			return true;
	return false;
}

/* True if R has changed. */
static bool replace_nodes(struct sch_ev *ev, struct sch_resv *r, struct sch_resv_spans *spans)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct plan moved;
	if (find_replacements(ev->st, r, spans, &nodes))
		sch__replace(&r->row->nodes, fold(&(struct plan){.st = ev->st, .arena = ev->arena}, &nodes));
	else if (find_other_parts(ev->st, r, ev->arena, &moved))
		replace_row(ev->st, r, moved.want.row);
	else
		return false;
	if (r->row->core_cnt)
		sch__resv_spans_free(spans);
	settle(ev, r);
	return true;
}

/* ---- time ---- */

/* True if R has changed or is gone. */
static bool one_tick(struct sch_ev *ev, struct sch_resv *r, struct sch_resv_spans *spans)
{
	struct sch_state *st = ev->st;
	Mu__ReservationRow *w = r->row;
	if (sch__resv_flag(r, RESV_FLAG_TIME_FLOAT))
		return replace_nodes(ev, r, spans);
	bool purge = sch__resv_flag(r, RESV_FLAG_PURGE_COMP) && w->idle_usec &&
		     w->idle_usec + w->purge_sec * SCH_USEC <= ev->now;
	if (purge || w->end_usec <= ev->now) {
		if (sch__resv_flag(r, repeats)) {
			next_time(st, r, ev->now);
			set_active(st, r, w->start_usec <= ev->now);
		} else if (!r->jobs) {
			remove_reservation(ev, r);
		} else if (w->active) {
			set_active(st, r, false);
		} else {
			return false;
		}
	} else if (!w->active && w->start_usec <= ev->now) {
		set_active(st, r, true);
	} else {
		return replace_nodes(ev, r, spans);
	}
	sch__resv_spans_free(spans);
	sch__wake(st);
	return true;
}

void sch__resv_tick(struct sch_ev *ev)
{
	MU_CLEANUP(sch__resv_spans_free) struct sch_resv_spans spans = {0};
	bool changed = false;
	if (!sch__resvs_may_be_due(ev->st) && !sch__resvs_may_need_nodes(ev->st))
		return;
	struct sch_resv *r = sch__resv_next(ev->st, NULL);
	while (r) {
		struct sch_resv *next = sch__resv_next(ev->st, r); /* R may go. */
		if (one_tick(ev, r, &spans))
			changed = true;
		r = next;
	}
	if (changed)
		sch__resv_node_flags(ev->st);
}
