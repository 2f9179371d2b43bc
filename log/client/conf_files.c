/* log/client/conf_files.c: see conf_files.h. */
#include "log/client/conf_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/client/job_container.h"
#include "log/client/plugstack.h"
#include "log/client/unread_files.h"
#include "log/os/files.h"
#include "proto/base/hash.h"
#include "proto/base/map.h"
#include "proto/base/text_file.h"
#include "proto/config/conf_fold.h"
#include "proto/config/conf_print.h"
#include "proto/config/line_keys.h"
#include "proto/config/keys.h"
#include "proto/config/sandbox.h"
#include "proto/config/submit_plugins.h"

enum {
	FILES_MAX = 80, /* the parser reads at most 64 */
	FILE_BYTES_MAX = 64 << 20,
	SET_BYTES_MAX = 224 * 1024 /* files and parsed configuration share one log entry */
};

/* Marks a cache, and lists its files one per line. */
static const char INDEX[] = ".fetched";

struct file_set {
	Mu__ConfFile **file; /* room for FILES_MAX */
	size_t count;
	struct mu_arena *arena;
	int64_t changed_usec; /* of the newest file that was read for it */
};

static struct file_set new_set(struct mu_arena *arena)
{
	return (struct file_set){.file = mu_arena_alloc(arena, FILES_MAX * sizeof(Mu__ConfFile *)),
				 .arena = arena};
}

static const Mu__ConfFile *find_file(const struct file_set *set, const char *name)
{
	for (size_t i = 0; i < set->count; i++)
		if (set->file[i]->name && strcmp(set->file[i]->name, name) == 0)
			return set->file[i];
	return NULL;
}

static void add_file(struct file_set *set, const char *name, struct mu_view content, bool executable)
{
	if (set->count == FILES_MAX || find_file(set, name))
		return;
	Mu__ConfFile *file = set->file[set->count++] = mu_arena_alloc(set->arena, sizeof *file);

	mu__conf_file__init(file);
	file->name = mu_arena_strdup(set->arena, name);
	file->has_content = true;
	file->content = (ProtobufCBinaryData){content.len, (uint8_t *)content.data};
	file->has_executable = file->executable = executable;
}

static bool is_plain_name(const char *name)
{
	return name && name[0] && name[0] != '.' && !strpbrk(name, "/\n");
}

static const char *path_beside(struct mu_arena *arena, const char *path, const char *name)
{
	const char *slash = strrchr(path, '/');

	return name[0] == '/' || !slash ? name
					: mu_arena_printf(arena, "%.*s/%s", (int)(slash - path), path, name);
}

/* The content is followed by a NUL byte. */
static int read_file(const char *path, struct file_set *set, struct mu_view *ret_content, mode_t *ret_mode,
		     struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf content = {0};
	struct stat st = {0};
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	int cause = fd < 0 || fstat(fd, &st) ? errno : -files_read_fd(fd, FILE_BYTES_MAX, &content);

	if (fd >= 0)
		close(fd);
	if (cause && cause != EFBIG)
		return mu_fail(err, cause == ENOENT ? MU_ENOENT : MU_EIO, "Unable to %s file %s: %s",
			       fd < 0 ? "open" : "read", path, strerror(cause));
	if (content.len > FILE_BYTES_MAX)
		return mu_fail(err, MU_ELIMIT, "%s is larger than %d MiB", path, FILE_BYTES_MAX >> 20);
	*ret_content = (struct mu_view){mu_arena_dup(set->arena, content.data, content.len + 1), content.len};
	*ret_mode = st.st_mode;
	/* Not the time of modification, which tools that copy a file preserve. */
	set->changed_usec =
	    MAX(set->changed_usec, st.st_ctim.tv_sec * INT64_C(1000000) + st.st_ctim.tv_nsec / 1000);
	return 0;
}

struct reading {
	const char *path;
	mu_conf_note note;
	void *note_arg;
	struct file_set set;
	bool must_generate;	/* a file cannot be distributed as it is */
	bool is_local;		/* see mu_conf_parse_local */
	conf_files_visit visit; /* may be NULL; gets note_arg */
	struct mu_map visited;
};

static void visit_file(struct reading *r, const char *name)
{
	const char *path = path_beside(r->set.arena, r->path, name);

	if (r->visit && access(path, F_OK) == 0 && !mu_map_put_str(&r->visited, name, r))
		r->visit(r->note_arg, name, path);
}

static int read_parsed_file(struct reading *r, const char *path, const char *name, const char **ret_text,
			    struct mu_err *err)
{
	struct mu_view content = {0};
	mode_t mode = 0;
	int rc = read_file(path, &r->set, &content, &mode, err);

