/* log/ctld/policy/adoption.c: see adoption.h. */
#include "log/ctld/policy/adoption.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/policy/release_changes.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/watch/daemon_releases.h"
#include "log/ctld/watch/peer_status.h"
#include "log/os/diag.h"
#include "proto/config/extra_keys.h"
#include "proto/schema/version.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "sched/ignored_settings.h"
#include "sched/site_facts.h"

enum {
	ROUND_MSEC = 1000,
	HISTORY_SERVER_WAIT_MSEC = 2000, /* it asks at least once a second */
	OBSTACLES_MAX = LOG_MEMBERS_MAX + 4,
	SENTENCE_MAX = 512,
};

/* The daemons of the cluster, as the leader knows them. */
struct survey {
	struct mu_arena *arena;
	char *obstacle[OBSTACLES_MAX];
	size_t obstacle_count;
	const char *awaited; /* a daemon that has yet to report its release */
	char *silent_nodes;
	struct release_facts facts;
};

static void add_obstacle(struct survey *s, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void add_obstacle(struct survey *s, const char *format, ...)
{
	char sentence[SENTENCE_MAX];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(sentence, sizeof sentence, format, arguments);
	va_end(arguments);
	s->obstacle[s->obstacle_count++] = mu_arena_strdup(s->arena, sentence);
}

static int64_t leading_msec(struct ctl *c)
{
	return (ctl_now_usec(c) - sch_cluster(c->st)->leader_since_usec) / 1000;
}

/* ---- controllers ---- */

static uint32_t logged_level(const struct ctl *c, uint64_t replica)
{
	const Mu__ClusterRow *row = sch_cluster(c->st);

	for (size_t i = 0; i < row->n_voter; i++)
		if (row->voter[i]->replica == replica)
			return row->voter[i]->level;
	return 0;
}

/* 0 if the member has not been heard. */
static uint32_t offered_level(struct ctl *c, const struct log_member *member)
{
	return member->id == c->replica_id ? c->level_offered : ctl_peer_of(c, member->id)->level;
}

static bool holds_level(struct ctl *c, const struct log_member *member)
{
	if (member->id == c->replica_id)
		return ctl_health_is_raised(MU_HEALTH_FEATURE_VERSION_HELD);
	return ctl_peer_of(c, member->id)->holds_level;
}

/* A voter that is down counts with the release that it last reported. A spare counts only while it is up. */
static void survey_controller(struct ctl *c, const struct log_member *member, struct survey *s)
{
	bool is_up = member->id == c->replica_id || log_replica_peer_up(c->replica, member->id);
	uint32_t offered = offered_level(c, member);
	uint32_t logged = member->voter ? logged_level(c, member->id) : offered;

	if (!is_up) {
		if (member->voter && logged < MU_LEVEL)
			add_obstacle(s,
				     "controller %s is down, and has not reported that it runs " MU_VERSION
				     "; upgrade and start it, or run muster controller remove %s",
				     member->name, member->name);
	} else if (holds_level(c, member)) {
		add_obstacle(s,
			     "controller %s holds the feature version; remove hold_feature_version from "
			     "SlurmctldParameters in its file, and run scontrol reconfigure",
			     member->name);
	} else if (offered && offered < MU_LEVEL) {
		add_obstacle(s,
			     "controller %s runs an earlier release; install " MU_VERSION
			     " there, and restart musterd",
			     member->name);
	} else if (logged < MU_LEVEL) {
		s->awaited = mu_arena_printf(s->arena, "controller %s", member->name);
	}
}

static void survey_controllers(struct ctl *c, struct survey *s)
{
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);
	const char *serves_old = ctl_releases_serves_old_history_server() ? c->opt.name : NULL;

	for (size_t i = 0; i < count; i++) {
		const Mu__PeerStatus *status = ctl_peer_status(c, members[i].id);

		survey_controller(c, &members[i], s);
		if (status && status->serves_old_history_server)
			serves_old = members[i].name;
	}
	if (serves_old) {
		add_obstacle(s,
			     "a history server of an earlier release reads the log of controller %s; "
			     "install " MU_VERSION " there, and restart it",
			     serves_old);
	} else if (leading_msec(c) < HISTORY_SERVER_WAIT_MSEC) {
		s->awaited = "history servers";
	}
}

/* ---- nodes ---- */

enum node_class { NODE_CURRENT, NODE_OLD, NODE_AWAITED, NODE_SILENT, NODE_CLASSES };

static enum node_class class_of(struct ctl *c, const Mu__NodeRow *node, const Mu__AgentRelease *release)
{
	bool runs_no_agent = !node->agent_start_usec || node->base_state == NODE_FUTURE ||
			     node->flags & (NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_DOWN);

