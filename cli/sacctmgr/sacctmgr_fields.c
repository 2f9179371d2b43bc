/* cli/sacctmgr/sacctmgr_fields.c: parses and looks up the KEY=VALUE arguments of a command. */
#include "cli/sacctmgr/sacctmgr.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/login_name.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/sacctmgr/limits.h"
#include "cli/sacctmgr/setting_table.h"
#include "proto/base/compare.h"
#include "proto/base/text_file.h"

/* An abbreviation of several keywords means the first of which it has the least length. */
static const struct {
	enum mgr_field field;
	const char *names;
	size_t least;
} keywords[] = {{F_NAME, "Names Name", 1},
		{F_USER, "Users User", 1},
		{F_ACCOUNT, "Accounts Account Acct", 2},
		{F_CLASSIFICATION, "Classification", 3},
		{F_CLUSTER, "Clusters Cluster", 1},
		{F_PARTITION, "Partitions", 3},
		{F_PARENT, "ParentName Parents Parent", 2},
		{F_ORGANIZATION, "Organizations", 1},
		{F_FORMAT, "Format", 1},
		{F_DEFAULT_ACCOUNT, "DefaultAccount DefAccount", 8},
		{F_DEFAULT_WCKEY, "DefaultWCKey", 8},
#define MU_SETTING(owner, id, name, aliases, least, ...) {F_##id, name " " aliases, least},
#include "proto/value/account_settings.def"
		{F_ADMIN, "AdminLevel", 2},
		{F_RAW_USAGE, "RawUsage", 1},
		{F_START, "StartTime Start", 1},
		{F_END, "EndTime End", 1},
		{F_ACTION, "Action", 4},
		{F_ACTOR, "Actor", 4},
		{F_NODE, "Nodes NodeName", 1},
		{F_STATE, "States", 1},
		{F_REASON, "Reason", 1},
		{F_EVENT, "Event", 1},
		{F_MIN_CPUS, "MinCPUs", 2},
		{F_MAX_CPUS, "MaxCPUs", 2},
		{F_ID, "IDs Associations JobID", 1},
		{F_WCKEY, "WCKeys NewWCKey", 1},
		{F_NEW_NAME, "NewName", 1},
		{F_FEATURES, "Features", 2},
		{F_RPC, "RPC", 1},
		{F_TYPE, "Types", 1},
		{F_SERVER, "Servers Server", 1},
		{F_SERVER_TYPE, "ServerType", 7},
		{F_COUNT, "Count", 1},
		{F_ALLOWED, "Allowed PercentAllowed", 1},
		{F_LAST_CONSUMED, "LastConsumed", 1},
		{F_ADMIN_COMMENT, "AdminComment", 1},
		{F_SYSTEM_COMMENT, "SystemComment", 1},
		{F_EXTRA, "Extra", 5},
		{F_EXIT_CODE, "DerivedExitCode DerivedEC", 1},
		{F_WITH_ASSOC, "WithAssoc WithAssociations", 5},
		{F_WITH_COORD, "WithCoordinators", 5},
		{F_WITH_CLUSTERS, "WithClusters", 5},
		{F_WITH_FED, "WithFed", 5},
		{F_TREE, "Tree", 4},
		{F_SUB_ACCOUNTS, "WithSubAccounts", 5},
		{F_ONLY_DEFAULTS, "OnlyDefaults", 4},
		{F_NO_PARENT, "WOPInfo", 4},
		{F_OWN_LIMITS, "WOPLimits", 4},
		{F_NO_LIMITS, "WOLimits", 3},
		{F_RAW_QOS, "WithRawQOSLevel", 5},
		{F_WITH_DELETED, "WithDeleted", 5},
		{F_IGNORED, "All_Time All_Clusters", 5}};

typedef unsigned __int128 field_set;
_Static_assert(F_UNKNOWN <= 128, "each field needs a bit");
#define BIT(name) ((field_set)1 << F_##name)
#define LIMITS (BIT(LIMIT) | BIT(RAW_USAGE)) /* These come with the settings of account_settings.def. */
#define OF_ACCOUNT (BIT(DESCRIPTION) | BIT(ORGANIZATION) | BIT(FLAGS))
#define OF_USER (BIT(DEFAULT_ACCOUNT) | BIT(DEFAULT_WCKEY) | BIT(ADMIN))
#define OF_CLUSTER (BIT(CLASSIFICATION) | BIT(FEATURES))
#define OF_RESOURCE (BIT(DESCRIPTION) | BIT(SERVER_TYPE) | BIT(TYPE) | BIT(COUNT) | BIT(FLAGS) | BIT(ALLOWED))
#define PLACE (BIT(USER) | BIT(ACCOUNT) | BIT(PARTITION))
#define AMONG \
	(PLACE | BIT(PARENT) | BIT(QOS) | BIT(DEFAULT_QOS) | BIT(ID) | BIT(SUB_ACCOUNTS) | BIT(ONLY_DEFAULTS))
