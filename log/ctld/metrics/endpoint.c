#include "log/ctld/metrics/endpoint.h"

#include <string.h>

#include "log/ctld/metrics/samples.h"
#include "log/ctld/metrics/slurm_endpoint.h"
#include "log/ctld/metrics/workload.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/net/metrics.h"
#include "log/net/metrics_server.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/schema/version.h"

enum { STALLED_MSEC = 10000 };

/* What the core thread last said. */
struct status {
	int64_t msec;
	bool started;
	bool leads;
	unsigned parts; /* enum ctl_workload_part */
};

static struct {
	struct metrics_server *server;
	bool on_unix_socket;
	struct mu_buf faults; /* of the server's thread */
	pthread_mutex_t lock; /* of the rest */
	struct mu_buf text;
	struct status status;
} endpoint = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* Read on this thread, so that it is current also while the core thread is stalled. */
static void print_conditions(struct mu_buf *out)
{
	metrics_family(out, "muster_condition", METRICS_GAUGE, "1 while this health condition is raised.");
	for (enum ctl_health i = 0; i < MU_HEALTH_COUNT; i++) {
		const char *const labels[] = {"condition", ctl_health_name(i), "level",
					      ctl_health_is_fault(i) ? "fault" : "warning", NULL};

		metrics_i64(out, "muster_condition", labels, ctl_health_is_raised(i));
	}
}

/* Only the leader describes the workload: it alone has all GPU samples, and sums over controllers stay right. */
static void fill(void *arg, struct mu_buf *out)
{
	struct ctl *c = arg;
	struct mu_err err = {0};

	pthread_mutex_lock(&endpoint.lock);
	struct status status = endpoint.status;

	mu_buf_add(out, endpoint.text.data, endpoint.text.len);
	pthread_mutex_unlock(&endpoint.lock);
	print_conditions(out);
	metrics_family(out, "muster_build_info", METRICS_GAUGE, "1 for the version of this controller.");
	metrics_i64(out, "muster_build_info", (const char *const[]){"version", MU_VERSION, NULL}, 1);
	ctl_samples_print_backup_time(out);
	ctl_samples_print_waits(status.parts & CTL_BY_PARTITION, out);
	if (status.leads && ctl_workload_print(c->view, status.parts, ctl_now_usec(c), out, &err))
		diag_error("Cannot compute the metrics by partition, account and node: %s", err.text);
}

/* One line for each fault; NULL if there is none. Valid until the next call. */
static const char *list_faults(const struct ctl *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__HealthProblem *problems[MU_HEALTH_COUNT];
	size_t count = ctl_health_list(c->opt.name, &arena, problems);

	mu_buf_reset(&endpoint.faults);
	for (size_t i = 0; i < count; i++)
		if (problems[i]->fault)
			mu_buf_printf(&endpoint.faults, "%s%s", endpoint.faults.len ? "\n" : "",
				      problems[i]->text);
	return endpoint.faults.len ? (const char *)endpoint.faults.data : NULL;
}

/* The first condition under which the cluster could not spare another controller; NULL if there is none. */
static const char *replica_fault(void)
{
	static const enum ctl_health conditions[] = {MU_HEALTH_NOT_A_MEMBER,	MU_HEALTH_NO_QUORUM,
						     MU_HEALTH_NOT_COMMITTING,	MU_HEALTH_STATES_DIFFER,
						     MU_HEALTH_STORAGE_DAMAGED, MU_HEALTH_REBUILDING,
						     MU_HEALTH_CANNOT_REBUILD,	MU_HEALTH_SUPERSEDED};

	for (size_t i = 0; i < sizeof conditions / sizeof *conditions; i++)
		if (ctl_health_is_raised(conditions[i]))
			return ctl_health_name(conditions[i]);
	return ctl_health_available() ? NULL : "unavailable; see /readyz";
}

