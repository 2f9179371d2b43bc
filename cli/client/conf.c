/* cli/client/conf.c: the quick reader of the configuration file. A command needs where the controllers are and
 * nothing else, and a file of 10,000 nodes must not cost it a parse: lines whose first letter cannot begin a
 * wanted key are skipped by memchr. proto/config/conf.c is the judge of the whole syntax; here what cannot be read
 * as a wanted key is somebody else's line. */
#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/caller.h"
#include "cli/client/cli.h"
#include "cli/client/conf.h"
#include "log/auth/auth.h"
#include "log/client/conf_fetch.h"
#include "log/client/plugstack.h"
#include "log/os/files.h"
#include "proto/base/text_file.h"
#include "proto/config/conf_net.h"
#include "proto/config/conf_print.h"
#include "proto/config/keys.h"
#include "proto/config/submit_plugins.h"

#ifndef MU_SYSCONFDIR
#define MU_SYSCONFDIR "/etc"
#endif

enum { PIECE_BYTES = 64 * 1024, CONF_DEPTH_MAX = 8 };

bool cli_conf_has_option(const struct cli_conf *conf, enum mu_conf_word word)
{
	assert(mu_conf_words[word].key == MU_KEY_SlurmctldParameters);
	return mu_list_has(conf->controller_params, mu_conf_words[word].name);
}

int cli_read_file(const char *path, size_t max, struct mu_arena *arena, char **ret, size_t *ret_len,
		  struct mu_err *err)
{
	if (cli_caller())
		return mu_fail(err, MU_EINVAL, "\"%.100s\" names a file, which the server does not read; give the values themselves", path);
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	int rc = files_read(AT_FDCWD, path, 0, max, &text);

	if (rc == -EISDIR)
		return mu_fail(err, MU_ELIMIT, "%s is a directory", path);
	if (rc == -EFBIG)
		return mu_fail(err, MU_ELIMIT, "%s is too large: the maximum is %zu bytes", path, max);
	if (rc)
		return mu_fail(err, rc == -ENOENT ? MU_ENOENT : MU_EIO, "Unable to open file %s: %s", path, strerror(-rc));
	*ret = mu_arena_dup(arena, text.data, text.len + 1);
	*ret_len = text.len;
	return 0;
}

int cli_conf_find(struct mu_arena *arena, const char **ret_path, struct mu_err *err)
{
	static const char *const places[] = {MU_SYSCONFDIR "/muster/muster.conf", "/etc/muster/muster.conf",
					     "/etc/slurm/slurm.conf", CONF_FETCH_RUN_FILE};
	static const char *const variables[] = {"SLURM_CONF", "MUSTER_CONF"};

	for (size_t i = 0; i < 2; i++) {
		const char *path = getenv(variables[i]);

		if (path && *path) {
			*ret_path = mu_arena_strdup(arena, path);
			return 0;
		}
	}
	for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
		if (access(places[i], F_OK) == 0) {
			*ret_path = places[i];
			return 0;
		}
	}
	return mu_fail(err, MU_ENOENT, "No configuration file: set SLURM_CONF, or create %s or %s; on a configless host, run sackd "
		       "or set SLURM_CONF_SERVER",
		       places[1], places[2]);
}

/* "name(addr:port:peerport)", "name(addr)", "name". */
static int add_controller(struct cli_conf *conf, const char *value, struct mu_arena *arena,
			  struct mu_err *err)
{
	const char *open = strchr(value, '('), *close = open ? strchr(open, ')') : NULL;
	Mu__ControllerConf at = MU__CONTROLLER_CONF__INIT;
	char *name;

