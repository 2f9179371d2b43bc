/* cli/doctor/hardware.c: see hardware.h. */
#include "cli/doctor/hardware.h"

#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <linux/magic.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/doctor/child.h"
#include "log/os/spawn.h"
#include "proto/config/conf.h"
#include "proto/config/conf_cgroup.h"
#include "proto/schema/version.h"
#include "proto/value/condition.h"

#define CGROUP_ROOT "/sys/fs/cgroup"
#define OR_DISABLE ", or set CgroupPlugin=disabled in cgroup.conf"
enum { AGENT_MSEC = 20000, EXIT_NOT_LOADED = 127 };

/* ---- cgroups ---- */

static const struct controller {
	const char *name;
	int key;      /* the key that can turn its use off; -1: none */
	bool v1_only; /* cgroup v2 has the function built in */
} controllers[] = {
    {"cpuset", MU_KEY_ConstrainCores, false},
    {"memory", MU_KEY_ConstrainRAMSpace, false},
    {"pids", MU_KEY_MusterPidsMax, false},
    {"devices", MU_KEY_ConstrainDevices, true},
    {"freezer", -1, true},
};

static bool is_needed(const struct doctor *d, const struct controller *c)
{
	if (c->key == MU_KEY_MusterPidsMax)
		return strcmp(mu_conf_text(d->config, c->key), "0") != 0;
	return c->key < 0 || mu_cgroup_conf_is_on(d->config, c->key);
}

/* Where the controller NAME is mounted, or NULL. */
static const char *find_v1_mount(struct doctor *d, const char *name)
{
	FILE *mounts = setmntent("/proc/self/mounts", "re");
	const char *found = NULL;
	struct mntent entry;
	char buffer[4096];

	while (mounts && !found && getmntent_r(mounts, &entry, buffer, sizeof buffer))
		if (strcmp(entry.mnt_type, "cgroup") == 0 && hasmntopt(&entry, name))
			found = mu_arena_strdup(d->arena, entry.mnt_dir);
	if (mounts)
		endmntent(mounts);
	return found;
}

static const char *find_v2_mount(struct doctor *d, const char *name)
{
	char *text;
	size_t len;

	if (cli_read_file(CGROUP_ROOT "/cgroup.controllers", 4096, d->arena, &text, &len, NULL))
		return NULL;
	for (char *word; (word = strsep(&text, " \n"));)
		if (strcmp(word, name) == 0)
			return CGROUP_ROOT;
	return NULL;
}

static void check_cgroups(struct doctor *d)
{
	struct statfs fs;
	struct statvfs flags;
	bool v2 = statfs(CGROUP_ROOT, &fs) == 0 && fs.f_type == CGROUP2_SUPER_MAGIC;
	const char *freezer = v2 ? CGROUP_ROOT : find_v1_mount(d, "freezer");

	if (mu_cgroup_conf_is_disabled(d->config)) {
		report_ok(&d->report, CHECK_CGROUPS, "with CgroupPlugin=disabled, jobs are not confined");
		return;
	}
	if (!freezer) {
		report_fault(&d->report, CHECK_CGROUPS, "neither cgroup v2 nor the v1 freezer is mounted");
		report_fix(&d->report, "mount -t cgroup2 none " CGROUP_ROOT OR_DISABLE);
		return;
	}
	for (size_t i = 0; i < sizeof controllers / sizeof *controllers; i++) {
		const struct controller *c = &controllers[i];

		if ((v2 && c->v1_only) || !is_needed(d, c))
			continue;
		const char *mount = v2 ? find_v2_mount(d, c->name) : find_v1_mount(d, c->name);
		bool is_optional =
		    c->key == MU_KEY_ConstrainDevices && !mu_cgroup_conf_is_required(d->config, c->key);
		if (!mount && is_optional) {
			report_warning(
			    &d->report, CHECK_CGROUPS,
			    "the devices controller is not mounted, so jobs can open each other's GPUs");
			report_fix(&d->report,
				   "mount it and restart slurmd, or set ConstrainDevices=no in cgroup.conf");
		} else if (!mount) {
			report_fault(&d->report, CHECK_CGROUPS,
				     "the %s controller of cgroup v%d is not available, so jobs cannot start",
				     c->name, v2 ? 2 : 1);
			report_fix(
			    &d->report,
			    "%s it, and remove any cgroup_disable=%s from the kernel command line; or set "
			    "%s=%s",
			    v2 ? "delegate" : "mount", c->name, c->key < 0 ? "" : mu_conf_keys[c->key].name,
			    strcmp(c->name, "pids") == 0 ? "0" : "no in cgroup.conf");
		} else if (statvfs(mount, &flags) == 0 && (flags.f_flag & ST_RDONLY)) {
			report_fault(&d->report, CHECK_CGROUPS, "%s is mounted read-only", mount);
			report_fix(&d->report, "mount -o remount,rw %s" OR_DISABLE, mount);
		}
	}
	report_ok(&d->report, CHECK_CGROUPS, "cgroup v%d has the controllers that jobs need", v2 ? 2 : 1);
}

