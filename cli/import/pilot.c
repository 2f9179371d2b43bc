/* See pilot.h. The files are edited as text, so that they keep the site's comments. */
#include "cli/import/pilot.h"

#include <ctype.h>
#include <dirent.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/read_text.h"
#include "cli/import/differences.h"
#include "cli/import/protection.h"
#include "cli/move/move.h"
#include "log/os/files.h"
#include "log/os/safe_open.h"
#include "proto/config/conf_lines.h"

enum { FILE_BYTES_MAX = 64 << 20, PORT_DISTANCE = 1000 };

/* With these keys, Muster would use Slurm's hosts, ports, files or job IDs, or power off Slurm's nodes.
 * PrivateData is replaced by one that includes slurmdbd's. */
static const char slurm_only_keys[] =
    "SlurmctldHost,SlurmctldAddr,SlurmctldParameters,SlurmctldPrimaryOnProg,SlurmctldPrimaryOffProg,"
    "ControlMachine,ControlAddr,BackupController,BackupAddr,StateSaveLocation,SlurmctldPort,SlurmdPort,"
    "SlurmctldLogFile,SlurmdLogFile,SlurmSchedLogFile,SlurmctldPidFile,SlurmdPidFile,SlurmdSpoolDir,"
    "JobCompType,JobCompLoc,FirstJobId,MaxJobId,SuspendProgram,ResumeProgram,ResumeFailProgram,SuspendTime,"
    "ResvProlog,ResvEpilog,PrivateData";

struct pilot_file {
	const char *name;
	struct mu_view content;
	mode_t mode;
	uid_t uid; /* -1: the caller's, as in chown(2) */
	gid_t gid;
};

struct pilot {
	const struct move *move;
	struct mu_arena *arena;
	const char *slurm_dir;
	const char *slurm_port, *slurm_parameters; /* SlurmctldPort and SlurmctldParameters */
	const char *private_data;		   /* of the file, which slurmctld may not have read yet */
	struct mu_buf text;			   /* of the file that is being derived */
	struct mu_buf programs;			   /* const char *: names in slurm_dir */
	struct mu_buf files;			   /* struct pilot_file */
	char host[HOST_NAME_MAX + 1];
	unsigned port;
	uint32_t first_job_id;
};

static void pilot_done(struct pilot *p)
{
	mu_buf_free(&p->text);
	mu_buf_free(&p->programs);
	mu_buf_free(&p->files);
}

static const char *path_in(const struct pilot *p, const char *dir, const char *name)
{
	return mu_arena_printf(p->arena, "%s/%s", dir, name);
}

/* ---- the files that are edited ---- */

/* Appends each line of the LEN bytes at TEXT after PREFIX. */
static void add_comment(struct pilot *p, const char *prefix, const char *text, size_t len)
{
	char *rest = mu_arena_printf(p->arena, "%.*s", (int)len, text);

	while (rest)
		mu_buf_printf(&p->text, "%s%s\n", prefix, strsep(&rest, "\n"));
}

/* Remembers what the new settings are made from, and which programs must be copied. */
static void note_setting(struct pilot *p, const struct mu_conf_setting *s)
{
	if (strcasecmp(s->key, "SlurmctldPort") == 0)
		p->slurm_port = s->value;
	if (strcasecmp(s->key, "SlurmctldParameters") == 0)
		p->slurm_parameters = s->value;
	if (strcasecmp(s->key, "PrivateData") == 0)
		p->private_data = s->value;
	if (mu_list_has("Prolog,Epilog", s->key) && *s->value && !strchr(s->value, '/'))
		mu_buf_add(&p->programs, &s->value, sizeof s->value);
}

static bool is_partition(const struct mu_conf_line *line)
{
	return line->count && strcasecmp(line->setting[0].key, "PartitionName") == 0;
}

