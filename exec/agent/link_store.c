/* exec/agent/link_store.c: see link_store.h. */
#include "exec/agent/link_store.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "exec/common/gpu.pb-c.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/schema/message_new.h"
#include "proto/schema/pb.h"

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
	const char *path = mu_arena_printf(&arena, "%s/" STORE_FILE, a->spool);
	ProtobufCMessage *message = NULL;
	struct mu_err err = {0};
	int code =
	    exe_spool_read_pb(AT_FDCWD, path, &mu__link_health_file__descriptor, &arena, &message, &err);
	const Mu__LinkHealthFile *file = (const Mu__LinkHealthFile *)message;

	if (code && code != MU_ENOENT)
		diag_info("%s; it is not known which ports were up", err.text);
	if (code)
		return;
	bool is_same_boot = file->boot_id.len == sizeof a->inventory.boot_id &&
			    memcmp(file->boot_id.data, a->inventory.boot_id, file->boot_id.len) == 0;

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
		if (is_same_boot)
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
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	Mu__LinkHealthFile file = MU__LINK_HEALTH_FILE__INIT;
	struct mu_err err = {0};

	file.boot_id = (ProtobufCBinaryData){sizeof a->inventory.boot_id, (uint8_t *)a->inventory.boot_id};
	file.resume_pos = store->resume_pos;
	file.link = (Mu__LinkHealth **)mu_arena_alloc(&arena, (links->count + 1) * sizeof(Mu__LinkHealth *));
	for (uint32_t i = 0; i < links->count; i++)
		if (links->link[i].was_up)
			file.link[file.n_link++] = stored_link(&links->link[i], &arena);
	mu_pb_pack(&file.base, &packed);
	if (packed.len == store->saved.len && memcmp(packed.data, store->saved.data, packed.len) == 0)
		return;
	mu_buf_reset(&store->saved);
	mu_buf_add(&store->saved, packed.data, packed.len);
	if (exe_spool_write(a->spool_dir, STORE_FILE, packed.data, packed.len, 0644, false, &err))
		diag_error("cannot save the state of the links: %s", err.text);
}
