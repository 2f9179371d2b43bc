/* cli/scontrol/reservation.c: reservations as scontrol and sinfo show and change them. */
#include "cli/scontrol/reservation.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/args/filter.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/format/model.h"
#include "cli/format/model_parts.h"
#include "proto/base/bits.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/value/hostlist.h"
#include "proto/value/inherit.h"
#include "proto/value/states.h"

/* ---- reading ---- */

int cli_reservations(struct cli *c, Mu__ReservationRow ***ret, size_t *ret_count, struct mu_err *err)
{
	void **rows;
	int rc;

	rc = cli_query_rows(c, MU__WHAT__WHAT_RESERVATIONS, &mu__reservation_row__descriptor, &rows, ret_count, err);
	*ret = (Mu__ReservationRow **)rows;
	return rc;
}

static const char *date(struct mu_arena *a, int64_t usec)
{
	char text[CLI_DATE_MAX];

	cli_date_print(usec, text);
	return mu_arena_strdup(a, text);
}

static const char *span(struct mu_arena *a, int64_t usec)
{
	char text[32];

	mu_span_print(usec / 1000000, 0, text);
	return mu_arena_strdup(a, text);
}

static const char *or_null(const char *text)
{
	return text && *text ? text : "(null)";
}

/* One that keeps a distance begins so long after now. */
static int64_t start_of(const struct cli *c, const Mu__ReservationRow *r)
{
	return r->flags & RESV_FLAG_TIME_FLOAT ? c->now_usec + r->float_usec : r->start_usec;
}

static const char *state_of(const struct cli *c, const Mu__ReservationRow *r)
{
	return start_of(c, r) <= c->now_usec && r->end_usec > c->now_usec ? "ACTIVE" : "INACTIVE";
}

static const char *flags_of(struct mu_arena *a, const Mu__ReservationRow *r)
{
	char *text = mu_arena_strdup(a, "");
	/* Slurm counts the nodes of ALL, and of a partition, as named. */
	uint64_t flags = r->flags | (r->flags & (RESV_FLAG_ALL_NODES | RESV_FLAG_PART_NODES) ? RESV_FLAG_SPEC_NODES : 0);
	unsigned flex = (unsigned)__builtin_ctzll(RESV_FLAG_FLEX);

	for (unsigned i = 0; i < 64; i++) {
		unsigned bit = i == 1 ? flex : i > 1 && i <= flex ? i - 1 : i; /* FLEX comes second. */
		const char *word = flags >> bit & 1 ? mu_resv_flag_word(bit) : NULL;

		if (!word)
			continue;
		word = UINT64_C(1) << bit == RESV_FLAG_STATIC ? "STATIC" : word;
		text = mu_arena_printf(a, "%s%s%s", text, *text ? "," : "", word);
		if (UINT64_C(1) << bit == RESV_FLAG_PURGE_COMP)
			text = mu_arena_printf(a, "%s=%s", text, span(a, r->purge_sec * 1000000));
	}
	return text;
}

static const char *names(struct mu_arena *a, char *const *list, size_t count, bool deny)
{
	char *text = mu_arena_strdup(a, count ? "" : "(null)");

	for (size_t i = 0; i < count; i++)
		text = mu_arena_printf(a, "%s%s%s%s", text, i ? "," : "", deny ? "-" : "", list[i]);
	return text;
}

/* Cores and CPUs that it keeps. */
static void sizes(const Mu__ReservationRow *r, void **nodes, size_t count, uint32_t *ret_nodes,
		  uint32_t *ret_cores, uint32_t *ret_cpus)
{
	struct mu_arena arena = {0};
	char **name = NULL;
	size_t n = 0;

	*ret_nodes = *ret_cores = *ret_cpus = 0;
	if (r->nodes && mu_hostlist_expand(r->nodes, 1 << 20, &arena, &name, &n, NULL))
		n = 0;
	*ret_nodes = (uint32_t)n;
	for (size_t i = 0; i < n; i++) {
		for (size_t k = 0; k < count; k++) {
			const Mu__NodeRow *row = nodes[k];
			uint32_t tpc = row->threads_per_core ? row->threads_per_core : 1, cpus = row->cpus;

			if (strcmp(row->name, name[i]) != 0)
				continue;
			for (size_t p = 0; p < r->n_cores; p++) {
				struct mu_bits bits = {0};

				if (strcmp(r->cores[p]->node, name[i]) == 0 &&
				    !mu_bits_parse(&bits, r->cores[p]->cpu_list, 65535))
					cpus = mu_bits_count(&bits);
				mu_bits_free(&bits);
			}
			*ret_cpus += cpus;
			*ret_cores += cpus / tpc;
		}
	}
	mu_arena_free(&arena);
}

