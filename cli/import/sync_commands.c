/* See sync_commands.h. */
#include "cli/import/sync_commands.h"

#include <assert.h>
#include <string.h>

#include "cli/client/people.h"
#include "proto/config/keys.h"

struct runner {
	const struct move *move;
	enum sync_side side;
	struct sync_step *step;
	struct mu_arena *arena;
	const struct sync_record *record;
	struct sync_settings before, after;
	struct mu_buf words; /* const char *: the command so far */
};

static const char *const entity[SYNC_KINDS] = {
    [SYNC_QOS] = "qos",		 [SYNC_ACCOUNT] = "account", [SYNC_USER] = "user",
    [SYNC_ASSOCIATION] = "user", [SYNC_WCKEY] = "user",	     [SYNC_COORDINATOR] = "coordinator",
    [SYNC_LICENSE] = "resource"};

static void add_word(struct runner *r, const char *word)
{
	mu_buf_add(&r->words, (const void *)&word, sizeof word);
}

static void add_pair(struct runner *r, const char *key, const char *value)
{
	add_word(r, mu_arena_printf(r->arena, "%s=%s", key, value));
}

static void add_cluster(struct runner *r)
{
	add_pair(r, "Cluster", sync_cluster(r->move, r->side));
}

/* Begins a command that names the record, and nothing on other clusters. */
static void begin(struct runner *r, const char *verb, bool with_cluster)
{
	struct sync_name is = r->record->is;
	bool is_of_user = is.user && *is.user, adds = strcmp(verb, "add") == 0;

	mu_buf_reset(&r->words);
	add_word(r, "sacctmgr");
	add_word(r, verb);
	add_word(r, entity[is.kind]);
	add_word(r, "--immediate");
	if (!adds)
		add_word(r, "where");
	add_pair(r, "Name", is_of_user ? is.user : is.name);
	if (is.kind == SYNC_ASSOCIATION || is.kind == SYNC_COORDINATOR)
		add_pair(r, "Account", is.name);
	/* An empty partition selects the association that has none. */
	if (is.kind == SYNC_ASSOCIATION && (*is.partition || !adds))
		add_pair(r, "Partition", is.partition);
	if (is.kind == SYNC_WCKEY)
		add_pair(r, "WCKey", is.name);
	if (is.kind == SYNC_LICENSE)
		add_pair(r, "Server", is.server);
	if (with_cluster && is.kind != SYNC_QOS && is.kind != SYNC_COORDINATOR)
		add_cluster(r);
}

static bool run(struct runner *r)
{
	struct mu_err why = {0};

	add_word(r, NULL);
	const char *const *words = (const char *const *)r->words.data;
	int code = r->side == SYNC_SLURM ? slurm_change(r->move, words, &why)
					 : own_sacctmgr(r->move, words + 1, NULL, &why);

	if (code)
		r->step->error = mu_arena_strdup(r->arena, why.text);
	return !code;
}

/* Adds the settings that change and are in the list KEYS, or with EXCEPT those that are not. False if there are none. */
static bool add_settings(struct runner *r, const char *keys, bool except)
{
	size_t len = r->words.len;

	for (const char **key = sync_differences(r->before, r->after, r->arena); *key; key++)
		if (mu_list_has(keys, *key) != except)
			add_word(r, sync_word(r->record->is.kind, *key, sync_get(r->after, *key), r->arena));
	return r->words.len > len;
}

static bool modify(struct runner *r, bool with_cluster, const char *keys, bool except)
{
	begin(r, "modify", with_cluster);
	add_word(r, "set");
	return !add_settings(r, keys, except) || run(r);
}

static bool set_qos(struct runner *r, const char *word)
{
	begin(r, "modify", true);
	add_word(r, "set");
	add_word(r, word);
	return run(r);
}

/* A list such as +a,-b edits the stored one, so that must go first unless the new one names all its items. */
static bool needs_empty_list(const struct runner *r)
{
	const char *after = sync_get(r->after, "QOS");
	size_t count;
	char **old = cli_split(r->arena, sync_get(r->before, "QOS"), &count);

	for (size_t i = 0; i < count && *after && strchr("+-", *after); i++)
		if (!strchr("+-", *old[i]) || !mu_list_has(after, old[i]))
			return true;
	return false;
}

/* Slurm refuses any moment at which a default QOS is not allowed, here or below. Where the list and the default cannot
 * change together, the list first gains the new names, so that the associations below can change their defaults. */
static void modify_qos_list(struct runner *r)
{
	const char *after = sync_get(r->after, "QOS");

	if (needs_empty_list(r)) {
		(void)modify(r, true, "DefaultQOS", false);
		if (!set_qos(r, "QOS="))
			return;
	}
	if (modify(r, true, "QOS,DefaultQOS", false) || !*after || strchr("+-", *after))
		return;
	const char *error = r->step->error;

	(void)set_qos(r, mu_arena_printf(r->arena, "QOS+=%s", after));
	r->step->error = error;
}

static void change_record(struct runner *r)
{
	static const char of_account[] = "Description,Organization,Flags";

	switch (r->record->is.kind) {
	case SYNC_ACCOUNT:
	case SYNC_ASSOCIATION:
		(void)modify(r, false, of_account, false);
		(void)modify(r, true, "Parent", false);
		(void)modify(r, true, mu_arena_printf(r->arena, "%s,Parent,QOS,DefaultQOS", of_account),
			     true);
		modify_qos_list(r);
		break;
	case SYNC_USER:
		(void)modify(r, false, "AdminLevel", false);
		(void)modify(r, true, "DefaultAccount", false);
		(void)modify(r, true, "DefaultWCKey", false);
		break;
	case SYNC_LICENSE:
		(void)modify(r, false, "Allowed", true);
		(void)modify(r, true, "Allowed", false);
		break;
	default:
		(void)modify(r, false, "", true);
	}
}

static void add_record(struct runner *r)
{
	if (r->record->is.kind == SYNC_USER) { /* Its first association has made it. */
		change_record(r);
		return;
	}
	begin(r, "add", true);
	if (r->record->is.kind == SYNC_LICENSE)
		add_word(r, "Type=License");
	(void)add_settings(r, "", true);
	(void)run(r);
}

/* With a cluster, sacctmgr removes only the associations of a user or account, or the share of a license. */
static void remove_record(struct runner *r)
{
	enum sync_kind kind = r->record->is.kind;
	bool goes_as_a_whole = kind == SYNC_LICENSE && r->side == SYNC_MUSTER;

	if (kind == SYNC_USER || kind == SYNC_ACCOUNT)
		goes_as_a_whole = !r->record->is_elsewhere;
	if (kind == SYNC_USER && !goes_as_a_whole)
		(void)modify(r, false, "AdminLevel", false);
	begin(r, "delete", !goes_as_a_whole);
	(void)run(r);
}

void sync_run_commands(const struct move *m, enum sync_side side, struct sync_step *step,
		       struct mu_arena *arena)
{
	struct runner r = {.move = m, .side = side, .step = step, .arena = arena};

	r.record = step->after ? step->after : step->before;
	assert(r.record);
	if (step->before)
		r.before = step->before->settings;
	if (step->after)
		r.after = step->after->settings;
	if (!step->before)
		add_record(&r);
	else if (!step->after)
		remove_record(&r);
	else
		change_record(&r);
	mu_buf_free(&r.words);
}
