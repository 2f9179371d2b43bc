/* The rows in memory against a plain array: random changes, snapshots that outlive them, and every index. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/store/live.h"
#include "query/store/pick.h"

enum { JOBS = 700, VALUES = 4, SNAPSHOTS = 5 };

/* An attribute's value is a number below VALUES. A job is on nodes n0 up to its value. */
struct job {
	bool exists;
	uint32_t uid, account, state, node;
};
struct model {
	struct job job[JOBS];
	struct live live;
};
static const char *const names[VALUES] = {"n0", "n1", "n2", "n3"};
static const char *const lists[VALUES] = {"n0", "n[0-1]", "n[0-2]", "n[0-3]"};
static const uint32_t states[VALUES] = {JOB_RUNNING, JOB_COMPLETING, JOB_COMPLETED, JOB_FAILED};

/* Sparse IDs, so that blocks are skipped as well as shared. */
static uint32_t id_of(uint32_t i)
{
	return 1 + i + i / 100 * 1000;
}

static uint32_t draw(uint64_t *state, uint32_t below)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(*state >> 33) % below;
}

static void put(struct live *l, uint32_t id, const struct job *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	Mu__JobRow row = MU__JOB_ROW__INIT;
	uint8_t key[4];

	row.has_id = row.has_uid = row.has_state = row.has_attempt = row.has_start_usec = 1;
	row.id = id;
	row.attempt = 1;
	row.start_usec = 1;
	row.uid = job->uid;
	row.state = states[job->state];
	row.account = (char *)names[job->account];
	row.node_list = (char *)lists[job->node];
	mu_pb_pack(&row.base, &packed);
	mu_put_be32(key, id);
	live_put(l, SCH_ROW_JOB, (struct mu_view){key, 4}, (struct mu_view){packed.data, packed.len},
		 !job->exists);
}

static int list_job(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct pick_job job;

	pick_job(row, &job);
	mu_buf_printf(arg, " %u:%u", mu_get_be32(key.data), job.uid);
	return 0;
}

static struct live_term named(enum live_attribute attribute, uint32_t value)
{
	return live_text(attribute, (struct mu_view){(const uint8_t *)names[value], 2});
}

static void check(const struct model *m, uint64_t *random)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf expected = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf seen = {0};
	struct job want = {true, draw(random, VALUES), draw(random, VALUES), draw(random, VALUES),
			   draw(random, VALUES)};
	uint32_t other = draw(random, VALUES), after = draw(random, 2) * draw(random, id_of(JOBS)),
		 count = draw(random, 5);
	const struct live_term terms[] = {
	    live_number(LIVE_STATE, states[want.state]), live_number(LIVE_STATE, states[other]),
	    live_number(LIVE_UID, want.uid), named(LIVE_NODE, want.node), named(LIVE_ACCOUNT, want.account)};
	const struct live_filter filters[] = {{terms, 2}, {terms + 2, 1}, {terms + 3, 1}, {terms + 4, 1}};
	uint8_t key[4];

	mu_buf_str(&expected, "jobs");
	mu_buf_str(&seen, "jobs");
	for (uint32_t i = 0; i < JOBS; i++) {
		const struct job *j = &m->job[i];
		if (j->exists && id_of(i) > after &&
		    (count < 1 || j->state == want.state || j->state == other) &&
		    (count < 2 || j->uid == want.uid) && (count < 3 || j->node >= want.node) &&
		    (count < 4 || j->account == want.account))
			mu_buf_printf(&expected, " %u:%u", id_of(i), j->uid);
	}
	mu_put_be32(key, after);
	cr_assert_eq(count ? live_each_job(&m->live, filters, count, after, list_job, &seen, NULL)
			   : live_each(&m->live, SCH_ROW_JOB, (struct mu_view){0}, (struct mu_view){key, 4},
				       list_job, &seen, NULL),
		     0);
	cr_assert_str_eq((char *)seen.data, (char *)expected.data, "%u filters after %u", count, after);
}

Test(live, agrees_with_an_array)
{
	static struct model now, then[SNAPSHOTS];
	const char *seed = getenv("MUSTER_TEST_SEED");
	uint64_t random = seed ? strtoull(seed, NULL, 10) : 1;

	fprintf(stderr, "seed %llu\n", (unsigned long long)random);
	for (int round = 0; round < 1500; round++) {
		for (uint32_t n = draw(&random, 20); n > 0; n--) {
			uint32_t i = draw(&random, JOBS);
			now.job[i] =
			    (struct job){draw(&random, 4) > 0, draw(&random, VALUES), draw(&random, VALUES),
					 draw(&random, VALUES), draw(&random, VALUES)};
			put(&now.live, id_of(i), &now.job[i]);
		}
		live_commit(&now.live);
		struct model *old = &then[draw(&random, SNAPSHOTS)];
		check(&now, &random);
		check(old, &random);
		live_done(&old->live);
		*old = now;
		old->live = live_snapshot(&now.live);
	}
	for (uint32_t i = 0; i < JOBS; i++)
		put(&now.live, id_of(i), &(struct job){0});
	live_commit(&now.live);
	cr_assert(!now.live.rows.root && !now.live.jobs.root, "purged jobs leave entries behind");
	live_done(&now.live);
	for (int i = 0; i < SNAPSHOTS; i++) {
		check(&then[i], &random);
		live_done(&then[i].live);
	}
}

