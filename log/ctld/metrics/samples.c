#include "log/ctld/metrics/samples.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "log/net/metrics.h"
#include "log/os/clock.h"
#include "log/shared/state_dir.h"
#include "proto/base/alloc.h"
#include "proto/base/map.h"

enum { GPUS_MAX = 256, BUCKETS = 9 };

static const struct {
	int64_t sec;
	const char *label;
} bounds[BUCKETS] = {{10, "10"},       {60, "60"},	   {300, "300"},
		     {1800, "1800"},   {7200, "7200"},	   {21600, "21600"},
		     {86400, "86400"}, {604800, "604800"}, {INT64_MAX, "+Inf"}};

struct node_gpus {
	int64_t until_usec;
	size_t count;
	Mu__GpuUse gpu[];
};

struct waits {
	uint64_t up_to[BUCKETS];
	int64_t sum_usec;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct mu_map gpus_by_node, waits_by_partition;
static struct waits all_waits;
static _Atomic int64_t backup_sec, key_backup_sec;

void ctl_samples_set_gpus(const char *node, const Mu__NodeBeat *beat, int64_t keep_msec)
{
	size_t count = beat->n_gpu < GPUS_MAX ? beat->n_gpu : GPUS_MAX;
	struct node_gpus *now = count ? mu_calloc(1, sizeof *now + count * sizeof now->gpu[0]) : NULL;

	for (; now && now->count < count; now->count++) {
		now->until_usec = clock_mono_usec() + keep_msec * 1000;
		now->gpu[now->count] = *beat->gpu[now->count];
		now->gpu[now->count].base = (ProtobufCMessage){.descriptor = &mu__gpu_use__descriptor};
	}
	pthread_mutex_lock(&lock);
	free(now ? mu_map_put_str(&gpus_by_node, node, now) : mu_map_del_str(&gpus_by_node, node));
	pthread_mutex_unlock(&lock);
}

void ctl_samples_get_gpus(const char *node, struct mu_arena *arena, Mu__NodeBeat *beat)
{
	pthread_mutex_lock(&lock);
	const struct node_gpus *known = mu_map_get_str(&gpus_by_node, node);

	beat->n_gpu = known && clock_mono_usec() < known->until_usec ? known->count : 0;
	if (beat->n_gpu)
		beat->gpu = (Mu__GpuUse **)mu_arena_alloc(arena, beat->n_gpu * sizeof(Mu__GpuUse *));
	for (size_t i = 0; i < beat->n_gpu; i++)
		beat->gpu[i] = mu_arena_dup(arena, &known->gpu[i], sizeof known->gpu[i]);
	pthread_mutex_unlock(&lock);
}

static void count_wait(struct waits *w, int64_t wait_usec)
{
	w->sum_usec += wait_usec;
	for (size_t i = 0; i < BUCKETS; i++)
		w->up_to[i] += (wait_usec + 999999) / 1000000 <= bounds[i].sec;
}

void ctl_samples_add_wait(const char *partition, int64_t wait_usec)
{
	pthread_mutex_lock(&lock);
	struct waits *w = mu_map_get_str(&waits_by_partition, partition);

	if (!w)
		mu_map_put_str(&waits_by_partition, partition, w = mu_calloc(1, sizeof *w));
	count_wait(w, wait_usec);
	count_wait(&all_waits, wait_usec);
	pthread_mutex_unlock(&lock);
}

static void print_histogram(const struct waits *w, const char *partition, struct mu_buf *out)
{
	const char *labels[] = {"le", NULL, partition ? "partition" : NULL, partition, NULL};

	for (size_t i = 0; i < BUCKETS; i++) {
		labels[1] = bounds[i].label;
		metrics_u64(out, "muster_job_wait_seconds_bucket", labels, w->up_to[i]);
	}
	metrics_micro(out, "muster_job_wait_seconds_sum", labels + 2, w->sum_usec);
	metrics_u64(out, "muster_job_wait_seconds_count", labels + 2, w->up_to[BUCKETS - 1]);
}

void ctl_samples_print_waits(bool by_partition, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_view key = {0};
	const struct waits *w;

	metrics_family(out, "muster_job_wait_seconds", METRICS_HISTOGRAM,
		       "Time from eligibility to the start, of jobs that this controller started.");
	pthread_mutex_lock(&lock);
	if (!by_partition)
		print_histogram(&all_waits, NULL, out);
	while (by_partition &&
	       (w = mu_map_seek(&waits_by_partition, key.data, key.len, 1, &key.data, &key.len)))
		print_histogram(w, mu_arena_printf(&arena, "%.*s", (int)key.len, (const char *)key.data),
				out);
	pthread_mutex_unlock(&lock);
}

void ctl_samples_load_backup_time(const char *state_dir)
{
	struct mu_err note = {0};

	if (state_note_read(state_dir, STATE_LAST_BACKUP, &note))
		backup_sec = strtoll(note.text, NULL, 10);
	if (state_note_read(state_dir, STATE_LAST_KEYS, &note))
		key_backup_sec = strtoll(note.text, NULL, 10);
}

void ctl_samples_print_backup_time(struct mu_buf *out)
{
	metrics_family(out, "muster_last_backup_timestamp_seconds", METRICS_GAUGE,
		       "When this controller last completed a backup; 0 if never.");
	metrics_i64(out, "muster_last_backup_timestamp_seconds", NULL, backup_sec);
	metrics_family(out, "muster_last_key_backup_timestamp_seconds", METRICS_GAUGE,
		       "When this controller last completed a backup with the keys; 0 if never.");
	metrics_i64(out, "muster_last_key_backup_timestamp_seconds", NULL, key_backup_sec);
}
