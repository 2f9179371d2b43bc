/* exec/agent/agent_enroll.c: see agent_enroll.h. */
#include "exec/agent/agent_enroll.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "exec/agent/munge_check.h"
#include "exec/agent/run_driver.h"
#include "exec/agent/runtime/agent_wait.h"
#include "exec/agent/runtime/run_request.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "log/auth/auth_discover.h"
#include "log/auth/auth_store.h"
#include "log/client/client.h"
#include "log/client/discover.h"
#include "log/os/clock.h"
#include "log/os/daemon.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "proto/config/conf.h"

enum {
	REQUEST_MSEC = 3000,
	CHECK_AFTER_USEC = 2000000, /* a start that takes longer is checked for a cause */
	START_MAX_USEC = 20000000
};

/* In the spool directory: the start time of the agent that registered last. Only one agent can lock the
 * directory, so this tells the controllers that the agent they know is gone. */
static const char LAST_START[] = "registered";

/* The thread owns this from its creation until it sets done. It only reads the agent's keys and start-up
 * configuration, which do not change. */
static struct {
	const struct agent *agent;
	const Mu__NodeConf *conf; /* the agent replaces its own when it finds its address */
	int64_t last_start_usec;
	struct mu_err result;
	bool enrolled, has_registered;
	atomic_bool done;
} check;

static bool checking;
static int64_t started_usec, next_check_usec, last_start_usec;

static const char *key_dir(const struct agent *a)
{
	return mu_conf_MusterKeyDir(a->config);
}

static void load_node_key(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *name = mu_arena_printf(&arena, "node.%s", a->node);
	const char *path = mu_arena_printf(&arena, "%s/%s.secret", key_dir(a), name);
	struct mu_err err = {0};

	if (access(path, F_OK) && errno == ENOENT) {
		int rc = auth_store_new_pair(key_dir(a), name, &err);

		if (rc == MU_EEXIST)
			diag_fatal("the node key %s is missing, but %s.pub exists. Restore the secret; or "
				   "remove %s.pub "
				   "to get a new key, and run on a controller: muster node remove %s",
				   path, name, name, a->node);
		if (rc)
			diag_fatal("%s", err.text);
		diag_info("created the node key %s", path);
	}
	if (auth_load_secret(path, a->keys.node_secret, a->keys.node_public, &err))
		diag_fatal("cannot load the node key: %s", err.text);
	a->keys.has_node = true;
}

static void load_cluster_key(struct agent *a)
{
	MU_CLEANUP(client_close) struct client client = {0};
	struct mu_err err = {0};

	client_open_config(&client, a->config);
	for (;;) {
		if (auth_discover_local(key_dir(a), &a->keys, &err))
			diag_fatal("cannot load the cluster public key: %s", err.text);
		if (a->keys.has_public)
			return;
		if (!client_discover(client.remote, client.slurm_user, REQUEST_MSEC, a->keys.cluster_public,
				     &err))
			break;
		client_discover_send_note(client.remote, a->node, err.cause, REQUEST_MSEC);
		(void)mu_wrap(&err, "there is no %s/cluster.pub, and it cannot be fetched from a controller",
			      key_dir(a));
		agent_wait_report(&err);
		clock_sleep_msec(agent_wait_pause_msec());
	}
	if (auth_store_public(key_dir(a), "cluster", a->keys.cluster_public, &err))
		diag_fatal("%s", err.text);
	a->keys.has_public = true;
	diag_info("stored the cluster's public key in %s/cluster.pub", key_dir(a));
}

void agent_enroll_load_keys(struct agent *a)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (files_read(a->spool_dir, LAST_START, 0, 32, &text) == 0)
		last_start_usec = strtoll((char *)text.data, NULL, 10);
	load_node_key(a);
	load_cluster_key(a);
	agent_wait_end();
	started_usec = exe_boot_usec();
}

/* ---- the thread ---- */

