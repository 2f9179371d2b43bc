/* exec/agent/launch/job_cgroup.c: see job_cgroup.h. */
#include "exec/agent/launch/job_cgroup.h"

#include <stdio.h>
#include <string.h>

#include "exec/agent/launch/cgroup_pool.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/cgroup/cgroup_base.h"
#include "exec/cgroup/cgroup_label.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"

enum { PRUNE_USEC = 60000000 };

static int64_t prune_boot_usec; /* 0: no job of this agent has left a user's cgroup */

/* ---- names ---- */

static bool wants_slurm_layout(const struct agent *a)
{
	return a->scope.slurm_path[0] && !a->cgroup_fault && !job_scope_slurm_has_failed(&a->scope);
}

static bool names_slurm_layout(const struct agent_attempt *t)
{
	const char *slash = strrchr(t->record->cgroup, '/');

	return slash && strcmp(slash + 1, t->name) != 0;
}

/* The agent's own paths and names are shorter than these bounds. */
static void join(const char *parent, const char *name, char ret[EXE_CGROUP_PATH])
{
	(void)snprintf(ret, EXE_CGROUP_PATH, "%.590s/%.48s", parent, name);
}

static bool has_label(const struct agent *a, const char *path, const char *label)
{
	char found[EXE_CGROUP_PATH];

	return exe_cgroup_label_read(&a->host, path, found) && strcmp(found, label) == 0;
}

void job_cgroup_prepare(struct agent *a)
{
	if (!a->scope.slurm_is_open && wants_slurm_layout(a))
		job_scope_open_slurm(&a->scope, &a->host, a->config);
}

char *job_cgroup_choose(struct agent *a, const Mu__AttemptOrder *order, struct mu_arena *arena)
{
	struct mu_err err = {0};

	if (job_scope_is_stopped(&a->scope) &&
	    job_scope_open(&a->scope, a->config, a->cluster, a->node, &err))
		diag_error("%s", err.text);
	if (!wants_slurm_layout(a))
		return mu_arena_printf(arena, "%s/job_%u_%u", a->scope.node_path, order->job, order->attempt);
	if (a->host.kind == EXE_CGROUP_V1)
		return mu_arena_printf(arena, "%s/uid_%u/job_%u", a->scope.slurm_path, order->uid,
				       order->job);
	return mu_arena_printf(arena, "%s/job_%u", a->scope.slurm_path, order->job);
}

static void use_recorded_path(struct agent_attempt *t)
{
	(void)snprintf(t->cgroup, sizeof t->cgroup, "%s", t->record->cgroup);
}

void job_cgroup_reset(const struct agent *a, struct agent_attempt *t)
{
	if (names_slurm_layout(t))
		join(a->scope.node_path, t->name, t->cgroup);
	else
		use_recorded_path(t);
}

/* ---- searching ---- */

struct search {
	const struct agent *a;
	void (*visit_parent)(struct search *s);
	char parent[EXE_CGROUP_PATH]; /* of jobs' cgroups */
	job_cgroup_visit visit;
	void *arg;
};

static void enter_user(void *arg, const char *name)
{
	struct search *s = arg;

	if (strncmp(name, "uid_", strlen("uid_")) != 0)
		return;
	join(s->a->scope.slurm_path, name, s->parent);
	s->visit_parent(s);
}

static void search_parents(struct search *s)
{
	const char *top = s->a->scope.slurm_path;

	if (!top[0])
		return;
	if (s->a->host.kind == EXE_CGROUP_V1) {
		exe_cgroup_children(&s->a->host, top, enter_user, s);
		return;
	}
	memcpy(s->parent, top, sizeof s->parent);
	s->visit_parent(s);
}

static void visit_if_own(void *arg, const char *name)
{
	const struct search *s = arg;
	const char *node = s->a->scope.root_path;
	size_t len = strlen(node);
	char path[EXE_CGROUP_PATH], label[EXE_CGROUP_PATH];

	join(s->parent, name, path);
	if (cgroup_pool_is_idle_name(s->a, name))
		s->visit(s->arg, path, name);
	else if (strncmp(name, "job_", strlen("job_")) == 0 &&
		 exe_cgroup_label_read(&s->a->host, path, label) && strncmp(label, node, len) == 0 &&
		 label[len] == '/')
		s->visit(s->arg, path, label + len + 1);
}

static void visit_children(struct search *s)
{
	exe_cgroup_children(&s->a->host, s->parent, visit_if_own, s);
}

void job_cgroup_each_labelled(const struct agent *a, job_cgroup_visit visit, void *arg)
{
	search_parents(&(struct search){.a = a, .visit_parent = visit_children, .visit = visit, .arg = arg});
}

