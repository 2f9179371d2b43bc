/* tests/query/read/rollup.c: usage answers from roll-ups equal those from job records, byte for byte, while the
 * records are rewritten, imported, filled in and purged. The reference is the same query with a filter that lets
 * every user pass, which roll-ups do not serve. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/read/rollup_codec.h"
#include "query/read/rows.h"
#include "query/read/usage.h"
#include "query/store/hist.h"
#include "query/store/keep.h"
#include "query/store/rollup.h"
#include "tests/query/real.h"
#include "tests/size.h"

#define SEC INT64_C(1000000)
#define SET(row, field, value) ((row)->has_##field = 1, (row)->field = (value))
#define OK(call)                                                   \
	do {                                                       \
		struct mu_err err = {0};                           \
		if ((call) < 0)                                    \
			cr_assert_fail("%s: %s", #call, err.text); \
	} while (0)

enum { NODES = 3, FIRST_IMPORTED_JOB = 1000000, ENTRIES = 1200 };

struct world {
	unsigned seed;
	struct mu_seed random;
	struct real real;
	struct view *view;
	char dir[32];
	int64_t begin_usec;
	uint32_t imported;
};

static uint32_t draw(struct world *w, uint32_t below)
{
	return mu_seed_below(&w->random, below);
}

static int64_t draw_time(struct world *w)
{
	return w->begin_usec + draw(w, (uint32_t)((w->real.now_usec - w->begin_usec) / SEC) + 1) * SEC;
}

static void world_open(struct world *w, unsigned seed, const char *settings)
{
	*w = (struct world){.seed = seed, .dir = "/tmp/muster-rollup-XXXXXX"};
	cr_assert(mkdtemp(w->dir));
	mu_seed_init(&w->random, seed);
	real_open_with(&w->real, NODES, 8, 0, settings);
	w->begin_usec = w->real.now_usec;
	OK(view_open(w->dir, false, &w->view, &err));
}

static void world_close(struct world *w)
{
	view_close(w->view);
	fake_remove_dir(w->dir);
	real_close(&w->real);
}

static void reopen(struct world *w, bool read_only)
{
	view_close(w->view);
	OK(view_open(w->dir, read_only, &w->view, &err));
}

static void apply(struct world *w)
{
	for (uint64_t pos = view_pos(w->view); pos < w->real.log.count; pos++)
		OK(view_apply(w->view, &w->real.log.v[pos].e, 1, &err));
}

static unsigned roll_up(struct world *w)
{
	struct mu_err err = {0};
	unsigned days = 0;
	uint32_t day = 0;
	int code;

	while ((code = usage_roll_up_next(w->view, &day, &err)) > 0)
		days++;
	cr_assert_eq(code, 0, "%s", err.text);
	return days;
}

/* ---- changes ---- */

static void act(struct world *w)
{
	struct real *r = &w->real;
	uint32_t job = r->last_job ? r->last_job - draw(w, r->last_job < 12 ? r->last_job : 12) : 0;

	switch (draw(w, 16)) {
	case 0:
	case 1:
		real_submit(r, 1, 1 + draw(w, 4), 1 + draw(w, 3), draw(w, 10) == 0);
		break;
	case 2:
		real_kill(r, draw(w, 2) ? job : draw(w, r->last_job + 1));
		break;
	case 3:
		real_requeue(r, job);
		break;
	case 4:
		real_steps(r, job, draw(w, 3), draw(w, 2) ? JOB_RUNNING : JOB_COMPLETED);
		break;
	case 5:
		real_tick(r, 1 + draw(w, 60000));
		break;
	case 6: /* to just before, on or just after midnight */
		real_tick(r, ROLLUP_DAY_SEC - 1 - r->now_usec / SEC % ROLLUP_DAY_SEC + draw(w, 3));
		break;
	case 7:
		r->now_usec += draw(w, SEC);
		real_node_state(r, 1 + draw(w, NODES), draw(w, 3) ? "RESUME" : draw(w, 3) ? "DRAIN" : "DOWN");
		break;
	case 8:
	case 9:
	case 10:
		real_decide(r);
		break;
	default:
		real_end(r, job, 0);
	}
}

