/* cli/format/model_job.c: a job of the queue as JSON or YAML, from the rows of proto/value/job_fields.def. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args/filter.h"
#include "cli/args/option.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/query.h"
#include "cli/client/query_fields.h"
#include "cli/format/array.h"
#include "cli/format/derived.h"
#include "cli/format/job_field.h"
#include "cli/format/job_request.h"
#include "cli/format/job_value.h"
#include "cli/format/model.h"
#include "cli/format/model_parts.h"
#include "cli/format/model_schema.h"
#include "cli/format/sluid.h"
#include "proto/base/alloc.h"
#include "proto/base/bits.h"
#include "proto/schema/pb.h"
#include "proto/value/spec_hints.h"

enum { NAMED_JOBS_MAX = 1000 }; /* Beyond these, a query asks for all jobs. */

/* One member that is being written. */
struct member {
	struct mu_json *json;
	const char *name;
	const struct cli *cli;
	const Mu__JobRow *job;
	struct mu_buf *text; /* the value of a text field; otherwise free for the writer's use */
	bool set;
	int64_t number; /* 0 if not set */
};

static void as_string(const struct member *m)
{
	with(m->json, m->name, m->text);
}

static void as_integer(const struct member *m)
{
	json_number(m->json, m->name, m->number);
}

static void as_boolean(const struct member *m)
{
	json_bool(m->json, m->name, m->number != 0);
}

static void as_optional(const struct member *m)
{
	json_triple(m->json, m->name, m->set, false, m->number);
}

/* The schema's optional number, for which Slurm gives 0 rather than "not set". */
static void as_set(const struct member *m)
{
	json_triple(m->json, m->name, true, false, m->number);
}

static void as_limit(const struct member *m)
{
	json_triple(m->json, m->name, m->set, !m->set, m->number);
}

static void as_batch_file(const struct member *m)
{
	bool batch = cli_job_spec(m->job)->batch || m->job->het_offset; /* only the first component says so */

	json_bytes(m->json, m->name, m->text->data, batch ? m->text->len : 0);
}

static void as_real(const struct member *m)
{
	json_triple_real(m->json, m->name, m->set, false, (double)m->number);
}

static void as_time(const struct member *m)
{
	when(m->json, m->name, m->number);
}

static void as_minutes(const struct member *m)
{
	json_triple(m->json, m->name, m->number > 0, (m->number < 0), m->number > 0 ? m->number / 60 : 0);
}

static void as_set_minutes(const struct member *m)
{
	json_triple(m->json, m->name, m->number >= 0, m->number < 0, m->number / 60);
}

static void as_exit(const struct member *m)
{
	exit_code(m->json, m->name, EXIT_CODE_OF(m->number), EXIT_SIGNAL_OF(m->number));
}

static void as_task_string(const struct member *m)
{
	json_bytes(m->json, m->name, m->text->data, m->job->has_array_task ? 0 : m->text->len);
}

static void as_reason(const struct member *m)
{
	json_text(m->json, m->name, cli_job_reason_word(m->job));
}

/* The base state comes first, then a flag such as COMPLETING. */
static void as_state(const struct member *m)
{
	const Mu__JobRow *job = m->job;
	uint32_t base = job->state, shown = cli_job_state(job);

	if (base == JOB_COMPLETING && job->requeue_after)
		base = JOB_PENDING;
	else if (base == JOB_COMPLETING && job->end_state)
		base = job->end_state;
	json_array(m->json, m->name);
	json_text(m->json, NULL, mu_job_state_long(base));
	if (shown != base &&
	    (shown != JOB_EXPEDITING || cli_model_has(m->cli->model, FORM_EXPEDITE_AND_SEGMENT_FLAGS)))
		json_text(m->json, NULL, mu_job_state_long(shown));
	json_array_end(m->json);
}

static void as_mail_types(const struct member *m)
{
	mu_buf_reset(m->text);
	job_put_mail_types(cli_job_spec(m->job), true, m->text);
	cli_model_words(m->json, m->name, m->text->len ? (char *)m->text->data : "");
}

static void as_profile(const struct member *m)
{
	for (size_t i = 0; i < m->text->len; i++)
		m->text->data[i] = (uint8_t)toupper(m->text->data[i]);
	cli_model_words(m->json, m->name, m->text->len ? (char *)m->text->data : "NOT_SET");
}

