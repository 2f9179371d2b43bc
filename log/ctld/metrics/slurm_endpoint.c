#include "log/ctld/metrics/slurm_endpoint.h"

#include <string.h>
#include <unistd.h>

#include "log/ctld/metrics/slurm_access.h"
#include "log/ctld/runtime/post.h"
#include "log/os/diag.h"
#include "proto/config/conf_net.h"
#include "proto/config/extra_keys.h"

enum { STALE_MSEC = 10000, URL_BYTES = 320 };

static const char *const paths[CTL_PAGES] = {
    [CTL_PAGE_JOBS] = "/metrics/jobs",		 [CTL_PAGE_USERS] = "/metrics/jobs-users-accts",
    [CTL_PAGE_NODES] = "/metrics/nodes",	 [CTL_PAGE_PARTITIONS] = "/metrics/partitions",
    [CTL_PAGE_SCHEDULER] = "/metrics/scheduler",
};
_Static_assert((int)CTL_PAGES <= (int)METRICS_PAGES, "the server caches each page");

struct status {
	int64_t msec;
	bool is_enabled, needs_token, leads;
	char leader_url[URL_BYTES]; /* empty unless another controller leads */
	struct ctl_scheduler_figures figures;
};

/* Only the core thread writes these. */
static struct {
	pthread_mutex_t lock;
	struct metrics_server *server;
	struct status status;
	struct mu_buf users; /* MetricsAuthUsers */
} endpoint = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* ---- requests ---- */

static void answer(struct metrics_reply *reply, enum metrics_status status, const char *text)
{
	reply->status = status;
	mu_buf_str(&reply->text, text);
}

static void list_paths(struct metrics_reply *reply, bool was_asked)
{
	answer(reply, was_asked ? METRICS_OK : METRICS_NOT_FOUND, "Slurm's metrics are at these paths:");
	for (size_t i = 0; i < CTL_PAGES; i++)
		mu_buf_printf(&reply->text, "\n%s", paths[i]);
}

static enum metrics_status refusal_status(int code)
{
	if (code == MU_EAUTH)
		return METRICS_UNAUTHORIZED;
	return code == MU_EPERM ? METRICS_FORBIDDEN : METRICS_UNAVAILABLE;
}

void ctl_slurm_metrics_route(void *arg, const char *path, const char *token, struct metrics_reply *reply)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};

	pthread_mutex_lock(&endpoint.lock);
	struct status status = endpoint.status;
	const char *users =
	    endpoint.users.len ? mu_arena_strdup(&arena, (const char *)endpoint.users.data) : "";
	pthread_mutex_unlock(&endpoint.lock);

	while (reply->page < CTL_PAGES && strcmp(path, paths[reply->page]) != 0)
		reply->page++;
	if (!status.is_enabled) {
		answer(reply, METRICS_NOT_FOUND,
		       "Not found; Slurm's metrics need MetricsType=metrics/openmetrics");
	} else if (reply->page == CTL_PAGES) {
		list_paths(reply, strcmp(path, "/metrics") == 0);
	} else if (*status.leader_url) {
		answer(reply, METRICS_SEE_OTHER, mu_arena_printf(&arena, "%s%s", status.leader_url, path));
	} else if (!status.leads || ctl_mono_msec() - status.msec > STALE_MSEC) {
		answer(reply, METRICS_UNAVAILABLE,
		       "This controller knows no working leader; run muster doctor");
	} else if (status.needs_token) {
		int code = ctl_slurm_access_check(arg, token, users, &err);

		if (code)
			answer(reply, refusal_status(code), err.text);
	}
}

int ctl_slurm_metrics_fill(void *arg, unsigned page, struct mu_buf *out, struct mu_err *err)
{
	const struct ctl *c = arg;

	pthread_mutex_lock(&endpoint.lock);
	struct ctl_scheduler_figures figures = endpoint.status.figures;
	pthread_mutex_unlock(&endpoint.lock);
	return ctl_slurm_page_print(page, c->view, &figures, out, err);
}