static const char *tres_of(struct mu_arena *a, const Mu__ReservationRow *r, uint32_t cpus)
{
	const Mu__GresAsk *g = r->gres;

	if (!g)
		return mu_arena_printf(a, "cpu=%u", cpus);
	return mu_arena_printf(a, "cpu=%u,gres/%s%s%s=%llu", cpus, g->name, g->type ? ":" : "",
			       g->type ? g->type : "", (unsigned long long)g->count);
}

/* The row lists CPUs, of which a core can have several. */
static const char *core_ids(struct mu_arena *arena, const Mu__ReservationRow *r, size_t index, void **nodes,
			    size_t node_count)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits cpus = {0}, cores = {0};
	const char *list = r->cores[index]->cpu_list;
	uint32_t threads = 1;

	for (size_t i = 0; i < node_count; i++) {
		const Mu__NodeRow *node = nodes[i];

		if (node->threads_per_core && strcmp(node->name, r->cores[index]->node) == 0)
			threads = node->threads_per_core;
	}
	if (threads == 1 || mu_bits_parse(&cpus, list, 65535))
		return list;
	for (uint32_t cpu = mu_bits_next(&cpus, 0); cpu != UINT32_MAX; cpu = mu_bits_next(&cpus, cpu + 1))
		mu_bits_set(&cores, cpu / threads);
	size_t size = mu_bits_count(&cores) * sizeof "65535," + 1;
	char *text = mu_arena_alloc(arena, size);

	mu_bits_print(&cores, text, size);
	return text;
}

static void show_one(struct scontrol *s, const Mu__ReservationRow *r, void **nodes, size_t node_count)
{
	struct mu_arena *a = &s->cli->arena;
	const char *sep = s->oneline ? " " : "\n   ";
	uint32_t n, cores, cpus;
	int64_t start = start_of(s->cli, r), length = r->end_usec - r->start_usec;

	sizes(r, nodes, node_count, &n, &cores, &cpus);
	fprintf(s->cli->out, "ReservationName=%s StartTime=%s EndTime=%s Duration=%s", r->name, date(a, start),
	       date(a, start + length), span(a, length));
	fprintf(s->cli->out, "%sNodes=%s NodeCnt=%u CoreCnt=%u Features=%s PartitionName=%s Flags=%s", sep,
	       or_null(r->nodes), n, cores, or_null(r->features), or_null(r->partition), flags_of(a, r));
	for (size_t i = 0; i < r->n_cores; i++)
		fprintf(s->cli->out, "%s  NodeName=%s CoreIDs=%s", sep, r->cores[i]->node,
			core_ids(a, r, i, nodes, node_count));
	fprintf(s->cli->out, "%sTRES=%s", sep, cpus ? tres_of(a, r, cpus) : "(null)");
	fprintf(s->cli->out, "%sUsers=%s Groups=%s Accounts=%s Licenses=%s State=%s BurstBuffer=(null)", sep,
	       names(a, r->user, r->n_user, r->deny_users), names(a, r->group, r->n_group, false),
	       names(a, r->account, r->n_account, r->deny_accounts), or_null(r->licenses),
	       state_of(s->cli, r));
	fprintf(s->cli->out, "%sMaxStartDelay=%s", sep, r->max_start_delay_sec ? span(a, r->max_start_delay_sec * 1000000) : "(null)");
	if (r->comment && *r->comment)
		fprintf(s->cli->out, "%sComment=%s", sep, r->comment);
	fprintf(s->cli->out, s->oneline ? "\n" : "\n\n");
}

static void put_json(struct mu_json *j, const struct cli *c, const Mu__ReservationRow *r, void **nodes,
		     size_t node_count)
{
	struct mu_arena arena = {0};
	uint32_t n, cores, cpus;

	sizes(r, nodes, node_count, &n, &cores, &cpus);
	json_object(j, NULL);
	json_text(j, "name", r->name);
	when(j, "start_time", start_of(c, r));
	when(j, "end_time", start_of(c, r) + r->end_usec - r->start_usec);
	json_text(j, "node_list", r->nodes);
	json_number(j, "node_count", n);
	json_number(j, "core_count", cores);
	json_array(j, "core_specializations");
	for (size_t i = 0; i < r->n_cores; i++) {
		json_object(j, NULL);
		json_text(j, "node", r->cores[i]->node);
		json_text(j, "core", core_ids(&arena, r, i, nodes, node_count));
		json_object_end(j);
	}
	json_array_end(j);
	json_text(j, "tres", tres_of(&arena, r, cpus));
	json_text(j, "partition", r->partition);
	json_text(j, "features", r->features);
	json_text(j, "licenses", r->licenses);
	json_text(j, "burst_buffer", "");
	cli_model_enum(j, c, "flags", flags_of(&arena, r));
	json_number(j, "max_start_delay", r->max_start_delay_sec);
	some(j, "watts", 0);
	json_object(j, "purge_completed");
	json_triple(j, "time", r->purge_sec != 0, false, r->purge_sec);
	json_object_end(j);
	json_text(j, "users", r->n_user ? names(&arena, r->user, r->n_user, r->deny_users) : "");
	json_text(j, "groups", r->n_group ? names(&arena, r->group, r->n_group, false) : "");
	json_text(j, "accounts",
		  r->n_account ? names(&arena, r->account, r->n_account, r->deny_accounts) : "");
	json_text(j, "state", state_of(c, r));
	json_object_end(j);
	mu_arena_free(&arena);
}