static Mu__GresGot **draw_gpus(struct world *w, struct mu_arena *arena)
{
	Mu__GresGot *gpus = mu_arena_dup(arena, &(Mu__GresGot)MU__GRES_GOT__INIT, sizeof *gpus);

	gpus->name = "gpu";
	gpus->type = draw(w, 2) ? "a100" : NULL;
	SET(gpus, count, 1 + draw(w, 2));
	gpus->n_index = draw(w, 4) ? gpus->count : 0;
	gpus->index = mu_arena_dup(arena, (uint32_t[]){draw(w, 2), 2}, 2 * sizeof *gpus->index);
	return mu_arena_dup(arena, &gpus, sizeof gpus);
}

static void draw_allocation(struct world *w, Mu__JobRow *job, struct mu_arena *arena)
{
	job->n_alloc = draw(w, NODES + 2); /* The last node is unknown. */
	job->alloc = mu_arena_alloc(arena, (NODES + 1) * sizeof *job->alloc);
	for (size_t i = 0; i < job->n_alloc; i++) {
		Mu__AllocNode *node = mu_arena_dup(arena, &(Mu__AllocNode)MU__ALLOC_NODE__INIT, sizeof *node);

		node->node = mu_arena_printf(arena, "n%zu", i + 1);
		SET(node, cpus, draw(w, 3));
		SET(node, mem_mib, draw(w, 2) * 500);
		node->n_gres = draw(w, 2);
		node->gres = draw_gpus(w, arena);
		job->alloc[i] = node;
	}
}

/* A job that has shrunk also has the energy of a node that it no longer holds. */
static void draw_energy(struct world *w, Mu__JobRow *job, struct mu_arena *arena)
{
	bool shrunk = draw(w, 4) == 0;

	if (shrunk)
		SET(job, resize_usec, job->start_usec);
	job->gpu_usage = mu_arena_alloc(arena, (job->n_alloc + 1) * sizeof *job->gpu_usage);
	for (size_t i = 0; i < job->n_alloc + shrunk; i++) {
		if (i < job->n_alloc && !job->alloc[i]->n_gres)
			continue;
		Mu__NodeGpuUsage *node =
		    mu_arena_dup(arena, &(Mu__NodeGpuUsage)MU__NODE_GPU_USAGE__INIT, sizeof *node);
		Mu__GpuUsage *gpu = mu_arena_dup(arena, &(Mu__GpuUsage)MU__GPU_USAGE__INIT, sizeof *gpu);

		SET(gpu, energy_mj, draw(w, 3) * (uint64_t)draw(w, 1000000000));
		node->node = mu_arena_printf(arena, "n%zu", i + 1);
		node->gpu = mu_arena_dup(arena, &gpu, sizeof gpu);
		node->n_gpu = 1;
		job->gpu_usage[job->n_gpu_usage++] = node;
	}
}

/* A record as a peer hands it over: with GPUs and steps, and sometimes with times in an impossible order. */
static void import_record(struct world *w)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	Mu__JobRow job = MU__JOB_ROW__INIT;
	Mu__StepRow step = MU__STEP_ROW__INIT, *steps[] = {&step};
	Mu__HistRow row = MU__HIST_ROW__INIT;
	uint8_t key[8] = {0};

	SET(&job, id, FIRST_IMPORTED_JOB + w->imported++);
	SET(&job, uid, 1001 + draw(w, 3));
	job.user = "imported";
	job.account = draw(w, 2) ? "physics" : NULL;
	SET(&job, state, JOB_COMPLETED);
	SET(&job, attempt, 1);
	SET(&job, cpus_total, 1 + draw(w, 4));
	SET(&job, billing, draw(w, 3));
	SET(&job, end_usec, draw_time(w));
	SET(&job, start_usec, job.end_usec - draw(w, 3) * (int64_t)draw(w, 100000) * SEC);
	SET(&job, eligible_usec, job.start_usec - draw(w, 400000) * SEC);
	SET(&job, submit_usec, job.eligible_usec - draw(w, 1000) * SEC);
	if (draw(w, 8) == 0)
		job.eligible_usec = draw_time(w);
	if (draw(w, 8) == 0)
		job.start_usec = draw_time(w);
	if (draw(w, 8) == 0)
		SET(&job, suspend_usec, job.start_usec);
	draw_allocation(w, &job, &arena);
	draw_energy(w, &job, &arena);
	SET(&step, start_usec, job.start_usec + draw(w, 50000) * SEC);
	SET(&step, end_usec, step.start_usec + draw(w, 50000) * SEC);
	step.node_list = "n1";
	step.n_gres = 1;
	step.gres = draw_gpus(w, &arena);
	row.job = &job;
	row.step = steps;
	row.n_step = draw(w, 2);
	memset(mu_buf_grow(&value, VIEW_HIST_HEAD), 0, VIEW_HIST_HEAD);
	mu_pb_pack(&row.base, &value);
	mu_put_be32(key, job.id);
	OK(view__hist_take(w->view, (struct mu_view){key, sizeof key},
			   (struct mu_view){value.data, value.len}, &err));
}