/* PROBLEM 0 asks for the node's key to be enrolled. Without RET_IS_ANSWERED, the code is a local error. */
static int send_request(struct client *client, Mu__NodeProblem problem, bool *ret_is_answered,
			struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct agent *a = check.agent;
	Mu__Request request = MU__REQUEST__INIT;
	Mu__EnrollAsk ask = MU__ENROLL_ASK__INIT;
	Mu__Reply *reply = NULL;

	ask.node = (char *)a->node;
	ask.has_public_key = ask.has_last_start_usec = true;
	ask.public_key = (ProtobufCBinaryData){sizeof a->keys.node_public, (uint8_t *)a->keys.node_public};
	ask.last_start_usec = check.last_start_usec;
	ask.has_problem = problem != MU__NODE_PROBLEM__PROBLEM_NONE;
	ask.problem = problem;
	/* A node that was deleted stays so until its agent is started again. */
	if (a->dynamic == AGENT_DYNAMIC_NORMAL && !check.has_registered)
		ask.create = (Mu__NodeConf *)check.conf;
	request.ask_case = MU__REQUEST__ASK_ENROLL;
	request.enroll = &ask;
	int rc = client_request(client, &request, REQUEST_MSEC, &arena, &reply, err);

	*ret_is_answered = rc == 0;
	return rc ? rc : mu_reply_error(reply, err);
}

/* The controller has not proven the stored cluster key. That key is never replaced automatically. */
static int report_cluster_key(struct client *client, struct mu_err *err)
{
	bool is_answered = false;

	client->node = NULL;
	if (!client_discover(client->remote, client->slurm_user, REQUEST_MSEC, client->keys.cluster_public,
			     NULL) &&
	    memcmp(client->keys.cluster_public, check.agent->keys.cluster_public,
		   sizeof client->keys.cluster_public) != 0)
		(void)send_request(client, MU__NODE_PROBLEM__PROBLEM_CLUSTER_KEY, &is_answered, NULL);
	return mu_fail(
	    err, MU_EAUTH,
	    "the controller does not have the key in %s/cluster.pub; if the cluster was set up anew, remove "
	    "that file and restart slurmd",
	    key_dir(check.agent));
}

static int enroll_as_root(struct client *client, struct mu_err *err)
{
	const struct agent *a = check.agent;
	struct mu_err rejection = *err, cause = {0};
	bool is_answered = false;

	if (a->dynamic == AGENT_DYNAMIC_FUTURE && check.has_registered)
		return mu_fail(err, MU_EAUTH,
			       "node %s was taken from this host; restart slurmd to get another", a->node);
	client->node = NULL;
	int rc = send_request(client, MU__NODE_PROBLEM__PROBLEM_NONE, &is_answered, &cause);

	check.enrolled = rc == 0;
	if (rc)
		client_discover_send_note(client->remote, a->node, cause.cause, REQUEST_MSEC);
	if (rc == MU_EAUTH || rc == MU_EVERSION)
		return mu_fail(
		    err, rc,
		    "%s, and automatic enrollment failed: %s. Fix that, or copy %s/node.%s.pub to a "
		    "controller and run there: muster node enroll %s node.%s.pub",
		    rejection.text, cause.text, key_dir(a), a->node, a->node, a->node);
	*err = cause;
	return rc;
}

static int diagnose(struct client *client, struct mu_err *err)
{
	bool is_answered = false;
	int rc = send_request(client, MU__NODE_PROBLEM__PROBLEM_NONE, &is_answered, err);

	if (rc != MU_EAUTH)
		return rc;
	if (!is_answered)
		return report_cluster_key(client, err);
	return enroll_as_root(client, err);
}

static void *run_check(void *arg)
{
	const struct agent *a = check.agent;
	struct client client = {.keys = a->keys, .node = a->node};

	(void)arg;
	client_open_config(&client, a->config);
	check.result.code = diagnose(&client, &check.result);
	client_close(&client);
	atomic_store(&check.done, true);
	(void)eventfd_write(a->wake_fd, 1);
	return NULL;
}

