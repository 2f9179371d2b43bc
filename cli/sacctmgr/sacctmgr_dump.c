/* cli/sacctmgr/sacctmgr_dump.c: a cluster's accounts as a text that can be edited and loaded again. Lines are
 * KIND - 'name' and then :Field='value' or :Field=number, as sacctmgr has always written them; QOS come first. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/read_text.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/limits.h"
#include "cli/sacctmgr/routing.h"
#include "cli/sacctmgr/sacctmgr.h"
#include "cli/sacctmgr/setting_table.h"
#include "cli/sacctmgr/settings.h"
#include "proto/base/text_file.h"

/* ---- dump ---- */

static void limits_out(struct mu_buf *out, const Mu__Limits *l)
{
	static const struct {
		enum mgr_limit limit;
		const char *name;
	} order[] = {{LIMIT_GRP_TRES_MINS, "GrpTRESMins"},
		     {LIMIT_GRP_TRES_RUN_MINS, "GrpTRESRunMins"},
		     {LIMIT_GRP_TRES, "GrpTRES"},
		     {LIMIT_GRP_JOBS, "GrpJobs"},
		     {LIMIT_GRP_ACCRUE, "GrpJobsAccrue"},
		     {LIMIT_GRP_SUBMIT, "GrpSubmitJobs"},
		     {LIMIT_GRP_WALL, "GrpWall"},
		     {LIMIT_MAX_TRES_MINS_JOB, "MaxTRESMinsPerJob"},
		     {LIMIT_MAX_TRES_JOB, "MaxTRESPerJob"},
		     {LIMIT_MAX_TRES_NODE, "MaxTRESPerNode"},
		     {LIMIT_MAX_JOBS, "MaxJobs"},
		     {LIMIT_MAX_ACCRUE, "MaxJobsAccrue"},
		     {LIMIT_MAX_SUBMIT, "MaxSubmitJobs"},
		     {LIMIT_MAX_WALL, "MaxWallDurationPerJob"},
		     {LIMIT_MIN_PRIORITY, "MinPrioThresh"},
		     {LIMIT_MAX_TRES_USER, "MaxTRESPerUser"},
		     {LIMIT_MAX_JOBS_USER, "MaxJobsPerUser"},
		     {LIMIT_MAX_SUBMIT_USER, "MaxSubmitJobsPerUser"},
		     {LIMIT_MAX_ACCRUE_USER, "MaxJobsAccruePerUser"},
		     {LIMIT_MAX_TRES_RUN_MINS_USER, "MaxTRESRunMinsPerUser"},
		     {LIMIT_MAX_TRES_ACCOUNT, "MaxTRESPerAccount"},
		     {LIMIT_MAX_JOBS_ACCOUNT, "MaxJobsPerAccount"},
		     {LIMIT_MAX_SUBMIT_ACCOUNT, "MaxSubmitJobsPerAccount"},
		     {LIMIT_MAX_ACCRUE_ACCOUNT, "MaxJobsAccruePerAccount"},
		     {LIMIT_MAX_TRES_RUN_MINS_ACCOUNT, "MaxTRESRunMinsPerAccount"},
		     {LIMIT_MIN_TRES_JOB, "MinTRESPerJob"},
		     {LIMIT_QUOTA_TRES, "QuotaTRES"},
		     {LIMIT_BORROW_TRES, "BorrowTRES"},
		     {LIMIT_LEND_TRES, "LendTRES"}};

	_Static_assert(sizeof order / sizeof *order == MGR_LIMITS, "a dump has every limit");
	for (size_t i = 0; i < MGR_LIMITS; i++) {
		if (!mgr_limit_is_set(l, order[i].limit))
			continue;
		mu_buf_printf(out, ":%s=", order[i].name);
		mgr_limit_file_text(l, order[i].limit, out);
	}
}

static void list_out(struct mu_buf *out, const char *name, char *const *list, size_t n)
{
	if (!n)
		return;
	mu_buf_printf(out, ":%s='", name);
	mgr_join(list, n, out);
	mu_buf_str(out, "'");
}

/* In the quotes that TEXT does not have itself; the format has no escape. Nothing for NULL. */
static void text_out(struct mu_buf *out, const char *name, const char *text)
{
	char quote = text && strchr(text, '\'') ? '"' : '\'';

	if (!text)
		return;
	mu_buf_printf(out, ":%s=%c", name, quote);
	for (; *text; text++)
		if (*text == '\n')
			mu_buf_str(out, " ");
		else
			mu_buf_printf(out, "%c", *text == quote ? '\'' : *text);
	mu_buf_printf(out, "%c", quote);
}

