/* sched/policy/config_history.c: see config_history.h and sched/config_source.h. */
#include "sched/policy/config_history.h"

#include <string.h>

#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "sched/config_source.h"

enum {
	FORMER_MAX = 32,
	FILE_TIME_LAG_USEC = 20000 /* file systems take their times from a clock that advances in ticks */
};

void sch__config_hash_files(const Mu__Config *config, Mu__ConfFile *const *files, size_t count,
			    struct mu_hash *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};

	mu_buf_add(&packed, config->source_hash.data, config->source_hash.len);
	for (size_t i = 0; i < count; i++)
		mu_pb_pack(&files[i]->base, &packed);
	mu_hash_bytes(packed.data, packed.len, ret);
}

static bool is_same_hash(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	return a.len == MU_HASH_BYTES && b.len == MU_HASH_BYTES && memcmp(a.data, b.data, a.len) == 0;
}

static ProtobufCBinaryData fingerprint_of(const Mu__ConfigRow *row)
{
	return row->has_file_hash ? row->file_hash : row->config->source_hash;
}

void sch__config_history_extend(const struct sch_ev *ev, Mu__ConfigRow *row)
{
	const Mu__ConfigRow *active = ev->st->config.row;

	if (ev->event->kind_case != MU__EVENT__KIND_CONFIG_SET ||
	    !sch__since(ev->st, SCH_LEVEL_CONFIG_ORIGIN))
		return;
	const Mu__ConfigSet *set = ev->event->config_set;
	ProtobufCBinaryData replaced = fingerprint_of(active);

	if (set->add_controllers && active->has_origin) {
		row->has_origin = true;
		row->origin = active->origin;
	} else if (set->origin.len == MU_HASH_BYTES) {
		row->has_origin = true;
		row->origin = set->origin;
	}
	if (!row->has_origin && !active->n_former)
		return;
	row->former = mu_arena_alloc(ev->arena, (active->n_former + 1) * sizeof *row->former);
	for (size_t i = 0; i < active->n_former; i++)
		if (!is_same_hash(active->former[i], replaced))
			row->former[row->n_former++] = active->former[i];
	if (replaced.len == MU_HASH_BYTES)
		row->former[row->n_former++] = replaced;
	if (row->n_former > FORMER_MAX) {
		row->former += row->n_former - FORMER_MAX;
		row->n_former = FORMER_MAX;
	}
}

static bool is_former(const Mu__ConfigRow *active, ProtobufCBinaryData fingerprint)
{
	for (size_t i = 0; i < active->n_former; i++)
		if (is_same_hash(active->former[i], fingerprint))
			return true;
	return false;
}

enum sch_config_verdict sch_config_judge(const struct sch_state *st, const Mu__ReconfigureAsk *ask,
					 const Mu__ConfigSet *set)
{
	const Mu__ConfigRow *active = st->config.row;
	ProtobufCBinaryData fingerprint = set->config->source_hash;
	struct mu_hash with_files;

	if (ask->occasion == MU__CONFIG_OCCASION__OCCASION_COMMAND || !sch_founded(st))
		return SCH_CONFIG_APPLY;
	if (set->n_file) {
		sch__config_hash_files(set->config, set->file, set->n_file, &with_files);
		fingerprint = (ProtobufCBinaryData){sizeof with_files.b, with_files.b};
	}
	if (is_same_hash(fingerprint, fingerprint_of(active)))
		return SCH_CONFIG_UNCHANGED;
	bool is_older = ask->changed_usec < active->since_usec - FILE_TIME_LAG_USEC;
	bool was_active = is_former(active, fingerprint);
	bool is_out_of_date = is_older && was_active;

	if (ask->occasion == MU__CONFIG_OCCASION__OCCASION_RESTART)
		is_out_of_date = is_older || (was_active && !is_same_hash(ask->origin, active->origin));
	return is_out_of_date ? SCH_CONFIG_OUT_OF_DATE : SCH_CONFIG_APPLY;
}
