/* exec/agent/agent_recover.c: what an earlier agent of this node left: attempts to go on with, ends to report,
 * strays to end. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/absent_holder.h"
#include "exec/agent/step_lead.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/job_cgroup.h"
#include "exec/agent/launch/spool_pool.h"
#include "exec/agent/agent_recover.h"
#include "exec/agent/run_orders.h"
#include "exec/agent/run_table.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/checked_file.h"
#include "exec/agent/runtime/herd.h"
#include "exec/agent/runtime/ledger.h"
#include "exec/cgroup/cgroup_join.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "exec/run/released_record.h"
#include "log/os/diag.h"
#include "log/os/fds.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/value/spec_hints.h"
#include "proto/value/states.h"

enum { STRAY_KILL_MSEC = 5000 };

/* ---- steps ---- */

static bool file_there(int dir, const char *word, const char *ending)
{
	char name[40];
	snprintf(name, sizeof name, "step_%s.%s", word, ending);
	return faccessat(dir, name, F_OK, 0) == 0;
}

/* True when the step ran or runs; false when its order was written and nothing came of it. */
static bool recover_step(struct agent *a, struct agent_attempt *t, int dir, const char *word)
{
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	ProtobufCMessage *m = NULL;
	char name[40];
	snprintf(name, sizeof name, "step_%s.order", word);
	if (exe_spool_read_pb(dir, name, &mu__step_order__descriptor, &arena, &m, &err)) {
		diag_error("%s: %s", t->name, err.text);
		mu_arena_free(&arena);
		return false;
	}
	Mu__StepOrder *o = (Mu__StepOrder *)m;
	char named[16];
	int control = -1;
	exe_step_word(o->step, named);
	/* The agent was killed while it wrote it, or a file system without a journal has lost the removal of the last job's. */
	if (strcmp(named, word) != 0 || (o->step == MU_STEP_BATCH && (o->job != t->order->job || o->attempt != t->order->attempt))) {
		mu_arena_free(&arena);
		return false;
	}
	bool alive = exe_herd_find(t->dir, o->step, &control);
	if (!mu_step_name(o->step) && o->step >= t->record->next_step) {
		t->record->has_next_step = 1;
		t->record->next_step = o->step + 1;
	}
	if (!alive && !file_there(dir, word, "sock") && !file_there(dir, word, "end")) {
		mu_arena_free(&arena);
		return false;
	}
	struct agent_step *s = agent_step_add(t, o, arena);
	s->control = control;
	if (!alive)
		agent_step_read_end(a, t, s);
	else
		diag_info("job %u step %s recovered; its step daemon is still running", o->job, word);
	return true;
}

static void recover_steps(struct agent *a, struct agent_attempt *t)
{
	int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = dir < 0 ? NULL : fdopendir(dir);
	for (struct dirent *e; d && (e = readdir(d));) {
		char word[16];
		int end = 0;
		if (sscanf(e->d_name, "step_%15[a-z0-9].order%n", word, &end) == 1 && end > 0 &&
		    e->d_name[end] == 0)
			recover_step(a, t, dir, word);
		end = 0;
		if (sscanf(e->d_name, "step_%15[a-z0-9].lead%n", word, &end) == 1 && end > 0 &&
		    e->d_name[end] == 0 && !file_there(dir, word, "done"))
			step_lead_recover(t, dir, e->d_name);
		end = 0;
		if (sscanf(e->d_name, "step_%15[a-z0-9].done%n", word, &end) == 1 && end > 0 &&
		    e->d_name[end] == 0)
			step_lead_recover(t, dir, e->d_name);
	}
	if (d)
		closedir(d);
	for (struct agent_step *s = t->step; s; s = s->next)
		for (const struct agent_step *part = t->step; agent_step_is_lead(s) && part; part = part->next)
			if (!agent_step_is_lead(part) && part->order->step == s->order->step)
				s->lead_here = true;
}

/* ---- attempts ---- */

bool agent_parse_run_name(const char *name, Mu__AttemptOrder *ret)
{
	int end = 0;
	(void)sscanf(name, "job_%*[0-9]_%*[0-9]%n", &end);
	if (end == 0 || name[end])
		return false;
	mu__attempt_order__init(ret);
	ret->has_job = ret->has_attempt = true;
	ret->job = (uint32_t)strtoul(strchr(name, '_') + 1, NULL, 10);
	ret->attempt = (uint32_t)strtoul(strrchr(name, '_') + 1, NULL, 10);
	return true;
}

