/* See settings.h. */
#include "cli/sacctmgr/settings.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/people.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/limits.h"
#include "proto/config/conf.h"
#include "proto/schema/level.h"
#include "proto/schema/require_level.h"

static const char *const qos_flags[] = {
#define MU_QOS_FLAG(name) #name,
#include "proto/value/qosflags.def"
};

/* ---- values ---- */

static bool clears(const struct mgr_word *w)
{
	return strcmp(w->value, "-1") == 0;
}

static int parse_number(const char *what, const struct mgr_word *w, uint32_t cleared, uint32_t max,
			uint32_t *ret, struct mu_err *err)
{
	int64_t n = cleared;
	int rc = clears(w) ? 0 : mu_number_parse(what, w->value, 0, max, &n, err);

	*ret = (uint32_t)n;
	return rc;
}

static int parse_thousandths(const char *what, const struct mgr_word *w, uint32_t cleared, uint32_t *ret,
			     struct mu_err *err)
{
	char *end;
	double v = strtod(w->value, &end);

	if (!clears(w) && (end == w->value || *end || !(v >= 0) || v > 1e6))
		return mu_fail(err, MU_EINVAL, "Invalid %s: \"%s\" is not a number from 0 to 1000000", what,
			       w->value);
	*ret = clears(w) ? cleared : (uint32_t)(v * 1000 + 0.5);
	return 0;
}

/* The word's names. Each starts with + or - if the word edits a list; *RET_RELATIVE says so. */
static char **signed_names(struct mgr *m, const struct mgr_word *w, size_t *ret_count, bool *ret_relative)
{
	char **name = cli_split(&m->cli->arena, clears(w) ? "" : w->value, ret_count), sign = w->sign;

	*ret_relative = sign != '=' || (*ret_count && strchr("+-", name[0][0]));
	for (size_t i = 0; i < *ret_count && *ret_relative; i++) {
		if (strchr("+-", name[i][0]))
			sign = *name[i]++;
		name[i] = mu_arena_printf(&m->cli->arena, "%c%s", sign, name[i]);
	}
	return name;
}

static void remove_name(char **list, size_t *count, const char *name, size_t skip)
{
	for (size_t i = *count; i-- > 0;)
		if (strcasecmp(list[i] + skip, name) == 0)
			memmove(list + i, list + i + 1, (--*count - i) * sizeof *list);
}

char **mgr_list_value(struct mgr *m, char *const *old, size_t old_count, const struct mgr_word *w,
		      size_t *ret_count)
{
	size_t n, count = 0;
	bool relative;
	char **name = signed_names(m, w, &n, &relative);
	char **list = mu_arena_alloc(&m->cli->arena, (old_count + n + 1) * sizeof *list);

	for (; relative && count < old_count; count++)
		list[count] = old[count];
	for (size_t i = 0; i < n; i++) {
		char *plain = name[i] + (name[i][0] == '+' || name[i][0] == '-');

		remove_name(list, &count, plain, 0);
		if (name[i][0] != '-')
			list[count++] = plain;
	}
	*ret_count = count;
	return list;
}

static int check_qos_names(struct mgr *m, const struct mgr_word *w, struct mu_err *err)
{
	size_t count;
	char **name = cli_split(&m->cli->arena, clears(w) ? "" : w->value, &count);

	for (size_t i = 0; i < count; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf known = {0};
		const char *plain = name[i] + (name[i][0] == '+' || name[i][0] == '-');

		if (mgr_qos(m, plain))
			continue;
		for (size_t k = 0; k < m->qoses; k++)
			mu_buf_printf(&known, "%s%s", k ? "," : "", m->qos[k]->name);
		if (w->field == F_DEFAULT_QOS)
			return mu_fail(
			    err, MU_EQOS,
			    "You gave a bad default qos '%s'.  Use 'list qos' to get complete list.", plain);
		return mu_fail(err, MU_EQOS, "You gave a bad qos '%s'. Valid QOS's are %s", plain,
			       known.len ? (char *)known.data : "");
	}
	return 0;
}

/* ---- associations ---- */