	if (rc)
		return rc;
	*ret_text = (const char *)content.data;
	rc = mu_text_verbatim(path, content, NULL, err);
	if (rc)
		return rc;
	/* Every user can read what is distributed, so a private file's comments and unused keys stay here. */
	r->must_generate |= !is_plain_name(name) || !(mode & S_IROTH);
	add_file(&r->set, name, content, false);
	return 0;
}

static int on_parser_read(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
			  struct mu_err *err)
{
	struct reading *r = arg;

	r->must_generate |= strcmp(name, CONF_FILES_MAIN) == 0;
	visit_file(r, name);
	return read_parsed_file(r, path_beside(arena, r->path, name), name, ret_text, err);
}

static void on_parser_note(void *arg, const char *sentence)
{
	const struct reading *r = arg;

	if (r->note)
		r->note(r->note_arg, sentence);
}

enum use { FOR_CONTROLLERS, FOR_NODES, NODE_PROGRAM, PLUGIN_STACK };

struct companion {
	const char *name;
	enum use use;
};

/* The files of CONFIG that its parser does not read. Slurm's guide: a Prolog or Epilog is among them if it is named
 * without a path. Returns their number. */
static size_t list_companions(const Mu__Config *config, struct companion ret[FILES_MAX])
{
	static const enum mu_conf_key program_keys[] = {MU_KEY_Prolog, MU_KEY_Epilog};
	const char *stack = mu_conf_PlugStackConfig(config), *name;
	size_t count = 0;

	ret[count++] = (struct companion){MU_SUBMIT_SCRIPT, FOR_CONTROLLERS};
	if (mu_cli_lua_listed(mu_conf_CliFilterPlugins(config)))
		ret[count++] = (struct companion){MU_CLI_SCRIPT, FOR_NODES};
	ret[count++] = (struct companion){"oci.conf", FOR_NODES};
	ret[count++] = (struct companion){JOB_CONTAINER_FILE, FOR_NODES};
	for (size_t k = 0; k < sizeof program_keys / sizeof *program_keys; k++)
		for (size_t i = 0;
		     count < FILES_MAX - 1 && (name = mu_conf_program(config, program_keys[k], i)); i++)
			if (is_plain_name(name))
				ret[count++] = (struct companion){name, NODE_PROGRAM};
	ret[count++] = (struct companion){*stack ? stack : "plugstack.conf", PLUGIN_STACK};
	return count;
}

static int read_node_file(const char *path, struct companion file, struct file_set *set, struct mu_err *err)
{
	const char *full = path_beside(set->arena, path, file.name);
	struct mu_view content = {0};
	mode_t mode = 0;
	int rc = read_file(full, set, &content, &mode, err);

	if (rc)
		return rc == MU_ENOENT && file.use != NODE_PROGRAM ? 0 : rc;
	if (!(mode & S_IROTH))
		return mu_fail(err, MU_EPERM,
			       "%s is not readable by all users, but enable_configless would publish it to "
			       "them; run chmod o+r on it, or install it on the nodes by other means",
			       full);
	add_file(set, file.name, content, mode & S_IXUSR);
	return 0;
}

/* Nodes trust their copy, so the original must be trustworthy. An absolute PlugStackConfig names each host's own file. */
static int read_plugstack(const char *path, const Mu__Config *config, struct file_set *set,
			  struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf flat = {0};
	const char *name = plugstack_path("", mu_conf_PlugStackConfig(config), set->arena);
	struct plugstack stack = {.arena = set->arena,
				  .path = path_beside(set->arena, path, name),
				  .admin = mu_conf_SlurmUser(config),
				  .flat = &flat};

	if (!mu_conf_MusterSpank(config) || name[0] == '/')
		return 0;
	if (!is_plain_name(name))
		return mu_fail(
		    err, MU_EINVAL,
		    "PlugStackConfig=%s: enable_configless needs a plain file name or an absolute path",
		    name);
	int rc = plugstack_read(&stack, err);

	if (!rc && flat.len)
		add_file(set, name, (struct mu_view){mu_arena_dup(set->arena, flat.data, flat.len), flat.len},
			 false);
	return rc;
}

/* Adds FILE to SET if configless nodes get it. */
static int read_companion(const char *path, const Mu__Config *config, struct companion file,
			  struct file_set *set, struct mu_err *err)
{
	if (file.use == PLUGIN_STACK)
		return read_plugstack(path, config, set, err);
	return file.use == FOR_CONTROLLERS ? 0 : read_node_file(path, file, set, err);
}

