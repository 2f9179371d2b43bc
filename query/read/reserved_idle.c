/* query/read/reserved_idle.c: see reserved_idle.h. */
#include "query/read/reserved_idle.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "proto/schema/pb.h"
#include "proto/value/reservation_assoc.h"
#include "proto/value/states.h"
#include "query/read/private.h"
#include "query/read/reserved_cpus.h"
#include "query/read/usage_row.h"

enum { KIND_CHARGE = 10, KIND_IDLE = 11, KEY_MAX = 1024 };
enum resource { CPUS, DEVICES, RESOURCES };

struct reserved_span {
	struct reserved_span *next;
	const Mu__ReservationRow *reservation;
	struct reserved_change change;
	int64_t devices_left; /* asked for, and not on the nodes added so far */
	int64_t idle_sec[RESOURCES];
	int64_t *series[RESOURCES]; /* the same for each interval of the query */
};

/* What a span kept of one node while that was up. */
struct kept {
	struct kept *next;
	struct reserved_span *span;
	struct reserved_time time;
	int64_t count[RESOURCES];
};

/* ---- idle time ---- */

static size_t interval_count(const Mu__Query *query)
{
	return query->slim && query->n_series_border_sec ? query->n_series_border_sec - 1 : 0;
}

static int64_t *new_series(struct answer *a)
{
	return mu_arena_alloc(a->arena, (interval_count(a->query) + 1) * sizeof(int64_t));
}

static void count_idle(const struct reserved_idle *idle, struct reserved_span *span, enum resource resource,
		       int64_t count, struct reserved_time time)
{
	const Mu__Query *query = idle->answer->query;
	const int64_t *border = query->series_border_sec;

	span->idle_sec[resource] += count * MAX(time.to - time.from, 0);
	for (size_t i = 0; i < interval_count(query); i++)
		span->series[resource][i] +=
		    count * MAX(MIN(time.to, border[i + 1]) - MAX(time.from, border[i]), 0);
}

static bool is_asked(const Mu__GresAsk *ask, const char *name, const char *type)
{
	if (!ask || !ask->name || !name || strcmp(ask->name, name) != 0)
		return false;
	return !ask->type || (type && strcmp(ask->type, type) == 0);
}

void reserved_idle_add_span(struct reserved_idle *idle, const Mu__ReservationRow *reservation,
			    struct reserved_change change)
{
	struct reserved_span span = {.next = idle->spans,
				     .reservation = reservation,
				     .change = change,
				     .devices_left =
					 reservation->gres ? (int64_t)reservation->gres->count : 0,
				     .series = {new_series(idle->answer), new_series(idle->answer)}};

	idle->spans = mu_arena_dup(idle->answer->arena, &span, sizeof span);
}

void reserved_idle_add_node(struct reserved_idle *idle, const char *name, const Mu__NodeRow *size,
			    const struct reserved_time *up, size_t count)
{
	struct reserved_span *span = idle->spans;
	uint64_t cpus = reserved_cpu_count(span->reservation, name);
	int64_t share = (int64_t)reserved_device_share(span->reservation, name);
	struct kept kept = {.span = span, .count[CPUS] = (int64_t)(cpus ? cpus : size->cpus)};
	char key[KEY_MAX];

	for (size_t i = 0; i < size->n_gres; i++)
		if (is_asked(span->reservation->gres, size->gres[i]->name, size->gres[i]->type))
			kept.count[DEVICES] += (int64_t)size->gres[i]->count;
	kept.count[DEVICES] = MIN(MIN(kept.count[DEVICES], share), span->devices_left);
	span->devices_left -= kept.count[DEVICES];
	snprintf(key, sizeof key, "%s\n%s", name, span->reservation->name);
	for (size_t i = 0; i < count; i++) {
		kept.next = mu_map_get_str(&idle->kept, key);
		kept.time = up[i];
		mu_map_put_str(&idle->kept, key, mu_arena_dup(idle->answer->arena, &kept, sizeof kept));
		for (enum resource resource = 0; resource < RESOURCES; resource++)
			count_idle(idle, span, resource, kept.count[resource], up[i]);
	}
}

