/* cli/doctor/files.c: see files.h. */
#include "cli/doctor/files.h"

#include <errno.h>
#include <glob.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cli/doctor/child.h"
#include "cli/doctor/slurm_remains.h"
#include "proto/config/conf.h"
#include "proto/config/jobcomp.h"

/* A controller refuses submissions below 1 GiB or 5% of its disk, whichever is less. */
#define STATE_LOW_BYTES (1ull << 30)
enum { STATE_LOW_DIVISOR = 20, SPOOL_LOW_BYTES = 4 << 20 };

static const char *parent_of(struct doctor *d, const char *path)
{
	return dirname(mu_arena_strdup(d->arena, path));
}

/* True if the directory PATH is there and UID can write to it, as far as the caller can tell. */
static bool check_writable(struct doctor *d, const char *key, const char *path, uid_t uid)
{
	const char *user = uid ? mu_conf_SlurmUser(d->config) : "root";
	int error = child_access_as(uid, mu_arena_printf(d->arena, "%s/.", path), W_OK | X_OK, d->arena);

	if (error < 0) {
		report_skip(&d->report, CHECK_DIRECTORIES,
			    "whether the daemons can write to them: run as root");
		return true;
	}
	if (!error)
		return true;
	report_fault(&d->report, CHECK_DIRECTORIES, "%s: %s cannot write to %s: %s", key, user, path,
		     strerror(error));
	if (error == EACCES)
		report_fix(&d->report,
			   "chown -R %s %s, chmod u+rwx it, and let %s search the directories above", user,
			   path, user);
	else if (error == ENOENT)
		report_fix(&d->report, "install -d -o %s %s", user, path);
	else
		report_fix(&d->report, "repair or remount its file system, or change %s", key);
	return false;
}

static void check_space(struct doctor *d, const char *key, const char *path, bool state)
{
	struct statvfs fs;

	if (statvfs(path, &fs) && statvfs(parent_of(d, path), &fs)) {
		report_skip(&d->report, CHECK_DIRECTORIES, "free space in %s: %s", path, strerror(errno));
		return;
	}
	unsigned long long available = (unsigned long long)fs.f_bavail * fs.f_frsize;
	unsigned long long needed = (unsigned long long)fs.f_blocks * fs.f_frsize / STATE_LOW_DIVISOR;
	needed = !state ? SPOOL_LOW_BYTES : needed < STATE_LOW_BYTES ? needed : STATE_LOW_BYTES;
	bool no_inodes = fs.f_files && !fs.f_favail;
	if (!no_inodes && (!fs.f_blocks || available >= needed))
		return;
	if (no_inodes)
		report_fault(&d->report, CHECK_DIRECTORIES,
			     "%s: the file system of %s is full: no free inodes", key, path);
	else
		report_fault(&d->report, CHECK_DIRECTORIES,
			     "%s: the file system of %s is full: %llu KiB free, %llu KiB needed", key, path,
			     available >> 10, needed >> 10);
	report_fix(&d->report, "free some space%s", state ? "; submissions then resume by themselves" : "");
}

/* Checks the directory that a daemon creates at its first start. True if it exists and is usable. */
static bool check_own_directory(struct doctor *d, const char *key, const char *path, uid_t uid)
{
	const char *existing = path;

	while (child_access_as(getuid(), existing, F_OK, d->arena) == ENOENT && strlen(existing) > 1)
		existing = parent_of(d, existing);
	if (!check_writable(d, key, existing, existing == path ? uid : 0))
		return false;
	check_space(d, key, existing, strcmp(key, "StateSaveLocation") == 0);
	return existing == path;
}

/* A controller that starts as root gives a directory of root's to SlurmUser, if that user can get to it. */
static uid_t expected_owner(struct doctor *d, const struct doctor_role *role, const char *path)
{
	struct stat st;

	if (role->running || child_access_as(d->slurm_uid, path, F_OK, d->arena) || stat(path, &st))
		return d->slurm_uid;
	return st.st_uid == 0 ? 0 : d->slurm_uid;
}

/* musterd takes over root's directories, but not those of other users, and no files. */
static void check_state_owners(struct doctor *d, const char *path)
{
	glob_t found = {0};
	struct stat st;

	(void)glob(mu_arena_printf(d->arena, "%s{,/raft,/view,/raft/*,/view/*}", path), GLOB_BRACE, NULL,
		   &found);
	for (size_t i = 0; d->has_slurm_uid && i < found.gl_pathc; i++) {
		if (stat(found.gl_pathv[i], &st) || st.st_uid == d->slurm_uid ||
		    (S_ISDIR(st.st_mode) ? st.st_uid == 0 : d->slurm_uid == 0))
			continue;
		report_fault(&d->report, CHECK_DIRECTORIES,
			     "StateSaveLocation: %s belongs to uid %u, not to SlurmUser", found.gl_pathv[i],
			     st.st_uid);
		report_fix(&d->report, "chown -R %s %s", mu_conf_SlurmUser(d->config), path);
		break;
	}
	globfree(&found);
}