/* Also writes the two older members that say the same. */
static void as_sharing(const struct member *m)
{
	static const struct {
		const char *shown, *shared, *exclusive;
	} words[] = {{"NO", "none", "true"},   {"USER", "user", "user"},	  {"MCS", "mcs", "mcs"},
		     {"TOPO", "topo", "topo"}, {"YES", "oversubscribe", "false"}, {NULL, "", ""}};
	size_t i = 0;

	while (words[i].shown && strcmp(words[i].shown, (char *)m->text->data) != 0)
		i++;
	cli_model_enum(m->json, m->cli, m->name, words[i].shared);
	cli_model_enum(m->json, m->cli, "exclusive", words[i].exclusive);
	json_bool(m->json, "oversubscribe", strcmp(words[i].exclusive, "true") != 0);
}

static void as_flags(const struct member *m)
{
	const Mu__JobRow *job = m->job;
	const Mu__JobSpec *spec = cli_job_spec(job);
	bool has_later_flags = cli_model_has(m->cli->model, FORM_EXPEDITE_AND_SEGMENT_FLAGS);
	const struct {
		const char *name;
		bool set;
	} flags[] = {
	    {"KILL_INVALID_DEPENDENCY", spec->kill_on_invalid_dep},
	    {"NO_KILL_INVALID_DEPENDENCY", spec->has_kill_on_invalid_dep && !spec->kill_on_invalid_dep},
	    {"GRES_BINDING_ENFORCED", spec->near_gpus},
	    {"GRES_BINDING_DISABLED", spec->any_cpus},
	    {"SPREAD_JOB", spec->spread_job},
	    {"PREFER_MINIMUM_NODE_COUNT", spec->use_min_nodes},
	    {"JOB_WAS_RUNNING", job->attempt > 0},
	    {"EXACT_TASK_COUNT_REQUESTED", spec->has_ntasks},
	    {"EXACT_CPU_COUNT_REQUESTED", spec->has_cpus_per_task},
	    {"EXACT_MEMORY_REQUESTED", spec->has_mem_node_mib || spec->has_mem_cpu_mib},
	    {"CRON_JOB", spec->cron != NULL},
	    {"HETEROGENEOUS_JOB", job->het_job != 0},
	    {"DEPENDENT", job->state == JOB_PENDING && job->reason == REASON_Dependency},
	    {"USING_DEFAULT_ACCOUNT", !spec->account},
	    {"USING_DEFAULT_QOS", !spec->qos},
	    {"USING_DEFAULT_WCKEY", !spec->wckey},
	    {"SPREAD_SEGMENTS", has_later_flags && spec->spread_segments},
	    {"CONSOLIDATE_SEGMENTS", has_later_flags && spec->consolidate_segments},
	    {"EXPEDITED_REQUEUE", has_later_flags && spec->expedite},
	};

	json_array(m->json, m->name);
	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		if (flags[i].set)
			json_text(m->json, NULL, flags[i].name);
	json_array_end(m->json);
}

/* ---- the allocation ---- */

/* A requeued job keeps the nodes of its last run in its row. */
static size_t allocated_nodes(const Mu__JobRow *job)
{
	return job->state == JOB_PENDING ? 0 : job->n_alloc;
}

static void as_gres_detail(const struct member *m)
{
	json_array(m->json, m->name);
	for (size_t i = 0; i < allocated_nodes(m->job); i++) {
		mu_buf_reset(m->text);
		cli_node_gres_given(m->job->alloc[i], m->text);
		if (m->text->len)
			with(m->json, NULL, m->text);
	}
	json_array_end(m->json);
}

static bool has_core(const Mu__AllocNode *node, const struct mu_bits *cpus, uint32_t socket, uint32_t core)
{
	uint32_t first_cpu = (socket * node->cores_per_socket + core) * node->threads_per_core;

	return mu_bits_next(cpus, first_cpu) < first_cpu + node->threads_per_core;
}