/* An edit of an association's own list changes that list. Without one it is kept as a change to the inherited list. */
static int set_qos_list(struct mgr *m, Mu__AssocPut *p, const struct mgr_assoc *old, const struct mgr_word *w,
			struct mu_err *err)
{
	size_t n;
	bool relative;
	char **name = signed_names(m, w, &n, &relative);

	if (!p->set_qos && old) {
		p->qos_delta = old->row->qos_delta;
		p->n_qos_delta = old->row->n_qos_delta;
		p->qos = old->row->qos;
		p->n_qos = p->n_qos_delta ? 0 : old->row->n_qos;
	}
	p->has_set_qos = p->set_qos = p->has_set_qos_delta = p->set_qos_delta = 1;
	if (!relative || p->n_qos) {
		p->n_qos_delta = 0;
		p->qos = mgr_list_value(m, p->qos, p->n_qos, w, &p->n_qos);
		/* An emptied list is inherited again. The root has none to inherit, and no list would allow all. */
		if (relative && !p->n_qos && old && !p->user && strcmp(p->account, "root") == 0) {
			p->qos_delta = name;
			p->n_qos_delta = n;
		}
		return check_qos_names(m, w, err);
	}
	char **delta = mu_arena_alloc(&m->cli->arena, (p->n_qos_delta + n + 1) * sizeof *delta);

	for (size_t i = 0; i < p->n_qos_delta; i++)
		delta[i] = p->qos_delta[i];
	for (size_t i = 0; i < n; i++) {
		remove_name(delta, &p->n_qos_delta, name[i] + 1, 1);
		delta[p->n_qos_delta++] = name[i];
	}
	p->qos_delta = delta;
	return check_qos_names(m, w, err);
}

static int assoc_word(struct mgr *m, Mu__AssocPut *p, const struct mgr_assoc *old, const struct mgr_word *w,
		      struct mu_err *err)
{
	switch (w->field) {
	case F_SHARES:
		p->has_shares = 1;
		p->shares = MGR_SHARES_PARENT;
		return strcasecmp(w->value, "parent") == 0
			   ? 0
			   : parse_number("Fairshare", w, 1, MGR_SHARES_PARENT, &p->shares, err);
	case F_PRIORITY:
		p->has_priority = p->has_zero_priority = 1;
		p->zero_priority = !clears(w);
		return parse_number("Priority", w, 0, UINT32_MAX - 2, &p->priority, err);
	case F_QOS:
		return set_qos_list(m, p, old, w, err);
	case F_DEFAULT_QOS:
		p->default_qos = (char *)(clears(w) ? "" : w->value);
		return check_qos_names(m, w, err);
	case F_COMMENT:
		p->comment = (char *)w->value;
		return 0;
	case F_PARENT:
		p->parent = p->user ? NULL : (char *)w->value;
		return 0;
	case F_RAW_USAGE:
		p->has_reset_usage = p->reset_usage = 1;
		return strcmp(w->value, "0") == 0
			   ? 0
			   : mu_fail(err, MU_EINVAL, "Raw usage can only be set to 0 (zero)");
	case F_LIMIT:
		return mgr_limit_set(m, &p->limits, old ? old->row->limits : NULL, w, err);
	default:
		return 0;
	}
}

int mgr_assoc_settings(struct mgr *m, Mu__AssocPut *p, const struct mgr_assoc *old, bool set,
		       struct mu_err *err)
{
	int rc = 0;

	for (size_t i = 0; i < m->words && !rc; i++)
		if (m->word[i].set == set)
			rc = assoc_word(m, p, old, &m->word[i], err);
	return rc;
}

bool mgr_sets_assoc(const struct mgr *m, bool set)
{
	static const enum mgr_field fields[] = {F_SHARES,  F_PRIORITY, F_QOS,	    F_DEFAULT_QOS,
						F_COMMENT, F_PARENT,   F_RAW_USAGE, F_LIMIT};

	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
		if (mgr_find(m, fields[i], set))
			return true;
	return false;
}

/* ---- QOS ---- */