int scontrol_show_reservations(struct scontrol *s, char **words, size_t count)
{
	Mu__ReservationRow **rows;
	struct cli_model m = {0};
	struct mu_err err = {0};
	void **nodes;
	size_t n, node_count, shown = 0;

	if (cli_reservations(s->cli, &rows, &n, &err) ||
	    cli_query_rows(s->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &nodes, &node_count, &err)) {
		cli_message(s->cli, "slurm_load_reservations error: %s\n", err.text);
		return 1;
	}
	if (s->json) {
		cli_model_begin_as(s->cli, &m, "reservations_reply");
		json_array(&m.json, "reservations");
	}
	for (size_t i = 0; i < n; i++) {
		if (count && strcmp(rows[i]->name, words[0]) != 0)
			continue;
		shown++;
		if (s->json)
			put_json(&m.json, s->cli, rows[i], nodes, node_count);
		else
			show_one(s, rows[i], nodes, node_count);
	}
	if (s->json) {
		cli_model_records_end(&m);
		cli_model_last_update(&m);
		return cli_model_end(&m);
	}
	if (!shown && count && !s->cli->quiet)
		fprintf(s->cli->out, "Reservation %s not found\n", words[0]);
	else if (!shown && !s->cli->quiet)
		fprintf(s->cli->out, "No reservations in the system\n");
	return count && !shown;
}

int cli_list_reservations(struct cli *c, bool header)
{
	Mu__ReservationRow **rows;
	struct mu_err err = {0};
	size_t n;
	int width = 9;

	if (cli_reservations(c, &rows, &n, &err))
		return cli_failed(c, &err);
	if (!n) {
		fprintf(c->out, "No reservations in the system\n");
		return 0;
	}
	for (size_t i = 0; i < n; i++)
		width = (int)strlen(rows[i]->name) > width ? (int)strlen(rows[i]->name) : width;
	if (header)
		fprintf(c->out, "%-*s  %8s  %19s  %19s  %11s  %s\n", width, "RESV_NAME", "STATE", "START_TIME",
		       "END_TIME", "DURATION", "NODELIST");
	for (size_t i = 0; i < n; i++) {
		int64_t start = start_of(c, rows[i]), length = rows[i]->end_usec - rows[i]->start_usec;

		fprintf(c->out, "%-*s  %8s  %19s  %19s  %11s  %s\n", width, rows[i]->name, state_of(c, rows[i]),
		       date(&c->arena, start), date(&c->arena, start + length), span(&c->arena, length),
		       rows[i]->nodes ? rows[i]->nodes : "");
	}
	return 0;
}

/* ---- changing ---- */

struct change {
	struct scontrol *s;
	Mu__ReservationChanged *event;
	Mu__ReservationRow *row, *old; /* old: what is there now; NULL: a new one */
	bool place;		       /* nodes, cores or licences were named */
	const char *word;	       /* the KEY=VALUE that is being read */
	const char *tres_per_node;
	struct mu_err *err;
};

static int invalid(struct change *c, const char *key, const char *value)
{
	return mu_fail(c->err, MU_EINVAL, "Invalid %s %s.", key, value);
}

/* Names that are let in, or kept out. */
struct people {
	char **name;
	size_t count;
	bool deny;
};

/* Replaces LIST, or changes it: a minus takes a name from those let in, or adds it to those kept out. */
static int list_value(struct change *c, const char *value, char sign, struct people *list)
{
	struct mu_arena *a = &c->s->cli->arena;
	bool edits = sign || (c->old && (*value == '+' || *value == '-'));
	size_t n, count = edits ? list->count : 0;
	char **words = cli_split(a, value, &n), **v = mu_arena_alloc(a, (n + count + 1) * sizeof *v);
	bool deny = count ? list->deny : sign == '-' || *value == '-';

	if (count)
		memcpy(v, list->name, count * sizeof *v);
	for (size_t i = 0; i < n; i++) {
		char *name = words[i] + (words[i][0] == '-' || words[i][0] == '+');
		bool joins = (sign == '-' || words[i][0] == '-') == deny;
		size_t k = 0;

		while (k < count && strcmp(v[k], name) != 0)
			k++;
		if (!joins && k == count && sign)
			continue;
		if (!joins && k == count)
			return mu_fail(
			    c->err, MU_EINVAL,
			    "%s is not in the %s list, and allowed and denied names cannot be mixed.", name,
			    deny ? "denied" : "allowed");
		if (!joins)
			memmove(v + k, v + k + 1, (--count - k) * sizeof *v);
		else if (k == count)
			v[count++] = name;
	}
	*list = (struct people){v, count, deny};
	return 0;
}