static size_t set_bytes(const struct file_set *set)
{
	size_t bytes = 0;

	for (size_t i = 0; i < set->count; i++)
		bytes += mu__conf_file__get_packed_size(set->file[i]);
	return bytes;
}

static int attach_files(struct reading *r, Mu__ReconfigureAsk *request, struct mu_err *err)
{
	struct file_set set = new_set(r->set.arena);
	struct companion list[FILES_MAX];
	int rc = 0;

	for (size_t i = 0, count = list_companions(request->config, list); i < count && !rc; i++)
		rc = read_companion(r->path, request->config, list[i], &set, err);
	if (rc)
		return rc;
	size_t bytes = mu__config__get_packed_size(request->config) + set_bytes(&set);

	if (set.count && bytes > SET_BYTES_MAX)
		return mu_fail(
		    err, MU_ELIMIT,
		    "With its scripts the configuration takes %zu KiB, but enable_configless distributes "
		    "at most %d KiB; install Prolog and Epilog on the nodes and name them by absolute paths",
		    bytes / 1024, SET_BYTES_MAX / 1024);
	if (!r->must_generate && bytes + set_bytes(&r->set) <= SET_BYTES_MAX)
		for (size_t i = 0; i < r->set.count && set.count < FILES_MAX; i++)
			set.file[set.count++] = r->set.file[i];
	request->changed_usec = MAX(request->changed_usec, set.changed_usec);
	request->file = set.file;
	request->n_file = set.count;
	return 0;
}

static int parse(struct reading *r, Mu__Config **ret_config, struct mu_err *err)
{
	const char *text = NULL;
	int rc = read_parsed_file(r, r->path, CONF_FILES_MAIN, &text, err);

	if (rc)
		return rc;
	if (r->is_local)
		return mu_conf_parse_local(r->path, text, on_parser_read, on_parser_note, r, r->set.arena,
					   ret_config, err);
	return mu_conf_parse(r->path, text, on_parser_read, on_parser_note, r, r->set.arena, ret_config, err);
}

static void set_origin(Mu__ReconfigureAsk *request, const char *path, struct mu_arena *arena)
{
	char host[HOST_NAME_MAX + 1] = "";
	struct mu_hash *hash = mu_arena_alloc(arena, sizeof *hash);

	(void)gethostname(host, sizeof host - 1);
	const char *place = mu_arena_printf(arena, "%s:%s", host, path);

	mu_hash_bytes(place, strlen(place), hash);
	request->has_origin = true;
	request->origin = (ProtobufCBinaryData){sizeof hash->b, hash->b};
}

char *conf_files_lasting_path(const char *path, struct mu_arena *arena)
{
	char text[PATH_MAX];

	if (!realpath(path, text))
		return NULL;
	char *resolved = mu_arena_strdup(arena, text), *name = mu_arena_strdup(arena, path);

	for (int links = 0; *name == '/' && links < MAXSYMLINKS && strlen(name) < PATH_MAX; links++) {
		ssize_t len = readlink(name, text, sizeof text - 1);

		if (len < 0)
			return name;
		int dir_len = *text == '/' ? 0 : (int)(strrchr(name, '/') + 1 - name);

		name = mu_arena_printf(arena, "%.*s%.*s", dir_len, name, (int)len, text);
	}
	return resolved;
}

int conf_files_parse(const char *path, mu_conf_note note, void *arg, struct mu_arena *arena,
		     Mu__Config **ret_config, struct mu_err *err)
{
	struct reading r = {
	    .path = path, .note = note, .note_arg = arg, .set = new_set(arena), .is_local = true};

	return parse(&r, ret_config, err);
}

static void on_plugstack_file(void *arg, const char *path)
{
	struct reading *r = arg;
	size_t dir_len = (size_t)(basename(r->path) - r->path);

	visit_file(r, strncmp(path, r->path, dir_len) == 0 ? path + dir_len : path);
}

int conf_files_list(const char *path, conf_files_visit visit, void *arg, struct mu_arena *arena,
		    Mu__Config **ret_config, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf flat = {0};
	struct reading r = {
	    .path = path, .visit = visit, .note_arg = arg, .set = new_set(arena), .is_local = true};
	struct plugstack stack = {.arena = arena, .on_file = on_plugstack_file, .arg = &r, .flat = &flat};
	struct companion list[FILES_MAX];

	visit_file(&r, basename(path));
	int rc = parse(&r, ret_config, err);

	for (size_t i = 0, count = rc ? 0 : list_companions(*ret_config, list); i < count; i++) {
		visit_file(&r, list[i].name);
		if (list[i].use == PLUGIN_STACK) {
			stack.path = path_beside(arena, path, list[i].name);
			(void)plugstack_read(&stack, &(struct mu_err){0});
		}
	}
	mu_map_clear(&r.visited);
	return rc;
}