static void warn_about_accounts(const struct pilot *p, const struct mu_conf_line *line)
{
	if (!p->move->accounts || !is_partition(line))
		return;
	const char *partition = line->setting[0].value;

	for (size_t i = 1; i < line->count; i++) {
		if (strcasecmp(line->setting[i].key, "AllowAccounts") == 0)
			cli_warning(
			    p->move->cli,
			    "import: PartitionName=%s has its own AllowAccounts, which overrides --account",
			    partition);
		if (strcasecmp(line->setting[i].key, "DenyAccounts") == 0)
			cli_warning(
			    p->move->cli,
			    "import: --account overrides the DenyAccounts of PartitionName=%s; give it "
			    "its own AllowAccounts",
			    partition);
	}
}

/* Appends LINE. The settings that only Slurm may have move into comments above it. A partition keeps its own SuspendTime,
 * which does nothing without SuspendProgram, and which would be the cluster's on a line of its own. */
static void add_line(void *arg, const struct mu_conf_line *line)
{
	struct pilot *p = arg;
	MU_CLEANUP(mu_buf_free) struct mu_buf kept = {0};
	size_t from = 0;

	if (line->is_include) {
		add_comment(p, "# ", line->text, strlen(line->text));
		return;
	}
	warn_about_accounts(p, line);
	for (size_t i = 0; i < line->count; i++) {
		const struct mu_conf_setting *s = &line->setting[i];

		note_setting(p, s);
		if (is_partition(line) || !mu_list_has(slurm_only_keys, s->key))
			continue;
		add_comment(p, "#Slurm: ", line->text + s->start, s->end - s->start);
		mu_buf_add(&kept, line->text + from, s->start - from);
		from = s->end;
	}
	mu_buf_str(&kept, line->text + from);
	if (kept.len || !*line->text)
		mu_buf_printf(&p->text, "%s\n", (char *)kept.data);
}

static int read_included(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
			 struct mu_err *err)
{
	const struct pilot *p = arg;

	return cli_read_conf_beside((void *)p->move->slurm_conf, name, arena, ret_text, err);
}

/* Appends the file PATH, with the files that it includes, to the text. */
static int add_lines(struct pilot *p, const char *path, struct mu_err *err)
{
	const struct mu_conf_walk walk = {
	    .cluster_name = p->move->slurm_cluster, .reader = read_included, .visit = add_line, .arg = p};
	const char *text;
	int rc = cli_read_conf(path, p->arena, &text, err);

	return rc ? rc : mu_conf_walk_lines(&walk, path, text, p->arena, err);
}

/* Makes the text so far the content of the file NAME. */
static void finish_file(struct pilot *p, const char *name)
{
	mu_buf_str(&p->text, "");
	struct pilot_file file = {
	    .name = name,
	    .content = {mu_arena_dup(p->arena, p->text.data, p->text.len + 1), p->text.len},
	    .mode = 0644,
	    .uid = (uid_t)-1,
	    .gid = (gid_t)-1};

	mu_buf_add(&p->files, &file, sizeof file);
	mu_buf_reset(&p->text);
}

