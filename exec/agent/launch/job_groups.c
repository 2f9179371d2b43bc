/* exec/agent/launch/job_groups.c: see job_groups.h. */
#include "exec/agent/launch/job_groups.h"

#include <dirent.h>
#include <endian.h>
#include <inttypes.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "exec/agent/runtime/attempt_record.h"
#include "exec/cgroup/marked.h"
#include "exec/common/identity.h"
#include "exec/common/spool.h"
#include "log/auth/user_cache.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "proto/config/conf.h"

/* Lists of groups are costly for the directory, so nodes read none until a job needs it. */
static bool reads_groups;

void job_groups_reset_cache(const struct agent *a)
{
	user_cache_reset((unsigned)mu_conf_GroupUpdateTime(a->live), reads_groups);
}

bool job_groups_resolve(const struct agent *a, struct agent_attempt *t)
{
	Mu__AttemptOrder *order = t->record->order;
	struct user_record user;

	if (!order->node_groups)
		return true;
	if (!reads_groups) {
		reads_groups = true;
		job_groups_reset_cache(a);
	}
	const struct user_job job = {.uid = order->uid,
				     .start_age_usec = exe_boot_usec() - t->record->begin_mono_usec,
				     .is_node = true};
	int code = user_cache_get_for_job(&job, &t->arena, &user);

	if (code == MU_EBUSY) {
		t->facts.work.retry_usec = exe_boot_usec() + EXE_ENV_RETRY_USEC;
		return false;
	}
	if (code) {
		diag_error(
		    "job %u: cannot look up the groups of uid %u on this node; using the controller's list",
		    order->job, order->uid);
	} else {
		order->groups = user.groups;
		order->n_groups = user.group_count;
	}
	order->has_node_groups = order->node_groups = false;
	agent_attempt_save(t, false);
	return true;
}

/* Programs such as sudo believe FILE, so the job's user must not own it. Other users may share the job's group. */
static void let_user_read(const char *file, const Mu__AttemptOrder *order)
{
	const uint16_t read_only = htole16(ACL_READ);
	const struct {
		struct posix_acl_xattr_header header;
		struct posix_acl_xattr_entry entry[5];
	} acl = {{htole32(POSIX_ACL_XATTR_VERSION)},
		 {{.e_tag = htole16(ACL_USER_OBJ), .e_perm = read_only},
		  {.e_tag = htole16(ACL_USER), .e_perm = read_only, .e_id = htole32(order->uid)},
		  {.e_tag = htole16(ACL_GROUP_OBJ)},
		  {.e_tag = htole16(ACL_MASK), .e_perm = read_only},
		  {.e_tag = htole16(ACL_OTHER)}}};

	if (lsetxattr(file, "system.posix_acl_access", &acl, sizeof acl, 0))
		diag_error("job %u: cannot let its user read %s: %s; enable_nss_slurm needs a SlurmdSpoolDir "
			   "with ACLs",
			   order->job, file, strerror(errno));
}

int job_groups_publish(const struct agent_attempt *t, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__AttemptOrder *order = t->order;

	if (!order->identity.len || getuid() != 0)
		return 0;
	const char *file = mu_arena_printf(&arena, "%s/identity", t->dir);
	char *name = mu_arena_strdup(&arena, t->cgroup);
	DIR *links = files_make_dirs(EXE_IDENTITY_DIR, 0711) ? NULL : opendir(EXE_IDENTITY_DIR);

	if (!links)
		return mu_fail(err, MU_EIO, "cannot use " EXE_IDENTITY_DIR ": %s", strerror(errno));
	if (exe_group_is_marked(name))
		name = mu_arena_printf(&arena, "%" PRIx64, exe__mark_of(name) >> EXE_MARK_STEP_BITS);
	for (char *slash = name; (slash = strchr(slash, '/'));)
		*slash = '.';
	/* The links of earlier runs lead nowhere. */
	for (const struct dirent *e; (e = readdir(links));)
		if (strcmp(e->d_name, name) == 0 || faccessat(dirfd(links), e->d_name, F_OK, 0))
			(void)unlinkat(dirfd(links), e->d_name, 0);
	bool failed = files_write(AT_FDCWD, file, O_CREAT | O_TRUNC | O_NOFOLLOW, 0400, order->identity.data,
				  order->identity.len) ||
		      symlinkat(file, dirfd(links), name);
	int code = failed ? mu_fail(err, MU_EIO, "cannot publish %s: %s", file, strerror(errno)) : 0;

	if (!failed)
		let_user_read(file, order);
	closedir(links);
	return code;
}