static void setting_out(struct mu_buf *out, const struct mgr_setting *s, const ProtobufCMessage *row)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mgr_setting_text(s, row, MGR_IN_DUMP, &text);
	if (text.len && s->kind >= SETTING_COUNT && s->kind <= SETTING_SECONDS)
		mu_buf_printf(out, ":%s=%s", s->name, (char *)text.data);
	else
		text_out(out, s->name, text.len ? (char *)text.data : mgr_setting_value(s, row).text);
}

static void settings_out(struct mu_buf *out, enum mgr_entity owner, const ProtobufCMessage *row, const Mu__Limits *limits)
{
	for (unsigned place = 1; place < MGR_PLACES; place++) {
		if (place == MGR_PLACE_OF_LIMITS)
			limits_out(out, limits);
		for (const struct mgr_setting *s = mgr_settings; s->name; s++)
			if (s->owner == owner && s->dump_place == place)
				setting_out(out, s, row);
	}
}

static void qos_out(struct mu_buf *out, const Mu__QosRow *q)
{
	mu_buf_printf(out, "QOS - '%s'", q->name);
	settings_out(out, MGR_QOS, &q->base, q->limits);
}

static void user_out(struct mu_buf *out, struct mgr *m, const struct mgr_assoc *a)
{
	const char *name = a->row->user;
	const Mu__UserRow *u = mgr_user(m, name);
	const Mu__MemberRecord *member = mgr_member(m, a->cluster, name);
	char **accounts = NULL, **wckeys = NULL;
	size_t account_count = 0, wckey_count = 0;

	for (size_t i = 0; i < m->accounts; i++)
		if (mgr_contains(m->account[i]->coordinator, m->account[i]->n_coordinator, name))
			MGR_PUSH(m, accounts, account_count, m->account[i]->name);
	for (size_t i = 0; i < member->n_wckey; i++)
		MGR_PUSH(m, wckeys, wckey_count, member->wckey[i]->name);
	mu_buf_printf(out, strchr(name, '\'') ? "User - \"%s\"" : "User - '%s'", name);
	text_out(out, "Partition", a->row->partition);
	text_out(out, "DefaultAccount", mgr_default_account(m, a->cluster, name));
	text_out(out, "DefaultWCKey", member->default_wckey);
	text_out(out, "AdminLevel", u && u->admin ? mgr_admin_name(u->admin) : NULL);
	list_out(out, "Coordinator", accounts, account_count);
	list_out(out, "WCKeys", wckeys, wckey_count);
}

/* A's line, without its end. */
static void line_out(struct mu_buf *out, struct mgr *m, const struct mgr_assoc *a)
{
	const Mu__AccountRow *account = mgr_account(m, a->row->account);

	if (a->row->user) {
		user_out(out, m, a);
	} else if (strcmp(a->row->account, "root") == 0) {
		mu_buf_printf(out, "Cluster - '%s'", a->cluster->name);
		text_out(out, "Classification", a->cluster->record->classification);
	} else {
		mu_buf_printf(out, "Account - '%s'", a->row->account);
		text_out(out, "Description", account ? account->description : NULL);
		text_out(out, "Organization", account ? account->organization : NULL);
		text_out(out, "Flags", account && account->users_are_coords ? "UsersAreCoords" : NULL);
	}
	settings_out(out, MGR_ASSOC, &a->row->base, a->row->limits);
}

static void cluster_out(struct mu_buf *out, struct mgr *m, const struct mgr_cluster *c)
{
	for (size_t i = 0; i < m->qoses; i++) {
		qos_out(out, m->qos[i]);
		mu_buf_str(out, "\n");
	}
	for (size_t i = 0; i < m->assocs; i++) {
		const struct mgr_assoc *a = m->assoc[i];

		if (a->cluster != c)
			continue;
		if (!a->parent) {
			line_out(out, m, a);
			mu_buf_str(out, "\n");
		}
		for (size_t k = i + 1; k < m->assocs && m->assoc[k]->depth > a->depth; k++) {
			if (k == i + 1)
				mu_buf_printf(out, "Parent - '%s'\n", a->row->account);
			if (m->assoc[k]->parent == a) {
				line_out(out, m, m->assoc[k]);
				mu_buf_str(out, "\n");
			}
		}
	}
}

