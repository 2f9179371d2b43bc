/* tests/cluster/slow_directory.c: a user directory for LD_PRELOAD that a test controls through files in
 * $SLOW_DIRECTORY. For a user with uid N:
 *
 *   hang.N    look-ups block while it exists
 *   fail.N    look-ups fail with EIO
 *   groups.N  holds a count of further groups, numbered from 70000
 *   calls.N   grows by one byte with each look-up
 *
 * The file users.0 lists further users, by one uid on each line. User N is called uN.
 * A further group with gid N is called gN. The files group-hang.N and group-calls.0 do the same for groups. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { FIRST_GID = 70000 };

enum { FURTHER_GROUPS_MAX = 10000 };

static const char *directory;

/* muster-web clears its environment. */
__attribute__((constructor)) static void read_environment(void)
{
	directory = getenv("SLOW_DIRECTORY");
}

static const char *path_of(const char *kind, uid_t uid)
{
	static _Thread_local char path[4096];

	snprintf(path, sizeof path, "%s/%s.%u", directory ? directory : "/nonexistent", kind, uid);
	return path;
}

static void count_call(const char *kind, uid_t id)
{
	int fd = open(path_of(kind, id), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666);

	if (fd >= 0 && (write(fd, ".", 1) != 1 || close(fd)))
		abort();
}

static void hang_while(const char *kind, uid_t id)
{
	while (access(path_of(kind, id), F_OK) == 0)
		usleep(10000);
}

int getgrgid_r(gid_t gid, struct group *entry, char *text, size_t size, struct group **found)
{
	__typeof__(getgrgid_r) *real = dlsym(RTLD_NEXT, "getgrgid_r");
	static char *no_members[] = {NULL};

	if (gid < FIRST_GID || gid >= FIRST_GID + FURTHER_GROUPS_MAX)
		return real(gid, entry, text, size, found);
	count_call("group-calls", 0);
	hang_while("group-hang", gid);
	snprintf(text, size, "g%u", gid);
	*entry = (struct group){.gr_name = text, .gr_passwd = "", .gr_gid = gid, .gr_mem = no_members};
	*found = entry;
	return 0;
}

int getgrnam_r(const char *name, struct group *entry, char *text, size_t size, struct group **found)
{
	__typeof__(getgrnam_r) *real = dlsym(RTLD_NEXT, "getgrnam_r");
	gid_t gid = *name == 'g' ? (gid_t)strtoul(name + 1, NULL, 10) : 0;

	return gid ? getgrgid_r(gid, entry, text, size, found) : real(name, entry, text, size, found);
}

static bool is_further_user(uid_t uid)
{
	FILE *file = fopen(path_of("users", 0), "re");
	char line[32];
	bool is_listed = false;

	while (file && !is_listed && fgets(line, sizeof line, file))
		is_listed = strtoul(line, NULL, 10) == uid;
	if (file)
		fclose(file);
	return is_listed;
}

int getpwuid_r(uid_t uid, struct passwd *entry, char *text, size_t size, struct passwd **found)
{
	__typeof__(getpwuid_r) *real = dlsym(RTLD_NEXT, "getpwuid_r");

	count_call("calls", uid);
	hang_while("hang", uid);
	*found = NULL;
	if (is_further_user(uid)) {
		snprintf(text, size, "u%u", uid);
		*entry = (struct passwd){
		    .pw_name = text, .pw_uid = uid, .pw_gid = 100, .pw_dir = "/", .pw_shell = "/bin/sh"};
		*found = entry;
		return 0;
	}
	return access(path_of("fail", uid), F_OK) == 0 ? EIO : real(uid, entry, text, size, found);
}

int getgrouplist(const char *user, gid_t gid, gid_t *groups, int *count)
{
	struct passwd entry, *found = NULL;
	char text[4096], number[16] = "";
	int room = *count;

	getpwnam_r(user, &entry, text, sizeof text, &found);
	int fd = found ? open(path_of("groups", found->pw_uid), O_RDONLY | O_CLOEXEC) : -1;
	if (fd >= 0 && (read(fd, number, sizeof number - 1) < 0 || close(fd)))
		abort();
	*count = 1 + (int)strtol(number, NULL, 10);
	for (int i = 0; i < *count && i < room; i++)
		groups[i] = i ? (gid_t)(FIRST_GID + i - 1) : gid;
	return *count <= room ? *count : -1;
}
