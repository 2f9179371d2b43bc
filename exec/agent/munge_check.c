/* exec/agent/munge_check.c: see munge_check.h. */
#include "exec/agent/munge_check.h"

#include <pthread.h>
#include <stdatomic.h>

#include "log/client/client.h"
#include "log/client/discover.h"
#include "log/os/clock.h"
#include "log/os/diag.h"

enum { REQUEST_MSEC = 3000, PAUSE_MSEC = 5000 };

static const char FAULT[] =
    "Wrong MUNGE key: copy /etc/munge/munge.key from a controller to the node and restart munge there";

static atomic_bool key_differs;

/* Returns true if the check must be repeated. */
static bool check_once(const Mu__Config *config)
{
	MU_CLEANUP(client_close) struct client client = {0};
	struct mu_err err = {0};
	uint8_t cluster_key[32];

	client_open_config(&client, config);
	int code = client_discover(client.remote, client.slurm_user, REQUEST_MSEC, cluster_key, &err);

	if (!code || err.cause == MU_CAUSE_SENDER_UID)
		atomic_store(&key_differs, false);
	else if (err.cause == MU_CAUSE_MUNGE_KEY && !atomic_exchange(&key_differs, true))
		diag_error("%s", FAULT);
	return atomic_load(&key_differs) || code == MU_ECONNECT || code == MU_ETIMEOUT;
}

static void *run_check(void *config)
{
	while (check_once(config))
		clock_sleep_msec(PAUSE_MSEC);
	return NULL;
}

void munge_check_start(const struct agent *a)
{
	static bool started;
	pthread_t thread;

	if (started)
		return;
	if (pthread_create(&thread, NULL, run_check, (void *)a->config))
		diag_fatal("cannot create a thread");
	(void)pthread_detach(thread);
	started = true;
}

const char *munge_check_fault(void)
{
	return atomic_load(&key_differs) ? FAULT : NULL;
}
