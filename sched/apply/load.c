/* sched/apply/load.c: rows to State: kinds in ascending order, then everything that is derived. The only other
 * place that knows all derived things is evolve, which keeps them up: a test compares the two. */

#include <assert.h>
#include <stdlib.h>

#include "sched/job/evolve_attempt.h"
#include "proto/layout/request.h"
#include "proto/schema/require_level.h"
#include "sched/job/resolve.h"
#include "sched/policy/quota_setup.h"
#include "sched/record/numbered.h"
#include "sched/recurring/trigger_watch.h"
#include "sched/row_hash.h"
#include "sched/state/gpu_drain.h"
#include "sched/stored_row.h"
#include "sched/state/gpu_hold.h"
#include "sched/state/account.h"
#include "sched/apply/answers.h"
#include "sched/apply/load.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/state/depend_index.h"
#include "sched/state/digest.h"
#include "sched/state/errand_index.h"
#include "sched/state/fairshare.h"
#include "sched/needs/gpus.h"
#include "sched/record/intern.h"
#include "sched/state/partition.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/resv.h"
#include "sched/state/room.h"
#include "sched/state/rows.h"
#include "sched/state/rows_job.h"
#include "sched/needs/shape.h"
#include "sched/state/tally.h"
#include "sched/state/user_load.h"
#include "sched/state/work.h"
#include "sched/state/recent_changes.h"

static int bad_row(struct mu_err *err, uint8_t kind)
{
	return mu_fail(err, MU_EPROTO, "a row of kind %u does not decode", kind);
}

/* Parses into malloc memory, after the arena's checks. */
static void *open_row(const ProtobufCMessageDescriptor *type, const uint8_t *row, size_t len)
{
	struct mu_arena arena = {0};
	ProtobufCMessage *m = mu_pb_unpack(type, row, len, &arena);
	void *copy = m ? sch__copy_message(m) : NULL;
	mu_arena_free(&arena);
	return copy;
}

static int load_cluster(struct sch_state *st, const uint8_t *row, size_t len, struct mu_err *err)
{
	Mu__ClusterRow *c = open_row(&mu__cluster_row__descriptor, row, len);
	if (!c)
		return bad_row(err, SCH_ROW_CLUSTER);
	mu__cluster_row__free_unpacked(st->cluster, NULL);
	st->cluster = c;
	if (!sch__changes_are_valid(c))
		return bad_row(err, SCH_ROW_CLUSTER);
	return mu_refuse_unreleased_level(c->level, err);
}

static int load_config(struct sch_state *st, const uint8_t *row, size_t len, struct mu_err *err)
{
	Mu__ConfigRow *c = open_row(&mu__config_row__descriptor, row, len);
	if (!c)
		return bad_row(err, SCH_ROW_CONFIG);
	mu__config_row__free_unpacked(st->config.row, NULL);
	st->config.row = c;
	st->config.rec.counted = true;
	return 0;
}

static int load_part(struct sch_state *st, const uint8_t *row, size_t len, struct mu_err *err)
{
	Mu__PartitionRow *r = open_row(&mu__partition_row__descriptor, row, len);
	if (!r)
		return bad_row(err, SCH_ROW_PARTITION);
	if (!r->conf || !r->conf->name || sch__part(st, r->conf->name)) {
		mu__partition_row__free_unpacked(r, NULL);
		return mu_fail(err, MU_ECORRUPT, "a partition row without a name, or twice");
	}
	sch__part_build(st, r);
	return 0;
}

