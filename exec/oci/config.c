/* See config.h. jansson's getters accept NULL and values of the wrong type, so missing members need no checks. */
#include "exec/oci/config.h"

#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/oci/document.h"
#include "proto/value/hang_limit.h"

static const char *text_of(const json_t *object, const char *key)
{
	return oci_text(json_object_get(object, key));
}

/* The member KEY, replaced by an empty object or array unless it has TYPE. */
static json_t *ensure(json_t *object, const char *key, json_type type)
{
	const json_t *member = json_object_get(object, key);
	if (!member || json_typeof(member) != type)
		json_object_set_new(object, key, type == JSON_ARRAY ? json_array() : json_object());
	return json_object_get(object, key);
}

static json_t *string_array(char *const *strings, size_t count)
{
	json_t *array = json_array();
	for (size_t i = 0; i < count; i++)
		json_array_append_new(array, oci_string(strings[i]));
	return array;
}

/* OPTIONS are separated by commas or plus signs. */
static json_t *bind_mount(const char *from, const char *to, const char *options, struct mu_arena *arena)
{
	json_t *list = json_array();
	for (char *rest = mu_arena_strdup(arena, options); rest && *rest;)
		json_array_append_new(list, oci_string(strsep(&rest, ",+")));
	return json_pack("{so ss so so}", "destination", oci_string(to), "type", "bind", "source",
			 oci_string(from), "options", list);
}

bool oci_config_is_mounted(const json_t *config, const char *path)
{
	const json_t *mounts = json_object_get(config, "mounts");
	for (size_t i = 0; i < json_array_size(mounts); i++) {
		const json_t *mount = json_array_get(mounts, i);
		const char *to = text_of(mount, "destination");
		size_t len = strlen(to);
		while (len && to[len - 1] == '/')
			len--;
		if (text_of(mount, "source")[0] == '/' && len && strncmp(path, to, len) == 0 &&
		    (path[len] == '/' || path[len] == 0))
			return true;
	}
	return false;
}

static bool has_namespace(const json_t *platform, const char *type)
{
	const json_t *list = json_object_get(platform, "namespaces");
	for (size_t i = 0; i < json_array_size(list); i++)
		if (strcmp(text_of(json_array_get(list, i), "type"), type) == 0)
			return true;
	return false;
}

/* NULL keeps the bundle's own directory: the task's does not exist in the container. */
static const char *choose_work_dir(const json_t *config, const char *root, const Mu__BundleRequest *r,
				   struct mu_arena *arena)
{
	const char *dir = r->work_dir;
	struct stat st;
	if (r->image && r->image->work_dir)
		return r->image->work_dir;
	if (!dir[0])
		return NULL;
	if (oci_config_is_mounted(config, dir))
		return stat(dir, &st) == 0 ? dir : NULL;
	return stat(mu_arena_printf(arena, "%s%s", root, dir), &st) == 0 && S_ISDIR(st.st_mode) ? dir : NULL;
}

/* The task's variables, then those of the bundle that the task does not set. */
static json_t *merge_env(const json_t *bundle_env, const Mu__BundleRequest *r)
{
	json_t *env = string_array(r->env, r->n_env);
	for (size_t i = 0; i < json_array_size(bundle_env); i++) {
		json_t *entry = json_array_get(bundle_env, i);
		const char *text = oci_text(entry);
		size_t len = strcspn(text, "=") + 1;
		bool keep = json_is_string(entry);
		for (size_t k = 0; keep && k < r->n_env; k++)
			keep = strncmp(r->env[k], text, len) != 0;
		if (keep)
			json_array_append(env, entry);
	}
	return env;
}

static void fill_process(json_t *process, const Mu__BundleRequest *r, const char *work_dir)
{
	json_object_set_new(process, "args", string_array(r->argv, r->n_argv));
	json_object_set_new(process, "env", merge_env(json_object_get(process, "env"), r));
	if (work_dir)
		json_object_set_new(process, "cwd", oci_string(work_dir));
	json_object_set_new(process, "terminal", json_boolean(r->terminal));
	/* The task inherits the job's limits. */
	json_object_del(process, "rlimits");
	json_object_del(process, "oomScoreAdj");
}

static json_t *id_mapping(json_int_t inside, json_int_t host)
{
	return json_pack("[{sI sI si}]", "containerID", inside, "hostID", host, "size", 1);
}

/* Makes the job's user UID:GID in the container, and returns process.user. */
static json_t *map_user(json_t *config, const Mu__BundleRequest *r, json_int_t uid, json_int_t gid)
{
	json_t *platform = json_object_get(config, "linux");
	json_t *user = json_pack("{sI sI}", "uid", uid, "gid", gid);
	json_object_set_new(platform, "uidMappings", id_mapping(uid, r->uid));
	json_object_set_new(platform, "gidMappings", id_mapping(gid, r->gid));
	json_object_set_new(json_object_get(config, "process"), "user", user);
	return user;
}

