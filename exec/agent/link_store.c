/* exec/agent/link_store.c: see link_store.h. */
#include "exec/agent/link_store.h"

#include <stdio.h>

#include "exec/agent/health_file.h"
#include "exec/common/gpu.pb-c.h"
#include "proto/schema/message_new.h"

#define STORE_FILE "link-health"

static void load_events(const Mu__LinkHealth *stored, struct exe_link_health *h)
{
	for (size_t i = 0; i < stored->n_down_boot_usec && i < EXE_LINK_FLAPS; i++)
		h->down_usec[i] = stored->down_boot_usec[i];
	for (size_t i = 0; i < stored->n_event && i < EXE_LINK_EVENTS; i++) {
		h->event[i].condition =
		    mu_conditions_gravest(mu_conditions_parse(stored->event[i]->condition));
		h->event[i].usec = stored->event[i]->boot_usec;
		(void)snprintf(h->event[i].detail, sizeof h->event[i].detail, "%s", stored->event[i]->detail);
	}
}

void link_store_load(const struct agent *a, struct link_store *store, struct exe_links *links)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	bool is_of_this_boot = false;
	const Mu__LinkHealthFile *file =
	    health_file_load(a, STORE_FILE, &mu__link_health_file__descriptor, &arena, &is_of_this_boot);

	if (!file)
		return;
	store->resume_pos = file->resume_pos;
	for (size_t i = 0; i < file->n_link && i < EXE_LINKS_MAX; i++) {
		const Mu__LinkHealth *stored = file->link[i];
		struct exe_link_health *h = &links->link[links->count++];

		*h = (struct exe_link_health){.name = {.port = stored->port, .is_gpu = stored->is_gpu},
					      .was_up = true,
					      .best_rate = stored->best_rate,
					      .best_width = stored->best_width};
		(void)snprintf(h->name.id, sizeof h->name.id, "%s", stored->id);
		(void)snprintf(h->name.device, sizeof h->name.device, "%s", stored->device);
		if (is_of_this_boot)
			load_events(stored, h);
	}
}

static Mu__LinkHealth *stored_link(const struct exe_link_health *h, struct mu_arena *arena)
{
	Mu__LinkHealth *stored = mu_message_new(&mu__link_health__descriptor, arena);

	stored->id = (char *)h->name.id;
	stored->device = (char *)h->name.device;
	stored->port = h->name.port;
	stored->is_gpu = h->name.is_gpu;
	stored->best_rate = h->best_rate;
	stored->best_width = h->best_width;
	stored->down_boot_usec = (int64_t *)h->down_usec;
	stored->n_down_boot_usec = EXE_LINK_FLAPS;
	stored->event = (Mu__LinkEvent **)mu_arena_alloc(arena, EXE_LINK_EVENTS * sizeof(Mu__LinkEvent *));
	for (const struct exe_link_event *e = h->event; e < h->event + EXE_LINK_EVENTS; e++) {
		if (!e->condition)
			continue;
		Mu__LinkEvent *event = mu_message_new(&mu__link_event__descriptor, arena);

		event->condition = (char *)mu_condition_rule(e->condition)->name;
		event->detail = (char *)e->detail;
		event->boot_usec = e->usec;
		stored->event[stored->n_event++] = event;
	}
	return stored;
}

void link_store_save(const struct agent *a, struct link_store *store, const struct exe_links *links)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__LinkHealthFile file = MU__LINK_HEALTH_FILE__INIT;

	file.boot_id = (ProtobufCBinaryData){sizeof a->inventory.boot_id, (uint8_t *)a->inventory.boot_id};
	file.resume_pos = store->resume_pos;
	file.link = (Mu__LinkHealth **)mu_arena_alloc(&arena, (links->count + 1) * sizeof(Mu__LinkHealth *));
	for (uint32_t i = 0; i < links->count; i++)
		if (links->link[i].was_up)
			file.link[file.n_link++] = stored_link(&links->link[i], &arena);
	health_file_save(a, STORE_FILE, &file.base, &store->saved);
}