static int load_node(struct sch_state *st, const uint8_t *row, size_t len, struct mu_err *err)
{
	struct sch_node *n;
	Mu__NodeRow *r = open_row(&mu__node_row__descriptor, row, len);
	if (!r)
		return bad_row(err, SCH_ROW_NODE);
	if (!r->name || !r->conf || sch__node(st, r->name) || r->n_gres > SCH_GRES_PER_NODE) {
		mu__node_row__free_unpacked(r, NULL);
		return mu_fail(err, MU_ECORRUPT, "a node row without name or configuration, or twice");
	}
	for (size_t i = 0; i < r->n_gres; i++) { /* What is taken follows from the jobs. */
		r->gres[i]->n_used_index = 0;
		while (r->gres[i]->n_share)
			mu__gpu_share__free_unpacked(r->gres[i]->share[--r->gres[i]->n_share], NULL);
		SCH_SET(r->gres[i], used, 0);
	}
	sch__gpu_hold_hide(r);
	return sch__node_build(st, r, &n);
}

static int load_key(struct sch_state *st, const uint8_t *row, size_t len, struct mu_err *err)
{
	Mu__NodeKeyRow *r = open_row(&mu__node_key_row__descriptor, row, len);
	if (!r)
		return bad_row(err, SCH_ROW_NODE_KEY);
	if (!r->node || mu_map_get_str(&st->node_key, r->node)) {
		mu__node_key_row__free_unpacked(r, NULL);
		return mu_fail(err, MU_ECORRUPT, "a node key row without a node, or twice");
	}
	struct sch_key_rec *k = sch__alloc(st, sizeof(*k));
	k->rec.kind = SCH_ROW_NODE_KEY;
	k->rec.change = UINT32_MAX;
	k->row = r;
	mu_map_put_str(&st->node_key, r->node, k);
	return 0;
}

/* Accounts and what belongs to them. */
static int load_accounts(struct sch_state *st, uint8_t kind, const uint8_t *row, size_t len,
			 struct mu_err *err)
{
	const ProtobufCMessageDescriptor *type = kind == SCH_ROW_ACCOUNT ? &mu__account_row__descriptor
						 : kind == SCH_ROW_USER	 ? &mu__user_row__descriptor
						 : kind == SCH_ROW_ASSOC ? &mu__assoc_row__descriptor
						 : kind == SCH_ROW_CATALOG ? &mu__catalog_row__descriptor
									 : &mu__qos_row__descriptor;
	void *m = open_row(type, row, len);
	return m ? sch__accounts_load(st, kind, m, err) : bad_row(err, kind);
}

static void count_job(struct sch_state *st, struct sch_job *j, struct mu_view row)
{
	struct sch_key key;
	sch__rec_key(&j->rec, &key);
	sch_row_hash(&key, row.data, row.len, &j->rec.hash);
	mu_hash_sum_add(&st->sum, &j->rec.hash);
	j->rec.counted = true;
}

static int load_job(struct sch_state *st, struct mu_view row, bool stored, struct mu_err *err)
{
	const Mu__JobRow *decoded = sch__job_decode(st, row);
	if (!decoded)
		return bad_row(err, SCH_ROW_JOB);
	int rc = sch__job_load(st, decoded, err);
	if (rc || !stored)
		return rc;
	struct sch_job *j = sch__job(st, decoded->id);
	if (!j->run)
		count_job(st, j, row);
	return 0;
}

/* Jobs, steps and answers become records of our own: the decoded row is scratch. */
static int load_record(struct sch_state *st, uint8_t kind, const uint8_t *row, size_t len, bool stored,
		       struct mu_err *err)
{
	const ProtobufCMessageDescriptor *type = kind == SCH_ROW_STEP	 ? &mu__step_row__descriptor
						 : kind == SCH_ROW_ARRAY ? &mu__array_row__descriptor
									 : &mu__answer_row__descriptor;
	mu_arena_reset(&st->scratch->event);
	if (kind == SCH_ROW_JOB)
		return load_job(st, (struct mu_view){row, len}, stored, err);
	ProtobufCMessage *m = mu_pb_unpack(type, row, len, &st->scratch->event);
	if (!m)
		return bad_row(err, kind);
	if (kind == SCH_ROW_ARRAY)
		return sch__array_load(st, (Mu__ArrayRow *)m, err);
	if (kind == SCH_ROW_STEP)
		return sch__step_load(st, (Mu__StepRow *)m)
			   ? mu_fail(err, MU_ECORRUPT, "a step row without its job, or twice")
			   : 0;
	sch__answer_load(st, (Mu__AnswerRow *)m, (struct mu_view){row, stored ? len : 0});
	return 0;
}

