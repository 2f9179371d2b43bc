/* exec/agent/agent_extern.c: see agent_extern.h. */
#include "exec/agent/agent_extern.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/cgroup/cgroup_join.h"
#include "exec/common/extern_step.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/config/prolog_flags.h"
#include "proto/value/states.h"
#include "proto/value/usage.h"

enum { LISTED_PROCESSES_MAX = 4096 };

void agent_extern_publish(const struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *link = mu_arena_printf(&arena, "%s/" EXE_SPOOL_LINK_PREFIX "%s", a->run_dir, a->node);
	const char *new_link =
	    mu_arena_printf(&arena, "%s/." EXE_SPOOL_LINK_PREFIX "%s", a->run_dir, a->node);
	char *spool = realpath(a->spool, NULL);

	unlink(new_link);
	if (!spool || symlink(spool, new_link) || rename(new_link, link))
		diag_error("cannot create %s, which pam_slurm_adopt needs: %s", link, strerror(errno));
	free(spool);
}

static const char *cgroup_of(const struct agent_attempt *t, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%s/step_extern", t->cgroup);
}

static const char *file_of(const struct agent_attempt *t, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%s/" EXE_EXTERN_FILE, t->dir);
}

void agent_extern_open(struct agent *a, struct agent_attempt *t)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct exe_cgroup_limits inherited = {.sparse = true};
	struct mu_err err = {0};

	if (!mu_conf_has_extern_step(a->live))
		return;
	if (!exe_cgroup_exists(&a->host, t->cgroup) || access(file_of(t, &arena), F_OK) == 0)
		return;
	agent_attempt_save_timer(
	    t, INT64_MAX); /* pam_slurm_adopt must not read the record while it is overwritten. */
	Mu__StepOrder *order = agent_order_new(a, t, MU_STEP_EXTERN, &arena);
	int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	order->has_mem_mib = t->order->here && mu_conf_LaunchParameters_ulimit_pam_adopt(a->live);
	order->mem_mib = order->has_mem_mib ? t->order->here->mem_mib : 0;
	if (exe_cgroup_make(&a->host, order->cgroup, &inherited, &err) ||
	    exe_spool_write_pb(dir, EXE_EXTERN_FILE, &order->base, false, &err))
		diag_error("job %u has no extern step, so logins cannot join it: %s", t->order->job,
			   err.text);
	if (dir >= 0)
		close(dir);
}

static void add_measure(Mu__Usage *usage, uint32_t kind, uint64_t value, struct mu_arena *arena)
{
	Mu__UsageMeasure *m = usage->measure[usage->n_measure++] = mu_arena_alloc(arena, sizeof *m);

	mu__usage_measure__init(m);
	m->has_kind = 1;
	m->kind = kind;
	mu_measure_add(m, value, 0);
}

/* From the cgroup's counters, as if it were one task. NULL if nothing has run in it. */
static Mu__Usage *read_usage(const struct agent *a, const struct agent_attempt *t, struct mu_arena *arena)
{
	struct exe_cgroup_usage counted;

	exe_cgroup_usage(&a->host, cgroup_of(t, arena), false, &counted);
	if (!counted.total_usec)
		return NULL;
	Mu__Usage *usage = mu_arena_alloc(arena, sizeof *usage);
	uint64_t sys_usec = counted.sys_usec < counted.total_usec ? counted.sys_usec : counted.total_usec;

	mu__usage__init(usage);
	usage->has_user_cpu_usec = usage->has_sys_cpu_usec = 1;
	usage->user_cpu_usec = (int64_t)(counted.total_usec - sys_usec);
	usage->sys_cpu_usec = (int64_t)sys_usec;
	usage->measure = (Mu__UsageMeasure **)mu_arena_alloc(arena, MU_MEASURES * sizeof(Mu__UsageMeasure *));
	add_measure(usage, MU_MEASURE_CPU, counted.total_usec, arena);
	add_measure(usage, MU_MEASURE_MEM, counted.memory_peak_bytes, arena);
	mu_usage_sum_up(usage, 1);
	usage->max_rss_node = mu_arena_strdup(arena, a->node);
	return usage;
}

void agent_extern_close(const struct agent *a, struct agent_attempt *t)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (unlink(file_of(t, &arena)) == 0)
		t->record->extern_usage = read_usage(a, t, &t->arena);
}

static void list_process(void *arg, pid_t pid)
{
	Mu__StepUsage *step = arg;

	if (step->n_process < LISTED_PROCESSES_MAX)
		step->process[step->n_process++] = (uint32_t)pid;
}

Mu__StepUsage *agent_extern_usage(const struct agent *a, const struct agent_attempt *t,
				  struct mu_arena *arena)
{
	Mu__StepUsage *step = mu_arena_alloc(arena, sizeof *step);

	mu__step_usage__init(step);
	step->process = mu_arena_reserve(arena, LISTED_PROCESSES_MAX * sizeof *step->process);
	if (!exe_cgroup_each(&a->host, cgroup_of(t, arena), list_process, step))
		return NULL;
	Mu__StepRow *row = step->step = mu_arena_alloc(arena, sizeof *row);

	mu__step_row__init(row);
	row->has_job = row->has_attempt = row->has_step = row->has_state = row->has_start_usec = 1;
	row->has_tasks = row->has_node_count = 1;
	row->job = t->order->job;
	row->attempt = t->order->attempt;
	row->step = MU_STEP_EXTERN;
	row->name = "extern";
	row->state = JOB_RUNNING;
	row->start_usec = t->record->begin_usec;
	row->tasks = row->node_count = 1;
	row->node_list = mu_arena_strdup(arena, a->node);
	row->usage = read_usage(a, t, arena);
	return step;
}
