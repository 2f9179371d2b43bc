/* exec/agent/gpu_store.c: see gpu_store.h. */
#include "exec/agent/gpu_store.h"

#include <stdio.h>
#include <string.h>

#include "exec/agent/health_file.h"

#define STORE_FILE "gpu-health"

static uint64_t set_of(char **names, size_t count)
{
	uint64_t set = 0;

	for (size_t i = 0; i < count; i++)
		set |= mu_conditions_parse(names[i]);
	return set;
}

static char **names_of(uint64_t set, struct mu_arena *arena, size_t *ret_count)
{
	char **names = (char **)mu_arena_alloc(arena, MU_CONDITION_COUNT * sizeof *names);
	size_t count = 0;

	for (uint32_t i = 0; i < MU_CONDITION_COUNT; i++)
		if (set & MU_CONDITION_BIT(i))
			names[count++] = (char *)mu_condition_rule(i)->name;
	*ret_count = count;
	return names;
}

static void load_gpu(const Mu__GpuHealth *stored, struct gpu_health *h)
{
	*h = (struct gpu_health){.present = set_of(stored->present, stored->n_present),
				 .events = set_of(stored->events, stored->n_events),
				 .overruled = set_of(stored->overruled, stored->n_overruled),
				 .xid = stored->xid,
				 .ecc_count = stored->ecc_count,
				 .ecc_known = stored->has_ecc_count,
				 .memory_error_boot_usec = stored->memory_error_boot_usec,
				 .has_double_bit_xid = stored->has_double_bit_xid,
				 .contained_boot_usec = stored->contained_boot_usec,
				 .registered = stored->registered,
				 .job = stored->job,
				 .uid = stored->uid};
	h->acting = (h->present & ~h->overruled) | h->events;
	for (uint32_t i = 0; i < MU_CONDITION_COUNT; i++)
		if (strcmp(mu_condition_rule(i)->name, stored->cause) == 0)
			h->cause = i;
	snprintf(h->uuid, sizeof h->uuid, "%s", stored->uuid);
	snprintf(h->fault, sizeof h->fault, "%s", stored->fault);
}

static Mu__GpuHealth *stored_gpu(const struct gpu_health *h, struct mu_arena *arena)
{
	Mu__GpuHealth stored = MU__GPU_HEALTH__INIT;

	stored.uuid = (char *)h->uuid;
	stored.fault = (char *)h->fault;
	stored.cause = (char *)mu_condition_rule(h->cause)->name;
	stored.present = names_of(h->present | MU_CONDITION_BIT(h->driver), arena, &stored.n_present);
	stored.events = names_of(h->events, arena, &stored.n_events);
	stored.overruled = names_of(h->overruled, arena, &stored.n_overruled);
	stored.xid = h->xid;
	stored.ecc_count = h->ecc_count;
	stored.has_ecc_count = h->ecc_known;
	stored.memory_error_boot_usec = h->memory_error_boot_usec;
	stored.has_double_bit_xid = h->has_double_bit_xid;
	stored.contained_boot_usec = h->contained_boot_usec;
	stored.registered = h->registered;
	stored.job = h->job;
	stored.uid = h->uid;
	return mu_arena_dup(arena, &stored, sizeof stored);
}

bool gpu_store_load(const struct agent *a, struct gpu_store *store, struct gpu_health *health)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct exe_inventory *inv = &a->inventory;
	bool is_of_this_boot = false;
	const Mu__GpuHealthFile *file =
	    health_file_load(a, STORE_FILE, &mu__gpu_health_file__descriptor, &arena, &is_of_this_boot);

	if (!file || !is_of_this_boot)
		return false;
	store->log_next = file->log_next;
	store->resume_pos = file->resume_pos;
	for (size_t i = 0; i < inv->unit_count; i++)
		for (size_t k = 0; inv->unit[i].card && k < file->n_gpu; k++)
			if (strcmp(file->gpu[k]->uuid, inv->unit[i].card->uuid) == 0)
				load_gpu(file->gpu[k], &health[i]);
	return true;
}

void gpu_store_save(const struct agent *a, struct gpu_store *store, const struct gpu_health *health)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct exe_inventory *inv = &a->inventory;
	Mu__GpuHealthFile file = MU__GPU_HEALTH_FILE__INIT;

	file.boot_id = (ProtobufCBinaryData){sizeof inv->boot_id, (uint8_t *)inv->boot_id};
	file.log_next = store->log_next;
	file.resume_pos = store->resume_pos;
	file.gpu = (Mu__GpuHealth **)mu_arena_alloc(&arena, (inv->unit_count + 1) * sizeof(Mu__GpuHealth *));
	for (size_t i = 0; i < inv->unit_count; i++)
		if (health[i].uuid[0])
			file.gpu[file.n_gpu++] = stored_gpu(&health[i], &arena);
	health_file_save(a, STORE_FILE, &file.base, &store->saved);
}
