/* exec/hardware/nvml_library.h: finds the functions of NVML. */
#ifndef EXEC_HARDWARE_NVML_LIBRARY_H
#define EXEC_HARDWARE_NVML_LIBRARY_H

#include "exec/hardware/nvml.h"
#include "proto/base/err.h"

/* A function that is not required may be NULL. */
struct exe_nvml_calls {
#define FIELD(required, name, arguments) int(*name) arguments; /* NOLINT(bugprone-macro-parentheses) */
	NVML_CALLS(FIELD)
#undef FIELD
};

/* Loads the library for good, but does not initialize it. 0, or MU_ENOENT if it is missing or too old. */
int exe_nvml_load(struct exe_nvml_calls *ret, struct mu_err *err);

#endif
