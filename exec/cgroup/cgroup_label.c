/* exec/cgroup/cgroup_label.c: see cgroup_label.h. */
#include "exec/cgroup/cgroup_label.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "exec/cgroup/cgroup_base.h"

/* Cgroups have attributes of the first kind since Linux 5.7. The second kind needs CAP_SYS_ADMIN. */
static const char ATTRIBUTE[] = "user.muster", OLD_ATTRIBUTE[] = "trusted.muster";

static int set_label(const char *directory, const char *label, int flags)
{
	if (setxattr(directory, ATTRIBUTE, label, strlen(label), flags) == 0)
		return 0;
	return errno == EOPNOTSUPP ? setxattr(directory, OLD_ATTRIBUTE, label, strlen(label), flags) : -1;
}

bool exe_cgroup_label_read(const struct exe_cgroup_host *host, const char *path, char ret[EXE_CGROUP_PATH])
{
	struct exe_cgroup_name name;

	exe_cgroup_name(host->mount[EXE_FREEZER], path, NULL, &name);
	ssize_t len = getxattr(name.full, ATTRIBUTE, ret, EXE_CGROUP_PATH - 1);

	if (len < 0 && errno == EOPNOTSUPP)
		len = getxattr(name.full, OLD_ATTRIBUTE, ret, EXE_CGROUP_PATH - 1);
	if (len < 0)
		return false;
	ret[len] = 0;
	return true;
}

bool exe_cgroup_label_replace(const struct exe_cgroup_host *host, const char *path, const char *label)
{
	struct exe_cgroup_name name;

	exe_cgroup_name(host->mount[EXE_FREEZER], path, NULL, &name);
	return set_label(name.full, label, 0) == 0;
}

/* A host on which the functions of cgroup.h create, walk and remove only below MOUNT. */
static struct exe_cgroup_host single_hierarchy(const struct exe_cgroup_host *host, const char *mount)
{
	struct exe_cgroup_host single = {.kind = host->kind};

	memcpy(single.mount[EXE_FREEZER], mount, EXE_CGROUP_MOUNT);
	return single;
}

int exe_cgroup_claim(const struct exe_cgroup_host *host, const char *path, const char *label,
		     struct mu_err *err)
{
	struct exe_cgroup_name name;

	exe_cgroup_name(host->mount[EXE_FREEZER], path, NULL, &name);
	if (mkdirat(name.dir, name.relative, 0755) && errno != EEXIST) { /* Its parent may be missing. */
		struct exe_cgroup_host freezer = single_hierarchy(host, host->mount[EXE_FREEZER]);

		if (exe_cgroup_make(&freezer, path, &(struct exe_cgroup_limits){0}, err))
			return MU_EIO;
	}
	if (set_label(name.full, label, XATTR_CREATE) == 0)
		return 0;
	if (errno == EEXIST)
		return mu_fail(err, MU_EEXIST, "another agent on this host uses cgroup %s", path);
	mu_fail(err, MU_EIO, "cannot set an extended attribute of %s: %s", name.full, strerror(errno));
	(void)rmdir(name.full);
	return MU_EIO;
}

/* With cgroup v1, Slurm uses only the hierarchies that its plugins need. */
static unsigned count_processes(const struct exe_cgroup_host *host, const char *path, bool *ret_exists)
{
	unsigned count = 0;

	*ret_exists = false;
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		struct exe_cgroup_name name;

		if (!host->mount[c][0] || (host->kind == EXE_CGROUP_V2 && c != EXE_FREEZER))
			continue;
		exe_cgroup_name(host->mount[c], path, NULL, &name);
		if (faccessat(name.dir, name.relative, F_OK, 0))
			continue;
		struct exe_cgroup_host single = single_hierarchy(host, host->mount[c]);

		*ret_exists = true;
		count += exe_cgroup_each(&single, path, NULL, NULL);
	}
	return count;
}

int exe_cgroup_vacate(const struct exe_cgroup_host *host, const char *path, const char *label,
		      struct mu_err *err)
{
	char owner[EXE_CGROUP_PATH];
	struct exe_cgroup_name name;
	bool exists = false;
	unsigned processes = count_processes(host, path, &exists);

	if (!exists)
		return 0;
	if (exe_cgroup_label_read(host, path, owner))
		return mu_fail(err, MU_EEXIST, "cgroup %s still belongs to %s", path, owner);
	if (processes)
		return mu_fail(err, MU_EEXIST, "cgroup %s has processes that Muster did not start", path);
	if (exe_cgroup_claim(host, path, label, err))
		return MU_EEXIST;
	if (exe_cgroup_remove(host, path, err) == 0)
		return 0;
	/* It has processes after all, which are in another PID namespace. */
	exe_cgroup_name(host->mount[EXE_FREEZER], path, NULL, &name);
	if (removexattr(name.full, ATTRIBUTE))
		(void)removexattr(name.full, OLD_ATTRIBUTE);
	return MU_EEXIST;
}