void mgr_qos_flags_text(char *const *flag, size_t count, struct mu_buf *out)
{
	const char *comma = "";

	for (size_t i = 0; i < sizeof qos_flags / sizeof *qos_flags; i++) {
		for (size_t k = 0; k < count; k++) {
			if (strcasecmp(flag[k], qos_flags[i]) == 0) {
				mu_buf_printf(out, "%s%s", comma, qos_flags[i]);
				comma = ",";
			}
		}
	}
}

static int set_qos_flags(struct mgr *m, Mu__QosPut *p, const struct mgr_word *w, struct mu_err *err)
{
	enum { KNOWN = sizeof qos_flags / sizeof *qos_flags };
	MU_CLEANUP(mu_buf_free) struct mu_buf all = {0};
	const Mu__QosRow *old = mgr_qos(m, p->name);
	size_t count;
	char **name = cli_split(&m->cli->arena, clears(w) ? "" : w->value, &count);

	mgr_qos_flags_text((char *const *)qos_flags, KNOWN, &all);
	for (size_t i = 0; i < count; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf known = {0};
		char *plain = name[i] + (name[i][0] == '+' || name[i][0] == '-');

		mgr_qos_flags_text(&plain, 1, &known);
		if (strcasecmp(plain, "Relative") == 0)
			return mu_fail_cause(
			    err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
			    " The QOS flag Relative is not supported: give the limits as counts, "
			    "not percentages");
		if (!known.len)
			return mu_fail_cause(
			    err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
			    " Unknown QOS flag used in:\n  '%.64s'\n Valid QOS flags are\n  '%s'", w->value,
			    (char *)all.data);
	}
	name = p->set_flags ? mgr_list_value(m, p->flag, p->n_flag, w, &count)
			    : mgr_list_value(m, old->flag, old->n_flag, w, &count);
	mu_buf_reset(&all);
	mgr_qos_flags_text(name, count, &all);
	p->flag = cli_split(&m->cli->arena, all.len ? (char *)all.data : "", &p->n_flag);
	p->has_set_flags = p->set_flags = 1;
	return 0;
}

/* Only -1 clears it. UNLIMITED exempts the jobs of the QOS, and is stored as 0. */
static int set_idle_gpu_time(const struct mgr *m, Mu__QosPut *p, const struct mgr_word *w, struct mu_err *err)
{
	struct mu_err inner = {0};

	p->has_idle_gpu_time_sec = 1;
	if (mu_pause_parse(clears(w) ? "-1" : w->value, &p->idle_gpu_time_sec, &inner))
		return mu_fail(err, MU_EINVAL, "IdleGpuTime: %s", inner.text);
	if (p->idle_gpu_time_sec < 0 && !clears(w))
		p->idle_gpu_time_sec = 0;
	return mu_require_level(m->level, SCH_LEVEL_IDLE_GPUS, "IdleGpuTime", err);
}

static int set_preempt_mode(struct mgr *m, Mu__QosPut *p, const struct mgr_word *w, struct mu_err *err)
{
	p->preempt_mode = mgr_lower(m, w->value);
	if (!*w->value || clears(w) || strcmp(p->preempt_mode, "off") == 0)
		p->preempt_mode = (char *)"cluster";
	return strcmp(p->preempt_mode, "cluster") == 0 ? 0 : mu_preempt_mode_check(p->preempt_mode, err);
}

