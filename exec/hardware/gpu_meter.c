/* exec/hardware/gpu_meter.c: see gpu_meter.h. */
#include "exec/hardware/gpu_meter.h"

#include <string.h>

#include "exec/hardware/gpu_energy.h"
#include "proto/value/gpu_usage.h"

enum {
	POINTS_MIN = 8,
	POINTS_PER_JOB = 16384,
	FIRST_INTERVAL_SEC = 2,
	GAP_MAX_SEC = 10,
	FIRST_REPORT_SEC = 5,
	REPORT_EVERY_SEC = 600,
	DAY_SEC = 86400,
	BYTES_PER_DAY = 24000,
	BURST_SEC = 4 * 3600,
	ENTRY_BYTES = 128 /* of the log entry around a report */
};

Mu__GpuMeter *gpu_meter_new(const uint32_t *index, size_t count, size_t nodes, int64_t start_usec,
			    struct mu_arena *arena)
{
	Mu__GpuMeter *m = mu_arena_alloc(arena, sizeof *m);
	Mu__NodeGpuUsage *u = mu_arena_alloc(arena, sizeof *u);
	size_t points = MU_GPU_POINTS_MAX;

	while (points > POINTS_MIN && points * count * nodes > POINTS_PER_JOB)
		points /= 2;
	mu__gpu_meter__init(m);
	m->has_idle_for_sec = m->has_reported_sec = m->has_unconfirmed = true;
	m->n_percent_sec = m->n_measured_sec = points * count;
	m->percent_sec = mu_arena_alloc(arena, points * count * sizeof *m->percent_sec);
	m->measured_sec = mu_arena_alloc(arena, points * count * sizeof *m->measured_sec);
	m->n_gpu_idle_for_sec = count;
	m->gpu_idle_for_sec = mu_arena_alloc(arena, count * sizeof *m->gpu_idle_for_sec);
	m->usage = u;
	mu__node_gpu_usage__init(u);
	u->has_start_usec = u->has_elapsed_sec = u->has_interval_sec = true;
	u->start_usec = start_usec;
	u->interval_sec = FIRST_INTERVAL_SEC;
	u->gpu = (Mu__GpuUsage **)mu_arena_alloc(arena, count * sizeof(Mu__GpuUsage *));
	u->n_gpu = count;
	for (size_t i = 0; i < count; i++) {
		u->gpu[i] = mu_arena_alloc(arena, sizeof *u->gpu[i]);
		mu__gpu_usage__init(u->gpu[i]);
		u->gpu[i]->has_index = true;
		u->gpu[i]->index = index[i];
	}
	return m;
}

static size_t points_of(const Mu__GpuMeter *m)
{
	return m->n_percent_sec / m->usage->n_gpu;
}

static void merge_pairs(uint64_t *point, size_t count)
{
	for (size_t i = 0; i < count; i++)
		point[i] = i < count / 2 ? point[2 * i] + point[2 * i + 1] : 0;
}

static void make_room(Mu__GpuMeter *m, uint32_t sec)
{
	size_t points = points_of(m);

	for (; sec > points * m->usage->interval_sec; m->usage->interval_sec *= 2) {
		for (size_t i = 0; i < m->usage->n_gpu; i++) {
			merge_pairs(m->percent_sec + i * points, points);
			merge_pairs(m->measured_sec + i * points, points);
		}
	}
}

static void add_reading(Mu__GpuMeter *m, size_t gpu, uint32_t from, uint32_t to, struct gpu_reading r)
{
	Mu__GpuUsage *g = m->usage->gpu[gpu];

	g->has_percent = r.has_percent;
	g->percent = r.percent;
	g->has_mem_mib = r.has_memory;
	g->mem_mib = r.mem_mib;
	if (r.has_memory && r.mem_mib >= g->mem_peak_mib) {
		g->has_mem_peak_mib = true;
		g->mem_peak_mib = r.mem_mib;
	}
	for (uint32_t sec = from; r.has_percent && sec < to; sec++) {
		size_t point = gpu * points_of(m) + sec / m->usage->interval_sec;

		g->has_measured_sec = g->has_idle_sec = g->has_percent_sec = true;
		g->measured_sec++;
		g->idle_sec += r.percent == 0;
		g->percent_sec += r.percent;
		m->measured_sec[point]++;
		m->percent_sec[point] += r.percent;
	}
}

void gpu_meter_add(Mu__GpuMeter *m, uint32_t sec, const struct gpu_reading *reading)
{
	uint32_t from = m->usage->elapsed_sec;
	bool idle = true;

	if (sec < from)
		return;
	if (sec - from > GAP_MAX_SEC)
		from = sec - 1;
	make_room(m, sec);
	if (m->has_since_first_busy_sec)
		m->since_first_busy_sec += sec - from;
	for (size_t i = 0; i < m->usage->n_gpu; i++) {
		bool gpu_idle = reading[i].has_percent ? reading[i].percent == 0 : reading[i].failed;

		add_reading(m, i, from, sec, reading[i]);
		idle = idle && gpu_idle;
		if (reading[i].has_percent && !gpu_idle)
			m->has_since_first_busy_sec = true;
		if (i < m->n_gpu_idle_for_sec) /* A meter of release 0.3.0 has none. */
			m->gpu_idle_for_sec[i] = gpu_idle ? m->gpu_idle_for_sec[i] + (sec - from) : 0;
	}
	m->idle_for_sec = idle ? m->idle_for_sec + (sec - from) : 0;
	m->usage->elapsed_sec = sec;
}

