/* exec/agent/launch/cgroup_pool.c: see cgroup_pool.h. */
#include "exec/agent/launch/cgroup_pool.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/agent/launch/burst.h"
#include "exec/cgroup/cgroup_label.h"
#include "exec/cgroup/cgroup_reuse.h"
#include "exec/common/spool.h"
#include "proto/config/conf.h"
#include "proto/config/prolog_flags.h"

struct idle {
	struct mu_hash kind;
	int64_t until_boot_usec;
	char *path;
};

static struct exe_cgroup_parts parts;
static struct idle pool[BURST_KEPT_MAX]; /* the oldest first */
static size_t pool_count;
static unsigned long long serial;

static const char *idle_prefix(const struct agent *a)
{
	static char prefix[sizeof "idle_01234567_"];
	struct mu_hash hash;

	if (!prefix[0]) {
		mu_hash_bytes(a->scope.root_path, strlen(a->scope.root_path), &hash);
		(void)snprintf(prefix, sizeof prefix, "idle_%08x_", (uint32_t)mu_get_be64(hash.b));
	}
	return prefix;
}

bool cgroup_pool_is_idle_name(const struct agent *a, const char *name)
{
	return strncmp(name, idle_prefix(a), strlen(idle_prefix(a))) == 0;
}

static int parent_len(const char *path)
{
	return (int)(strrchr(path, '/') - path);
}

/* Equal for two jobs if one can have the reused cgroups of the other. */
static void describe(const struct agent_attempt *t, const struct exe_cgroup_limits *limits,
		     struct mu_hash *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_buf_printf(&text, "%.*s %u %s %s", parent_len(t->cgroup), t->cgroup, t->order->uid, limits->cpus,
		      limits->mems ? limits->mems : "");
	mu_hash_bytes(text.data, text.len, ret);
}

static void forget(size_t index)
{
	free(pool[index].path);
	pool_count--;
	memmove(pool + index, pool + index + 1, (pool_count - index) * sizeof *pool);
}

static bool take(const struct agent *a, struct agent_attempt *t, const char *label,
		 const struct exe_cgroup_limits *limits)
{
	/* A login that is about to join the extern step, or a step from another node, must not find another job there. */
	bool is_entered_from_outside =
	    mu_conf_has_extern_step(a->live) || t->order->n_alloc > 1 || t->order->n_het;

	t->keeps_cgroups =
	    t->reuses && limits->cpus && !is_entered_from_outside && exe_cgroup_split(&a->host, &parts);
	if (!t->keeps_cgroups)
		return false;
	describe(t, limits, &t->cgroup_kind);
	for (size_t i = pool_count; i-- > 0;)
		if (memcmp(&pool[i].kind, &t->cgroup_kind, sizeof t->cgroup_kind) == 0) {
			if (label && !exe_cgroup_label_replace(&a->host, pool[i].path, label))
				return false;
			bool taken = exe_cgroup_take_over(&parts, pool[i].path, t->cgroup, limits);

			forget(i);
			return taken;
		}
	return false;
}

int cgroup_pool_make(const struct agent *a, struct agent_attempt *t, const char *label,
		     const struct exe_cgroup_limits *limits, struct mu_err *err)
{
	struct exe_cgroup_limits rest = *limits;

	if (!take(a, t, label, limits)) {
		int code = label ? exe_cgroup_claim(&a->host, t->cgroup, label, err) : 0;

		return code ? code : exe_cgroup_make(&a->host, t->cgroup, limits, err);
	}
	rest.cpus = rest.mems = NULL;
	return exe_cgroup_make(&parts.fresh, t->cgroup, &rest, err);
}

bool cgroup_pool_keep(const struct agent *a, struct agent_attempt *t)
{
	int64_t now = exe_boot_usec();
	bool wanted = t->keeps_cgroups && pool_count < BURST_KEPT_MAX && burst_was_plain_run(t);
	char *path;

	t->keeps_cgroups = false;
	if (!wanted ||
	    asprintf(&path, "%.*s/%s%llu", parent_len(t->cgroup), t->cgroup, idle_prefix(a), ++serial) < 0)
		return false;
	if (!exe_cgroup_set_aside(&parts, t->cgroup, path)) {
		free(path);
		return false;
	}
	pool[pool_count++] = (struct idle){t->cgroup_kind, now + BURST_PAUSE_USEC, path};
	return true;
}

void cgroup_pool_timer(int64_t now_boot_usec)
{
	while (pool_count && pool[0].until_boot_usec <= now_boot_usec) {
		exe_cgroup_remove(&parts.reused, pool[0].path, NULL);
		forget(0);
	}
}

int64_t cgroup_pool_due(void)
{
	return pool_count ? pool[0].until_boot_usec : INT64_MAX;
}
