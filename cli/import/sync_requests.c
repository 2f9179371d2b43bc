/* See sync_requests.h. */
#include "cli/import/sync_requests.h"

#include <string.h>

#include "cli/import/sync_commands.h"
#include "cli/move/marks.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/settings.h"

struct sender {
	struct mgr *mgr;
	struct sync_step *steps;
	size_t *first_change; /* of each step, and of the one after the last */
	struct mu_arena *arena;
};

/* ---- the changes of a step ---- */

/* Makes the settings that STEP changes the words of a command for ENTITY. */
static int read_words(struct mgr *m, const struct sync_step *step, enum mgr_entity entity, struct mu_err *err)
{
	struct mu_arena *arena = &m->cli->arena;
	struct sync_settings before = {0}, after = step->after->settings;

	if (step->before)
		before = step->before->settings;
	m->words = 0;
	for (const char **key = sync_differences(before, after, arena); *key; key++) {
		const char *word = sync_word(step->after->is.kind, *key, sync_get(after, *key), arena);
		size_t len = strcspn(word, "=");

		if (m->words == MGR_WORDS_MAX)
			return mu_fail(err, MU_ELIMIT, "it has more than %d settings", MGR_WORDS_MAX);
		m->word[m->words] = mgr_word_of(word, len, word + len + 1, entity);
		if (m->word[m->words++].field == F_UNKNOWN)
			return mu_fail(err, MU_EINVAL, "unknown setting %s", word);
	}
	mgr_spell_names(m, entity);
	return 0;
}

static int put_qos(struct mgr *m, const struct sync_step *step, struct sync_name is, struct mu_err *err)
{
	if (read_words(m, step, MGR_QOS, err))
		return err->code;
	Mu__QosPut *put = mgr_put_qos(m, is.name);
	const Mu__QosRow *row = mgr_qos(m, is.name);

	/* Slurm does not have this flag, so it stays. */
	if (mgr_find(m, F_FLAGS, false) && mgr_contains(row->flag, row->n_flag, "AllowServices") &&
	    m->words < MGR_WORDS_MAX)
		m->word[m->words++] = mgr_word_of("Flags+", strlen("Flags+"), "AllowServices", MGR_QOS);
	return mgr_qos_settings(m, put, false, err);
}

static int put_association(struct mgr *m, const struct sync_step *step, struct sync_name is,
			   struct mu_err *err)
{
	Mu__AssocPut *put = mgr_new_assoc_put(m, is.name, is.user, is.partition);
	const struct mgr_assoc *old = mgr_assoc(m, m->local, is.name, is.user, is.partition);

	if (read_words(m, step, is.user ? MGR_USER : MGR_ACCOUNT, err) ||
	    mgr_assoc_settings(m, put, NULL, false, err))
		return err->code;
	if (old && put->parent && mgr_below(mgr_assoc(m, m->local, put->parent, NULL, NULL), old))
		return mu_fail(err, MU_EINVAL, "its new parent %s lies below it", put->parent);
	if (!is.user && mgr_account_settings(m, mgr_put_account(m, is.name), false, true, err))
		return err->code;
	if (is.user && !mgr_user(m, is.user))
		mgr_put_user(m, is.user);
	mgr_put_assoc(m, m->local, put);
	return 0;
}

static int put_user(struct mgr *m, const struct sync_step *step, struct sync_name is, struct mu_err *err)
{
	struct sync_settings after = step->after->settings;
	const char *level = sync_get(after, "AdminLevel"), *wckey = sync_get(after, "DefaultWCKey");
	const char *old_wckey = mgr_member(m, m->local, is.user)->default_wckey;
	int admin = *level ? mgr_admin_level(level) : 0;

	if (admin < 0)
		return mu_fail(err, MU_EINVAL, "unknown AdminLevel %s", level);
	Mu__UserPut *put = mgr_put_user(m, is.user);

	put->has_admin = true;
	put->admin = (uint32_t)admin;
	put->default_account = mgr_spelling(m, MGR_ACCOUNT, sync_get(after, "DefaultAccount"));
	if (!mgr_account(m, put->default_account)) /* That must not keep an administrator in office. */
		put->default_account = (char *)"";
	if (*wckey || old_wckey)
		mgr_put_member(m, m->local, is.user)->default_wckey = (char *)wckey;
	return 0;
}

static void put_wckey(struct mgr *m, struct sync_name is, bool removes)
{
	if (!removes && !mgr_user(m, is.user))
		mgr_put_user(m, is.user);
	Mu__MemberPut *put = mgr_put_member(m, m->local, is.user);

	if (removes)
		MGR_PUSH(m, put->wckey_remove, put->n_wckey_remove, (char *)is.name);
	else
		MGR_PUSH(m, put->wckey_add, put->n_wckey_add, (char *)is.name);
}