/* Only the allocated cores, with their numbers as the names of members. */
static void put_flat_sockets(struct mu_json *j, const Mu__AllocNode *node)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits cpus = {0};
	struct model_path p = {.json = j};

	if (node->cpu_list)
		(void)mu_bits_parse(&cpus, node->cpu_list, UINT16_MAX);
	cli_model_path(&p, "sockets.");
	for (uint32_t socket = 0; socket < node->sockets; socket++)
		for (uint32_t core = 0; core < node->cores_per_socket; core++)
			if (has_core(node, &cpus, socket, core))
				json_text(j,
					  cli_model_path(&p, mu_arena_printf(&arena, "sockets.%u.cores.%u",
									     socket, core)),
					  "allocated");
	cli_model_path(&p, "");
}

static void put_flat_nodes(struct mu_json *j, const Mu__JobRow *job)
{
	json_text(j, "nodes", cli_job_nodes(job));
	json_number(j, "allocated_cores", job->cpus_total);
	json_number(j, "allocated_cpus", job->cpus_total);
	json_number(j, "allocated_hosts", job->node_count);
	json_array(j, "allocated_nodes");
	for (size_t i = 0; i < allocated_nodes(job); i++) {
		json_object(j, NULL);
		put_flat_sockets(j, job->alloc[i]);
		json_text(j, "nodename", job->alloc[i]->node);
		json_number(j, "cpus_used", job->alloc[i]->cpus);
		json_number(j, "memory_used", (int64_t)job->alloc[i]->mem_mib);
		json_number(j, "memory_allocated", (int64_t)job->alloc[i]->mem_mib);
		json_object_end(j);
	}
	json_array_end(j);
}

/* Empty unless cli_jobs_derive has found the node's layout. */
static void put_sockets(struct mu_json *j, const Mu__AllocNode *node)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits cpus = {0};

	if (node->cpu_list)
		(void)mu_bits_parse(&cpus, node->cpu_list, UINT16_MAX);
	json_array(j, "sockets");
	for (uint32_t socket = 0; socket < node->sockets; socket++) {
		json_object(j, NULL);
		json_number(j, "index", socket);
		json_array(j, "cores");
		for (uint32_t core = 0; core < node->cores_per_socket; core++) {
			bool allocated = has_core(node, &cpus, socket, core);

			json_object(j, NULL);
			json_number(j, "index", core);
			cli_model_words(j, "status", allocated ? "ALLOCATED" : "UNALLOCATED");
			json_object_end(j);
		}
		json_array_end(j);
		json_object_end(j);
	}
	json_array_end(j);
}

static void put_nodes(struct mu_json *j, const Mu__JobRow *job)
{
	const char *sharing = job_oversubscribe(job);
	bool whole = strcmp(sharing, "NO") == 0;

	json_object(j, "nodes");
	json_number(j, "count", job->state == JOB_PENDING ? 0 : job->node_count);
	cli_model_words(j, "select_type",
			whole			      ? "RESERVED"
			: strcmp(sharing, "YES") == 0 ? "AVAILABLE"
						      : "ONE_ROW");
	json_text(j, "list", cli_job_nodes(job));
	json_bool(j, "whole", whole);
	json_array(j, "allocation");
	for (size_t i = 0; i < allocated_nodes(job); i++) {
		const Mu__AllocNode *node = job->alloc[i];

		json_object(j, NULL);
		json_number(j, "index", (int64_t)i);
		json_text(j, "name", node->node);
		json_object(j, "cpus");
		json_number(j, "count", node->cpus);
		json_number(j, "used", node->cpus);
		json_text(j, "list", node->cpu_list);
		json_object_end(j);
		json_object(j, "memory");
		json_number(j, "used", (int64_t)node->mem_mib);
		json_number(j, "allocated", (int64_t)node->mem_mib);
		json_object_end(j);
		put_sockets(j, node);
		json_object_end(j);
	}
	json_array_end(j);
	json_object_end(j);
}

static void as_resources(const struct member *m)
{
	bool flat = cli_model_has(m->cli->model, FORM_FLAT_JOB_RESOURCES);
	bool allocated = m->job->state != JOB_PENDING && m->job->start_usec;

	if (!allocated && !flat) {
		if (!cli_model_wants_exact(m->cli)) /* The schema allows no null. */
			json_null(m->json, m->name);
		return;
	}
	json_object(m->json, m->name);
	if (!allocated) {
		json_object_end(m->json);
		return;
	}
	if (flat) {
		put_flat_nodes(m->json, m->job);
	} else {
		cli_model_select_type(m->json, m->cli,
				      m->cli->conf.select ? m->cli->conf.select : "CR_Core_Memory");
		put_nodes(m->json, m->job);
	}
	json_number(m->json, "cpus", m->job->cpus_total);
	some(m->json, "threads_per_core", cli_job_spec(m->job)->threads_per_core);
	json_object_end(m->json);
}