const char *conf_files_summary(const Mu__Config *config, const Mu__ConfFile *file, struct mu_arena *arena)
{
	struct companion list[FILES_MAX];
	struct mu_hash hash;

	if (!config || !file || !file->name)
		return NULL;
	for (size_t i = list_companions(config, list); i-- > 0;)
		if (strcmp(list[i].name, file->name) == 0) {
			mu_hash_bytes(file->content.data, file->content.len, &hash);
			return mu_arena_printf(arena, "%zu bytes, hash %08x%s", file->content.len,
					       mu_get_be32(hash.b), file->executable ? ", executable" : "");
		}
	return NULL;
}

size_t conf_files_compare(const char *path, const Mu__ConfigRow *row, struct mu_arena *arena,
			  struct conf_files_difference **ret)
{
	struct file_set local = new_set(arena), active = {.file = row->file, .count = row->n_file};
	struct companion list[FILES_MAX];
	size_t count = conf_files_are_served(row->config) ? list_companions(row->config, list) : 0, found = 0;

	*ret = mu_arena_alloc(arena, FILES_MAX * sizeof **ret);
	for (size_t i = 0; i < count; i++) {
		struct conf_files_difference d = {.name = list[i].name};

		(void)read_companion(path, row->config, list[i], &local, &(struct mu_err){0});
		d.active = conf_files_summary(row->config, find_file(&active, d.name), arena);
		d.local = conf_files_summary(row->config, find_file(&local, d.name), arena);
		if (d.active && d.local ? strcmp(d.active, d.local) != 0 : d.active != d.local)
			(*ret)[found++] = d;
	}
	return found;
}

/* The file may be missing here, since nodes can have their own. */
static int check_job_container(struct reading *r, const Mu__Config *config, struct mu_err *err)
{
	const char *path = path_beside(r->set.arena, r->path, JOB_CONTAINER_FILE);
	struct mu_view file = {0};
	char *text;
	mode_t mode;

	if (!job_container_is_used(config) || read_file(path, &r->set, &file, &mode, NULL))
		return 0;
	int rc = mu_text_clean_bytes(path, (const char *)file.data, file.len, r->set.arena, &text, err);

	if (rc)
		return rc;
	return job_container_check(text, NULL, err) ? mu_wrap(err, "%s", path) : 0;
}

struct unsupported {
	Mu__KeyList list;
	struct mu_arena *arena;
};

static void add_unsupported(void *arg, enum mu_conf_finding kind, const char *text)
{
	struct unsupported *u = arg;

	if (kind == MU_CONF_UNSUPPORTED)
		mu_extra_replace(&u->list.key, &u->list.n_key, mu_arena_strdup(u->arena, text),
				 mu_arena_strdup(u->arena, text), u->arena);
}

/* As mu_conf_unsupported, with the files that only unread_files.h looks at. Their settings have an empty key, because
 * an active configuration says nothing about those files. */
static Mu__KeyList list_unsupported(const char *path, const Mu__Config *config, struct mu_arena *arena)
{
	struct reading r = {.path = path, .set = new_set(arena)};
	struct unsupported u = {MU__KEY_LIST__INIT, arena};
	const char *text = NULL;

	/* A sandbox runs no job, and has the settings of the cluster that it copies. */
	if (mu_conf_is_sandbox(config) ||
	    read_parsed_file(&r, path, CONF_FILES_MAIN, &text, &(struct mu_err){0}))
		return u.list;
	u.list = mu_conf_unsupported(path, text, on_parser_read, &r, arena);
	size_t parsed_count = u.list.n_key;

	unread_files_report(path, config, add_unsupported, &u);
	for (size_t i = parsed_count; i < u.list.n_key; i++)
		u.list.key[i]->key = "";
	return u.list;
}

const char *conf_files_first_unsupported(const char *path, const Mu__Config *config, struct mu_arena *arena)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	Mu__KeyList list = list_unsupported(path, config, &scratch);

	return list.n_key ? mu_arena_strdup(arena, list.key[0]->value) : NULL;
}

