/* sched/state/user_load.c: see user_load.h. */
#include "sched/state/user_load.h"

#include "proto/base/fixed.h"
#include "proto/base/min_max.h"
#include "proto/value/array.h"
#include "sched/needs/shape.h"
#include "sched/state/run_history.h"

/* These keep the sums of many jobs within 64 bits. */
#define JOB_LOAD_MAX (UINT64_C(1) << 40)
enum { LIMIT_SEC_MAX = 365 * 86400 };

struct mu_request sch__load_request(const struct sch_job *job, uint32_t nodes)
{
	struct mu_request r = sch__shape_request(job->shape);

	r.nodes = nodes;
	r.tasks = job->ntasks;
	r.cpus_per_task = job->cpus_per_task;
	return r;
}

static struct sch_job_load load_of(const struct sch_job *job, bool running)
{
	struct sch_job_load load = {.counted = true, .running = running, .limit_sec = LIMIT_SEC_MAX};
	struct mu_request r = sch__load_request(job, running ? job->run->alloc_count : job->nodes_min);
	uint64_t times = !running && job->tasks ? job->tasks->total : 1;
	uint64_t each[SCH_LOAD_KINDS];

	if (job->time_limit_sec > 0 && job->time_limit_sec < LIMIT_SEC_MAX)
		load.limit_sec = (uint32_t)job->time_limit_sec;
	each[SCH_LOAD_CPUS] = mu_request_cpus(&r);
	each[SCH_LOAD_GPUS] = mu_request_gpus(&r);
	each[SCH_LOAD_NODES] = job->shape->exclusive ? r.nodes : 0;
	for (int i = 0; i < SCH_LOAD_KINDS; i++) {
		uint64_t amount = MU_MIN(mu_fixed_muldiv(each[i], times, 1), JOB_LOAD_MAX - 1);

		load.low[i] = (uint32_t)amount;
		load.high[i] = (uint8_t)(amount >> 32);
	}
	return load;
}

static void add(struct sch_user_load *sum, const struct sch_job_load *load, int sign)
{
	for (int i = 0; i < SCH_LOAD_KINDS; i++) {
		uint64_t amount = (uint64_t)load->high[i] << 32 | load->low[i];
		uint64_t sec = MU_MIN(mu_fixed_muldiv(amount, load->limit_sec, 1), JOB_LOAD_MAX);

		if (load->running) {
			sum->running[i] += (uint64_t)sign * amount;
			continue;
		}
		sum->pending_sec[i] += (uint64_t)sign * sec;
		if (load->limit_sec >= SCH_LONG_LIMIT_SEC) {
			sum->long_sec[i] += (uint64_t)sign * sec;
			sum->long_amount[i] += (uint64_t)sign * amount;
		}
	}
	sum->jobs += sign;
}

static void count(struct sch_state *st, uint32_t uid, const struct sch_job_load *load, int sign)
{
	if (!load->counted)
		return;
	struct sch_user_load *sum = mu_map_get_u64(&st->user_loads, uid);
	if (!sum) {
		sum = sch__alloc(st, sizeof(*sum));
		mu_map_put_u64(&st->user_loads, uid, sum);
	}
	add(sum, load, sign);
	if (!sum->jobs)
		sch__free(st, mu_map_del_u64(&st->user_loads, uid), sizeof(*sum));
}

void sch__user_load_update(struct sch_state *st, struct sch_job *job)
{
	struct sch_job_load before = job->load;
	bool running = job->state == JOB_RUNNING, pending = job->state == JOB_PENDING && job->priority;
	bool counts =
	    !job->rec.gone && !sch__rare(job)->service && !job->is_node_test && (running || pending);

	job->load = counts ? load_of(job, running) : (struct sch_job_load){0};
	count(st, job->who->uid, &job->load, 1);
	count(st, job->who->uid, &before, -1);
}

struct sch_user_load sch__user_load(const struct sch_state *st, const struct sch_job *job)
{
	const struct sch_user_load *stored = mu_map_get_u64(&st->user_loads, job->who->uid);
	struct sch_user_load sum = stored ? *stored : (struct sch_user_load){0};
	struct sch_job_load own = load_of(job, false);

	if (job->load.counted)
		add(&sum, &job->load, -1);
	add(&sum, &own, 1);
	return sum;
}

void sch__user_loads_free(struct sch_state *st)
{
	for (uint64_t uid = 0; mu_map_next_u64(&st->user_loads, 0, &uid);)
		sch__free(st, mu_map_del_u64(&st->user_loads, uid), sizeof(struct sch_user_load));
	mu_map_clear(&st->user_loads);
}