#define WINDOW (BIT(START) | BIT(END))
#define SWITCHES (~(BIT(WITH_ASSOC) - 1))
#define LAYOUT (SWITCHES & ~(BIT(SUB_ACCOUNTS) | BIT(ONLY_DEFAULTS)))

/* The words that are acted on, beside Name and Cluster. Any other is refused: a condition that was passed
 * over would let a change reach everybody. */
static const struct {
	enum mgr_field own; /* what Name and a bare word stand for */
	field_set chooses;  /* conditions */
	field_set sets;
	field_set adds; /* beside those of set */
} takes[MGR_WCKEY + 1] = {
    [MGR_ACCOUNT] = {F_ACCOUNT, AMONG | OF_ACCOUNT, LIMITS | OF_ACCOUNT | BIT(PARENT), 0},
    [MGR_ASSOC] = {F_ID, AMONG, 0, 0},
    [MGR_CLUSTER] = {F_CLUSTER, OF_CLUSTER | BIT(RPC), LIMITS | OF_CLUSTER, 0},
    [MGR_CONFIGURATION] = {F_NAME, 0, 0, 0},
    [MGR_COORDINATOR] = {F_USER, BIT(ACCOUNT), 0, BIT(ACCOUNT)},
    [MGR_EVENT] = {F_NODE,
		   WINDOW | BIT(STATE) | BIT(REASON) | BIT(USER) | BIT(EVENT) | BIT(FLAGS) | BIT(MIN_CPUS) |
		       BIT(MAX_CPUS),
		   0, 0},
    [MGR_FEDERATION] = {F_NAME, 0, 0, 0},
    [MGR_JOB] = {F_ID, WINDOW | BIT(USER) | BIT(WCKEY),
		 BIT(COMMENT) | BIT(ADMIN_COMMENT) | BIT(SYSTEM_COMMENT) | BIT(EXTRA) | BIT(EXIT_CODE) |
		     BIT(WCKEY),
		 0},
    [MGR_PROBLEM] = {F_NAME, BIT(ACCOUNT) | BIT(USER), 0, 0},
    [MGR_QOS] = {F_QOS, BIT(DESCRIPTION) | BIT(ID) | BIT(PREEMPT_MODE), LIMITS, 0},
    [MGR_RESERVATION] = {F_NAME, WINDOW | BIT(NODE), 0, 0},
    [MGR_RESOURCE] = {F_NAME, OF_RESOURCE | BIT(SERVER) | BIT(ID), OF_RESOURCE | BIT(LAST_CONSUMED),
		      BIT(SERVER)},
    [MGR_RUNAWAY] = {F_NAME, 0, 0, 0},
    [MGR_STATS] = {F_NAME, 0, 0, 0},
    [MGR_TRANSACTION] = {F_ID, WINDOW | BIT(ACTION) | BIT(ACTOR) | BIT(ACCOUNT) | BIT(USER), 0, 0},
    [MGR_TRES] = {F_NAME, BIT(TYPE) | BIT(ID), 0, 0},
    [MGR_USER] = {F_USER, AMONG | OF_USER | BIT(WCKEY), LIMITS | OF_USER | BIT(NEW_NAME), PLACE | BIT(WCKEY)},
    [MGR_WCKEY] = {F_WCKEY, BIT(ONLY_DEFAULTS) | BIT(USER) | BIT(ID), 0, 0},
};

static field_set taken(enum mgr_entity e, enum verb v, bool set)
{
	field_set names = BIT(NAME) | BIT(CLUSTER) | (field_set)1 << takes[e].own;
	field_set sets = takes[e].sets;

	for (const struct mgr_setting *s = mgr_settings; s->name && sets & LIMITS; s++)
		if ((s->owner == MGR_QOS) == (e == MGR_QOS))
			sets |= (field_set)1 << s->field;
	if (set)
		return sets;
	if (v == V_ADD)
		return (names | sets | takes[e].adds) & ~BIT(NEW_NAME);
	return names | takes[e].chooses | (v == V_LIST ? LAYOUT | BIT(FORMAT) : 0);
}