static bool has_user(const Mu__ReservationRow *row, const char *name)
{
	return row && mu_is_among(row->user, row->n_user, name);
}

/* The list VALUE with the login name of each user or UID. Names that the reservation has stay as they are. */
static const char *login_names(struct change *c, const char *value)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_arena *a = &c->s->cli->arena;
	size_t n;
	char **words = cli_split(a, value, &n);
	uint32_t uid;

	for (size_t i = 0; i < n; i++) {
		int sign = words[i][0] == '-' || words[i][0] == '+';
		const char *name = words[i] + sign;

		if (!has_user(c->old, name) && !cli_user_id(name, &uid, NULL))
			name = cli_user_name(a, uid);
		mu_buf_printf(&text, "%s%.*s%s", i ? "," : "", sign, words[i], name);
	}
	return n ? mu_arena_strdup(a, (const char *)text.data) : value;
}

/* Those that the reservation has already may have left the site since. */
static int check_user(struct change *c, const char *name)
{
	uint32_t uid;

	if (has_user(c->old, name) || !cli_user_id(name, &uid, NULL))
		return 0;
	return mu_fail(c->err, MU_EUSER, "%s", mu_strerror(MU_EUSER));
}

static int set_users(struct change *c, const char *value, char sign)
{
	const Mu__ReservationRow *had = c->old && !c->event->set_users ? c->old : c->row;
	struct people list = {had->user, had->n_user, had->deny_users};
	int rc = list_value(c, login_names(c, value), sign, &list);

	for (size_t i = 0; i < list.count && !rc; i++)
		rc = check_user(c, list.name[i]);
	c->event->has_set_users = c->event->set_users = c->row->has_deny_users = 1;
	c->row->user = list.name;
	c->row->n_user = list.count;
	c->row->deny_users = list.deny;
	return rc;
}

static int set_accounts(struct change *c, const char *value, char sign)
{
	const Mu__ReservationRow *had = c->old && !c->event->set_accounts ? c->old : c->row;
	struct people list = {had->account, had->n_account, had->deny_accounts};
	int rc = list_value(c, value, sign, &list);

	c->event->has_set_accounts = c->event->set_accounts = c->row->has_deny_accounts = 1;
	c->row->account = list.name;
	c->row->n_account = list.count;
	c->row->deny_accounts = list.deny;
	return rc;
}

static int set_groups(struct change *c, const char *value, char sign)
{
	const Mu__ReservationRow *had = c->old && !c->event->set_groups ? c->old : c->row;
	struct people list = {had->group, had->n_group, false};
	int rc = list_value(c, value, sign, &list);

	if (rc || list.deny)
		return rc ? rc : mu_fail(c->err, MU_EINVAL, "Groups can only be allowed, not denied");
	c->row->group = list.name;
	c->row->n_group = list.count;
	c->row->n_gid = 0;
	c->row->gid = mu_arena_alloc(&c->s->cli->arena, (c->row->n_group + 1) * sizeof *c->row->gid);
	for (size_t i = 0; i < c->row->n_group; i++) {
		rc = cli_group_id(c->row->group[i], &c->row->gid[c->row->n_gid++], c->err);
		if (rc)
			return rc == MU_EINVAL ? mu_fail(c->err, MU_EUSER, "Invalid group id") : rc;
	}
	c->event->has_set_groups = c->event->set_groups = 1;
	return 0;
}

static const uint64_t repeats =
    RESV_FLAG_HOURLY | RESV_FLAG_DAILY | RESV_FLAG_WEEKLY | RESV_FLAG_WEEKDAY | RESV_FLAG_WEEKEND;

