/* musterd -t. See check.h. */
#include "log/ctld/check.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "log/client/agent_check.h"
#include "log/client/conf_files.h"
#include "log/client/filter_program.h"
#include "log/client/job_container.h"
#include "log/client/plugin_file.h"
#include "log/client/unread_files.h"
#include "log/ctld/rpc/request.h"
#include "log/ctld/runtime/tokens.h"
#include "log/ctld/runtime/trace.h"
#include "log/ctld/site/lua_review.h"
#include "log/shared/setup.h"
#include "proto/base/printable.h"
#include "proto/config/conf_fold.h"
#include "proto/config/keys.h"
#include "proto/schema/pb.h"
#include "proto/schema/version.h"
#include "sched/sched.h"

enum {
	EXIT_UNSUPPORTED = 3,
	KINDS = MU_CONF_IGNORED + 1,
	SOCKET_PATH_MAX = 100, /* as ctl_setup has it */
};

struct check {
	const char *path;
	struct mu_arena arena;
	struct mu_buf found[KINDS];
	size_t errors; /* other than unsupported settings */
	bool has_unsupported;
};

static void on_finding(void *arg, enum mu_conf_finding kind, const char *text)
{
	struct check *k = arg;

	k->errors += kind == MU_CONF_ERROR;
	if (kind == MU_CONF_UNSUPPORTED) {
		k->has_unsupported = true;
		kind = MU_CONF_ERROR;
	}
	struct mu_buf *out = &k->found[kind];

	text = mu_mask_string(mu_arena_strdup(&k->arena, text));
	if (kind == MU_CONF_ERROR)
		mu_buf_printf(out, "musterd: error: %s\n", text);
	else if (kind == MU_CONF_IGNORED)
		mu_buf_printf(out, "%s%s", out->len ? ", " : "  ", text);
	else
		mu_buf_printf(out, "  %s\n", text);
}

static void add_error(struct check *k, int rc, const struct mu_err *err)
{
	if (rc)
		on_finding(k, MU_CONF_ERROR, err->text);
}

static const char *path_beside(const struct check *k, const char *name, struct mu_arena *arena)
{
	const char *slash = name[0] == '/' ? NULL : strrchr(k->path, '/');

	return mu_arena_printf(arena, "%.*s%s", slash ? (int)(slash + 1 - k->path) : 0, k->path, name);
}

static int read_beside(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
		       struct mu_err *err)
{
	return ctl_read_file(path_beside(arg, name, arena), arena, ret_text, err);
}

/* Asks the scheduler whether a cluster could begin with CONFIG. */
static int check_bootstrap(struct check *k, const Mu__Config *config, struct mu_err *err)
{
	Mu__Author author = MU__AUTHOR__INIT;
	Mu__Event event = MU__EVENT__INIT;
	Mu__Founded founded = MU__FOUNDED__INIT;
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	struct sch_changes changes = {0};
	struct sch_verdict verdict = {0};
	uint8_t id[16] = {0};

	author.has_operator_ = author.operator_ = true;
	founded.config = mu_conf_fold(config, &k->arena);
	founded.has_cluster_id = founded.has_level = true;
	founded.cluster_id = (ProtobufCBinaryData){sizeof id, id};
	founded.level = MU_LEVEL;
	event.author = &author;
	event.kind_case = MU__EVENT__KIND_FOUNDED;
	event.founded = &founded;
	add_error(k, ctl_conf_fits(founded.config, err), err);
	mu_pb_pack(&event.base, &packed);
	struct sch_state *state = sch_state_new();
	int rc = sch_evolve(state, &(struct sch_at){.pos = 1, .time_usec = 1}, packed.data, packed.len,
			    &verdict, &changes, err);

	sch_changes_free(&changes);
	sch_state_free(state);
	return rc || !verdict.code ? rc : mu_fail(err, verdict.code, "%s", verdict.text);
}

static void check_controllers(struct check *k, const Mu__Config *config)
{
	struct mu_err err = {0};
	bool parsed = !k->errors;
	uint32_t uid = 0;

	if (parsed)
		add_error(k, check_bootstrap(k, config, &err), &err);
	add_error(k, ctl_trace_flags(config, &err), &err);
	add_error(k, ctl_tokens_check_config(config, &err), &err);
	const char *valued = strcasestr(mu_conf_SlurmctldParameters(config), "hold_feature_version=");
	if (valued)
		add_error(
		    k,
		    mu_fail(
			&err, MU_EINVAL,
			"SlurmctldParameters=%.*s: this option takes no value; write it alone, or remove it",
			(int)strcspn(valued, ","), valued),
		    &err);
	if (mu_conf_SlurmctldParameters_hold_feature_version(config))
		on_finding(
		    k, MU_CONF_WARNING,
		    "SlurmctldParameters=hold_feature_version: an upgrade does not finish while this is set");
	int no_user = ctl_slurm_user(config, &uid, &err);
	add_error(k, no_user, &err);
	if (!no_user && filter_script_check(config, k->path, uid, &err))
		add_error(k, mu_wrap(&err, "JobSubmitPlugins=lua"), &err);
	/* It may need modules that only the hosts with commands have. */
	if (!no_user && filter_cli_script_check(config, k->path, uid, &err))
		on_finding(k, MU_CONF_WARNING,
			   mu_arena_printf(
			       &k->arena,
			       "CliFilterPlugins=lua: sbatch, srun and salloc would fail on this host: %s",
			       err.text));
	lua_review(config, k->path, on_finding, k);
	for (size_t i = 0; i < config->n_controller; i++) {
		const char *name = config->controller[i]->name;
		const char *dir = mu_conf_path(mu_conf_MusterRunDir(config), name, &k->arena);
		const char *socket = mu_arena_printf(&k->arena, "%s/musterd.%s.sock", dir, name);

		if (strlen(socket) > SOCKET_PATH_MAX)
			add_error(
			    k,
			    mu_fail(&err, MU_ELIMIT,
				    "The socket path %s exceeds the limit of %d bytes; shorten MusterRunDir.",
				    socket, SOCKET_PATH_MAX),
			    &err);
	}
}