static void purge(struct world *w)
{
	struct keep_round round;

	OK(view_keep(w->view, NULL, NULL, NULL, &round, &err));
}

/* ---- comparison ---- */

static void compare_window(struct world *w, int64_t from_usec, int64_t to_usec)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct query_caller caller = {.uid = 1001, .user = "ann", .operator= draw(w, 2)};
	uint32_t everybody[] = {1001, 1002, 1003};
	Mu__Query query = MU__QUERY__INIT;
	Mu__Rows rolled, scanned;

	query.what = MU__WHAT__WHAT_USAGE;
	query.from_usec = from_usec;
	query.to_usec = to_usec;
	query.devices = draw(w, 4) == 0;
	query.slim = draw(w, 2);
	uint32_t borders[] = {2, 4};
	query.size_border = borders;
	query.n_size_border = draw(w, 3);
	OK(query_rows(w->view, &query, &caller, &arena, &rolled, &err));
	query.uid = everybody;
	query.n_uid = 3;
	OK(query_rows(w->view, &query, &caller, &arena, &scanned, &err));
	bool same = rolled.n_row == scanned.n_row;
	for (size_t i = 0; same && i < rolled.n_row; i++)
		same = rolled.row[i].len == scanned.row[i].len &&
		       memcmp(rolled.row[i].data, scanned.row[i].data, rolled.row[i].len) == 0;
	cr_assert(same, "seed %u, position %llu: the answers differ from %lld to %lld", w->seed,
		  (unsigned long long)rolled.pos, (long long)from_usec, (long long)to_usec);
}

static void compare(struct world *w)
{
	int64_t from_usec = draw_time(w);

	if (draw(w, 2))
		from_usec -= from_usec % ROLLUP_DAY_USEC;
	compare_window(w, from_usec, from_usec + (1 + draw(w, 5)) * ROLLUP_DAY_USEC);
	compare_window(w, from_usec, from_usec + 1 + draw(w, 200000) * SEC + draw(w, SEC));
	if (draw(w, 4) == 0)
		compare_window(w, SEC, INT64_MAX / 2);
}

static void run_history(struct world *w, size_t entries)
{
	while (w->real.log.count < entries) {
		act(w);
		apply(w);
		if (draw(w, 15) == 0)
			import_record(w);
		if (draw(w, 60) == 0)
			roll_up(w);
		if (draw(w, 60) == 0)
			purge(w);
		if (draw(w, 15) == 0)
			compare(w);
		if (draw(w, 500) == 0)
			reopen(w, false);
	}
}

/* ---- tests ---- */

Test(rollup, answers_equal_the_scan)
{
	static const char *const settings[] = {"", "PrivateData=jobs\n", "PrivateData=usage\n",
					       "PurgeJobAfter=40days\nPurgeStepAfter=10days\n"};

	for (unsigned i = 0; i < 4 + size_row("MUSTER_SIZE_VIEW_SEEDS", 0) / 5; i++) {
		unsigned seed = first_seed() - 1 + i;
		struct world w;

		world_open(&w, seed, settings[seed % 4]);
		run_history(&w, seed % 4 == 3 ? 2 * ENTRIES : ENTRIES);
		reopen(&w, true);
		compare_window(&w, SEC, w.real.now_usec);
		world_close(&w);
	}
}

/* Queries look for a window's jobs only as far ahead as the longest job has lasted. */
Test(rollup, longest_job_from_a_peer_is_remembered)
{
	struct world w;

	world_open(&w, 3, "");
	apply(&w);
	import_record(&w);
	int64_t life_usec = w.view->life_usec;

	cr_assert_gt(life_usec, 0);
	reopen(&w, false);
	cr_assert_eq(w.view->life_usec, life_usec);
	world_close(&w);
}

