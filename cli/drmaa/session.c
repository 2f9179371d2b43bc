/* cli/drmaa/session.c: see session.h. */
#include "cli/drmaa/session.h"

#include <pthread.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/drmaa/errors.h"
#include "cli/drmaa/warning.h"
#include "proto/schema/version.h"

enum { IDLE_CONNECTIONS_MAX = 4 };

struct connection {
	struct cli cli; /* first, so that dr_disconnect finds the rest */
	struct cli_result result;
	struct mu_arena conf_arena;
	uint64_t session_serial;
	uid_t uid; /* A Unix socket speaks for the user and group that have connected it. */
	gid_t gid;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
	bool active;
	uint64_t serial;
	char cluster[DRMAA_CONTACT_BUFFER];
	struct dr_settings settings;
	struct connection *idle[IDLE_CONNECTIONS_MAX];
	size_t idle_count;
	struct mu_map unfinished, reaped; /* sets */
	struct mu_map finished;		  /* to struct dr_result */
} session;

static int fail_without_session(struct mu_err *err)
{
	return mu_fail(err, DRMAA_ERRNO_NO_ACTIVE_SESSION,
		       "There is no DRMAA session; call drmaa_init first");
}

int dr_session_check(struct mu_err *err)
{
	pthread_mutex_lock(&lock);
	bool active = session.active;
	pthread_mutex_unlock(&lock);
	return active ? 0 : fail_without_session(err);
}

enum dr_compatibility dr_session_compatibility(void)
{
	pthread_mutex_lock(&lock);
	enum dr_compatibility compatibility = session.settings.compatibility;
	pthread_mutex_unlock(&lock);
	return compatibility;
}

const char *dr_session_category(const char *name, struct mu_arena *arena)
{
	pthread_mutex_lock(&lock);
	const char *options = mu_map_get_str(&session.settings.categories, name);
	if (options)
		options = mu_arena_strdup(arena, options);
	pthread_mutex_unlock(&lock);
	return options;
}

/* ---- connections ---- */

static void connection_free(struct connection *connection)
{
	if (!connection)
		return;
	cli_done(&connection->cli);
	mu_buf_free(&connection->result.messages);
	mu_arena_free(&connection->conf_arena);
	free(connection);
}

/* Reads the configuration, and connects to nobody yet. NULL after an error. */
static struct connection *connection_new(struct mu_err *err)
{
	struct connection *connection = dr_allocate(sizeof *connection);

	connection->cli =
	    (struct cli){.name = "libdrmaa", .command = MU_SBATCH, .result = &connection->result};
	connection->uid = geteuid();
	connection->gid = getegid();
	if (cli_open(&connection->cli, err)) {
		connection_free(connection);
		return NULL;
	}
	connection->conf_arena = connection->cli.arena;
	connection->cli.arena = (struct mu_arena){0};
	return connection;
}

int dr_connect(struct cli **ret, struct mu_err *err)
{
	char cluster[sizeof session.cluster];

	pthread_mutex_lock(&lock);
	bool active = session.active;
	uint64_t serial = session.serial;
	struct connection *connection = session.idle_count ? session.idle[--session.idle_count] : NULL;
	dr_copy_text(cluster, sizeof cluster, session.cluster);
	pthread_mutex_unlock(&lock);

	if (!active)
		return fail_without_session(err);
	if (!connection || connection->uid != geteuid() || connection->gid != getegid()) {
		connection_free(connection);
		connection = connection_new(err);
	}
	if (!connection)
		return err->code = MU_ECONNECT;
	if (strcasecmp(connection->cli.conf.cluster, cluster) != 0) {
		mu_fail(err, MU_EINVAL,
			"%s is now for cluster %s, but the session is for %s; start a new session",
			connection->cli.conf.path, connection->cli.conf.cluster, cluster);
		connection_free(connection);
		return MU_EINVAL;
	}
	connection->session_serial = serial;
	*ret = &connection->cli;
	return 0;
}