static int add_own_settings(struct pilot *p, struct mu_err *err)
{
	unsigned long slurm_port = strtoul(p->slurm_port, NULL, 10); /* the first of a range */
	const char *parameters = p->slurm_parameters;

	if (!isdigit((unsigned char)*p->slurm_port) || slurm_port > UINT16_MAX)
		return mu_fail(err, MU_EINVAL, "%s has the invalid SlurmctldPort=%s", p->move->slurm_conf,
			       p->slurm_port);
	if (gethostname(p->host, sizeof p->host - 1))
		return mu_fail(err, MU_EIO, "cannot get the name of this host: %m");
	p->host[strcspn(p->host, ".")] = '\0';
	p->port = (unsigned)(slurm_port + PORT_DISTANCE < UINT16_MAX ? slurm_port + PORT_DISTANCE
								     : slurm_port - PORT_DISTANCE);
	p->first_job_id = move_first_job_id(p->move->slurm_next_id);
	if (!mu_list_has(parameters, "enable_configless"))
		parameters =
		    mu_arena_printf(p->arena, "enable_configless%s%s", *parameters ? "," : "", parameters);
	mu_buf_printf(&p->text,
		      "\n# These replace the lines that begin with #Slurm. The daemons log to the journal.\n"
		      "SlurmctldHost=%s\n"
		      "SlurmctldPort=%u\n"
		      "SlurmdPort=%u\n"
		      "SlurmctldParameters=%s\n"
		      "StateSaveLocation=/var/lib/muster/%%n\n"
		      "SlurmdSpoolDir=/var/spool/muster/%%n\n"
		      "FirstJobId=%u\n",
		      p->host, p->port, p->port + 1, parameters, p->first_job_id);
	struct protection protection;

	if (protection_read(p->move, p->private_data, &protection, err))
		return err->code;
	mu_buf_str(&p->text, protection_lines(p->move, &protection));
	return 0;
}

static int derive_files(struct pilot *p, struct mu_err *err)
{
	static const char *const companions[] = {"gres.conf", "cgroup.conf", "topology.conf",
						 "job_container.conf", "oci.conf"};

	if (p->move->accounts)
		mu_buf_printf(
		    &p->text,
		    "# Delete the next line to admit all accounts.\nPartitionName=DEFAULT AllowAccounts=%s\n",
		    p->move->accounts);
	if (add_lines(p, p->move->slurm_conf, err) || add_own_settings(p, err))
		return err->code;
	finish_file(p, "muster.conf");
	for (size_t i = 0; i < sizeof companions / sizeof *companions; i++) {
		const char *path = path_in(p, p->slurm_dir, companions[i]);

		if (access(path, F_OK))
			continue;
		if (add_lines(p, path, err))
			return err->code;
		finish_file(p, companions[i]);
	}
	return 0;
}

/* ---- the files that are copied ---- */

static size_t file_count(const struct pilot *p)
{
	return p->files.len / sizeof(struct pilot_file);
}

static const struct pilot_file *file_at(const struct pilot *p, size_t index)
{
	return (const struct pilot_file *)p->files.data + index;
}

/* Adds Slurm's file NAME as it is, if there is one. */
static int copy_file(struct pilot *p, const char *name, struct mu_err *err)
{
	const char *path = path_in(p, p->slurm_dir, name);
	struct stat st;
	char *data;
	size_t len;

	for (size_t i = 0; i < file_count(p); i++)
		if (strcmp(file_at(p, i)->name, name) == 0)
			return 0;
	if (stat(path, &st))
		return 0;
	if (cli_read_file(path, FILE_BYTES_MAX, p->arena, &data, &len, err))
		return err->code;
	struct pilot_file file = {.name = mu_arena_strdup(p->arena, name),
				  .content = {(uint8_t *)data, len},
				  .mode = st.st_mode & ACCESSPERMS,
				  .uid = st.st_uid,
				  .gid = st.st_gid};

	mu_buf_add(&p->files, &file, sizeof file);
	return 0;
}

static int is_lua_script(const struct dirent *entry)
{
	return fnmatch("*.lua", entry->d_name, FNM_PERIOD) == 0;
}

static int copy_lua_scripts(struct pilot *p, struct mu_err *err)
{
	struct dirent **entries;
	int count = scandir(p->slurm_dir, &entries, is_lua_script, alphasort), rc = 0;

	if (count < 0)
		return mu_fail(err, MU_EIO, "cannot list %s: %m", p->slurm_dir);
	for (int i = 0; i < count; i++) {
		if (!rc)
			rc = copy_file(p, entries[i]->d_name, err);
		free(entries[i]);
	}
	free(entries);
	return rc;
}

