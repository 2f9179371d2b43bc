/* log/ctld/site/removed_users.c: see removed_users.h. */
#include "log/ctld/site/removed_users.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/param.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/site/found_users.h"
#include "log/os/diag.h"
#include "log/os/nss.h"
#include "log/os/offload.h"
#include "log/os/user_sources.h"
#include "proto/base/alloc.h"
#include "proto/base/map.h"
#include "proto/config/keys.h"
#include "proto/config/sandbox.h"
#include "sched/access.h"
#include "sched/recurring.h"

enum {
	LOOKUPS_AT_A_TIME = 100,
	JOBS_AT_A_TIME = 2000,
	MISSING_SHARE = 5,	  /* one in so many users may leave at once */
	DEFAULT_PERIOD_SEC = 600, /* with GroupUpdateTime=0 */
	RECHECK_SEC = 60,	  /* while users are missing: longer than a restart of the directory */
	FILE_RECHECK_SEC = 2,	  /* longer than it takes to rewrite /etc/passwd */
	GLANCE_SEC = 5
};

enum answer { NOT_ASKED, FOUND, MISSING, FAILED };

struct user {
	uint32_t uid;
	enum user_source source; /* where this controller last found the user */
	enum answer answer;
	bool is_queued;
	int64_t gone_msec; /* since when the four conditions have held; 0: they do not */
};

/* The result of one look-up. */
struct finding {
	enum answer answer;
	enum user_source source;
};

struct batch {
	char state_dir[PATH_MAX];
	unsigned count;
	uint32_t uid[LOOKUPS_AT_A_TIME];
};

/* A round asks for all users, and judges them. Between rounds, a glance asks for new users, and for removed ones whose
 * jobs wait. */
static struct {
	struct mu_map users; /* struct user, by uid */
	enum { IDLE, LISTING, ASKING } phase;
	bool is_round, is_leader;
	uint64_t next_job, next_uid;
	uint64_t serial; /* of the batch, so that it never gets the result of an abandoned one */
	struct batch batch;
	int64_t round_msec, glance_msec; /* when they are due */
} watch;

/* Runs on a thread of its own. */
static int look_up(const char *what, const void *data, struct mu_buf *out, struct mu_err *err)
{
	const struct batch *batch = data;
	bool is_in_file[LOOKUPS_AT_A_TIME];
	bool has_file = user_sources_find_local(batch->uid, batch->count, is_in_file);

	for (unsigned i = 0; i < batch->count; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		bool is_found = nss_user_by_id(batch->uid[i], &arena) != NULL;
		struct finding finding = {is_found ? FOUND : FAILED, SOURCE_UNKNOWN};

		if (!is_found && has_file && !errno && !is_in_file[i])
			finding.answer = MISSING;
		if (is_found && has_file) {
			finding.source = is_in_file[i] ? SOURCE_FILE : SOURCE_DIRECTORY;
			found_users_note(batch->state_dir, batch->uid[i], finding.source);
		} else {
			finding.source = found_users_source(batch->state_dir, batch->uid[i]);
		}
		mu_buf_add(out, &finding, sizeof finding);
	}
	return 0;
}

static bool is_removed(const struct ctl *c, uint32_t uid)
{
	const Mu__AccessRow *row = sch_access(c->st, uid);

	return row && row->removed;
}

static void propose(struct ctl *c, struct user *user, Mu__UserObserved__Fact fact)
{
	Mu__UserObserved observed = MU__USER_OBSERVED__INIT;
	Mu__Author author = ctl_own_author();
	Mu__Event event = MU__EVENT__INIT;
	struct mu_err err = {0};

	observed.has_uid = observed.has_fact = true;
	observed.uid = user->uid;
	observed.fact = fact;
	event.author = &author;
	event.kind_case = MU__EVENT__KIND_USER_OBSERVED;
	event.user_observed = &observed;
	if (sch_admit(c->st, &event, &err)) /* An upgrade is not finished. */
		return;
	if (fact == MU__USER_OBSERVED__FACT__REMOVED)
		diag_info(
		    "The user directory no longer has uid %u: revoking its tokens and holding its jobs.",
		    user->uid);
	else
		diag_info("The user directory has uid %u again: its jobs may start.", user->uid);
	ctl_propose_own(c, &event);
}

/* ---- whom to ask for ---- */

static struct user *next_user(const struct user *user)
{
	uint64_t uid = 0;

	return mu_map_next_u64(&watch.users, user ? (uint64_t)user->uid + 1 : 0, &uid);
}

