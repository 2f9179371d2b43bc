/* The size of jobs and steps, and the conversion of hints. Expected values are arithmetic on the options. */
#include <criterion/criterion.h>

#include "proto/layout/request.h"
#include "proto/value/spec_hints.h"

#define ROWS(table) (sizeof(table) / sizeof((table)[0]))
#define SET(field, value) .has_##field = 1, .field = (value)
#define GRES(kind, model, n) (&(Mu__GresAsk){.name = (kind), .type = (model), .count = (n)})
#define GPUS(list, n) .n_##list = 1, .list = ((Mu__GresAsk *[]){GRES("gpu", NULL, n)})

Test(request, jobs)
{
	const struct {
		Mu__JobSpec spec;
		uint64_t nodes, tasks, cpus, gpus, mib;
	} row[] = {
	    {{SET(nodes_min, 2), SET(mem_node_mib, 100)}, 2, 2, 2, 0, 200},
	    {{SET(ntasks, 3), SET(cpus_per_task, 2), SET(mem_cpu_mib, 10)}, 1, 3, 6, 0, 60},
	    {{SET(ntasks, 5), SET(ntasks_per_node, 2)}, 3, 5, 5, 0, 0},
	    {{SET(nodes_min, 2), SET(ntasks_per_node, 3)}, 2, 6, 6, 0, 0},
	    {{SET(ntasks, 8), SET(overcommit, 1), SET(mem_cpu_mib, 10)}, 1, 8, 1, 0, 10},
	    {{SET(nodes_min, 2), GPUS(gres, 2), SET(mem_gpu_mib, 4000)}, 2, 2, 2, 4, 16000},
	    {{GPUS(gres_job, 2), SET(cpus_per_gpu, 3), SET(mem_cpu_mib, 10)}, 1, 1, 6, 2, 60},
	    {{GPUS(gres_job, 6), GPUS(gres, 2)}, 3, 3, 3, 6, 0},
	    {{GPUS(gres_job, 6), GPUS(gres_task, 2), SET(mem_gpu_mib, 5)}, 1, 3, 3, 6, 30},
	    {{GPUS(gres, 4), GPUS(gres_task, 2)}, 1, 2, 2, 4, 0},
	    {{SET(ntasks, 6), SET(ntasks_per_gpu, 2), SET(mem_gpu_mib, 5)}, 1, 6, 6, 3, 15},
	    {{GPUS(gres_job, 2), SET(ntasks_per_gpu, 2)}, 1, 4, 4, 2, 0},
	    {{GPUS(gres, 1 << 30), SET(mem_gpu_mib, UINT64_C(1) << 40)}, 1, 1, 1, 1 << 30, INT64_MAX},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		struct mu_job_counts counts = {0};
		cr_assert_eq(mu_job_counts(&row[i].spec, 64, &counts, NULL), 0, "row %zu", i);
		struct mu_request r = mu_spec_request(&row[i].spec, counts.nodes_min, counts.ntasks);
		cr_expect_eq(r.nodes, row[i].nodes, "row %zu", i);
		cr_expect_eq(r.tasks, row[i].tasks, "row %zu", i);
		cr_expect_eq(mu_request_cpus(&r), row[i].cpus, "row %zu", i);
		cr_expect_eq(mu_request_gpus(&r), row[i].gpus, "row %zu", i);
		cr_expect_eq(mu_request_mem_mib(&r, row[i].cpus), row[i].mib, "row %zu", i);
	}
}

Test(request, contradictions)
{
	const struct {
		Mu__JobSpec spec;
		int code;
	} row[] = {
	    {{SET(nodes_min, 3), SET(nodes_max, 2)}, MU_ENODECOUNT},
	    {{SET(nodes_max, 2), SET(ntasks, 5), SET(ntasks_per_node, 2)}, MU_ENODECOUNT},
	    {{SET(ntasks, 0)}, MU_EINVAL},
	    {{SET(cpus_per_task, 65)}, MU_ENODECONFIG},
	    {{SET(mem_gpu_mib, 1)}, MU_ENODECONFIG},
	    {{GPUS(gres_job, 3), GPUS(gres, 2)}, MU_ENODECONFIG},
	    {{GPUS(gres_job, 4), GPUS(gres_task, 2), SET(ntasks, 3)}, MU_ENODECONFIG},
	    {{GPUS(gres_job, 1), SET(nodes_min, 2)}, MU_ENODECONFIG},
	    {{GPUS(gres_job, 0)}, MU_EGRES},
	};
	for (size_t i = 0; i < ROWS(row); i++)
		cr_expect_eq(mu_job_counts(&row[i].spec, 64, &(struct mu_job_counts){0}, NULL), row[i].code,
			     "row %zu", i);
}

