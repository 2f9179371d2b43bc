/* log/ctld/rpc/crontab.c: see crontab.h. */
#include "log/ctld/rpc/crontab.h"

#include <string.h>
#include <sys/random.h>

#include "log/ctld/commit/propose.h"
#include "log/ctld/rpc/blobs.h"
#include "log/ctld/rpc/job_owner.h"
#include "log/ctld/rpc/normalize.h"
#include "log/ctld/rpc/resolve.h"
#include "log/ctld/site/filter.h"
#include "log/ctld/site/time_zone.h"
#include "log/os/diag.h"
#include "proto/schema/level.h"
#include "proto/schema/pieces.h"
#include "proto/value/cron.h"
#include "proto/value/export_mask.h"

enum { REQUEST_BYTES_MAX = 512 * 1024, JOB_KEY_BYTES = 32 };

/* The jobs of a table that root installs belong to the table's user, with that user's groups. */
static int find_owner(struct ctl *c, struct ctl_req *req, ctl_fn again, Mu__Author *owner, struct mu_err *err)
{
	const Mu__CronTableAsk *ask = req->request->cron_table;

	*owner = *req->author;
	if (ask->uid == owner->uid)
		return 0;
	if (!owner->operator_)
		return mu_fail(err, MU_EPERM, "%s: only root and SlurmUser can change another user's table",
			       mu_strerror(MU_EPERM));
	mu__author__init(owner);
	owner->has_uid = owner->has_gid = 1;
	owner->uid = ask->uid;
	if (!ask->text) /* The user need not exist any more. */
		return 0;
	owner->has_gid = 0;
	return ctl_job_owner_find(c, req, again, owner, err);
}

static bool is_plain_blob(const ProtobufCBinaryData *blob)
{
	return blob->len <= CTL_BLOB_INLINE &&
	       (blob->len < MU_PIECES_HEAD_BYTES ||
		memcmp(blob->data, MU_PIECES_HEAD, MU_PIECES_HEAD_BYTES) != 0);
}

static int check_request(const struct ctl *c, const struct ctl_req *req, struct mu_err *err)
{
	const Mu__CronTableAsk *ask = req->request->cron_table;

	if (ask->n_entry > MU_CRON_ENTRIES_MAX || req->raw.len > REQUEST_BYTES_MAX)
		return mu_fail(
		    err, MU_ELIMIT,
		    "The table is too large: the limits are %d entries and %d KiB with their commands",
		    MU_CRON_ENTRIES_MAX, REQUEST_BYTES_MAX / 1024);
	for (size_t i = 0; i < ask->n_entry; i++)
		if (!ask->entry[i]->spec || !ask->entry[i]->script.len || !ask->entry[i]->environment.len ||
		    !is_plain_blob(&ask->entry[i]->script) || !is_plain_blob(&ask->entry[i]->environment))
			return mu_fail(
			    err, MU_EPROTO,
			    "line %u: the job, its script or its environment is missing or too large",
			    ask->entry[i]->last_line);
	if (c->disk_low && ask->text) {
		int code = req->maybe_in_log ? MU_EUNKNOWN : MU_EDISKFULL;

		return mu_fail(err, code, "%s", mu_strerror(code));
	}
	return 0;
}

static ProtobufCBinaryData hash_of(const ProtobufCBinaryData *blob, struct mu_arena *arena)
{
	struct mu_hash *hash = mu_arena_alloc(arena, sizeof *hash);

	mu_hash_bytes(blob->data, blob->len, hash);
	return (ProtobufCBinaryData){sizeof hash->b, hash->b};
}

static Mu__CronEntry *make_entry(const Mu__CronEntryAsk *ask, const struct ctl_filter_job *filtered,
				 struct mu_arena *arena)
{
	Mu__CronEntry entry = MU__CRON_ENTRY__INIT;
	Mu__Submitted job = MU__SUBMITTED__INIT;

	job.spec = filtered->spec;
	job.filtered = filtered->filtered;
	job.spec->has_script_hash = job.spec->has_env_hash = job.has_job_key = 1;
	job.spec->script_hash = hash_of(&filtered->script, arena);
	job.spec->env_hash = hash_of(&filtered->environment, arena);
	job.job_key = (ProtobufCBinaryData){JOB_KEY_BYTES, mu_arena_alloc(arena, JOB_KEY_BYTES)};
	if (getrandom(job.job_key.data, JOB_KEY_BYTES, 0) != JOB_KEY_BYTES)
		diag_fatal("Cannot get random bytes from the kernel.");
	entry.job = mu_arena_dup(arena, &job, sizeof job);
	entry.has_first_line = entry.has_last_line = 1;
	entry.first_line = ask->first_line;
	entry.last_line = ask->last_line;
	return mu_arena_dup(arena, &entry, sizeof entry);
}