static void take_if_labelled(struct search *s)
{
	struct agent_attempt *t = s->arg;
	char name[sizeof t->name], path[EXE_CGROUP_PATH], label[EXE_CGROUP_PATH];

	(void)snprintf(name, sizeof name, "job_%u", t->order->job);
	join(s->parent, name, path);
	join(s->a->scope.root_path, t->name, label);
	if (has_label(s->a, path, label))
		memcpy(t->cgroup, path, sizeof path);
}

void job_cgroup_recover(const struct agent *a, struct agent_attempt *t)
{
	char label[EXE_CGROUP_PATH];

	join(a->scope.root_path, t->name, label);
	if (names_slurm_layout(t) && has_label(a, t->record->cgroup, label)) {
		use_recorded_path(t);
		return;
	}
	/* An agent may have been killed while it created or removed the cgroup. */
	if (names_slurm_layout(t))
		(void)exe_cgroup_vacate(&a->host, t->record->cgroup, label, NULL);
	/* The order to end a lost run does not name its user. */
	search_parents(&(struct search){.a = a, .visit_parent = take_if_labelled, .arg = t});
}

/* ---- making ---- */

static void open_base(const struct agent *a, const struct agent_attempt *t, const char *path)
{
	if (t->reuses)
		exe_cgroup_base_open(&a->host, path);
	else
		exe_cgroup_base_close();
}

/* If someone has removed the cgroup of an earlier run, that run may not have noticed yet. */
static int check_not_held(const struct agent *a, const struct agent_attempt *t, struct mu_err *err)
{
	for (const struct agent_attempt *other = a->attempt; other; other = other->next)
		if (other->order->job == t->order->job && strcmp(other->cgroup, t->record->cgroup) == 0)
			return mu_fail(err, MU_EEXIST, "cgroup %s still belongs to run %u", other->cgroup,
				       other->order->attempt);
	return 0;
}

static int make_in_slurm_layout(struct agent *a, struct agent_attempt *t,
				const struct exe_cgroup_limits *limits, struct mu_err *err)
{
	const char *path = t->record->cgroup;
	char label[EXE_CGROUP_PATH];

	if (!job_scope_open_slurm(&a->scope, &a->host, a->config))
		return mu_fail(err, MU_EIO, "cgroup %s could not be set up", a->scope.slurm_path);
	open_base(a, t, path);
	join(a->scope.root_path, t->name, label);
	if (check_not_held(a, t, err) || exe_cgroup_vacate(&a->host, path, label, err))
		return MU_EEXIST;
	if (!prune_boot_usec && a->host.kind == EXE_CGROUP_V1)
		prune_boot_usec = exe_boot_usec() + PRUNE_USEC;
	use_recorded_path(t);
	int code = cgroup_pool_make(a, t, label, limits, err);

	/* Slurm may have left the user's cpuset with too few CPUs, for example. */
	if (code && has_label(a, path, label))
		(void)exe_cgroup_remove(&a->host, path, NULL);
	return code;
}

int job_cgroup_make(struct agent *a, struct agent_attempt *t, const struct exe_cgroup_limits *limits,
		    struct mu_err *err)
{
	struct mu_err cause = {0};

	if (names_slurm_layout(t)) {
		if (strcmp(t->cgroup, t->record->cgroup) == 0) { /* An earlier agent has claimed it. */
			open_base(a, t, t->cgroup);
			return exe_cgroup_make(&a->host, t->cgroup, limits, err);
		}
		if (make_in_slurm_layout(a, t, limits, &cause) == 0)
			return 0;
		job_cgroup_reset(a, t);
		t->record->cgroup = mu_arena_strdup(&t->arena, t->cgroup);
		agent_attempt_save(t, false);
		diag_error("job %u run %u gets cgroup %s, where exporters do not find it: %s", t->order->job,
			   t->order->attempt, t->cgroup, cause.text);
	}
	open_base(a, t, t->cgroup);
	return cgroup_pool_make(a, t, NULL, limits, err);
}

/* ---- removing ---- */

static void prune_parent(struct search *s)
{
	exe_cgroup_prune(&s->a->host, s->parent);
}

void job_cgroup_timer(const struct agent *a, int64_t now_boot_usec)
{
	if (!prune_boot_usec || now_boot_usec < prune_boot_usec)
		return;
	bool may_be_in_use = a->attempt || cgroup_pool_due() != INT64_MAX;

	search_parents(&(struct search){.a = a, .visit_parent = prune_parent});
	prune_boot_usec = may_be_in_use ? exe_boot_usec() + PRUNE_USEC : 0;
}

void job_cgroup_close(const struct agent *a)
{
	job_cgroup_timer(a, INT64_MAX);
	/* Only the top of an emulated node is its own. */
	if (!a->emulate || !a->scope.slurm_path[0])
		return;
	search_parents(&(struct search){.a = a, .visit_parent = prune_parent});
	exe_cgroup_prune(&a->host, a->scope.slurm_path);
}
