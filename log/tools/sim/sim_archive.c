/* log/tools/sim/sim_archive.c: the workload of an archive: what was submitted, by whom, and how long it ran there, with the
 * accounts and reservations that it counts on. */
#include "log/tools/sim/sim.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/credential.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fold.h"
#include "proto/config/partition_nodes.h"
#include "proto/value/array.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "query/audit/history.h"

enum { NODES_MAX = 100000 };
static const char ENFORCE[] = "AccountingStorageEnforce";

struct reader {
	struct sim_work *w;
	struct mu_map by_id;	 /* id of a submission -> index + 1 */
	struct mu_arena arena;	 /* the event at hand */
	const Mu__Config *conf;	 /* borrowed by nobody: in W's arena */
	uint32_t act_cap;
	struct mu_map hardware; /* node name -> the NodeRow that it registered last */
};

static void *keep(struct reader *r, const ProtobufCMessage *m)
{
	struct mu_buf buf = {0};

	mu_pb_pack(m, &buf);
	void *copy = mu_pb_unpack(m->descriptor, buf.data, buf.len, &r->w->arena);
	mu_buf_free(&buf);
	return copy;
}

/* ---- submissions ---- */

static uint32_t tasks_of(const Mu__JobSpec *spec)
{
	struct mu_tasks tasks;

	if (!spec->array || mu_tasks_parse(spec->array, UINT32_MAX, &tasks, NULL))
		return 0;
	uint32_t total = tasks.total;
	mu_tasks_free(&tasks);
	return total;
}

/* A place for each task. Who was held is let go when he was there. */
static void submitted(struct reader *r, const Mu__Author *author, const Mu__JobSpec *spec, int64_t usec, uint32_t id)
{
	const struct sch_sim_job first = {.spec = keep(r, &spec->base), .author = keep(r, &author->base), .submit_usec = usec};
	uint32_t tasks = tasks_of(spec), at = r->w->count + 1;

	for (uint32_t i = 0; i < (tasks ? tasks : 1); i++) {
		struct sch_sim_job *j = sim_work_add(r->w);
		*j = first;
		j->number = i ? 0 : id;
		j->tasks = i ? 0 : tasks;
		j->task_of = i ? at : 0;
	}
	mu_map_put_u64(&r->by_id, id, (void *)(uintptr_t)at);
}

/* The components of a heterogeneous job come as jobs of their own. */
static void submission(struct reader *r, const Mu__Event *e, const struct sch_at *at, uint32_t id)
{
	const Mu__Submitted *s = e->submitted;

	if (!s->spec)
		return;
	submitted(r, e->author, s->spec, at->time_usec, id);
	for (size_t i = 0; i < s->n_component; i++)
		submitted(r, e->author, s->component[i], at->time_usec, id + 1 + (uint32_t)i);
}

/* ---- ends ---- */

static struct sch_sim_job *place_of(struct reader *r, const Mu__JobRow *j)
{
	size_t at = (size_t)mu_map_get_u64(&r->by_id, j->array_job ? j->array_job : j->id);
	struct sch_sim_job *first = at ? &r->w->job[at - 1] : NULL;
	struct mu_tasks tasks;

	if (!first || !j->array_job)
		return first;
	if (!j->has_array_task || mu_tasks_parse(first->spec->array, UINT32_MAX, &tasks, NULL))
		return NULL;
	uint32_t ordinal = mu_tasks_ordinal(&tasks, j->array_task);
	mu_tasks_free(&tasks);
	if (ordinal >= first->tasks)
		return NULL;
	if (j->id != j->array_job) /* Others may name it by this. */
		first[ordinal].number = ordinal ? j->id : first->number;
	return first + ordinal;
}

static void ended(struct reader *r, const struct sch_state *st, uint32_t id)
{
	const Mu__JobRow *j = sch_job(st, id);
	struct sch_sim_job *mine = j && j->start_usec && j->end_usec > j->start_usec ? place_of(r, j) : NULL;

	if (!mine)
		return;
	mine->run_usec = j->end_usec - j->start_usec - j->suspended_usec;
	mine->run_usec = mine->run_usec > 0 ? mine->run_usec : 1;
	mine->exit_code = j->state == JOB_COMPLETED ? 0 : j->exit_code ? j->exit_code : 1;
	if (mine->spec->hold) {
		mine->spec->hold = 0;
		mine->spec->has_begin_usec = 1;
		mine->spec->begin_usec = j->eligible_usec;
	}
}

/* ---- what else the jobs count on ---- */