Test(rollup, longest_job_is_repaired_in_an_older_database)
{
	static const uint8_t too_short[8] = {[7] = 1};
	struct world w;

	world_open(&w, 3, "");
	apply(&w);
	import_record(&w);
	int64_t life_usec = w.view->life_usec;
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();

	cr_assert_gt(life_usec, 1);
	view__put(w.view, wb, VIEW_META, "life", 4, too_short, sizeof too_short);
	view__del(w.view, wb, VIEW_META, "life_checked", 12);
	cr_assert_eq(view__write(w.view, wb, "writing as 0.1.0", NULL), 0);
	rocksdb_writebatch_destroy(wb);
	for (int i = 0; i < 2; i++) {
		reopen(&w, false);
		cr_assert_eq(w.view->life_usec, life_usec);
	}
	world_close(&w);
}

Test(rollup, history_filled_in_below_a_snapshot)
{
	struct world w, peer;
	uint64_t pos;

	world_open(&peer, 1, "");
	run_history(&peer, ENTRIES / 2);
	world_open(&w, 1, "");
	w.real.now_usec = peer.real.now_usec;
	OK(view_switch(w.view, peer.real.log.st, &peer.real.log.v[peer.real.log.count - 1].e.chain, &err));
	while ((pos = view_backfill_next(w.view))) {
		MU_CLEANUP(mu_buf_free) struct mu_buf raw = {0};
		struct mu_hash chain;

		OK(view_entry_get(peer.view, pos, &raw, &chain, &err));
		OK(view_backfill(w.view, pos, (struct mu_view){raw.data, raw.len}, &chain, &err));
		if (draw(&w, 10) == 0)
			compare_window(&w, SEC, w.real.now_usec);
	}
	compare_window(&w, SEC, w.real.now_usec);
	world_close(&w);
	world_close(&peer);
}

Test(rollup, only_changed_days_are_rebuilt)
{
	struct world w;

	world_open(&w, 2, "");
	run_history(&w, ENTRIES / 4);
	real_tick(&w.real, 2 * ROLLUP_DAY_SEC);
	apply(&w);
	roll_up(&w);
	reopen(&w, false);
	cr_assert_eq(roll_up(&w), 0);
	w.real.now_usec -= 2 * ROLLUP_DAY_USEC;
	import_record(&w);
	cr_assert_eq(roll_up(&w), 1);
	world_close(&w);
}

/* Version 0.1.0 changes records without stamps, and leaves rollup_pos behind the applied position. */
Test(rollup, writes_of_an_older_version_discard_them)
{
	static const uint8_t old_pos[8] = {[7] = 1};
	struct world w;

	world_open(&w, 3, "");
	run_history(&w, ENTRIES / 4);
	roll_up(&w);
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	struct view_scan stamps = {0};
	view__scan(w.view, NULL, VIEW_HIST, (struct mu_view){(const uint8_t *)"\0", 1},
		   (struct mu_view){(const uint8_t *)"\0\1", 2}, &stamps);
	cr_assert(view__scan_valid(&stamps));
	for (; view__scan_valid(&stamps); view__scan_next(&stamps))
		view__del(w.view, wb, VIEW_HIST, view__scan_key(&stamps).data, view__scan_key(&stamps).len);
	view__scan_done(&stamps);
	view__put(w.view, wb, VIEW_META, "rollup_pos", 10, old_pos, sizeof old_pos);
	OK(view__write(w.view, wb, "test", &err));
	rocksdb_writebatch_destroy(wb);
	reopen(&w, true);
	compare_window(&w, SEC, w.real.now_usec);
	reopen(&w, false);
	cr_assert_gt(roll_up(&w), 0);
	compare_window(&w, SEC, w.real.now_usec);
	world_close(&w);
}

Test(rollup, a_reader_stops_at_truncated_content)
{
	MU_CLEANUP(rollup_writer_done) struct rollup_writer writer = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf content = {0};
	Mu__JobRow job = MU__JOB_ROW__INIT;

	job.start_usec = 10 * SEC;
	job.end_usec = 30 * SEC;
	rollup_writer_add(&writer, &(struct rollup_record){.first_sec = 5, .job = &job});
	rollup_writer_finish(&writer, &content);
	for (size_t len = 0; len <= content.len; len++) {
		struct rollup_reader reader;
		struct rollup_run run;

		rollup_reader_open((struct mu_view){content.data, len}, 0, 100, &arena, &reader);
		cr_assert_eq(rollup_next_run(&reader, 100, &run), len == content.len, "%zu bytes", len);
		if (len == content.len)
			cr_assert(run.start_sec == 10 && run.end_sec == 30);
	}
}