int sch_load_row(struct sch_state *st, uint8_t kind, const uint8_t *row, size_t len, struct mu_err *err)
{
	st->loading = true;
	switch (kind) {
	case SCH_ROW_CLUSTER:
		return load_cluster(st, row, len, err);
	case SCH_ROW_CONFIG:
		return load_config(st, row, len, err);
	case SCH_ROW_PARTITION:
		return load_part(st, row, len, err);
	case SCH_ROW_NODE:
		return load_node(st, row, len, err);
	case SCH_ROW_NODE_KEY:
		return load_key(st, row, len, err);
	case SCH_ROW_ACCOUNT:
	case SCH_ROW_USER:
	case SCH_ROW_ASSOC:
	case SCH_ROW_QOS:
	case SCH_ROW_CATALOG:
		return load_accounts(st, kind, row, len, err);
	case SCH_ROW_CRONTAB:
	case SCH_ROW_TRIGGER:
	case SCH_ROW_RECURRING:
	case SCH_ROW_WORK:
	case SCH_ROW_DEPENDENCY:
	case SCH_ROW_FAIR_SHARE:
	case SCH_ROW_RUN_HISTORY:
	case SCH_ROW_ACCESS:
		return sch__numbered_load(st, kind, row, len, err);
	case SCH_ROW_RESERVATION: {
		Mu__ReservationRow *r = open_row(&mu__reservation_row__descriptor, row, len);
		return r ? sch__resv_load(st, r, err) : bad_row(err, kind);
	}
	case SCH_ROW_JOB:
	case SCH_ROW_STEP:
	case SCH_ROW_ANSWER:
	case SCH_ROW_ARRAY:
		return load_record(st, kind, row, len, false, err);
	default:
		return mu_fail(err, MU_EPROTO, "%u is no kind of row", kind);
	}
}

int sch_load_stored_row(struct sch_state *st, uint8_t kind, struct mu_view row, struct mu_err *err)
{
	if (kind != SCH_ROW_JOB && kind != SCH_ROW_ANSWER)
		return sch_load_row(st, kind, row.data, row.len, err);
	st->loading = true;
	return load_record(st, kind, row.data, row.len, true, err);
}

/* ---- what is derived ---- */

static int order_nodes(struct sch_state *st, struct mu_err *err)
{
	st->node_count = (uint32_t)st->node_by_name.count;
	st->node = sch__alloc(st, st->node_count * sizeof(st->node[0]));
	st->by_rank = sch__alloc(st, st->node_count * sizeof(st->node[0]));
	const uint8_t *key = NULL;
	size_t len = 0;
	bool ok = true;
	for (struct sch_node *n = mu_map_seek(&st->node_by_name, NULL, 0, 0, &key, &len); n;
	     n = mu_map_seek(&st->node_by_name, key, len, 1, &key, &len)) {
		ok = ok && n->order < st->node_count && !st->node[n->order];
		if (ok)
			st->node[n->order] = n;
	}
	if (ok)
		return 0;
	sch__free(st, st->node, st->node_count * sizeof(st->node[0]));
	sch__free(st, st->by_rank, st->node_count * sizeof(st->node[0]));
	st->node = st->by_rank = NULL;
	st->node_count = 0;
	return mu_fail(err, MU_ECORRUPT, "node rows are not numbered from 0 without holes");
}

void sch__load_shape(struct sch_state *st, struct sch_job *j)
{
	Mu__JobSpec *spec = sch__spec_open(j->spec, &st->scratch->event);
	struct sch_want w = {0};
	sch__want_size_of(st, j, spec, &w);
	j->shape = sch__shape(st, spec, &w);
}