/* Only root exists in the container, so a mount cannot have another owner. */
static void drop_mount_owners(json_t *mounts)
{
	for (size_t i = 0; i < json_array_size(mounts); i++) {
		json_t *options = json_object_get(json_array_get(mounts, i), "options");
		for (size_t k = json_array_size(options); k-- > 0;) {
			const char *option = oci_text(json_array_get(options, k));
			if (strncmp(option, "uid=", 4) == 0 || strncmp(option, "gid=", 4) == 0)
				json_array_remove(options, k);
		}
	}
}

static void fill_user(json_t *config, json_t *platform, const Mu__BundleRequest *r)
{
	if (!has_namespace(platform, "user"))
		json_array_append_new(ensure(platform, "namespaces", JSON_ARRAY),
				      json_pack("{ss}", "type", "user"));
	else if (json_array_size(json_object_get(platform, "uidMappings")))
		return;
	json_object_set_new(map_user(config, r, 0, 0), "umask", json_integer(r->umask));
	drop_mount_owners(json_object_get(config, "mounts"));
}

/* A container without its own network namespace may not mount sysfs. */
static void bind_node_sysfs(json_t *mounts, struct mu_arena *arena)
{
	for (size_t i = 0; i < json_array_size(mounts); i++) {
		const json_t *mount = json_array_get(mounts, i);
		const char *to = text_of(mount, "destination");
		if (strcmp(text_of(mount, "type"), "sysfs") == 0)
			json_array_set_new(
			    mounts, i,
			    bind_mount("/sys", *to ? to : "/sys", "rbind,nosuid,noexec,nodev,ro", arena));
	}
}

/* Only there is it certain that the runtime can create a mount point. */
static bool has_own_dev(const json_t *mounts)
{
	bool is_tmpfs = false;
	for (size_t i = 0; i < json_array_size(mounts); i++) {
		const json_t *mount = json_array_get(mounts, i);
		if (strcmp(text_of(mount, "destination"), "/dev") == 0)
			is_tmpfs = strcmp(text_of(mount, "type"), "tmpfs") == 0;
	}
	return is_tmpfs;
}

/* Mounts the file for the job's reports, and makes its variable name a file that the container can write. */
static void pass_progress_file(json_t *config, json_t *env, json_t *mounts, struct mu_arena *arena)
{
	static const char PREFIX[] = MU_PROGRESS_VARIABLE "=";
	for (size_t i = 0; i < json_array_size(env); i++) {
		const char *entry = oci_text(json_array_get(env, i));
		if (strncmp(entry, PREFIX, strlen(PREFIX)) != 0)
			continue;
		const char *outside = entry + strlen(PREFIX), *inside = "/dev/null";
		if (has_own_dev(mounts) && access(outside, W_OK) == 0) {
			inside = "/dev/muster-progress";
			json_array_append_new(mounts, bind_mount(outside, inside, "bind", arena));
		} else if (oci_config_is_mounted(config, outside)) {
			inside = outside;
		}
		json_array_set_new(env, i, oci_string(mu_arena_printf(arena, "%s%s", PREFIX, inside)));
		return;
	}
}

const char *oci_config_fill(json_t *config, const Mu__BundleRequest *r, struct mu_arena *arena)
{
	const char *root = json_string_value(json_object_get(json_object_get(config, "root"), "path"));
	if (!root)
		return NULL;
	root =
	    root[0] == '/' ? mu_arena_strdup(arena, root) : mu_arena_printf(arena, "%s/%s", r->bundle, root);
	json_t *process = ensure(config, "process", JSON_OBJECT);
	json_t *platform = ensure(config, "linux", JSON_OBJECT);
	json_t *mounts = ensure(config, "mounts", JSON_ARRAY);
	json_object_set_new(json_object_get(config, "root"), "path", oci_string(root));
	fill_process(process, r, choose_work_dir(config, root, r, arena));
	fill_user(config, platform, r);
	if (!has_namespace(platform, "network"))
		bind_node_sysfs(mounts, arena);
	/* The container stays in the step's cgroup. */
	json_object_del(platform, "resources");
	json_object_del(platform, "cgroupsPath");
	json_object_del(config, "hostname");
	if (has_namespace(platform, "uts"))
		json_object_set_new(config, "hostname", oci_string(r->node));
	for (size_t i = 0; i < r->n_device; i++)
		json_array_append_new(mounts,
				      bind_mount(r->device[i], r->device[i], "bind,nosuid,noexec", arena));
	pass_progress_file(config, json_object_get(process, "env"), mounts, arena);
	if (r->task_dir_mount)
		json_array_append_new(
		    mounts, bind_mount(r->task_dir, r->task_dir_mount, "bind,ro,nosuid,nodev", arena));
	for (char *rest = mu_arena_strdup(arena, r->disable_hooks); rest;)
		json_object_del(json_object_get(config, "hooks"), strsep(&rest, ","));
	return root;
}

