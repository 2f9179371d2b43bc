/* sched/repair/test_job.c: see test_job.h. */
#include "sched/repair/test_job.h"

#include "proto/config/conf.h"
#include "proto/schema/message_new.h"
#include "proto/value/repair.h"
#include "sched/repair/readiness.h"
#include "sched/state/node_test.h"

enum { UMASK = 022 };

const struct sch_part *sch__test_partition(const struct sch_state *st, const struct sch_node *n)
{
	for (uint32_t i = 0; i < st->part_count; i++)
		if (mu_bits_test(&st->part[i]->nodes, n->rank))
			return st->part[i];
	return NULL;
}

static const char *gpu_type(const struct sch_node *n)
{
	return n->gpu_entries ? n->row->gres[__builtin_ctzll(n->gpu_entries)]->type : NULL;
}

static bool is_alike(const struct sch_node *a, const struct sch_node *b)
{
	return a->row->cpus == b->row->cpus && a->gpus == b->gpus && sch__same(gpu_type(a), gpu_type(b));
}

const struct sch_node *sch__test_partner(const struct sch_state *st, const struct sch_node *n,
					 const struct sch_part *part, const struct mu_bits *taken)
{
	const struct sch_node *last = NULL;

	for (uint32_t i = 1; i < st->node_count; i++) {
		const struct sch_node *other = st->node[(n->order + i) % st->node_count];

		if (other->hold_count || !mu_repair_of(other->row)->is_good || !is_alike(n, other))
			continue;
		if (other->row->n_gpu_drain || mu_bits_test(taken, other->rank) ||
		    !mu_bits_test(&part->nodes, other->rank) || !sch__repair_is_spare(other))
			continue;
		if (!sch__same(other->row->name, mu_repair_of(n->row)->partner))
			return other;
		last = other;
	}
	return last;
}

static ProtobufCBinaryData bytes_of(const char *text)
{
	return (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
}

/* Each try has a file of its own, so that the output of a failure is still there after the repair. */
static const char *output_path(const struct sch_state *st, const Mu__NodeRow *row, uint32_t tries,
			       struct mu_arena *arena)
{
	char *spool = mu_conf_path(mu_conf_SlurmdSpoolDir(sch__conf(st)), row->name, arena),
	     *host = strstr(spool, "%h");

	if (host)
		spool = mu_arena_printf(arena, "%.*s%s%s", (int)(host - spool), spool,
					row->host_name ? row->host_name : row->name, host + 2);
	return mu_arena_printf(arena, "%s/node-test.%u.out", spool, tries);
}

static void add_command(Mu__JobSpec *spec, const char *test, const char *node, const Mu__NodeRepair *next,
			struct mu_arena *arena)
{
	ProtobufCBinaryData words[] = {
	    bytes_of(mu_arena_printf(arena, "MUSTER_TEST_NODE=%s", node)),
	    bytes_of(mu_arena_printf(arena, "MUSTER_TEST_PARTNER=%s", next->partner ? next->partner : "")),
	    bytes_of(mu_arena_printf(arena, "MUSTER_TEST_REASON=%s", next->origin ? next->origin : "")),
	    bytes_of(test),
	};

	spec->argv = mu_arena_dup(arena, words, sizeof words);
	spec->n_argv = sizeof words / sizeof *words;
	spec->has_command = true;
	spec->command = bytes_of(test);
}

static void add_gpus(Mu__JobSpec *spec, uint32_t count, struct mu_arena *arena)
{
	Mu__GresAsk *ask = mu_message_new(&mu__gres_ask__descriptor, arena);

	ask->name = (char *)"gpu";
	SCH_SET(ask, count, count);
	spec->gres = mu_arena_dup(arena, &ask, sizeof(Mu__GresAsk *));
	spec->n_gres = count > 0;
}

Mu__Submitted *sch__test_job(const struct sch_state *st, const struct mu_repair_settings *settings,
			     const struct sch_node *n, const Mu__NodeRepair *next, struct mu_arena *arena)
{
	Mu__Submitted *submitted = mu_message_new(&mu__submitted__descriptor, arena);
	Mu__JobSpec *spec = submitted->spec = mu_message_new(&mu__job_spec__descriptor, arena);
	uint32_t count = next->partner ? 2 : 1;

	spec->name = (char *)"node-test";
	spec->comment = next->origin;
	spec->partition = &sch__test_partition(st, n)->row->conf->name;
	spec->n_partition = 1;
	SCH_SET(spec, batch, true);
	SCH_SET(spec, exclusive, true);
	SCH_SET(spec, nodes_min, count);
	SCH_SET(spec, nodes_max, count);
	SCH_SET(spec, time_limit_sec, settings->timeout_sec);
	SCH_SET(spec, umask, UMASK);
	spec->has_requeue = spec->has_open_append = spec->has_mem_node_mib =
	    true; /* no, no, and all memory */
	spec->has_work_dir = spec->has_std_out = true;
	spec->work_dir = bytes_of("/");
	spec->std_out = bytes_of(output_path(st, n->row, next->is_counted ? next->tries : 0, arena));
	add_command(spec, settings->test, n->row->name, next, arena);
	add_gpus(spec, sch__test_gpu_count(n), arena);
	return submitted;
}