/* The GPU's place in M; the number of GPUs if it has none. */
static size_t place_of(const Mu__GpuMeter *m, uint32_t index)
{
	size_t at = 0;

	while (at < m->usage->n_gpu && m->usage->gpu[at]->index != index)
		at++;
	return at;
}

static void add_counters(Mu__GpuMeter *m, struct mu_arena *arena)
{
	static const Mu__GpuCounter unread = MU__GPU_COUNTER__INIT;

	m->n_counter = m->usage->n_gpu;
	m->counter = (Mu__GpuCounter **)mu_arena_alloc(arena, m->n_counter * sizeof(Mu__GpuCounter *));
	for (size_t i = 0; i < m->n_counter; i++)
		m->counter[i] = mu_arena_dup(arena, &unread, sizeof unread);
}

/* The sum and the last reading are saved together, so an older copy of M catches up with the next reading. */
bool gpu_meter_add_energy(Mu__GpuMeter *m, uint32_t index, const Mu__GpuEnergy *reading,
			  struct mu_arena *arena)
{
	size_t at = place_of(m, index);

	if (at == m->usage->n_gpu)
		return false;
	if (m->n_counter != m->usage->n_gpu)
		add_counters(m, arena);
	Mu__GpuUsage *gpu = m->usage->gpu[at];
	Mu__GpuCounter before = *m->counter[at];

	gpu->energy_mj += gpu_counter_advance(m->counter[at], reading);
	gpu->has_energy_mj = gpu->energy_mj > 0;
	return !before.boot_usec || m->counter[at]->last_mj < before.last_mj;
}

uint64_t gpu_meter_step_energy(const Mu__GpuMeter *m, const Mu__StepOrder *step)
{
	uint64_t sum_mj = 0;

	for (size_t i = 0; m && i < step->n_gres; i++) {
		if (strcmp(step->gres[i]->name, "gpu") != 0)
			continue;
		for (size_t k = 0; k < step->gres[i]->n_index; k++) {
			size_t at = place_of(m, step->gres[i]->index[k]);

			if (at < m->usage->n_gpu)
				sum_mj += m->usage->gpu[at]->energy_mj;
		}
	}
	return sum_mj;
}

uint32_t gpu_meter_longest_idle_sec(const Mu__GpuMeter *m, uint32_t *ret_index)
{
	uint32_t longest_sec = 0;

	for (size_t i = 0; i < m->n_gpu_idle_for_sec; i++) {
		if (m->gpu_idle_for_sec[i] <= longest_sec)
			continue;
		longest_sec = m->gpu_idle_for_sec[i];
		*ret_index = m->usage->gpu[i]->index;
	}
	return longest_sec;
}

Mu__NodeGpuUsage *gpu_meter_read(const Mu__GpuMeter *m, uint32_t sec, struct mu_arena *arena)
{
	Mu__NodeGpuUsage *u = mu_arena_dup(arena, m->usage, sizeof *u);
	size_t used = (u->elapsed_sec + u->interval_sec - 1) / u->interval_sec;

	u->gpu = (Mu__GpuUsage **)mu_arena_alloc(arena, u->n_gpu * sizeof(Mu__GpuUsage *));
	for (size_t i = 0; i < u->n_gpu; i++) {
		Mu__GpuUsage *g = u->gpu[i] = mu_arena_dup(arena, m->usage->gpu[i], sizeof *g);
		const uint64_t *sum = m->percent_sec + i * points_of(m),
			       *measured = m->measured_sec + i * points_of(m);

		if (sec > u->elapsed_sec + GAP_MAX_SEC)
			g->has_percent = g->has_mem_mib = false;
		if (!g->measured_sec)
			continue;
		g->has_series = true;
		g->series = (ProtobufCBinaryData){used, mu_arena_alloc(arena, used)};
		for (size_t k = 0; k < used; k++)
			g->series.data[k] = measured[k] ? (uint8_t)((sum[k] + measured[k] - 1) / measured[k])
							: MU_GPU_NOT_MEASURED;
	}
	return u;
}

bool gpu_meter_is_due(const Mu__GpuMeter *m, const struct gpu_budget *b, int64_t now_sec)
{
	uint32_t news_sec = m->usage->elapsed_sec - m->reported_sec;

	if (b->repaid_sec > now_sec + BURST_SEC)
		return false;
	return news_sec >= REPORT_EVERY_SEC || news_sec >= m->reported_sec + FIRST_REPORT_SEC;
}

Mu__NodeGpuUsage *gpu_meter_report(Mu__GpuMeter *m, struct gpu_budget *b, int64_t now_sec,
				   struct mu_arena *arena)
{
	Mu__NodeGpuUsage *u = gpu_meter_read(m, m->usage->elapsed_sec, arena);
	int64_t bytes = (int64_t)mu__node_gpu_usage__get_packed_size(u) + ENTRY_BYTES;

	b->repaid_sec = (b->repaid_sec > now_sec ? b->repaid_sec : now_sec) + bytes * DAY_SEC / BYTES_PER_DAY;
	m->reported_sec = u->elapsed_sec;
	return u;
}
