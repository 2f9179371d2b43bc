/* exec/login/node_jobs.c: see node_jobs.h. */
#include "exec/login/node_jobs.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/cgroup/cgroup_join.h"
#include "exec/common/extern_step.h"
#include "proto/base/buf.h"

static const char *default_node(const char *run_dir, struct mu_arena *arena)
{
	const size_t prefix = strlen(EXE_SPOOL_LINK_PREFIX);
	char host[HOST_NAME_MAX + 1] = "";
	const char *found = NULL;
	size_t count = 0;
	DIR *d = opendir(run_dir);

	for (struct dirent *e; d && (e = readdir(d));)
		if (strncmp(e->d_name, EXE_SPOOL_LINK_PREFIX, prefix) == 0 && count++ == 0)
			found = mu_arena_strdup(arena, e->d_name + prefix);
	if (d)
		closedir(d);
	(void)gethostname(host, sizeof host - 1);
	return count == 1 ? found : mu_arena_printf(arena, "%.*s", (int)strcspn(host, "."), host);
}

int node_spool_find(const char *run_dir, const char *node, struct mu_arena *arena, const char **ret,
		    struct mu_err *err)
{
	const char *link = mu_arena_printf(arena, "%s/" EXE_SPOOL_LINK_PREFIX "%s", run_dir,
					   node ? node : default_node(run_dir, arena));
	struct stat st;

	if (stat(link, &st))
		return mu_fail(err, MU_ENOENT,
			       "%s: %s; start muster-agent, or set nodename= or run_dir=", link,
			       strerror(errno));
	if (st.st_uid != 0)
		return mu_fail(err, MU_ENOENT, "the spool directory %s does not belong to root", link);
	*ret = link;
	return 0;
}

static struct node_job *read_job(const char *dir, const struct exe_cgroup_host *host, uid_t uid,
				 struct mu_arena *arena)
{
	const Mu__StepOrder *step =
	    exe_job_file_read(dir, EXE_EXTERN_FILE, &mu__step_order__descriptor, arena);

	if (!step || !step->has_uid || step->uid != uid || !step->cgroup ||
	    !exe_cgroup_exists(host, step->cgroup))
		return NULL;
	const Mu__AttemptRecord *record =
	    exe_job_file_read(dir, "attempt", &mu__attempt_record__descriptor, arena);

	if (!record || !record->order || record->ending || record->order->suspended)
		return NULL;
	/* The script may have ended while no agent ran. */
	if (access(mu_arena_printf(arena, "%s/step_batch.end", dir), F_OK) == 0)
		return NULL;
	struct node_job job = {.dir = dir, .step = step, .record = record};

	return mu_arena_dup(arena, &job, sizeof job);
}

static bool is_newer(const struct node_job *a, const struct node_job *b)
{
	int64_t first = a->record->begin_mono_usec, second = b->record->begin_mono_usec;

	return first != second ? first > second : a->step->job > b->step->job;
}

int node_jobs_list(const char *spool, const struct exe_cgroup_host *host, uid_t uid, struct mu_arena *arena,
		   struct node_job **ret, struct mu_err *err)
{
	struct node_job *list = NULL;
	DIR *d = opendir(spool);

	if (!d)
		return mu_fail(err, MU_EIO, "%s: %s", spool, strerror(errno));
	for (struct dirent *e; (e = readdir(d));) {
		if (strncmp(e->d_name, "job_", strlen("job_")) != 0)
			continue;
		struct node_job *job =
		    read_job(mu_arena_printf(arena, "%s/%s", spool, e->d_name), host, uid, arena);
		struct node_job **at = &list;

		if (!job)
			continue;
		while (*at && is_newer(*at, job))
			at = &(*at)->next;
		job->next = *at;
		*at = job;
	}
	closedir(d);
	*ret = list;
	return 0;
}

bool node_job_is_running(const char *dir, const struct exe_cgroup_host *host, uid_t uid)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	return read_job(dir, host, uid, &arena) != NULL;
}
