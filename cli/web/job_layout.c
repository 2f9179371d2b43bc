/* cli/web/job_layout.c: see job_layout.h. */
#include "cli/web/job_layout.h"

#include "cli/client/ask.h"
#include "cli/client/query.h"
#include "cli/format/array.h"
#include "cli/format/derived.h"
#include "cli/format/model_parts.h"
#include "proto/base/bits.h"

static void put_ranges(struct mu_json *j, const char *name, const struct mu_bits *bits)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	size_t len = mu_bits_print(bits, NULL, 0);

	mu_bits_print(bits, (char *)mu_buf_grow(&text, len), len + 1);
	with(j, name, &text);
}

static void put_cores(struct mu_json *j, const Mu__AllocNode *node)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits cpus = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits cores = {0};
	uint32_t threads = node->threads_per_core ? node->threads_per_core : 1;

	if (node->cpu_list)
		(void)mu_bits_parse(&cpus, node->cpu_list, UINT16_MAX);
	for (uint32_t cpu = mu_bits_next(&cpus, 0); cpu != UINT32_MAX; cpu = mu_bits_next(&cpus, cpu + 1))
		mu_bits_set(&cores, cpu / threads);
	put_ranges(j, "core_bitmap", &cores);
}

static void put_gres(struct mu_json *j, const Mu__GresGot *gres)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits indexes = {0};

	for (size_t i = 0; i < gres->n_index; i++)
		mu_bits_set(&indexes, gres->index[i]);
	json_object(j, NULL);
	json_text(j, "name", gres->name);
	json_text(j, "type", gres->type);
	json_unsigned(j, "count", gres->count);
	put_ranges(j, "index", &indexes);
	json_object_end(j);
}

static void put_node(struct mu_json *j, const Mu__JobRow *job, const Mu__AllocNode *node)
{
	json_object(j, NULL);
	json_text(j, "node", node->node);
	json_number(j, "sockets_per_node", node->sockets);
	json_number(j, "cores_per_socket", node->cores_per_socket);
	json_unsigned(j, "mem_alloc", node->mem_mib);
	put_cores(j, node);
	some(j, "channel", node->imex_channel ? node->imex_channel : job->imex_channel);
	json_array(j, "gres");
	for (size_t i = 0; i < node->n_gres; i++)
		put_gres(j, node->gres[i]);
	json_array_end(j);
	json_object_end(j);
}

static int find_job(struct web_request *r, Mu__JobRow **ret)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_JOBS);
	struct cli_job_id id;
	uint32_t number = 0;
	void **rows = NULL;
	size_t count = 0;

	if (cli_job_id_parse(&r->arena, r->path_param, &id, &r->err) ||
	    cli_one_job(&r->cli, &id, &number, &r->err))
		return r->err.code;
	query.job = &number;
	query.n_job = 1;
	if (cli_query_all(&r->cli, &query, &mu__job_row__descriptor, &rows, &count, &r->err))
		return r->err.code;
	for (size_t i = 0; i < count; i++) {
		*ret = rows[i];
		if ((*ret)->id == number)
			return 0;
	}
	return mu_fail(&r->err, MU_EJOBID, "Job %s is not in the queue", r->path_param);
}

int web_job_layout(struct web_request *r)
{
	struct cli_model m = {0};
	Mu__JobRow *job = NULL;

	if (find_job(r, &job) || !job)
		return r->err.code;
	cli_jobs_derive(&r->cli, &job, 1, true);
	cli_model_begin(&r->cli, &m);
	json_array(&m.json, "nodes");
	/* A requeued job keeps the nodes of its last run in its row. */
	for (size_t i = 0; job->state != JOB_PENDING && i < job->n_alloc; i++)
		put_node(&m.json, job, job->alloc[i]);
	json_array_end(&m.json);
	return cli_model_end(&m);
}
