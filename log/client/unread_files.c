/* log/client/unread_files.c: see unread_files.h. */
#include "log/client/unread_files.h"

#include <fcntl.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/client/job_container.h"
#include "log/client/plugstack.h"
#include "log/os/files.h"
#include "proto/config/conf_lines.h"
#include "proto/config/submit_plugins.h"

#define DATABASE_FILE "slurmdbd.conf"

enum { FILE_BYTES_MAX = 16 << 20 };

struct check {
	const char *conf_path;
	const Mu__Config *config;
	mu_conf_report report;
	void *arg;
	struct mu_arena arena;
};

static const char *path_beside(struct check *k, const char *name)
{
	int directory_len = (int)(basename(k->conf_path) - k->conf_path);

	return mu_arena_printf(&k->arena, "%.*s%s", directory_len, k->conf_path, name);
}

/* The files of Slurm up to 26.05 that nothing reads. */
static void check_unread_files(struct check *k)
{
	static const struct {
		const char *name, *effect;
	} files[] = {
	    {"acct_gather.conf", NULL},
	    {"burst_buffer.conf", NULL},
	    {"burst_buffer.lua", NULL},
	    {"helpers.conf", NULL},
	    {"jobcomp.lua", NULL},
	    {"knl_generic.conf", NULL},
	    {"mpi.conf", "jobs do not get PMIxEnv; export those variables in a TaskProlog, and set those of "
			 "the PMIx server in /etc/default/slurmd"},
	    {"namespace.yaml", "only job_container.conf gives jobs private directories"},
	    {"nss_slurm.conf", NULL},
	    {"resources.yaml", "jobs cannot request hierarchical resources; use Licenses"},
	    {"rpc_queue.yaml", NULL},
	    {"scrun.lua", NULL},
	    {"slurm.jwks", NULL},
	    {"slurm.key", NULL},
	    {DATABASE_FILE, NULL},
	};

	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		if (access(path_beside(k, files[i].name), F_OK) != 0)
			continue;
		if (files[i].effect)
			k->report(k->arg, MU_CONF_DIFFERENCE,
				  mu_arena_printf(&k->arena, "%s: has no effect: %s", files[i].name,
						  files[i].effect));
		else
			k->report(k->arg, MU_CONF_IGNORED, files[i].name);
	}
	if (!mu_cli_lua_listed(mu_conf_CliFilterPlugins(k->config)) &&
	    access(path_beside(k, MU_CLI_SCRIPT), F_OK) == 0)
		k->report(k->arg, MU_CONF_IGNORED, MU_CLI_SCRIPT);
}

static const char *read_text(struct check *k, const char *path)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct stat st;

	if (stat(path, &st) || !S_ISREG(st.st_mode) || files_read(AT_FDCWD, path, 0, FILE_BYTES_MAX, &text) ||
	    !text.len)
		return "";
	return mu_arena_strdup(&k->arena, (const char *)text.data);
}

/* The scripts set up or clear a job's namespace, and any other key may be a misspelled Dirs. */
static void check_container_keys(struct check *k)
{
	static const char harmless[] = "CloneNSEpilog_Wait,CloneNSScript_Wait,EntireStepInNS";
	const char *path = path_beside(k, JOB_CONTAINER_FILE);
	char *rest = mu_arena_strdup(&k->arena, job_container_ignored_keys(read_text(k, path), &k->arena));

	for (const char *key; (key = strsep(&rest, " "));) {
		if (!*key)
			continue;
		if (mu_list_has(harmless, key) || !job_container_is_used(k->config))
			k->report(k->arg, MU_CONF_DIFFERENCE,
				  mu_arena_printf(&k->arena, JOB_CONTAINER_FILE ": %s has no effect", key));
		else
			k->report(k->arg, MU_CONF_UNSUPPORTED,
				  mu_arena_printf(&k->arena,
						  "%s: Muster does not have the key %s; correct or remove "
						  "it, and do a script's work in Prolog or Epilog",
						  path, key));
	}
}