static int set_flags(struct change *c, const char *value, char sign)
{
	const uint64_t own = RESV_FLAG_SPEC_NODES | RESV_FLAG_ALL_NODES;
	size_t n;
	char **words = cli_split(&c->s->cli->arena, value, &n);

	for (size_t i = 0; i < n; i++) {
		char *word = words[i], *more = strchr(word, '=');
		char how = *word == '+' || *word == '-' ? *word++ : sign;
		uint64_t flag = mu_resv_flag_parse(word, more ? (size_t)(more - word) : strlen(word));

		if (strcasecmp(word, "FORCE_START") == 0) /* A start in the past needs no flag here. */
			continue;
		if (strcasecmp(word, "LICENSE_ONLY") == 0)
			flag = RESV_FLAG_ANY_NODES;
		if (strcasecmp(word, "MAINTENANCE") == 0)
			flag = RESV_FLAG_MAINT;
		if (!flag || flag & own || (more && flag != RESV_FLAG_PURGE_COMP))
			return mu_fail(c->err, MU_EINVAL, "Error parsing flags %s.", value);
		if (more && mu_span_parse(more + 1, &c->row->purge_sec, NULL))
			return invalid(c, "PURGE_COMP", more + 1);
		c->row->has_purge_sec = c->row->has_purge_sec || more != NULL;
		c->row->flags |= how == '-' ? 0 : flag;
		c->event->flags_clear |= how == '-' ? flag : flag & repeats ? repeats : 0;
	}
	c->event->has_flags_clear = c->row->has_flags = 1;
	return n ? 0 : mu_fail(c->err, MU_EINVAL, "No flag given; use Flags-= to remove flags.");
}

static int set_nodes(struct change *c, const char *value, char sign)
{
	struct mu_arena *a = &c->s->cli->arena;
	struct mu_buf out = {0};
	char **had = NULL, **named = NULL, **all, *more = NULL, *less = NULL;
	size_t had_count = 0, n = 0, count = 0, added = 0;

	if (!*value && c->old && !sign) { /* The cluster chooses as many as it has. */
		if (!c->row->has_node_cnt && c->old->nodes)
			(void)mu_hostlist_expand(c->old->nodes, 1 << 20, a, &had, &had_count, NULL);
		c->row->node_cnt = c->row->has_node_cnt ? c->row->node_cnt : (uint32_t)had_count;
		c->row->has_node_cnt = c->event->has_flags_clear = 1;
		c->event->flags_clear |= RESV_FLAG_SPEC_NODES;
		return 0;
	}
	if (!*value)
		return 0;
	c->place = true;
	c->row->nodes = (char *)value;
	if (sign == '+')
		more = (char *)value;
	else if (sign == '-')
		less = (char *)value;
	else if (*value != '+' && *value != '-')
		return 0;
	else if (scontrol_split_signed_nodes(a, value, &more, &less, c->err))
		return c->err->code;
	/* NAMED has the added nodes, and then the removed ones. */
	const char *both = more && less ? mu_arena_printf(a, "%s,%s", more, less) : NULL;

	if ((c->old && c->old->nodes && mu_hostlist_expand(c->old->nodes, 1 << 20, a, &had, &had_count, NULL)) ||
	    (more && mu_hostlist_expand(more, 1 << 20, a, &named, &added, NULL)) ||
	    (less && mu_hostlist_expand(both ? both : less, 1 << 20, a, &named, &n, NULL)))
		return mu_fail(c->err, MU_ENODENAME, "%s", mu_strerror(MU_ENODENAME));
	if (!less)
		n = added;
	all = mu_arena_alloc(a, (n + had_count + 1) * sizeof *all);
	for (size_t i = 0; i < had_count; i++) {
		bool gone = false;

		for (size_t k = 0; k < n; k++)
			gone = gone || strcmp(named[k], had[i]) == 0;
		if (!gone)
			all[count++] = had[i];
	}
	for (size_t i = 0; i < added; i++)
		all[count++] = named[i];
	mu_hostlist_fold_sorted((const char *const *)all, count, &out);
	c->row->nodes = mu_arena_strdup(a, out.data ? (const char *)out.data : "");
	mu_buf_free(&out);
	return count ? 0 : mu_fail(c->err, MU_ENODENAME, "%s", mu_strerror(MU_ENODENAME));
}

static int set_number(struct change *c, const char *key, const char *value, uint32_t *ret,
		      protobuf_c_boolean *has)
{
	size_t len = strlen(value);
	int64_t n, unit = len > 1 && strchr("kK", value[len - 1]) ? 1024 : 1;
	const char *digits = mu_arena_printf(&c->s->cli->arena, "%.*s", (int)len - (unit > 1), value);

	if (mu_number_parse(key, digits, 1, INT32_MAX / unit, &n, NULL))
		return invalid(c, key, value);
	*ret = (uint32_t)(n * unit);
	*has = 1;
	c->place = true;
	return 0;
}

/* NAME[:TYPE] */
static int set_gres(struct change *c, const char *name, const char *count)
{
	struct mu_arena *a = &c->s->cli->arena;
	int len = (int)strcspn(name, ":=");
	uint32_t number = 0;

	if (c->row->gres)
		return mu_fail(c->err, MU_EINVAL,
			       "Invalid TRES: gres/%s (a reservation can request only one GRES type)", name);
	Mu__GresAsk *g = c->row->gres = mu_arena_alloc(a, sizeof *g);
	mu__gres_ask__init(g);
	g->name = mu_arena_printf(a, "%.*s", len, name);
	if (name[len] == ':')
		g->type = mu_arena_printf(a, "%.*s", (int)strcspn(name + len + 1, "="), name + len + 1);
	if (set_number(c, g->name, count, &number, &g->has_count))
		return mu_fail(c->err, MU_EINVAL, "Invalid TRES: gres/%s (the count must be a whole number above 0)", name);
	g->count = number;
	return 0;
}

