/* exec/hardware/nvml_library.c: see nvml_library.h. */
#include "exec/hardware/nvml_library.h"

#include <dlfcn.h>
#include <stdbool.h>
#include <string.h>

int exe_nvml_load(struct exe_nvml_calls *ret, struct mu_err *err)
{
	static const struct {
		const char *name;
		bool required;
	} row[] = {
#define ROW(required, name, arguments) {#name, required},
	    NVML_CALLS(ROW)
#undef ROW
	};
	void *library = dlopen("libnvidia-ml.so.1", RTLD_NOW | RTLD_LOCAL);
	void *found[sizeof row / sizeof *row];

	if (!library)
		return mu_fail(err, MU_ENOENT, "cannot load NVML: %s", dlerror());
	for (size_t i = 0; i < sizeof row / sizeof *row; i++) {
		found[i] = dlsym(library, row[i].name);
		if (!found[i] && row[i].required)
			return mu_fail(err, MU_ENOENT,
				       "NVML is too old: %s is missing; upgrade the NVIDIA driver",
				       row[i].name);
	}
	memcpy(ret, (void *)found, sizeof *ret);
	return 0;
}