static int take_holds(struct sch_state *st, struct sch_job *j, struct sch_alloc *a, uint32_t count, bool left)
{
	for (uint32_t i = 0; i < count; i++) {
		if (a[i].released)
			continue;
		if (j->is_node_test) {
			if (a[i].node->test.job)
				return MU_ECORRUPT;
			sch__hold_add(st, j, &a[i]);
			continue;
		}
		/* Attempts of one job may differ in it, so the present one must be taken last. */
		j->exclusive = a[i].parked ? a[i].parked == 2 : a[i].node->row->exclusive;
		sch__show_drained_gpus(a[i].node);
		/* Of memory a node may have less by now than its jobs were given. */
		if (!sch__room_apart(&a[i].node->room, a[i].node, &a[i], UINT32_MAX))
			return MU_ECORRUPT;
		sch__hold_add(st, j, &a[i]);
		if (left && !a[i].lost)
			sch__hold_leave(st, j, &a[i], true);
	}
	return 0;
}

/* Whether A and B agree in all that sch__load_shape reads. */
static bool same_request(const struct sch_job *a, const struct sch_job *b)
{
	return a->spec == b->spec && a->nodes_min == b->nodes_min && a->nodes_max == b->nodes_max &&
	       a->ntasks == b->ntasks && a->cpus_per_task == b->cpus_per_task && a->mem_cpu_mib == b->mem_cpu_mib;
}

static void index_name(struct sch_state *st, struct sch_job *j, const struct sch_job *before)
{
	if (!before || before->spec != j->spec || mu_job_state_ended(before->state)) {
		sch__name_index(st, j, true);
		return;
	}
	j->name_key = before->name_key;
	sch__name_index_twin(st, j);
}

/* Consecutive jobs that count as submitted in the same tallies, and are not counted there yet. */
struct submit_batch {
	const struct sch_job *first; /* NULL: the batch is empty */
	struct sch_submit_group jobs;
};

static void count_batch(struct sch_state *st, const struct submit_batch *batch)
{
	if (batch->first)
		sch__count_submit_group(st, batch->first->assoc, &batch->jobs, 1);
}

static bool same_tallies(const struct sch_job *a, const struct sch_job *b)
{
	return a->assoc == b->assoc && a->who == b->who && a->account == b->account && a->qos == b->qos &&
	       a->shape == b->shape;
}

static void add_to_batch(struct sch_state *st, struct submit_batch *batch, const struct sch_job *j)
{
	struct sch_submit_group one;

	if (!batch->first || !same_tallies(batch->first, j)) {
		count_batch(st, batch);
		batch->first = j;
		sch__submit_group_of(j, &batch->jobs);
		return;
	}
	sch__submit_group_of(j, &one);
	batch->jobs.submits += one.submits;
	batch->jobs.accruing += one.accruing;
}

/* BEFORE is the job that was derived last, or NULL. */
static int derive_job(struct sch_state *st, struct sch_job *j, const struct sch_job *before,
		      struct submit_batch *batch, struct mu_err *err)
{
	mu_arena_reset(&st->scratch->event);
	if (before && same_request(j, before)) {
		j->shape = before->shape;
		j->shape->refs++;
	} else {
		sch__load_shape(st, j);
	}
	if (!j->run && (sch__lives(j) || j->state == JOB_COMPLETING))
		return mu_fail(err, MU_ECORRUPT, "job row %u runs nowhere", j->id);
	if (j->run && j->run->next) {
		sch__load_shape(st, j->run->next);
		sch__named_part_refs(st, j->run->next, 1);
	}
	if (j->state == JOB_PENDING)
		add_to_batch(st, batch, j);
	else if (!mu_job_state_ended(j->state))
		sch__count_submit(st, j, 1);
	if (!mu_job_state_ended(j->state))
		sch__job_split_refs(st, j);
	sch__job_count(st, j, 1);
	st->job_tasks += sch__job_size(j);
	if (j->run) {
		for (uint32_t i = 0; i < j->run->alloc_count; i++) {
			j->run->open += !j->run->alloc[i].released && !j->run->alloc[i].lost;
			j->run->ready += j->run->alloc[i].ready;
		}
		if (take_holds(st, j, j->run->left, j->run->left_count, true) ||
		    take_holds(st, j, j->run->alloc, j->run->alloc_count, false))
			return mu_fail(err, MU_ECORRUPT, "job row %u holds what another job holds", j->id);
	}
	if (j->eligible_usec < 0 || j->end_usec < 0 || sch__rare(j)->deadline_usec < 0 || j->start_usec < 0)
		return mu_fail(err, MU_ECORRUPT, "job row %u has a moment before the calendar", j->id);
	if (!mu_job_state_ended(j->state))
		index_name(st, j, before);
	sch__depend_index(st, j, j->state == JOB_PENDING);
	sch__queue_in(st, j);
	sch__due_set(st, j);
	sch__tomb_in(st, j);
	sch__errand_index(st, j, true);
	return 0;
}

