/* log/ctld/watch/node_clocks.c: see node_clocks.h. */
#include "log/ctld/watch/node_clocks.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>

#include "log/os/clock.h"
#include "proto/base/compare.h"

enum { SLOTS = 61, RECENT_USEC = 35000000 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/* By a hash of the name, so that a node has at most one. */
static struct sample {
	int64_t steady_usec, boot_usec;
	bool is_steady, checked;
} samples[SLOTS];

void ctl_node_clocks_add(const char *node, const Mu__Request *request)
{
	bool steady = request->ask_case == MU__REQUEST__ASK_POLL && request->poll->has_steady_usec;
	struct sample sample = {.boot_usec = clock_boot_usec(), .is_steady = steady};
	unsigned slot = 0;

	if (steady) {
		sample.steady_usec = request->poll->steady_usec;
		sample.checked = request->poll->steady_checked;
	} else if (request->id) { /* Simulated nodes send only this. */
		sample.steady_usec = request->id->birth_usec;
	}
	if (sample.steady_usec <= 0 || sample.steady_usec > INT64_MAX / 2)
		return;
	for (const char *p = node; *p; p++)
		slot = (slot * 31 + (unsigned char)*p) % SLOTS;
	pthread_mutex_lock(&lock);
	if (steady || !samples[slot].is_steady)
		samples[slot] = sample;
	pthread_mutex_unlock(&lock);
}

static unsigned collect(bool checked, int64_t ret_usec[SLOTS])
{
	int64_t boot_usec = clock_boot_usec();
	unsigned count = 0;

	pthread_mutex_lock(&lock);
	for (const struct sample *s = samples; s < samples + SLOTS; s++)
		if (s->steady_usec && s->checked == checked && boot_usec - s->boot_usec < RECENT_USEC)
			ret_usec[count++] = s->steady_usec + boot_usec - s->boot_usec;
	pthread_mutex_unlock(&lock);
	return count;
}

void ctl_node_clocks_median(Mu__NodeClocks *ret)
{
	int64_t usec[SLOTS] = {0};

	mu__node_clocks__init(ret);
	ret->has_nodes = ret->has_checked = ret->has_steady_usec = true;
	ret->nodes = collect(true, usec);
	ret->checked = ret->nodes > 0;
	if (!ret->checked)
		ret->nodes = collect(false, usec);
	qsort(usec, ret->nodes, sizeof *usec, mu_compare_i64);
	ret->steady_usec = usec[ret->nodes ? (ret->nodes - 1) / 2 : 0];
}
