/* cli/accounting/report_sums.c: rows of use into groups. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/args/filter.h"
#include "cli/accounting/sreport.h"
#include "cli/client/ask.h"
#include "cli/client/query.h"
#include "proto/base/map.h"

/* Windows that meet add up, and a question about ten days of a busy cluster is answered in half a second: so a year is asked for
 * piece by piece, and no answer takes longer than a command waits for one. */
#define PIECE_USEC (INT64_C(10) * 86400 * 1000000)
#define ROLLED_UP_PIECES 3 /* are asked for as one where the server reads roll-ups instead of job records */

/* ---- rows ---- */

static void reserve_rows(struct cli *c, struct report_rows *r, size_t more)
{
	struct report_rows old = *r;

	if (r->count + more <= r->cap)
		return;
	r->cap = 2 * (r->count + more);
	r->row = mu_arena_alloc(&c->arena, r->cap * sizeof *r->row);
	r->from_usec = mu_arena_alloc(&c->arena, r->cap * sizeof *r->from_usec);
	r->cluster = mu_arena_alloc(&c->arena, r->cap * sizeof *r->cluster);
	if (!old.count)
		return;
	memcpy(r->row, old.row, old.count * sizeof *r->row);
	memcpy(r->from_usec, old.from_usec, old.count * sizeof *r->from_usec);
	memcpy(r->cluster, old.cluster, old.clusters * sizeof *r->cluster);
}

static int load_piece(struct cli *c, int64_t from, int64_t to, struct report_rows *r, struct mu_err *err)
{
	Mu__Query ask = *r->scope;
	void **rows;
	size_t count;

	ask.has_what = ask.has_from_usec = ask.has_to_usec = 1;
	ask.what = MU__WHAT__WHAT_USAGE;
	ask.has_devices = ask.devices = (r->detail & REPORT_DEVICES) != 0;
	ask.has_slim = ask.slim = !(r->detail & REPORT_SHAPES);
	ask.from_usec = from ? from : 1; /* 0 means absent */
	ask.to_usec = to ? to : 1;
	int rc = cli_query_all(c, &ask, &mu__usage_row__descriptor, &rows, &count, err);
	if (rc)
		return rc;
	reserve_rows(c, r, count);
	for (size_t i = 0; i < count; i++, r->count++) {
		Mu__UsageRow *u = r->row[r->count] = rows[i];
		r->from_usec[r->count] = from;
		if (u->kind == ROW_CLUSTER) {
			r->first_usec = u->start_usec;
			r->last_usec = u->end_usec;
			r->cluster[r->clusters++] = u;
		}
	}
	return 0;
}

/* The end of the piece that begins at AT. The pieces before the cluster's history are asked for as one. */
static int64_t piece_end(const struct report_rows *r, int64_t at, int64_t to_usec, bool rolled_up)
{
	int64_t least = rolled_up ? ROLLED_UP_PIECES : 1;
	int64_t pieces = (r->first_usec - at) / PIECE_USEC, length = (pieces > least ? pieces : least) * PIECE_USEC;

	return to_usec - at > length ? at + length : to_usec;
}

int report_rows_load(struct cli *c, const Mu__Query *scope, const int64_t *cut_usec, size_t count, unsigned detail,
		     struct report_rows *ret, struct mu_err *err)
{
	void **assoc;
	int64_t at = scope->from_usec, to_usec = scope->to_usec;
	bool rolled_up = !(c->at && *c->at) && !(detail & REPORT_DEVICES) && !scope->n_job && !scope->n_node &&
			 !scope->with_quotas;
	int rc = 0;

	*ret = (struct report_rows){.scope = scope, .detail = detail, .last_usec = INT64_MAX};
	while (!rc && at < to_usec && at <= ret->last_usec) {
		int64_t next = piece_end(ret, at, to_usec, rolled_up);
		for (size_t i = 0; i < count; i++)
			if (cut_usec[i] > at && cut_usec[i] < next)
				next = cut_usec[i];
		rc = load_piece(c, at, next, ret, err);
		if (rc == MU_ELIMIT && rolled_up) { /* too many groups for one answer */
			rolled_up = false;
			rc = 0;
			continue;
		}
		at = next;
	}
	if (!rc)
		rc = cli_query_rows(c, MU__WHAT__WHAT_ASSOCS, &mu__assoc_row__descriptor, &assoc, &ret->assocs, err);
	if (!rc)
		ret->assoc = (Mu__AssocRow **)assoc;
	return rc;
}

int64_t report_amount(Mu__TresCount *const *list, size_t count, const char *tres)
{
	for (size_t i = 0; i < count; i++)
		if (strcasecmp(list[i]->name, tres) == 0)
			return list[i]->count;
	return 0;
}

int64_t report_used(const Mu__UsageRow *r, const char *tres)
{
	return report_amount(r->used, r->n_used, tres);
}

static int64_t cost_of(const struct report_sums *s, size_t index, const char *tres)
{
	const Mu__UsageRow *r = s->rows->row[index];
	int64_t cost = 0;

	for (size_t i = 0; s->rows->cost && i < r->n_used; i++)
		if (s->whole_cost ? !strchr(r->used[i]->name, ':') : strcasecmp(r->used[i]->name, tres) == 0)
			cost += s->rows->cost[index][i];
	return cost;
}

