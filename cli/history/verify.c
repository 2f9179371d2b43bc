/* cli/history/verify.c: see verify.h. */
#include "cli/history/verify.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/client/history_exec.h"
#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/pages.h"
#include "cli/format/dump.h"
#include "cli/format/model.h"
#include "cli/history/caller_level.h"
#include "cli/history/slice.h"
#include "proto/schema/bytes.h"
#include "proto/schema/reply.h"

enum { SHOWN_HASH = 64, DIGEST_MSEC = 3000, DIGEST_ROUNDS = 20, CHECK_SKIPPED = 77 };

/* ---- digest ---- */

struct told {
	struct cli one;
	const Mu__DigestReply *digest; /* NULL: it did not answer */
	struct mu_err err;
};

static void ask_digest(struct told *t)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__DigestAsk ask = MU__DIGEST_ASK__INIT;
	Mu__Reply *reply;

	request.ask_case = MU__REQUEST__ASK_DIGEST;
	request.digest = &ask;
	t->digest = NULL;
	if (cli_ask_within(&t->one, &request, DIGEST_MSEC, &reply, &t->err))
		return;
	if (reply->code)
		mu_reply_error(reply, &t->err);
	else if (reply->answer_case != MU__REPLY__ANSWER_DIGEST)
		mu_fail(&t->err, MU_EPROTO, "no digest in its reply");
	else
		t->digest = reply->digest;
}

static bool level_with_each_other(const struct told *t, unsigned count)
{
	const Mu__DigestReply *first = NULL;

	for (unsigned i = 0; i < count; i++) {
		if (t[i].digest && first && t[i].digest->pos != first->pos)
			return false;
		first = first ? first : t[i].digest;
	}
	return true;
}

static void print_digest(const char *name, const Mu__DigestReply *d)
{
	struct mu_buf line MU_CLEANUP(mu_buf_free) = {0};

	mu_buf_printf(&line, "%s @%" PRIu64 " digest ", name, d->pos);
	for (size_t k = 0; k < d->digest.len && k < SHOWN_HASH; k++)
		mu_buf_printf(&line, "%02x", d->digest.data[k]);
	mu_buf_str(&line, " chain ");
	for (size_t k = 0; k < d->chain.len && k < SHOWN_HASH; k++)
		mu_buf_printf(&line, "%02x", d->chain.data[k]);
	printf("%s level %u\n", (char *)line.data, d->level);
}

static void put_digest(struct mu_json *j, const char *name, const Mu__DigestReply *d)
{
	json_object(j, NULL);
	json_text(j, "controller", name);
	cli_dump_members(j, &d->base);
	json_object_end(j);
}

static bool digests_agree(struct cli *c, const struct told *t)
{
	for (unsigned i = 0; i < c->conf.controllers; i++)
		for (unsigned k = 0; k < i; k++) {
			const Mu__DigestReply *a = t[k].digest, *b = t[i].digest;

			if (!a || !b || a->pos != b->pos ||
			    (mu_same_bytes(a->digest, b->digest) && mu_same_bytes(a->chain, b->chain)))
				continue;
			cli_error(c, "controllers %s and %s differ at @%" PRIu64, c->conf.controller[k].name,
				  c->conf.controller[i].name, a->pos);
			return false;
		}
	if (!level_with_each_other(t, c->conf.controllers))
		cli_warning(c, "only controllers at the same position were compared");
	return true;
}

/* With COMPARE, it also fails if two controllers differ at one position. */
static int show_digests(struct cli *c, bool json, bool compare)
{
	struct told told[CLI_CONTROLLERS_MAX] = {0};
	struct mu_err err = {0};
	int rc = 0;

	if (cli_open(c, &err))
		return cli_failed(c, &err);
	for (unsigned i = 0; i < c->conf.controllers; i++) {
		if (cli_open_one(c, i, &told[i].one, &err))
			return cli_failed(c, &err);
		ask_digest(&told[i]);
	}
	/* Entries commit while we ask: a few rounds usually find all at one position. */
	for (int round = 0; round < DIGEST_ROUNDS && !level_with_each_other(told, c->conf.controllers);
	     round++) {
		for (unsigned i = 0; i < c->conf.controllers; i++) {
			if (told[i].digest)
				ask_digest(&told[i]);
		}
	}
	if (compare && !digests_agree(c, told))
		rc = 1;
	for (unsigned i = 0; i < c->conf.controllers; i++) {
		if (told[i].digest && json) {
			put_digest(cli_model_list(c, "digests"), c->conf.controller[i].name, told[i].digest);
		} else if (told[i].digest) {
			print_digest(c->conf.controller[i].name, told[i].digest);
		} else {
			cli_error(c, "%s: %s", c->conf.controller[i].name, told[i].err.text);
			rc = 1;
		}
		cli_done(&told[i].one);
	}
	return cli_model_list_end(c, rc);
}