static int derive_jobs(struct sch_state *st, struct mu_err *err)
{
	struct sch_packed_walk walk;
	struct submit_batch batch = {0};
	int rc = 0;
	for (struct sch_job *j = sch__packed_seek(&st->jobs, NULL, 0, false, &walk), *before = NULL; j && !rc;
	     before = j, j = sch__packed_next(&walk))
		rc = derive_job(st, j, before, &batch, err);
	count_batch(st, &batch);
	for (uint32_t i = 0; i < st->node_count && !rc; i++) {
		if (!st->node[i]->has_overlaps)
			continue;
		sch__overlaps_count(st->node[i]);
		sch__node_index(st, st->node[i]);
	}
	return rc ? rc : sch__array_check_loaded(st, err);
}

static int count_row(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct sch_state *st = arg;
	struct mu_hash hash;
	sch_row_hash(key, row, len, &hash);
	if (key->kind == SCH_ROW_CLUSTER)
		return 0;
	mu_hash_sum_add(&st->sum, &hash);
	struct sch_rec *rec = sch__rec_find(st, key);
	if (rec) {
		rec->hash = hash;
		rec->counted = true;
	}
	return 0;
}

static void count_jobs(struct sch_state *st)
{
	struct sch_packed_walk walk;
	struct mu_buf *row = &st->scratch->row;

	for (struct sch_job *j = sch__packed_seek(&st->jobs, NULL, 0, false, &walk); j; j = sch__packed_next(&walk)) {
		if (!j->rec.counted && !st->is_excerpt) {
			mu_buf_reset(row);
			sch__rec_pack(st, &j->rec, row);
			count_job(st, j, (struct mu_view){row->data, row->len});
		}
		sch__user_load_update(st, j);
	}
}

/* Packs the rows that were not counted as they came, so the digest also shows whether they were loaded whole. */
static void count_rows(struct sch_state *st)
{
	for (uint8_t kind = SCH_ROW_CLUSTER; kind < SCH_ROW_KINDS; kind++)
		if (kind == SCH_ROW_JOB)
			count_jobs(st);
		else if (kind != SCH_ROW_ANSWER && !st->is_excerpt)
			sch_rows(st, kind, count_row, st);
}

int sch_load_done(struct sch_state *st, struct mu_err *err)
{
	st->loading = true;
	sch__config_derive(st);
	int rc = order_nodes(st, err);
	if (rc)
		return rc;
	sch__parts_order(st);
	sch__rank_all(st);
	sch__policy(st);
	rc = sch__accounts_load_done(st, err);
	if (rc)
		return rc;
	sch__order_again(st);
	sch__quota_setup(st);
	rc = derive_jobs(st, err);
	if (rc)
		return rc;
	for (uint32_t i = 0; i < st->node_count; i++)
		sch__node_moments_index(st, st->node[i]);
	sch__triggers_load_done(st);
	sch__work_load_done(st);
	count_rows(st);
	st->loading = false;
	st->wake_pos = st->cluster->entries;
	return 0;
}