void reserved_idle_add_job(struct reserved_idle *idle, const char *reservation, const char *node,
			   const Mu__AllocNode *alloc, struct reserved_time time, int sign)
{
	char key[KEY_MAX];

	snprintf(key, sizeof key, "%s\n%s", node, reservation);
	for (const struct kept *kept = mu_map_get_str(&idle->kept, key); kept; kept = kept->next) {
		struct reserved_time both = {MAX(time.from, kept->time.from), MIN(time.to, kept->time.to)};
		int64_t held[RESOURCES] = {[CPUS] = alloc->cpus - alloc->idle_cpus};

		if (both.from >= both.to)
			continue;
		for (size_t i = 0; i < alloc->n_gres; i++)
			if (is_asked(kept->span->reservation->gres, alloc->gres[i]->name,
				     alloc->gres[i]->type))
				held[DEVICES] += (int64_t)alloc->gres[i]->count;
		for (enum resource resource = 0; resource < RESOURCES; resource++)
			count_idle(idle, kept->span, resource,
				   -sign * MIN(held[resource], kept->count[resource]), both);
	}
}

void reserved_idle_done(struct reserved_idle *idle)
{
	mu_map_clear(&idle->kept);
}

/* ---- associations ---- */

struct association {
	const Mu__AssocRow *row;
	uint64_t deleted_pos; /* UINT64_MAX: it exists */
};

struct bill {
	struct answer *answer;
	struct mu_buf associations;
	struct mu_map accounts; /* name -> the Mu__AssocRow of an account that exists */
	struct mu_map rows;
};

static void bill_done(struct bill *bill)
{
	mu_buf_free(&bill->associations);
	mu_map_clear(&bill->accounts);
	mu_map_clear(&bill->rows);
}

static Mu__AssocRow *note_association(struct bill *bill, struct mu_view bytes, uint64_t deleted_pos)
{
	Mu__AssocRow *row = (Mu__AssocRow *)mu_pb_unpack(&mu__assoc_row__descriptor, bytes.data, bytes.len,
							 bill->answer->arena);

	if (!row || !row->account)
		return NULL;
	mu_buf_add(&bill->associations, &(struct association){row, deleted_pos}, sizeof(struct association));
	return row;
}

static int note_present(void *arg, struct mu_view key, struct mu_view bytes, struct mu_err *err)
{
	struct bill *bill = arg;
	Mu__AssocRow *row = note_association(bill, bytes, UINT64_MAX);

	if (row && !row->user)
		mu_map_put_str(&bill->accounts, row->account, row);
	return 0;
}

static int note_deleted(void *arg, struct mu_view key, struct mu_view bytes, struct mu_err *err)
{
	note_association(arg, bytes, mu_get_be64(key.data + key.len - sizeof(uint64_t)));
	return 0;
}

static bool pays(const struct association *association, const struct reserved_span *span)
{
	return association->row->created_usec <= span->change.usec &&
	       association->deleted_pos > span->change.pos &&
	       mu_reservation_names_assoc(span->reservation, association->row);
}

/* sreport(1), AccountUtilizationByQOS: idle time counts under the default QOS, or else under normal. */
static const char *default_qos(const struct bill *bill, const Mu__AssocRow *row)
{
	for (size_t steps = 0; row && steps <= bill->accounts.count; steps++) {
		const char *parent = row->parent ? row->parent : "root";

		if (row->default_qos && *row->default_qos)
			return row->default_qos;
		if (!row->user && strcmp(row->account, "root") == 0)
			break;
		row = mu_map_get_str(&bill->accounts, row->user ? row->account : parent);
	}
	return "normal";
}

/* A charge is shown to those who would see the usage of a job in that association, and the association itself. */
static bool is_visible(const struct answer *a, const Mu__AssocRow *row)
{
	if (query_is_caller(&a->rights, row->user))
		return true;
	if (answer_hides(a, VIEW_PRIVATE_USAGE))
		return false;
	if (answer_hides(a, VIEW_PRIVATE_JOBS) && !query_coordinates(&a->rights, row->account))
		return false;
	return query_sees_association(&a->rights, row->account, row->user);
}

/* ---- rows ---- */

/* The row of SPAN's reservation for PAYER, or that of its totals if PAYER is NULL. */
/* sreport(1), Allocated */
static bool counts_as_allocated(const struct reserved_span *span)
{
	return !(span->reservation->flags & (RESV_FLAG_MAINT | RESV_FLAG_IGNORE_JOBS));
}

