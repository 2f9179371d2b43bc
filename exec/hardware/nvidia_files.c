/* exec/hardware/nvidia_files.c: see nvidia_files.h. */
#include "exec/hardware/nvidia_files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "exec/hardware/gpu.h"

#define IMEX "nvidia-caps-imex-channels"

static uint32_t major_of(const char *driver)
{
	char text[8192];

	if (!exe_gpu_read(exe_gpu_root(), "/proc/devices", text, sizeof text))
		return 0;
	for (char *rest = text, *name; rest;) {
		unsigned long number = strtoul(strsep(&rest, "\n"), &name, 10);

		if (*name == ' ' && strcmp(name + 1, driver) == 0)
			return (uint32_t)number;
	}
	return 0;
}

/* A reload of the module can change its major number. */
static int make_device(const char *path, dev_t device, struct mu_err *err)
{
	struct stat st;

	if (stat(path, &st) == 0 && S_ISCHR(st.st_mode) && st.st_rdev == device)
		return 0;
	(void)unlink(path);
	if (mknod(path, S_IFCHR, device) || chmod(path, 0666))
		return mu_fail(err, MU_EIO, "cannot create %s: %s", path, strerror(errno));
	return 0;
}

char *exe_imex_dir(struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%s/dev/" IMEX, exe_gpu_root());
}

static char *channel_path(uint32_t channel, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%s/channel%u", exe_imex_dir(arena), channel);
}

uint32_t exe_imex_major(void)
{
	return major_of(IMEX);
}

void exe_imex_remove(uint32_t channel)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	(void)unlink(channel_path(channel, &arena));
}

size_t exe_imex_select(char ***paths, size_t count, uint32_t own, struct mu_arena *arena)
{
	char **selected = mu_arena_alloc(arena, (count + 1) * sizeof *selected);
	size_t kept = 0;

	for (size_t i = 0; i < count; i++)
		if (!strstr((*paths)[i], "/" IMEX "/"))
			selected[kept++] = (*paths)[i];
	if (own && exe_imex_major())
		selected[kept++] = channel_path(own, arena);
	*paths = selected;
	return kept;
}

int exe_uvm_make(struct mu_err *err)
{
	static const char *const by_minor[] = {"/dev/nvidia-uvm", "/dev/nvidia-uvm-tools"};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	uint32_t number = major_of("nvidia-uvm");
	int code = 0;

	for (unsigned i = 0; number && !code && i < sizeof by_minor / sizeof *by_minor; i++)
		code = make_device(mu_arena_printf(&arena, "%s%s", exe_gpu_root(), by_minor[i]),
				   makedev(number, i), err);
	return code;
}