Test(request, pending_rows)
{
	Mu__GresAsk *types[] = {GRES("gpu", "a", 1), GRES("gpu", "b", 2)}, *nic[] = {GRES("nic", NULL, 1)};
	struct {
		Mu__JobSpec spec;
		const char *gres;
		uint64_t mib;
	} row[] = {
	    {{.n_gres = 2, .gres = types}, "gres/gpu=6,gres/gpu:a=2,gres/gpu:b=4", 600},
	    {{GPUS(gres, 2), GPUS(gres_task, 1)}, "gres/gpu=4", 400},
	    {{GPUS(gres, 1), .n_gres_task = 1, .gres_task = nic}, "gres/gpu=2,gres/nic=4", 200},
	    {{GPUS(gres_job, 3), .n_gres = 1, .gres = nic}, "gres/nic=2,gres/gpu=3", 300},
	    {{SET(ntasks_per_gpu, 2)}, "gres/gpu=2", 200},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
		Mu__JobRow job = {.spec = &row[i].spec, .nodes_min = 2, .ntasks = 4};
		struct mu_tres sum = {0};
		job.spec->mem_gpu_mib = 100;
		mu_job_gres(&job, false, &arena, &sum);
		mu_tres_print(&sum, MU_TRES_BY_ID, false, &text);
		cr_expect_str_eq((char *)text.data, row[i].gres, "row %zu", i);
		cr_expect_eq(mu_job_mem_mib(&job, false), row[i].mib, "row %zu", i);
	}
}

Test(request, step_counts)
{
	const struct {
		Mu__JobSpec spec;
		enum mu_step_source tasks_from, nodes_from;
		uint32_t named, tasks, nodes; /* nodes 0: refused */
	} row[] = {
	    {{SET(nodes_min, 3)}, MU_STEP_UNSET, MU_STEP_FROM_JOB, 0, 3, 3},
	    {{SET(nodes_min, 3), SET(ntasks, 2)}, MU_STEP_OWN, MU_STEP_FROM_JOB, 0, 2, 2},
	    {{SET(nodes_min, 3), SET(ntasks, 2)}, MU_STEP_FROM_JOB, MU_STEP_OWN, 0, 3, 3},
	    {{SET(nodes_min, 3), SET(ntasks, 2)}, MU_STEP_OWN, MU_STEP_OWN, 0, 2, 0},
	    {{SET(nodes_min, 3), SET(ntasks_per_node, 2)}, MU_STEP_UNSET, MU_STEP_FROM_JOB, 2, 6, 3},
	    {{SET(nodes_min, 3), SET(ntasks, 6)}, MU_STEP_FROM_JOB, MU_STEP_FROM_JOB, 1, 6, 3},
	    {{SET(ntasks_per_node, 2)}, MU_STEP_UNSET, MU_STEP_UNSET, 2, 4, 2},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		Mu__StepAsk ask = {.n_nodes_required = row[i].named};
		int code = mu_step_counts(&row[i].spec, row[i].tasks_from, row[i].nodes_from, &ask, NULL);
		cr_expect_eq(code, row[i].nodes ? 0 : MU_ENODECOUNT, "row %zu", i);
		cr_expect(ask.ntasks == row[i].tasks && ask.nodes == row[i].nodes, "row %zu", i);
	}
}

Test(request, step_with_two_tasks_and_two_gpus)
{
	struct {
		Mu__JobSpec job;
		Mu__StepAsk ask;
		uint64_t cpus, mib;
	} row[] = {
	    {{SET(mem_cpu_mib, 10)}, {.inherit_request = 1}, 2, 0},
	    {{SET(mem_cpu_mib, 10)}, {.inherit_request = 1, .exact = 1, SET(cpus_per_task, 2)}, 4, 40},
	    {{SET(mem_cpu_mib, 10)}, {.inherit_request = 1, .exact = 1, SET(mem_mib, 7)}, 2, 7},
	    {{SET(mem_cpu_mib, 10)}, {.inherit_request = 1, .exact = 1, SET(mem_mib, 0)}, 2, 0},
	    {{SET(mem_cpu_mib, 10)}, {SET(mem_gpu_mib, 8), SET(cpus_per_gpu, 2)}, 4, 16},
	    {{SET(mem_gpu_mib, 50), SET(cpus_per_gpu, 3)}, {.inherit_request = 1, GPUS(gres, 2)}, 6, 100},
	    {{SET(mem_gpu_mib, 50), SET(cpus_per_gpu, 3)}, {GPUS(gres, 2)}, 2, 0},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		Mu__AttemptOrder job = {.spec = &row[i].job, .mem_cpu_mib = row[i].job.mem_cpu_mib};
		struct mu_request r = mu_step_request(&row[i].ask, &job, row[i].ask.exact, 2, 2);
		cr_expect_eq(mu_request_cpus(&r), row[i].cpus, "row %zu", i);
		cr_expect_eq(mu_request_mem_mib(&r, row[i].cpus), row[i].mib, "row %zu", i);
	}
}

#define HINT(option, text) (&(Mu__Hint){.name = (option), .value = (text)})

Test(request, hints_of_old_commands)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Hint *hints[] = {HINT("segment", "4"),
			     HINT("segment", "8"),
			     HINT(NULL, "x"),
			     HINT("exclusive", "TOPO"),
			     HINT("gpus-per-socket", "a100:2"),
			     HINT("get-user-env", ""),
			     HINT("distribution", NULL),
			     HINT("gres-flags", "enforce-binding,one-task-per-sharing")};
	Mu__JobSpec s =
	    mu_spec_from_hints(&(Mu__JobSpec){.hint = hints, .n_hint = ROWS(hints), .mem_bind = "local"});
	cr_expect(s.segment == 4 && s.exclusive_topo && s.gpus_per_socket == 2 && !s.distribution);
	cr_expect(s.one_task_per_sharing && !s.multiple_tasks_per_sharing);
	cr_expect_str_eq(s.get_user_env, "");
	cr_expect_str_eq(s.mem_bind, "local");
	mu_spec_hint_set(&s, "segment", NULL, &arena);
	cr_expect(!s.has_segment && !mu_spec_hint(&s, "segment"));
}
