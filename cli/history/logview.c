/* cli/history/logview.c: muster log dump, tail, verify: the archive as any controller gives it. With a directory
 * behind the word the archive on this host's disk is meant, which is the business of muster-history. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/args/words.h"
#include "cli/client/failure.h"
#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/pages.h"
#include "cli/client/people.h"
#include "cli/format/dump.h"
#include "cli/history/events.h"
#include "cli/history/logview.h"
#include "cli/history/slice.h"
#include "log/entry/entry.h"
#include "proto/schema/event.pb-c.h"
#include "proto/schema/pb.h"
#include "proto/value/export_mask.h"

enum { TAIL_DEFAULT = 10 };

struct logview {
	struct cli *cli;
	struct muster_pages pages;
	bool json, verify, chained;
	struct mu_hash chain;
	uint64_t bad;
};

static void print_part(struct logview *v, uint64_t pos, uint32_t n, const struct log_entry *e,
		       const struct log_part *part)
{
	struct mu_arena arena = {0};
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
	ProtobufCMessage *event = NULL;
	char when[32];

	mu_date_print(e->time_usec, &cli_zone, when);
	bool passed = part->kind & LOG_PART_PASSED;
	if ((part->kind & ~LOG_PART_PASSED) == LOG_PART_EVENT)
		event = mu_pb_unpack(&mu__event__descriptor, part->bytes.data, part->bytes.len, &arena);
	if (event)
		mu_export_mask_message(event, &arena);
	if (v->json) {
		struct mu_json j = {.out = &out};

		json_object(&j, NULL);
		json_number(&j, "pos", (int64_t)pos);
		json_number(&j, "part", n);
		json_number(&j, "time_usec", e->time_usec);
		json_number(&j, "term", (int64_t)e->term);
		json_text(&j, "kind",
			  passed			 ? "passed over"
			  : part->kind == LOG_PART_EVENT ? "event"
			  : part->kind == LOG_PART_BLOB	 ? "blob"
							 : "forgotten");
		json_number(&j, "bytes", (int64_t)part->bytes.len);
		if (event)
			cli_dump_json(&j, "event", event);
		json_object_end(&j);
		for (size_t i = 0; i < out.len;
		     i++) /* one line each; text inside has its line ends escaped */
			out.data[i] = out.data[i] == '\n' ? ' ' : out.data[i];
	} else {
		mu_buf_printf(&out, "@%" PRIu64 ".%u %s.%06d term %" PRIu64 " ", pos, n, when,
			      (int)(e->time_usec % 1000000), e->term);
		if (passed)
			mu_buf_str(&out, "skipped: ");
		if (event)
			cli_dump_text(event, &out);
		else
			mu_buf_printf(&out, "%s of %zu bytes",
				      part->kind == LOG_PART_BLOB    ? "blob"
				      : part->kind == LOG_PART_EVENT ? "event of an unknown type"
								     : "purged part",
				      part->bytes.len);
	}
	mu_buf_str(&out, "\n");
	fwrite(out.data, 1, out.len, stdout);
	mu_arena_free(&arena);
}

static int take_entry(struct logview *v, uint64_t pos, ProtobufCBinaryData raw, struct mu_err *err)
{
	struct log_entry e;
	struct log_part part;
	size_t cursor = 0;

	if (log_entry_parse_kept(raw.data, raw.len, &e))
		return mu_fail(err, MU_ECORRUPT, "Cannot decode the log entry at @%" PRIu64, pos);
	if (v->verify) {
		log_chain_next(&v->chain, &e);
		return 0;
	}
	for (uint32_t n = 0; log_entry_next(&e, &cursor, &part) == 1; n++)
		print_part(v, pos, n, &e, &part);
	return 0;
}

static int take_page(void *arg, const Mu__LogReply *log, uint64_t from, struct mu_err *err)
{
	struct logview *v = arg;
	int rc = 0;

	if (v->verify && log->cut && !v->chained)
		rc = slice_cut(v->cli, log->cut,
			       log->chain_before.len == MU_HASH_BYTES ? log->chain_before.data : NULL, err);
	if (rc)
		return rc;
	if (v->verify && log->chain_before.len == MU_HASH_BYTES) {
		/* Where the last page ended the next one must begin. */
		if (v->chained && memcmp(v->chain.b, log->chain_before.data, MU_HASH_BYTES) != 0)
			return mu_fail(err, MU_ECORRUPT, "The hash chain is broken before @%" PRIu64, from);
		memcpy(v->chain.b, log->chain_before.data, MU_HASH_BYTES);
		v->chained = true;
	}
	for (size_t i = 0; i < log->n_entry && !rc; i++)
		rc = take_entry(v, from + i, log->entry[i], err);
	if (!log->n_entry && log->cut && v->pages.to && v->pages.to <= log->cut->pos) {
		char when[32];

		mu_date_print(log->cut->time_usec, &cli_zone, when);
		return mu_fail(err, MU_ENOENT, "Entries up to @%" PRIu64 " (%s) have been purged",
			       log->cut->pos, when);
	}
	return rc;
}