static void check_state_directory(struct doctor *d, const struct doctor_role *role, const char *path)
{
	static const char key[] = "StateSaveLocation";
	static const char *const parts[] = {"raft", "view"};
	struct stat st;

	if (!check_own_directory(d, key, path, expected_owner(d, role, path)))
		return;
	if (stat(path, &st) == 0 && (st.st_mode & 022)) {
		report_fault(&d->report, CHECK_DIRECTORIES, "%s: other users can write to %s (mode %03o)",
			     key, path, st.st_mode & 0777);
		report_fix(&d->report, "chmod 700 %s", path);
	}
	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
		const char *part = mu_arena_printf(d->arena, "%s/%s", path, parts[i]);

		if (access(part, F_OK) == 0 && !check_writable(d, key, part, expected_owner(d, role, part)))
			return;
	}
	if (!role->running)
		check_state_owners(d, path);
}

void doctor_check_directories(struct doctor *d)
{
	for (size_t i = 0; i < d->roles; i++) {
		const struct doctor_role *role = &d->role[i];
		enum mu_conf_key id = role->node ? MU_KEY_SlurmdSpoolDir : MU_KEY_StateSaveLocation;
		enum mu_conf_key log_id = role->node ? MU_KEY_SlurmdLogFile : MU_KEY_SlurmctldLogFile;
		const char *key = mu_conf_keys[id].name,
			   *path = mu_conf_path(mu_conf_text(d->config, id), role->name, d->arena);
		const char *log = mu_conf_path(mu_conf_text(d->config, log_id), role->name, d->arena);

		if (role->node)
			check_own_directory(d, key, path, 0);
		else
			check_state_directory(d, role, path);
		if (*log)
			check_writable(d, mu_conf_keys[log_id].name, parent_of(d, log), 0);
		report_ok(&d->report, CHECK_DIRECTORIES, "%s %s has enough free space", key, path);
	}
}

/* ---- site programs ---- */

enum runs_as { AS_ROOT, AS_SLURM_USER, AS_MAILER, AS_CONTROLLER, AS_JOB_USER };

static const struct program {
	enum mu_conf_key key;
	enum runs_as user;
	bool on_any_host; /* else on nodes */
} programs[] = {
    {MU_KEY_Prolog, AS_ROOT, false},
    {MU_KEY_Epilog, AS_ROOT, false},
    {MU_KEY_PrologSlurmctld, AS_SLURM_USER, false},
    {MU_KEY_EpilogSlurmctld, AS_SLURM_USER, false},
    {MU_KEY_TaskProlog, AS_JOB_USER, false},
    {MU_KEY_TaskEpilog, AS_JOB_USER, false},
    {MU_KEY_HealthCheckProgram, AS_ROOT, false},
    {MU_KEY_UnkillableStepProgram, AS_ROOT, false},
    {MU_KEY_FenceProgram, AS_ROOT, false},
    {MU_KEY_MailProg, AS_MAILER, false},
    {MU_KEY_SrunProlog, AS_JOB_USER, true},
    {MU_KEY_SrunEpilog, AS_JOB_USER, true},
    {MU_KEY_SuspendProgram, AS_CONTROLLER, false},
    {MU_KEY_ResumeProgram, AS_CONTROLLER, false},
    {MU_KEY_ResumeFailProgram, AS_CONTROLLER, false},
    {MU_KEY_MusterNodeTest, AS_ROOT, false},
    {MU_KEY_MusterNodeRepair, AS_CONTROLLER, false},
    {MU_KEY_ResvProlog, AS_CONTROLLER, false},
    {MU_KEY_ResvEpilog, AS_CONTROLLER, false},
};

