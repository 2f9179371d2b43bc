/* sched/backfill/memo.c: see memo.h. */
#include "sched/backfill/memo.h"

#include "sched/backfill/lasting.h"
#include "sched/select/filter.h"
#include "sched/state/recovery.h"
#include "sched/state/resv_index.h"

void *sch__memo(struct sch_cycle *c, const uint64_t *key, size_t key_bytes, size_t size)
{
	if (!sch__takes_shortcuts(c->st))
		return mu_arena_alloc(c->arena, size);
	return sch__table_record(&c->memo->answers, c->arena, key, key_bytes / sizeof(*key), size);
}

void sch__memo_done(struct sch_cycle *c)
{
	for (size_t i = 0; i < c->memo->requests.count; i++)
		sch__request_done(c->memo->requests.v[i]);
	for (size_t i = 0; i < c->memo->credits.count; i++)
		mu_map_clear(&((struct sch_extra *)c->memo->credits.v[i])->tally);
}

/* ---- requests ---- */

struct kept_request {
	struct sch_request request;
	struct sch_shape shape; /* as of the last slice that has used it */
	uint64_t slice;
	uint64_t node_states; /* 1 + that of the timeline cache, for which it has its reason */
};

static void make_request(struct sch_cycle *c, const struct sch_part *part,
			 const struct sch_request_terms *terms, struct kept_request *kept)
{
	MU_CLEANUP(sch__request_done) struct sch_request request;

	sch__request_init(c->st, &kept->shape, part, terms, c->arena, &request);
	kept->request = request;
	kept->request.least.device = mu_arena_strdup(c->lasting->arena, request.least.device);
	kept->request.nodes = sch__lasting_nodes(c, &request.nodes);
	kept->request.required = sch__lasting_nodes(c, &request.required);
}

static void find_reason(struct sch_cycle *c, struct kept_request *kept)
{
	/* With MaxPoweredUpNodes, it also matters which nodes are powered up. */
	if (kept->node_states == c->cache->node_states + 1 && !c->st->config.max_powered_nodes)
		return;
	kept->node_states = c->cache->node_states + 1;
	kept->request.reason = REASON_None;
	kept->request.detail = NULL;
	sch__request_find_reason(c->st, &kept->request, c->arena);
	kept->request.detail = mu_arena_strdup(c->lasting->arena, kept->request.detail);
}

static struct kept_request *record_for(struct sch_cycle *c, const struct sch_shape *shape,
				       const struct sch_part *part, const struct sch_request_terms *terms)
{
	enum { OTHER_WORDS = 6 };
	const struct sch_state *st = c->st;
	uint64_t site =
	    (uint64_t)st->cluster->level << 2 | (st->user_shapes > 0) << 1 | (st->block_shapes > 0);
	uint64_t key[OTHER_WORDS + sizeof(*terms) / sizeof(uint64_t)] = {
	    site << 8 | SCH_ASK_REQUEST, (uintptr_t)part, shape->family[0], shape->family[1], shape->mem_mib,
	    shape->cpus_per_task};

	memcpy(key + OTHER_WORDS, terms, sizeof(*terms));
	if (shape->refs && !terms->tried_by)
		return sch__lasting_record(c, key, sizeof key, sizeof(struct kept_request));
	/* An imagined shape has no family, and the nodes that a job has tried change. */
	key[2] = (uintptr_t)shape;
	return sch__memo(c, key, sizeof key, sizeof(struct kept_request));
}

const struct sch_request *sch__cycle_request(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part)
{
	struct sch_request_terms terms = sch__request_terms(c->st, job, part);
	uint64_t slice = sch__lasting(c)->slices;

	if (!sch__personal(c->st))
		terms.uid = 0;
	struct kept_request *kept = record_for(c, job->shape, part, &terms);

	if (kept->slice == slice)
		return &kept->request;
	kept->shape = *job->shape;
	if (!kept->slice)
		make_request(c, part, &terms, kept);
	kept->slice = slice;
	find_reason(c, kept);
	return &kept->request;
}

static const struct sch_request *request_within(struct sch_cycle *c, const struct sch_request *request,
						const struct mu_bits *nodes)
{
	struct sch_request **within =
	    SCH_MEMO(c, struct sch_request *, SCH_ASK_REQUEST_WITHIN, (uintptr_t)request, (uintptr_t)nodes);

	if (!*within) {
		*within = sch__copy_request(c, request);
		mu_bits_and(&(*within)->nodes, nodes);
	}
	return *within;
}

const struct sch_request *sch__scope_request(struct sch_cycle *c, const struct sch_scope *scope,
					     const struct sch_job *job, const struct sch_part *part)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};
	const struct sch_request *request = sch__cycle_request(c, job, part);

	if (scope->rights.nodes)
		request = request_within(c, request, scope->rights.nodes);
	if (!scope->same_nodes)
		return request;
	struct sch_request *own = sch__copy_request(c, request);

	sch__kept_nodes(c->st, job, &kept);
	mu_bits_and(&kept, scope->nodes);
	mu_bits_and(&kept, &own->nodes);
	mu_bits_or(&own->required, &kept);
	return own;
}

struct sch_request *sch__copy_request(struct sch_cycle *c, const struct sch_request *request)
{
	struct sch_request *copy = mu_arena_dup(c->arena, request, sizeof(*request));

	copy->nodes = copy->required = (struct mu_bits){0};
	mu_bits_copy(&copy->nodes, &request->nodes);
	mu_bits_copy(&copy->required, &request->required);
	sch__list_add(c, &c->memo->requests, copy);
	return copy;
}

/* ---- reservations ---- */

bool sch__mask_reserved(struct sch_cycle *c, const struct sch_resv *resv, int64_t until_usec,
			struct mu_bits *nodes)
{
	uint32_t count = sch__resvs_before(c->st, until_usec), words = c->st->node_count / 64 + 1;

	if (resv) {
		c->steps += count;
		return sch__resv_mask(c->st, resv, c->now_usec, until_usec, nodes);
	}
	if (!count)
		return false;
	struct mu_bits *open = SCH_MEMO(c, struct mu_bits, SCH_ASK_UNRESERVED_NODES, (uint64_t)until_usec);

	if (!open->word) {
		*open = (struct mu_bits){mu_arena_reserve(c->arena, words * sizeof(uint64_t)), words};
		memset(open->word, UINT8_MAX, words * sizeof(uint64_t));
		(void)sch__resv_mask(c->st, NULL, c->now_usec, until_usec, open);
		c->steps += count;
	}
	mu_bits_and(nodes, open);
	return true;
}

const char *sch__reserved_text(struct sch_cycle *c, const struct sch_request *request,
			       const struct sch_resv *resv, int64_t length_usec)
{
	struct answer {
		bool is_known;
		const char *text;
	};
	uint32_t count = sch__resvs_before(c->st, c->now_usec + length_usec);

	if (!resv && !count)
		return NULL;
	struct answer *answer = SCH_MEMO(c, struct answer, SCH_ASK_RESERVED_TEXT, (uintptr_t)request,
					 (uintptr_t)resv, (uint64_t)length_usec);

	if (!answer->is_known) {
		answer->is_known = true;
		answer->text = sch__resv_kept(c->st, &request->need, request->need.part, &request->nodes,
					      &request->required, resv, length_usec);
		c->steps += count;
	}
	return answer->text;
}
