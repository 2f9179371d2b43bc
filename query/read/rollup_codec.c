/* query/read/rollup_codec.c: writes and reads the content of a daily roll-up. */
#include "query/read/rollup_codec.h"

#include <string.h>

#include "proto/base/varint.h"
#include "proto/schema/pb.h"
#include "proto/value/gpu_usage.h"

enum { SEC = 1000000, GROUP_NUMBER_BYTES = 8, GROUP_NAMES = 6 };

/* ---- writing ---- */

static void put_number(struct mu_buf *out, uint64_t value)
{
	uint8_t bytes[MU_VARINT_MAX_BYTES];

	mu_buf_add(out, bytes, mu_varint_write(bytes, value));
}

/* Adds the number of the text to the current run. */
static void put_text(struct rollup_writer *w, const void *data, size_t len)
{
	uintptr_t number = len ? (uintptr_t)mu_map_get(&w->numbers, data, len) : 0;

	if (len && !number) {
		number = w->numbers.count + 1;
		mu_map_put(&w->numbers, data, len, (void *)number);
		put_number(&w->texts, len);
		mu_buf_add(&w->texts, data, len);
		mu_buf_add(&w->texts, "", 1);
	}
	put_number(&w->run, number);
}

static void put_message(struct rollup_writer *w, const ProtobufCMessage *message)
{
	mu_buf_reset(&w->scratch);
	mu_pb_pack(message, &w->scratch);
	put_text(w, w->scratch.data, w->scratch.len);
}

static void put_group(struct rollup_writer *w, const Mu__JobRow *j, uint32_t cpus)
{
	const char *wckey = j->spec ? j->spec->wckey : NULL;
	const char *names[GROUP_NAMES] = {j->partition, j->qos, j->account, j->user, wckey, j->reservation};

	mu_buf_reset(&w->scratch);
	mu_put_be32(mu_buf_grow(&w->scratch, 4), cpus);
	for (size_t i = 0; i < GROUP_NAMES; i++) {
		const char *name = names[i] ? names[i] : "";

		mu_buf_add(&w->scratch, name, strlen(name) + 1);
	}
	mu_put_be32(mu_buf_grow(&w->scratch, 4), j->uid);
	put_text(w, w->scratch.data, w->scratch.len);
}

static void put_node(struct rollup_writer *w, const Mu__AllocNode *node)
{
	Mu__AllocNode gres = MU__ALLOC_NODE__INIT;

	put_text(w, node->node, node->node ? strlen(node->node) : 0);
	put_number(&w->run, node->cpus - node->idle_cpus);
	put_number(&w->run, node->mem_mib);
	gres.gres = node->gres;
	gres.n_gres = node->n_gres;
	if (gres.n_gres)
		put_message(w, &gres.base);
	else
		put_text(w, NULL, 0);
}

static void put_regular(struct rollup_writer *w, const Mu__JobRow *j, const Mu__UsageRow *unused,
			unsigned flags)
{
	int64_t end_sec = j->end_usec / SEC, start_sec = j->start_usec ? j->start_usec / SEC : end_sec;
	int64_t wait_sec = j->eligible_usec ? start_sec - j->eligible_usec / SEC : 0;
	uint32_t cpus = 0;

	put_number(&w->run, (uint64_t)(end_sec - w->day_sec));
	put_number(&w->run, wait_sec > 0 ? (uint64_t)wait_sec : 0);
	put_number(&w->run, j->cpus_total);
	for (size_t i = 0; i < j->n_alloc; i++)
		cpus += j->alloc[i]->cpus - j->alloc[i]->idle_cpus;
	put_group(w, j, cpus ? cpus : j->cpus_total);
	if (!j->start_usec)
		return;
	put_number(&w->run, (uint64_t)(end_sec - start_sec));
	put_number(&w->run, j->billing ? j->billing : cpus);
	if (unused)
		put_message(w, &unused->base);
	for (size_t i = 0; i < j->n_alloc; i++) {
		put_node(w, j->alloc[i]);
		if (flags & ROLLUP_ENERGY)
			put_number(&w->run, mu_job_joules_on(j, j->alloc[i]->node));
	}
}

void rollup_writer_add(struct rollup_writer *w, const struct rollup_record *record)
{
	unsigned flags = ROLLUP_IRREGULAR;

	if (record->job)
		flags = !record->job->start_usec ? 0 : ROLLUP_STARTED | (record->unused ? ROLLUP_DEVICES : 0);
	if ((flags & ROLLUP_DEVICES) && mu_job_joules(record->job))
		flags |= ROLLUP_ENERGY;
	if (!w->runs.len || record->first_sec < w->first_sec)
		w->first_sec = record->first_sec;
	if (record->pos > w->last_pos)
		w->last_pos = record->pos;
	mu_buf_reset(&w->run);
	put_number(&w->run, (uint64_t)record->first_sec);
	put_number(&w->run, flags);
	if (flags & (ROLLUP_DEVICES | ROLLUP_IRREGULAR))
		mu_buf_add(&w->run, record->key, ROLLUP_RECORD_KEY_BYTES);
	if (record->job)
		put_regular(w, record->job, record->unused, flags);
	put_number(&w->runs, w->run.len);
	mu_buf_add(&w->runs, w->run.data, w->run.len);
}

void rollup_writer_finish(const struct rollup_writer *w, struct mu_buf *out)
{
	put_number(out, w->last_pos);
	put_number(out, (uint64_t)w->first_sec);
	put_number(out, w->numbers.count);
	if (w->texts.len)
		mu_buf_add(out, w->texts.data, w->texts.len);
	if (w->runs.len)
		mu_buf_add(out, w->runs.data, w->runs.len);
}

