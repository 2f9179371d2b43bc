/* log/ctld/site/reservations.c: see reservations.h. */
#include "log/ctld/site/reservations.h"

#include <stdlib.h>
#include <string.h>

#include "log/ctld/site/program.h"
#include "log/os/diag.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum { LIMIT_SEC = 300 };

static uint64_t term;	     /* for which ACTIVE is valid */
static struct mu_map active; /* name -> the time at which it is due to end */

/* Returns when the reservation is due to end, or 0 if it is not active. PACKED is its row. */
static int64_t due_usec(const uint8_t *packed, size_t len, int64_t *ret_start_usec)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__ReservationRow *row =
	    (Mu__ReservationRow *)mu_pb_unpack(&mu__reservation_row__descriptor, packed, len, &arena);

	if (!row || !row->active)
		return 0;
	int64_t purge_usec = row->idle_usec + row->purge_sec * 1000000;

	*ret_start_usec = row->start_usec;
	return row->flags & RESV_FLAG_PURGE_COMP && row->idle_usec && purge_usec < row->end_usec
		   ? purge_usec
		   : row->end_usec;
}

static void remember(const struct sch_key *key, int64_t end_usec)
{
	if (end_usec)
		mu_map_put(&active, key->bytes, key->len, (void *)(intptr_t)end_usec);
	else
		mu_map_del(&active, key->bytes, key->len);
}

static int remember_row(void *arg, const struct sch_key *key, const uint8_t *packed, size_t len)
{
	int64_t start_usec;

	remember(key, due_usec(packed, len, &start_usec));
	return 0;
}

void ctl_reservations_before_entry(struct ctl *c)
{
	if (!c->leader_ready) {
		term = 0;
	} else if (term != c->term) {
		term = c->term;
		mu_map_clear(&active);
		(void)sch_rows(c->st, SCH_ROW_RESERVATION, remember_row, NULL);
	}
}

/* They run one at a time, so that a reservation's epilog ends before the next prolog begins. */
static void enqueue(struct ctl *c, enum mu_conf_key id, const struct sch_key *key)
{
	char reservation[SCH_KEY_MAX + 1] = "";
	const char *argv[] = {mu_conf_text(sch_config(c->st), id), reservation, NULL};
	struct ctl_program program = {.key.kind = CTL_PROGRAM_QUEUED,
				      .name = mu_conf_keys[id].name,
				      .argv = argv,
				      .limit_sec = LIMIT_SEC};
	struct mu_err err = {0};

	if (!*argv[0])
		return;
	memcpy(reservation, key->bytes, key->len);
	if (ctl_program_start(c, &program, &err))
		diag_error("%s is not run for %s: %s", program.name, reservation, err.text);
}

static void follow(struct ctl *c, const struct sch_key *key, int64_t now_usec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	bool exists = sch_row_pack(c->st, key, &packed) == 0;
	int64_t old_end_usec = (intptr_t)mu_map_get(&active, key->bytes, key->len), start_usec = 0;
	int64_t end_usec = exists ? due_usec(packed.data, packed.len, &start_usec) : 0;
	bool repeats = end_usec && start_usec >= old_end_usec;
	/* slurm.conf(5): deleting an active reservation runs no epilog. */
	bool ends = !end_usec && (exists || old_end_usec <= now_usec);

	if (old_end_usec && (ends || repeats))
		enqueue(c, MU_KEY_ResvEpilog, key);
	if (end_usec && (!old_end_usec || repeats))
		enqueue(c, MU_KEY_ResvProlog, key);
	remember(key, end_usec);
}

void ctl_reservations_after_entry(struct ctl *c, int64_t entry_usec)
{
	for (size_t i = 0; term && i < c->changes.count; i++)
		if (c->changes.v[i].key.kind == SCH_ROW_RESERVATION)
			follow(c, &c->changes.v[i].key, entry_usec);
}
