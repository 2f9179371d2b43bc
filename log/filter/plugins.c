/* log/filter/plugins.c: see plugins.h. */
#include "log/filter/plugins.h"

#include <strings.h>

#include "log/filter/channel.h"
#include "log/filter/constants.h"
#include "log/filter/desc.h"
#include "log/filter/records.h"
#include "log/filter/script.h"
#include "proto/base/printable.h"
#include "proto/base/text_file.h"
#include "proto/config/submit_plugins.h"
#include "proto/schema/pb.h"

enum { MESSAGE_LINES_MAX = 100, MESSAGE_BYTES_MAX = 16 << 10, TAKES_SUBMISSIONS = 1 };

struct run {
	Mu__FilterCall *call;
	const char *path;
	struct mu_arena *arena;
	Mu__FilterResult *result;
	size_t message_bytes;
};

static void refuse(struct run *r, int slurm_code)
{
	r->result->refusal = (char *)filter_error_text(slurm_code, r->arena);
}

static void fail(struct run *r, const char *what, const struct mu_err *err)
{
	char *text =
	    mu_mask_string(mu_arena_printf(r->arena, "The site's job_submit.lua %s: %s", what, err->text));

	channel_log(DIAG_ERROR, "%s (request of uid %u)", text, r->call->author->uid);
	r->result->refusal = text;
	r->result->has_failed = r->result->failed = true;
	r->result->has_spent = r->result->spent = err->code == MU_ENOMEM;
}

/* Each line of TEXT that is not empty. In a heterogeneous job it starts with the component's number. */
static void add_messages(struct run *r, const struct desc *d, const struct mu_buf *text)
{
	Mu__FilterResult *result = r->result;
	char *rest = text->len ? mu_text_to_utf8((char *)text->data, text->len, r->arena) : NULL;

	if (rest && !result->message)
		result->message = mu_arena_alloc(r->arena, MESSAGE_LINES_MAX * sizeof(char *));
	for (char *line; (line = strsep(&rest, "\r\n"));) {
		if (!*line || result->n_message == MESSAGE_LINES_MAX || r->message_bytes > MESSAGE_BYTES_MAX)
			continue;
		r->message_bytes += strlen(line);
		for (char *tab = line; (tab = strchr(tab, '\t'));)
			*tab = ' ';
		result->message[result->n_message++] =
		    r->call->n_spec > 1 && !r->call->n_label
			? mu_arena_printf(r->arena, "%u: %s", d->component, line)
			: line;
	}
}

static void run_lua(struct run *r, struct desc *d)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf messages = {0};
	struct mu_err err = {0};
	int slurm_code = 0;

	if (script_refresh(r->path, r->call, &err))
		fail(r, "cannot be loaded", &err);
	else if (script_call(d, &messages, &slurm_code, &err))
		fail(r, "failed", &err);
	else if (slurm_code)
		refuse(r, slurm_code);
	add_messages(r, d, &messages);
}

static void require_timelimit(struct run *r, struct desc *d)
{
	double minutes = desc_get(d, "time_limit").number;

	if (minutes == INFINITE)
		refuse(r, ESLURM_INVALID_TIME_LIMIT);
	else if (minutes == NO_VAL && !d->update)
		refuse(r, ESLURM_MISSING_TIME_LIMIT);
}

static void all_partitions(struct run *r, struct desc *d)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};

	if (d->update || d->spec->n_partition)
		return;
	for (size_t i = 0; i < r->call->n_partition; i++) {
		const Mu__PartitionRow *p = r->call->partition[i];

		if ((unsigned)record_partition_field(p, "state_up", r->arena).number & TAKES_SUBMISSIONS)
			mu_buf_printf(&names, "%s%s", names.len ? "," : "", p->conf->name);
	}
	(void)desc_set(d, "partition", value_text((char *)names.data), NULL);
}

static ProtobufCBinaryData copy_blob(struct run *r, const struct desc_blob *blob)
{
	size_t len = blob->changed ? blob->bytes.len : 0;

	return (ProtobufCBinaryData){len, len ? mu_arena_dup(r->arena, blob->bytes.data, len) : NULL};
}

static void keep_blobs(struct run *r, const struct desc *d)
{
	Mu__FilterBlobs blobs = MU__FILTER_BLOBS__INIT;

	blobs.has_index = true;
	blobs.index = d->component;
	blobs.has_script = d->script.changed;
	blobs.script = copy_blob(r, &d->script);
	blobs.has_environment = d->environment.changed;
	blobs.environment = copy_blob(r, &d->environment);
	if (blobs.has_script || blobs.has_environment)
		r->result->blobs[r->result->n_blobs++] = mu_arena_dup(r->arena, &blobs, sizeof blobs);
}

static void run_all(struct run *r, struct desc *d)
{
	const char *rest = r->call->plugins;

	d->call = r->call;
	d->arena = r->arena;
	for (enum mu_submit_plugin plugin; !r->result->refusal && mu_submit_plugin_next(&rest, &plugin);) {
		if (plugin == MU_SUBMIT_LUA)
			run_lua(r, d);
		else if (plugin == MU_SUBMIT_REQUIRE_TIMELIMIT)
			require_timelimit(r, d);
		else if (plugin == MU_SUBMIT_ALL_PARTITIONS)
			all_partitions(r, d);
	}
	desc_finish(d);
	keep_blobs(r, d);
	if (r->result->refusal && r->call->n_label)
		r->result->refusal =
		    mu_arena_printf(r->arena, "%s: %s", r->call->label[d->component], r->result->refusal);
	desc_done(d);
}

/* A hold or release either happens as it was asked for or not at all. */
static void run_hold(struct run *r, const Mu__JobRow *job)
{
	Mu__JobUpdate update = *r->call->update;
	Mu__JobSpec spec = *update.spec;
	Mu__Filtered unused = MU__FILTERED__INIT;
	struct desc d = {.spec = &spec, .update = &update, .job = job, .changes = &unused};

	run_all(r, &d);
	if (!r->result->refusal && (!spec.has_hold || spec.hold != r->call->update->spec->hold))
		r->result->refusal =
		    (char *)"The site's job_submit.lua does not allow this change of priority";
}

void plugins_run(Mu__FilterCall *call, const char *path, struct mu_arena *arena, Mu__FilterResult *ret)
{
	struct run r = {.call = call, .path = path, .arena = arena, .result = ret};
	Mu__Filtered *changes = mu_arena_alloc(arena, sizeof *changes);

	mu__filtered__init(changes);
	ret->blobs = mu_arena_alloc(arena, (call->n_spec + 1) * sizeof(void *));
	for (uint32_t i = 0; i < call->n_spec && !ret->refusal; i++)
		run_all(&r, &(struct desc){.spec = call->spec[i], .component = i, .changes = changes});
	for (size_t i = 0; i < call->n_job && !ret->refusal; i++) {
		const Mu__JobRow *job = (Mu__JobRow *)mu_pb_unpack(
		    &mu__job_row__descriptor, call->job[i].data, call->job[i].len, arena);

		if (!job)
			refuse(&r, SLURM_ERROR);
		else if (call->hold)
			run_hold(&r, job);
		else
			run_all(&r, &(struct desc){.spec = call->update->spec,
						   .update = call->update,
						   .job = job,
						   .changes = changes});
	}
	if (ret->refusal || !changes->n_change) {
		ret->n_blobs = 0;
		return;
	}
	ret->filtered = changes;
	ret->spec = call->spec;
	ret->n_spec = call->n_spec;
	ret->update = call->update;
}