/* Digits only: no sign, and no more than a position can have. */
static bool read_position(const char *text, char **ret_end, uint64_t *ret)
{
	if (*text < '0' || *text > '9')
		return false;
	errno = 0;
	*ret = strtoull(text, ret_end, 10);
	return errno == 0;
}

static bool read_range(const char *text, uint64_t *from, uint64_t *to)
{
	char *end;

	text += *text == '@';
	if (!read_position(text, &end, from))
		return false;
	*to = *from;
	if (*end == '-') {
		const char *second = end + 1 + (end[1] == '@');

		*to = 0;
		end = (char *)second;
		if (*second && (!read_position(second, &end, to) || *to < *from))
			return false;
	}
	return !*end;
}

static int log_export(struct cli *c, size_t count, char **words)
{
	const char *since = NULL, *until = NULL;
	const struct muster_word list[] = {{"from", MUSTER_VALUE, &since}, {"to", MUSTER_VALUE, &until}};
	uint64_t from = 0, to = 0;
	struct mu_err err = {0};
	int left = muster_words(c, count, words, list, 2), rc = 0;

	if (left < 0)
		return 1;
	if (left < 1 || left > 2 || (left == 2 && (since || until || !read_range(words[1], &from, &to)))) {
		cli_error(c, "usage: muster log export FILE [FROM[-TO] | --from @POS|TIME --to @POS|TIME]");
		return 1;
	}
	if (since)
		rc = muster_place(c, "--from", since, true, &from, &err);
	if (!rc && until)
		rc = muster_place(c, "--to", until, false, &to, &err);
	if (!rc && until && to < (from ? from : 1))
		rc = mu_fail(&err, MU_EINVAL, "--to is earlier than --from or than the first log entry");
	if (rc)
		return cli_failed(c, &err);
	return slice_export(c, words[0], from, to);
}

static int slice_words(struct cli *c, size_t count, char **words)
{
	const char *key = NULL;
	const struct muster_word list[] = {{"key", MUSTER_VALUE, &key}};
	int left = muster_words(c, count, words, list, 1);

	if (left < 0)
		return 1;
	if (left != 1) {
		cli_error(c, "usage: muster log verify SLICE [--key PUBLIC_KEY_FILE]");
		return 1;
	}
	return slice_verify(c, words[0], key);
}

int muster_log(struct cli *c, size_t count, char **words)
{
	struct logview v = {.cli = c, .pages = {.cli = c, .from = 1, .page = take_page, .arg = &v}};
	uint64_t end_pos = 0;
	struct mu_err err = {0};
	const char *verb = count ? words[0] : "";
	uint64_t tail = TAIL_DEFAULT;
	bool tails = strcmp(verb, "tail") == 0;
	int rc;

	if (strcmp(verb, "export") == 0)
		return log_export(c, count - 1, words + 1);
	if (strcmp(verb, "verify") == 0 && count > 1 && slice_is(words[1]))
		return slice_words(c, count - 1, words + 1);
	if (strcmp(verb, "dump") != 0 && strcmp(verb, "verify") != 0 && !tails) {
		cli_error(c, "usage: muster log dump|verify [FROM[-TO]|DIR] [--json], muster log tail [-n "
			     "COUNT] [-f]");
		return 1;
	}
	v.verify = strcmp(verb, "verify") == 0;
	for (size_t i = 1; i < count; i++) {
		if (strchr(words[i], '/') || words[i][0] == '.' ||
		    access(mu_arena_printf(&c->arena, "%s/view", words[i]), F_OK) == 0)
			return muster_history(c, "log", count, words);
		if (strcmp(words[i], "--json") == 0)
			v.json = true;
		else if (strcmp(words[i], "-f") == 0 && tails)
			v.pages.follow = true;
		else if (strncmp(words[i], "-n", 2) == 0 && tails) {
			const char *value = words[i][2] ? words[i] + 2 : i + 1 < count ? words[++i] : "";
			char *end = "";

			if (!read_position(value, &end, &tail) || *end) {
				cli_error(c, "-n takes a number of entries, not \"%s\"", value);
				return 1;
			}
		} else if (tails || !read_range(words[i], &v.pages.from, &v.pages.to)) {
			cli_error(c, "Invalid log range \"%s\": expected FROM[-TO], such as 5-20", words[i]);
			return 1;
		}
	}
	rc = tails || v.verify ? muster_log_end(c, &end_pos, &err) : 0;
	if (v.verify && !v.pages.to)
		v.pages.to = end_pos;
	if (tails)
		v.pages.from = end_pos > tail ? end_pos - tail + 1 : 1;
	if (!rc)
		rc = muster_pages_read(&v.pages, &err);
	if (rc)
		return cli_failed(c, &err);
	if (v.verify) {
		char chain[2 * MU_HASH_BYTES + 1];

		mu_hash_print(&v.chain, chain);
		if (v.json) {
			MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
			struct mu_json j = json_line(&line);

			json_bool(&j, "whole", true);
			json_unsigned(&j, "pos", v.pages.from - 1);
			json_text(&j, "chain", chain);
			fputs(json_line_end(&j), stdout);
		} else {
			printf("the hash chain is valid up to @%" PRIu64 ": %s\n", v.pages.from - 1, chain);
		}
	}
	return 0;
}
