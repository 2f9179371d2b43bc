/* log/previous/ctld/senders.c: see senders.h. */
#include "log/previous/ctld/senders.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "log/ctld/runtime/health.h"
#include "log/os/clock.h"
#include "proto/schema/version.h"

/* Further senders take a place when one of these has been upgraded. */
enum { SENDERS_MAX = 32, NAMED_MAX = 8, NAME_BYTES = 48, REMEMBER_SEC = 24 * 3600 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
	char name[NAME_BYTES];
	int64_t heard_usec;
} senders[SENDERS_MAX];
static _Atomic size_t count;

static void forget(size_t index)
{
	senders[index] = senders[--count];
}

void previous_senders_note(const struct auth_who *who, bool has_tls)
{
	char name[NAME_BYTES];
	size_t at = 0;

	if (has_tls && count == 0)
		return;
	if (who->is_node)
		(void)snprintf(name, sizeof name, "node %.40s", who->node);
	else
		(void)snprintf(name, sizeof name, "host %.40s", who->host);
	pthread_mutex_lock(&lock);
	while (at < count && strcmp(senders[at].name, name) != 0)
		at++;
	if (has_tls && at < count) {
		forget(at);
	} else if (!has_tls && at < SENDERS_MAX) {
		memcpy(senders[at].name, name, sizeof name);
		senders[at].heard_usec = clock_mono_usec();
		if (at == count)
			count++;
	}
	pthread_mutex_unlock(&lock);
}

void previous_senders_housekeeping(const char *awaited)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};
	int64_t oldest_usec = clock_mono_usec() - REMEMBER_SEC * INT64_C(1000000);

	pthread_mutex_lock(&lock);
	for (size_t i = count; i-- > 0;)
		if (senders[i].heard_usec < oldest_usec)
			forget(i);
	for (size_t i = 0; i < count && i < NAMED_MAX; i++)
		mu_buf_printf(&names, "%s%s", i ? ", " : "", senders[i].name);
	if (count > NAMED_MAX)
		mu_buf_str(&names, " and others");
	pthread_mutex_unlock(&lock);
	if (names.len)
		ctl_health_raise_expected(MU_HEALTH_PREVIOUS_PROTOCOL,
					  "Muster " MU_PREVIOUS_VERSION " sends requests without TLS from %s",
					  (const char *)names.data);
	else if (awaited)
		ctl_health_raise_expected(MU_HEALTH_PREVIOUS_PROTOCOL,
					  "requests without TLS are still accepted, because node %s has not "
					  "registered with Muster " MU_VERSION,
					  awaited);
	else
		ctl_health_clear(MU_HEALTH_PREVIOUS_PROTOCOL);
}