static int copy_files(struct pilot *p, struct mu_err *err)
{
	const char *const *programs = (const char *const *)p->programs.data;

	if (copy_file(p, "topology.yaml", err) || copy_file(p, "plugstack.conf", err) ||
	    copy_lua_scripts(p, err))
		return err->code;
	for (size_t i = 0; i < p->programs.len / sizeof *programs; i++)
		if (copy_file(p, programs[i], err))
			return err->code;
	return 0;
}

/* ---- writing ---- */

static bool exists_with_other_content(const char *path, struct mu_view content)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf old = {0};
	int rc = files_read(AT_FDCWD, path, 0, FILE_BYTES_MAX, &old);

	if (rc)
		return access(path, F_OK) == 0;
	return old.len != content.len || memcmp(old.data, content.data, old.len) != 0;
}

static int write_files(const struct pilot *p, const char *dir, struct mu_err *err)
{
	for (size_t i = 0; i < file_count(p); i++) {
		const char *path = path_in(p, dir, file_at(p, i)->name);

		if (exists_with_other_content(path, file_at(p, i)->content))
			return mu_fail(
			    err, MU_EINVAL,
			    "%s exists with other settings; remove it, or name another directory with --into",
			    path);
	}
	int rc = files_make_dirs(dir, 0755);

	if (rc)
		return mu_fail(err, MU_EIO, "cannot create %s: %s", dir, safe_open_error(-rc));
	for (size_t i = 0; i < file_count(p); i++) {
		const struct pilot_file *file = file_at(p, i);
		const char *path = path_in(p, dir, file->name);

		rc = files_replace(path, file->mode, file->content);
		if (rc)
			return mu_fail(err, MU_EIO, "cannot write %s: %s", path, safe_open_error(-rc));
		/* Only root can keep another owner. */
		if (lchown(path, file->uid, file->gid) && geteuid() == 0)
			cli_warning(p->move->cli, "import: cannot keep the owner of %s: %s", path,
				    strerror(errno));
		move_report("Written:  %s", path);
	}
	return 0;
}

/* A Slurm without a database cannot be asked, and then any name passes. */
static int check_accounts(const struct move *m, struct mu_err *err)
{
	struct mu_arena *arena = &m->cli->arena;
	char *rest = mu_arena_strdup(arena, m->accounts);

	for (const char *name; (name = strsep(&rest, ","));) {
		struct mu_err ignored = {0};
		char *found;

		if (!*name ||
		    slurm_run(m, WORDS("sacctmgr", "-nP", "show", "account", name, "format=Account"), arena,
			      &found, &ignored))
			continue;
		if (!found[strspn(found, "\n")])
			return mu_fail(err, MU_EINVAL, "Slurm has no account %s; check --account", name);
	}
	return 0;
}

int pilot_configure(struct move *m, const char *dir, struct mu_err *err)
{
	MU_CLEANUP(pilot_done)
	struct pilot p = {.move = m, .arena = &m->cli->arena, .slurm_port = "6817", .slurm_parameters = ""};

	if (move_read_config(m, err) || check_accounts(m, err))
		return err->code;
	const char *slash = strrchr(m->slurm_conf, '/');

	p.slurm_dir =
	    slash ? mu_arena_printf(p.arena, "%.*s", (int)(slash - m->slurm_conf), m->slurm_conf) : ".";
	if (derive_files(&p, err) || copy_files(&p, err) || write_files(&p, dir, err))
		return err->code;
	move_report(
	    "Ports:    the controller is %s:%u, and the nodes listen on %u, unless their lines have Port=",
	    p.host, p.port, p.port + 1);
	move_report("Job IDs:  from %u; before jobs move, Slurm needs MaxJobId=%u or less", p.first_job_id,
		    p.first_job_id - 1);
	const char *written = path_in(&p, dir, "muster.conf");

	if (import_print_differences(written, "", p.arena).errors)
		return mu_fail(err, MU_EINVAL,
			       "musterd will refuse %s; correct the errors above in that file, and check it "
			       "with musterd -t",
			       written);
	return 0;
}
