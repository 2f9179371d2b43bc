/* See upload.h. */
#include "cli/import/upload.h"

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/query.h"
#include "log/client/progress.h"
#include "proto/base/map.h"
#include "proto/schema/import_limits.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"

enum {
	BATCH_BYTES = 96 << 10,
	BATCH_NODES = 10000,
	BATCH_RUNS = 1000,
	RUN_OVERHEAD_BYTES = 8, /* its tag, length and more_steps */
	KEY_BYTES = 20,
	REQUEST_MSEC = 120000,
};

/* What the cluster has of a run. */
struct presence {
	bool exists;
	uint32_t steps;
};

struct batch {
	struct mu_arena arena;
	struct mu_map runs; /* key -> struct presence */
	struct {
		Mu__ImportedRun *run;
		uint32_t steps;
		struct presence *presence;
	} item[BATCH_RUNS];
	size_t count, bytes, nodes;
};

struct upload {
	struct cli *cli;
	Mu__ClusterRow cluster; /* its numbers, as the events sent so far have left them */
	uint32_t next_job_id;
	uint64_t added, expired;
	/* An earlier import may have had the runs up to this ID, of which those before this time are purged. */
	uint32_t earlier_max_id;
	int64_t kept_from_usec;
	struct batch batch;
};

static void batch_clear(struct batch *b)
{
	mu_map_clear(&b->runs);
	mu_arena_free(&b->arena);
	b->count = b->bytes = b->nodes = 0;
}

static void make_key(uint8_t key[KEY_BYTES], const Mu__JobRow *j)
{
	mu_put_be32(key, j->id);
	mu_put_be64(key + 4, (uint64_t)j->submit_usec);
	mu_put_be64(key + 12, (uint64_t)mu_import_run_start_usec(j->submit_usec, j->start_usec));
}

static bool batch_has_room(const struct batch *b, const struct spool_chunk *chunk)
{
	return !b->count || (b->count < BATCH_RUNS && b->bytes + chunk->bytes <= BATCH_BYTES &&
			     b->nodes + chunk->nodes <= BATCH_NODES);
}

static int batch_add(struct batch *b, const struct spool_chunk *chunk, const struct mu_buf *bytes,
		     struct mu_err *err)
{
	Mu__ImportedRun *run = (Mu__ImportedRun *)mu_pb_unpack(&mu__imported_run__descriptor, bytes->data,
							       bytes->len, &b->arena);
	uint8_t key[KEY_BYTES];

	if (!run || !run->job)
		return mu_fail(err, MU_EIO, "cannot read the record of job %u from the temporary file",
			       chunk->job);
	make_key(key, run->job);
	struct presence *presence = mu_map_get(&b->runs, key, sizeof key);
	if (!presence) {
		presence = mu_arena_alloc(&b->arena, sizeof *presence);
		mu_map_put(&b->runs, key, sizeof key, presence);
	}
	b->item[b->count].run = run;
	b->item[b->count].steps = chunk->steps;
	b->item[b->count++].presence = presence;
	b->bytes += chunk->bytes + RUN_OVERHEAD_BYTES;
	b->nodes += chunk->nodes;
	return 0;
}

static void note_record(void *arg, struct mu_view bytes)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__HistRow *row =
	    (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, bytes.data, bytes.len, &arena);
	struct batch *b = arg;
	uint8_t key[KEY_BYTES];

	if (!row || !row->job || !row->job->imported)
		return;
	make_key(key, row->job);
	struct presence *presence = mu_map_get(&b->runs, key, sizeof key);
	if (presence)
		*presence = (struct presence){true, (uint32_t)row->n_step};
}

/* An export is nearly in order of job ID, so a first import seldom has to ask. */
static int find_present(struct upload *u, struct mu_err *err)
{
	struct batch *b = &u->batch;
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);
	uint32_t ids[BATCH_RUNS];

	for (size_t i = 0; i < b->count; i++)
		if (b->item[i].run->job->id <= u->cluster.imported_max_id)
			ids[query.n_job++] = b->item[i].run->job->id;
	query.job = ids;
	query.has_slim = query.slim = query.has_duplicates = query.duplicates = 1;
	int code = query.n_job ? cli_query(u->cli, &query, note_record, b, err) : 0;
	return code == MU_EJOBID ? 0 : code;
}

