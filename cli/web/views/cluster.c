/* cli/web/views/cluster.c: see cluster.h. */
#include "cli/web/views/cluster.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/client/quorum.h"
#include "cli/web/views/common.h"
#include "proto/config/sandbox.h"
#include "proto/schema/why.pb-c.h"

static int read_cluster(struct web_request *r, const Mu__ClusterRow **ret)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_CLUSTER);
	Mu__ClusterRow **rows = NULL;
	size_t count = 0;

	if (cli_query_all(&r->cli, &query, &mu__cluster_row__descriptor, (void ***)&rows, &count, &r->err))
		return r->err.code;
	if (!count)
		return mu_fail(&r->err, MU_ENOTREADY, "The cluster has no state yet");
	*ret = rows[0];
	return 0;
}

static int find_history_start(struct web_request *r, int64_t *ret_usec)
{
	int64_t now_usec = cli_now_usec();
	Mu__Query query = view_query_usage_without_jobs(r, (struct view_period){now_usec - 1, now_usec});
	Mu__UsageRow **rows = NULL;
	size_t count = 0;

	if (cli_query_all(&r->cli, &query, &mu__usage_row__descriptor, (void ***)&rows, &count, &r->err))
		return r->err.code;
	for (size_t i = 0; i < count; i++)
		if (rows[i]->kind == VIEW_USAGE_CLUSTER)
			*ret_usec = rows[i]->start_usec;
	return 0;
}

/* The zone in which this server writes times, such as Europe/Berlin; NULL if it is not known by name. */
static const char *zone_name(struct mu_arena *arena)
{
	static const char folder[] = "/zoneinfo/";
	const char *zone = getenv("TZ");
	char path[PATH_MAX] = {0};

	if (zone)
		zone += strspn(zone, ":");
	else if (readlink("/etc/localtime", path, sizeof path - 1) > 0)
		zone = mu_arena_strdup(arena, path);
	const char *below = zone ? strstr(zone, folder) : NULL;

	return below ? below + strlen(folder) : zone;
}

int view_cluster(struct web_request *r)
{
	const Mu__ClusterRow *cluster = NULL;
	int64_t start_usec = 0;

	if ((web_query_flag(r, "history") && find_history_start(r, &start_usec)) ||
	    read_cluster(r, &cluster) || !cluster)
		return r->err.code;
	if (cluster->took_slurm_jobs && cli_is_sandbox(&r->cli))
		web_warn(r, SANDBOX_ESTIMATE_NOTE);
	struct mu_json j = view_reply(r);
	json_text(&j, "name", cluster->name);
	json_text(&j, "user", r->user);
	json_bool(&j, "generated", mu_cluster_is_generated(cluster->cluster_id));
	json_text(&j, "time_zone", zone_name(&r->arena));
	view_json_time(&j, "history_start_usec", start_usec);
	return 0;
}

static void write_member(struct mu_json *j, const Mu__ControllerState *member, const Mu__ClusterRow *cluster)
{
	json_object(j, NULL);
	json_text(j, "name", member->name);
	json_text(j, "address", member->address);
	json_text(j, "role", member->role);
	json_bool(j, "voter", member->voter);
	json_bool(j, "tie_breaker", member->tie_breaker);
	json_text(j, "version", member->version);
	view_json_time(j, "position", (int64_t)member->pos);
	view_json_time(j, "leader_since_usec",
		       member->replica == cluster->leader ? cluster->leader_since_usec : 0);
	json_object_end(j);
}

int view_controllers(struct web_request *r)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ask = MU__PING_ASK__INIT;
	const Mu__ClusterRow *cluster = NULL;
	Mu__Reply *reply = NULL;

	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ask;
	r->cli.age_told = false; /* Only the answers from here on count. */
	if (cli_ask_done(&r->cli, &request, &reply, &r->err) || read_cluster(r, &cluster) || !cluster)
		return r->err.code;
	if (reply->answer_case != MU__REPLY__ANSWER_PING)
		return mu_fail(&r->err, MU_EPROTO, "The controller's reply lists no controllers");
	const Mu__PingReply *ping = reply->ping;
	struct mu_json j = view_reply(r);
	json_bool(&j, "has_leader", ping->leader != 0);
	json_bool(&j, "confirmed", ping->leader && !r->cli.age_told);
	const char *problem = ping->quorum && ping->quorum->lost ? cli_quorum_text(&r->cli, ping->quorum)
								 : cli_faults_text(&r->cli, ping);
	json_text(&j, "problem", problem ? problem : cli_takeover_warning(&r->cli, ping));
	view_json_messages(&j, "problems", (void **)ping->problem, ping->n_problem);
	json_array(&j, "controllers");
	for (size_t i = 0; i < ping->n_controller; i++)
		write_member(&j, ping->controller[i], cluster);
	json_array_end(&j);
	return 0;
}