/* The entries' jobs as the submit filter leaves them. 0, CTL_LATER if it has taken REQ, or MU_ELIMIT. */
static int filter_entries(struct ctl *c, struct ctl_req *req, Mu__Author *owner, ctl_fn again,
			  struct ctl_filter_job **ret, struct mu_err *err)
{
	const Mu__CronTableAsk *ask = req->request->cron_table;
	struct ctl_filter_job *jobs = mu_arena_alloc(&req->arena, (ask->n_entry + 1) * sizeof *jobs);

	for (size_t i = 0; i < ask->n_entry; i++) {
		const Mu__CronEntryAsk *entry = ask->entry[i];

		jobs[i] = (struct ctl_filter_job){
		    .spec = entry->spec,
		    .script = entry->script,
		    .environment = entry->environment,
		    .label = mu_arena_printf(&req->arena, "line %u", entry->last_line)};
	}
	*ret = jobs;
	if (!ctl_filter_jobs(c, req, owner, jobs, ask->n_entry, again))
		return CTL_LATER;
	for (size_t i = 0; i < ask->n_entry; i++)
		if (!is_plain_blob(&jobs[i].script) || !is_plain_blob(&jobs[i].environment))
			return mu_fail(
			    err, MU_ELIMIT,
			    "%s: job_submit.lua has made the script or the environment larger than %d KiB",
			    jobs[i].label, CTL_BLOB_INLINE / 1024);
	return 0;
}

/* TEXT without its values of --export. They stay until every controller can restore them from a blob, and in a text
 * that admission refuses for its size. */
static char *logged_text(const struct ctl *c, char *text, struct mu_arena *arena)
{
	if (!text || strlen(text) > MU_CRON_TABLE_BYTES_MAX || sch_level(c->st) < SCH_LEVEL_SECRETS)
		return text;
	return mu_export_mask_text(text, MU_EXPORT_TABLE, arena);
}

int ctl_crontab_prepare(struct ctl *c, struct ctl_req *req, Mu__Event *event, ctl_fn again,
			struct mu_err *err)
{
	const Mu__CronTableAsk *ask = req->request->cron_table;
	Mu__CronTableSet *set = mu_arena_alloc(&req->arena, sizeof *set);
	int code = check_request(c, req, err);

	mu__cron_table_set__init(set);
	set->owner = mu_arena_alloc(&req->arena, sizeof *set->owner);
	if (!code)
		code = find_owner(c, req, again, set->owner, err);
	struct ctl_filter_job *jobs = NULL;
	if (!code)
		code = filter_entries(c, req, set->owner, again, &jobs, err);
	if (code)
		return code;
	/* The table's text, and two scripts and an environment for each entry. */
	ProtobufCBinaryData *blobs = mu_arena_alloc(&req->arena, (1 + 3 * ask->n_entry) * sizeof *blobs);
	size_t blob_count = 0;

	set->text = logged_text(c, ask->text, &req->arena);
	if (set->text != ask->text) {
		blobs[blob_count] = (ProtobufCBinaryData){strlen(ask->text), (uint8_t *)ask->text};
		set->has_text_hash = true;
		set->text_hash = hash_of(&blobs[blob_count++], &req->arena);
	}
	set->entry = (Mu__CronEntry **)mu_arena_alloc(&req->arena, (ask->n_entry + 1) * sizeof(void *));
	for (size_t i = 0; i < ask->n_entry; i++) {
		ctl_normalize(jobs[i].spec, false, &req->arena);
		const Mu__Blob *kept = ctl_blob_kept_script(jobs[i].script, jobs[i].spec, &req->arena);

		if (kept)
			blobs[blob_count++] = kept->data;
		blobs[blob_count++] = jobs[i].script;
		blobs[blob_count++] = jobs[i].environment;
		set->entry[set->n_entry++] = make_entry(ask->entry[i], &jobs[i], &req->arena);
	}
	event->kind_case = MU__EVENT__KIND_CRON_TABLE_SET;
	event->cron_table_set = set;
	code = sch_admit(c->st, event, err);
	if (code)
		return code;
	if (ask->n_entry)
		ctl_time_zone_publish(c);
	for (size_t i = 0; i < blob_count; i++)
		(void)ctl_propose_blob(c, (struct mu_view){blobs[i].data, blobs[i].len}, req);
	return 0;
}