int conf_files_read(const char *path, mu_conf_note note, void *arg, struct mu_arena *arena,
		    Mu__ReconfigureAsk *ret_request, struct mu_err *err)
{
	struct reading r = {.path = path, .note = note, .note_arg = arg, .set = new_set(arena)};
	Mu__ReconfigureAsk request = MU__RECONFIGURE_ASK__INIT;
	Mu__Config *config = NULL;
	int rc = parse(&r, &config, err);

	if (rc)
		return rc;
	Mu__KeyList unsupported = list_unsupported(path, config, arena);

	request.unsupported = unsupported.key;
	request.n_unsupported = unsupported.n_key;
	request.config = mu_conf_fold(config, arena);
	request.source = mu_arena_strdup(arena, path);
	request.has_changed_usec = true;
	request.changed_usec = r.set.changed_usec;
	set_origin(&request, path, arena);
	rc = check_job_container(&r, config, err);
	if (!rc && conf_files_are_served(config))
		rc = attach_files(&r, &request, err);
	if (!rc)
		*ret_request = request;
	return rc;
}

static void add_text(struct file_set *set, const char *name, const struct mu_buf *text)
{
	if (text->len)
		add_file(set, name,
			 (struct mu_view){mu_arena_dup(set->arena, text->data, text->len), text->len}, false);
}

static int generate_files(const Mu__Config *config, struct file_set *set, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf gres = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf cgroup = {0};

	mu_buf_str(&text, "# Generated from the cluster's active configuration.\n");
	int rc = mu_conf_write(config, &text, &gres, &cgroup, err);
	size_t kept = 0;

	/* The generated slurm.conf has the switches in it. */
	for (size_t i = 0; i < set->count; i++)
		if (strcmp(set->file[i]->name, "topology.conf") != 0)
			set->file[kept++] = set->file[i];
	set->count = kept;
	add_text(set, CONF_FILES_MAIN, &text);
	add_text(set, "gres.conf", &gres);
	add_text(set, "cgroup.conf", &cgroup);
	return rc;
}

static int write_file(const char *dir, const Mu__ConfFile *file, struct mu_arena *arena, struct mu_err *err)
{
	const char *path = mu_arena_printf(arena, "%s/%s", dir, file->name);
	int rc = files_replace(path, file->executable ? 0755 : 0644,
			       (struct mu_view){file->content.data, file->content.len});

	return rc ? mu_fail(err, MU_EIO, "cannot write %s: %s", path, strerror(-rc)) : 0;
}

/* Removes the files that only the previous index lists, and writes the new one. */
static int update_index(const char *dir, struct file_set *set, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};
	const char *path = mu_arena_printf(set->arena, "%s/%s", dir, INDEX);
	struct mu_view old = {0};
	mode_t mode;

	(void)read_file(path, set, &old, &mode, NULL);
	for (char *rest = (char *)old.data; rest;) {
		const char *name = strsep(&rest, "\n");

		if (is_plain_name(name) && !find_file(set, name))
			(void)unlink(mu_arena_printf(set->arena, "%s/%s", dir, name));
	}
	for (size_t i = 0; i < set->count; i++)
		mu_buf_printf(&names, "%s\n", set->file[i]->name);
	int rc = files_replace(path, 0644, (struct mu_view){names.data, names.len});

	return rc ? mu_fail(err, MU_EIO, "cannot write %s: %s", path, strerror(-rc)) : 0;
}

int conf_files_write(const Mu__ConfigRow *row, const char *dir, bool is_cache, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct file_set set = new_set(&arena);

	for (size_t i = 0; i < row->n_file; i++) {
		const Mu__ConfFile *file = row->file[i];

		if (!is_plain_name(file->name))
			return mu_fail(err, MU_EPROTO,
				       "the controller sent a configuration file named \"%.80s\"",
				       file->name ? file->name : "");
		add_file(&set, file->name, (struct mu_view){file->content.data, file->content.len},
			 file->executable);
	}
	int rc = find_file(&set, CONF_FILES_MAIN) ? 0 : generate_files(row->config, &set, err);
	const Mu__ConfFile *main_file = find_file(&set, CONF_FILES_MAIN);

	if (rc || !main_file)
		return rc ? rc
			  : mu_fail(err, MU_ELIMIT, "the configuration has more than %d files", FILES_MAX);
	rc = files_make_dirs(dir, 0755);
	if (rc)
		return mu_fail(err, MU_EIO, "cannot create directory %s: %s", dir, strerror(-rc));
	for (size_t i = 0; i < set.count && !rc; i++)
		if (set.file[i] != main_file)
			rc = write_file(dir, set.file[i], &arena, err);
	if (!rc)
		rc = write_file(dir, main_file, &arena, err);
	return !rc && is_cache ? update_index(dir, &set, err) : rc;
}

bool conf_files_is_cached(const char *path)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	return access(path_beside(&arena, path, INDEX), F_OK) == 0;
}

bool conf_files_are_served(const Mu__Config *config)
{
	return mu_conf_SlurmctldParameters_enable_configless(config);
}
