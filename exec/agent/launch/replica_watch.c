/* exec/agent/launch/replica_watch.c: see replica_watch.h. */
#include "exec/agent/launch/replica_watch.h"

#include <sys/param.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/health_probe.h"
#include "exec/agent/launch/job_sockets.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "proto/base/map.h"
#include "proto/value/hang_limit.h"
#include "proto/value/service.h"

enum { USEC = 1000000, MISSES_MAX = 2, CHECK_EVERY_TICKS = 2 };
/* The least times between two log entries about one run. Going out of the list never waits. */
enum { READY_EVERY_USEC = 3 * USEC, LOAD_EVERY_USEC = 5 * USEC, REPEAT_EVERY_USEC = 60 * USEC };
enum { LOAD_STEP_PERCENT = 10, LOAD_LASTS_USEC = 60 * USEC };

/* What the controllers are told. */
struct news {
	uint32_t ready_port;
	Mu__ReplicaLapse lapse;
	bool has_load, is_drained;
	uint64_t load_milli;
};

struct replica_watch {
	uint32_t port; /* which the rest is about */
	bool is_ready; /* neither this nor LAPSE: it is not known yet */
	Mu__ReplicaLapse lapse;
	unsigned misses, ticks;
	bool was_told_of_port, was_told_of_probe;
	int64_t withdrawn_boot_usec;
	bool is_drained, has_load;
	uint64_t load_milli;
	int64_t load_boot_usec; /* when it was written */

	bool is_sending;
	struct news sent, logged;
	int64_t ready_again_boot_usec, load_again_boot_usec, lapse_again_boot_usec;
};

/* By job and attempt. A probe can outlive its run. */
static struct mu_map probes;

static uint64_t key_of(const struct agent_attempt *t)
{
	return (uint64_t)t->order->job << 32 | t->order->attempt;
}

static struct replica_watch *watch_of(struct agent_attempt *t)
{
	if (!t->replica)
		t->replica = mu_arena_alloc(&t->arena, sizeof *t->replica);
	return t->replica;
}

static bool is_watched(const struct agent_attempt *t)
{
	if (!t->order->is_replica || !run_is_running(t->record) || t->discarded)
		return false;
	return t->record->progress && t->record->progress->ready_port && !t->order->suspended;
}

/* ---- checks ---- */

static void note_success(struct replica_watch *w)
{
	w->misses = 0;
	w->is_ready = true;
	w->lapse = MU_LAPSE(NONE);
}

static void note_miss(struct replica_watch *w, Mu__ReplicaLapse lapse)
{
	if (++w->misses < MISSES_MAX && lapse != MU_LAPSE(SAID))
		return;
	w->is_ready = false;
	w->lapse = lapse;
}

/* With a health path, a script announces its port before it starts the server. */
static void tell_of_port(struct agent_attempt *t, struct replica_watch *w, enum port_holder holder)
{
	bool is_expected = holder == PORT_FREE && t->order->spec->health_path;

	if (w->was_told_of_port || is_expected || !t->steps_live ||
	    t->record->progress->logged_ready_port == w->port)
		return;
	w->was_told_of_port = true;
	agent_tell_job(t, mu_arena_printf(&t->arena,
					  MU_PROGRESS_VARIABLE
					  ": \"ready %u\" waits until this job, and nothing else, listens "
					  "on that port; start the server, or choose a free port",
					  w->port));
}

/* Clients would send their requests and keys to whoever has the port. Nor may a user have root ask another's server. */
static void check(const struct agent *a, struct agent_attempt *t, struct replica_watch *w)
{
	const char *path = t->order->spec->health_path;
	enum port_holder holder = job_port_holder(a, t, w->port);

	if (holder != PORT_OF_JOB) {
		note_miss(w, MU_LAPSE(PORT));
		tell_of_port(t, w, holder);
		return;
	}
	struct health_probe *probe = path ? health_probe_start(w->port, path) : NULL;

	if (probe)
		mu_map_put_u64(&probes, key_of(t), probe);
	else if (!path)
		note_success(w);
}

static void tell_of_probe(struct agent_attempt *t, struct replica_watch *w)
{
	if (w->was_told_of_probe || w->lapse != MU_LAPSE(PROBE) || !t->steps_live)
		return;
	w->was_told_of_probe = true;
	agent_tell_job(t, mu_arena_printf(&t->arena,
					  "--health-path: this replica is not listed until GET "
					  "http://127.0.0.1:%u%s gets a status from 200 to 299; "
					  "if the server is not just loading, check that path",
					  w->port, t->order->spec->health_path));
}

/* False while the probe of T goes on. */
static bool take_verdict(struct agent_attempt *t, struct replica_watch *w)
{
	struct health_probe *probe = mu_map_get_u64(&probes, key_of(t));
	enum health_verdict verdict = probe ? health_probe_verdict(probe) : HEALTH_PENDING;

	if (verdict == HEALTH_PENDING)
		return !probe;
	if (verdict == HEALTH_GOOD)
		note_success(w);
	else
		note_miss(w, MU_LAPSE(PROBE));
	tell_of_probe(t, w);
	health_probe_free(mu_map_del_u64(&probes, key_of(t)));
	return true;
}

/* Proxies may still send requests for a moment. */
static void check_connections(struct replica_watch *w)
{
	int64_t now = exe_boot_usec();

	if (!w->withdrawn_boot_usec)
		w->withdrawn_boot_usec = now;
	if (!w->is_drained && now - w->withdrawn_boot_usec >= (MU_REPLICA_NOTICE_SEC - 2) * (int64_t)USEC)
		w->is_drained = !port_has_connections(w->port);
}

