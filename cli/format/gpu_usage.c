/* cli/format/gpu_usage.c: see gpu_usage.h. */
#include "cli/format/gpu_usage.h"

#include <math.h>
#include <string.h>

#include "proto/value/gpu_usage.h"
#include "proto/value/units.h"

static struct cli_gpu find_gpu(const Mu__JobRow *job, const char *node, uint32_t index,
			       const Mu__NodeGpuUsage *live, struct mu_arena *arena)
{
	const Mu__NodeGpuUsage *source = live;
	Mu__GpuUsage usage = MU__GPU_USAGE__INIT;
	size_t at;

	if (!live && mu_gpu_usage_find(job->gpu_usage, job->n_gpu_usage, node, &at))
		source = job->gpu_usage[at];
	usage.index = index;
	for (size_t i = 0; source && i < source->n_gpu; i++)
		if (source->gpu[i]->index == index)
			usage = *source->gpu[i];
	if (!live)
		usage.has_percent = usage.has_mem_mib = false;
	return (struct cli_gpu){node, source ? source->interval_sec : 0,
				mu_arena_dup(arena, &usage, sizeof usage)};
}

size_t cli_gpus_of(const Mu__JobRow *job, Mu__NodeGpuUsage *const *live, struct mu_arena *arena,
		   struct cli_gpu **ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	for (size_t i = 0; job->start_usec && i < job->n_alloc; i++) {
		const Mu__AllocNode *alloc = job->alloc[i];

		for (size_t g = 0; g < alloc->n_gres; g++) {
			const Mu__GresGot *got = alloc->gres[g];

			for (size_t k = 0; k < got->n_index && strcmp(got->name, "gpu") == 0; k++) {
				struct cli_gpu gpu =
				    find_gpu(job, alloc->node, got->index[k], live ? live[i] : NULL, arena);

				mu_buf_add(&list, &gpu, sizeof gpu);
			}
		}
	}
	*ret = list.len ? mu_arena_dup(arena, list.data, list.len) : NULL;
	return list.len / sizeof **ret;
}

static double mean_percent(const Mu__GpuUsage *u)
{
	return u->measured_sec ? (double)u->percent_sec / u->measured_sec : (double)NAN;
}

static void number_or_null(struct mu_json *j, const char *name, bool known, int64_t value)
{
	if (known)
		json_number(j, name, value);
	else
		json_null(j, name);
}

void cli_energy_json(struct mu_json *j, uint64_t joules)
{
	number_or_null(j, "energy_joules", joules, (int64_t)joules);
}

void cli_gpu_json(struct mu_json *j, const struct cli_gpu *gpu)
{
	const Mu__GpuUsage *u = gpu->usage;

	json_text(j, "node", gpu->node);
	json_number(j, "index", u->index);
	number_or_null(j, "current_percent", u->has_percent, u->percent);
	json_fixed(j, "mean_percent", mean_percent(u), 1);
	json_number(j, "measured_sec", u->measured_sec);
	number_or_null(j, "idle_sec", u->measured_sec, u->idle_sec);
	number_or_null(j, "memory_mib", u->has_mem_mib, u->mem_mib);
	number_or_null(j, "memory_peak_mib", u->has_mem_peak_mib, u->mem_peak_mib);
	cli_energy_json(j, mu_joules(u->energy_mj));
	json_number(j, "interval_sec", gpu->interval_sec);
	json_array(j, "series");
	for (size_t i = 0; i < u->series.len; i++)
		number_or_null(j, NULL, u->series.data[i] != MU_GPU_NOT_MEASURED, u->series.data[i]);
	json_array_end(j);
}

void cli_gpu_usage_json(struct mu_json *j, const Mu__JobRow *job, struct mu_arena *arena)
{
	struct cli_gpu *gpu;
	size_t count = cli_gpus_of(job, NULL, arena, &gpu);

	json_array(j, "gpus");
	for (size_t i = 0; i < count; i++) {
		json_object(j, NULL);
		cli_gpu_json(j, &gpu[i]);
		json_object_end(j);
	}
	json_array_end(j);
}

/* One character for each point: its tens digit, _ for idle, ? for not measured. */
static const char *series_text(const Mu__GpuUsage *u, struct mu_arena *arena)
{
	char *text = mu_arena_alloc(arena, u->series.len + 1);

	for (size_t i = 0; i < u->series.len; i++) {
		unsigned percent = u->series.data[i];

		if (percent > 100)
			text[i] = '?';
		else if (percent)
			text[i] = "01234567899"[percent / 10];
		else
			text[i] = '_';
	}
	return text;
}

enum { COLUMNS = 9 };

static void put_line(const char *const cell[COLUMNS], const struct cli_acct_style *style, struct mu_buf *out)
{
	static const int width[COLUMNS] = {-10, -12, 3, 4, 4, 11, 8, 8, 0};

	for (size_t i = 0; i < COLUMNS; i++) {
		mu_buf_printf(out, "%*s", style->delimiter ? 0 : width[i], cell[i] ? cell[i] : "n/a");
		if (i + 1 < COLUMNS || style->trail)
			mu_buf_str(out, style->delimiter ? style->delimiter : " ");
	}
	mu_buf_str(out, "\n");
}

void cli_gpu_line(uint32_t job, const struct cli_gpu *gpu, const struct cli_acct_style *style,
		  struct mu_buf *out)
{
	static const char *const heading[COLUMNS] = {"JobID", "Node", "GPU",	"Now",	  "Mean",
						     "Idle",  "Mem",  "MaxMem", "History"};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char idle[32];

	if (!gpu) {
		put_line(heading, style, out);
		return;
	}
	const Mu__GpuUsage *u = gpu->usage;
	const char *const cell[COLUMNS] = {
	    mu_arena_printf(&arena, "%u", job),
	    gpu->node,
	    mu_arena_printf(&arena, "%u", u->index),
	    u->has_percent ? mu_arena_printf(&arena, "%u%%", u->percent) : NULL,
	    u->measured_sec ? mu_arena_printf(&arena, "%.0f%%", mean_percent(u)) : NULL,
	    u->measured_sec ? idle : NULL,
	    u->has_mem_mib ? mu_arena_printf(&arena, "%uM", u->mem_mib) : NULL,
	    u->has_mem_peak_mib ? mu_arena_printf(&arena, "%uM", u->mem_peak_mib) : NULL,
	    u->measured_sec ? series_text(u, &arena) : NULL,
	};

	mu_span_print(u->idle_sec, 0, idle);
	put_line(cell, style, out);
}