static void act(struct reader *r, const Mu__Event *e, int64_t usec)
{
	struct sim_work *w = r->w;
	Mu__Event *own = keep(r, &e->base);

	if (w->acts == r->act_cap) {
		struct sch_sim_act *was = w->act;
		r->act_cap = 2 * r->act_cap + 64;
		w->act = mu_arena_alloc(&w->arena, r->act_cap * sizeof w->act[0]);
		if (was)
			memcpy(w->act, was, w->acts * sizeof was[0]);
	}
	own->request = NULL;
	w->act[w->acts++] = (struct sch_sim_act){usec, own};
}

static void reconfigured(struct reader *r, const Mu__Config *conf, int64_t usec)
{
	if (strcmp(mu_conf_AccountingStorageEnforce(r->conf), mu_conf_AccountingStorageEnforce(conf)) != 0)
		r->w->enforced_usec = usec;
	r->conf = keep(r, &conf->base);
}

static void registered(struct reader *r, const struct sch_state *st, const Mu__NodeRow *inventory)
{
	const Mu__NodeRow *row = inventory && inventory->name ? sch_node(st, inventory->name) : NULL;

	if (row)
		mu_map_put_str(&r->hardware, row->name, keep(r, &row->base));
}

static void forget_nodes(struct reader *r, const char *list)
{
	char **names;
	size_t count;

	if (mu_hostlist_expand(list, NODES_MAX, &r->arena, &names, &count, NULL) == 0)
		while (count--)
			(void)mu_map_del_str(&r->hardware, names[count]);
}

/* Those that have registered, and were not deleted or defined in CONFIG later. */
static void add_dynamic_nodes(struct reader *r, Mu__Config *config)
{
	MU_CLEANUP(mu_map_clear) struct mu_map defined = {0};
	Mu__NodeConf **nodes = mu_arena_alloc(&r->w->arena, (r->hardware.count + 1) * sizeof *nodes);
	struct mu_view name = {0};
	size_t count = 0;

	for (size_t i = 0; i < config->n_node; i++)
		mu_map_put_str(&defined, config->node[i]->name, config);
	for (Mu__NodeRow *row; (row = mu_map_seek(&r->hardware, name.data, name.len, name.data != NULL, &name.data, &name.len));)
		if (row->flags & NODE_FLAG_DYNAMIC_NORM && !mu_map_get_str(&defined, row->name))
			nodes[count++] = row->conf;
	if (count)
		mu_conf_add_nodes(config, nodes, count, &r->w->arena);
}

/* The last configuration with one entry per node, each with the size that it had where its line gives none. */
static int last_machine(struct reader *r, Mu__Config **ret, struct mu_err *err)
{
	int code = mu_conf_expand(r->conf, NODES_MAX, &r->w->arena, ret, err);

	if (!code)
		add_dynamic_nodes(r, *ret);
	for (size_t i = 0; !code && i < (*ret)->n_node; i++) {
		Mu__NodeConf *n = (*ret)->node[i];
		const Mu__NodeRow *row = mu_map_get_str(&r->hardware, n->name);

		if (row && !n->cpus) {
			n->has_cpus = n->has_sockets = n->has_cores_per_socket = n->has_threads_per_core = 1;
			n->cpus = row->cpus;
			n->sockets = row->sockets;
			n->cores_per_socket = row->cores_per_socket;
			n->threads_per_core = row->threads_per_core;
		}
		if (row && !n->real_memory_mib) {
			n->has_real_memory_mib = 1;
			n->real_memory_mib = row->real_memory_mib;
		}
	}
	return code;
}

void sim_archive_delay_enforcement(struct sim_work *w, Mu__Config **conf)
{
	struct reader r = {.w = w, .act_cap = w->acts};
	Mu__Author root = MU__AUTHOR__INIT;
	Mu__ConfigSet set = MU__CONFIG_SET__INIT;
	Mu__Event event = MU__EVENT__INIT;

	if (!w->count || w->job[0].submit_usec >= w->enforced_usec)
		return;
	root.has_uid = root.has_operator_ = root.operator_ = 1;
	root.user = (char *)"root";
	root.verifier = mu_credential_name(MU_CREDENTIAL_SOCKET);
	set.config = mu_conf_fold(*conf, &w->arena);
	event.author = &root;
	event.kind_case = MU__EVENT__KIND_CONFIG_SET;
	event.config_set = &set;
	act(&r, &event, w->enforced_usec);
	Mu__Config *open = *conf = keep(&r, &(*conf)->base);
	for (size_t i = 0; i < open->n_key; i++)
		if (strcmp(open->key[i]->key, ENFORCE) == 0)
			open->key[i]->value = (char *)"none";
}