static void recover_attempt(struct agent *a, const char *name, const Mu__AttemptOrder *named)
{
	struct mu_arena arena = {0};
	MU_CLEANUP(fds_close)
	int dir = openat(a->spool_dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	Mu__AttemptRecord *r =
	    a->clean ? NULL : checked_file_read(dir, "attempt", &mu__attempt_record__descriptor, false, &arena);
	bool usable = r && r->order && r->order->spec && r->cgroup && r->order->job == named->job &&
		      r->order->attempt == named->attempt;
	/* During a resync, the record may be of the former log. */
	if (usable && (!ledger_is_resyncing() || !ledger_position()->generation))
		ledger_advance(NULL, r->pos);
	if (!ledger_is_resyncing() && (usable || file_there(dir, "batch", "order"))) {
		ledger_add(named->job, named->attempt, usable ? r->order->start_usec : 0);
		ledger_save(a);
	}
	if (!usable) {
		diag_info("%s: removing a spool directory %s", name,
			  a->clean ? "for a clean start" : "that has no valid job record");
		exe_spool_remove(a->spool_dir, name, NULL);
		mu_arena_free(&arena);
		return;
	}
	*r->order->spec = mu_spec_from_hints(r->order->spec);
	struct agent_attempt *t = run_table_add(a, r, arena);
	job_cgroup_recover(a, t);
	t->facts.has_rebooted = r->boot_id.len != 16 || memcmp(r->boot_id.data, a->inventory.boot_id, 16) != 0;
	t->facts.order_is_new = true;
	/* This holds only if its step is not found. */
	if (file_there(dir, "batch", "sock") || file_there(dir, "batch", "end"))
		t->facts.script = RUN_SCRIPT_LOST;
	recover_steps(a, t);
	run_record_upgrade(r, t->step != NULL, exe_cgroup_exists(&a->host, t->cgroup));
	if ((run_is_running(r) || t->steps_live) && !t->facts.has_rebooted)
		agent_group_adopt(a, t);
	absent_holder_expect(a, t);
	agent_attempt_defer_time_out(t);
}

/* ---- groups without a record ---- */

struct strays {
	struct agent *a;
	const char *path;
	bool spare_ordered;
};
static void end_stray(void *arg, const char *path, const char *name)
{
	struct strays *s = arg;
	struct mu_err err = {0};
	for (struct agent_attempt *t = s->a->attempt; t; t = t->next)
		if (strcmp(t->name, name) == 0)
			return;
	Mu__AttemptOrder named;
	bool is_run = agent_parse_run_name(name, &named);
	if (!is_run && s->a->has_recovered) /* It may be this agent's own. */
		return;
	if (is_run && !s->a->has_recovered && !ledger_is_resyncing())
		ledger_add(named.job, named.attempt, 0);
	if (is_run && s->spare_ordered && (!s->a->has_recovered || ledger_has(named.job, named.attempt))) {
		s->a->has_strays = true;
		return;
	}
	diag_info("cgroup %s belongs to no job; killing its processes", path);
	if (exe_cgroup_kill(&s->a->host, path, STRAY_KILL_MSEC, &err) ||
	    exe_cgroup_remove(&s->a->host, path, &err)) {
		diag_error("%s", err.text);
		if (is_run) /* Its resources stay allocated until it is gone. */
			run_orders_end_lost(s->a, &named);
	}
}

static void end_stray_child(void *arg, const char *name)
{
	const struct strays *s = arg;
	char path[EXE_CGROUP_PATH + 300];
	snprintf(path, sizeof path, "%s/%s", s->path, name);
	end_stray(arg, path, name);
}

void agent_strays_end(struct agent *a, bool spare_ordered)
{
	struct strays s = {.a = a, .path = a->scope.node_path, .spare_ordered = spare_ordered};
	struct strays outside_scope = {.a = a, .path = a->scope.root_path}; /* run_orders_end_lost does not look there. */
	if (a->has_recovered && !a->has_strays)
		return;
	a->has_strays = false;
	if (strcmp(outside_scope.path, s.path) != 0)
		exe_cgroup_children(&a->host, outside_scope.path, end_stray_child, &outside_scope);
	exe_cgroup_children(&a->host, s.path, end_stray_child, &s);
	job_cgroup_each_labelled(a, end_stray, &s);
}

void agent_recover(struct agent *a)
{
	Mu__AttemptOrder named;
	ledger_load(a);
	DIR *d = fdopendir(openat(a->spool_dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	for (struct dirent *e; d && (e = readdir(d));)
		if (agent_parse_run_name(e->d_name, &named))
			recover_attempt(a, e->d_name, &named);
		else
			spool_pool_remove_stray(a, e->d_name);
	if (d)
		closedir(d);
	agent_strays_end(a, true);
	a->has_recovered = true;
	ledger_save(a);
}