static void take_connection(void *arg, int fd)
{
	pthread_mutex_lock(&endpoint.lock);
	if (endpoint.server)
		metrics_take_connection(endpoint.server, fd);
	else
		close(fd);
	pthread_mutex_unlock(&endpoint.lock);
}

/* ---- the core thread ---- */

static const char *setting(const struct ctl *c, enum mu_conf_key key)
{
	const char *value = sch_founded(c->st) ? mu_conf_extra(sch_config(c->st), key) : NULL;

	return value ? value : "";
}

/* Slurm's metrics guide: any PrivateData closes all the pages. */
static bool needs_token(const struct ctl *c)
{
	if (*setting(c, MU_KEY_MetricsAuthUsers))
		return true;
	if (mu_list_has(setting(c, MU_KEY_MetricsParameters), "ignore_private_data"))
		return false;
	for (enum mu_conf_word word = 0; word < MU_CONF_WORDS; word++)
		if (mu_conf_words[word].key == MU_KEY_PrivateData &&
		    mu_conf_word_given(sch_config(c->st), word))
			return true;
	return false;
}

static const Mu__ControllerConf *other_leader(struct ctl *c)
{
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);

	for (size_t i = 0; c->leader != c->replica_id && i < count; i++)
		if (members[i].id == c->leader && log_replica_peer_up(c->replica, c->leader))
			return mu_conf_controller(sch_config(c->st), members[i].name);
	return NULL;
}

static void format_url(const Mu__ControllerConf *controller, char ret[URL_BYTES])
{
	const char *host = controller->addr && *controller->addr ? controller->addr : controller->name;

	if (strchr(host, ':') && *host != '[')
		(void)snprintf(ret, URL_BYTES, "http://[%s]:%u", host, controller->port);
	else
		(void)snprintf(ret, URL_BYTES, "http://%s:%u", host, controller->port);
}

void ctl_slurm_metrics_publish(struct ctl *c, struct ctl_scheduler_figures (*measure)(struct ctl *c))
{
	const struct metrics_source source = {
	    .arg = c, .route = ctl_slurm_metrics_route, .fill_page = ctl_slurm_metrics_fill};
	struct status status = {.msec = ctl_mono_msec(),
				.is_enabled = *setting(c, MU_KEY_MetricsType) && !c->opt.owner_only};
	bool is_switched = status.is_enabled != endpoint.status.is_enabled;
	struct metrics_server *server = endpoint.server;
	struct mu_err err = {0};

	if (status.is_enabled) {
		const Mu__ControllerConf *leader = other_leader(c);

		if (leader)
			format_url(leader, status.leader_url);
		status.leads = c->role == LOG_LEADER && c->leader_ready;
		status.needs_token = needs_token(c);
		status.figures = measure(c);
		/* It stays open, because closing it would wait for the page in progress. */
		if (is_switched && !server && metrics_open(NULL, &source, &server, &err))
			diag_error("MetricsType: %s; restart the controller to serve Slurm's metrics.",
				   err.text);
	}
	pthread_mutex_lock(&endpoint.lock);
	endpoint.server = server;
	endpoint.status = status;
	mu_buf_reset(&endpoint.users);
	mu_buf_str(&endpoint.users, setting(c, MU_KEY_MetricsAuthUsers));
	pthread_mutex_unlock(&endpoint.lock);
	if (is_switched)
		wire_server_divert_http(c->server, status.is_enabled ? take_connection : NULL);
}

void ctl_slurm_metrics_close(void)
{
	pthread_mutex_lock(&endpoint.lock);
	struct metrics_server *server = endpoint.server;
	endpoint.server = NULL;
	pthread_mutex_unlock(&endpoint.lock);
	metrics_close(server);
	mu_buf_free(&endpoint.users);
}
