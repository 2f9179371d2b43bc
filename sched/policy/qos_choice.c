/* sched/policy/qos_choice.c: see qos_choice.h. */
#include "sched/policy/qos_choice.h"

#include <string.h>

#include "sched/state/account.h"

bool sch__names_several_qos(const struct sch_state *st, const Mu__JobSpec *spec)
{
	return spec->qos && strchr(spec->qos, ',') && sch__since(st, SCH_LEVEL_QOS_CHOICE);
}

static bool insert_by_priority(struct sch_qos_choice *choice, const struct sch_qos *qos)
{
	if (!qos || choice->count == SCH_QOS_PER_JOB)
		return false;
	for (uint32_t i = 0; i < choice->count; i++)
		if (choice->qos[i] == qos)
			return false;
	uint32_t at = choice->count++;

	for (; at && choice->qos[at - 1]->row->priority < qos->row->priority; at--)
		choice->qos[at] = choice->qos[at - 1];
	choice->qos[at] = qos;
	return true;
}

struct sch_qos_choice sch__qos_choice(const struct sch_state *st, const Mu__JobSpec *spec)
{
	struct sch_qos_choice choice = {0};

	for (const char *rest = spec->qos; rest;) {
		char name[SCH_KEY_MAX] = "";
		size_t len = strcspn(rest, ",");

		if (len < sizeof name)
			memcpy(name, rest, len);
		if (!insert_by_priority(&choice, sch__qos(st, sch__qos_name(st, name))))
			choice.invalid = true;
		rest = rest[len] ? rest + len + 1 : NULL;
	}
	return choice;
}
