/* exec/stepd/shepherd_group.c: the step's control group. Making one and taking it away costs the kernel more than a
 * short task: where another step of the job may follow, a group that is empty and as good as new is kept and
 * takes the next step's name. What it had counted by then is taken off. */
#include <stdio.h>
#include <string.h>

#include "exec/cgroup/cgroup_base.h"
#include "exec/cgroup/cgroup_reuse.h"
#include "exec/cgroup/cgroup_task.h"
#include "exec/stepd/shepherd_group.h"
#include "exec/stepd/shepherd_step.h"

enum { AS_NEW_BYTES = 1 << 20 /* memory still charged to an empty group, mostly for the kernel's own use */ };

/* All that limits the group in one text; false when it is too long to keep. */
static bool describe(const Mu__StepOrder *o, char out[SHEP_LIMITS_TEXT])
{
	size_t used = (size_t)snprintf(out, SHEP_LIMITS_TEXT, "%llu %llu %llu %u %s",
				       (unsigned long long)o->memory_bytes,
				       (unsigned long long)o->memory_soft_bytes,
				       (unsigned long long)o->swap_bytes, o->pids_max, o->cpus ? o->cpus : "");
	for (size_t i = 0; i < o->n_denied_device && used < SHEP_LIMITS_TEXT; i++) {
		const Mu__DeviceRule *r = o->denied_device[i];
		used += (size_t)snprintf(out + used, SHEP_LIMITS_TEXT - used, " %d:%u:%u", r->block, r->major,
					 r->minor);
	}
	return used < SHEP_LIMITS_TEXT;
}

/* True when the last step's group is this one's now. */
static bool take_kept(struct shep_step *s)
{
	struct shep_kept *k = &s->kept;
	char limits[SHEP_LIMITS_TEXT];
	if (!k->path[0])
		return false;
	if (describe(s->order, limits) && strcmp(limits, k->limits) == 0 &&
	    exe_cgroup_rename(&k->host, k->path, s->order->cgroup, NULL) == 0)
		return true;
	exe_cgroup_close(&s->door);
	exe_cgroup_remove(&s->host, k->path, NULL);
	exe_cgroup_remove(&s->host, s->order->cgroup, NULL); /* where it was half renamed */
	*k = (struct shep_kept){0};
	return false;
}

/* With cgroup v1, the script of a burst joins those cgroups of its job that only limit, and has none of its own there. */
static bool joins_job(const struct shep_step *s)
{
	return s->order->in_burst && s->host.kind == EXE_CGROUP_V1;
}

static void drop_limiting_hierarchies(struct exe_cgroup_host *host)
{
	host->mount[EXE_CPUSET][0] = host->mount[EXE_DEVICES][0] = host->mount[EXE_PIDS][0] = 0;
}

static int make(const struct shep_step *s, struct exe_cgroup_limits limits, struct mu_err *err)
{
	struct exe_cgroup_host own = s->host;
	/* The job's next run gets the same path. The descriptors keep a daemon that outlives its run away from that one. */
	exe_cgroup_base_close();
	exe_cgroup_base_open(&s->host, s->order->cgroup);
	if (s->order->in_burst)
		limits.denied_count = 0; /* The job's cgroup denies the same devices. */
	if (joins_job(s)) {
		drop_limiting_hierarchies(&own);
		limits.cpus = NULL;
		limits.pids_max = 0;
	}
	return exe_cgroup_make(&own, s->order->cgroup, &limits, err);
}

static struct exe_device *devices_of(Mu__DeviceRule *const *rule, size_t count, struct mu_arena *arena)
{
	struct exe_device *device = mu_arena_alloc(arena, (count + 1) * sizeof *device);
	for (size_t i = 0; i < count; i++)
		device[i] = (struct exe_device){rule[i]->block ? 'b' : 'c', rule[i]->major, rule[i]->minor};
	return device;
}

bool shep_group_has_tasks(const Mu__StepOrder *o)
{
	return o->n_task_devices || (o->n_task > 1 && o->memory_measure == MU__MEMORY_MEASURE__MEMORY_CGROUP);
}