int mgr_dump(struct mgr *m, char **words, size_t n)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_err err = {0};
	const char *file = NULL, *name = NULL;

	if (mgr_load(m, &err))
		return mgr_fail(m, &err);
	if (!mgr_caller_is_operator(m))
		return mgr_refuse(m->cli, " Only an operator can dump the accounts; use sacctmgr show.");
	for (size_t i = 0; i < n; i++) {
		size_t len = strcspn(words[i], "=");

		if (words[i][len] && strncasecmp(words[i], "file", len) == 0)
			file = words[i] + len + 1;
		else if (!words[i][len] || strncasecmp(words[i], "cluster", len) == 0)
			name = mgr_lower(m, words[i][len] ? words[i] + len + 1 : words[i]);
		else
			return mgr_refuse(m->cli, " Unknown option: %s", words[i]);
	}
	if (name && mgr_enter_peer(m, name, &err))
		return mgr_fail(m, &err);
	const struct mgr_cluster *c = name ? mgr_cluster(m, name) : m->local;

	if (!c)
		return mgr_refuse(m->cli, " Cluster %s doesn't exist.", name);
	file = file ? file : mu_arena_printf(&m->cli->arena, "./%s.cfg", c->name);
	mu_buf_printf(&text,
		      "# Accounts of %s. \"sacctmgr load file=FILE\" adds missing entities and updates those that differ.\n"
		      "# Each line has a type, a quoted name, then :Field=value. Lines after a Parent line belong to that account.\n",
		      c->name);
	cluster_out(&text, m, c);
	int rc = cli_write_file(m->cli, file, &text);

	if (rc) {
		cli_error(m->cli, "Cannot write file %s: %s", file, strerror(-rc));
		return 1;
	}
	return 0;
}

/* ---- load ---- */

struct loading {
	struct mgr *m;
	const char *file;
	const char *renamed; /* Cluster=: the file is meant for that one, whichever it names */
	bool clean;
	struct mu_buf *undefined_qos; /* if set, a QOS that a line only refers to is created and listed here */
	struct mgr_cluster *cluster;
	struct mgr_assoc *parent;
	size_t records;
	struct mu_map named;	    /* the associations that the file has */
	struct mu_map defaults;	    /* by user: the default account, which a later line may create */
	Mu__AccountsChange **later; /* other changes that may name what a later line makes */
	size_t later_count;
};

static void postpone_last(struct loading *l)
{
	MGR_PUSH(l->m, l->later, l->later_count, l->m->change[l->m->changes - 1]);
	l->m->changes--;
}

/* A colon ends a value, but not within a time (1:00:00) or before the type of a device (gres/gpu:a100=2). */
static char *bare_end(char *value)
{
	bool device = false;

	for (;; value++) {
		device = strncmp(value, "gres/", 5) == 0 || (device && *value != '=');
		if (!*value || (*value == ':' && !device && (value[1] < '0' || value[1] > '9')))
			return value;
	}
}

/* Cuts the value at *CURSOR out of its line, and moves on. NULL: its quote does not end. */
static char *next_value(char **cursor)
{
	char *value = *cursor, *end = bare_end(value);

	if (*value == '\'' || *value == '"') {
		char quote = *value++;

		for (end = strchr(value, quote); end && end[1] && end[1] != ':';)
			end = strchr(end + 1, quote);
		if (!end)
			return NULL;
		*end++ = 0;
	}
	*cursor = end + (*end == ':');
	*end = 0;
	return value;
}

/* Removes a comment and the spaces at both ends. Within a quoted value, # is text. */
static char *trim(char *line)
{
	char quote = 0, *end = line;

	for (; *end && (quote || *end != '#'); end++) {
		if (!quote && (*end == '\'' || *end == '"') && end > line && strchr("= ", end[-1]))
			quote = *end;
		else if (*end == quote && strchr(":#", end[1 + strspn(end + 1, " \t")]))
			quote = 0;
	}
	while (end > line && strchr(" \t", end[-1]))
		end--;
	*end = 0;
	return line + strspn(line, " \t");
}