static int qos_word(struct mgr *m, Mu__QosPut *p, const struct mgr_word *w, struct mu_err *err)
{
	const Mu__QosRow *old = mgr_qos(m, p->name);
	int64_t n = 0;
	int rc;

	switch (w->field) {
	case F_DESCRIPTION:
		p->description = mgr_lower(m, w->value);
		return 0;
	case F_PRIORITY:
		p->has_priority = 1;
		return parse_number("Priority", w, 0, UINT32_MAX - 2, &p->priority, err);
	case F_FLAGS:
		return set_qos_flags(m, p, w, err);
	case F_PREEMPT:
		p->preempt = p->set_preempt
				 ? mgr_list_value(m, p->preempt, p->n_preempt, w, &p->n_preempt)
				 : mgr_list_value(m, old->preempt, old->n_preempt, w, &p->n_preempt);
		p->has_set_preempt = p->set_preempt = 1;
		return check_qos_names(m, w, err);
	case F_PREEMPT_MODE:
		return set_preempt_mode(m, p, w, err);
	case F_GRACE:
		p->has_grace_sec = 1;
		return strchr(w->value, ':') ? mu_pause_parse(w->value, &p->grace_sec, err)
					     : mu_number_parse("GraceTime", clears(w) ? "0" : w->value, 0,
							       UINT32_MAX, &p->grace_sec, err);
	case F_EXEMPT:
		p->has_exempt_sec = 1;
		return mu_pause_parse(w->value, &p->exempt_sec, err);
	case F_IDLE_GPU_TIME:
		return set_idle_gpu_time(m, p, w, err);
	case F_USAGE_FACTOR:
		p->has_usage_factor_milli = 1;
		return parse_thousandths("UsageFactor", w, 1000, &p->usage_factor_milli, err);
	case F_USAGE_THRESHOLD:
		p->has_usage_threshold_milli = 1;
		return parse_thousandths("UsageThreshold", w, 0, &p->usage_threshold_milli, err);
	case F_LIMIT_FACTOR:
		p->has_limit_factor_milli = 1;
		return parse_thousandths("LimitFactor", w, 0, &p->limit_factor_milli, err);
	case F_RAW_USAGE:
		rc = mu_number_parse("RawUsage", w->value, 0, INT64_MAX / 1000, &n, err);
		p->has_reset_usage = p->reset_usage = 1;
		p->has_usage_sec = n != 0;
		p->usage_sec = (uint64_t)n;
		return rc;
	case F_LIMIT:
		return mgr_limit_set(m, &p->limits, mgr_qos(m, p->name) ? mgr_qos(m, p->name)->limits : NULL,
				     w, err);
	default:
		return 0;
	}
}

int mgr_qos_settings(struct mgr *m, Mu__QosPut *p, bool set, struct mu_err *err)
{
	int rc = 0;

	for (size_t i = 0; i < m->words && !rc; i++)
		if (m->word[i].set == set)
			rc = qos_word(m, p, &m->word[i], err);
	return rc;
}

/* ---- accounts and clusters ---- */

int mgr_account_settings(struct mgr *m, Mu__AccountPut *p, bool set, bool keep_case, struct mu_err *err)
{
	const char *description = mgr_value(m, F_DESCRIPTION, set),
		   *organization = mgr_value(m, F_ORGANIZATION, set);
	const struct mgr_word *flags = mgr_find(m, F_FLAGS, set);

	p->description = keep_case ? (char *)description : mgr_lower(m, description);
	p->organization = keep_case ? (char *)organization : mgr_lower(m, organization);
	if (!flags)
		return 0;
	bool on = strcasecmp(flags->value, "UsersAreCoords") == 0;

	if (!on && strcasecmp(flags->value, "NoUsersAreCoords") != 0)
		return mu_fail(
		    err, MU_EINVAL,
		    "Unknown account flag '%s'; valid flags are UsersAreCoords and NoUsersAreCoords",
		    flags->value);
	p->has_users_are_coords = 1;
	p->users_are_coords = on != (flags->sign == '-');
	return 0;
}

int mgr_cluster_settings(struct mgr *m, const struct mgr_cluster *c, bool set, struct mu_err *err)
{
	static const char *const classes[] = {"Capacity", "Capability", "Capapacity"};
	const char *class = mgr_value(m, F_CLASSIFICATION, set);
	const struct mgr_word *features = mgr_find(m, F_FEATURES, set);

	if (!class && !features)
		return 0;
	Mu__ClusterRecord *p = mgr_put_catalog(m)->cluster =
	    MGR_NEW(m, Mu__ClusterRecord, MU__CLUSTER_RECORD__INIT);

	p->name = (char *)c->name;
	for (size_t i = 0; class && !p->classification && i < sizeof classes / sizeof *classes; i++)
		if (mgr_match(classes[i], class, strlen(class)) < 2)
			p->classification = (char *)(*class ? classes[i] : "");
	if (class && !p->classification)
		return mu_fail(err, MU_EINVAL,
			       "Classification must be Capability, Capacity or Capapacity, not '%s'", class);
	if (class)
		mgr_say(m, "  Classification = %s\n", p->classification);
	if (features) {
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
		size_t count;
		char **list =
		    cli_split(&m->cli->arena, c->record->features ? c->record->features : "", &count);

		list = mgr_list_value(m, list, count, features, &count);
		for (size_t i = 0; i < count; i++)
			mgr_say(m, "  Feature       = %s\n", list[i]);
		mgr_join(list, count, &text);
		p->features = mgr_lower(m, text.len ? (char *)text.data : "");
	}
	return 0;
}