	if (open && !close)
		return mu_fail(err, MU_ESYNTAX, "%s: SlurmctldHost=%s has no closing parenthesis", conf->path,
			       value);
	if (conf->controllers == CLI_CONTROLLERS_MAX)
		return 0;
	name =
	    open ? mu_arena_printf(arena, "%.*s", (int)(open - value), value) : mu_arena_strdup(arena, value);
	if (open && close > open + 1 && !mu_controller_address_parse(open + 1, (size_t)(close - open - 1), arena, &at))
		return mu_fail(err, MU_ESYNTAX,
			       "%s: SlurmctldHost=%s must be NAME(ADDRESS[:PORT[:PEERPORT]]), with an IPv6 address in brackets",
			       conf->path, value);
	conf->controller[conf->controllers].name = name;
	conf->controller[conf->controllers].addr = at.addr ? at.addr : name;
	conf->controller[conf->controllers].port = at.port;
	conf->controllers++;
	return 0;
}

static unsigned read_port(const char *value)
{
	return (unsigned)strtoul(value, NULL, 10); /* "6817-6820": the first */
}

static const char *lower_case(const char *text, struct mu_arena *arena)
{
	char *copy = mu_arena_strdup(arena, text);

	for (char *p = copy; *p; p++)
		*p = (char)tolower((unsigned char)*p);
	return copy;
}

static int take(struct cli_conf *conf, int key, const char *value, struct mu_arena *arena,
		struct mu_err *err)
{
	if (key == MU_KEY_ClusterName)
		conf->cluster = lower_case(value, arena);
	else if (key == MU_KEY_SlurmctldHost)
		return add_controller(conf, value, arena, err);
	else if (key == MU_KEY_ControlMachine)
		conf->obsolete[0].name = value;
	else if (key == MU_KEY_ControlAddr)
		conf->obsolete[0].addr = value;
	else if (key == MU_KEY_BackupController)
		conf->obsolete[1].name = value;
	else if (key == MU_KEY_BackupAddr)
		conf->obsolete[1].addr = value;
	else if (key == MU_KEY_SlurmctldPort)
		conf->port = read_port(value);
	else if (key == MU_KEY_MessageTimeout)
		conf->message_timeout_sec =
		    strtol(value, NULL, 10) > 0 ? (unsigned)strtol(value, NULL, 10) : conf->message_timeout_sec;
	else if (key == MU_KEY_AuthInfo)
		conf->auth_info = value;
	else if (key == MU_KEY_MusterClusters)
		conf->clusters = value;
	else if (key == MU_KEY_SlurmUser)
		conf->slurm_user = value;
	else if (key == MU_KEY_KillWait)
		conf->kill_wait_sec = (unsigned)strtoul(value, NULL, 10);
	else if (key == MU_KEY_TreeWidth)
		conf->tree_width = (unsigned)strtoul(value, NULL, 10);
	else if (key == MU_KEY_Prolog)
		conf->has_prolog = *value != 0;
	else if (key == MU_KEY_SrunProlog)
		conf->srun_prolog = value;
	else if (key == MU_KEY_SrunEpilog)
		conf->srun_epilog = value;
	else if (key == MU_KEY_LaunchParameters)
		conf->launch = value;
	else if (key == MU_KEY_SelectTypeParameters)
		conf->select = value;
	else if (key == MU_KEY_MpiParams)
		conf->mpi_params = value;
	else if (key == MU_KEY_InteractiveStepOptions)
		conf->interactive_step = value;
	else if (key == MU_KEY_MusterRunDir)
		conf->run_dir = value;
	else if (key == MU_KEY_MusterFollower)
		conf->follower = value;
	else if (key == MU_KEY_MusterKeyDir)
		conf->key_dir = value;
	else if (key == MU_KEY_SlurmctldParameters)
		conf->controller_params = value;
	else if (key == MU_KEY_SchedulerParameters)
		conf->scheduler_params = value;
	else if (key == MU_KEY_CliFilterPlugins)
		conf->filter.plugins = value;
	else if (key == MU_KEY_CliFilterParameters)
		conf->filter.parameters = value;
	else if (key == MU_KEY_MusterLuaVersion)
		conf->filter.lua_version = value;
	else if (key == MU_KEY_MpiDefault)
		conf->mpi_default = value;
	else if (key == MU_KEY_MusterSpank)
		conf->spank.on = mu_list_has("yes,true,up,on,1", lower_case(value, arena));
	else if (key == MU_KEY_MusterSpankTimeout)
		conf->spank.timeout_sec = (unsigned)strtoul(value, NULL, 10);
	else if (key == MU_KEY_PlugStackConfig)
		conf->spank.stack = value;
	else if (key == MU_KEY_PluginDir)
		conf->spank.plugin_dir = value;
	return 0;
}