	if (release)
		return release->supported_level >= MU_LEVEL ? NODE_CURRENT : NODE_OLD;
	if (runs_no_agent)
		return NODE_CURRENT;
	if (node->flags & NODE_FLAG_NO_RESPOND || leading_msec(c) > ctl_releases_report_msec(c))
		return NODE_SILENT;
	return NODE_AWAITED;
}

/* NAMES holds pointers to strings, and is freed. NULL if it is empty. */
static char *take_node_list(struct mu_buf *names, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	if (!names->len)
		return NULL;
	mu_hostlist_fold_sorted((const char *const *)names->data, names->len / sizeof(char *), &list);
	mu_buf_free(names);
	return mu_arena_strdup(arena, (const char *)list.data);
}

static void survey_nodes(struct ctl *c, struct survey *s)
{
	struct mu_buf names[NODE_CLASSES] = {0};

	for (uint32_t i = 0; i < sch_node_count(c->st); i++) {
		const Mu__NodeRow *node = sch_node_at(c->st, i);
		const Mu__AgentRelease *release = ctl_releases_of_agent(c, node->name);
		enum node_class class = class_of(c, node, release);

		if (class != NODE_CURRENT)
			mu_buf_add(&names[class], (const void *)&node->name, sizeof(char *));
		if (!release)
			continue;
		s->facts.has_other_host_names |= release->has_other_host_name;
		s->facts.has_wrong_munge_keys |= release->has_wrong_munge_key;
		s->facts.ignores_disabled_cgroups |= release->ignores_disabled_cgroups;
	}
	const char *old = take_node_list(&names[NODE_OLD], s->arena);
	const char *awaited = take_node_list(&names[NODE_AWAITED], s->arena);

	s->silent_nodes = take_node_list(&names[NODE_SILENT], s->arena);
	if (old)
		add_obstacle(s,
			     "the agents of %.300s run an earlier release; install " MU_VERSION
			     " there, and restart slurmd",
			     old);
	if (awaited)
		s->awaited = mu_arena_printf(s->arena, "the agents of %.300s", awaited);
}

static void survey_daemons(struct ctl *c, struct survey *s)
{
	survey_controllers(c, s);
	survey_nodes(c, s);
}

/* ---- the plan ---- */

static bool has_same_source(const Mu__Config *a, const Mu__Config *b)
{
	return a->source_hash.len && a->source_hash.len == b->source_hash.len &&
	       memcmp(a->source_hash.data, b->source_hash.data, a->source_hash.len) == 0;
}

/* Where the cluster gets its extra keys. Earlier releases stored fewer or none, so they come from the leader's file or
 * the administrator's FILE if that is the active one. */
static const Mu__Config *source_of_extra_keys(const struct ctl *c, const Mu__Config *file)
{
	const Mu__Config *active = sch_config(c->st);

	if (has_same_source(active, c->conf))
		return c->conf;
	if (active->extra && !(file->extra && has_same_source(active, file)))
		return active;
	return file;
}

/* A file that is not the active one may be out of date, so no key of it may begin to act. */
static void survey_extra_keys(const struct ctl *c, const Mu__Config *file, struct survey *s)
{
	const Mu__Config *active = sch_config(c->st);
	const Mu__Config *source = source_of_extra_keys(c, file);

	if (!source->extra) {
		add_obstacle(s, "this command is of an earlier release; run that of " MU_VERSION);
		return;
	}
	if (source == active || has_same_source(source, active))
		return;
	for (int key = 0; key < MU_CONF_KEYS; key++) {
		const char *value = mu_conf_extra(source, key);

		if (!value)
			continue;
		add_obstacle(
		    s,
		    "this host's file sets %s=%.80s, but is not the active configuration; run "
		    "scontrol reconfigure if the file is right, or adopt on a host that has the active one",
		    mu_conf_keys[key].name, value);
		return;
	}
}

static void list_changes(struct ctl *c, const Mu__Config *file, struct survey *s, Mu__Adoption *plan)
{
	Mu__Config *config = mu_arena_dup(s->arena, sch_config(c->st), sizeof *config);

	config->extra = source_of_extra_keys(c, file)->extra;
	s->facts.config = config;
	s->facts.file = file;
	s->facts.ignored_settings = sch_ignored_settings(c->st, s->arena);
	s->facts.has_delegated_rights = sch_has_delegated_rights(c->st);
	release_changes_list_adopted(&s->facts, sch_level(c->st), s->arena, plan);
}

