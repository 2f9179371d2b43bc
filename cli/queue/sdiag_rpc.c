/* cli/queue/sdiag_rpc.c: see sdiag_rpc.h. */
#include "cli/queue/sdiag_rpc.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "proto/schema/pb.h"

enum { CONTROLLER_MSEC = 1000 };

struct table {
	Mu__RpcCount **rows;
	size_t count;
};

static uint64_t average_usec(const Mu__RpcCount *row)
{
	return row->count ? row->total_usec / row->count : 0;
}

static int by_id(const void *a, const void *b, void *key)
{
	uint32_t x = (*(Mu__RpcCount *const *)a)->id, y = (*(Mu__RpcCount *const *)b)->id;

	return (x > y) - (x < y);
}

static uint64_t sort_key(const void *row, int option)
{
	const Mu__RpcCount *r = *(Mu__RpcCount *const *)row;

	if (option == OPT_sort_by_id)
		return 0;
	return option == OPT_sort_by_time    ? r->total_usec
	       : option == OPT_sort_by_time2 ? average_usec(r)
					     : r->count;
}

static int largest_first(const void *a, const void *b, void *option)
{
	uint64_t x = sort_key(a, *(int *)option), y = sort_key(b, *(int *)option);

	return x == y ? by_id(a, b, NULL) : x < y ? 1 : -1;
}

static void append(struct cli *c, struct table *t, Mu__RpcCount **rows, size_t count)
{
	Mu__RpcCount **all =
	    (Mu__RpcCount **)mu_arena_alloc(&c->arena, (t->count + count + 1) * sizeof(Mu__RpcCount *));

	for (size_t i = 0; i < t->count + count; i++)
		all[i] = i < t->count ? t->rows[i] : rows[i - t->count];
	*t = (struct table){all, t->count + count};
}

/* Adds up the rows of one ID, and sorts. */
static void total(struct table *t, int option)
{
	size_t kept = 0;

	qsort_r((void *)t->rows, t->count, sizeof(Mu__RpcCount *), by_id, NULL);
	for (size_t i = 0; i < t->count; i++) {
		Mu__RpcCount *row = t->rows[i], *last = kept ? t->rows[kept - 1] : NULL;
		if (last && last->id == row->id) {
			last->count += row->count;
			last->total_usec += row->total_usec;
		} else {
			t->rows[kept++] = row;
		}
	}
	t->count = kept;
	qsort_r((void *)t->rows, t->count, sizeof(Mu__RpcCount *), largest_first, &option);
}

static bool leads(const Mu__DiagReply *diag)
{
	for (size_t i = 0; i < diag->n_metric; i++)
		if (diag->metric[i]->name && strcmp(diag->metric[i]->name, "muster_leader") == 0)
			return diag->metric[i]->value > 0;
	return false;
}

/* The reply of controller INDEX, in the arena of C; NULL if it gives none. */
static Mu__DiagReply *ask_one(struct cli *c, unsigned index)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__DiagAsk ask = MU__DIAG_ASK__INIT;
	struct mu_err err = {0};
	Mu__Reply *reply = NULL;
	struct cli one;

	if (cli_open_one(c, index, &one, &err))
		return NULL;
	one.age_told = true;
	request.ask_case = MU__REQUEST__ASK_DIAG;
	request.diag = &ask;
	if (!cli_ask_within(&one, &request, CONTROLLER_MSEC, &reply, &err) &&
	    reply->answer_case == MU__REPLY__ANSWER_DIAG)
		mu_pb_pack(&reply->diag->base, &packed);
	cli_done(&one);
	return packed.len ? (Mu__DiagReply *)mu_pb_unpack(&mu__diag_reply__descriptor, packed.data,
							  packed.len, &c->arena)
			  : NULL;
}

