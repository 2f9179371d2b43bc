/* log/tools/common/limit_changes.c: see limit_changes.h. */
#include "log/tools/common/limit_changes.h"

#include "proto/value/limit_fields.h"
#include "proto/value/units.h"

bool limit_change_is(const char *word)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *key = mu_arena_printf(&arena, "%.*s", (int)strcspn(word, "="), word);

	return strchr(key, ':') || mu_limit_field_find(key, MU_LIMIT_OF_AQ);
}

static Mu__AccountsChange *new_change(bool is_qos, char *name, Mu__Limits *limits, struct mu_arena *arena)
{
	Mu__AccountsChange change = MU__ACCOUNTS_CHANGE__INIT;
	Mu__AssocPut assoc = MU__ASSOC_PUT__INIT;
	Mu__QosPut qos = MU__QOS_PUT__INIT;

	qos.name = assoc.account = name;
	qos.limits = assoc.limits = limits;
	change.kind_case = is_qos ? MU__ACCOUNTS_CHANGE__KIND_QOS : MU__ACCOUNTS_CHANGE__KIND_ASSOC;
	if (is_qos)
		change.qos = mu_arena_dup(arena, &qos, sizeof qos);
	else
		change.assoc = mu_arena_dup(arena, &assoc, sizeof assoc);
	return mu_arena_dup(arena, &change, sizeof change);
}

static void wrap_change(const char *word, Mu__AccountsChange *change, struct mu_arena *arena,
			struct sch_whatif_limit *ret)
{
	*ret = (struct sch_whatif_limit){.text = word, .change = MU__ACCOUNTS_CHANGED__INIT};
	ret->change.change = mu_arena_dup(arena, &change, sizeof(void *));
	ret->change.n_change = 1;
}

static int parse_shares(const char *word, char *account, const char *value, struct mu_arena *arena,
			struct sch_whatif_limit *ret, struct mu_err *err)
{
	Mu__AccountsChange *change = new_change(false, account, NULL, arena);
	int64_t shares;
	int rc = mu_number_parse("Fairshare", value, 0, SCH_SHARES_PARENT - 1, &shares, err);

	if (rc)
		return rc;
	change->assoc->has_shares = true;
	change->assoc->shares = (uint32_t)shares;
	wrap_change(word, change, arena, ret);
	return 0;
}

int limit_change_parse(const char *word, struct mu_arena *arena, struct sch_whatif_limit *ret,
		       struct mu_err *err)
{
	char *value = mu_arena_strdup(arena, word), *key = strsep(&value, "=");
	char *kind = strsep(&key, ":"), *name = strsep(&key, ":");
	bool is_qos = strcasecmp(kind, "qos") == 0;
	Mu__Limits limits = MU__LIMITS__INIT;

	if (!value || !*value || !key || !*name || (!is_qos && strcasecmp(kind, "account") != 0))
		return mu_fail(err, MU_EINVAL,
			       "--set %s: write a limit as account:NAME:LIMIT=VALUE or qos:NAME:LIMIT=VALUE",
			       word);
	if (!is_qos && strcasecmp(key, "Fairshare") == 0)
		return parse_shares(word, name, value, arena, ret, err);
	const struct mu_limit_field *field = mu_limit_field_find(key, is_qos ? MU_LIMIT_OF_Q : MU_LIMIT_OF_A);

	if (!field)
		return mu_fail(err, MU_EINVAL, "--set %s: %s has no limit %s; sacctmgr(1) lists them", word,
			       is_qos ? "a QOS" : "an account", key);
	int rc = mu_limit_field_parse(field, value, arena, &limits, err);

	if (rc)
		return rc;
	Mu__AccountsChange *change =
	    new_change(is_qos, name, mu_arena_dup(arena, &limits, sizeof limits), arena);

	wrap_change(word, change, arena, ret);
	ret->is_quota = limits.n_quota_tres || limits.n_borrow_tres || limits.n_lend_tres;
	ret->needs_enforcement = !ret->is_quota;
	return 0;
}

int limit_changes_check(const struct sch_whatif_change *change, struct mu_err *err)
{
	for (size_t i = 0; i < change->limit_count; i++) {
		const struct sch_whatif_limit *limit = &change->limit[i];

		if (!limit->applied)
			return mu_fail(err, MU_EINVAL, "--set %s: %s", limit->text, limit->refusal.text);
		if (limit->needs_enforcement && !limit->enforced)
			return mu_fail(
			    err, MU_EINVAL,
			    "--set %s: limits were not enforced; add AccountingStorageEnforce=limits",
			    limit->text);
	}
	return 0;
}