/* The fields of a line become the words of a command, and so mean the same. Coordinator= becomes Account=. */
static int read_fields(struct loading *l, enum mgr_entity e, char *rest, struct mu_err *err)
{
	struct mgr *m = l->m;

	for (m->words = 0; *rest;) {
		const char *key = rest += strspn(rest, " \t");
		size_t len = strcspn(key, "=:");

		if (key[len] != '=' || m->words == MGR_WORDS_MAX)
			return mu_fail(err, MU_ESYNTAX, "expected TYPE - 'name':Field=value");
		rest[len] = 0;
		rest += len + 1;
		struct mgr_word w = mgr_word_of(key, len, next_value(&rest), e);

		if (!w.value)
			return mu_fail(err, MU_ESYNTAX, "missing closing quote");
		if (e == MGR_USER && len > 2 && mgr_match("Coordinators", key, len) < 2)
			w.field = F_ACCOUNT;
		if (w.field == F_UNKNOWN || (w.field == F_ADMIN && mgr_admin_level(w.value) < 0))
			return mu_fail(err, MU_ESYNTAX, "unknown field '%s=%s'", key, w.value);
		/* Slurm's dump has seconds here, although its load reads minutes. An import keeps the site's value. */
		if (l->undefined_qos && w.field == F_EXEMPT && *w.value && !w.value[strspn(w.value, "0123456789")])
			w.value = mu_arena_printf(&m->cli->arena, "0:%s", w.value);
		m->word[m->words++] = w;
	}
	mgr_spell_names(m, e);
	return 0;
}

static void reset_assoc(struct mgr *m, Mu__AssocPut *p, const struct mgr_assoc *old)
{
	p->has_shares = p->has_priority = p->shares = 1;
	p->has_set_qos = p->set_qos = old->parent != NULL;
	p->default_qos = p->comment = (char *)"";
	p->limits = mgr_limits_cleared(m, old->row->limits);
}

static int load_assoc(struct loading *l, const char *account, const char *user, struct mu_err *err)
{
	struct mgr *m = l->m;
	Mu__AssocPut *p = mgr_new_assoc_put(m, account, user, mgr_value(m, F_PARTITION, false));
	struct mgr_assoc *old = mgr_assoc(m, l->cluster, account, user, p->partition);

	if (old && l->clean)
		reset_assoc(m, p, old);
	if (!user && strcmp(account, "root") != 0 && (!old || old->parent != l->parent))
		p->parent = l->parent->row->account;
	if (p->parent && old && mgr_below(l->parent, old))
		return mu_fail(err, MU_EINVAL, "account %s cannot move below %s, which lies below it", account, p->parent);
	int rc = mgr_assoc_settings(m, p, l->clean || l->undefined_qos ? NULL : old, false, err);

	if (!rc)
		mu_map_put_u64(&l->named, (uintptr_t)mgr_put_assoc(m, l->cluster, p), l);
	return rc;
}

static int load_qos(struct loading *l, char *name, struct mu_err *err)
{
	Mu__QosPut *p = mgr_put_qos(l->m, name);

	postpone_last(l);
	return mgr_qos_settings(l->m, p, false, err);
}

static int load_account(struct loading *l, char *name, struct mu_err *err)
{
	Mu__AccountPut *p = mgr_put_account(l->m, name);
	int rc = mgr_account_settings(l->m, p, false, true, err);

	if (p->create && !p->organization && l->parent->parent)
		p->organization = l->parent->row->account;
	return rc ? rc : load_assoc(l, name, NULL, err);
}

static void load_wckeys(struct loading *l, const char *user)
{
	struct mgr *m = l->m;
	char *preferred = (char *)mgr_value(m, F_DEFAULT_WCKEY, false);
	size_t count;
	char **name = mgr_names(m, F_WCKEY, &count);

	if (preferred && *preferred && !mgr_contains(name, count, preferred))
		MGR_PUSH(m, name, count, preferred);
	if (!count)
		return;
	Mu__MemberPut *p = mgr_put_member(m, l->cluster, user);

	p->wckey_add = name;
	p->n_wckey_add = count;
	p->default_wckey = preferred ? preferred : mgr_member(m, l->cluster, user)->default_wckey ? NULL : name[0];
}