/* SPEC is FROM[:TO[:FLAG+FLAG]]; a relative FROM is in DIR. */
static void add_mount(json_t *mounts, const char *spec, const char *dir, struct mu_arena *arena)
{
	char *rest =
	    spec[0] == '/' ? mu_arena_strdup(arena, spec) : mu_arena_printf(arena, "%s/%s", dir, spec);
	const char *from = strsep(&rest, ":");
	const char *to = strsep(&rest, ":");
	const char *options = mu_arena_printf(arena, "rbind,%s", rest ? rest : "");
	json_array_append_new(mounts, bind_mount(from, to && *to ? to : from, options, arena));
}

/* LIST is ImageMounts. Nodes differ, so a pattern may match nothing. */
static void add_site_mounts(json_t *mounts, const char *list, struct mu_arena *arena)
{
	for (char *rest = mu_arena_strdup(arena, list); rest;) {
		char *flags = strsep(&rest, ", ");
		const char *pattern = strsep(&flags, ":");
		const char *to = flags ? strsep(&flags, ":") : "";
		bool into = *to && to[strlen(to) - 1] == '/';
		glob_t found;
		if (!*pattern || glob(mu_arena_printf(arena, "%s%s", *pattern == '/' ? "" : "/", pattern), 0,
				      NULL, &found))
			continue;
		for (size_t i = 0; i < found.gl_pathc; i++) {
			const char *from = found.gl_pathv[i];
			const char *target = mu_arena_printf(arena, "%s%s", *to ? to : from,
							     into ? strrchr(from, '/') + 1 : "");
			const char *options = mu_arena_printf(arena, "rbind,%s", flags ? flags : "");
			if (access(from, F_OK) == 0)
				json_array_append_new(mounts, bind_mount(from, target, options, arena));
		}
		globfree(&found);
	}
}

bool oci_config_misses_libcuda(const Mu__BundleRequest *r, struct mu_arena *arena)
{
	static const char LIBRARY[] = "libcuda.so";
	bool has_gpu = false;
	for (size_t i = 0; i < r->n_device; i++)
		has_gpu = has_gpu || strstr(r->device[i], "/nvidia");
	if (!r->image || !has_gpu || !r->image_mounts || !strstr(r->image_mounts, LIBRARY))
		return false;
	json_auto_t *mounts = json_array();
	add_site_mounts(mounts, r->image_mounts, arena);
	for (size_t i = 0; i < json_array_size(mounts); i++)
		if (strstr(text_of(json_array_get(mounts, i), "source"), LIBRARY))
			return false;
	return true;
}

static json_t *image_mounts(const Mu__BundleRequest *r, struct mu_arena *arena)
{
	static const char *const always[] = {"/proc", "/sys", "/dev/shm"};
	static const char *const if_present[] = {"/etc/hosts", "/etc/resolv.conf", "/tmp"};
	json_t *mounts = json_pack("[{ss ss ss}]", "destination", "/dev", "type", "tmpfs", "source", "tmpfs");
	json_array_append_new(mounts,
			      json_pack("{ss ss ss s[ss]}", "destination", "/dev/pts", "type", "devpts",
					"source", "devpts", "options", "newinstance", "ptmxmode=0666"));
	for (size_t i = 0; i < sizeof always / sizeof *always; i++)
		add_mount(mounts, always[i], "", arena);
	for (size_t i = 0; i < sizeof if_present / sizeof *if_present; i++)
		if (access(if_present[i], F_OK) == 0 &&
		    access(mu_arena_printf(arena, "%s%s", r->image_root, if_present[i]), F_OK) == 0)
			add_mount(mounts, if_present[i], "", arena);
	add_site_mounts(mounts, r->image_mounts, arena);
	for (size_t i = 0; i < r->image->n_mount; i++)
		add_mount(mounts, r->image->mount[i], r->work_dir, arena);
	return mounts;
}

json_t *oci_config_for_image(const Mu__BundleRequest *r, struct mu_arena *arena)
{
	json_t *process = json_pack("{ss so}", "cwd", "/", "env", string_array(r->image_env, r->n_image_env));
	json_t *root =
	    json_pack("{so sb}", "path", oci_string(r->image_root), "readonly", r->image->read_only);
	json_t *platform = json_pack("{s[{ss} {ss}]}", "namespaces", "type", "mount", "type", "user");
	json_t *config = json_pack("{ss so so so so}", "ociVersion", "1.0.2", "process", process, "root",
				   root, "linux", platform, "mounts", image_mounts(r, arena));
	if (r->image->as_user)
		map_user(config, r, r->uid, r->gid);
	return config;
}
