/* sched/record/numbered.c: see numbered.h. */
#include "sched/record/numbered.h"

#include <assert.h>

const struct mu_map *sch__numbered_map(const struct sch_state *st, uint8_t kind)
{
	assert(sch__is_numbered(kind));
	return &st->numbered[kind - SCH_ROW_CRONTAB];
}

const void *sch__numbered_row(const struct sch_state *st, uint8_t kind, uint32_t number)
{
	const struct sch_numbered *n = mu_map_get_u64(sch__numbered_map(st, kind), number);

	return n ? n->row : NULL;
}

struct sch_rec *sch__numbered_store(struct sch_state *st, uint8_t kind, uint32_t number,
				    const ProtobufCMessage *row)
{
	struct sch_numbered *n = mu_map_get_u64(sch__numbered_map(st, kind), number);
	ProtobufCMessage *copy = sch__copy_message(row);

	if (n) {
		protobuf_c_message_free_unpacked(n->row, NULL);
	} else {
		n = sch__alloc(st, sizeof *n);
		n->rec = (struct sch_rec){.kind = kind, .change = UINT32_MAX};
		n->number = number;
		mu_map_put_u64(&st->numbered[kind - SCH_ROW_CRONTAB], number, n);
	}
	n->row = copy;
	return &n->rec;
}

struct sch_rec *sch__numbered_take(struct sch_state *st, uint8_t kind, uint32_t number)
{
	struct sch_numbered *n = mu_map_del_u64(&st->numbered[kind - SCH_ROW_CRONTAB], number);

	assert(n);
	return &n->rec;
}

static uint32_t number_of(uint8_t kind, const ProtobufCMessage *row)
{
	switch (kind) {
	case SCH_ROW_CRONTAB:
		return ((const Mu__CronTableRow *)row)->uid;
	case SCH_ROW_TRIGGER:
		return ((const Mu__TriggerRow *)row)->id;
	case SCH_ROW_WORK:
		return ((const Mu__WorkRow *)row)->id;
	case SCH_ROW_DEPENDENCY:
		return ((const Mu__DependencyRow *)row)->job;
	case SCH_ROW_RUN_HISTORY:
		return ((const Mu__RunHistoryRow *)row)->uid;
	case SCH_ROW_ACCESS:
		return ((const Mu__AccessRow *)row)->uid;
	default:
		return 0;
	}
}

int sch__numbered_load(struct sch_state *st, uint8_t kind, const uint8_t *row, size_t len, struct mu_err *err)
{
	static const ProtobufCMessageDescriptor *const types[SCH_ROW_KINDS] = {
	    [SCH_ROW_CRONTAB] = &mu__cron_table_row__descriptor,
	    [SCH_ROW_TRIGGER] = &mu__trigger_row__descriptor,
	    [SCH_ROW_RECURRING] = &mu__recurring_row__descriptor,
	    [SCH_ROW_DEPENDENCY] = &mu__dependency_row__descriptor,
	    [SCH_ROW_FAIR_SHARE] = &mu__fair_share_row__descriptor,
	    [SCH_ROW_RUN_HISTORY] = &mu__run_history_row__descriptor,
	    [SCH_ROW_ACCESS] = &mu__access_row__descriptor,
	    [SCH_ROW_WORK] = &mu__work_row__descriptor};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const ProtobufCMessage *m = mu_pb_unpack(types[kind], row, len, &arena);

	if (!m)
		return mu_fail(err, MU_EPROTO, "a row of kind %u does not decode", kind);
	(void)sch__numbered_store(st, kind, number_of(kind, m), m);
	return 0;
}

void sch__numbered_free(struct sch_state *st, struct sch_rec *rec)
{
	struct sch_numbered *n = (struct sch_numbered *)rec;

	protobuf_c_message_free_unpacked(n->row, NULL);
	sch__free(st, n, sizeof *n);
}

void sch__numbered_free_all(struct sch_state *st)
{
	for (uint8_t kind = SCH_ROW_CRONTAB; sch__is_numbered(kind); kind++) {
		uint64_t number = 0;

		while (mu_map_next_u64(sch__numbered_map(st, kind), 0, &number))
			sch__numbered_free(st, sch__numbered_take(st, kind, (uint32_t)number));
	}
	mu_map_clear(&st->job_triggers);
	mu_map_clear(&st->cluster_triggers);
	mu_map_clear(&st->trigger_counts);
	mu_map_clear(&st->node_conditions);
	mu_map_clear(&st->work_lanes);
	mu_map_clear(&st->work_requests);
	mu_map_clear(&st->work_jobs);
}
