/* log/ctld/watch/daemon_releases.c: see daemon_releases.h. */
#include "log/ctld/watch/daemon_releases.h"

#include <stdlib.h>
#include <string.h>

#include "log/ctld/runtime/post.h"
#include "proto/base/alloc.h"
#include "proto/base/map.h"
#include "proto/config/conf_fields.h"
#include "proto/schema/version.h"

enum { REPORT_SLACK_MSEC = 3000, HISTORY_SERVER_MSEC = 3000 };

struct agent_report {
	Mu__AgentRelease release;
	int64_t heard_msec;
};

static struct mu_map agents; /* node name -> struct agent_report * */
static _Atomic int64_t old_history_server_until_msec;

void ctl_releases_note_agent(const struct ctl *c, const char *node, int64_t agent_start_usec,
			     const Mu__AgentRelease *release)
{
	if (sch_level(c->st) >= MU_LEVEL)
		return;
	struct agent_report *report = mu_map_get_str(&agents, node);

	if (!report) {
		report = mu_malloc(sizeof *report);
		mu_map_put_str(&agents, node, report);
	}
	report->heard_msec = ctl_mono_msec();
	report->release = release ? *release : (Mu__AgentRelease)MU__AGENT_RELEASE__INIT;
	report->release.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&mu__agent_release__descriptor);
	report->release.has_agent_start_usec = true;
	report->release.agent_start_usec = agent_start_usec;
}

/* An agent polls once in each interval, and a follower waits up to a third of one before it tells the leader. */
int64_t ctl_releases_report_msec(const struct ctl *c)
{
	return 2 * (int64_t)mu_conf_heartbeat_msec(sch_config(c->st)) + REPORT_SLACK_MSEC;
}

const Mu__AgentRelease *ctl_releases_of_agent(const struct ctl *c, const char *node)
{
	const struct agent_report *report = mu_map_get_str(&agents, node);

	if (!report || ctl_mono_msec() - report->heard_msec > ctl_releases_report_msec(c))
		return NULL;
	return &report->release;
}

void ctl_releases_forget_agents(void)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (void *report; (report = mu_map_seek(&agents, key, len, key != NULL, &key, &len));)
		free(report);
	mu_map_clear(&agents);
}

void ctl_releases_note_log_reader(const Mu__Request *request)
{
	/* History servers of 0.4.0 and earlier can be told from commands only by the name that they give. */
	static const char name[] = "muster-follower ";
	bool is_history_server = request->client && strncmp(request->client, name, sizeof name - 1) == 0;

	if (is_history_server && !request->log->wait_only && request->log->supported_level < MU_LEVEL)
		atomic_store(&old_history_server_until_msec, ctl_mono_msec() + HISTORY_SERVER_MSEC);
}

bool ctl_releases_serves_old_history_server(void)
{
	return ctl_mono_msec() < atomic_load(&old_history_server_until_msec);
}