static int look(void *arg, const struct sch_state *st, const struct sch_at *at, const uint8_t *bytes, size_t len, const struct sch_verdict *verdict)
{
	struct reader *r = arg;

	if (!r->conf && sch_founded(st)) {
		r->w->begin_usec = at->time_usec;
		r->conf = keep(r, &sch_config(st)->base);
	}
	if (!verdict || verdict->code || verdict->repeated)
		return 0;
	mu_arena_reset(&r->arena);
	const Mu__Event *e = (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes, len, &r->arena);
	if (!e)
		return MU_ECORRUPT;
	if (e->kind_case == MU__EVENT__KIND_SUBMITTED)
		submission(r, e, at, verdict->job);
	else if (e->kind_case == MU__EVENT__KIND_ATTEMPT_ENDED)
		ended(r, st, e->attempt_ended->job);
	else if (e->kind_case == MU__EVENT__KIND_CONFIG_SET)
		reconfigured(r, sch_config(st), at->time_usec);
	else if (e->kind_case == MU__EVENT__KIND_NODES_CHANGED && e->nodes_changed->remove)
		forget_nodes(r, e->nodes_changed->remove);
	else if (e->kind_case == MU__EVENT__KIND_NODE_REGISTERED)
		registered(r, st, e->node_registered->inventory);
	else if (e->kind_case == MU__EVENT__KIND_PARTITION_UPDATE && e->partition_update->create)
		act(r, e, at->time_usec);
	else if (e->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED || e->kind_case == MU__EVENT__KIND_RESERVATION_CHANGED)
		act(r, e, at->time_usec);
	return 0;
}

/* ---- jobs that never ran say nothing of how long they would have ---- */

/* Moves what ran of the array at FROM to TO; how many tasks that is. Its list names only those. */
static uint32_t keep_tasks(struct sim_work *w, uint32_t from, uint32_t to)
{
	const struct sch_sim_job first = w->job[from];
	struct mu_tasks tasks;
	struct mu_bits ran = {0};
	struct mu_buf list = {0};
	uint32_t kept = 0;

	if (mu_tasks_parse(first.spec->array, UINT32_MAX, &tasks, NULL))
		return 0;
	for (uint32_t i = 0; i < first.tasks; i++) {
		if (w->job[from + i].run_usec <= 0)
			continue;
		mu_bits_set(&ran, mu_tasks_index(&tasks, i));
		w->job[to + kept] = w->job[from + i];
		w->job[to + kept].tasks = 0;
		w->job[to + kept].task_of = to + 1;
		kept++;
	}
	if (kept) {
		w->job[to].task_of = 0;
		w->job[to].tasks = kept;
		w->job[to].number = first.number;
	}
	if (kept && kept < first.tasks) {
		mu_array_print(&ran, tasks.throttle, &list);
		mu_buf_add(&list, "", 1);
		first.spec->array = mu_arena_strdup(&w->arena, (const char *)list.data);
	}
	mu_buf_free(&list);
	mu_bits_free(&ran);
	mu_tasks_free(&tasks);
	return kept;
}

static void drop_unknown(struct sim_work *w)
{
	uint32_t kept = 0, length = 1;

	for (uint32_t i = 0; i < w->count; i += length) {
		length = w->job[i].tasks ? w->job[i].tasks : 1;
		if (w->job[i].tasks)
			kept += keep_tasks(w, i, kept);
		else if (w->job[i].run_usec > 0)
			w->job[kept++] = w->job[i];
	}
	w->dropped += w->count - kept;
	w->count = kept;
}

int sim_archive_read(const char *dir, struct sim_work *w, Mu__Config **ret_conf, struct mu_err *err)
{
	struct reader r = {.w = w};
	struct hist_replay replay;
	struct view *v = NULL;
	uint64_t bad = 0;
	int code = view_open(mu_arena_printf(&w->arena, "%s/view", dir), true, &v, err);

	if (!code)
		code = hist_walk(v, 0, 0, look, &r, &replay, &bad, err);
	view_close(v);
	if (!code && r.conf)
		code = last_machine(&r, ret_conf, err);
	mu_map_clear(&r.hardware);
	mu_map_clear(&r.by_id);
	mu_arena_free(&r.arena);
	if (code)
		return code;
	drop_unknown(w);
	if (!r.conf || !w->count)
		return mu_fail(err, MU_ENOENT, "%s contains no job with both a start and an end", dir);
	return 0;
}
