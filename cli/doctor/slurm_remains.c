/* See slurm_remains.h.
 *
 * Site programs and PAM modules have effects, so they are not run. Their files say which commands and configuration they
 * would use, and those are asked. */
#include "cli/doctor/slurm_remains.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/doctor/reach.h"
#include "log/os/nss.h"

#define REMEDY "give the node only Muster's packages, as in migrating-from-slurm.md"
#define SEPARATORS " \t\"'`;&|<>(){}=:*?["

enum { FILE_BYTES_MAX = 16 << 20, FIRST_ORDINARY_UID = 1000, LOOKUPS_MAX = 20 };

/* The first of Slurm's files that matches PATTERN, or NULL. */
static const char *find_file(struct doctor *d, const char *pattern)
{
	const char *path = NULL;
	glob_t found = {0};

	(void)glob(pattern, GLOB_BRACE, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc && !path; i++)
		if (doctor_is_of_slurm(found.gl_pathv[i]))
			path = mu_arena_strdup(d->arena, found.gl_pathv[i]);
	globfree(&found);
	return path;
}

/* An ordinary user of this host who has an association, or NULL. */
static const struct passwd *find_cluster_user(struct doctor *d)
{
	unsigned lookups = 0;

	for (size_t i = 0; i < d->users && lookups < LOOKUPS_MAX; i++) {
		const Mu__UserRow *row = d->user[i];

		if (row->admin || !row->default_account || !*row->default_account)
			continue;
		const struct passwd *user = nss_user_by_name(row->name, d->arena);

		if (user && user->pw_uid >= FIRST_ORDINARY_UID)
			return user;
		lookups++;
	}
	return NULL;
}

/* Profiles often treat root, system accounts and local administrators differently. So root takes a user of the cluster, or
 * else the host's first ordinary user, or nobody. */
static const struct passwd *choose_user(struct doctor *d)
{
	if (getuid())
		return nss_user_by_id(getuid(), d->arena);
	const struct passwd *cluster_user = find_cluster_user(d);

	if (cluster_user)
		return cluster_user;
	FILE *file = fopen("/etc/passwd", "re");
	uid_t uid = DOCTOR_ORDINARY_UID;

	for (const struct passwd *user; file && (user = fgetpwent(file));)
		if (user->pw_uid >= FIRST_ORDINARY_UID && user->pw_uid < uid)
			uid = user->pw_uid;
	if (file)
		(void)fclose(file);
	return nss_user_by_id(uid, d->arena);
}

void doctor_check_slurm_commands(struct doctor *d)
{
	const struct passwd *user = choose_user(d);
	const char *wrong = doctor_find_wrong_reach(d, &(struct reach_probe){0});

	if (wrong) {
		report_fault(&d->report, CHECK_PROGRAMS,
			     "site programs would %s, and see none of this node's jobs", wrong);
		report_fix(&d->report, REMEDY);
	}
	if (!user) {
		report_warning(
		    &d->report, CHECK_LOGINS,
		    "not checked: which cluster login shells reach: this host knows no ordinary user");
		report_fix(&d->report, "check its name service with getent passwd USER");
		return;
	}
	wrong = doctor_find_wrong_reach(d, &(struct reach_probe){.login = user});
	if (wrong) {
		report_fault(&d->report, CHECK_LOGINS, "login shells would %s (tried as %s)", wrong,
			     user->pw_name);
		report_fix(&d->report, "take that PATH or SLURM_CONF out of /etc/profile.d and the user's "
				       "profile, or " REMEDY);
	}
}

/* What WORD, a path in a script, would do wrong. A script names a command itself, or its directory in a variable. */
static const char *check_command_path(struct doctor *d, const char *word)
{
	const char *pattern =
	    mu_arena_printf(d->arena, "%s{%s/squeue,/bin/squeue}", word, strstr(word, "bin/s") ? "," : "");
	const char *found = find_file(d, pattern);

	return found ? mu_arena_printf(d->arena, "run Slurm's %s", found) : NULL;
}

/* What the LINE of a script, or of a file of pam_env(8), would do wrong. Changes the line. */
static const char *check_line(struct doctor *d, char *line)
{
	bool names_conf = false;

	for (const char *word; (word = strsep(&line, SEPARATORS)) && *word != '#';) {
		const char *wrong = NULL;

		if (strcmp(word, "SLURM_CONF") == 0)
			names_conf = true;
		if (word[0] != '/' || !word[1] || strchr(word, '$'))
			continue;
		if (names_conf)
			wrong = doctor_find_wrong_reach(d, &(struct reach_probe){.conf = word});
		else
			wrong = check_command_path(d, word);
		if (wrong)
			return wrong;
		names_conf = false;
	}
	return NULL;
}

static void check_file(struct doctor *d, enum doctor_check check, const char *key, const char *path)
{
	char *text = NULL;
	size_t len;

	(void)cli_read_file(path, FILE_BYTES_MAX, d->arena, &text, &len, NULL);
	for (char *line; (line = strsep(&text, "\n"));) {
		const char *wrong = check_line(d, line);

		if (!wrong)
			continue;
		report_fault(&d->report, check, "%s: %s would %s", key, path, wrong);
		report_fix(&d->report, "let it use Muster's commands on this node, and not set SLURM_CONF");
		return;
	}
}

void doctor_check_slurm_calls(struct doctor *d, const char *key, const char *path)
{
	check_file(d, CHECK_PROGRAMS, key, path);
}

/* The files of pam_env.so, and the program of pam_exec.so, are among its ARGUMENTS. */
static void check_named_files(struct doctor *d, const char *file, const char *arguments)
{
	char *rest = mu_arena_strdup(d->arena, arguments);

	for (const char *word; (word = strsep(&rest, " \t"));) {
		if (strncmp(word, "envfile=", strlen("envfile=")) == 0 ||
		    strncmp(word, "conffile=", strlen("conffile=")) == 0)
			word = strchr(word, '=') + 1;
		if (*word == '/')
			check_file(d, CHECK_LOGINS, file, word);
	}
}

void doctor_check_slurm_module(struct doctor *d, const char *file, const char *module, const char *arguments)
{
	const char *dir = *module == '/' ? "" : "{/usr,}/lib{64,,/*-linux-gnu}/security/";
	bool sets_environment = strstr(module, "pam_env.so") != NULL;

	if (sets_environment && !strstr(arguments, "envfile="))
		check_named_files(d, file, "/etc/environment /etc/security/pam_env.conf");
	if (sets_environment || strstr(module, "pam_exec.so"))
		check_named_files(d, file, arguments);
	const char *path =
	    strstr(module, "slurm") ? find_file(d, mu_arena_printf(d->arena, "%s%s", dir, module)) : NULL;

	if (!path)
		return;
	report_fault(&d->report, CHECK_LOGINS,
		     "%s uses Slurm's %s, which refuses the owners of this node's jobs", file, path);
	report_fix(&d->report, REMEDY);
}
