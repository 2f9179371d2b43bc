/* cli/web/account_changes.c: see account_changes.h. */
#include "cli/web/account_changes.h"

#include <string.h>

#include "cli/sacctmgr/add.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/delete.h"
#include "cli/sacctmgr/select.h"
#include "cli/web/account_limits.h"
#include "cli/web/account_records.h"
#include "cli/web/schemas.h"
#include "proto/base/text_file.h"

static int check_progress(struct mgr *m, struct mu_err *err)
{
	struct web_request *r = m->progress_arg;
	int code = web_account_check_progress(r, m);

	return code ? mu_fail(err, code, "%s", r->err.text) : 0;
}

static int begin(struct web_request *r, struct mgr *m)
{
	struct cli_args *args = mu_arena_alloc(&r->arena, sizeof *args);
	struct web_words options = {0};

	web_words_add(r, &options, "--immediate");
	m->cli = &r->cli;
	m->args = args;
	m->collect_only = true;
	m->check_progress = check_progress;
	m->progress_arg = r;
	m->line = web_versioned(&r->arena, r->route->operation, r->cli.model);
	int code = cli_args_words(args, MU_SACCTMGR, CLI_LINE, options.word, options.count, false, &r->arena,
				  &r->err);

	return code ? code : mgr_load(m, &r->err);
}

static int commit(struct web_request *r, struct mgr *m)
{
	if (!mgr_fits_one_request(m))
		return mu_fail(&r->err, MU_ELIMIT,
			       "Nothing was changed: %zu changes are too many for one request, or they move "
			       "several accounts; send them in parts",
			       m->changes);
	int code = mgr_send(m, false, &r->err);

	if (code && r->err.cause == MU_CAUSE_ACTIVE_JOBS)
		r->status = 409;
	if (code == MU_EUSER) /* a user in the body, not the caller */
		r->status = 422;
	if (!code)
		web_command_take_warnings(r);
	return code;
}

/* sacctmgr also fails if there is nothing to do, but then without a message. */
static int collect(struct web_request *r, struct mgr *m, enum mgr_entity e,
		   int (*verb)(struct mgr *m, enum mgr_entity e))
{
	web_command_take_warnings(r);
	if (verb(m, e) && (r->result.messages.len || m->changes))
		return web_command_fail(r, r->err.code ? r->err.code : MU_EACCOUNT);
	return 0;
}

static json_t *text_json(struct web_request *r, const char *text)
{
	return json_string(text ? mu_text_to_utf8(text, strlen(text), &r->arena) : "");
}

static int post_records(struct web_request *r, bool needs_role)
{
	MU_CLEANUP(web_json_release) json_t *body = NULL;
	MU_CLEANUP(mgr_done) struct mgr m = {0};

	if (begin(r, &m) || (needs_role && web_account_check_role(r, &m)) || web_body_parse(r, &body) ||
	    web_schemas_check_body(r, body) || web_account_records(r, &m, body))
		return r->err.code;
	return mgr_commit(&m, NULL) ? web_command_fail(r, MU_EINVAL) : commit(r, &m);
}

int web_post_records(struct web_request *r)
{
	return post_records(r, true);
}

int web_post_own_records(struct web_request *r)
{
	return post_records(r, false);
}

/* ---- additions ---- */

/* Unlike sacctmgr, slurmrestd stores these texts with their capitals. */
static void keep_capitals(struct mgr *m)
{
	for (size_t i = 0; i < m->changes; i++) {
		Mu__AccountsChange *c = m->change[i];

		if (c->kind_case != MU__ACCOUNTS_CHANGE__KIND_ACCOUNT)
			continue;
		if (mgr_has(m, F_DESCRIPTION))
			c->account->description = (char *)mgr_value(m, F_DESCRIPTION, false);
		if (mgr_has(m, F_ORGANIZATION))
			c->account->organization = (char *)mgr_value(m, F_ORGANIZATION, false);
	}
}

static int add(struct web_request *r, enum mgr_entity e, const char *member)
{
	MU_CLEANUP(web_json_release) json_t *body = NULL;
	MU_CLEANUP(mgr_done) struct mgr m = {0};
	struct web_words words = {0};

	if (begin(r, &m) || web_account_check_role(r, &m) || web_body_parse(r, &body) ||
	    web_schemas_check_body(r, body) || web_account_arguments(r, e, body, &words) ||
	    mgr_parse(&m, words.word, words.count, e, V_ADD, &r->err) || web_account_check_addition(r, &m))
		return r->err.code;
	mgr_spell_names(&m, e);
	if (collect(r, &m, e, mgr_add))
		return r->err.code;
	keep_capitals(&m);
	if (commit(r, &m))
		return r->err.code;
	if (!m.changes)
		web_warn(r, "Nothing was added: the associations exist already");
	web_reply_members(
	    r, json_pack("{so}", member, text_json(r, m.changes ? (const char *)m.report.data : NULL)));
	return 0;
}

int web_add_accounts(struct web_request *r)
{
	return add(r, MGR_ACCOUNT, "added_accounts");
}

int web_add_users(struct web_request *r)
{
	return add(r, MGR_USER, "added_users");
}

/* ---- deletions ---- */