void rollup_writer_done(struct rollup_writer *w)
{
	mu_map_clear(&w->numbers);
	mu_buf_free(&w->texts);
	mu_buf_free(&w->runs);
	mu_buf_free(&w->run);
	mu_buf_free(&w->scratch);
}

/* ---- reading: malformed input sets the flag and reads as zero or empty ---- */

static uint64_t take_number(struct rollup_reader *r, struct mu_view *rest)
{
	uint64_t value = 0;

	for (size_t i = 0; i < rest->len && i < 10; i++) {
		value |= (uint64_t)(rest->data[i] & 0x7f) << 7 * i;
		if (rest->data[i] < 0x80) {
			*rest = (struct mu_view){rest->data + i + 1, rest->len - i - 1};
			return value;
		}
	}
	r->malformed = true;
	return 0;
}

static struct mu_view take_bytes(struct rollup_reader *r, struct mu_view *rest, uint64_t len)
{
	struct mu_view taken = {rest->data, len};

	if (len > rest->len) {
		r->malformed = true;
		return (struct mu_view){0};
	}
	*rest = (struct mu_view){rest->data + len, rest->len - len};
	return taken;
}

static struct rollup_text *take_text(struct rollup_reader *r, struct mu_view *rest)
{
	uint64_t number = take_number(r, rest);

	r->malformed |= number >= r->texts;
	return &r->text[r->malformed ? 0 : number];
}

void rollup_reader_open(struct mu_view content, int64_t day_sec, int64_t until_sec, struct mu_arena *arena,
			struct rollup_reader *ret)
{
	*ret = (struct rollup_reader){.day_sec = day_sec};
	ret->last_pos = take_number(ret, &content);
	int64_t first_sec = (int64_t)take_number(ret, &content);
	uint64_t texts = take_number(ret, &content);

	ret->malformed |= texts > content.len;
	if (ret->malformed || first_sec > until_sec)
		return;
	ret->texts = texts + 1;
	ret->text = mu_arena_alloc(arena, ret->texts * sizeof *ret->text);
	ret->text[0].bytes.data = (const uint8_t *)"";
	for (size_t i = 1; i < ret->texts && !ret->malformed; i++) {
		ret->text[i].bytes = take_bytes(ret, &content, take_number(ret, &content));
		if (take_number(ret, &content) != 0)
			ret->malformed = true;
	}
	ret->runs = content;
}

static void take_regular(struct rollup_reader *r, struct rollup_run *run)
{
	run->start_sec = run->end_sec = r->day_sec + (int64_t)take_number(r, &run->rest);
	run->wait_sec = (int64_t)take_number(r, &run->rest);
	run->cpus_total = (uint32_t)take_number(r, &run->rest);
	run->group = take_text(r, &run->rest);
	r->malformed |= run->group->bytes.len < GROUP_NUMBER_BYTES + GROUP_NAMES;
	if (!(run->flags & ROLLUP_STARTED))
		return;
	run->start_sec -= (int64_t)take_number(r, &run->rest);
	run->billing = (int64_t)take_number(r, &run->rest);
	if (run->flags & ROLLUP_DEVICES)
		run->unused = take_text(r, &run->rest);
}

bool rollup_next_run(struct rollup_reader *r, int64_t until_sec, struct rollup_run *ret)
{
	while (r->runs.len && !r->malformed) {
		struct mu_view rest = take_bytes(r, &r->runs, take_number(r, &r->runs));

		if ((int64_t)take_number(r, &rest) > until_sec)
			continue;
		*ret = (struct rollup_run){.rest = rest};
		ret->flags = (unsigned)take_number(r, &ret->rest);
		if (ret->flags & (ROLLUP_DEVICES | ROLLUP_IRREGULAR))
			ret->key = take_bytes(r, &ret->rest, ROLLUP_RECORD_KEY_BYTES).data;
		if (!(ret->flags & ROLLUP_IRREGULAR))
			take_regular(r, ret);
		return !r->malformed;
	}
	return false;
}

bool rollup_next_node(struct rollup_reader *r, struct rollup_run *run, struct rollup_node *ret)
{
	if (!run->rest.len)
		return false;
	ret->name = take_text(r, &run->rest);
	ret->cpus = (uint32_t)take_number(r, &run->rest);
	ret->mem_mib = take_number(r, &run->rest);
	ret->gres = take_text(r, &run->rest);
	ret->joules = run->flags & ROLLUP_ENERGY ? take_number(r, &run->rest) : 0;
	return !r->malformed;
}

void rollup_group_job(struct mu_view group, Mu__JobRow *job, Mu__JobSpec *spec)
{
	char **names[GROUP_NAMES] = {&job->partition, &job->qos,    &job->account,
				     &job->user,      &spec->wckey, &job->reservation};
	size_t at = 4;

	job->spec = spec;
	job->cpus_total = mu_get_be32(group.data);
	job->uid = mu_get_be32(group.data + group.len - 4);
	for (size_t i = 0; i < GROUP_NAMES && at < group.len; i++) {
		*names[i] = (char *)group.data + at;
		at += strlen(*names[i]) + 1;
	}
}

struct mu_view rollup_group_owner(struct mu_view group)
{
	size_t at = 4;

	for (size_t i = 0; i < 2 && at < group.len; i++)
		at += strlen((const char *)group.data + at) + 1;
	return at < group.len ? (struct mu_view){group.data + at, group.len - at} : group;
}