void cli_conf_adopt(struct cli *c, Mu__KeyValue *const *settings, size_t count)
{
	Mu__Config active = {.key = (Mu__KeyValue **)settings, .n_key = count};

	for (size_t i = 0; i < count; i++) {
		int key = mu_conf_find_key(settings[i]->key);

		if (key == MU_KEY_SrunPortRange)
			c->conf.port_range = mu_arena_strdup(&c->arena, mu_conf_text(&active, key));
		else if (key >= 0 && mu_conf_keys[key].traits & CONF_STEPS)
			(void)take(&c->conf, key, mu_arena_strdup(&c->arena, mu_conf_text(&active, key)), &c->arena, NULL);
	}
}

static int scan_file(const char *path, unsigned depth, struct mu_arena *arena, struct cli_conf *conf,
		     struct mu_err *err);

static int scan_include(const char *path, const char *name, unsigned depth, struct mu_arena *arena,
			struct cli_conf *conf, struct mu_err *err)
{
	const char *slash = strrchr(path, '/'), *modifier = strstr(name, "%c");

	if (modifier)
		name = mu_arena_printf(arena, "%.*s%s%s", (int)(modifier - name), name, conf->cluster, modifier + 2);
	const char *full = name;

	if (depth == CONF_DEPTH_MAX)
		return mu_fail(err, MU_ELIMIT, "%s: include files nest deeper than %d", path, CONF_DEPTH_MAX);
	if (name[0] != '/' && slash)
		full = mu_arena_printf(arena, "%.*s/%s", (int)(slash - path), path, name);
	return scan_file(full, depth + 1, arena, conf, err);
}

static bool may_matter(const char *line, size_t len)
{
	char c = (char)tolower((unsigned char)*line);

	if (c == 'p')
		return len > strlen("Prolog") &&
		       (strncasecmp(line, "Prolog", strlen("Prolog")) == 0 || strncasecmp(line, "Plug", strlen("Plug")) == 0);
	return c == 'a' || c == 'b' || c == 'c' || c == 'i' || c == 'k' || c == 'l' || c == 'm' || c == 's';
}

/* LINE holds KEY=VALUE pairs and is changed. */
static int scan_pairs(char *line, struct mu_arena *arena, struct cli_conf *conf, struct mu_err *err)
{
	int rc = 0;

	for (char *equals; !rc && (equals = strchr(line, '='));) {
		char *key = line + strspn(line, " \t"), *value = equals + 1 + strspn(equals + 1, " \t");
		bool quoted = *value == '"';

		key[strcspn(key, " \t=")] = 0;
		value += quoted;
		line = value + strcspn(value, quoted ? "\"" : " \t");
		if (*line)
			*line++ = 0;
		rc = take(conf, mu_conf_find_key(key), value, arena, err);
	}
	return rc;
}

/* The line at *AT without its comment, joined with those that continue it. Advances *AT. */
static char *logical_line(const char **at, const char *limit, struct mu_arena *arena)
{
	char *line = NULL;

	for (bool continued = true; continued && *at < limit;) {
		const char *p = *at, *newline = memchr(p, '\n', (size_t)(limit - p)), *end = newline ? newline : limit;
		const char *comment = memchr(p, '#', (size_t)(end - p));

		*at = newline ? newline + 1 : limit;
		for (end = comment ? comment : end; end > p && isspace((unsigned char)end[-1]);)
			end--;
		continued = end > p && end[-1] == '\\' && end != comment;
		line = mu_arena_printf(arena, "%s%.*s", line ? line : "", (int)(end - p) - continued, p);
	}
	return line;
}