static int load_user(struct loading *l, char *name, struct mu_err *err)
{
	struct mgr *m = l->m;
	const char *admin = mgr_value(m, F_ADMIN, false), *account = mgr_value(m, F_DEFAULT_ACCOUNT, false);
	size_t count;
	char **coordinated = mgr_names(m, F_ACCOUNT, &count);

	if (!mgr_user(m, name))
		mgr_put_user(m, name);
	if (admin && mgr_user(m, name)->admin != (uint32_t)mgr_admin_level(admin)) {
		Mu__UserPut *p = mgr_put_user(m, name);

		p->has_admin = 1;
		p->admin = mgr_user(m, name)->admin = (uint32_t)mgr_admin_level(admin);
	}
	/* Where no line says which, the first account is the default. */
	if (account || (!mgr_default_account(m, l->cluster, name) && !mu_map_get_str(&l->defaults, name)))
		mu_map_put_str(&l->defaults, name, (void *)(account ? account : l->parent->row->account));
	for (size_t i = 0; i < count; i++) {
		Mu__AccountPut *p = MGR_NEW(m, Mu__AccountPut, MU__ACCOUNT_PUT__INIT);

		p->name = coordinated[i];
		MGR_PUSH(m, p->coordinator_add, p->n_coordinator_add, name);
		mgr_put(m, MU__ACCOUNTS_CHANGE__KIND_ACCOUNT)->account = p;
		postpone_last(l);
	}
	load_wckeys(l, name);
	return load_assoc(l, l->parent->row->account, name, err);
}

static int load_cluster(struct loading *l, char *name, struct mu_err *err)
{
	int rc = mgr_cluster_settings(l->m, l->cluster, false, err);

	return rc ? rc : load_assoc(l, "root", NULL, err);
}

static int finish_cluster(struct loading *l, struct mu_err *err)
{
	struct mgr *m = l->m;

	for (size_t i = 0; i < m->users; i++) {
		const char *user = m->user[i]->name, *account = mu_map_get_str(&l->defaults, user);
		const char *old = account ? mgr_default_account(m, l->cluster, user) : NULL;

		if (account && !mgr_account(m, account))
			return mu_fail(err, MU_EACCOUNT, "the DefaultAccount of user %s, %s, does not exist", user, account);
		if (account && !(old && strcmp(old, account) == 0))
			mgr_set_default_account(m, l->cluster, user, account);
	}
	mu_map_clear(&l->defaults);
	for (size_t i = m->assocs; l->clean && l->named.count && i-- > 0;) {
		struct mgr_assoc *a = m->assoc[i];
		bool is_root = strcmp(a->row->account, "root") == 0 && (!a->row->user || strcmp(a->row->user, "root") == 0);

		if (a->cluster == l->cluster && !is_root && !mu_map_get_u64(&l->named, (uintptr_t)a))
			mgr_remove_assoc(m, a);
	}
	mu_map_clear(&l->named);
	return 0;
}

static int enter_cluster(struct loading *l, const char *name, struct mu_err *err)
{
	struct mgr *m = l->m;
	int rc = finish_cluster(l, err);

	name = l->renamed ? l->renamed : name;
	l->cluster = mgr_cluster(m, name) ? mgr_cluster(m, name) : mgr_put_cluster(m, name);
	l->parent = mgr_assoc(m, l->cluster, "root", NULL, NULL);
	return rc || l->parent ? rc : mu_fail(err, MU_EPERM, "only an administrator can load accounts");
}

/* Whether LINE is what a dump would write for the record now. Such a line needs no change. */
static bool is_current(struct loading *l, enum mgr_entity e, const char *name, const char *line)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf now = {0};
	struct mgr *m = l->m;
	const char *account = e == MGR_CLUSTER ? "root" : e == MGR_USER ? l->parent->row->account : name;
	const struct mgr_assoc *a = mgr_assoc(m, l->cluster, account, e == MGR_USER ? name : NULL, mgr_value(m, F_PARTITION, false));

	if (e == MGR_QOS)
		qos_out(&now, mgr_qos(m, name));
	else if (a && a->row->id && (e != MGR_ACCOUNT || a->parent == l->parent))
		line_out(&now, m, a);
	if (!now.len || strcmp((char *)now.data, line) != 0)
		return false;
	if (e != MGR_QOS)
		mu_map_put_u64(&l->named, (uintptr_t)a, l);
	return true;
}

