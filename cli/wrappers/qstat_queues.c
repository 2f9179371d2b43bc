/* See qstat_queues.h. */
#include "cli/wrappers/qstat_queues.h"

#include <inttypes.h>
#include <string.h>

#include "cli/args/filter.h"
#include "cli/client/query.h"
#include "cli/wrappers/jobs.h"
#include "proto/value/states.h"

static bool has_state(const Mu__PartitionConf *conf, const char *state)
{
	return conf->state && strcmp(conf->state, state) == 0;
}

static bool accepts_jobs(const Mu__PartitionConf *conf)
{
	return !has_state(conf, "DRAIN") && !has_state(conf, "INACTIVE");
}

static bool starts_jobs(const Mu__PartitionConf *conf)
{
	return !has_state(conf, "DOWN") && !has_state(conf, "INACTIVE");
}

static const char *yes_or_no(bool yes)
{
	return yes ? "yes" : "no";
}

static void print_states(struct cli *c, Mu__PartitionRow **rows, size_t count, bool full)
{
	if (!full)
		fputs("Queue              Max   Tot   Ena   Str   Que   Run   Hld   Wat   Trn   Ext T\n"
		      "----------------   ---   ---   ---   ---   ---   ---   ---   ---   ---   --- -\n",
		      c->out);
	for (size_t i = 0; i < count; i++) {
		const Mu__PartitionConf *conf = rows[i]->conf;
		const char *enabled = yes_or_no(accepts_jobs(conf)), *started = yes_or_no(starts_jobs(conf));

		if (full)
			fprintf(c->out,
				"Queue:\t%s\n\tqueue_type = Execution\n\tresources_default.nodes = %u\n"
				"\tenabled = %s\n\tstarted = %s\n\n",
				conf->name, rows[i]->total_nodes, enabled, started);
		else
			fprintf(c->out,
				"%-16.16s     ?     ?   %3s   %3s     ?     ?     ?     ?     ?     ? E\n",
				conf->name, enabled, started);
	}
}

static int print_limits(struct cli *c, Mu__PartitionRow **rows, size_t count, struct mu_err *err)
{
	struct wrapper_jobs jobs;
	size_t all_running = 0, all_queued = 0;

	if (wrapper_jobs_load(c, &(struct wrapper_filter){0}, &jobs, err))
		return err->code;
	fputs("Queue            Memory CPU Time Walltime Node  Run Que Lm State\n"
	      "---------------- ------ -------- -------- ----  --- --- -- -----\n",
	      c->out);
	for (size_t i = 0; i < count; i++) {
		const Mu__PartitionConf *conf = rows[i]->conf;
		const char *time = "   --    ", *nodes = "--";
		size_t running = 0, queued = 0;

		for (size_t k = 0; k < jobs.count; k++) {
			if (!jobs.row[k]->partition || !cli_in_list(jobs.row[k]->partition, conf->name))
				continue;
			if (jobs.row[k]->state == JOB_PENDING)
				queued++;
			else
				running++;
		}
		if (conf->max_time_sec > 0)
			time = mu_arena_printf(&c->arena, "%02" PRId64 ":%02" PRId64 ":00",
					       conf->max_time_sec / 3600, conf->max_time_sec / 60 % 60);
		if (conf->has_max_nodes)
			nodes = mu_arena_printf(&c->arena, "%u", conf->max_nodes);
		fprintf(c->out, "%-16.16s   --      --    %s %3s  %3zu %3zu --  %c %c \n", conf->name, time,
			nodes, running, queued, accepts_jobs(conf) ? 'E' : 'D',
			starts_jobs(conf) ? 'R' : 'S');
		all_running += running;
		all_queued += queued;
	}
	fprintf(c->out, "%47s----- -----\n%47s%5zu %5zu\n", "", "", all_running, all_queued);
	return 0;
}

static int load_queues(struct cli *c, void ***ret, size_t *ret_count, struct mu_err *err)
{
	return cli_query_rows(c, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, ret, ret_count,
			      err);
}

static Mu__PartitionRow *find_queue(void **rows, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(((Mu__PartitionRow *)rows[i])->conf->name, name) == 0)
			return rows[i];
	return NULL;
}

bool qstat_is_queue(struct cli *c, const char *name)
{
	void **rows;
	size_t count;

	return !load_queues(c, &rows, &count, &(struct mu_err){0}) && find_queue(rows, count, name);
}

int qstat_list_queues(struct cli *c, const struct wrapper_args *args, struct mu_err *err)
{
	void **all;
	size_t count;

	if (load_queues(c, &all, &count, err))
		return err->code;
	size_t listed = args->operand_count ? args->operand_count : count;
	Mu__PartitionRow **rows = mu_arena_alloc(&c->arena, (listed + 1) * sizeof(Mu__PartitionRow *));

	for (size_t i = 0; i < listed; i++) {
		rows[i] = args->operand_count ? find_queue(all, count, args->operands[i]) : all[i];
		if (!rows[i])
			return mu_fail(err, MU_EINVAL, "there is no queue \"%.80s\"; qstat -Q lists them",
				       args->operands[i]);
	}
	if (!wrapper_value(args, "Q"))
		return print_limits(c, rows, listed, err);
	print_states(c, rows, listed, wrapper_value(args, "f") != NULL);
	return 0;
}
