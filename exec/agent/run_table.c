/* exec/agent/run_table.c: see run_table.h. */
#include "exec/agent/run_table.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/agent/absent_holder.h"
#include "exec/agent/step_lead.h"
#include "exec/agent/launch/agent_mail.h"
#include "exec/agent/launch/agent_private.h"
#include "exec/agent/launch/agent_spare.h"
#include "exec/agent/launch/job_cgroup.h"
#include "exec/agent/launch/progress_file.h"
#include "exec/agent/launch/spool_pool.h"
#include "exec/agent/runtime/agent_clock.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "exec/run/order.h"
#include "log/os/diag.h"
#include "proto/base/bits.h"
#include "proto/value/states.h"

struct agent_attempt *run_table_add(struct agent *a, Mu__AttemptRecord *record, struct mu_arena arena)
{
	struct agent_attempt *t = calloc(1, sizeof *t);
	Mu__AttemptOrder *order = record->order;

	if (!t)
		abort();
	t->arena = arena;
	t->record = record;
	t->order = order;
	(void)snprintf(t->name, sizeof t->name, "job_%u_%u", order->job, order->attempt);
	(void)snprintf(t->dir, sizeof t->dir, "%s/%s", a->spool, t->name);
	job_cgroup_reset(a, t);
	t->saved_step = record->next_step;
	t->wants_script = run_has_script(order) && order->spec->script_hash.len > 0;
	t->wants_env = run_has_script(order) && order->spec->env_hash.len > 0;
	/* The other components of a heterogeneous job end with the first. */
	if (order->batch_host && !order->spec->batch && !order->het_offset && !record->claimed)
		t->facts.holder = (struct run_holder){RUN_HOLDER_UNCLAIMED, exe_boot_usec(), RUN_CLAIM_USEC};
	t->next = a->attempt;
	a->attempt = t;
	a->attempt_count++;
	return t;
}

/* The record is not synced: after a power cut nothing of the run is left, and the boot ID shows that. */
struct agent_attempt *run_table_accept(struct agent *a, const Mu__AttemptOrder *order, uint64_t pos,
				       uint32_t end_cause)
{
	struct mu_arena arena = {0};

	if (a->attempt_count >= AGENT_ATTEMPTS_MAX) {
		diag_error("job %u run %u: cannot accept the launch request (%zu jobs on this node)",
			   order->job, order->attempt, a->attempt_count);
		return NULL;
	}
	Mu__AttemptRecord *record = mu_arena_alloc(&arena, sizeof *record);

	mu__attempt_record__init(record);
	record->order = run_order_copy(order, &arena);
	record->cgroup = job_cgroup_choose(a, order, &arena);
	record->has_boot_id = record->has_begin_usec = record->has_pos = true;
	record->boot_id = (ProtobufCBinaryData){sizeof a->inventory.boot_id, a->inventory.boot_id};
	record->begin_usec = exe_wall_usec();
	record->pos = pos;
	record->has_ending = record->ending = record->has_end_cause = end_cause != END_NONE;
	record->end_cause = end_cause;
	int64_t age_usec = agent_clock_age_usec(order->start_usec);

	run_accept(record, age_usec, exe_boot_usec());
	struct agent_attempt *t = run_table_add(a, record, arena);

	progress_file_choose(a, t, agent_private_source(a, t, PROGRESS_SHM_DIR, &t->arena));
	if (spool_pool_take(a, t))
		return t;
	if (mkdirat(a->spool_dir, t->name, 0711) && errno != EEXIST)
		diag_error("%s: %s", t->dir, strerror(errno));
	agent_attempt_save_new(t);
	return t;
}

static void free_step(struct agent_step *s)
{
	if (s->control >= 0)
		close(s->control);
	if (s->cpus)
		mu_bits_free(s->cpus);
	mu_buf_free(&s->out);
	stream_reader_free(&s->reader);
	mu_arena_free(&s->look_arena);
	mu_arena_free(&s->arena);
	free(s);
}

void run_table_forget(struct agent *a, struct agent_attempt *t)
{
	struct agent_attempt **link = &a->attempt;
	struct mu_err err = {0};

	assert(run_has_ended(t->record));
	progress_file_remove(t);
	if (!spool_pool_keep(a, t) && exe_spool_remove(a->spool_dir, t->name, &err))
		diag_error("%s: %s", t->name, err.text);
	diag_debug("%s: removed from the spool directory", t->name);
	while (*link != t)
		link = &(*link)->next;
	*link = t->next;
	a->attempt_count--;
	if (a->blob_for == t)
		a->blob_for = NULL;
	for (struct agent_step *s = t->step, *next; s; s = next) {
		next = s->next;
		free_step(s);
	}
	agent_spare_free(t);
	mu_buf_free(&t->script);
	mu_buf_free(&t->env);
	mu_arena_free(&t->arena);
	free(t);
}

static void remove_step_files(const struct agent_attempt *t, uint32_t step)
{
	static const char *const endings[] = {"order", "sock", "state", "end"};
	char word[16], path[sizeof t->dir + 32];

	exe_step_word(step, word);
	for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
		(void)snprintf(path, sizeof path, "%s/step_%s.%s", t->dir, word, endings[i]);
		unlink(path);
	}
}

void run_table_prune_steps(struct agent_attempt *t)
{
	/* The rows in a report of the run's end borrow from the steps. */
	if (run_has_ended(t->record) || (t->early && t->early_delivery != AGENT_CONFIRMED))
		return;
	agent_mail_note_steps(t);
	absent_holder_note_result(t);
	for (struct agent_step **link = &t->step; *link;) {
		struct agent_step *s = *link;

		if (!step_has_ended(&s->record) || s->logged != STEP_ROW_ENDED ||
		    s->order->step == MU_STEP_BATCH || s->pid > 0) {
			link = &s->next;
			continue;
		}
		*link = s->next;
		if (s->end->exit_code > t->record->derived_code) { /* The Epilog and the mails need it. */
			t->record->has_derived_code = true;
			t->record->derived_code = s->end->exit_code;
			agent_attempt_save(t, false);
		}
		agent_attempt_save_step(t, s->order->step);
		if (agent_step_is_lead(s))
			step_lead_forget(t, s);
		else
			remove_step_files(t, s->order->step);
		free_step(s);
	}
}

bool run_table_has_running(const struct agent *a)
{
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		if (!run_has_ended(t->record) && !t->facts.has_rebooted)
			return true;
	return false;
}