/* ---- the main thread ---- */

static void start_check(struct agent *a)
{
	pthread_t thread;

	if (checking || exe_boot_usec() < next_check_usec)
		return;
	check.agent = a;
	check.conf = a->conf;
	check.last_start_usec = last_start_usec;
	check.result = (struct mu_err){0};
	check.enrolled = false;
	check.has_registered = last_start_usec == a->start_usec;
	atomic_store(&check.done, false);
	if (pthread_create(&thread, NULL, run_check, NULL))
		diag_fatal("cannot create a thread");
	(void)pthread_detach(thread);
	checking = true;
}

/* The controllers have requeued them, or will when this agent gets the node. */
static void end_jobs(struct agent *a)
{
	for (struct agent_attempt *t = a->attempt, *next; t; t = next) {
		next = t->next;
		if (t->record->ending)
			continue;
		diag_error("job %u: ending it, because node %s has another key now", t->order->job, a->node);
		run_request_kill(t, END_NO_SUCH_ATTEMPT, NULL);
		run_advance(a, t);
	}
}

static void finish_check(struct agent *a)
{
	struct mu_err *result = &check.result;

	checking = false;
	next_check_usec = exe_boot_usec() + agent_wait_pause_msec() * INT64_C(1000);
	if (check.enrolled) {
		diag_info("enrolled the key of node %s", a->node);
		a->poll_again_usec = 0;
	}
	if (result->cause == MU_CAUSE_KEY_TAKEN)
		end_jobs(a);
	if (result->code == MU_ENODENAME && a->dynamic)
		(void)mu_wrap(result,
			      "the cluster has no node %s; if it was deleted, restart slurmd to add it again",
			      a->node);
	else if (result->code == MU_ENODENAME)
		(void)mu_fail(result, MU_ENODENAME,
			      "the cluster's active configuration has no node %s; add its NodeName line to "
			      "slurm.conf on "
			      "a controller and run scontrol reconfigure there",
			      a->node);
	else if (result->code == MU_EPERM)
		(void)mu_wrap(result, "the controllers refuse node %s", a->node);
	/* A slow controller is given until START_MAX_USEC. */
	if (result->code && result->code != MU_ETIMEOUT && result->code != MU_EBUSY &&
	    result->code != MU_EEXIST)
		agent_wait_report(result);
}

bool agent_enroll_handles(struct agent *a, int code)
{
	if (code != MU_EAUTH && code != MU_ENODENAME)
		return false;
	start_check(a);
	return true;
}

void agent_enroll_registered(struct agent *a)
{
	char path[PATH_MAX], text[32];

	agent_wait_end();
	next_check_usec = 0;
	if (last_start_usec != a->start_usec) {
		last_start_usec = a->start_usec;
		(void)snprintf(path, sizeof path, "%s/%s", a->spool, LAST_START);
		(void)snprintf(text, sizeof text, "%lld\n", (long long)last_start_usec);
		(void)files_replace(path, 0600, (struct mu_view){(const uint8_t *)text, strlen(text)});
	}
	daemon_ready(0);
}

void agent_enroll_forget_registration(void)
{
	last_start_usec = 0;
}

void agent_enroll_turn(struct agent *a)
{
	int64_t starting_usec = exe_boot_usec() - started_usec;

	munge_check_start(a);
	if (checking && atomic_load(&check.done))
		finish_check(a);
	if (!daemon_is_starting())
		return;
	if (starting_usec >= START_MAX_USEC)
		agent_wait_report(&(struct mu_err){
		    .code = MU_ETIMEOUT,
		    .text = "the node has not registered yet; check the controllers with scontrol ping"});
	else if (starting_usec >= CHECK_AFTER_USEC)
		start_check(a);
}

int64_t agent_enroll_due(const struct agent *a)
{
	(void)a;
	return daemon_is_starting() ? exe_boot_usec() + AGENT_RETRY_USEC : INT64_MAX;
}