/* ---- CPUs and memory ---- */

/* Beside this program, in the sbin of its prefix, or on the PATH. NULL if it is not installed. */
static char *find_agent(struct doctor *d)
{
	char self[PATH_MAX] = "";
	const char *path = getenv("PATH");
	const char *here = readlink("/proc/self/exe", self, sizeof self - 1) > 0 ? dirname(self) : "/usr/bin";
	char *list = mu_arena_printf(d->arena, "%s:%s/../sbin:%s", here, here, path ? path : "");

	for (char *directory; (directory = strsep(&list, ":"));) {
		char *program = mu_arena_printf(d->arena, "%s/muster-agent", directory);

		if (directory[0] == '/' && access(program, X_OK) == 0)
			return program;
	}
	return NULL;
}

static uint64_t number_after(const char *text, const char *key)
{
	const char *found = strstr(text, key);

	return found ? strtoull(found + strlen(key), NULL, 10) : 0;
}

/* The reason on the first line of OUTPUT that is an error, or NULL. */
static const char *first_error(struct doctor *d, const char *output)
{
	const char *found = strstr(output, "error: ");

	found = found ? found : strstr(output, "fatal: ");
	if (!found)
		return NULL;
	found = strchr(found, ' ') + 1;
	return mu_arena_printf(d->arena, "%.*s", (int)strcspn(found, "\n"), found);
}

static void check_amount(struct doctor *d, const Mu__NodeConf *node, const char *key, uint64_t configured,
			 uint64_t found)
{
	if (configured <= found)
		return;
	report_fault(&d->report, CHECK_HARDWARE, "NodeName=%s has %s=%" PRIu64 ", but this host has %" PRIu64,
		     node->name, key, configured, found);
	report_fix(&d->report,
		   "set %s=%" PRIu64 " or less (see slurmd -C), then scontrol reconfigure; for a trial, set "
		   "SlurmdParameters=config_overrides",
		   key, found);
}

static void check_cpus_and_memory(struct doctor *d, char *agent, const Mu__NodeConf *node)
{
	char *output;
	int code = child_run_program((char *[]){agent, (char *)"-C", NULL}, AGENT_MSEC, d->arena, &output);
	uint64_t cpus = number_after(output, " CPUs="), memory_mib = number_after(output, " RealMemory=");
	uint64_t threads = (uint64_t)node->sockets * node->cores_per_socket * node->threads_per_core;
	bool overrides = mu_conf_SlurmdParameters_config_overrides(d->config);

	if (code || !cpus) {
		const char *reason = first_error(d, output);

		report_fault(&d->report, CHECK_HARDWARE, "%s -C %s%s", agent,
			     code < 0 ? "does not finish" : "fails: ",
			     code < 0 ? ""
			     : reason ? reason
				      : output);
		report_fix(&d->report, "check the agent's installation, and dmesg for a driver that hangs");
		return;
	}
	if (!overrides) {
		check_amount(d, node, "CPUs", node->cpus ? node->cpus : threads, cpus);
		check_amount(d, node, "RealMemory", node->real_memory_mib, memory_mib);
	}
	report_ok(&d->report, CHECK_HARDWARE, "%" PRIu64 " CPUs and %" PRIu64 " MiB of memory; %s", cpus,
		  memory_mib, overrides ? "config_overrides is set" : "no less than configured");
}

static void check_agent_version(struct doctor *d, char *agent)
{
	char *output;

	if (child_run_program((char *[]){agent, (char *)"-V", NULL}, AGENT_MSEC, d->arena, &output) ||
	    strstr(output, "(muster " MU_VERSION ")"))
		return;
	report_warning(&d->report, CHECK_VERSIONS, "%s is %.*s, but this command is muster %s", agent,
		       (int)strcspn(output, "\n"), output, MU_VERSION);
	report_fix(&d->report, "install one version of the commands and the agent");
}

/* ---- GPUs ---- */

static uint64_t count_lines(const char *text, const char *start)
{
	uint64_t count = 0;

	for (const char *p = text; (p = strstr(p, start)); p++)
		count += p == text || p[-1] == '\n';
	return count;
}

/* Reports each condition in OUTPUT, which is that of muster-agent -G. True if one explains why GPUs are missing. */
static bool report_conditions(struct doctor *d, const Mu__NodeConf *node, const char *output)
{
	bool is_explained = false;

	for (uint32_t i = MU_GPU_NONE + 1; i < MU_CONDITION_COUNT; i++) {
		const struct mu_condition_rule *rule = mu_condition_rule(i);
		bool may_pass = rule->state <= MU_DEVICE_NOT_READY && rule->drain != MU_DRAINS_AT_ONCE;

		/* The count of the GPUs shows that the driver is missing, with the loader's own words. */
		if (i == MU_GPU_NO_LIBRARY || i == MU_GPU_NO_DRIVER ||
		    !count_lines(output, mu_arena_printf(d->arena, "GpuCondition=%s\n", rule->name)))
			continue;
		(may_pass ? report_warning : report_fault)(&d->report, CHECK_GPUS, "GPUs of %s: %s",
							   node->name, rule->text);
		report_fix(&d->report, "%s", rule->remedy);
		is_explained = is_explained || rule->state == MU_DEVICE_UNOBSERVABLE;
	}
	return is_explained;
}