static void check_unloaded_plugins(struct check *k)
{
	const char *setting = mu_conf_PlugStackConfig(k->config);
	struct plugstack stack = {.arena = &k->arena,
				  .path = plugstack_path(k->conf_path, setting, &k->arena)};

	if (mu_conf_MusterSpank(k->config) || (!*setting && access(stack.path, F_OK) != 0))
		return;
	k->report(k->arg, MU_CONF_DIFFERENCE,
		  mu_arena_printf(&k->arena,
				  "%s: SPANK plugins are not loaded; set MusterSpank=yes to load them",
				  stack.path));
	(void)plugstack_read(&stack, &(struct mu_err){0});
	for (const struct plugstack_entry *entry = stack.first; entry; entry = entry->next)
		if (entry->required)
			k->report(k->arg, MU_CONF_UNSUPPORTED,
				  mu_arena_printf(&k->arena,
						  "%s: the plugin %s is required, but would not be loaded; "
						  "set MusterSpank=yes, or remove this line",
						  entry->where, entry->file));
}

static void note_unknown_word(void *arg, enum mu_conf_finding kind, const char *text)
{
	if (kind == MU_CONF_UNSUPPORTED)
		*(bool *)arg = true;
}

/* WORD is read as in the main file, where it may be another spelling, or stand for several. */
static bool is_private(struct check *k, const char *word)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *text = mu_arena_printf(&arena, "ClusterName=c\nSlurmctldHost=c\nPrivateData=%s\n", word);
	bool is_unknown = false;
	const Mu__Config *parsed =
	    mu_conf_check(DATABASE_FILE, text, NULL, note_unknown_word, &is_unknown, &arena);

	if (!parsed || is_unknown)
		return false;
	char *rest = mu_arena_strdup(&arena, mu_conf_PrivateData(parsed));

	for (const char *kind; (kind = strsep(&rest, ","));)
		if (!mu_list_has("none", kind) && !mu_list_has(mu_conf_PrivateData(k->config), kind))
			return false;
	return true;
}

static void check_private_data(struct check *k, const char *value)
{
	char *rest = mu_arena_strdup(&k->arena, value);

	for (const char *word; (word = strsep(&rest, ","));) {
		if (*word && !is_private(k, word))
			k->report(k->arg, MU_CONF_UNSUPPORTED,
				  mu_arena_printf(&k->arena,
						  "%s: PrivateData=%.40s: Muster does not use this file; "
						  "move the option to PrivateData in %s",
						  path_beside(k, DATABASE_FILE), word, k->conf_path));
	}
}

static void on_database_line(void *arg, const struct mu_conf_line *line)
{
	struct check *k = arg;

	for (size_t i = 0; i < line->count; i++) {
		const struct mu_conf_setting *s = &line->setting[i];

		if (strcasecmp(s->key, "PrivateData") == 0)
			check_private_data(k, s->value);
		if (strcasecmp(s->key, "DisableCoordDBD") == 0 && mu_list_has("yes,true,up,1", s->value))
			k->report(k->arg, MU_CONF_UNSUPPORTED,
				  mu_arena_printf(&k->arena,
						  "%s: DisableCoordDBD=%s: Muster lets coordinators change "
						  "their accounts; remove this key, and the coordinators "
						  "whom you do not trust with that",
						  path_beside(k, DATABASE_FILE), s->value));
	}
}

static int read_included(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
			 struct mu_err *err)
{
	*ret_text = read_text(arg, *name == '/' ? name : path_beside(arg, name));
	return 0;
}

/* Only root and SlurmUser can read this file, and only they start or reconfigure a controller. */
static void check_database_file(struct check *k)
{
	const struct mu_conf_walk walk = {.cluster_name = k->config->cluster_name,
					  .reader = read_included,
					  .visit = on_database_line,
					  .arg = k};

	(void)mu_conf_walk_lines(&walk, DATABASE_FILE, read_text(k, path_beside(k, DATABASE_FILE)), &k->arena,
				 &(struct mu_err){0});
}

void unread_files_report(const char *conf_path, const Mu__Config *config, mu_conf_report report, void *arg)
{
	struct check k = {.conf_path = conf_path, .config = config, .report = report, .arg = arg};

	check_container_keys(&k);
	check_unloaded_plugins(&k);
	check_database_file(&k);
	check_unread_files(&k);
	mu_arena_free(&k.arena);
}