int dr_disconnect(struct cli *c, int code)
{
	struct connection *connection = (struct connection *)c;

	mu_arena_free(&c->arena);
	mu_buf_reset(&connection->result.messages);
	c->own_job = (struct cli_own_job){0};
	c->generation = 0;
	pthread_mutex_lock(&lock);
	/* After a failed request, the next one reads the configuration again: it may name other controllers. */
	bool keep = code >= 0 && session.active && connection->session_serial == session.serial &&
		    session.idle_count < IDLE_CONNECTIONS_MAX;
	if (keep)
		session.idle[session.idle_count++] = connection;
	pthread_mutex_unlock(&lock);
	if (!keep)
		connection_free(connection);
	return code;
}

/* ---- jobs ---- */

void dr_set_add(struct mu_map *set, dr_id id)
{
	mu_map_put_u64(set, id, set);
}

dr_id dr_set_next(const struct mu_map *set, dr_id after)
{
	dr_id id = 0;

	return mu_map_next_u64(set, after + 1, &id) ? id : 0;
}

void dr_session_add(dr_id id)
{
	pthread_mutex_lock(&lock);
	if (session.active) { /* Job IDs wrap. */
		(void)mu_map_del_u64(&session.reaped, id);
		free(mu_map_del_u64(&session.finished, id));
		dr_set_add(&session.unfinished, id);
	}
	pthread_mutex_unlock(&lock);
}

void dr_session_finish(dr_id id, const struct dr_result *result)
{
	pthread_mutex_lock(&lock);
	if (mu_map_del_u64(&session.unfinished, id)) {
		struct dr_result *copy = dr_allocate(sizeof *copy);

		*copy = *result;
		mu_map_put_u64(&session.finished, id, copy);
	}
	pthread_mutex_unlock(&lock);
}

enum dr_stage dr_session_stage(dr_id id, struct dr_result *ret_result)
{
	enum dr_stage stage = DR_OTHER;

	pthread_mutex_lock(&lock);
	const struct dr_result *result = mu_map_get_u64(&session.finished, id);
	if (result) {
		*ret_result = *result;
		stage = DR_FINISHED;
	} else if (mu_map_get_u64(&session.unfinished, id)) {
		stage = DR_UNFINISHED;
	} else if (mu_map_get_u64(&session.reaped, id)) {
		stage = DR_REAPED;
	}
	pthread_mutex_unlock(&lock);
	return stage;
}

/* With the lock held. */
static void reap(dr_id id)
{
	free(mu_map_del_u64(&session.finished, id));
	if (session.active)
		dr_set_add(&session.reaped, id);
}

bool dr_session_reap(dr_id id)
{
	pthread_mutex_lock(&lock);
	bool is_first = !mu_map_get_u64(&session.reaped, id);
	reap(id);
	pthread_mutex_unlock(&lock);
	return is_first;
}

enum dr_stage dr_session_reap_any(dr_id *ret_id, struct dr_result *ret_result)
{
	pthread_mutex_lock(&lock);
	enum dr_stage stage = session.unfinished.count ? DR_UNFINISHED : DR_REAPED;
	const struct dr_result *result = mu_map_next_u64(&session.finished, 0, ret_id);
	if (result) {
		*ret_result = *result;
		reap(*ret_id);
		stage = DR_FINISHED;
	}
	pthread_mutex_unlock(&lock);
	return stage;
}

void dr_session_list(enum dr_stage stage, struct mu_map *set)
{
	const struct mu_map *jobs = stage == DR_FINISHED ? &session.finished : &session.unfinished;

	pthread_mutex_lock(&lock);
	for (dr_id id = dr_set_next(jobs, 0); id; id = dr_set_next(jobs, id))
		dr_set_add(set, id);
	pthread_mutex_unlock(&lock);
}

/* ---- the public functions ---- */