static const struct {
	const char *name;
	void (*write)(const struct member *m);
} members[] = {
#define JSON(name, writer) name, writer
#define NONE NULL, NULL
#define MU_JOB_FIELD(id, type, value, reads, show, update, column, json, ...) {json},
#include "proto/value/job_fields.def"
};

/* Members that are no field of scontrol or squeue. */
static void put_other_members(struct mu_json *j, const Mu__JobRow *job)
{
	json_number(j, "required_switches", cli_job_spec(job)->switches);
	some(j, "cpu_frequency_governor",
	     cli_cpu_governor_number(mu_spec_hint(cli_job_spec(job), "cpu-freq")));
	cli_model_words(j, "job_size_str", "");
	cli_model_words(j, "show_flags", "");
	json_object(j, "power");
	cli_model_words(j, "flags", "");
	json_object_end(j);
	json_object(j, "step_id");
	json_text(j, "sluid", cli_job_sluid(job).text);
	some(j, "job_id", job->id);
	some(j, "step_het_component", 0);
	json_text(j, "step_id", "");
	json_object_end(j);
	json_number(j, "memory_update_delay", 0);
	json_number(j, "memory_update_margin", 0);
}

static struct cli_cell cell_of(const struct cli *c, const Mu__JobRow *job)
{
	return (struct cli_cell){
	    .job = job, .cluster = c->conf.cluster, .now_usec = c->now_usec, .tracked_tres = c->tracked_tres};
}

/* TEXT is a scratch buffer. */
static void put_field(struct mu_json *j, const struct cli *c, const struct cli_cell *cell,
		      enum cli_job_field field, const char *name, struct mu_buf *text)
{
	mu_buf_reset(text);
	int64_t number = cli_job_field_get(field, cell, text);
	bool set = number != JOB_UNSET;

	members[field].write(&(struct member){j, name, c, cell->job, text, set, set ? number : 0});
}

/* Most fields of a job have the same value as in the job before it, so a listing copies their output. */
struct last_member {
	bool is_reusable; /* its writer reads only the value */
	bool is_known;
	int64_t number;
	struct mu_buf text, output;
};

static bool reads_only_value(void (*write)(const struct member *m))
{
	static void (*const writers[])(const struct member *m) = {
	    as_string, as_integer, as_boolean,	   as_optional, as_set,	    as_limit,  as_real,
	    as_time,   as_minutes, as_set_minutes, as_exit,	as_profile, as_sharing};

	for (size_t i = 0; i < sizeof writers / sizeof *writers; i++)
		if (write == writers[i])
			return true;
	return false;
}

/* As put_field. The output begins with a separator, so the open object must have a member already. */
static void put_reusable_field(struct mu_json *j, const struct cli *c, const struct cli_cell *cell,
			       enum cli_job_field field, struct last_member *last, struct mu_buf *text)
{
	if (text->len)
		mu_buf_reset(text);
	int64_t number = cli_job_field_get(field, cell, text);
	bool is_same = last->is_known && last->number == number && last->text.len == text->len &&
		       (!text->len || memcmp(last->text.data, text->data, text->len) == 0);

	if (!is_same) {
		struct mu_json apart = *j;
		bool set = number != JOB_UNSET;

		last->is_known = true;
		last->number = number;
		mu_buf_reset(&last->text);
		mu_buf_add(&last->text, text->data, text->len);
		mu_buf_reset(&last->output);
		apart.out = &last->output;
		apart.drain = NULL;
		members[field].write(
		    &(struct member){&apart, members[field].name, c, NULL, text, set, set ? number : 0});
	}
	mu_buf_add(j->out, last->output.data, last->output.len);
}

static bool waits_in_several_partitions(const Mu__JobRow *job)
{
	return job->state == JOB_PENDING && job->priority && cli_job_spec(job)->n_partition > 1;
}

