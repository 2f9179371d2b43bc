/* sched/explain/imagined.c: see imagined.h. */
#include "sched/explain/imagined.h"

#include "sched/backfill/preview.h"
#include "sched/backfill/setup.h"
#include "sched/explain/describe.h"
#include "sched/needs/shape.h"
#include "sched/policy/priority.h"
#include "sched/state/account_quota.h"
#include "sched/state/job_ids.h"
#include "sched/state/precedence.h"

/* What a cycle does not count by itself. */
enum { STEPS_PER_CYCLE = 100, STEPS_PER_PLAN = 4 };

static struct sch_str *text_in(struct mu_arena *arena, const char *text)
{
	if (!text || !*text)
		return NULL;
	size_t len = strlen(text);
	struct sch_str *s = mu_arena_alloc(arena, sizeof(*s) + len + 1);

	s->len = (uint32_t)len;
	memcpy(s->text, text, len + 1);
	return s;
}

static struct sch_spec *packed_in(struct mu_arena *arena, const Mu__JobSpec *spec)
{
	size_t len = mu__job_spec__get_packed_size(spec);
	struct sch_spec *packed = mu_arena_alloc(arena, sizeof(*packed) + len);

	packed->len = (uint32_t)mu__job_spec__pack(spec, packed->bytes);
	packed->nice = spec->nice;
	return packed;
}

static void imagine_shape(const Mu__JobSpec *spec, const struct sch_want *want, struct mu_arena *arena,
			  struct sch_shape *ret)
{
	sch__shape_in(arena, spec, want, ret);
	sch__shape_key(spec, want, &ret->key);
	ret->first = want->part[0];
	ret->part_count = want->part_count;
	ret->part = mu_arena_alloc(arena, want->part_count * sizeof(void *));
	for (uint32_t i = 0; i < want->part_count; i++)
		ret->part[i] = text_in(arena, want->part[i]->row->conf->name);
}

void sch__imagine(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
		  const struct sch_want *want, struct mu_arena *arena, struct sch_imagined *ret)
{
	int64_t now = st->cluster->now_usec;

	ret->rare = (struct sch_job_rare){.licenses = text_in(arena, spec->licenses),
					  .resv_want = text_in(arena, spec->reservation),
					  .time_min_sec = spec->time_min_sec};
	imagine_shape(spec, want, arena, &ret->shape);
	struct sch_person *who = mu_arena_alloc(arena, sizeof(*who) + author->n_groups * sizeof(uint32_t));

	*who =
	    (struct sch_person){.uid = author->uid, .gid = author->gid, .user = text_in(arena, author->user)};
	for (; who->group_count < author->n_groups; who->group_count++)
		who->groups[who->group_count] = author->groups[who->group_count];
	ret->job = (struct sch_job){.id = sch__job_ids_find(st, 1),
				    .id_cycle = st->cluster->id_cycle,
				    .state = JOB_PENDING,
				    .spec = packed_in(arena, spec),
				    .who = who,
				    .shape = &ret->shape,
				    .assoc = want->assoc,
				    .account = text_in(arena, want->account),
				    .qos = text_in(arena, want->qos),
				    .rare = &ret->rare,
				    .nodes_min = want->nodes_min,
				    .nodes_max = want->nodes_max,
				    .nodes_estimate = want->nodes_estimate,
				    .ntasks = want->ntasks,
				    .cpus_per_task = want->cpus_per_task,
				    .mem_node_mib = want->mem_node_mib,
				    .mem_cpu_mib = want->mem_cpu_mib,
				    .time_limit_sec = want->time_limit_sec,
				    .limit_given = spec->has_time_limit_sec,
				    .submit_usec = now,
				    .eligible_usec = spec->begin_usec > now ? spec->begin_usec : now};
	ret->job.priority = sch__priority(st, &ret->job, spec, author->operator_);
	ret->job.borrow_choice = sch__borrow_choice(spec);
	ret->job.queue_key = sch__queue_key(st, &ret->job);
}

void sch__imagine_as_update(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_job *old,
			    struct sch_imagined *imagined)
{
	struct sch_job *job = &imagined->job;

	job->id = old->id;
	job->id_cycle = old->id_cycle;
	job->id_offset = old->id_offset;
	job->array = old->array;
	job->task = old->task;
	job->run = old->run;
	job->attempt = old->attempt;
	job->submit_usec = old->submit_usec;
	job->accrue_usec = old->accrue_usec;
	job->limit_granted = old->limit_granted && job->shape->first == old->shape->first;
	if (old->eligible_usec && old->eligible_usec < job->eligible_usec)
		job->eligible_usec = old->eligible_usec;
	job->priority_fixed = old->priority && old->priority_fixed;
	job->priority = job->priority_fixed ? old->priority : sch__priority_plain(st, job, spec);
	job->queue_key = sch__queue_key(st, job);
}

struct sch_start_now sch__try_start(const struct sch_state *st, const struct sch_job *job,
				    int64_t *steps_left, struct mu_arena *arena)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_cycle c;

	sch__preview_open(&c, st, &scratch);
	struct sch_preview preview = sch__preview(&c, job);

	*steps_left -=
	    (int64_t)(c.steps + STEPS_PER_CYCLE + st->plans.count * STEPS_PER_PLAN + st->node_count);
	sch__cycle_close(&c);
	for (uint32_t i = 0; i < preview.count; i++)
		mu_bits_set(&nodes, preview.pick[i].node->rank);
	/* The timeline lets victims without a grace time leave a moment after now. */
	if (preview.start_usec == st->cluster->now_usec + 1)
		preview.start_usec--;
	return (struct sch_start_now){preview.start_usec, preview.preempts, preview.reason,
				      sch__describe_nodes(st, &nodes, arena)};
}