/* The kernel reports a missing interpreter as if the script were missing. CRLF line ends cause that too. */
static void check_interpreter(struct doctor *d, const char *key, const char *path)
{
	FILE *file = fopen(path, "re");
	char line[256] = "";

	if (!file)
		return;
	bool is_script = fgets(line, sizeof line, file) && strncmp(line, "#!", 2) == 0;
	(void)fclose(file);
	if (!is_script)
		return;
	char *interpreter = line + 2 + strspn(line + 2, " \t");
	bool crlf = strchr(interpreter, '\r');
	interpreter[strcspn(interpreter, " \t\r\n")] = 0;
	if (crlf) {
		report_fault(&d->report, CHECK_PROGRAMS, "%s: %s has DOS line ends (CRLF)", key, path);
		report_fix(&d->report, "sed -i 's/\\r$//' %s", path);
	} else if (access(interpreter, F_OK)) {
		report_fault(&d->report, CHECK_PROGRAMS, "%s: the interpreter of %s, %s, does not exist", key,
			     path, interpreter);
		report_fix(&d->report, "install it, or correct the script's first line");
	}
}

/* The user who must be able to run P. An ordinary caller stands for all users. */
static uid_t uid_of_program(const struct doctor *d, const struct program *p)
{
	bool is_ordinary = p->user == AS_JOB_USER || (p->user == AS_MAILER && d->slurm_uid == 0);

	if (p->user == AS_ROOT)
		return 0;
	if (!is_ordinary)
		return d->slurm_uid;
	if (getuid() != 0)
		return getuid();
	return DOCTOR_ORDINARY_UID;
}

static const char *hosts_of_program(const struct program *p)
{
	if (p->on_any_host)
		return "host that runs srun";
	if (p->user == AS_CONTROLLER)
		return "controller";
	return "compute node";
}

static void check_program(struct doctor *d, const struct program *p, const char *path)
{
	const char *key = mu_conf_keys[p->key].name;
	int error = child_access_as(uid_of_program(d, p), path, X_OK, d->arena);
	struct stat st;

	if (error <= 0 && stat(path, &st))
		error = errno == EACCES ? -1 : errno;
	else if (error <= 0)
		error = S_ISREG(st.st_mode) && (st.st_mode & 0111) ? 0 : EACCES;
	if (error < 0) {
		report_skip(&d->report, CHECK_PROGRAMS, "%s %s: run as root", key, path);
	} else if (error == EACCES) {
		report_fault(&d->report, CHECK_PROGRAMS, "%s: %s is not executable", key, path);
		report_fix(&d->report, "chmod 755 %s", path);
	} else if (error) {
		report_fault(&d->report, CHECK_PROGRAMS, "%s: %s: %s", key, path, strerror(error));
		report_fix(&d->report, "install it on every %s, or remove %s from the configuration",
			   hosts_of_program(p), key);
	} else {
		check_interpreter(d, key, path);
		doctor_check_slurm_calls(d, key, path);
	}
}

/* Returns the number of programs that VALUE names. slurm.conf(5) allows a pattern for prologs and epilogs. */
static size_t check_pattern(struct doctor *d, const struct program *p, const char *value)
{
	const char *key = mu_conf_keys[p->key].name;
	glob_t found = {0};

	if (!strpbrk(value, "*?[")) {
		check_program(d, p, value);
		return 1;
	}
	if (glob(value, 0, NULL, &found)) {
		report_warning(&d->report, CHECK_PROGRAMS, "%s: %s matches no file", key, value);
		report_fix(&d->report, "install the programs, or remove %s from the configuration", key);
	}
	size_t count = found.gl_pathc;
	for (size_t i = 0; i < count; i++)
		check_program(d, p, found.gl_pathv[i]);
	globfree(&found);
	return count;
}

void doctor_check_programs(struct doctor *d)
{
	bool is_node = false, is_controller = false;
	size_t count = 0;

	for (size_t i = 0; i < d->roles; i++) {
		is_node = is_node || d->role[i].node;
		is_controller = is_controller || !d->role[i].node;
	}
	for (size_t i = 0; i < sizeof programs / sizeof *programs; i++) {
		const struct program *p = &programs[i];
		const char *value;

		/* Many sites send no mail and leave MailProg at its default. */
		for (size_t k = 0; (value = mu_conf_program(d->config, p->key, k)); k++)
			if ((p->user == AS_CONTROLLER ? is_controller : is_node || p->on_any_host) &&
			    value[0] == '/' && strcmp(value, mu_conf_MailProg(NULL)) != 0)
				count += check_pattern(d, p, value);
	}
	for (size_t i = 0; i < d->roles && mu_jobcomp_type(d->config) == MU_JOBCOMP_SCRIPT; i++) {
		if (d->role[i].node)
			continue;
		check_program(d, &(struct program){MU_KEY_JobCompLoc, AS_CONTROLLER, false},
			      mu_jobcomp_path(d->config, d->role[i].name, d->arena));
		count++;
		break;
	}
	if (count)
		report_ok(&d->report, CHECK_PROGRAMS, "the site programs are executable (%zu)", count);
}