static int set_tres(struct change *c, const char *value)
{
	struct mu_arena *a = &c->s->cli->arena;
	size_t n;
	char **words = cli_split(a, value, &n);
	int rc = 0;

	if (c->row->licenses && strcasestr(value, "license/"))
		return mu_fail(c->err, MU_EINVAL, "Give licenses either in Licenses or in TRES.");
	for (size_t i = 0; i < n && !rc; i++) {
		char *eq = strchr(words[i], '=');

		if (!eq)
			return invalid(c, "TRES", value);
		if (strncasecmp(words[i], "cpu=", 4) == 0) {
			c->row->has_counts_cpus = c->row->counts_cpus = 1;
			rc = set_number(c, "cpu", eq + 1, &c->row->core_cnt, &c->row->has_core_cnt);
		} else if (strncasecmp(words[i], "node=", 5) == 0)
			rc = set_number(c, "node", eq + 1, &c->row->node_cnt, &c->row->has_node_cnt);
		else if (strncasecmp(words[i], "gres/", 5) == 0)
			rc = set_gres(c, words[i] + 5, eq + 1);
		else if (strncasecmp(words[i], "license/", 8) == 0)
			c->row->licenses = mu_arena_printf(
			    a, "%s%s%.*s:%s", c->row->licenses ? c->row->licenses : "",
			    c->row->licenses ? "," : "", (int)(eq - words[i] - 8), words[i] + 8, eq + 1);
		else
			return mu_fail(
			    c->err, MU_EINVAL,
			    "Invalid TRES: %s (a reservation supports cpu, node, gres/NAME and license/NAME)",
			    words[i]);
	}
	c->place = true;
	c->row->tres = (char *)value;
	return rc;
}

static int set_time(struct change *c, const char *key, const char *value, char sign, int64_t now, int64_t had,
		    int64_t *ret, protobuf_c_boolean *has)
{
	int64_t by;

	*has = 1;
	if (sign) {
		if (mu_span_parse(value, &by, NULL))
			return invalid(c, key, value);
		*ret = had + (sign == '+' ? by : -by) * 1000000;
		return 0;
	}
	if (mu_date_parse(value, now, 1, &cli_zone, ret, NULL))
		return invalid(c, key, c->word);
	if (strcasecmp(value, "now") == 0)
		*ret = now - now % 1000000; /* whole seconds, as dates are */
	return 0;
}

static int set_duration(struct change *c, const char *value, char sign)
{
	int64_t sec;

	if (strcasecmp(value, "infinite") == 0 || strcasecmp(value, "unlimited") == 0)
		sec = -1;
	else if (mu_span_parse(value, &sec, NULL) || sec == 0)
		return invalid(c, "duration", c->word);
	if (sign) {
		int64_t had = c->old ? (c->old->end_usec - c->old->start_usec) / 1000000 : 0;

		sec = sign == '+' ? had + sec : had - sec;
		if (sec <= 0)
			return mu_fail(c->err, MU_EINVAL, "%s leaves no time.", c->word);
	}
	c->event->has_duration_sec = 1;
	c->event->duration_sec = sec;
	return 0;
}