int shep_group_open(const struct exe_cgroup_host *host, const Mu__StepOrder *o, struct exe_cgroup_door *ret,
		    struct mu_err *err)
{
	if (shep_group_has_tasks(o))
		return exe_cgroup_open_beside_tasks(host, o->cgroup, ret, err);
	return exe_cgroup_open(host, o->cgroup, ret, err);
}

int shep_group_make_task(struct shep_step *s, size_t index, struct mu_err *err)
{
	const Mu__StepOrder *o = s->order;
	/* Runtimes size their heaps by the limit of their own cgroup, so it repeats the step's. */
	struct exe_cgroup_limits limits = {.memory_bytes = o->memory_bytes, .swap_unlimited = true};
	if (!shep_group_has_tasks(o))
		return 0;
	if (index < o->n_task_devices) {
		limits.denied_count = o->task_devices[index]->n_denied_device;
		limits.denied = devices_of(o->task_devices[index]->denied_device, limits.denied_count, &s->arena);
	}
	exe_cgroup_close(&s->door);
	return exe_cgroup_task_make(&s->host, o->cgroup, o->task[index], &limits, &s->door, err);
}

int shep_group_make(struct shep_step *s, struct mu_err *err)
{
	const Mu__StepOrder *o = s->order;
	if (take_kept(s))
		return 0;
	struct exe_cgroup_limits limits = {.memory_bytes = o->memory_bytes,
					   .memory_soft_bytes = o->memory_soft_bytes,
					   .swap_bytes = o->swap_bytes,
					   .swap_unlimited = o->swap_unlimited,
					   .has_swappiness = o->has_swappiness,
					   .swappiness = o->swappiness,
					   .memory_group = o->oom_kill_step,
					   .cpus = o->cpus && o->cpus[0] ? o->cpus : NULL,
					   .pids_max = o->pids_max,
					   .sparse = true,
					   .denied = devices_of(o->denied_device, o->n_denied_device, &s->arena),
					   .denied_count = o->n_denied_device};
	int code = s->host.kind ? 0 : exe_cgroup_probe_for(o->cgroup, &s->host, err);
	if (code == 0)
		code = make(s, limits, err);
	return code ? code : shep_group_open(&s->host, o, &s->door, err);
}

void shep_group_full(struct shep_step *s)
{
	const struct exe_cgroup_door shut = s->later;
	if (!s->srun_there) {
		exe_cgroup_close(&s->door);
		return;
	}
	s->later = s->door;
	s->door = shut;
}

void shep_group_usage(const struct shep_step *s, bool brief, struct exe_cgroup_usage *ret)
{
	exe_cgroup_usage(&s->host, s->order->cgroup, brief, ret);
	ret->oom_kills -= s->kept.oom_kills;
}

int shep_group_remove(const struct shep_step *s, struct mu_err *err)
{
	struct exe_cgroup_parts parts;
	bool keeps = s->order->keeps_cgroups && exe_cgroup_split(&s->host, &parts);
	struct exe_cgroup_host removed = keeps ? parts.fresh : s->host;
	if (joins_job(s))
		drop_limiting_hierarchies(&removed);
	return exe_cgroup_remove(&removed, s->order->cgroup, err);
}

void shep_group_over(struct shep_step *s, bool stays)
{
	struct shep_kept *k = &s->kept;
	const char *path = s->order->cgroup;
	if (k->host.kind == 0)
		exe_cgroup_narrow(&s->host, path, &k->host);
	/* One that was frozen may be so again by a job's last moments, and would stop the next step for ever.
	 */
	if (stays && !s->frozen && !shep_group_has_tasks(s->order) && describe(s->order, k->limits) &&
	    exe_cgroup_renew(&s->host, path, AS_NEW_BYTES, &k->oom_kills)) {
		snprintf(k->path, sizeof k->path, "%s", path);
		s->door = s->later;
		return;
	}
	exe_cgroup_close(&s->later);
	*k = (struct shep_kept){0};
	exe_cgroup_remove(&s->host, path, NULL);
}