void sdiag_gather(struct cli *c, const struct cli_args *args, Mu__DiagReply *diag)
{
	static const int orders[] = {OPT_sort_by_id, OPT_sort_by_time, OPT_sort_by_time2};
	struct table types = {0}, users = {0};
	int option = -1;

	for (unsigned i = 0; c->conf.controllers > 1 && !c->followed && i < c->conf.controllers; i++) {
		const Mu__DiagReply *one = ask_one(c, i);
		if (!one)
			continue;
		append(c, &types, one->by_type, one->n_by_type);
		append(c, &users, one->by_user, one->n_by_user);
		if (leads(one)) {
			diag->metric = one->metric;
			diag->n_metric = one->n_metric;
		}
	}
	if (!types.rows) {
		append(c, &types, diag->by_type, diag->n_by_type);
		append(c, &users, diag->by_user, diag->n_by_user);
	}
	for (size_t i = 0; i < sizeof orders / sizeof *orders; i++)
		option = cli_args_has(args, orders[i]) ? orders[i] : option;
	total(&types, option);
	total(&users, option);
	for (size_t i = 0; i < users.count; i++)
		users.rows[i]->name = (char *)cli_user_name(&c->arena, users.rows[i]->id);
	diag->by_type = types.rows;
	diag->n_by_type = types.count;
	diag->by_user = users.rows;
	diag->n_by_user = users.count;
}

static void print_table(const struct cli *c, const char *by, Mu__RpcCount *const *rows, size_t count,
			int name_width, int id_width)
{
	fprintf(c->out, "\nRemote Procedure Call statistics by %s\n", by);
	for (size_t i = 0; i < count; i++)
		fprintf(c->out,
			"\t%-*s(%*u) count:%-6" PRIu64 " ave_time:%-6" PRIu64 " total_time:%" PRIu64 "\n",
			name_width, rows[i]->name ? rows[i]->name : "", id_width, rows[i]->id, rows[i]->count,
			average_usec(rows[i]), rows[i]->total_usec);
}

void sdiag_print_rpcs(const struct cli *c, const Mu__DiagReply *diag)
{
	print_table(c, "message type", diag->by_type, diag->n_by_type, 40, 5);
	print_table(c, "user", diag->by_user, diag->n_by_user, 16, 8);
}

static void json_counts(struct mu_json *j, const Mu__RpcCount *row, bool old_model)
{
	json_number(j, "count", (int64_t)row->count);
	json_number(j, "total_time", (int64_t)row->total_usec);
	if (old_model) {
		json_number(j, "average_time", (int64_t)average_usec(row));
		return;
	}
	json_triple(j, "average_time", true, false, (int64_t)average_usec(row));
}

void sdiag_json_rpcs(const struct cli *c, struct mu_json *j, const Mu__DiagReply *diag)
{
	/* These describe Slurm's queues for single message types, which Muster does not have. */
	static const char *const queue_fields[] = {"queued", "dropped", "cycle_last", "cycle_max"};
	bool old_model = cli_model_has(c->model, FORM_PLAIN_RPC_TIME);

	json_array(j, "rpcs_by_message_type");
	for (size_t i = 0; i < diag->n_by_type; i++) {
		json_object(j, NULL);
		json_number(j, "type_id", diag->by_type[i]->id);
		json_text(j, "message_type", diag->by_type[i]->name);
		json_counts(j, diag->by_type[i], old_model);
		for (size_t k = 0; !old_model && k < sizeof queue_fields / sizeof *queue_fields; k++)
			json_number(j, queue_fields[k], 0);
		json_object_end(j);
	}
	json_array_end(j);
	json_array(j, "rpcs_by_user");
	for (size_t i = 0; i < diag->n_by_user; i++) {
		json_object(j, NULL);
		json_number(j, "user_id", diag->by_user[i]->id);
		json_text(j, "user", diag->by_user[i]->name);
		json_counts(j, diag->by_user[i], old_model);
		json_object_end(j);
	}
	json_array_end(j);
}