static void check_gpus(struct doctor *d, char *agent, const Mu__NodeConf *node)
{
	char *argv[] = {agent,
			(char *)"-G",
			(char *)"-N",
			node->name,
			d->conf_path ? (char *)"-f" : NULL,
			(char *)d->conf_path,
			NULL};
	const char *tool =
	    node->gpu_detect && strcmp(node->gpu_detect, "rsmi") == 0 ? "rocm-smi" : "nvidia-smi";
	uint64_t configured = 0, files = 0;
	char *output;

	for (size_t i = 0; i < node->n_gres; i++) {
		if (strcmp(node->gres[i]->name, "gpu") != 0)
			continue;
		configured += node->gres[i]->count;
		files += node->gres[i]->n_file;
	}
	if (!configured)
		return;
	if (!files && !node->gpu_detect) {
		report_warning(&d->report, CHECK_GPUS,
			       "the GPUs of %s have no device files, so jobs are not confined to theirs",
			       node->name);
		report_fix(&d->report, "add AutoDetect=nvml, or File= lines, to gres.conf");
		return;
	}
	int code = child_run_program(argv, AGENT_MSEC, d->arena, &output);
	uint64_t found = count_lines(output, "Gres Name=gpu ");
	const char *reason = code < 0 ? "the driver does not respond" : first_error(d, output);
	if (code == 0 && report_conditions(d, node, output))
		return;
	if (code == 0 && found >= configured) {
		report_ok(&d->report, CHECK_GPUS, "%" PRIu64 " of %" PRIu64 " GPUs found", found, configured);
		return;
	}
	if (code)
		report_fault(&d->report, CHECK_GPUS, "the GPUs of %s cannot be used: %s", node->name,
			     reason ? reason : output);
	else
		report_fault(&d->report, CHECK_GPUS, "%" PRIu64 " of the %" PRIu64 " GPUs of %s found%s%s",
			     found, configured, node->name, reason ? ": " : "", reason ? reason : "");
	report_fix(
	    &d->report,
	    "%s until %s lists every GPU, or correct Gres= and gres.conf (see slurmd -G); then restart "
	    "muster-agent",
	    found ? "check the cards" : "install and load the driver", tool);
}

static void check_locked_memory(struct doctor *d)
{
	const char *only = mu_conf_stored(d->config, MU_KEY_PropagateResourceLimits);
	const char *except = mu_conf_stored(d->config, MU_KEY_PropagateResourceLimitsExcept);
	const char *list = except ? except : only;
	bool listed = !list || strcasestr(list, "MEMLOCK") || strcasestr(list, "ALL");

	if (listed == (except != NULL) || access("/dev/infiniband", F_OK))
		return;
	report_warning(
	    &d->report, CHECK_HARDWARE,
	    "jobs inherit the submitter's limit on locked memory, which is often too low for InfiniBand");
	report_fix(&d->report, "set PropagateResourceLimitsExcept=MEMLOCK");
}

/* The packages only recommend the library. Without arguments, the program does nothing. */
static void check_pmix(struct doctor *d)
{
	char *argv[] = {spawn_find("muster-pmix", ":../libexec/muster/:../exec/", d->arena), NULL}, *output;

	if (!argv[0] || child_run_program(argv, AGENT_MSEC, d->arena, &output) != EXIT_NOT_LOADED)
		return;
	report_warning(&d->report, CHECK_PROGRAMS, "srun --mpi=pmix cannot work here: %.*s",
		       (int)strcspn(output, "\n"), output);
	report_fix(&d->report, "install libpmix.so.2: the package libpmix2 on Debian, or pmix on RHEL");
}

/* An agent that was started with --emulate reports its configuration instead of the hardware. */
static bool is_emulated(const struct doctor *d, const struct doctor_role *role)
{
	for (size_t i = 0; i < d->nodes; i++)
		if (strcmp(d->node[i]->name, role->name) == 0)
			return d->node[i]->emulated;
	return !role->by_host_name;
}

void doctor_check_node_hardware(struct doctor *d)
{
	for (size_t i = 0; i < d->roles; i++) {
		const struct doctor_role *role = &d->role[i];

		if (!role->node)
			continue;
		check_cgroups(d);
		check_locked_memory(d);
		check_pmix(d);
		char *agent = find_agent(d);
		if (!agent) {
			report_fault(&d->report, CHECK_HARDWARE,
				     "%s is a compute node, but muster-agent is not installed", d->host);
			report_fix(&d->report, "install the package muster-node");
		} else if (!role->by_host_name && is_emulated(d, role)) {
			report_skip(&d->report, CHECK_HARDWARE, "CPUs, memory and GPUs of emulated nodes");
		} else {
			check_agent_version(d, agent);
			check_cpus_and_memory(d, agent, role->node);
			check_gpus(d, agent, role->node);
		}
	}
}