/* ---- the report ---- */

struct label {
	enum mgr_limit limit;
	const char *text;
};

static void say_limits(struct mgr *m, const Mu__Limits *l, const struct label *label, int width)
{
	for (; label->text; label++) {
		if (!mgr_limit_is_set(l, label->limit))
			continue;
		mgr_say(m, "  %-*s= ", width, label->text);
		mgr_limit_text(l, label->limit, &m->report);
		mgr_say(m, "\n");
	}
}

static void say_list(struct mgr *m, const char *label, char *const *list, size_t count)
{
	if (!count)
		return;
	mgr_say(m, "  %s= ", label);
	mgr_join(list, count, &m->report);
	mgr_say(m, "\n");
}

void mgr_say_assoc_settings(struct mgr *m, const Mu__AssocPut *p)
{
	static const struct label labels[] = {{LIMIT_GRP_JOBS, "GrpJobs"},
					      {LIMIT_GRP_ACCRUE, "GrpJobsAccrue            "},
					      {LIMIT_GRP_SUBMIT, "GrpSubmitJobs"},
					      {LIMIT_GRP_TRES, "GrpTRES"},
					      {LIMIT_GRP_TRES_MINS, "GrpTRESMins"},
					      {LIMIT_GRP_TRES_RUN_MINS, "GrpTRESRunMins"},
					      {LIMIT_GRP_WALL, "GrpWall"},
					      {LIMIT_MAX_JOBS, "MaxJobs"},
					      {LIMIT_MAX_ACCRUE, "MaxJobsPrioAcc"},
					      {LIMIT_MAX_SUBMIT, "MaxSubmitJobs"},
					      {LIMIT_MAX_TRES_JOB, "MaxTRES"},
					      {LIMIT_MAX_TRES_NODE, "MaxTRESPerNode"},
					      {LIMIT_MAX_TRES_MINS_JOB, "MaxTRESMins"},
					      {LIMIT_MAX_WALL, "MaxWall"},
					      {LIMIT_MIN_PRIORITY, "MinPrioThresh"},
					      {LIMIT_QUOTA_TRES, "QuotaTRES"},
					      {LIMIT_BORROW_TRES, "BorrowTRES"},
					      {LIMIT_LEND_TRES, "LendTRES"},
					      {0}};

	if (p->has_shares && p->shares == MGR_SHARES_PARENT)
		mgr_say(m, "  Fairshare     = parent\n");
	else if (p->has_shares)
		mgr_say(m, "  Fairshare     = %u\n", p->shares);
	say_limits(m, p->limits, labels, 14);
	if (p->parent)
		mgr_say(m, "  Parent        = %s\n", p->parent);
	if (p->has_priority)
		mgr_say(m, "  Priority      = %u\n", p->priority);
	say_list(m, "QOS           ", p->n_qos_delta ? p->qos_delta : p->qos,
		 p->n_qos_delta ? p->n_qos_delta : p->n_qos);
	if (p->default_qos && *p->default_qos)
		mgr_say(m, "  DefQOS        = %s\n", p->default_qos);
	if (p->comment)
		mgr_say(m, "  Comment       = %s\n", p->comment);
}

static void say_factor(struct mgr *m, const char *label, bool has, uint32_t milli)
{
	if (has)
		mgr_say(m, "  %-25s= %u.%03u0\n", label, milli / 1000, milli % 1000);
}