/* How the reply names the record of kind E that C removes, or NULL. */
static const char *removed_name(struct mu_arena *arena, const Mu__AccountsChange *c, enum mgr_entity e)
{
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE) {
		const char *const names[MGR_WCKEY + 1] = {[MGR_ACCOUNT] = c->remove->account,
							  [MGR_QOS] = c->remove->qos,
							  [MGR_USER] = c->remove->user};

		return names[e];
	}
	if (c->kind_case != MU__ACCOUNTS_CHANGE__KIND_CATALOG)
		return NULL;
	const Mu__MemberPut *member = c->catalog->member;

	if (e == MGR_WCKEY && member && member->n_wckey_remove)
		return mu_arena_printf(arena, "C = %-10s W = %-20s U = %-9s", c->catalog->cluster_name,
				       member->wckey_remove[0], member->user);
	return e == MGR_CLUSTER && c->catalog->cluster ? c->catalog->cluster->name : NULL;
}

static json_t *removed_names(struct web_request *r, struct mgr *m, enum mgr_entity e)
{
	enum { ACCOUNT_WIDTH = 10, INDENT = 2 };
	json_t *list = json_array();

	for (size_t i = 0; i < m->changes; i++) {
		const char *name = removed_name(&r->arena, m->change[i], e);

		if (name)
			json_array_append_new(list, text_json(r, name));
	}
	for (size_t i = 0; e == MGR_ASSOC && i < m->assocs; i++) {
		if (!m->assoc[i]->removed)
			continue;
		mu_buf_reset(&m->report);
		mgr_say_assoc(m, m->assoc[i], ACCOUNT_WIDTH);
		m->report.data[m->report.len - 1] = 0; /* the newline */
		json_array_append_new(list, text_json(r, (const char *)m->report.data + INDENT));
	}
	return list;
}

/* An empty filter often comes from an unset variable, and would widen the deletion. */
static int check_filters(struct web_request *r, struct mgr *m, bool only_one)
{
	size_t count = 0;

	for (const struct web_param *p = r->route->params; p->name; p++)
		for (unsigned i = 0; p->kind == WEB_TEXT && i < r->query_count; i++)
			if (strcasecmp(r->query[i].name, p->name) == 0 &&
			    !r->query[i].value[strspn(r->query[i].value, ", ")])
				return mu_fail(
				    &r->err, MU_EINVAL,
				    "%s is empty; leave it out to match any, or send \"\" to match none",
				    p->name);
	if (!mgr_has(m, F_ACCOUNT) && !mgr_has(m, F_USER) && !mgr_has(m, F_ID) && !mgr_has(m, F_PARTITION) &&
	    !mgr_has(m, F_PARENT) && !mgr_has(m, F_QOS) && !mgr_has(m, F_DEFAULT_QOS))
		return mu_fail(&r->err, MU_EINVAL,
			       "Select the associations to delete, for example with account, user or id");
	for (size_t i = 0; i < m->assocs; i++)
		count += mgr_assoc_wanted(m, m->assoc[i]);
	if (only_one && count > 1)
		return mu_fail(&r->err, MU_EINVAL,
			       "%zu associations match; add filters, or use the route associations", count);
	return 0;
}

/* E is what the route deletes, and OWNER the entity of sacctmgr delete that does so. */
static int delete_records(struct web_request *r, enum mgr_entity e, enum mgr_entity owner, bool only_one)
{
	MU_CLEANUP(mgr_done) struct mgr m = {0};
	struct web_words words = {0};

	if (r->path_param && strchr(r->path_param, ','))
		return mu_fail(&r->err, MU_EINVAL, "Invalid name \"%.64s\"; delete one record at a time",
			       r->path_param);
	if (begin(r, &m))
		return r->err.code;
	bool can_match = web_command_words(r, &words);

	/* Without a cluster, sacctmgr would delete the account too. */
	for (size_t i = 0; e == MGR_ASSOC && !web_query(r, "cluster") && i < m.clusters; i++)
		web_words_add(r, &words, "Clusters=%s", m.cluster[i]->name);
	/* The parameters include switches that only a listing has. */
	if (mgr_parse(&m, words.word, words.count, owner, V_LIST, &r->err))
		return r->err.code;
	mgr_spell_names(&m, owner);
	if ((e == MGR_ASSOC && check_filters(r, &m, only_one)) ||
	    (can_match && collect(r, &m, owner, mgr_delete)) || commit(r, &m))
		return r->err.code;
	if (!m.changes)
		web_warn(r, "Nothing was deleted: no record matches");
	web_reply_members(r, json_pack("{so}", r->route->list, removed_names(r, &m, e)));
	return 0;
}

int web_delete_account(struct web_request *r)
{
	return delete_records(r, MGR_ACCOUNT, MGR_ACCOUNT, true);
}

int web_delete_association(struct web_request *r)
{
	return delete_records(r, MGR_ASSOC, MGR_ACCOUNT, true);
}

int web_delete_associations(struct web_request *r)
{
	return delete_records(r, MGR_ASSOC, MGR_ACCOUNT, false);
}

int web_delete_cluster(struct web_request *r)
{
	return delete_records(r, MGR_CLUSTER, MGR_CLUSTER, true);
}

int web_delete_qos(struct web_request *r)
{
	return delete_records(r, MGR_QOS, MGR_QOS, true);
}

int web_delete_user(struct web_request *r)
{
	return delete_records(r, MGR_USER, MGR_USER, true);
}

int web_delete_wckey(struct web_request *r)
{
	return delete_records(r, MGR_WCKEY, MGR_USER, false);
}