/* One in four rows is unlike its user's others in one way or another. */
static void pack_pending(uint32_t id, uint64_t version, struct mu_buf *out)
{
	uint64_t random = version * JOBS + id;
	Mu__JobRow row = MU__JOB_ROW__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	uint8_t key[32], script[32] = {0};
	char name[600] = "training";

	for (size_t i = 0; i < sizeof key; i++)
		key[i] = (uint8_t)draw(&random, 256);
	if (draw(&random, 16) == 0)
		memset(name, 'a' + (int)draw(&random, 26), draw(&random, sizeof name));
	spec.name = name;
	spec.comment = "This text is the same in all jobs, like the paths and the command line of real ones.";
	spec.has_script_hash = draw(&random, 16) > 0;
	spec.script_hash = (ProtobufCBinaryData){sizeof script, draw(&random, 16) ? script : key};
	row.has_id = row.has_uid = row.has_submit_usec = row.has_job_key = 1;
	row.id = id;
	row.spec = &spec;
	row.uid = id % 3;
	row.account = draw(&random, 16) ? "physics" : NULL;
	row.submit_usec = INT64_C(1800000000000000) + id * 977;
	row.job_key = (ProtobufCBinaryData){sizeof key, key};
	mu_buf_reset(out);
	mu_pb_pack(&row.base, out);
}

struct pending_check {
	uint64_t version;
	uint32_t rows;
};

static int expect_pending(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf expected = {0};
	struct pending_check *c = arg;

	pack_pending(mu_get_be32(key.data), c->version, &expected);
	cr_assert_eq(row.len, expected.len);
	cr_assert_arr_eq(row.data, expected.data, row.len);
	c->rows++;
	return 0;
}

Test(live, snapshots_keep_their_pending_rows)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	const struct live_term pending = live_number(LIVE_STATE, JOB_PENDING);
	struct live now = {0}, then[3];

	for (uint64_t version = 0; version < 3; version++) {
		for (uint32_t id = 1; id <= JOBS; id++) {
			uint8_t key[4];

			mu_put_be32(key, id);
			pack_pending(id, version, &packed);
			live_put(&now, SCH_ROW_JOB, (struct mu_view){key, 4},
				 (struct mu_view){packed.data, packed.len}, false);
		}
		live_commit(&now);
		then[version] = live_snapshot(&now);
	}
	live_done(&now);
	for (uint64_t version = 0; version < 3; version++) {
		struct pending_check c = {.version = version};
		struct mu_view none = {0}, row;
		const uint8_t key[4] = {0, 0, 0, 100};

		live_each(&then[version], SCH_ROW_JOB, none, none, expect_pending, &c, NULL);
		live_each_job(&then[version], &(struct live_filter){&pending, 1}, 1, 0, expect_pending, &c,
			      NULL);
		cr_assert(live_get(&then[version], SCH_ROW_JOB, (struct mu_view){key, 4}, &row));
		expect_pending(&c, (struct mu_view){key, 4}, row, NULL);
		cr_assert_eq(c.rows, 2 * JOBS + 1);
		live_done(&then[version]);
	}
}

static int count_job(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	(*(uint32_t *)arg)++;
	return 0;
}

static uint32_t jobs_with(const struct live *l, struct live_term term)
{
	uint32_t count = 0;

	cr_assert_eq(live_each_job(l, &(struct live_filter){&term, 1}, 1, 0, count_job, &count, NULL), 0);
	return count;
}

Test(live, rows_of_one_length_get_their_own_terms)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	struct live now = {0};

	for (uint32_t id = 1000; id < 2000; id++) {
		Mu__JobRow row = MU__JOB_ROW__INIT;
		Mu__JobSpec spec = MU__JOB_SPEC__INIT;
		uint8_t key[4];

		spec.name = (char *)names[id % 10 == 1];
		spec.comment =
		    "This text is the same in all jobs, like the paths and the command line of real ones.";
		row.has_id = row.has_uid = row.has_state = row.has_submit_usec = row.has_array_job = 1;
		row.id = id;
		row.spec = &spec;
		row.uid = id % 10 == 3 ? 1251 : 1000;
		row.state = id % 10 == 5 ? JOB_CANCELLED : JOB_PENDING;
		row.account = (char *)names[id % 10 == 7];
		row.array_job = id % 10 == 9 ? 8 : 7;
		row.submit_usec = INT64_C(1800000000000000) + id * 977;
		mu_buf_reset(&packed);
		mu_pb_pack(&row.base, &packed);
		mu_put_be32(key, id);
		live_put(&now, SCH_ROW_JOB, (struct mu_view){key, 4},
			 (struct mu_view){packed.data, packed.len}, false);
	}
	live_commit(&now);
	const struct live_term terms[][2] = {
	    {named(LIVE_NAME, 0), named(LIVE_NAME, 1)},
	    {live_number(LIVE_UID, 1000), live_number(LIVE_UID, 1251)},
	    {live_number(LIVE_STATE, JOB_PENDING), live_number(LIVE_STATE, JOB_CANCELLED)},
	    {named(LIVE_ACCOUNT, 0), named(LIVE_ACCOUNT, 1)},
	    {live_number(LIVE_ARRAY, 7), live_number(LIVE_ARRAY, 8)}};

	for (size_t i = 0; i < sizeof terms / sizeof terms[0]; i++) {
		cr_assert_eq(jobs_with(&now, terms[i][0]), 900, "attribute %zu", i);
		cr_assert_eq(jobs_with(&now, terms[i][1]), 100, "attribute %zu", i);
	}
	live_done(&now);
}
