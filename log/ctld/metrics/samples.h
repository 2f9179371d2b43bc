/* log/ctld/metrics/samples.h: measurements that are kept for the metrics only and never logged: the nodes' GPU use, how
 * long the jobs that this controller started had waited, and the time of its last backup. Any thread. */
#ifndef LOG_CTLD_METRICS_SAMPLES_H
#define LOG_CTLD_METRICS_SAMPLES_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/schema/event.pb-c.h"

/* Replaces what is known of NODE's GPUs by the samples in BEAT. They are dropped after KEEP_MSEC. */
void ctl_samples_set_gpus(const char *node, const Mu__NodeBeat *beat, int64_t keep_msec);
/* Puts NODE's current samples into BEAT, from ARENA. */
void ctl_samples_get_gpus(const char *node, struct mu_arena *arena, Mu__NodeBeat *beat);

void ctl_samples_add_wait(const char *partition, int64_t wait_usec);
/* Appends the histogram of waits. Without BY_PARTITION it is one for the cluster. */
void ctl_samples_print_waits(bool by_partition, struct mu_buf *out);

/* Reads the time from STATE_DIR, and so blocks. */
void ctl_samples_load_backup_time(const char *state_dir);
void ctl_samples_print_backup_time(struct mu_buf *out);

#endif