static int set_key(struct change *c, const char *key, const char *value, char sign)
{
	Mu__ReservationRow *r = c->row;
	const Mu__ReservationRow *old = c->old;
	int64_t now = cli_now_usec();

	if (scontrol_is_key(key, "StartTime", 1))
		return set_time(c, "start time", value, sign, now, old ? old->start_usec : now,
				&r->start_usec, &r->has_start_usec);
	if (scontrol_is_key(key, "EndTime", 1))
		return set_time(c, "end time", value, sign, now, old ? old->end_usec : now, &r->end_usec,
				&r->has_end_usec);
	if (scontrol_is_key(key, "Duration", 1))
		return set_duration(c, value, sign);
	if (scontrol_is_key(key, "Nodes", 5) || strcasecmp(key, "NodeList") == 0)
		return set_nodes(c, value, sign);
	if (scontrol_is_key(key, "Flags", 2))
		return set_flags(c, value, sign);
	if (scontrol_is_key(key, "Groups", 1))
		return set_groups(c, value, sign);
	if (scontrol_is_key(key, "Users", 1))
		return set_users(c, value, sign);
	if (scontrol_is_key(key, "Accounts", 1))
		return set_accounts(c, value, sign);
	if (sign)
		return mu_fail(c->err, MU_EINVAL, "%s takes =, not %c=", key, sign);
	if (scontrol_is_key(key, "NodeCnt", 5) || scontrol_is_key(key, "NodeCount", 5))
		return set_number(c, "node count", value, &r->node_cnt, &r->has_node_cnt);
	if (scontrol_is_key(key, "CoreCnt", 4) || scontrol_is_key(key, "CoreCount", 4))
		return set_number(c, "core count", value, &r->core_cnt, &r->has_core_cnt);
	if (scontrol_is_key(key, "TRES", 1))
		return set_tres(c, value);
	if (scontrol_is_key(key, "TRESPerNode", 5)) {
		c->tres_per_node = value;
		return 0;
	}
	if (scontrol_is_key(key, "MaxStartDelay", 1)) {
		r->has_max_start_delay_sec = 1;
		return *value && (mu_span_parse(value, &r->max_start_delay_sec, NULL) || r->max_start_delay_sec < 0)
			   ? invalid(c, "delay", c->word)
			   : 0;
	}
	if (scontrol_is_key(key, "Features", 2)) {
		r->features = (char *)value;
		return 0;
	}
	if (scontrol_is_key(key, "PartitionName", 1)) {
		r->partition = (char *)value;
		return 0;
	}
	if (scontrol_is_key(key, "Licenses", 1)) {
		r->licenses = (char *)value;
		c->place = true;
		return 0;
	}
	if (scontrol_is_key(key, "Comment", 3)) {
		r->comment = (char *)value;
		return 0;
	}
	if (scontrol_is_key(key, "QOS", 3) || scontrol_is_key(key, "AllowedPartitions", 3))
		return mu_fail(c->err, MU_EDISABLED, "%s is not supported in a reservation; use Users, Groups or Accounts.", key);
	if (scontrol_is_key(key, "BurstBuffer", 1) || scontrol_is_key(key, "Watts", 1))
		return mu_fail(c->err, MU_EDISABLED, "%s is not supported in a reservation.", key);
	return mu_fail(c->err, MU_EINVAL, "Unknown parameter %s.", c->word);
}

/* As in Slurm, GPUs without CPUs come with one core of each socket. */
static void add_cores_for_gpus(Mu__ReservationRow *r)
{
	r->has_core_cnt = r->has_core_per_socket = r->core_per_socket = true;
	r->core_cnt = r->node_cnt;
}

/* TRESPerNode is that much for each node, which the controller spreads evenly. */
static int apply_tres_per_node(struct change *c)
{
	Mu__ReservationRow *r = c->row;
	size_t nodes = r->node_cnt, count;
	char **names, **words = cli_split(&c->s->cli->arena, c->tres_per_node, &count);
	bool has_cpus = false, has_gres = false;

	for (size_t i = 0; i < count; i++) {
		bool is_cpu = strncasecmp(words[i], "cpu=", 4) == 0;

		if (!is_cpu && strncasecmp(words[i], "gres/", 5) != 0)
			return mu_fail(c->err, MU_EINVAL, "TRESPerNode=%s: only cpu=N and gres/NAME=N are supported.",
				       c->tres_per_node);
		has_cpus = has_cpus || is_cpu;
		has_gres = has_gres || !is_cpu;
	}
	if (!nodes && r->nodes && strcasecmp(r->nodes, "ALL") != 0)
		(void)mu_hostlist_expand(r->nodes, 1 << 20, &c->s->cli->arena, &names, &nodes, NULL);
	if (!nodes)
		return mu_fail(c->err, MU_EINVAL, "TRESPerNode needs NodeCnt or a list in Nodes.");
	int rc = set_tres(c, c->tres_per_node);

	if (rc)
		return rc;
	if (!count || r->core_cnt > INT32_MAX / nodes)
		return invalid(c, "TRESPerNode", c->tres_per_node);
	if (has_cpus)
		r->core_cnt *= (uint32_t)nodes;
	if (has_gres) {
		r->gres->count *= nodes;
		r->has_node_cnt = 1;
		r->node_cnt = (uint32_t)nodes;
	}
	if (has_gres && !r->core_cnt && strcmp(r->gres->name, "gpu") == 0)
		add_cores_for_gpus(r);
	return 0;
}

/* What a new reservation must say. NULL: nothing is missing. */
static const char *missing(const struct change *c)
{
	const Mu__ReservationRow *r = c->row;

	if (!r->has_start_usec)
		return "A start time must be given.";
	if (!r->has_end_usec && !c->event->has_duration_sec)
		return "An end time or duration must be given.";
	if (r->has_end_usec && r->start_usec > r->end_usec)
		return "Start time cannot be after end time.";
	if (r->flags & RESV_FLAG_PART_NODES && !(r->partition && r->nodes && strcasecmp(r->nodes, "ALL") == 0))
		return "PART_NODES flag requires specifying a Partition and ALL nodes.";
	if (!c->place)
		return "Nodes, CoreCnt, NodeCnt, TRES or Licenses must be specified.";
	if (!r->n_user && !r->n_account && !r->n_group)
		return "Either Users/Groups and/or Accounts must be specified.";
	return NULL;
}