int muster_digest(struct cli *c, size_t count, char **words)
{
	bool json = count == 1 && strcmp(words[0], "--json") == 0;

	if (count && !json) {
		cli_error(c, "usage: muster digest [--json]");
		return 1;
	}
	return show_digests(c, json, false);
}

/* ---- verify: each check gets a directory, or NULL for the running cluster ---- */

static int stop_reading(void *arg, const Mu__LogReply *log, uint64_t from, struct mu_err *err)
{
	return MUSTER_PAGES_ENOUGH;
}

static int check_chain(struct cli *c, char *dir)
{
	struct muster_pages first_entry = {.cli = c, .from = 1, .to = 1, .page = stop_reading};
	struct mu_err err = {0};

	if (!dir && muster_pages_read(&first_entry, &err) == MU_EPERM) {
		printf("only root and SlurmUser can read the log itself\n");
		return CHECK_SKIPPED;
	}
	if (dir && !strchr(dir, '/')) /* A bare word would be read as a range of positions. */
		dir = mu_arena_printf(&c->arena, "./%s", dir);
	return cli_run_muster(c, (char *[]){"muster", "log", "verify", dir, NULL});
}

/* If the controllers do not answer, the check is tried on this host's files. */
static int run_analysis(struct cli *c, const char *dir, char *const *argv)
{
	enum caller_level level;
	struct mu_err ignored = {0};

	if (!dir && !caller_level_find(c, &level, &ignored) && level < CALLER_OPERATOR) {
		printf("only operators and administrators can replay the history\n");
		return CHECK_SKIPPED;
	}
	return cli_run_muster(c, argv);
}

static int check_state(struct cli *c, char *dir)
{
	return run_analysis(c, dir, (char *[]){"muster", "replay", dir, NULL});
}

static int check_decisions(struct cli *c, char *dir)
{
	return run_analysis(c, dir, (char *[]){"muster", "audit", "replay", dir, NULL});
}

static int check_replicas(struct cli *c, char *dir)
{
	return show_digests(c, false, true);
}

static int run_checks(struct cli *c, char *dir)
{
	static const struct {
		const char *name;
		int (*run)(struct cli *c, char *dir);
		bool needs_cluster;
	} checks[] = {{"Hash chain", check_chain, false},
		      {"State digests and job records", check_state, false},
		      {"Scheduling decisions", check_decisions, false},
		      {"Agreement of the controllers", check_replicas, true}};
	unsigned passed = 0, failed = 0, skipped = 0;

	for (size_t i = 0; i < sizeof checks / sizeof *checks; i++) {
		if (dir && checks[i].needs_cluster)
			continue;
		printf("%s:\n", checks[i].name);
		int code = checks[i].run(c, dir);

		if (code == CHECK_SKIPPED)
			skipped++;
		else if (code)
			failed++;
		else
			passed++;
		printf("%s\n", code && code != CHECK_SKIPPED ? "FAILED\n" : "");
	}
	printf("%u checks passed, %u failed, %u skipped.\n", passed, failed, skipped);
	return failed ? 1 : 0;
}

int muster_verify(struct cli *c, size_t count, char **words)
{
	const char *key = NULL;
	const struct muster_word options[] = {{"key", MUSTER_VALUE, &key}};
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options);
	struct stat file;

	if (left < 0)
		return 1;
	if (left == 1 && stat(words[0], &file)) {
		cli_error(c, "cannot verify %s: %s", words[0], strerror(errno));
		return 1;
	}
	bool is_file = left == 1 && !S_ISDIR(file.st_mode);

	if (is_file && S_ISREG(file.st_mode) && !file.st_size) {
		cli_error(c, "cannot verify %s: the file is empty", words[0]);
		return 1;
	}
	if (is_file && slice_is(words[0]))
		return slice_verify(c, words[0], key);
	if (is_file && receipt_is(words[0]))
		return receipt_verify(c, words[0], key);
	if (left > 1 || key) {
		cli_error(
		    c, "usage: muster verify [DIR | CAPTURE | EXPORT [--key FILE] | RECEIPT [--key FILE]]");
		return 1;
	}
	if (is_file)
		return muster_history(c, "capture", 2, (char *[]){"check", words[0]});
	return run_checks(c, left ? words[0] : NULL);
}