static void add_user(const struct ctl *c, uint32_t uid)
{
	if (uid == 0 || uid == c->slurm_uid || mu_map_get_u64(&watch.users, uid))
		return;
	struct user *user = mu_malloc(sizeof *user);

	*user = (struct user){.uid = uid, .is_queued = true};
	mu_map_put_u64(&watch.users, uid, user);
	watch.glance_msec = 0;
}

static void begin(const struct ctl *c, bool is_round)
{
	uint32_t uid = 0;

	for (const Mu__AccessRow *row = sch_next_access(c->st, 0); row;
	     row = sch_next_access(c->st, (uint64_t)row->uid + 1))
		add_user(c, row->uid);
	for (uint64_t from = 0; sch_next_active_user(c->st, from, &uid); from = (uint64_t)uid + 1) {
		struct user *known = mu_map_get_u64(&watch.users, uid);

		if (known && watch.is_leader && is_removed(c, uid))
			known->is_queued = true;
		add_user(c, uid);
	}
	for (struct user *user = NULL; is_round && (user = next_user(user));)
		user->is_queued = true;
	watch.is_round = is_round;
	watch.phase = is_round ? LISTING : ASKING;
	watch.next_uid = 0;
	watch.glance_msec = ctl_mono_msec() + GLANCE_SEC * INT64_C(1000);
	if (is_round) {
		watch.next_job = 0;
		watch.round_msec = INT64_MAX;
	}
}

static void list_trigger_owners(const struct ctl *c)
{
	for (const Mu__TriggerRow *t = sch_next_trigger(c->st, 0); t;
	     t = sch_next_trigger(c->st, (uint64_t)t->id + 1))
		add_user(c, t->uid);
}

/* Adds the owners of jobs that have not been seen yet, also of held ones and services. Returns whether that was all. */
static bool list_job_owners(const struct ctl *c)
{
	uint32_t job = 0, uid = 0;

	for (unsigned i = 0; i < JOBS_AT_A_TIME; i++) {
		if (!sch_next_job_owner(c->st, watch.next_job, &job, &uid))
			return true;
		add_user(c, uid);
		watch.next_job = (uint64_t)job + 1;
	}
	return false;
}

/* ---- judging ---- */

struct tally {
	unsigned found, missing;
};

static bool is_newly_missing(const struct ctl *c, const struct user *user)
{
	return user->answer == MISSING && !is_removed(c, user->uid);
}

static bool is_in_doubt(const struct ctl *c, const struct user *user)
{
	return (user->answer == MISSING || user->answer == FAILED) && !is_removed(c, user->uid);
}

static bool shows_removals(const struct tally *tally, bool needs_witness)
{
	bool are_few = tally->missing == 1 || tally->missing * MISSING_SHARE <= tally->found + tally->missing;

	return are_few && (tally->found || !needs_witness);
}

static int64_t period_sec(const struct ctl *c)
{
	int64_t sec = mu_conf_GroupUpdateTime(sch_config(c->st));

	return sec ? sec : DEFAULT_PERIOD_SEC;
}

static void judge(struct ctl *c)
{
	struct tally file = {0}, directory = {0};
	int64_t now_msec = ctl_mono_msec(), next_sec = period_sec(c);
	unsigned undecided = 0;
	bool has_failure = false;

	for (const struct user *user = NULL; (user = next_user(user));) {
		struct tally *tally = user->source == SOURCE_FILE ? &file : &directory;

		if (user->answer == FOUND)
			tally->found++;
		if (is_newly_missing(c, user))
			tally->missing++;
		has_failure = has_failure || (user->answer == FAILED && !is_removed(c, user->uid));
	}
	for (struct user *user = NULL; (user = next_user(user));) {
		bool is_local = user->source == SOURCE_FILE;
		bool is_gone = is_newly_missing(c, user) && user->source != SOURCE_UNKNOWN && !has_failure &&
			       shows_removals(is_local ? &file : &directory, !is_local);
		int64_t wait_sec = MIN(is_local && is_gone ? FILE_RECHECK_SEC : RECHECK_SEC, period_sec(c));

		if (is_in_doubt(c, user))
			next_sec = MIN(next_sec, wait_sec);
		if (is_in_doubt(c, user) && !is_gone)
			undecided++;
		if (!is_gone)
			user->gone_msec = 0;
		else if (!user->gone_msec)
			user->gone_msec = now_msec;
		else if (now_msec - user->gone_msec >= wait_sec * 1000)
			propose(c, user, MU__USER_OBSERVED__FACT__REMOVED);
	}
	if (undecided)
		ctl_health_raise(
		    MU_HEALTH_USERS_MISSING,
		    "the user directory does not find %u of the %zu users who have jobs or tokens; "
		    "this is taken for an outage, so they keep their access",
		    undecided, (size_t)watch.users.count);
	else
		ctl_health_clear(MU_HEALTH_USERS_MISSING);
	watch.round_msec = MIN(watch.round_msec, now_msec + next_sec * 1000);
}