/* The keyword in ALLOWED that the first LEN bytes of KEY name. */
static enum mgr_field field_of(const char *key, size_t len, field_set allowed)
{
	enum mgr_field first = F_UNKNOWN, only = F_UNKNOWN;
	unsigned count = 0;
	bool is_whole_keyword = false;

	for (size_t i = 0; len && i < sizeof keywords / sizeof *keywords; i++) {
		int how = mgr_match(keywords[i].names, key, len);

		if (how == 0 && len > 2) {
			if (allowed >> keywords[i].field & 1)
				return keywords[i].field;
			is_whole_keyword = true;
		}
		if (how == 2 || !(allowed >> keywords[i].field & 1))
			continue;
		only = count++ ? F_UNKNOWN : keywords[i].field;
		if (first == F_UNKNOWN && len >= keywords[i].least)
			first = keywords[i].field;
	}
	if (is_whole_keyword)
		return F_UNKNOWN;
	return first != F_UNKNOWN ? first : only;
}

static struct mgr_word word_among(const char *key, size_t len, const char *value, enum mgr_entity e,
				  field_set allowed)
{
	struct mgr_word w = {.sign = '=', .value = value};

	if (len && (key[len - 1] == '+' || key[len - 1] == '-'))
		w.sign = key[--len];
	w.field = field_of(key, len, allowed & ~SWITCHES);
	if (w.field == F_UNKNOWN && allowed & BIT(LIMIT) &&
	    mgr_limit_find(key, len, e == MGR_QOS, &w.limit, &w.tres))
		w.field = F_LIMIT;
	if (w.field == F_NAME)
		w.field = takes[e].own;
	return w;
}

/* Only lists are added to and taken from. */
static bool has_stray_sign(const struct mgr_word *w)
{
	return w->sign != '=' && w->field != F_QOS && w->field != F_FLAGS && w->field != F_PREEMPT &&
	       w->field != F_FEATURES;
}

struct mgr_word mgr_word_of(const char *key, size_t len, const char *value, enum mgr_entity e)
{
	struct mgr_word w =
	    word_among(key, len, value, e,
		       taken(e, V_ADD, false) & ~(BIT(NAME) | BIT(CLUSTER) | BIT(ACCOUNT) | BIT(USER)));

	if (has_stray_sign(&w))
		w.field = F_UNKNOWN;
	return w;
}

static const char *const admin_names[] = {"None", "Operator", "Administrator"};

int mgr_admin_level(const char *text)
{
	for (int i = 0; i < 3 && *text; i++) {
		if (mgr_match(admin_names[i], text, strlen(text)) < 2)
			return i;
	}
	return *text && mgr_match("SuperUser", text, strlen(text)) < 2 ? 2 : -1;
}

const char *mgr_admin_name(uint32_t level)
{
	return admin_names[level < 3 ? level : 0];
}

/* A word without "=": a switch, or the name of what is meant. */
static struct mgr_word bare(struct mgr *m, const char *word, enum mgr_entity e, field_set allowed)
{
	size_t len = strlen(word);

	for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++)
		if ((allowed & SWITCHES) >> keywords[i].field & 1 && len >= keywords[i].least &&
		    mgr_match(keywords[i].names, word, len) < 2)
			return (struct mgr_word){.field = keywords[i].field, .sign = '=', .value = ""};
	return (struct mgr_word){.field = allowed & BIT(NAME) ? takes[e].own : F_UNKNOWN,
				 .sign = '=',
				 .value = cli_unquote(&m->cli->arena, word)};
}

static int unknown_word(const char *word, enum mgr_entity e, enum verb v, bool set, struct mu_err *err)
{
	const char *odd = mu_text_confusable(word, strlen(word));

	if (odd)
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
				     " Unknown option: %s\n It contains %s", word, odd);
	if (e == MGR_ACCOUNT && set && strncasecmp(word, "name=", 5) == 0)
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
				     " Can't modify the name of an account");
	if (set || v == V_ADD)
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
				     " Unknown option: %s\n Use keyword 'where' to modify condition", word);
	bool settable = e == MGR_ACCOUNT || e == MGR_USER || e == MGR_CLUSTER || e == MGR_QOS ||
			e == MGR_JOB || e == MGR_RESOURCE;

	return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE, " Unknown condition: %s%s", word,
			     settable ? "\n Use keyword 'set' to modify value" : "");
}

static bool is_number_list(const char *text)
{
	return text[strspn(text, "0123456789,")] == 0;
}

