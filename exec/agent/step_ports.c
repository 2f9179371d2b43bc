/* exec/agent/step_ports.c: see step_ports.h. */
#include "exec/agent/step_ports.h"

#include "proto/base/bits.h"
#include "proto/config/conf.h"

enum { PORT_END = 65536 };

/* Whether JOB is that of ORDER, or another component of it. */
static bool is_same_job(const Mu__AttemptOrder *order, uint32_t job)
{
	return order->job == job || (order->n_het && job - order->het[0]->job < order->n_het);
}

/* The ports of MpiParams that no step has, other than the one that ASK is a part of. Returns how many are configured. */
static uint32_t find_free_ports(const struct agent *a, const Mu__StepAsk *ask, struct mu_bits *ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *range = mu_conf_word_text(a->live, MU_WORD_MpiParams_ports, &arena);

	if (!range || mu_bits_parse(ret, range, PORT_END))
		return 0;
	uint32_t configured = mu_bits_count(ret);

	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		for (const struct agent_step *s = t->step; s; s = s->next) {
			const Mu__StepOrder *o = s->order;
			bool own =
			    ask->whole && is_same_job(t->order, ask->job) && o->step == ask->whole->step;

			for (uint32_t i = 0; !step_has_ended(&s->record) && !own && i < o->resv_ports; i++)
				mu_bits_clear(ret, o->first_port + i);
		}
	return configured;
}

/* The first of COUNT consecutive PORTS, at or after FROM; UINT32_MAX if there is none. */
static uint32_t find_run(const struct mu_bits *ports, uint32_t from, uint32_t count)
{
	uint32_t first = mu_bits_next(ports, from);

	while (first != UINT32_MAX && mu_bits_next_clear(ports, first) - first < count)
		first = mu_bits_next(ports, mu_bits_next_clear(ports, first));
	return first;
}

/* Without --resv-ports, a step has one port more than it has tasks on any node. */
static uint32_t count_ports(const struct agent *a, const struct agent_placing *p)
{
	size_t tasks = 0;

	if (!p->ask->default_ports)
		return p->ask->resv_ports;
	if (!mu_conf_word_given(a->live, MU_WORD_MpiParams_ports))
		return 0;
	for (size_t i = 0; i < p->n_part; i++)
		tasks = p->part[i]->n_task > tasks ? p->part[i]->n_task : tasks;
	return p->ask->resv_ports ? p->ask->resv_ports : (uint32_t)tasks + 1;
}

int step_ports_choose(const struct agent *a, struct agent_placing *p, struct mu_err *err)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits ports = {0};
	uint32_t count = count_ports(a, p);

	if (!count)
		return 0;
	uint32_t configured = find_free_ports(a, p->ask, &ports);

	if (count > configured && p->ask->default_ports) /* It did not ask for any. */
		return 0;
	if (count > configured)
		return mu_fail(err, MU_ELIMIT, "Requires more ports than can be reserved");
	/* The other nodes' steps are unknown here, so each job and each try starts elsewhere. */
	uint32_t offset = (p->ask->job + p->t->record->next_step) % (configured / count) * count;
	uint32_t first = find_run(&ports, mu_bits_next(&ports, 0) + offset, count);

	if (first == UINT32_MAX)
		first = find_run(&ports, 0, count);
	p->busy = first == UINT32_MAX;
	if (p->busy)
		return mu_fail(err, MU_ENODEBUSY, "Requested ports are in use");
	for (size_t i = 0; i < p->n_part; i++) {
		p->part[i]->has_first_port = p->part[i]->has_port_count = 1;
		p->part[i]->port_count = count;
		p->part[i]->first_port = first;
	}
	return 0;
}

int step_ports_check(const struct agent *a, const Mu__StepAsk *ask, struct mu_err *err)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits ports = {0};

	if (!ask->part || !ask->part->port_count)
		return 0;
	uint32_t first = ask->part->first_port;

	if (!first || first >= PORT_END || ask->part->port_count > PORT_END - first)
		return mu_fail(err, MU_EPROTO, "the step's reserved ports are not a valid range");
	/* Other parts may run by now. Do not fail the step for ports that it did not ask for. */
	if ((ask->default_ports || !ask->resv_ports) && !ask->number_only)
		return 0;
	if (!find_free_ports(a, ask, &ports) || find_run(&ports, first, ask->part->port_count) != first)
		return mu_fail(err, MU_EBUSY, "Requested ports are in use on %s; run the step again",
			       a->node);
	return 0;
}
