/* log/client/plugin_file.c: see plugin_file.h, and elf(5). */
#include "log/client/plugin_file.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <gelf.h>
#include <gnu/lib-names.h>
#include <string.h>
#include <unistd.h>

#include "log/os/trusted_path.h"
#include "proto/base/compare.h"

#define DEFAULT_PLUGIN_DIR                                                                                  \
	"/usr/local/lib/slurm:/usr/lib64/slurm:/usr/lib/slurm:" MU_ARCH_LIBDIR "/slurm-wlm:" MU_ARCH_LIBDIR \
	"/slurm"

static const char *const provided[] = {"slurm_debug",
				       "slurm_debug2",
				       "slurm_debug3",
				       "slurm_error",
				       "slurm_info",
				       "slurm_spank_log",
				       "slurm_strerror",
				       "slurm_verbose",
				       "spank_context",
				       "spank_get_item",
				       "spank_getenv",
				       "spank_job_control_getenv",
				       "spank_job_control_setenv",
				       "spank_job_control_unsetenv",
				       "spank_option_getopt",
				       "spank_option_register",
				       "spank_prepend_task_argv",
				       "spank_remote",
				       "spank_setenv",
				       "spank_strerror",
				       "spank_symbol_supported",
				       "spank_unsetenv"};

/* A section. Without one, ROWS is NULL, in which libelf finds no row. */
struct table {
	Elf *file;
	Elf_Data *rows;
	size_t strings; /* the index of its string table */
};

static const char *string_at(const struct table *t, size_t offset)
{
	const char *text = elf_strptr(t->file, t->strings, offset);

	return text ? text : "";
}

static struct table find_table(Elf *file, uint32_t type)
{
	GElf_Shdr head;

	for (Elf_Scn *section = NULL; (section = elf_nextscn(file, section));)
		if (gelf_getshdr(section, &head) && head.sh_type == type)
			return (struct table){file, elf_getdata(section, NULL), head.sh_link};
	return (struct table){0};
}

static bool has_own_libraries(Elf *file)
{
	struct table t = find_table(file, SHT_DYNAMIC);
	GElf_Dyn row;

	for (int i = 0; gelf_getdyn(t.rows, i, &row); i++) {
		const char *name = row.d_tag == DT_NEEDED ? string_at(&t, row.d_un.d_val) : LIBC_SO;

		if (strcmp(name, LIBC_SO) != 0 && !mu_starts_with(name, "libslurm"))
			return true;
	}
	return false;
}

/* Slurm's programs also export names without a prefix. With MAY_BE_ELSEWHERE, only the loader can tell those. */
static bool is_missing(const char *symbol, bool may_be_elsewhere)
{
	for (size_t i = 0; i < sizeof provided / sizeof *provided; i++)
		if (strcmp(symbol, provided[i]) == 0)
			return false;
	if (mu_starts_with(symbol, "slurm_") || mu_starts_with(symbol, "slurmdb_"))
		return true;
	return !may_be_elsewhere && !dlsym(RTLD_DEFAULT, symbol);
}

/* Providing these would replace the variables that other plugins have under the same names. */
static const char *find_obsolete(const char *symbol)
{
	static const char *const names[] = {"info", "verbose", "debug", "debug2", "debug3"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcmp(symbol, names[i]) == 0)
			return names[i];
	return NULL;
}

/* FILE may be NULL. */
static int check_symbols(struct plugin_file *plugin, Elf *file, struct mu_err *err)
{
	const char *path = plugin->path;
	MU_CLEANUP(mu_buf_free) struct mu_buf missing = {0};
	struct table t = find_table(file, SHT_DYNSYM), versions = find_table(file, SHT_GNU_versym);
	bool own_libraries = has_own_libraries(file), named = false;
	GElf_Sym row;

	if (!t.rows || gelf_getclass(file) != ELFCLASS64)
		return mu_fail(err, MU_EINVAL, "%s is not a complete shared library; install it again", path);
	for (int i = 1; gelf_getsym(t.rows, i, &row); i++) {
		const char *name = string_at(&t, row.st_name);
		GElf_Versym version = 0;

		(void)gelf_getversym(versions.rows, i, &version);
		if (row.st_shndx != SHN_UNDEF)
			named = named || strcmp(name, "plugin_name") == 0;
		else if (find_obsolete(name))
			plugin->obsolete = find_obsolete(name);
		else if (GELF_ST_BIND(row.st_info) == STB_GLOBAL &&
			 is_missing(name, own_libraries || version > VER_NDX_GLOBAL))
			mu_buf_printf(&missing, " %s", name);
	}
	if (missing.len)
		return mu_fail(
		    err, MU_EINVAL,
		    "%s needs more than slurm/spank.h, and Muster has no libslurm; build it without:%s", path,
		    (char *)missing.data);
	return named ? 0
		     : mu_fail(err, MU_EINVAL, "%s is not a SPANK plugin: its source lacks SPANK_PLUGIN()",
			       path);
}

static int inspect(struct plugin_file *plugin, struct mu_err *err)
{
	const char *path = plugin->path;
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

	if (fd < 0)
		return mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	(void)elf_version(EV_CURRENT);
	Elf *file = elf_begin(fd, ELF_C_READ, NULL);
	int rc = check_symbols(plugin, file, err);

	(void)elf_end(file);
	close(fd);
	return rc;
}

static const char *search(const char *dirs, const char *name, struct mu_arena *arena)
{
	for (char *rest = mu_arena_strdup(arena, dirs); rest;) {
		const char *path = mu_arena_printf(arena, "%s/%s", strsep(&rest, ":"), name);

		if (path[0] == '/' && access(path, F_OK) == 0)
			return path;
	}
	return NULL;
}

int plugin_file_find(const struct plugstack *stack, const struct plugstack_entry *entry,
		     struct plugin_file *ret, struct mu_err *err)
{
	const char *dirs = stack->plugin_dir && *stack->plugin_dir ? stack->plugin_dir : DEFAULT_PLUGIN_DIR;
	const char *path = entry->file[0] == '/' ? entry->file : search(dirs, entry->file, stack->arena);

	if (!path)
		return mu_fail(err, MU_ENOENT, "%s is not in PluginDir=%s", entry->file, dirs);
	if (access(path, F_OK) && errno == ENOENT)
		return mu_fail(err, MU_ENOENT, "%s does not exist", path);
	if (stack->admin && trusted_path_check(path, stack->admin, err))
		return mu_wrap(err, "%s is not loaded", entry->file);
	*ret = (struct plugin_file){.path = path};
	return inspect(ret, err);
}
