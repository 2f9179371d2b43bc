/* exec/agent/runtime/ledger.c: see ledger.h. */
#include "exec/agent/runtime/ledger.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/runtime/checked_file.h"
#include "log/os/diag.h"

enum { CLUSTER_ID_MAX = 64 };

static const char SPOOL_COPY[] = "ledger", OLD_FLOOR[] = "floor";

static struct {
	Mu__LogPosition position;
	uint8_t cluster_id[CLUSTER_ID_MAX];
	struct mu_buf cluster_key;	 /* at the last registration; empty: unknown */
	struct mu_buf former_cluster_id; /* empty: none */
	struct mu_buf runs;		 /* of uint64_t */
	int64_t last_start_usec;	 /* no run that the node ever accepted has a later start */
	int64_t unlisted_until_usec; /* runs with a start up to this may have started without being listed */
	int64_t restored_until_usec; /* last_start_usec when this process began to follow another log */
	uint64_t serial;
	bool resyncing, changed;
	bool has_new_runs; /* CHANGED covers everything else */
} ledger = {.position = MU__LOG_POSITION__INIT};

static uint64_t run_key(uint32_t job, uint32_t attempt)
{
	return (uint64_t)job << 32 | attempt;
}

static void set_bytes(struct mu_buf *buf, ProtobufCBinaryData bytes)
{
	mu_buf_reset(buf);
	if (bytes.len)
		mu_buf_add(buf, bytes.data, bytes.len);
}

static bool holds_bytes(const struct mu_buf *buf, ProtobufCBinaryData bytes)
{
	return buf->len && buf->len == bytes.len && memcmp(buf->data, bytes.data, bytes.len) == 0;
}

static ProtobufCBinaryData cluster_key_of(const struct agent *a)
{
	return (ProtobufCBinaryData){sizeof a->keys.cluster_public, (uint8_t *)a->keys.cluster_public};
}

static void set_log(ProtobufCBinaryData cluster_id, uint64_t generation)
{
	size_t len = cluster_id.len <= CLUSTER_ID_MAX ? cluster_id.len : 0;

	if (len)
		memcpy(ledger.cluster_id, cluster_id.data, len);
	ledger.position.cluster_id = (ProtobufCBinaryData){len, ledger.cluster_id};
	ledger.position.generation = generation;
	ledger.changed = true;
}

static const char *run_dir_copy(const struct agent *a, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%s/ledger.%s", a->run_dir, a->node);
}

static const Mu__RunLedger *read_newest(const struct agent *a, struct mu_arena *arena)
{
	const ProtobufCMessageDescriptor *type = &mu__run_ledger__descriptor;
	const Mu__RunLedger *first = checked_file_read(a->spool_dir, SPOOL_COPY, type, true, arena);
	const Mu__RunLedger *second = checked_file_read(AT_FDCWD, run_dir_copy(a, arena), type, true, arena);

	return !first || (second && second->serial > first->serial) ? second : first;
}

void ledger_load(const struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__RunLedger *stored = read_newest(a, &arena);
	const Mu__SpoolFloor *old =
	    checked_file_read(a->spool_dir, OLD_FLOOR, &mu__spool_floor__descriptor, false, &arena);
	Mu__LogPosition *position = &ledger.position;

	position->has_cluster_id = position->has_generation = position->has_pos = position->has_process =
	    true;
	set_log((ProtobufCBinaryData){0}, 0);
	ledger.serial = stored ? stored->serial : 0;
	ledger.last_start_usec = exe_wall_usec();
	if (old) { /* An agent of an earlier release ran last. Its records are all that is known. */
		position->pos = old->pos;
		ledger.resyncing =
		    old->cluster_public.len == sizeof a->keys.cluster_public &&
		    memcmp(old->cluster_public.data, a->keys.cluster_public, old->cluster_public.len) != 0;
	} else if (stored) {
		set_log(stored->cluster_id, stored->generation);
		position->pos = stored->pos;
		position->process = stored->process;
		mu_buf_add(&ledger.runs, stored->run, stored->n_run * sizeof *stored->run);
		ledger.last_start_usec = stored->last_start_usec;
		ledger.unlisted_until_usec = stored->unlisted_until_usec;
		ledger.resyncing = stored->resyncing;
		set_bytes(&ledger.cluster_key, stored->cluster_key);
		set_bytes(&ledger.former_cluster_id, stored->former_cluster_id);
	} else {
		ledger.unlisted_until_usec = INT64_MAX;
	}
}

/* An outdated copy is worse than none. */
static void write_copy(int dir, const char *name, const Mu__RunLedger *stored)
{
	struct mu_err err = {0};

	/* This happens at every launch, and ext4 would write each replaced file to disk at once. */
	if (!ledger.changed && checked_file_overwrite(dir, name, &stored->base))
		return;
	if (checked_file_write_padded(dir, name, &stored->base, &err) && unlinkat(dir, name, 0) == 0)
		diag_error("cannot save the list of started jobs: %s", err.text);
}