void mgr_say_qos_settings(struct mgr *m, const Mu__QosPut *p)
{
	static const struct label first[] = {{LIMIT_GRP_JOBS, "GrpJobs"},
					     {LIMIT_GRP_ACCRUE, "GrpJobsAccrue"},
					     {LIMIT_GRP_SUBMIT, "GrpSubmitJobs"},
					     {LIMIT_GRP_TRES, "GrpTRES"},
					     {LIMIT_GRP_TRES_MINS, "GrpTRESMins"},
					     {LIMIT_GRP_TRES_RUN_MINS, "GrpTRESRunMins"},
					     {LIMIT_GRP_WALL, "GrpWall"},
					     {LIMIT_MAX_ACCRUE_ACCOUNT, "MaxJobsAccruePerAccount"},
					     {LIMIT_MAX_ACCRUE_USER, "MaxJobsAccruePerUser"},
					     {LIMIT_MAX_JOBS_ACCOUNT, "MaxJobsPerAccount"},
					     {0}},
				  narrow[] = {{LIMIT_MAX_JOBS_USER, "MaxJobsPerUser"}, {0}},
				  last[] = {{LIMIT_MAX_SUBMIT_ACCOUNT, "MaxSubmitJobsPerAccount"},
					    {LIMIT_MAX_SUBMIT_USER, "MaxSubmitJobsPerUser"},
					    {LIMIT_MAX_TRES_ACCOUNT, "MaxTRESPerAccount"},
					    {LIMIT_MAX_TRES_JOB, "MaxTRESPerJob"},
					    {LIMIT_MAX_TRES_NODE, "MaxTRESPerNode"},
					    {LIMIT_MAX_TRES_USER, "MaxTRESPerUser"},
					    {LIMIT_MIN_PRIORITY, "MinPrioThresh"},
					    {LIMIT_MIN_TRES_JOB, "MinTRESPerJob"},
					    {LIMIT_MAX_TRES_MINS_JOB, "MaxTRESMins"},
					    {LIMIT_MAX_TRES_RUN_MINS_ACCOUNT, "MaxTRESRunMinsPerAccount"},
					    {LIMIT_MAX_TRES_RUN_MINS_USER, "MaxTRESRunMinsPerUser"},
					    {LIMIT_MAX_WALL, "MaxWall"},
					    {0}};
	char span[32];

	if (p->n_flag) {
		mgr_say(m, "  %-25s= ", "Flags");
		mgr_qos_flags_text(p->flag, p->n_flag, &m->report);
		mgr_say(m, "\n");
	}
	if (p->has_grace_sec)
		mgr_say(m, "  %-25s= %" PRId64 "\n", "GraceTime", p->grace_sec);
	say_limits(m, p->limits, first, 25);
	say_limits(m, p->limits, narrow, 15);
	say_limits(m, p->limits, last, 25);
	say_list(m, "Preempt                  ", p->preempt, p->n_preempt);
	if (p->preempt_mode && strcmp(p->preempt_mode, "cluster") != 0) {
		mgr_say(m, "  %-25s= ", "PreemptMode");
		for (const char *c = p->preempt_mode; *c; c++)
			mgr_say(m, "%c", toupper((unsigned char)*c));
		mgr_say(m, "\n");
	}
	if (p->has_idle_gpu_time_sec && p->idle_gpu_time_sec >= 0) {
		mu_span_print(p->idle_gpu_time_sec ? p->idle_gpu_time_sec : MU_UNLIMITED_SEC, 0, span);
		mgr_say(m, "  %-25s= %s\n", "IdleGpuTime", span);
	}
	if (p->has_exempt_sec && p->exempt_sec >= 0) {
		mu_span_print(p->exempt_sec, 0, span);
		mgr_say(m, "  %-25s= %s\n", "PreemptExemptTime", span);
	}
	if (p->has_priority)
		mgr_say(m, "  %-25s= %u\n", "Priority", p->priority);
	say_factor(m, "UsageFactor", p->has_usage_factor_milli, p->usage_factor_milli);
	say_factor(m, "UsageThreshold", p->has_usage_threshold_milli, p->usage_threshold_milli);
	say_factor(m, "LimitFactor", p->has_limit_factor_milli, p->limit_factor_milli);
}
