/* libnss_slurm.so.2: tells the processes of a job their own user and groups; see exec/common/identity.h.
 * Any program may load it, also a set-user-ID one. So it uses only the C library, and reads no variable. */
#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <nss.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "exec/common/identity.h"

NSS_DECLARE_MODULE_FUNCTIONS(slurm)

/* How many entries an enumeration has returned. getgrouplist(3) enumerates without a lock. */
static _Thread_local unsigned users_listed, groups_listed;

/* NULL for a process outside any job. */
static FILE *open_identity(void)
{
	FILE *cgroups = fopen("/proc/self/cgroup", "re"), *file = NULL;
	char line[2 * NAME_MAX], path[sizeof EXE_IDENTITY_DIR + sizeof line];
	struct rlimit mark;

	while (cgroups && !file && fgets(line, sizeof line, cgroups) && strchr(line, '\n')) {
		char *job = strchr(line, '/'), *step = strstr(line, "/step_");

		if (!step || step == job)
			continue;
		*step = 0;
		for (char *slash = job; (slash = strchr(slash, '/'));)
			*slash = '.';
		(void)snprintf(path, sizeof path, EXE_IDENTITY_DIR "/%s", job + 1);
		file = fopen(path, "re");
	}
	if (cgroups)
		(void)fclose(cgroups);
	if (file || getrlimit(RLIMIT_LOCKS, &mark))
		return file;
	(void)snprintf(path, sizeof path, EXE_IDENTITY_DIR "/%llx",
		       (unsigned long long)mark.rlim_max >> EXE_MARK_STEP_BITS);
	file = fopen(path, "re");
	/* Anyone can copy the mark, and a set-user-ID program can open any job's file. */
	if (file && fscanf(file, "%*[^:]:%*[^:]:%20[0-9]", line) == 1 &&
	    strtoul(line, NULL, 10) == getuid() && !fseek(file, 0, SEEK_SET))
		return file;
	if (file)
		(void)fclose(file);
	return NULL;
}

static enum nss_status finish(FILE *file, int error, int *ret_errno)
{
	if (file)
		(void)fclose(file);
	if (!error)
		return NSS_STATUS_SUCCESS;
	*ret_errno = error == ERANGE ? ERANGE : ENOENT;
	return error == ERANGE ? NSS_STATUS_TRYAGAIN : NSS_STATUS_NOTFOUND;
}

/* These two find the entry with NAME or ID, or else the next one of the enumeration. */
static enum nss_status find_user(const char *name, const uid_t *id, struct passwd *ret, char *buffer,
				 size_t size, int *ret_errno)
{
	FILE *file = open_identity();
	int error = file ? fgetpwent_r(file, ret, buffer, size, &(struct passwd *){NULL}) : ENOENT;

	if (error)
		return finish(file, error, ret_errno);
	if (name)
		return finish(file, strcmp(name, ret->pw_name) == 0 ? 0 : ENOENT, ret_errno);
	bool matches = id ? *id == ret->pw_uid : users_listed++ == 0;

	return finish(file, matches ? 0 : ENOENT, ret_errno);
}

static enum nss_status find_group(const char *name, const gid_t *id, struct group *ret, char *buffer,
				  size_t size, int *ret_errno)
{
	FILE *file = open_identity();
	int error =
	    file ? fgetpwent_r(file, &(struct passwd){0}, buffer, size, &(struct passwd *){NULL}) : ENOENT;

	for (unsigned i = 0;
	     !error && !(error = fgetgrent_r(file, ret, buffer, size, &(struct group *){NULL})); i++) {
		if ((name && strcmp(name, ret->gr_name) == 0) || (id && *id == ret->gr_gid))
			break;
		if (!name && !id && i == groups_listed) {
			groups_listed++;
			break;
		}
	}
	return finish(file, error, ret_errno);
}

enum nss_status _nss_slurm_getpwnam_r(const char *name, struct passwd *ret, char *buffer, size_t size,
				      int *ret_errno)
{
	return find_user(name, NULL, ret, buffer, size, ret_errno);
}

enum nss_status _nss_slurm_getpwuid_r(uid_t id, struct passwd *ret, char *buffer, size_t size, int *ret_errno)
{
	return find_user(NULL, &id, ret, buffer, size, ret_errno);
}

enum nss_status _nss_slurm_getpwent_r(struct passwd *ret, char *buffer, size_t size, int *ret_errno)
{
	return find_user(NULL, NULL, ret, buffer, size, ret_errno);
}

enum nss_status _nss_slurm_getgrnam_r(const char *name, struct group *ret, char *buffer, size_t size,
				      int *ret_errno)
{
	return find_group(name, NULL, ret, buffer, size, ret_errno);
}

enum nss_status _nss_slurm_getgrgid_r(gid_t id, struct group *ret, char *buffer, size_t size, int *ret_errno)
{
	return find_group(NULL, &id, ret, buffer, size, ret_errno);
}

enum nss_status _nss_slurm_getgrent_r(struct group *ret, char *buffer, size_t size, int *ret_errno)
{
	return find_group(NULL, NULL, ret, buffer, size, ret_errno);
}

enum nss_status _nss_slurm_setpwent(int stay_open)
{
	users_listed = 0;
	return NSS_STATUS_SUCCESS;
}

enum nss_status _nss_slurm_endpwent(void)
{
	return _nss_slurm_setpwent(0);
}

enum nss_status _nss_slurm_setgrent(int stay_open)
{
	groups_listed = 0;
	return NSS_STATUS_SUCCESS;
}

enum nss_status _nss_slurm_endgrent(void)
{
	return _nss_slurm_setgrent(0);
}
