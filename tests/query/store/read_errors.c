/* tests/query/store/read_errors.c: a failed read of the database is reported, never taken for a missing record.
 * Each operation is repeated until every call stack that reads has failed once, and must fail each time. */
#include <assert.h>
#include <execinfo.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "query/read/rows.h"
#include "query/store/keep.h"
#include "tests/query/real.h"

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names.
__typeof__(rocksdb_get_pinned_cf) __real_rocksdb_get_pinned_cf, __wrap_rocksdb_get_pinned_cf;
__typeof__(rocksdb_iter_valid) __real_rocksdb_iter_valid, __wrap_rocksdb_iter_valid;
__typeof__(rocksdb_iter_get_error) __real_rocksdb_iter_get_error, __wrap_rocksdb_iter_get_error;
__typeof__(rocksdb_iter_destroy) __real_rocksdb_iter_destroy, __wrap_rocksdb_iter_destroy;

static struct {
	bool armed, fired;
	struct mu_map stacks; /* that have failed */
	void *stack[32];
	int depth;
	const rocksdb_iterator_t *broken;
} fault;

static bool fails_now(void)
{
	if (!fault.armed || fault.fired)
		return false;
	fault.depth = backtrace(fault.stack, sizeof fault.stack / sizeof fault.stack[0]);
	fault.fired = !mu_map_put(&fault.stacks, fault.stack, (size_t)fault.depth * sizeof(void *), &fault);
	return fault.fired;
}

rocksdb_pinnableslice_t *__wrap_rocksdb_get_pinned_cf(rocksdb_t *db, const rocksdb_readoptions_t *options,
						      rocksdb_column_family_handle_t *family, const char *key,
						      size_t len, char **message)
{
	if (!fails_now())
		return __real_rocksdb_get_pinned_cf(db, options, family, key, len, message);
	*message = strdup("IO error: injected");
	return NULL;
}

/* An iterator fails when it moves. */
#define WRAP_MOVE(name, parameters, arguments)                   \
	void __real_##name parameters, __wrap_##name parameters; \
	void __wrap_##name parameters                            \
	{                                                        \
		if (fails_now())                                 \
			fault.broken = it;                       \
		__real_##name arguments;                         \
	}
WRAP_MOVE(rocksdb_iter_next, (rocksdb_iterator_t * it), (it))
WRAP_MOVE(rocksdb_iter_seek, (rocksdb_iterator_t * it, const char *key, size_t len), (it, key, len))
WRAP_MOVE(rocksdb_iter_seek_for_prev, (rocksdb_iterator_t * it, const char *key, size_t len), (it, key, len))

unsigned char __wrap_rocksdb_iter_valid(const rocksdb_iterator_t *it)
{
	return it != fault.broken && __real_rocksdb_iter_valid(it);
}

void __wrap_rocksdb_iter_get_error(const rocksdb_iterator_t *it, char **message)
{
	if (it == fault.broken)
		*message = strdup("IO error: injected");
	else
		__real_rocksdb_iter_get_error(it, message);
}

void __wrap_rocksdb_iter_destroy(rocksdb_iterator_t *it)
{
	if (it == fault.broken)
		fault.broken = NULL;
	__real_rocksdb_iter_destroy(it);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

static char dir[] = "/tmp/muster-read-errors-XXXXXX";
static struct view *view;
static struct real cluster;
static Mu__Query query;
static int ignored;

static void try_all_reads(const char *name, int (*operation)(struct mu_err *err))
{
	do {
		struct mu_err err = {0};

		fault.armed = true;
		fault.fired = false;
		int code = operation(&err);
		fault.armed = false;
		if (fault.fired ? code == MU_EIO : code == 0)
			continue;
		fprintf(stderr, "%s: code %d (%s) %s a failed read\n", name, code, err.text,
			fault.fired ? "after" : "without");
		backtrace_symbols_fd(fault.stack, fault.depth, 2);
		ignored++;
	} while (fault.fired);
}

static int apply(struct mu_err *err)
{
	int code = 0;

	while (!code && view_pos(view) < cluster.log.count)
		code = view_apply(view, &cluster.log.v[view_pos(view)].e, 1, err);
	return code;
}

static void sign(void *arg, uint64_t pos, const struct mu_hash *statement, uint8_t ret[KEEP_SIGN_BYTES])
{
}

static int purge(struct mu_err *err)
{
	struct keep_round round;

	return view_keep(view, NULL, sign, NULL, &round, err);
}

static int reopen(struct mu_err *err)
{
	view_close(view);
	view = NULL;
	return view_open(dir, false, &view, err);
}

static int ask(struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct query_caller caller = {
	    .uid = 1000, .user = "u", .operator= query.what == MU__WHAT__WHAT_ACTS };
	Mu__Rows rows;

	return query_rows(view, &query, &caller, &arena, &rows, err);
}

static void try_queries(void)
{
	static const Mu__What kinds[] = {MU__WHAT__WHAT_JOBS, MU__WHAT__WHAT_STEPS,  MU__WHAT__WHAT_NODES,
					 MU__WHAT__WHAT_ACCT, MU__WHAT__WHAT_SHARES, MU__WHAT__WHAT_MOMENTS,
					 MU__WHAT__WHAT_ACTS, MU__WHAT__WHAT_USAGE,  MU__WHAT__WHAT_WHY};
	char past[32];

	snprintf(past, sizeof past, "@%zu", cluster.log.count - 1);
	for (size_t i = 0; i < 3 * sizeof kinds / sizeof kinds[0]; i++) {
		query = (Mu__Query){.what = kinds[i / 3], .from_usec = 1, .to_usec = cluster.now_usec};
		query.job = &cluster.last_job;
		query.n_job = i % 3 || query.what == MU__WHAT__WHAT_WHY;
		query.at = i % 3 == 2 ? past : NULL;
		try_all_reads("query", ask);
	}
}

int main(void)
{
	struct view_stats stats;
	char script[64];

	assert(mkdtemp(dir) && view_open(dir, false, &view, NULL) == 0);
	real_open_with(
	    &cluster, 2, 8, 30000,
	    "MusterKeepEvents=0-00:20:00\nPurgeJobAfter=0-00:15:00\nMusterKeepScripts=0-00:10:00\n"
	    "MusterKeepEnvironments=0-00:10:00\nPurgeStepAfter=0-00:12:00\nMusterKeepCheckpoints=0-00:05:00\n"
	    "PurgeEventAfter=0-00:10:00\nPurgeResvAfter=0-00:10:00\nPurgeTXNAfter=0-00:10:00\n");
	for (int i = 0; i < 20; i++) {
		snprintf(script, sizeof script, "#!/bin/sh\necho %d\n", i);
		real_script(&cluster, script, true);
		real_decide(&cluster);
		real_end(&cluster, cluster.last_job, 0);
		real_tick(&cluster, 200);
		try_all_reads("apply", apply);
		try_all_reads("purge", purge);
	}
	view_stats(view, &stats);
	assert(stats.dropped_jobs && stats.dropped_blobs);
	assert(view_archive_first(view) > 1);
	real_submit(&cluster, 1, 1, 0, true);
	real_tick(&cluster, 1);
	try_all_reads("apply", apply);
	try_queries();
	try_all_reads("open", reopen);
	printf("%zu reads failed, %d were ignored\n", (size_t)fault.stacks.count, ignored);
	mu_map_clear(&fault.stacks);
	view_close(view);
	real_close(&cluster);
	fake_remove_dir(dir);
	return ignored != 0;
}