/* ---- asking ---- */

static void take_finding(struct ctl *c, struct user *user, struct finding finding)
{
	user->answer = finding.answer;
	user->is_queued = false;
	if (finding.source != SOURCE_UNKNOWN)
		user->source = finding.source;
	if (!watch.is_leader)
		return;
	if (finding.answer == FOUND && is_removed(c, user->uid))
		propose(c, user, MU__USER_OBSERVED__FACT__RETURNED);
	if (!watch.is_round && is_in_doubt(c, user))
		ctl_removed_users_check_soon();
}

static void fill_batch(const struct ctl *c)
{
	uint64_t uid = 0;

	(void)snprintf(watch.batch.state_dir, sizeof watch.batch.state_dir, "%s", c->state_dir);
	for (const struct user *user; watch.batch.count < LOOKUPS_AT_A_TIME &&
				      (user = mu_map_next_u64(&watch.users, watch.next_uid, &uid));) {
		if (user->is_queued)
			watch.batch.uid[watch.batch.count++] = user->uid;
		watch.next_uid = uid + 1;
	}
	watch.serial++;
}

static void ask(struct ctl *c)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	char name[64];

	if (!watch.batch.count)
		fill_batch(c);
	if (!watch.batch.count) {
		if (watch.is_round && watch.is_leader)
			judge(c);
		else if (watch.is_round)
			watch.round_msec = MIN(watch.round_msec, ctl_mono_msec() + period_sec(c) * 1000);
		watch.phase = IDLE;
		return;
	}
	(void)snprintf(name, sizeof name, "the user directory (check %llu)",
		       (unsigned long long)watch.serial);
	const struct offload request = {.work = look_up,
					.name = name,
					.data = &watch.batch,
					.data_bytes = sizeof watch.batch,
					.wait_msec = 1,
					.shares_descriptors = true};

	if (offload_call(&request, &out, NULL) || out.len != watch.batch.count * sizeof(struct finding))
		return;
	const struct finding *findings = (const void *)out.data;

	for (unsigned i = 0; i < watch.batch.count; i++)
		take_finding(c, mu_map_get_u64(&watch.users, watch.batch.uid[i]), findings[i]);
	watch.batch.count = 0;
}

static void forget_all(void)
{
	for (struct user *user; (user = next_user(NULL));)
		free(mu_map_del_u64(&watch.users, user->uid));
	watch.phase = IDLE;
	watch.batch.count = 0;
	ctl_health_clear(MU_HEALTH_USERS_MISSING);
	ctl_removed_users_check_soon();
}

void ctl_removed_users_committed(const struct ctl *c)
{
	for (size_t i = 0; i < c->changes.count; i++)
		if (c->changes.v[i].key.kind == SCH_ROW_ACCESS)
			watch.glance_msec = 0;
}

/* The users of a sandbox or of the demo need not exist on its host. */
static bool has_made_up_users(const struct ctl *c)
{
	return mu_conf_is_sandbox(sch_config(c->st)) ||
	       mu_cluster_is_generated(sch_cluster(c->st)->cluster_id);
}

void ctl_removed_users_housekeeping(struct ctl *c)
{
	bool is_off = !sch_founded(c->st) || c->suspect || has_made_up_users(c);

	if (is_off || watch.is_leader != c->leader_ready)
		forget_all();
	watch.is_leader = c->leader_ready;
	if (is_off)
		return;
	if (watch.phase == IDLE && ctl_mono_msec() >= watch.round_msec)
		begin(c, true);
	if (list_job_owners(c) && watch.phase == LISTING) {
		list_trigger_owners(c);
		watch.phase = ASKING;
	}
	if (watch.phase == IDLE && ctl_mono_msec() >= watch.glance_msec)
		begin(c, false);
	if (watch.phase == ASKING)
		ask(c);
}

void ctl_removed_users_check_soon(void)
{
	watch.round_msec = 0;
}

void ctl_removed_users_confirm(struct ctl *c, struct ctl_req *req)
{
	if (!ctl_health_is_raised(MU_HEALTH_USERS_MISSING)) {
		ctl_req_fail(
		    c, req, MU_EINVAL,
		    "No removal of users waits for confirmation; scontrol reconfigure looks them up again.");
		return;
	}
	for (struct user *user = NULL; (user = next_user(user));)
		if (is_in_doubt(c, user))
			propose(c, user, MU__USER_OBSERVED__FACT__REMOVED);
	ctl_removed_users_check_soon();
	ctl_req_fail(c, req, 0, NULL);
}