static int find_old(struct change *c, const char *name)
{
	Mu__ReservationRow **rows;
	size_t n;
	int rc = cli_reservations(c->s->cli, &rows, &n, c->err);

	for (size_t i = 0; i < n && !rc; i++)
		if (strcmp(rows[i]->name, name) == 0)
			c->old = rows[i];
	return rc;
}

static int send(struct scontrol *s, Mu__ReservationChanged *change, Mu__Reply **ret, struct mu_err *err)
{
	Mu__Event e = MU__EVENT__INIT;

	e.kind_case = MU__EVENT__KIND_RESERVATION_CHANGED;
	e.reservation_changed = change;
	return cli_ask_done(s->cli, cli_event_request(s->cli, &e), ret, err);
}

bool scontrol_names_reservation(const char *word)
{
	size_t len = strcspn(word, "=");

	return len >= 3 && word[len] && strncasecmp(word, "ReservationName", len) == 0;
}

static int refused(const struct cli *c, bool create, const char *text)
{
	cli_message(c, "%s: %s\n", create ? "Error creating the reservation" : "slurm_update error", text);
	return 1;
}

int scontrol_change_reservation(struct scontrol *s, char **words, size_t count, bool create)
{
	Mu__ReservationChanged event = MU__RESERVATION_CHANGED__INIT;
	Mu__ReservationRow row = MU__RESERVATION_ROW__INIT;
	struct mu_err err = {0};
	struct change c = {.s = s, .event = &event, .row = &row, .err = &err};
	Mu__Reply *reply;
	int rc = 0;

	event.row = &row;
	event.has_create = 1;
	event.create = create;
	for (size_t i = 0; i < count; i++)
		if (scontrol_names_reservation(words[i]))
			row.name = strchr(words[i], '=') + 1;
	if (!create && row.name)
		rc = find_old(&c, row.name);
	for (size_t i = 0; i < count && !rc; i++) {
		char *equals = strchr(words[i], '='), *key = words[i], sign = 0;
		size_t len = equals ? (size_t)(equals - key) : strlen(key);

		if (scontrol_names_reservation(words[i]))
			continue;
		if (strcasecmp(key, "SKIP") == 0) {
			if (create || count > 2)
				rc = mu_fail(&err, MU_EINVAL, "Skip cannot be combined with other changes");
			event.has_skip = event.skip = 1;
			continue;
		}
		c.word = key;
		if (!equals) {
			rc = mu_fail(&err, MU_EINVAL, "Unknown parameter %s.", key);
			break;
		}
		if (len > 1 && (equals[-1] == '+' || equals[-1] == '-'))
			sign = key[--len];
		rc = set_key(&c, mu_arena_printf(&s->cli->arena, "%.*s", (int)len, key), equals + 1, sign);
	}
	if (!rc && c.tres_per_node)
		rc = apply_tres_per_node(&c);
	if (rc == MU_EUSER)
		return refused(s->cli, create, err.text);
	if (rc) {
		cli_error(s->cli, "%s  No reservation %s.", err.text, create ? "created" : "update");
		return 1;
	}
	if (create && !c.place && row.partition && *row.partition) {
		set_nodes(&c, "ALL", 0);
		row.has_flags = 1;
		row.flags |= row.features ? 0 : RESV_FLAG_PART_NODES;
	}
	if (create && missing(&c)) {
		cli_error(s->cli, "%s  No reservation created.", missing(&c));
		return 1;
	}
	if (!create && !row.name) {
		cli_error(s->cli, "Reservation must be given.  No reservation update.");
		return 1;
	}
	if (send(s, &event, &reply, &err))
		return refused(s->cli, create, err.text);
	if (create)
		fprintf(s->cli->out, "Reservation created: %s\n", reply->text && *reply->text ? reply->text : row.name);
	else
		fprintf(s->cli->out, "Reservation updated.\n");
	return 0;
}

int scontrol_delete_reservation(struct scontrol *s, const char *name)
{
	Mu__ReservationChanged event = MU__RESERVATION_CHANGED__INIT;
	Mu__ReservationRow row = MU__RESERVATION_ROW__INIT;
	struct mu_err err = {0};

	row.name = (char *)name;
	event.row = &row;
	event.has_remove = event.remove = 1;
	if (!send(s, &event, NULL, &err))
		return 0;
	cli_message(s->cli, "delete_reservation ReservationName=%s: %s\n", name, err.text);
	return 1;
}