struct cli_job_listing {
	struct cli *cli;
	struct cli_model model; /* begun with the first batch */
	bool only_states;
	struct cli_job_sources sources;
	struct mu_map priorities; /* "JOB PARTITION" -> PriorityRow. PrivateData may hide those. */
	bool has_some_priorities, has_all_priorities;
	struct last_member last[JOB_FIELD_COUNT];
};

struct job_namer {
	struct cli *cli;
	Mu__Query *query;
	struct mu_arena scratch;
};

static void name_if_in_several_partitions(void *arg, struct mu_view row)
{
	struct job_namer *n = arg;

	mu_arena_reset(&n->scratch);
	const Mu__JobRow *job =
	    (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row.data, row.len, &n->scratch);

	if (job && waits_in_several_partitions(job) && n->query->n_job <= NAMED_JOBS_MAX)
		cli_filter_job(n->cli, n->query, job->id);
}

/* Makes QUERY name all jobs that wait in several partitions, or none if they cannot be found. */
static void name_whole_queue(struct cli *c, Mu__Query *query)
{
	struct job_namer namer = {.cli = c, .query = query};
	Mu__Query pending = cli_query_for(MU__WHAT__WHAT_JOBS);

	pending.state = &(uint32_t){JOB_PENDING};
	pending.n_state = 1;
	pending.has_slim = pending.slim = true;
	cli_job_fields_add(&pending, "priority spec.partition", &c->arena);
	*query = cli_query_for(query->what);
	if (cli_query(c, &pending, name_if_in_several_partitions, &namer, &(struct mu_err){0}))
		query->n_job = 0;
	mu_arena_free(&namer.scratch);
}

/* Each query loads the nodes, so the second batch that needs one asks for all further batches too. */
static void load_priorities(struct cli_job_listing *l, Mu__JobRow *const *jobs, size_t count)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_PRIORITY);
	struct cli *c = l->cli;
	void **rows = NULL;
	size_t found = 0;

	if (l->has_all_priorities)
		return;
	for (size_t i = 0; i < count && query.n_job <= NAMED_JOBS_MAX; i++)
		if (waits_in_several_partitions(jobs[i]))
			cli_filter_job(c, &query, jobs[i]->id);
	if (!query.n_job)
		return;
	if (l->has_some_priorities)
		name_whole_queue(c, &query);
	l->has_all_priorities = l->has_some_priorities || query.n_job > NAMED_JOBS_MAX;
	l->has_some_priorities = true;
	if (query.n_job > NAMED_JOBS_MAX)
		query.n_job = 0;
	if (cli_query_all(c, &query, &mu__priority_row__descriptor, &rows, &found, &(struct mu_err){0}))
		return;
	for (size_t i = 0; i < found; i++) {
		Mu__PriorityRow *row = rows[i];

		mu_map_put_str(&l->priorities, mu_arena_printf(&c->arena, "%u %s", row->job, row->partition),
			       row);
	}
}

static void put_priorities(struct mu_json *j, const Mu__JobRow *job, const struct mu_map *priorities)
{
	json_array(j, "priority_by_partition");
	for (size_t i = 0; waits_in_several_partitions(job) && i < job->spec->n_partition; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf key = {0};

		mu_buf_printf(&key, "%u %s", job->id, job->spec->partition[i]);
		const Mu__PriorityRow *row = mu_map_get_str(priorities, (char *)key.data);

		json_object(j, NULL);
		json_text(j, "partition", job->spec->partition[i]);
		json_number(j, "priority", row ? row->priority : job->priority);
		json_object_end(j);
	}
	json_array_end(j);
}

/* LAST has an element for each field, or is NULL. */
static void put_job(struct mu_json *j, const struct cli *c, const Mu__JobRow *job,
		    const struct mu_map *priorities, struct last_member *last)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const struct cli_cell cell = cell_of(c, job);

	json_object(j, NULL);
	for (enum cli_job_field field = 0; field < JOB_FIELD_COUNT; field++) {
		if (last && last[field].is_reusable && j->some)
			put_reusable_field(j, c, &cell, field, &last[field], &text);
		else if (members[field].name)
			put_field(j, c, &cell, field, members[field].name, &text);
	}
	if (!json_is_omitted(j, "stdout_expanded")) {
		put_field(j, c, &cell, JOB_FIELD_std_in, "stdin_expanded", &text);
		put_field(j, c, &cell, JOB_FIELD_std_out, "stdout_expanded", &text);
		put_field(j, c, &cell, JOB_FIELD_std_err, "stderr_expanded", &text);
	}
	put_priorities(j, job, priorities);
	put_other_members(j, job);
	json_object_end(j);
}