static int read_cluster_name(char ret[DRMAA_CONTACT_BUFFER], struct mu_err *err)
{
	struct connection *connection = connection_new(err);

	if (!connection)
		return err->code = DRMAA_ERRNO_DRMS_INIT_FAILED;
	dr_copy_text(ret, DRMAA_CONTACT_BUFFER, connection->cli.conf.cluster);
	connection_free(connection);
	return 0;
}

static int start_session(const char *contact, struct mu_err *err)
{
	MU_CLEANUP(dr_settings_done) struct dr_settings settings = {0};
	char cluster[DRMAA_CONTACT_BUFFER];
	int code = read_cluster_name(cluster, err);

	if (!code)
		code = dr_settings_read(&settings, err);
	if (!code && contact && *contact && strcasecmp(contact, cluster) != 0)
		code = mu_fail(err, DRMAA_ERRNO_INVALID_CONTACT_STRING,
			       "Invalid contact \"%.100s\"; give none, or the configured cluster, %s",
			       contact, cluster);
	pthread_mutex_lock(&lock);
	if (session.active) {
		code = mu_fail(err, DRMAA_ERRNO_ALREADY_ACTIVE_SESSION,
			       "This process already has a DRMAA session; call drmaa_exit first");
	} else if (!code) {
		session.active = true;
		session.serial++;
		session.settings = settings;
		settings = (struct dr_settings){0};
		dr_copy_text(session.cluster, sizeof session.cluster, cluster);
	}
	pthread_mutex_unlock(&lock);
	return code;
}

int drmaa_init(const char *contact, char *diagnosis, size_t diagnosis_len)
{
	struct mu_err err = {0};

	return dr_report(start_session(contact, &err), &err, diagnosis, diagnosis_len);
}

int drmaa_exit(char *diagnosis, size_t diagnosis_len)
{
	struct mu_err err = {0};

	pthread_mutex_lock(&lock);
	int code = session.active ? 0 : fail_without_session(&err);
	session.active = false;
	while (session.idle_count)
		connection_free(session.idle[--session.idle_count]);
	for (dr_id id; (id = dr_set_next(&session.finished, 0));)
		reap(id);
	mu_map_clear(&session.unfinished);
	mu_map_clear(&session.reaped);
	dr_settings_done(&session.settings);
	pthread_mutex_unlock(&lock);
	dr_warnings_reset();
	return dr_report(code, &err, diagnosis, diagnosis_len);
}

static int give_text(const char *text, char *buffer, size_t size, char *diagnosis, size_t diagnosis_len)
{
	if (!buffer)
		return dr_report_null("buffer", diagnosis, diagnosis_len);
	dr_copy_text(buffer, size, text);
	return 0;
}

int drmaa_get_contact(char *contact, size_t contact_len, char *diagnosis, size_t diagnosis_len)
{
	char cluster[DRMAA_CONTACT_BUFFER] = "";

	pthread_mutex_lock(&lock);
	if (session.active)
		dr_copy_text(cluster, sizeof cluster, session.cluster);
	pthread_mutex_unlock(&lock);
	if (!*cluster) /* Without a configuration, the list of contacts is empty. */
		(void)read_cluster_name(cluster, &(struct mu_err){0});
	return give_text(cluster, contact, contact_len, diagnosis, diagnosis_len);
}

/* Programs choose the syntax of the native specification by this name. */
int drmaa_get_DRM_system(char *name, size_t name_len, char *diagnosis, size_t diagnosis_len)
{
	return give_text("SLURM " MU_SLURM_VERSION, name, name_len, diagnosis, diagnosis_len);
}

int drmaa_get_DRMAA_implementation(char *name, size_t name_len, char *diagnosis, size_t diagnosis_len)
{
	return give_text("Muster " MU_VERSION, name, name_len, diagnosis, diagnosis_len);
}

int drmaa_version(unsigned int *major, unsigned int *minor, char *diagnosis, size_t diagnosis_len)
{
	if (!major || !minor)
		return dr_report_null("places for the version", diagnosis, diagnosis_len);
	*major = 1;
	*minor = 0;
	return 0;
}