static const char *trouble(void *arg, enum metrics_check check)
{
	pthread_mutex_lock(&endpoint.lock);
	struct status status = endpoint.status;

	pthread_mutex_unlock(&endpoint.lock);
	if (check == METRICS_ALIVE)
		return ctl_mono_msec() - status.msec > STALLED_MSEC ? "the main thread has not run for 10 s"
								    : NULL;
	const char *faults = check == METRICS_REPLICA ? replica_fault() : list_faults(arg);

	return faults || status.started ? faults : "starting";
}

void ctl_metrics_open(struct ctl *c)
{
	const struct metrics_source source = {fill, trouble, c, ctl_slurm_metrics_route,
					      ctl_slurm_metrics_fill};
	const char *configured = mu_conf_MusterMetrics(c->conf);
	const char *address = mu_conf_path(configured, c->opt.name, &c->conf_arena);
	struct mu_err err = {0};

	if (!*configured)
		return;
	ctl_samples_load_backup_time(c->state_dir);
	endpoint.on_unix_socket = *address == '/';
	endpoint.status = (struct status){.msec = ctl_mono_msec()};
	if (metrics_open(address, &source, &endpoint.server, &err))
		diag_error(
		    "No metrics are served on MusterMetrics=%s: %s. Give %s, and restart the controller.",
		    address, err.text,
		    endpoint.on_unix_socket ? "a path in a directory that SlurmUser can write"
					    : "a free port as :PORT or %n:PORT");
}

void ctl_metrics_close(void)
{
	endpoint.server = metrics_close(endpoint.server);
	ctl_slurm_metrics_close();
	mu_buf_free(&endpoint.text);
	mu_buf_free(&endpoint.faults);
}

bool ctl_metrics_served(void)
{
	return endpoint.server != NULL;
}

/* Anyone may connect to a TCP port, so PrivateData applies there. */
static unsigned public_parts(const struct ctl *c)
{
	const Mu__Config *config = sch_founded(c->st) ? sch_config(c->st) : c->conf;

	if (endpoint.on_unix_socket)
		return CTL_BY_PARTITION | CTL_BY_ACCOUNT | CTL_BY_NODE | CTL_BY_JOB;
	bool accounts_hidden = mu_conf_PrivateData_accounts(config) || mu_conf_PrivateData_jobs(config) ||
			       mu_conf_PrivateData_usage(config);
	bool jobs_hidden =
	    accounts_hidden || mu_conf_PrivateData_users(config) || mu_conf_PrivateData_nodes(config);

	return (jobs_hidden ? 0 : CTL_BY_JOB) |
	       (mu_conf_PrivateData_partitions(config) ? 0 : CTL_BY_PARTITION) |
	       (accounts_hidden ? 0 : CTL_BY_ACCOUNT) | (mu_conf_PrivateData_nodes(config) ? 0 : CTL_BY_NODE);
}

void ctl_metrics_publish(struct ctl *c, struct mu_view text)
{
	struct status status = {ctl_mono_msec(), c->leader_seen_msec && sch_founded(c->st),
				c->role == LOG_LEADER && c->leader_ready, public_parts(c)};

	pthread_mutex_lock(&endpoint.lock);
	endpoint.status = status;
	mu_buf_reset(&endpoint.text);
	mu_buf_add(&endpoint.text, text.data, text.len);
	pthread_mutex_unlock(&endpoint.lock);
}

void ctl_metrics_count_starts(struct ctl *c, const Mu__Decided *decided)
{
	for (size_t i = 0; endpoint.server && i < decided->n_start; i++) {
		const Mu__JobRow *job = sch_job(c->st, decided->start[i]->job);

		if (!job)
			continue;
		const char *partition =
		    decided->start[i]->partition ? decided->start[i]->partition : job->partition;
		int64_t wait_usec = job->eligible_usec ? sch_now_usec(c->st) - job->eligible_usec : 0;

		ctl_samples_add_wait(partition ? partition : "", wait_usec > 0 ? wait_usec : 0);
	}
}