static void check_nodes(struct check *k, const Mu__Config *config)
{
	Mu__ReconfigureAsk request = MU__RECONFIGURE_ASK__INIT;
	struct mu_err err = {0};
	const char *text = "";

	if (!k->errors && (conf_files_read(k->path, NULL, NULL, &k->arena, &request, &err) ||
			   agent_check_config(&request, &err)))
		on_finding(k, MU_CONF_ERROR, err.text);
	/* Nodes may have their own copy of the file. */
	if (job_container_is_used(config) && !conf_files_are_served(config) &&
	    (read_beside(k, "job_container.conf", &k->arena, &text, &err) || !strcasestr(text, "BasePath")))
		on_finding(
		    k, MU_CONF_WARNING,
		    "JobContainerType: an agent starts only with a job_container.conf that sets BasePath");
}

static void on_bad_plugin_line(void *arg, const char *message)
{
	on_finding(arg, MU_CONF_ERROR, message);
}

static void check_plugins(struct check *k, const Mu__Config *config)
{
	struct plugstack stack = {.arena = &k->arena,
				  .path = plugstack_path(k->path, mu_conf_PlugStackConfig(config), &k->arena),
				  .plugin_dir = mu_conf_PluginDir(config),
				  .arg = k};
	struct mu_err err = {0};

	if (!mu_conf_MusterSpank(config))
		return;
	stack.admin = mu_conf_SlurmUser(config);
	stack.on_bad_line = on_bad_plugin_line;
	add_error(k, plugstack_read(&stack, &err), &err);
	for (const struct plugstack_entry *entry = stack.first; entry; entry = entry->next) {
		struct plugin_file file = {0};
		int rc = plugin_file_find(&stack, entry, &file, &err);

		if (file.obsolete)
			on_finding(k, MU_CONF_WARNING,
				   mu_arena_printf(&k->arena,
						   "%s: %s fails if it calls %s; use slurm_%s in its source",
						   entry->where, entry->file, file.obsolete, file.obsolete));
		if (rc == MU_ENOENT) /* A controller needs no plugins. */
			on_finding(k, MU_CONF_WARNING,
				   mu_arena_printf(&k->arena, "%s: not checked, because %s on this host",
						   entry->where, err.text));
		else if (rc)
			add_error(k, mu_wrap(&err, "%s", entry->where), &err);
	}
}

static void print_findings(struct check *k)
{
	static const struct {
		enum mu_conf_finding kind;
		const char *before, *after;
	} sections[] = {
	    {MU_CONF_IGNORED, "Accepted, but without effect:\n", "\n\n"},
	    {MU_CONF_WARNING, "Warnings:\n", "\n"},
	    {MU_CONF_DIFFERENCE, "Users will notice these differences from Slurm:\n", "\n"},
	    {MU_CONF_ERROR, "", ""},
	};

	for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
		struct mu_buf *found = &k->found[sections[i].kind];

		if (found->len)
			fprintf(stderr, "%s%s%s", sections[i].before, (const char *)found->data,
				sections[i].after);
		mu_buf_free(found);
	}
}

int ctl_check_config(const char *path)
{
	struct check k = {.path = path};
	struct mu_err err = {0};
	const char *text = NULL;
	int rc = ctl_read_file(path, &k.arena, &text, &err);
	Mu__Config *config = rc ? NULL : mu_conf_check(path, text, read_beside, on_finding, &k, &k.arena);

	add_error(&k, rc, &err);
	if (config) {
		unread_files_report(path, config, on_finding, &k);
		check_nodes(&k, config);
		check_controllers(&k, config);
		check_plugins(&k, config);
	}
	print_findings(&k);
	if (config && !k.errors && !k.has_unsupported)
		printf("%s is valid: cluster %s, controllers %zu, partitions %zu\n", path,
		       config->cluster_name, config->n_controller, config->n_partition);
	mu_arena_free(&k.arena);
	if (k.errors)
		return 1;
	return k.has_unsupported ? EXIT_UNSUPPORTED : 0;
}