Mu__Adoption *ctl_adoption_plan(struct ctl *c, const Mu__Config *file, struct mu_arena *arena)
{
	Mu__Adoption *plan = mu_arena_alloc(arena, sizeof *plan);
	struct survey *s = mu_arena_alloc(arena, sizeof *s);

	mu__adoption__init(plan);
	plan->has_feature_version = plan->has_new_feature_version = plan->has_undecided = true;
	plan->feature_version = sch_level(c->st);
	plan->new_feature_version = MU_LEVEL;
	plan->release = (char *)release_of_feature_version(plan->feature_version);
	plan->new_release = (char *)MU_VERSION;
	if (plan->feature_version >= MU_LEVEL)
		return plan;
	*s = (struct survey){.arena = arena};
	survey_daemons(c, s);
	survey_extra_keys(c, file, s);
	plan->undecided = s->awaited && !s->obstacle_count;
	if (plan->undecided)
		add_obstacle(s, "the leader has not heard from %s yet; try again", s->awaited);
	plan->obstacle = s->obstacle;
	plan->n_obstacle = s->obstacle_count;
	if (s->silent_nodes) {
		s->silent_nodes =
		    mu_arena_printf(arena,
				    "the agents of %.300s do not answer, so their release is unknown; "
				    "upgrade them before they return",
				    s->silent_nodes);
		plan->warning = &s->silent_nodes;
		plan->n_warning = 1;
	}
	list_changes(c, file, s, plan);
	return plan;
}

/* ---- events ---- */

static void propose_replica_level(struct ctl *c, uint64_t replica, uint32_t level)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__ReplicaLevel report = MU__REPLICA_LEVEL__INIT;

	report.has_replica = report.has_level = true;
	report.replica = replica;
	report.level = level;
	event.kind_case = MU__EVENT__KIND_REPLICA_LEVEL;
	event.replica_level = &report;
	ctl_propose_own(c, &event);
}

void ctl_adoption_raise(struct ctl *c, struct ctl_req *req)
{
	Mu__Author author = ctl_own_author();
	const Mu__ClusterRow *row = sch_cluster(c->st);
	Mu__Event event = MU__EVENT__INIT;
	Mu__LevelRaised raised = MU__LEVEL_RAISED__INIT;

	/* The state remembers removed voters. Every present one has reported, so those that have not are gone. */
	for (size_t i = 0; i < row->n_voter; i++)
		if (row->voter[i]->level < MU_LEVEL)
			propose_replica_level(c, row->voter[i]->replica, MU_LEVEL);
	raised.has_level = true;
	raised.level = MU_LEVEL;
	raised.extra_keys = source_of_extra_keys(c, req->request->reconfigure->config)->extra;
	event.kind_case = MU__EVENT__KIND_LEVEL_RAISED;
	event.level_raised = &raised;
	event.author = &author;
	req->parts_left++;
	ctl_propose_event(c, &event, req);
	diag_info("Adopting release " MU_VERSION ": the feature version rises from %u to %u.",
		  sch_level(c->st), MU_LEVEL);
}

static void log_voter_levels(struct ctl *c)
{
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);

	for (size_t i = 0; i < count && c->in_flight < CTL_IN_FLIGHT / 2; i++) {
		uint32_t offered = offered_level(c, &members[i]);

		if (!members[i].voter || !offered || offered == logged_level(c, members[i].id))
			continue;
		propose_replica_level(c, members[i].id, offered);
		ctl_propose_flush(c, true);
	}
}

/* ---- health ---- */

static void report_progress(struct ctl *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct survey s = {.arena = &arena};
	const char *release = release_of_feature_version(sch_level(c->st));

	survey_daemons(c, &s);
	bool is_ready = !s.obstacle_count;

	if (is_ready && s.awaited) {
		ctl_health_clear(MU_HEALTH_UPGRADE_UNFINISHED);
		return;
	}
	if (is_ready)
		ctl_health_raise(MU_HEALTH_ADOPTION_DUE,
				 "an adoption is due: the daemons run " MU_VERSION
				 ", but the cluster still behaves as %s did",
				 release);
	else
		ctl_health_raise(MU_HEALTH_UPGRADE_UNFINISHED,
				 "the cluster behaves as %s did, and cannot adopt " MU_VERSION " yet",
				 release);
	ctl_health_clear(is_ready ? MU_HEALTH_UPGRADE_UNFINISHED : MU_HEALTH_ADOPTION_DUE);
}

void ctl_adoption_housekeeping(struct ctl *c)
{
	static int64_t last_msec;
	bool leads = c->role == LOG_LEADER && c->leader_ready;
	bool is_adopted = sch_level(c->st) >= MU_LEVEL;
	bool reports = leads && sch_founded(c->st) && !is_adopted &&
		       !ctl_health_is_raised(MU_HEALTH_FEATURE_VERSION_HELD);

	if (!reports) {
		ctl_health_clear(MU_HEALTH_ADOPTION_DUE);
		ctl_health_clear(MU_HEALTH_UPGRADE_UNFINISHED);
	}
	if (is_adopted)
		ctl_releases_forget_agents();
	if (!leads || ctl_mono_msec() - last_msec < ROUND_MSEC)
		return;
	last_msec = ctl_mono_msec();
	log_voter_levels(c);
	if (reports)
		report_progress(c);
}