static bool is_plain(const char *text, size_t size)
{
	uint64_t bits = 0, word;
	size_t at = 0;

	for (; at + sizeof word <= size; at += sizeof word) {
		memcpy(&word, text + at, sizeof word);
		bits |= word;
	}
	for (; at < size; at++)
		bits |= (uint8_t)text[at];
	return !(bits & UINT64_C(0x8080808080808080)) && !memchr(text, '\r', size);
}

static int scan(const char *path, const char *text, size_t size, unsigned depth, struct mu_arena *arena,
		struct cli_conf *conf, struct mu_err *err)
{
	int rc = 0;

	if (!is_plain(text, size)) {
		char *clean;

		rc = mu_text_clean(path, text, size, arena, &clean, err);
		if (rc)
			return rc;
		text = clean;
		size = strlen(clean);
	}
	for (const char *p = text, *limit = text + size; p < limit && !rc;) {
		const char *newline = memchr(p, '\n', (size_t)(limit - p)), *end = newline ? newline : limit;

		while (p < end && (*p == ' ' || *p == '\t'))
			p++;
		bool wanted = p < end && may_matter(p, (size_t)(end - p));

		if (!wanted && !memchr(p, '\\', (size_t)(end - p))) {
			p = newline ? newline + 1 : limit;
			continue;
		}
		char *line = logical_line(&p, limit, arena);

		if (strncasecmp(line, "include", 7) == 0 && isspace((unsigned char)line[7]))
			rc = scan_include(path, line + 7 + strspn(line + 7, " \t"), depth, arena, conf, err);
		else if (wanted)
			rc = scan_pairs(line, arena, conf, err);
	}
	return rc;
}

/* In pieces of a few pages: touching memory for a whole large file would cost more than reading it. */
static int scan_file(const char *path, unsigned depth, struct mu_arena *arena, struct cli_conf *conf,
		     struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf room = {0}; /* On the stack, each of its pages would be probed. */
	char *piece = (char *)mu_buf_grow(&room, PIECE_BYTES);
	int fd = open(path, O_RDONLY | O_CLOEXEC), rc = 0;
	size_t have = 0;
	bool skipping = false; /* the rest of a line longer than a piece: none that is wanted is */

	if (fd < 0)
		return mu_fail(err, errno == ENOENT ? MU_ENOENT : MU_EIO, "Unable to open file %s: %s", path,
			       strerror(errno));
	while (!rc) {
		ssize_t n = read(fd, piece + have, PIECE_BYTES - have);
		char *last;

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0) {
			rc = mu_fail(err, MU_EIO, "Unable to read file %s: %s", path, strerror(errno));
			break;
		}
		if (n == 0) {
			rc = skipping ? 0 : scan(path, piece, have, depth, arena, conf, err);
			break;
		}
		have += (size_t)n;
		last = memrchr(piece, '\n', have);
		if (last) {
			char *first = skipping ? (char *)memchr(piece, '\n', have) + 1 : piece;

			rc = scan(path, first, (size_t)(last + 1 - first), depth, arena, conf, err);
			have -= (size_t)(last + 1 - piece);
			memmove(piece, last + 1, have);
			skipping = false;
		} else if (have == PIECE_BYTES) {
			skipping = true;
			have = 0;
		}
	}
	close(fd);
	return rc;
}

static struct cli_conf defaults(const char *path)
{
	return (struct cli_conf){.path = path,
				 .cluster = "",
				 .launch = "",
				 .mpi_default = "none",
				 .filter.lua_version = mu_conf_MusterLuaVersion(NULL),
				 .spank.timeout_sec = (unsigned)mu_conf_MusterSpankTimeout(NULL),
				 .interactive_step = mu_conf_InteractiveStepOptions(NULL),
				 .run_dir = mu_conf_MusterRunDir(NULL),
				 .key_dir = mu_conf_MusterKeyDir(NULL),
				 .slurm_user = mu_conf_SlurmUser(NULL),
				 .port = (unsigned)mu_conf_SlurmctldPort(NULL),
				 .message_timeout_sec = (unsigned)mu_conf_MessageTimeout(NULL),
				 .kill_wait_sec = (unsigned)mu_conf_KillWait(NULL)};
}