static void put_coordinator(struct mgr *m, struct sync_name is, bool removes)
{
	Mu__AccountPut *put = MGR_NEW(m, Mu__AccountPut, MU__ACCOUNT_PUT__INIT);

	put->name = (char *)is.name;
	mgr_put(m, MU__ACCOUNTS_CHANGE__KIND_ACCOUNT)->account = put;
	if (removes)
		MGR_PUSH(m, put->coordinator_remove, put->n_coordinator_remove, (char *)is.user);
	else
		MGR_PUSH(m, put->coordinator_add, put->n_coordinator_add, (char *)is.user);
}

static void put_removal(struct mgr *m, struct sync_name is)
{
	Mu__AccountsRemove *removal = mgr_put_removal(m);

	if (is.kind == SYNC_QOS)
		removal->qos = (char *)is.name;
	else if (is.kind == SYNC_ACCOUNT)
		removal->account = (char *)is.name;
	else if (is.kind == SYNC_USER)
		removal->user = (char *)is.user;
	else
		removal->assoc = mgr_new_assoc_put(m, is.name, is.user, is.partition);
}

/* NAME as Muster spells it, with NULL for the parts that it does not have. */
static struct sync_name stored_name(struct mgr *m, struct sync_name is)
{
	if (is.name && is.kind != SYNC_WCKEY)
		is.name = mgr_spelling(m, is.kind == SYNC_QOS ? MGR_QOS : MGR_ACCOUNT, is.name);
	is.user = is.user && *is.user ? mgr_spelling(m, MGR_USER, is.user) : NULL;
	is.partition = is.partition && *is.partition ? is.partition : NULL;
	return is;
}

static int put_step(struct mgr *m, const struct sync_step *step, struct mu_err *err)
{
	struct sync_name is = stored_name(m, step->before ? step->before->is : step->after->is);

	if (is.kind == SYNC_WCKEY)
		put_wckey(m, is, !step->after);
	else if (is.kind == SYNC_COORDINATOR)
		put_coordinator(m, is, !step->after);
	else if (!step->after)
		put_removal(m, is);
	else if (is.kind == SYNC_QOS)
		return put_qos(m, step, is, err);
	else if (is.kind == SYNC_USER)
		return put_user(m, step, is, err);
	else
		return put_association(m, step, is, err);
	return 0;
}

/* ---- sending ---- */

/* Sends the steps from FIRST up to END. If they do not fit one request or are refused, each half is tried alone. */
static int send_steps(const struct sender *s, size_t first, size_t end, struct mu_err *err)
{
	Mu__AccountsChanged request = MU__ACCOUNTS_CHANGED__INIT;
	struct mgr *m = s->mgr;
	struct mu_err why = {0};

	request.line = (char *)MARKS_LINE;
	request.n_change = s->first_change[end] - s->first_change[first];
	if (!request.n_change)
		return 0;
	request.change = m->change + s->first_change[first];
	bool is_single = end - first == 1;

	if (is_single || mgr_request_size(m, s->first_change[first]) >= request.n_change) {
		if (!account_request_send(m->cli, &request, &why))
			return 0;
		if (why.code == MU_ECONNECT || why.code == MU_ETIMEOUT)
			return mu_fail(err, why.code, "%s; repeat the command", why.text);
	}
	if (is_single) {
		s->steps[first].error = mu_arena_strdup(s->arena, why.text);
		return 0;
	}
	size_t middle = first + (end - first) / 2;

	return send_steps(s, first, middle, err) ? err->code : send_steps(s, middle, end, err);
}

int sync_send_requests(const struct move *move, struct sync_step *steps, size_t count, struct mu_arena *arena,
		       struct mu_err *err)
{
	struct cli_args none = {0};
	struct mgr *m = mu_arena_alloc(arena, sizeof *m);
	struct sender s = {m, steps, mu_arena_alloc(arena, (count + 1) * sizeof(size_t)), arena};

	m->cli = move->cli;
	m->args = &none;
	int code = mgr_load(m, err);

	for (size_t i = 0; i < count && !code; i++) {
		const struct sync_record *record = steps[i].before ? steps[i].before : steps[i].after;
		struct mu_err why = {0};

		if (record->is.kind == SYNC_LICENSE) {
			sync_run_commands(move, SYNC_MUSTER, &steps[i], arena);
		} else if (put_step(m, &steps[i], &why)) {
			steps[i].error = mu_arena_strdup(arena, why.text + strspn(why.text, " "));
			m->changes = s.first_change[i];
		}
		s.first_change[i + 1] = m->changes;
	}
	if (!code)
		code = send_steps(&s, 0, count, err);
	mgr_done(m);
	return code;
}
