/* cli/web/deadline.c: see deadline.h. */
#include "cli/web/deadline.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include "log/os/clock.h"

struct web_deadline {
	LIST_ENTRY(web_deadline) link;
	int fd;
	bool running;
	int64_t since_usec;
	unsigned idle_sec;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, web_deadline) connections;
static unsigned count;

struct web_deadline *web_deadline_new(int fd)
{
	struct web_deadline *deadline = malloc(sizeof *deadline);

	if (!deadline)
		abort();
	*deadline = (struct web_deadline){.fd = fd, .running = true, .since_usec = clock_mono_usec()};
	pthread_mutex_lock(&lock);
	LIST_INSERT_HEAD(&connections, deadline, link);
	count++;
	pthread_mutex_unlock(&lock);
	return deadline;
}

void web_deadline_free(struct web_deadline *deadline)
{
	if (!deadline)
		return;
	pthread_mutex_lock(&lock);
	LIST_REMOVE(deadline, link);
	count--;
	pthread_mutex_unlock(&lock);
	free(deadline);
}

void web_deadline_stop(struct web_deadline *deadline)
{
	pthread_mutex_lock(&lock);
	deadline->running = false;
	pthread_mutex_unlock(&lock);
}

void web_deadline_restart(struct web_deadline *deadline, unsigned idle_sec)
{
	pthread_mutex_lock(&lock);
	deadline->running = true;
	deadline->since_usec = clock_mono_usec();
	deadline->idle_sec = idle_sec;
	pthread_mutex_unlock(&lock);
}

void web_deadline_enforce(unsigned connections_max)
{
	int64_t now_usec = clock_mono_usec();

	pthread_mutex_lock(&lock);
	for (struct web_deadline *d = LIST_FIRST(&connections); d; d = LIST_NEXT(d, link)) {
		int64_t limit_sec =
		    count >= connections_max ? WEB_HEADERS_WHEN_FULL_SEC : d->idle_sec + WEB_HEADERS_SEC;

		if (d->running && now_usec - d->since_usec > limit_sec * 1000000) {
			(void)shutdown(d->fd, SHUT_RDWR);
			d->running = false;
		}
	}
	pthread_mutex_unlock(&lock);
}