/* A row whose time does not count as allocated has the flag MAINT, also if its reservation is hidden. */
static Mu__UsageRow *row_of(struct bill *bill, const struct reserved_span *span, const Mu__AssocRow *payer)
{
	struct answer *a = bill->answer;
	char *name = answer_hides(a, VIEW_PRIVATE_RESERVATIONS) ? "" : span->reservation->name;
	bool is_allocated = counts_as_allocated(span);
	char key[KEY_MAX];

	snprintf(key, sizeof key, "%u %d\n%s", payer ? payer->id : UINT32_MAX, is_allocated, name);
	Mu__UsageRow *row = mu_map_get_str(&bill->rows, key);

	if (row)
		return row;
	row = mu_arena_dup(a->arena, &(Mu__UsageRow)MU__USAGE_ROW__INIT, sizeof *row);
	mu_map_put_str(&bill->rows, key, row);
	row->has_kind = true;
	row->kind = payer ? KIND_CHARGE : KIND_IDLE;
	row->reservation = name;
	row->has_flags = !is_allocated;
	row->flags = is_allocated ? 0 : RESV_FLAG_MAINT;
	if (!payer)
		return row;
	row->account = payer->account;
	row->user = payer->user;
	row->qos = (char *)default_qos(bill, payer);
	row->n_cpu_series = row->n_gpu_series = interval_count(a->query);
	row->cpu_series = new_series(a);
	row->gpu_series = new_series(a);
	return row;
}

/* The INDEXth of COUNT even parts. The first ones get a second of the remainder each. */
struct share {
	int64_t index, count;
};

static int64_t share_of(int64_t sec, struct share share)
{
	if (sec <= 0) /* Jobs that share may hold more than there is. */
		return 0;
	return (sec + share.count - 1 - share.index) / share.count;
}

static void add_share(struct mu_arena *arena, const struct reserved_span *span, struct share share,
		      Mu__TresCount ***list, size_t *count)
{
	const Mu__GresAsk *ask = span->reservation->gres;

	usage_add(arena, list, count, "cpu", share_of(span->idle_sec[CPUS], share));
	if (ask)
		usage_add_gres(arena, list, count, ask->name, ask->type,
			       share_of(span->idle_sec[DEVICES], share));
}

static void charge(struct bill *bill, const struct reserved_span *span, const Mu__AssocRow *payer,
		   struct share share)
{
	const Mu__GresAsk *ask = span->reservation->gres;
	bool of_gpus = ask && ask->name && strcmp(ask->name, "gpu") == 0;
	Mu__UsageRow *row = row_of(bill, span, payer);

	add_share(bill->answer->arena, span, share, &row->used, &row->n_used);
	for (size_t i = 0; i < row->n_cpu_series; i++) {
		row->cpu_series[i] += share_of(span->series[CPUS][i], share);
		if (of_gpus)
			row->gpu_series[i] += share_of(span->series[DEVICES][i], share);
	}
}

static void count_total(struct bill *bill, const struct reserved_span *span, bool is_charged)
{
	const struct share whole = {0, 1};
	Mu__UsageRow *row = row_of(bill, span, NULL);

	if (counts_as_allocated(span))
		add_share(bill->answer->arena, span, whole, &row->used, &row->n_used);
	if (!is_charged)
		add_share(bill->answer->arena, span, whole, &row->unused, &row->n_unused);
}

static void divide(struct bill *bill, const struct reserved_span *span)
{
	const struct association *all = (const struct association *)bill->associations.data;
	size_t count = bill->associations.len / sizeof *all;
	struct share share = {0};

	if (span->idle_sec[CPUS] <= 0 && span->idle_sec[DEVICES] <= 0)
		return;
	for (size_t i = 0; i < count; i++)
		if (pays(&all[i], span))
			share.count++;
	for (size_t i = 0; i < count && share.index < share.count; i++) {
		if (!pays(&all[i], span))
			continue;
		if (is_visible(bill->answer, all[i].row))
			charge(bill, span, all[i].row, share);
		share.index++;
	}
	if (!answer_hides(bill->answer, VIEW_PRIVATE_JOBS | VIEW_PRIVATE_RESERVATIONS))
		count_total(bill, span, share.count > 0);
}

int reserved_idle_send(const struct reserved_idle *idle, struct answer *to)
{
	MU_CLEANUP(bill_done) struct bill bill = {.answer = to};
	const struct mu_view all = {0};
	const uint8_t *key = NULL;
	size_t len = 0;

	if (!idle->spans)
		return 0;
	int code = source_each(&to->source, SCH_ROW_ASSOC, all, all, note_present, &bill, to->err);

	if (!code)
		code = answer_each_deleted(to, SCH_ROW_ASSOC, note_deleted, &bill);
	for (const struct reserved_span *span = idle->spans; !code && span; span = span->next)
		divide(&bill, span);
	for (const Mu__UsageRow *row;
	     !code && (row = mu_map_seek(&bill.rows, key, len, key != NULL, &key, &len));)
		code = usage_send(to, row);
	return code;
}
