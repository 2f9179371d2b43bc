/* exec/agent/device_check.c: see device_check.h. */
#include "exec/agent/device_check.h"

#include "log/os/diag.h"
#include "proto/config/conf_cgroup.h"

/* Tries to deny the node's devices to an empty cgroup. If it cannot be created at all, that says nothing about devices. */
static bool host_refuses_denial(const struct agent *a, struct mu_err *err)
{
	static const struct exe_device null_device = {.kind = 'c', .major = 1, .minor = 3};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *path = mu_arena_printf(&arena, "%s/device-check", a->scope.node_path);
	struct exe_cgroup_limits limits = {0};

	if (exe_cgroup_make(&a->host, path, &limits, NULL))
		return false;
	limits.denied_count = exe_inventory_denied(&a->inventory, NULL, 0, &arena, &limits.denied);
	if (!limits.denied_count) { /* The driver may come later. */
		limits.denied = &null_device;
		limits.denied_count = 1;
	}
	int code = exe_cgroup_make(&a->host, path, &limits, err);

	(void)exe_cgroup_remove(&a->host, path, NULL);
	return code != 0;
}

void device_check(struct agent *a)
{
	bool has_devices = a->conf->gpu_detect || a->inventory.unit_count;
	bool is_required = mu_cgroup_conf_is_required(a->config, MU_KEY_ConstrainDevices);
	struct mu_err err = {0};

	a->confines_devices = mu_cgroup_conf_is_on(a->config, MU_KEY_ConstrainDevices);
	if (!a->confines_devices || is_required || !has_devices || !host_refuses_denial(a, &err))
		return;
	a->confines_devices = false;
	diag_error("jobs on this node can open each other's devices: %s. Correct that and restart slurmd, or "
		   "write ConstrainDevices=no in cgroup.conf",
		   err.text);
}