void ledger_save(const struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__RunLedger stored = MU__RUN_LEDGER__INIT;

	if (!ledger.changed && !ledger.has_new_runs)
		return;
	stored.has_serial = stored.has_cluster_id = stored.has_generation = stored.has_pos = true;
	stored.has_process = stored.has_last_start_usec = stored.has_unlisted_until_usec = true;
	stored.serial = ++ledger.serial;
	stored.cluster_id = ledger.position.cluster_id;
	stored.generation = ledger.position.generation;
	stored.pos = ledger.position.pos;
	stored.process = ledger.position.process;
	stored.run = (uint64_t *)ledger.runs.data;
	stored.n_run = ledger.runs.len / sizeof *stored.run;
	stored.last_start_usec = ledger.last_start_usec;
	stored.unlisted_until_usec = ledger.unlisted_until_usec;
	stored.has_resyncing = stored.resyncing = ledger.resyncing;
	stored.has_cluster_key = ledger.cluster_key.len > 0;
	stored.cluster_key = (ProtobufCBinaryData){ledger.cluster_key.len, ledger.cluster_key.data};
	stored.has_former_cluster_id = ledger.former_cluster_id.len > 0;
	stored.former_cluster_id =
	    (ProtobufCBinaryData){ledger.former_cluster_id.len, ledger.former_cluster_id.data};
	write_copy(AT_FDCWD, run_dir_copy(a, &arena), &stored);
	write_copy(a->spool_dir, SPOOL_COPY, &stored);
	(void)unlinkat(a->spool_dir, OLD_FLOOR, 0);
	ledger.changed = ledger.has_new_runs = false;
}

const Mu__LogPosition *ledger_position(void)
{
	return &ledger.position;
}

void ledger_advance(const Mu__LogPosition *origin, uint64_t pos)
{
	if (pos < ledger.position.pos || (pos == ledger.position.pos && !origin))
		return;
	if (origin && !ledger.position.generation)
		set_log(origin->cluster_id, origin->generation);
	ledger.position.pos = pos;
	ledger.position.process = origin ? origin->process : 0;
}

bool ledger_key_was_replaced(const struct agent *a)
{
	return ledger.cluster_key.len && !holds_bytes(&ledger.cluster_key, cluster_key_of(a));
}

void ledger_leave_cluster(void)
{
	set_bytes(&ledger.former_cluster_id, ledger.position.cluster_id);
}

bool ledger_is_former_cluster(ProtobufCBinaryData cluster_id)
{
	return holds_bytes(&ledger.former_cluster_id, cluster_id);
}

void ledger_begin_resync(const Mu__LogPosition *to)
{
	if (to) {
		set_log(to->cluster_id, to->generation);
		ledger.position.pos = to->pos;
		ledger.position.process = to->process;
	}
	/* The listed IDs may be issued again. The start time tells the old runs from the new ones. */
	mu_buf_reset(&ledger.runs);
	if (ledger.unlisted_until_usec < ledger.last_start_usec)
		ledger.unlisted_until_usec = ledger.last_start_usec;
	ledger.restored_until_usec = ledger.last_start_usec;
	ledger.resyncing = ledger.changed = true;
}

bool ledger_predates_restore(const Mu__AttemptOrder *order)
{
	return order->start_usec && order->start_usec <= ledger.restored_until_usec;
}

bool ledger_is_resyncing(void)
{
	return ledger.resyncing;
}

void ledger_registered(const struct agent *a)
{
	ledger.changed |= !holds_bytes(&ledger.cluster_key, cluster_key_of(a));
	set_bytes(&ledger.cluster_key, cluster_key_of(a));
	ledger.changed |= ledger.resyncing || ledger.unlisted_until_usec;
	ledger.resyncing = false;
	ledger.unlisted_until_usec = 0;
}

bool ledger_has(uint32_t job, uint32_t attempt)
{
	const uint64_t *run = (const uint64_t *)ledger.runs.data;

	for (size_t i = 0; i < ledger.runs.len / sizeof *run; i++)
		if (run[i] == run_key(job, attempt))
			return true;
	return false;
}

void ledger_add(uint32_t job, uint32_t attempt, int64_t start_usec)
{
	uint64_t key = run_key(job, attempt);

	if (ledger_has(job, attempt))
		return;
	mu_buf_add(&ledger.runs, &key, sizeof key);
	if (ledger.last_start_usec < start_usec)
		ledger.last_start_usec = start_usec;
	ledger.has_new_runs = true;
}

void ledger_follow(const Mu__OrderSet *set)
{
	struct mu_buf kept = {0};

	for (size_t i = 0; i < set->n_attempt; i++) {
		const Mu__AttemptOrder *order = set->attempt[i];
		uint64_t key = run_key(order->job, order->attempt);

		if (order->phase == MU__PHASE__PHASE_RUN && ledger.unlisted_until_usec &&
		    order->start_usec <= ledger.unlisted_until_usec)
			ledger_add(order->job, order->attempt, order->start_usec);
		if (ledger_has(order->job, order->attempt))
			mu_buf_add(&kept, &key, sizeof key);
	}
	mu_buf_free(&ledger.runs);
	ledger.runs = kept;
}