int mgr_parse(struct mgr *m, char **words, size_t n, enum mgr_entity e, enum verb v, struct mu_err *err)
{
	bool set = false;

	for (size_t i = 0; i < n; i++) {
		const char *word = mu_text_to_utf8(words[i], strlen(words[i]), &m->cli->arena);
		size_t len = strcspn(word, "=");
		struct mgr_word *w = &m->word[m->words];

		if (m->words + 1 >= MGR_WORDS_MAX)
			return mu_fail(err, MU_ELIMIT, "Too many arguments: the maximum is %d",
				       MGR_WORDS_MAX);
		if (strcasecmp(word, "where") == 0 || strcasecmp(word, "set") == 0) {
			set = v == V_MODIFY &&
			      strcasecmp(word, "set") == 0; /* "add ... set": only a manner of speaking */
			continue;
		}
		*w = word[len] ? word_among(word, len, cli_unquote(&m->cli->arena, word + len + 1), e,
					    taken(e, v, set))
			       : bare(m, word, e, taken(e, v, set));
		w->set = set;
		/* In show associations, a bare word that is no ID names an account. */
		if (e == MGR_ASSOC && w->field == F_ID && !is_number_list(w->value) &&
		    (!word[len] || tolower(*word) == 'n'))
			w->field = F_ACCOUNT;
		if (w->field == F_UNKNOWN || (has_stray_sign(w) && !set && v != V_ADD))
			return unknown_word(word, e, v, set, err);
		if (has_stray_sign(w)) { /* Slurm ignores the sign too. */
			cli_warning(m->cli, "%.*s= acts as =, because this setting is not a list", (int)len,
				    word);
			w->sign = '=';
		}
		if (w->field == F_ADMIN && mgr_admin_level(w->value) < 0)
			return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
					     " AdminLevel must be None, Operator or Administrator, not '%s'",
					     w->value);
		if (w->field == F_WITH_DELETED && v != V_LIST)
			w->field = F_IGNORED;
		m->words++;
	}
	return 0;
}

/* ---- names ---- */

char *mgr_spelling(struct mgr *m, enum mgr_entity e, const char *name)
{
	const char *stored = mgr_stored_name(m, e, name);
	char *lower = mgr_lower(m, name);

	if (stored && strcmp(stored, name) == 0)
		return (char *)stored;
	if (e == MGR_USER) { /* Jobs are matched by login name, which may have capitals. */
		const char *login = cli_login_name(&m->cli->arena, name);

		if (!login && !stored && strcmp(lower, name) != 0)
			login = cli_login_name(&m->cli->arena, lower);
		if (login)
			return (char *)login;
	}
	return stored ? (char *)stored : lower;
}

static enum mgr_entity named_by(const struct mgr_word *w, enum mgr_entity e)
{
	switch (w->field) {
	case F_ACCOUNT:
	case F_PARENT:
	case F_DEFAULT_ACCOUNT:
		return MGR_ACCOUNT;
	case F_USER:
	case F_NEW_NAME:
		return MGR_USER;
	case F_QOS:
	case F_DEFAULT_QOS:
	case F_PREEMPT:
		return MGR_QOS;
	case F_CLUSTER:
		return MGR_CLUSTER;
	case F_WCKEY:
	case F_DEFAULT_WCKEY:
		return e == MGR_JOB ? 0 : MGR_WCKEY;
	default:
		return 0;
	}
}

/* Spelled names are compared exactly: released versions allowed two that differ only in case. */
static bool is_spelled(const struct mgr_word *w)
{
	return named_by(w, MGR_JOB) != 0;
}

static int by_text_in_any_case(const void *a, const void *b)
{
	return strcasecmp(*(char *const *)a, *(char *const *)b);
}

/* A condition is tested on every record, so a long one must not be read from its start each time. */
static void sort_condition(struct mgr *m, struct mgr_word *w)
{
	enum { SHORT_BYTES_MAX = 256 };

	w->sorted = NULL;
	w->sorted_count = 0;
	if (w->set || strlen(w->value) <= SHORT_BYTES_MAX)
		return;
	char *rest = mu_arena_strdup(&m->cli->arena, w->value);

	for (char *name; rest && *rest && (name = strsep(&rest, ","));)
		MGR_PUSH(m, w->sorted, w->sorted_count, name);
	if (w->sorted)
		qsort(w->sorted, w->sorted_count, sizeof *w->sorted,
		      is_spelled(w) ? mu_compare_texts : by_text_in_any_case);
}

