/* See settings.h. */
#include "cli/sacctmgr/settings.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/people.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/limits.h"
#include "cli/sacctmgr/setting_table.h"
#include "proto/config/conf.h"
#include "proto/schema/fields.h"

/* ---- values ---- */

static bool clears(const struct mgr_word *w)
{
	return strcmp(w->value, "-1") == 0;
}

static int parse_number(const struct mgr_setting *s, const char *text, int64_t *ret, struct mu_err *err)
{
	char *end;

	switch (s->kind) {
	case SETTING_SHARES:
		*ret = MGR_SHARES_PARENT;
		return strcasecmp(text, "parent") == 0
			   ? 0
			   : mu_number_parse(s->name, text, 0, MGR_SHARES_PARENT, ret, err);
	case SETTING_FACTOR: {
		double factor = strtod(text, &end);

		if (end == text || *end || !(factor >= 0) || factor > 1e6)
			return mu_fail(err, MU_EINVAL, "Invalid %s: \"%s\" is not a number from 0 to 1000000",
				       s->name, text);
		*ret = ((int64_t)(factor * 2000) + 1) / 2; /* rounded */
		return 0;
	}
	case SETTING_SECONDS:
		return strchr(text, ':') ? mu_pause_parse(text, ret, err)
					 : mu_number_parse(s->name, text, 0, UINT32_MAX, ret, err);
	case SETTING_TIME:
		return mu_pause_parse(text, ret, err);
	case SETTING_TIME_OR_NEVER:
		if (mu_pause_parse(text, ret, err))
			return mu_fail(err, MU_EINVAL, "%s: %s", s->name, err->text);
		if (*ret == MU_UNLIMITED_SEC)
			*ret = 0;
		return 0;
	default:
		return mu_number_parse(s->name, text, 0, UINT32_MAX - 2, ret, err);
	}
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

/* Gives the change PUT the value of a setting that is no list. Other words are skipped. */
static int set_scalar(struct mgr *m, enum mgr_entity owner, ProtobufCMessage *put, const struct mgr_word *w,
		      struct mu_err *err)
{
	const struct mgr_setting *s = mgr_setting_find(owner, w->field);

	if (!s)
		return 0;
	const ProtobufCFieldDescriptor *f = mu_field_named(put, s->member);
	const char *text = w->value;
	int64_t number = s->unset;
	int rc = 0;

	switch (s->kind) {
	case SETTING_TEXT:
		break;
	case SETTING_LOWER_TEXT:
		text = mgr_lower(m, text);
		break;
	case SETTING_QOS_NAME:
		text = clears(w) ? "" : text;
		rc = check_qos_names(m, w, err);
		break;
	case SETTING_PREEMPT_MODE:
		text = !*text || clears(w) || strcasecmp(text, "off") == 0 ? "cluster" : mgr_lower(m, text);
		rc = strcmp(text, "cluster") == 0 ? 0 : mu_preempt_mode_check(text, err);
		break;
	default:
		rc = clears(w) ? 0 : parse_number(s, text, &number, err);
		cli_field_set_number(put, f, number);
		return rc;
	}
	mu_field_set(put, f, (const void *)&text, 1);
	return rc;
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
	case F_PRIORITY:
		p->has_zero_priority = 1;
		p->zero_priority = !clears(w);
		return set_scalar(m, MGR_ASSOC, &p->base, w, err);
	case F_QOS:
		return set_qos_list(m, p, old, w, err);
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
		return set_scalar(m, MGR_ASSOC, &p->base, w, err);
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
	for (const struct mgr_setting *s = mgr_settings; s->name; s++)
		if (s->owner == MGR_ASSOC && mgr_find(m, s->field, set))
			return true;
	return mgr_find(m, F_PARENT, set) || mgr_find(m, F_RAW_USAGE, set) || mgr_find(m, F_LIMIT, set);
}

/* ---- QOS ---- */

static int set_qos_flags(struct mgr *m, Mu__QosPut *p, const struct mgr_word *w, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf all = {0};
	const Mu__QosRow *old = mgr_qos(m, p->name);
	size_t count;
	char **name = cli_split(&m->cli->arena, clears(w) ? "" : w->value, &count);

	mgr_qos_flags_text((char *const *)mgr_qos_flags, mgr_qos_flag_count, &all);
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

static int qos_word(struct mgr *m, Mu__QosPut *p, const struct mgr_word *w, struct mu_err *err)
{
	const Mu__QosRow *old = mgr_qos(m, p->name);
	int64_t n = 0;
	int rc;

	switch (w->field) {
	case F_FLAGS:
		return set_qos_flags(m, p, w, err);
	case F_PREEMPT:
		p->preempt = p->set_preempt
				 ? mgr_list_value(m, p->preempt, p->n_preempt, w, &p->n_preempt)
				 : mgr_list_value(m, old->preempt, old->n_preempt, w, &p->n_preempt);
		p->has_set_preempt = p->set_preempt = 1;
		return check_qos_names(m, w, err);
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
		return set_scalar(m, MGR_QOS, &p->base, w, err);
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

/* The settings of PUT whose places lie between AFTER and BEFORE. */
static void say_settings(struct mgr *m, enum mgr_entity owner, const ProtobufCMessage *put, unsigned after,
			 unsigned before)
{
	for (unsigned place = after + 1; place < before; place++) {
		for (const struct mgr_setting *s = mgr_settings; s->name; s++) {
			MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

			if (s->owner != owner || s->report_place != place)
				continue;
			mgr_setting_text(s, put, MGR_IN_REPORT, &text);
			if (text.len || (s->kind == SETTING_TEXT && mgr_setting_value(s, put).is_present))
				mu_buf_printf(&m->report, "  %-*s= %s\n", owner == MGR_QOS ? 25 : 14,
					      s->label ? s->label : s->name,
					      text.len ? (char *)text.data : "");
		}
	}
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

	say_settings(m, MGR_ASSOC, &p->base, 0, MGR_PLACE_OF_LIMITS);
	say_limits(m, p->limits, labels, 14);
	if (p->parent)
		mgr_say(m, "  Parent        = %s\n", p->parent);
	say_settings(m, MGR_ASSOC, &p->base, MGR_PLACE_OF_LIMITS, MGR_PLACES);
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

	say_settings(m, MGR_QOS, &p->base, 0, MGR_PLACE_OF_LIMITS);
	say_limits(m, p->limits, first, 25);
	say_limits(m, p->limits, narrow, 15);
	say_limits(m, p->limits, last, 25);
	say_settings(m, MGR_QOS, &p->base, MGR_PLACE_OF_LIMITS, MGR_PLACES);
}
