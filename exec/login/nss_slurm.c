/* libnss_slurm.so.2: tells the processes of a job their user, groups and hosts; see exec/common/identity.h.
 * Any program may load it, also a set-user-ID one. So it uses only the C library, and reads no variable. */
#include <arpa/inet.h>
#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <netdb.h>
#include <nss.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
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

/* All that a struct hostent points to. */
struct host {
	struct in6_addr address; /* large enough for either family */
	char *addresses[2], *aliases[2];
	char name[256], alias[256];
};

static size_t address_size(int family)
{
	return family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
}

/* Reads the next host with an address of FAMILY. */
static bool read_host(FILE *file, int family, struct host *ret)
{
	char *line = NULL, address[INET6_ADDRSTRLEN];
	size_t capacity = 0;
	bool found = false;

	while (!found && getline(&line, &capacity, file) > 0) {
		*ret = (struct host){0};
		found = sscanf(line, "#host %45s %255s %255s", address, ret->name, ret->alias) >= 2 &&
			inet_pton(family, address, &ret->address) == 1;
	}
	free(line);
	return found;
}

/* Finds the host with NAME, or else with ADDRESS. */
static enum nss_status find_host(const char *name, const void *address, int family, struct hostent *ret,
				 char *buffer, size_t size, int *ret_errno, int *ret_h_errno)
{
	size_t padding = -(uintptr_t)buffer % _Alignof(struct host);

	if (size < padding + sizeof(struct host)) {
		*ret_h_errno = NETDB_INTERNAL;
		return finish(NULL, ERANGE, ret_errno);
	}
	struct host *host = (void *)(buffer + padding);
	FILE *file = open_identity();

	while (file && read_host(file, family, host)) {
		if (name && strcasecmp(name, host->name) != 0 &&
		    (!host->alias[0] || strcasecmp(name, host->alias) != 0))
			continue;
		if (address && memcmp(address, &host->address, address_size(family)) != 0)
			continue;
		host->addresses[0] = (char *)&host->address;
		host->aliases[0] = host->alias[0] ? host->alias : NULL;
		*ret = (struct hostent){.h_name = host->name,
					.h_aliases = host->aliases,
					.h_addrtype = family,
					.h_length = (int)address_size(family),
					.h_addr_list = host->addresses};
		return finish(file, 0, ret_errno);
	}
	*ret_h_errno = HOST_NOT_FOUND;
	return finish(file, ENOENT, ret_errno);
}

/* getaddrinfo(3) calls this once for each family. */
enum nss_status _nss_slurm_gethostbyname2_r(const char *name, int family, struct hostent *ret, char *buffer,
					    size_t size, int *ret_errno, int *ret_h_errno)
{
	return find_host(name, NULL, family, ret, buffer, size, ret_errno, ret_h_errno);
}

enum nss_status _nss_slurm_gethostbyname_r(const char *name, struct hostent *ret, char *buffer, size_t size,
					   int *ret_errno, int *ret_h_errno)
{
	return find_host(name, NULL, AF_INET, ret, buffer, size, ret_errno, ret_h_errno);
}

enum nss_status _nss_slurm_gethostbyaddr_r(const void *address, socklen_t length, int family,
					   struct hostent *ret, char *buffer, size_t size, int *ret_errno,
					   int *ret_h_errno)
{
	if (length == address_size(family))
		return find_host(NULL, address, family, ret, buffer, size, ret_errno, ret_h_errno);
	*ret_h_errno = HOST_NOT_FOUND;
	return finish(NULL, ENOENT, ret_errno);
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