static int send_event(struct upload *u, Mu__JobsImported *import, struct mu_err *err)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__Reply *reply;

	import->has_serial = import->has_next_job_id = 1;
	import->serial = u->cluster.imports + 1;
	import->next_job_id = u->next_job_id;
	event.kind_case = MU__EVENT__KIND_JOBS_IMPORTED;
	event.jobs_imported = import;
	int code = cli_ask_within(u->cli, cli_event_request(u->cli, &event), REQUEST_MSEC, &reply, err);
	if (!code && reply->code == MU_EPERM)
		code = mu_fail(err, MU_EPERM, "Only an administrator can import job history");
	else if (!code && reply->code)
		code = mu_reply_error(reply, err);
	if (code)
		return code;
	u->cluster.imports++;
	if (u->next_job_id > u->cluster.next_job_id)
		u->cluster.next_job_id = u->next_job_id;
	for (size_t i = 0; i < import->n_run; i++) {
		u->added += !import->run[i]->more_steps;
		if (import->run[i]->job->id > u->cluster.imported_max_id)
			u->cluster.imported_max_id = import->run[i]->job->id;
	}
	return 0;
}

/* Such a run could be charged twice, and would be purged again at once. */
static bool may_have_been_purged(const struct upload *u, const Mu__JobRow *j)
{
	return j->id <= u->earlier_max_id && j->end_usec < u->kept_from_usec;
}

static int send_batch(struct upload *u, struct mu_err *err)
{
	struct batch *b = &u->batch;
	Mu__JobsImported import = MU__JOBS_IMPORTED__INIT;
	int code = find_present(u, err);

	import.run = mu_arena_alloc(&b->arena, (b->count + 1) * sizeof *import.run);
	for (size_t i = 0; i < b->count; i++) {
		struct presence *p = b->item[i].presence;
		Mu__ImportedRun *run = b->item[i].run;

		if (p->exists && p->steps >= b->item[i].steps)
			continue;
		if (!p->exists && may_have_been_purged(u, run->job)) {
			u->expired += b->item[i].steps == run->n_step; /* its first chunk */
			continue;
		}
		run->has_more_steps = run->more_steps = p->exists;
		import.run[import.n_run++] = run;
		*p = (struct presence){true, b->item[i].steps};
	}
	if (!code && (import.n_run || u->next_job_id > u->cluster.next_job_id))
		code = send_event(u, &import, err);
	batch_clear(b);
	return code;
}

static int send_all(struct upload *u, struct spool *s, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf run = {0};
	struct spool_chunk chunk;
	uint64_t done = 0;
	int code = spool_rewind(s, err);

	while (!code && (code = spool_next(s, &chunk, &run, err)) > 0) {
		code = batch_has_room(&u->batch, &chunk) ? 0 : send_batch(u, err);
		if (!code && chunk.bytes)
			code = batch_add(&u->batch, &chunk, &run, err);
		done += sizeof chunk + chunk.bytes;
		progress_set(done, s->bytes);
	}
	return code ? code : send_batch(u, err);
}

static int read_cluster(struct cli *c, Mu__ClusterRow *ret, struct mu_err *err)
{
	const Mu__ClusterRow *row = cli_cluster_row(c, err);

	if (!row)
		return err->code;
	*ret = *row;
	return 0;
}

/* Finds the time before which retention has purged job records, or 0, and the key that has done so. */
static int read_kept_from(struct cli *c, int64_t *ret_usec, const char **ret_key, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);
	Mu__Reply *reply;

	query.has_from_usec = query.has_to_usec = 1;
	query.from_usec = query.to_usec = 1;
	request.ask_case = MU__REQUEST__ASK_QUERY;
	request.query = &query;
	int code = cli_ask_done(c, &request, &reply, err);

	if (!code && reply->answer_case == MU__REPLY__ANSWER_ROWS) {
		*ret_usec = reply->rows->kept_from_usec;
		*ret_key = mu_arena_strdup(&c->arena, reply->rows->kept_rule ? reply->rows->kept_rule : "");
	}
	return code;
}

int upload_spool(struct cli *c, struct spool *s, struct upload_result *ret, struct mu_err *err)
{
	struct upload *u = mu_arena_alloc(&c->arena, sizeof *u);
	const Mu__ConfigRow *config = NULL;
	int code = read_cluster(c, &u->cluster, err);

	*ret = (struct upload_result){0};
	code = code ? code : muster_held_config(c, &config, err);
	code = code ? code : read_kept_from(c, &u->kept_from_usec, &ret->expired_by, err);
	if (code)
		return code;
	u->cli = c;
	u->earlier_max_id = u->cluster.imported_max_id;
	ret->max_job_id = config->config->max_job_id ? config->config->max_job_id : UINT32_MAX;
	progress_begin("Importing the jobs");
	code = spool_next_job_id(s, ret->max_job_id, &u->next_job_id, err);
	code = code ? code : send_all(u, s, err);
	progress_end();
	batch_clear(&u->batch);
	ret->added = u->added;
	ret->expired = u->expired;
	ret->next_job_id = u->cluster.next_job_id;
	ret->ids_continue = u->next_job_id != 0;
	return code;
}