static void tick(const struct agent *a, struct agent_attempt *t)
{
	const Mu__RunProgress *saved = t->record->progress;
	struct replica_watch *w = watch_of(t);

	if (!take_verdict(t, w))
		return;
	if (w->port != saved->ready_port) {
		w->port = saved->ready_port;
		w->is_ready = w->was_told_of_port = false;
		w->lapse = MU_LAPSE(NONE);
		w->misses = 0;
	}
	bool is_steady = w->is_ready && !w->misses;

	if (t->order->is_withdrawn)
		check_connections(w);
	else if (saved->says_unready)
		note_miss(w, MU_LAPSE(SAID));
	else if (!is_steady || ++w->ticks % CHECK_EVERY_TICKS == 0)
		check(a, t, w);
}

static bool is_probe_of_run(const struct agent *a, uint64_t key)
{
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		if (key_of(t) == key)
			return is_watched(t);
	return false;
}

void replica_watch_tick(struct agent *a)
{
	uint64_t key = 0;

	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (is_watched(t))
			tick(a, t);
	for (struct health_probe *probe; (probe = mu_map_next_u64(&probes, key + 1, &key));)
		if (!is_probe_of_run(a, key) && health_probe_verdict(probe) != HEALTH_PENDING)
			health_probe_free(mu_map_del_u64(&probes, key));
}

void replica_watch_set_load(struct agent_attempt *t, uint64_t load_milli)
{
	watch_of(t)->has_load = true;
	t->replica->load_milli = load_milli;
	t->replica->load_boot_usec = exe_boot_usec();
}

/* ---- reports ---- */

static bool load_differs(const struct replica_watch *w)
{
	uint64_t low = MIN(w->load_milli, w->logged.load_milli),
		 high = MAX(w->load_milli, w->logged.load_milli);

	return !w->logged.has_load || (high - low) * 100 > low * LOAD_STEP_PERCENT;
}

static struct news news_of(const struct agent_attempt *t, int64_t now)
{
	const struct replica_watch *w = t->replica;
	uint32_t logged_port = t->record->progress->logged_ready_port;
	uint32_t listed_port = t->order->has_ready_port ? t->order->ready_port : logged_port;
	struct news news = {0};

	if (t->order->is_withdrawn) {
		news.is_drained = w->is_drained && !w->logged.is_drained;
		return news;
	}
	bool has_load = w->has_load && now - w->load_boot_usec < LOAD_LASTS_USEC;
	/* The controllers forget the load whenever they are told the port. */
	bool withdraws_load = w->logged.has_load && !has_load;

	if (w->is_ready && (listed_port != w->port || withdraws_load) && now >= w->ready_again_boot_usec)
		news.ready_port = w->port;
	/* The controllers may have taken it off the list for the node's silence. */
	if (logged_port && (!w->logged.lapse || (listed_port && now >= w->lapse_again_boot_usec)))
		news.lapse = w->lapse;
	news.has_load = w->is_ready && has_load && load_differs(w) && now >= w->load_again_boot_usec &&
			(news.ready_port || listed_port);
	news.load_milli = w->load_milli;
	return news;
}

void replica_watch_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena)
{
	for (struct agent_attempt *t = a->attempt;
	     t && report->n_ended + report->n_steps < AGENT_REPORT_BATCH; t = t->next) {
		if (!t->replica || !is_watched(t))
			continue;
		struct news news = news_of(t, exe_boot_usec());
		Mu__StepsReported r = MU__STEPS_REPORTED__INIT;

		if (!news.ready_port && !news.lapse && !news.has_load && !news.is_drained)
			continue;
		r.has_job = r.has_attempt = true;
		r.job = t->order->job;
		r.attempt = t->order->attempt;
		r.has_ready_port = news.ready_port != 0;
		r.ready_port = news.ready_port;
		r.has_lapse = news.lapse != MU_LAPSE(NONE);
		r.lapse = news.lapse;
		r.has_load_milli = news.has_load;
		r.load_milli = news.load_milli;
		r.has_is_drained = r.is_drained = news.is_drained;
		t->replica->is_sending = true;
		t->replica->sent = news;
		report->steps[report->n_steps++] = mu_arena_dup(arena, &r, sizeof r);
	}
}

void replica_watch_reported(struct agent_attempt *t, bool done)
{
	struct replica_watch *w = t->replica;

	if (!w || !w->is_sending)
		return;
	w->is_sending = false;
	if (!done)
		return;
	int64_t now = exe_boot_usec();

	if (w->sent.ready_port) {
		t->record->progress->has_logged_ready_port = true;
		t->record->progress->logged_ready_port = w->sent.ready_port;
		agent_attempt_save(t, false);
		w->ready_again_boot_usec = now + READY_EVERY_USEC;
		w->logged.lapse = MU_LAPSE(NONE);
		w->logged.has_load = false;
	}
	if (w->sent.lapse) {
		w->logged.lapse = w->sent.lapse;
		w->lapse_again_boot_usec = now + REPEAT_EVERY_USEC;
	}
	if (w->sent.has_load) {
		w->logged.has_load = true;
		w->logged.load_milli = w->sent.load_milli;
		w->load_again_boot_usec = now + LOAD_EVERY_USEC;
	}
	if (w->sent.is_drained)
		w->logged.is_drained = true;
}