/* Splits LINE into its kind, which stays at its start, its name and the rest. */
static int split_line(char *line, char **ret_name, char **ret_rest, struct mu_err *err)
{
	char *dash = line + strcspn(line, " \t"), *rest = dash + strspn(dash, " \t");

	if (*rest++ != '-')
		return mu_fail(err, MU_ESYNTAX, "expected TYPE - 'name':Field=value");
	*dash = 0;
	*ret_rest = rest + strspn(rest, " \t");
	*ret_name = next_value(ret_rest);
	return *ret_name && **ret_name ? 0 : mu_fail(err, MU_ESYNTAX, "expected TYPE - 'name':Field=value");
}

static void create_named_qos(struct loading *l)
{
	struct mgr *m = l->m;

	for (const struct mgr_word *w = m->word; w < m->word + m->words; w++) {
		size_t count = 0;
		bool names_qos = w->field == F_QOS || w->field == F_DEFAULT_QOS || w->field == F_PREEMPT;
		char **name = names_qos && strcmp(w->value, "-1") != 0 ? cli_split(&m->cli->arena, w->value, &count) : NULL;

		for (size_t i = 0; i < count; i++) {
			const char *plain = name[i] + (name[i][0] == '+' || name[i][0] == '-');

			if (*plain && !mgr_qos(m, plain))
				mu_buf_printf(l->undefined_qos, "%s%s", l->undefined_qos->len ? "," : "", mgr_put_qos(m, plain)->name);
		}
	}
}

/* The first pass creates the QOS, so that any line may name any of them. */
static int load_line(struct loading *l, const char *text, bool first_pass, struct mu_err *err)
{
	static const struct {
		const char *word;
		enum mgr_entity e;
		int (*load)(struct loading *l, char *name, struct mu_err *err);
	} kinds[] = {{"QOS", MGR_QOS, load_qos},
		     {"Cluster", MGR_CLUSTER, load_cluster},
		     {"Machine", MGR_CLUSTER, load_cluster},
		     {"Account", MGR_ACCOUNT, load_account},
		     {"Project", MGR_ACCOUNT, load_account},
		     {"User", MGR_USER, load_user},
		     {"Parent", MGR_ACCOUNT, NULL}};
	struct mgr *m = l->m;
	char *line = mu_arena_strdup(&m->cli->arena, text), *name = NULL, *rest = NULL;
	size_t i = 0;
	int rc = split_line(line, &name, &rest, err);

	while (i < sizeof kinds / sizeof *kinds && strcasecmp(line, kinds[i].word) != 0)
		i++;
	if (rc || i == sizeof kinds / sizeof *kinds)
		return rc ? rc : mu_fail(err, MU_ESYNTAX, "Misformatted line: it must begin with QOS, Cluster, Parent, Account or User");
	name = mgr_spelling(m, kinds[i].e, name);
	if (first_pass && kinds[i].e == MGR_QOS && !mgr_qos(m, name))
		mgr_put_qos(m, name);
	if (first_pass)
		return 0;
	l->records++;
	if (!kinds[i].load) {
		l->parent = mgr_assoc(m, l->cluster, name, NULL, NULL);
		return l->parent ? 0 : mu_fail(err, MU_EACCOUNT, "parent account %s must be defined before this line", name);
	}
	rc = kinds[i].e == MGR_CLUSTER ? enter_cluster(l, name, err) : 0;
	rc = rc ? rc : read_fields(l, kinds[i].e, rest, err);
	if (!rc && l->undefined_qos)
		create_named_qos(l);
	return rc || is_current(l, kinds[i].e, name, text) ? rc : kinds[i].load(l, name, err);
}

static int load_lines(struct loading *l, const char *text, bool first_pass, struct mu_err *err)
{
	char *rest = mu_arena_strdup(&l->m->cli->arena, text);

	for (unsigned number = 1; rest; number++) {
		struct mu_err why = {0};
		const char *line = trim(strsep(&rest, "\n"));

		l->m->origin = mu_arena_printf(&l->m->cli->arena, "%s:%u", l->file, number);
		int rc = *line ? load_line(l, line, first_pass, &why) : 0;
		l->m->origin = NULL;
		const char *odd = rc ? mu_text_confusable(line, strlen(line)) : NULL;

		if (rc)
			return mu_fail(err, rc, "%s:%u: %s%s%s", l->file, number, why.text + (why.cause == MU_CAUSE_SACCTMGR_USAGE),
				       odd ? "; the line contains " : "", odd ? odd : "");
	}
	return 0;
}