void cli_model_job(struct mu_json *j, const struct cli *c, const Mu__JobRow *job)
{
	put_job(j, c, job, &(struct mu_map){0}, NULL);
}

void cli_model_record_fields(struct mu_json *j, const struct cli *c, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const struct cli_cell cell = cell_of(c, job);

#define MU_JOB_RECORD(id, name) put_field(j, c, &cell, JOB_FIELD_##id, name, &text);
#include "proto/value/job_outputs.def"
}

static void put_job_state(void *arg, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf id = {0};
	struct cli_model *m = arg;

	cli_job_name(job, &id);
	json_object(&m->json, NULL);
	with(&m->json, "job_id", &id);
	as_state(&(struct member){.json = &m->json, .name = "state", .cli = m->cli, .job = job});
	/* Scripts read job_state in squeue's output. REST clients may refuse a member that Slurm's schema lacks. */
	if (!cli_caller())
		as_state(&(struct member){.json = &m->json, .name = "job_state", .cli = m->cli, .job = job});
	json_object_end(&m->json);
}

struct cli_job_listing *cli_job_listing_new(struct cli *c, bool only_states)
{
	struct cli_job_listing *l = mu_calloc(1, sizeof *l);

	l->cli = c;
	l->only_states = only_states;
	for (enum cli_job_field field = 0; field < JOB_FIELD_COUNT; field++)
		l->last[field].is_reusable = reads_only_value(members[field].write);
	return l;
}

static void begin_listing(struct cli_job_listing *l)
{
	if (l->model.cli)
		return;
	cli_model_begin_as(l->cli, &l->model, l->only_states ? NULL : "jobs_reply");
	json_array(&l->model.json, "jobs");
}

void cli_job_listing_add(struct cli_job_listing *l, Mu__JobRow **jobs, size_t count, struct mu_arena *arena)
{
	if (count && !l->only_states) {
		load_priorities(l, jobs, count);
		cli_jobs_derive_from(l->cli, &l->sources, jobs, count, true, arena);
		(void)cli_model_tracked_tres(l->cli);
	}
	begin_listing(l);
	for (size_t i = 0; i < count; i++) {
		if (l->only_states)
			cli_job_each(jobs[i], put_job_state, &l->model);
		else
			put_job(&l->model.json, l->cli, jobs[i], &l->priorities, l->last);
	}
}

void cli_job_listing_end(struct cli_job_listing *l)
{
	begin_listing(l);
	cli_model_records_end(&l->model);
	/* Backfill follows every change, so it is as recent as the rows. */
	when(&l->model.json, "last_backfill", l->cli->now_usec);
	cli_model_last_update(&l->model);
	(void)cli_model_end(&l->model);
}

void cli_job_listing_fail(struct cli_job_listing *l, const struct mu_err *err)
{
	if (!l->model.cli || l->cli->result)
		return;
	l->model.failure = err;
	cli_job_listing_end(l);
}

void cli_job_listing_free(struct cli_job_listing *l)
{
	if (!l)
		return;
	for (enum cli_job_field field = 0; field < JOB_FIELD_COUNT; field++) {
		mu_buf_free(&l->last[field].text);
		mu_buf_free(&l->last[field].output);
	}
	mu_buf_free(&l->model.out);
	cli_job_sources_done(&l->sources);
	mu_map_clear(&l->priorities);
	free(l);
}

static int list_all(struct cli *c, bool only_states, Mu__JobRow **jobs, size_t count)
{
	struct cli_job_listing *l = cli_job_listing_new(c, only_states);

	cli_job_listing_add(l, jobs, count, &c->arena);
	cli_job_listing_end(l);
	cli_job_listing_free(l);
	return 0;
}

int cli_model_job_states(struct cli *c, Mu__JobRow **jobs, size_t count)
{
	return list_all(c, true, jobs, count);
}

int cli_model_jobs(struct cli *c, Mu__JobRow **jobs, size_t count)
{
	return list_all(c, false, jobs, count);
}