int64_t report_total(const struct report_rows *r, enum report_row kind, const char *tres)
{
	Mu__UsageRow *const *row = kind == ROW_CLUSTER ? r->cluster : r->row;
	size_t count = kind == ROW_CLUSTER ? r->clusters : r->count;
	int64_t sum = 0;

	for (size_t i = 0; i < count; i++)
		if (row[i]->kind == (uint32_t)kind)
			sum += report_used(row[i], tres);
	return sum;
}

/* ---- groups ---- */

static const char *key_of(const Mu__UsageRow *u, enum report_key key)
{
	const char *word = key == BY_ACCOUNT	 ? u->account
			   : key == BY_USER	 ? u->user
			   : key == BY_WCKEY	 ? u->wckey
			   : key == BY_PARTITION ? u->partition
			   : key == BY_QOS	 ? u->qos
						 : u->reservation;

	if (word && *word)
		return word;
	return key == BY_ACCOUNT ? "root" : "";
}

static bool listed(const char *list, const char *word)
{
	return !list || cli_in_list(list, word);
}

bool report_row_wanted(const struct report_filter *f, const Mu__UsageRow *u)
{
	bool pays = f->payers == PAYERS_ALL || (f->payers == PAYERS_USERS && *key_of(u, BY_USER));
	bool counts = u->kind == ROW_JOBS || (u->kind == ROW_IDLE_CHARGE && pays);

	return counts && listed(f->users, key_of(u, BY_USER)) &&
	       (!f->accounts || cli_names_account(f->accounts, key_of(u, BY_ACCOUNT))) &&
	       (!f->qos || cli_names_account(f->qos, key_of(u, BY_QOS))) &&
	       listed(f->wckeys, key_of(u, BY_WCKEY)) && listed(f->partitions, key_of(u, BY_PARTITION));
}

static int by_names(const void *a, const void *b)
{
	const struct report_group *x = *(struct report_group *const *)a, *y = *(struct report_group *const *)b;

	for (int k = 0; k < REPORT_KEYS; k++) {
		int d = strcmp(x->key[k], y->key[k]);
		if (d)
			return d;
	}
	return 0;
}

void report_count_row(const struct report_sums *s, struct report_group *g, size_t index)
{
	const Mu__UsageRow *u = s->rows->row[index];
	bool is_first_piece = s->rows->from_usec[index] == s->rows->scope->from_usec;
	uint64_t jobs_run = u->jobs + (is_first_piece ? u->earlier_jobs : 0);
	size_t size = 0;

	for (size_t t = 0; t < s->tress; t++) {
		g->used[t] += report_used(u, s->tres[t]);
		g->unused[t] += report_amount(u->unused, u->n_unused, s->tres[t]);
		g->cost[t] += cost_of(s, index, s->tres[t]);
	}
	while (size < s->borders && u->cpus >= s->border[size])
		size++;
	if (g->size)
		g->size[size] += s->count_jobs ? (int64_t)jobs_run : report_used(u, s->tres[0]);
	g->jobs += u->jobs;
	g->joules += report_used(u, "energy");
	g->cpu_sec += report_used(u, "cpu");
}

void report_add_group(const struct report_sums *s, struct report_group *sum, const struct report_group *g)
{
	for (size_t t = 0; t < s->tress; t++) {
		sum->used[t] += g->used[t];
		sum->unused[t] += g->unused[t];
		sum->cost[t] += g->cost[t];
	}
	sum->jobs += g->jobs;
	sum->joules += g->joules;
	sum->cpu_sec += g->cpu_sec;
}

struct report_group *report_groups(const struct report_sums *s, unsigned keys, struct mu_arena *arena, size_t *ret_count)
{
	struct report_group **list = mu_arena_alloc(arena, (s->rows->count + 1) * sizeof *list), *sorted;
	struct mu_buf name MU_CLEANUP(mu_buf_free) = {0};
	struct mu_map seen = {0};
	size_t n = 0;

	for (size_t i = 0; i < s->rows->count; i++) {
		const Mu__UsageRow *u = s->rows->row[i];
		struct report_group *g;
		if (!report_row_wanted(s->filter, u))
			continue;
		mu_buf_reset(&name);
		for (int k = 0; k < REPORT_KEYS; k++)
			if (keys & 1u << k)
				mu_buf_add(&name, key_of(u, k), strlen(key_of(u, k)) + 1);
		g = mu_map_get(&seen, name.data, name.len);
		if (!g) {
			g = list[n++] = mu_arena_alloc(arena, sizeof *g);
			memset(g, 0, sizeof *g);
			g->size = mu_arena_alloc(arena, (s->borders + 1) * sizeof *g->size);
			for (int k = 0; k < REPORT_KEYS; k++)
				g->key[k] = keys & 1u << k ? key_of(u, k) : "";
			mu_map_put(&seen, name.data, name.len, g);
		}
		report_count_row(s, g, i);
	}
	mu_map_clear(&seen);
	if (n)
		qsort(list, n, sizeof *list, by_names);
	sorted = mu_arena_alloc(arena, (n + 1) * sizeof *sorted);
	for (size_t i = 0; i < n; i++)
		sorted[i] = *list[i];
	*ret_count = n;
	return sorted;
}