/* A file is applied as a whole, so it goes to the controllers of one cluster. */
static int route_file(struct loading *l, const char *text, struct mu_err *err)
{
	struct mgr *m = l->m;
	char *rest = l->renamed ? NULL : mu_arena_strdup(&m->cli->arena, text);
	const char *first = l->renamed;

	while (rest) {
		char *line = trim(strsep(&rest, "\n")), *name = NULL, *fields = NULL;

		if (split_line(line, &name, &fields, NULL) || strcasecmp(line, "Cluster") != 0)
			continue;
		name = mgr_lower(m, name);
		if (!first)
			first = name;
		else if (strcmp(name, first) != 0 && (mgr_is_peer(m, first) || mgr_is_peer(m, name)))
			return mu_fail(err, MU_EINVAL, "%s has the clusters %s and %s; load each from a file of its own",
				       l->file, first, name);
	}
	return first ? mgr_enter_peer(m, first, err) : 0;
}

static int load_file(struct loading *l, struct mu_err *err)
{
	struct mgr *m = l->m;
	char *text = NULL;
	int rc = cli_read_text(l->file, 64 << 20, &m->cli->arena, &text, err);

	rc = rc ? rc : route_file(l, text, err);
	l->cluster = m->local;
	rc = rc ? rc : enter_cluster(l, m->local->name, err);
	rc = rc ? rc : load_lines(l, text, true, err);
	rc = rc ? rc : load_lines(l, text, false, err);
	rc = rc ? rc : finish_cluster(l, err);
	if (!rc && !l->records)
		rc = mu_fail(err, MU_ESYNTAX, "%s has no records; a dump starts with a line such as Cluster - '%s'", l->file,
			     m->local->name);
	for (size_t i = 0; i < l->later_count; i++)
		MGR_PUSH(m, m->change, m->changes, l->later[i]);
	mu_map_clear(&l->named);
	mu_map_clear(&l->defaults);
	return rc;
}

int mgr_read_import(struct mgr *m, const char *dump, const char *qos_file, const char *qos_lines,
		    struct mu_buf *undefined, struct mu_err *err)
{
	struct loading l = {.m = m, .file = qos_file, .renamed = m->local->name, .cluster = m->local, .undefined_qos = undefined};
	int rc = enter_cluster(&l, m->local->name, err);

	if (!rc && qos_lines)
		rc = load_lines(&l, qos_lines, true, err);
	if (!rc && qos_lines)
		rc = load_lines(&l, qos_lines, false, err);
	for (size_t i = 0; i < l.later_count; i++)
		MGR_PUSH(m, m->change, m->changes, l.later[i]);
	l = (struct loading){.m = m, .file = dump, .renamed = m->local->name, .undefined_qos = undefined};
	return rc || !dump ? rc : load_file(&l, err);
}

int mgr_read(struct mgr *m, char **words, size_t n)
{
	struct loading l = {.m = m};
	struct mu_err err = {0};

	for (size_t i = 0; i < n; i++) {
		size_t k = strcspn(words[i], "=");

		if (strcasecmp(words[i], "clean") == 0)
			l.clean = true;
		else if (strncasecmp(words[i], "clean=", 6) == 0)
			return mgr_refuse(m->cli, " %s is not supported; use clean, and delete the other records", words[i]);
		else if (!words[i][k] || strncasecmp(words[i], "file", k) == 0)
			l.file = words[i][k] ? words[i] + k + 1 : words[i];
		else if (strncasecmp(words[i], "cluster", k) == 0)
			l.renamed = mgr_lower(m, words[i] + k + 1);
		else
			return mgr_refuse(m->cli, " Unknown option: %s", words[i]);
	}
	if (!l.file)
		return mgr_refuse(m->cli, " No filename given, specify one with file=''");
	if (mgr_load(m, &err) || load_file(&l, &err))
		return mgr_fail(m, &err);
	if (!m->changes) {
		mgr_nothing(m, "Nothing new added.");
		return 0;
	}
	mu_buf_reset(&m->report);
	mgr_say(m, "For cluster %s: %zu changes\n", l.cluster->name, m->changes);
	if (!l.cluster->local && !l.renamed)
		mgr_say(m, " This cluster is %s. To apply the file to it, add Cluster=%s.\n", m->local->name, m->local->name);
	return mgr_commit(m, "the file's records");
}