/* Slurm stores the partition of an association in lower case, and matches it in any. */
static const char *spell_partitions(struct mgr *m, const char *list)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	size_t count;
	char **name = cli_split(&m->cli->arena, list, &count);
	const Mu__Config *config = count ? mgr_config(m) : NULL;

	if (!config)
		return list;
	for (size_t i = 0; i < count; i++) {
		const char *found = name[i];

		for (size_t k = 0; k < config->n_partition; k++) {
			if (strcasecmp(config->partition[k]->name, name[i]) != 0)
				continue;
			found = config->partition[k]->name;
			if (strcmp(found, name[i]) == 0)
				break;
		}
		mu_buf_printf(&text, "%s%s", i ? "," : "", found);
	}
	if (strcasecmp((char *)text.data, list) != 0) /* It has an empty name, or quotes. */
		return list;
	return mu_arena_strdup(&m->cli->arena, (char *)text.data);
}

void mgr_spell_names(struct mgr *m, enum mgr_entity e)
{
	for (struct mgr_word *w = m->word; w < m->word + m->words; w++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
		enum mgr_entity kind = named_by(w, e);
		size_t count = 0;
		char **name = kind ? cli_split(&m->cli->arena, w->value, &count) : NULL;

		for (size_t i = 0; i < count; i++) {
			int sign = kind == MGR_QOS && (name[i][0] == '+' || name[i][0] == '-');

			mu_buf_printf(&text, "%s%.*s%s", i ? "," : "", sign, name[i],
				      mgr_spelling(m, kind, cli_unquote(&m->cli->arena, name[i] + sign)));
		}
		if (text.len)
			w->value = mu_arena_strdup(&m->cli->arena, (char *)text.data);
		if (w->field == F_PARTITION)
			w->value = spell_partitions(m, w->value);
		if (w->field == F_ACTOR)
			w->value = cli_with_login_names(&m->cli->arena, w->value);
		sort_condition(m, w);
	}
}

/* ---- looking up ---- */

const struct mgr_word *mgr_find(const struct mgr *m, enum mgr_field field, bool set)
{
	for (size_t i = m->words; i-- > 0;) {
		if (m->word[i].field == field && m->word[i].set == set)
			return &m->word[i];
	}
	return NULL;
}

const char *mgr_value(const struct mgr *m, enum mgr_field field, bool set)
{
	const struct mgr_word *w = mgr_find(m, field, set);

	return w ? w->value : NULL;
}

bool mgr_has(const struct mgr *m, enum mgr_field field)
{
	return mgr_find(m, field, false) != NULL;
}

static bool word_lists(const struct mgr_word *w, const char *name)
{
	int (*compare)(const char *, const char *, size_t) = is_spelled(w) ? strncmp : strncasecmp;
	size_t len = strlen(name);

	if (w->sorted)
		return bsearch(&name, w->sorted, w->sorted_count, sizeof *w->sorted,
			       is_spelled(w) ? mu_compare_texts : by_text_in_any_case) != NULL;
	for (const char *p = w->value; *p;) {
		size_t k = strcspn(p, ",");

		if (k == len && compare(p, name, k) == 0)
			return true;
		p += k + (p[k] == ',');
	}
	return !len && !*w->value;
}

bool mgr_listed(const struct mgr *m, enum mgr_field field, const char *name)
{
	bool any = false;

	for (const struct mgr_word *w = m->word; w < m->word + m->words; w++) {
		if (w->field != field || w->set)
			continue;
		any = true;
		if (word_lists(w, name ? name : ""))
			return true;
	}
	return !any;
}

bool mgr_contains(char *const *list, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(list[i], name) == 0)
			return true;
	return false;
}

char **mgr_names(struct mgr *m, enum mgr_field field, size_t *ret_count)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	char **all = NULL;
	size_t total = 0;

	for (const struct mgr_word *w = m->word; w < m->word + m->words; w++) {
		size_t count = 0;
		char **name =
		    w->field == field && !w->set ? cli_split(&m->cli->arena, w->value, &count) : NULL;

		for (size_t i = 0; i < count; i++)
			if (!mu_map_put_str(&seen, name[i], name[i]))
				MGR_PUSH(m, all, total, name[i]);
	}
	*ret_count = total;
	return all;
}

int mgr_time(const struct mgr *m, enum mgr_field field, int64_t *ret_usec, struct mu_err *err)
{
	const char *when = mgr_value(m, field, false);

	if (when && mu_date_parse(when, cli_now_usec(), 0, &cli_zone, ret_usec, NULL))
		return mu_fail(err, MU_EINVAL, "Invalid time specification: %s", when);
	return 0;
}