static void finish(struct cli_conf *conf)
{
	for (unsigned k = 0; k < 2; k++) {
		const char *name = conf->obsolete[k].name;
		bool skip = !name || !*name || conf->controllers == CLI_CONTROLLERS_MAX;

		for (unsigned i = 0; i < conf->controllers && !skip; i++)
			skip = strcmp(conf->controller[i].name, name) == 0;
		if (skip)
			continue;
		conf->controller[conf->controllers].name = name;
		conf->controller[conf->controllers++].addr = conf->obsolete[k].addr ? conf->obsolete[k].addr : name;
	}
	for (unsigned i = 0; i < conf->controllers; i++) {
		if (!conf->controller[i].port)
			conf->controller[i].port = conf->port;
	}
}

int cli_conf_text(const char *path, const char *text, struct mu_arena *arena, struct cli_conf *ret,
		  struct mu_err *err)
{
	struct cli_conf conf = defaults(path);
	int rc = scan(path, text, strlen(text), 0, arena, &conf, err);

	if (rc)
		return rc;
	finish(&conf);
	if (conf.auth_info)
		auth_munge_info(conf.auth_info);
	*ret = conf;
	return 0;
}

/* NULL if it is a file of this host. */
static const char *fetched_plugstack(const Mu__ConfigRow *row, struct mu_arena *arena)
{
	const char *name = plugstack_path("", mu_conf_PlugStackConfig(row->config), arena);

	for (size_t i = 0; i < row->n_file; i++) {
		const Mu__ConfFile *file = row->file[i];

		if (file->name && file->content.len && strcmp(file->name, name) == 0)
			return mu_arena_printf(arena, "%.*s", (int)file->content.len, (const char *)file->content.data);
	}
	return name[0] == '/' ? NULL : "";
}

/* Leaves ERR, which says that there is no file, as it is if no server is known either. */
static int fetch(struct mu_arena *arena, struct cli_conf *ret, struct mu_err *err)
{
	enum { FETCH_MSEC = 10000 };
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0}, unused MU_CLEANUP(mu_buf_free) = {0};
	const char *servers = conf_fetch_default_servers(arena);
	Mu__ConfigRow *row = NULL;
	uint8_t key[32];
	int rc = servers ? conf_fetch_configless(servers, FETCH_MSEC, arena, &row, key, err) : MU_ENOENT;

	if (rc)
		return rc;
	mu_conf_print(row->config, &text, &unused, &unused);
	rc = cli_conf_text(CLI_CONF_FETCHED, (const char *)text.data, arena, ret, err);
	if (rc)
		return rc;
	ret->spank.text = fetched_plugstack(row, arena);
	for (size_t i = 0; i < row->n_file; i++)
		if (row->file[i]->name && strcmp(row->file[i]->name, MU_CLI_SCRIPT) == 0)
			ret->filter.script = row->file[i]->content;
	return 0;
}

int cli_conf_file(const char *path, struct mu_arena *arena, struct cli_conf *ret, struct mu_err *err)
{
	struct cli_conf conf = defaults(path);
	int rc = scan_file(path, 0, arena, &conf, err);

	if (rc)
		return rc;
	finish(&conf);
	*ret = conf;
	return 0;
}

int cli_conf_read(struct mu_arena *arena, struct cli_conf *ret, struct mu_err *err)
{
	const char *path;

	if (cli_caller()) {
		*ret = *cli_caller()->conf;
		return 0;
	}
	if (cli_conf_find(arena, &path, err))
		return fetch(arena, ret, err);
	int rc = cli_conf_file(path, arena, ret, err);

	if (!rc && ret->auth_info)
		auth_munge_info(ret->auth_info);
	return rc;
}

int cli_conf_load(struct cli *c, struct mu_err *err)
{
	if (!c->conf_result) {
		c->conf_result = mu_arena_alloc(&c->arena, sizeof *c->conf_result);
		c->conf_result->code = cli_conf_read(&c->arena, &c->conf, c->conf_result);
	}
	if (c->conf_result->code && err)
		*err = *c->conf_result;
	return c->conf_result->code;
}
