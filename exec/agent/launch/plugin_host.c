/* exec/agent/launch/plugin_host.c: see plugin_host.h. */
#include "exec/agent/launch/plugin_host.h"

#include <poll.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "log/client/plugstack.h"
#include "log/os/diag.h"
#include "log/os/fds.h"
#include "log/os/files.h"
#include "log/os/spawn.h"
#include "proto/base/bits.h"
#include "proto/config/conf.h"
#include "proto/config/prolog_flags.h"
#include "proto/schema/pb.h"
#include "proto/value/spank_env.h"

enum {
	EXIT_WAIT_MSEC = 5000,
	REPORT_SEC = 3 /* to name the plugin that has exceeded the limit */
};

_Static_assert(sizeof(struct exe_plugin_report) < PROGRAM_OUTPUT_BYTES, "a record must hold the report");

static struct {
	int fd, report_fd;
	struct exe_plugin_report *report; /* mapped from REPORT_FD; NULL: it was not started */
} slurmd = {.fd = -1, .report_fd = -1};

static Mu__SpankOrder *node_order(const struct agent *a, struct mu_arena *arena)
{
	Mu__SpankOrder o = MU__SPANK_ORDER__INIT;

	o.program = mu_arena_printf(arena, "%.*s/muster-spank",
				    (int)(strrchr(a->shepherd, '/') - a->shepherd), a->shepherd);
	o.stack = plugstack_path(a->conf_path, mu_conf_PlugStackConfig(a->live), arena);
	o.plugin_dir = mu_arena_strdup(arena, mu_conf_PluginDir(a->live));
	o.slurm_user = mu_arena_strdup(arena, mu_conf_SlurmUser(a->live));
	o.timeout_sec = (uint32_t)mu_conf_MusterSpankTimeout(a->live);
	o.log_file = a->log_file && a->log_file[0] == '/' ? (char *)a->log_file : NULL;
	o.log_level = diag_get_level();
	return mu_arena_dup(arena, &o, sizeof o);
}

static char *cores_of(const struct exe_inventory *node, const char *cpu_list, struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits cpus = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits cores = {0};
	uint32_t all_cores = node->sockets * node->cores_per_socket;
	uint32_t per_core = all_cores && node->cpus > all_cores ? node->cpus / all_cores : 1;
	size_t size = (node->cpus + 1) * sizeof "65535,";
	char *text = mu_arena_alloc(arena, size);

	(void)mu_bits_parse(&cpus, cpu_list ? cpu_list : "", EXE_CPUS_MAX);
	for (uint32_t cpu = 0; cpu < node->cpus; cpu++)
		if (mu_bits_test(&cpus, cpu))
			mu_bits_set(&cores, cpu / per_core);
	mu_bits_print(&cores, text, size);
	return text;
}

char **plugin_host_job_env(const Mu__JobSpec *spec, struct mu_arena *arena, size_t *ret_count)
{
	char **list = (char **)mu_arena_alloc(arena, (spec->n_spank_env + 1) * sizeof *list);
	size_t bytes = 0;

	*ret_count = 0;
	for (size_t i = 0; i < spec->n_spank_env; i++) {
		bytes += strlen(spec->spank_env[i]);
		if (bytes <= MU_SPANK_ENV_BYTES && mu_spank_entry_valid(spec->spank_env[i]))
			list[(*ret_count)++] = mu_arena_strdup(arena, spec->spank_env[i]);
	}
	return list;
}

void plugin_host_order(const struct agent *a, const struct agent_attempt *t, Mu__StepOrder *order,
		       struct mu_arena *arena)
{
	if (!mu_conf_MusterSpank(a->live))
		return;
	const Mu__AttemptOrder *job = t->order;
	Mu__SpankOrder *o = order->spank = node_order(a, arena);

	o->job_dir = mu_arena_strdup(arena, t->dir);
	o->job_env = plugin_host_job_env(job->spec, arena, &o->n_job_env);
	o->job_cores = cores_of(&a->inventory, job->here ? job->here->cpu_list : NULL, arena);
	o->step_cores = order->cpu_list ? cores_of(&a->inventory, order->cpu_list, arena) : o->job_cores;
	o->job_mem_mib = job->here ? job->here->mem_mib : 0;
	o->job_tasks = job->ntasks;
	o->restarts = job->restarts;
	o->extern_step = mu_conf_has_extern_step(a->live);
	for (size_t i = 0; i < job->n_alloc; i++)
		o->job_nodes += i < job->n_alloc_repeat ? job->alloc_repeat[i] : 1;
}

/* A file with ORDER, or -1. */
static int open_order(const Mu__StepOrder *order)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	int fd = memfd_create("order", MFD_CLOEXEC);

	mu_pb_pack(&order->base, &packed);
	if (fd >= 0 && pwrite(fd, packed.data, packed.len, 0) == (ssize_t)packed.len)
		return fd;
	fds_close(&fd);
	return -1;
}

static void fail(struct exe_plugin_report *report, const char *what, const char *why)
{
	report->failure = MU_FAILURE_PLUGIN_LOAD;
	(void)snprintf(report->text, sizeof report->text, "%.200s: %.300s", what, why);
	report->complete = true;
}

static void start_slurmd(const struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__StepOrder order = MU__STEP_ORDER__INIT;

	order.node = (char *)a->node;
	order.spank = node_order(a, &arena);
	MU_CLEANUP(fds_close) int input = open_order(&order);
	MU_CLEANUP(fds_close) int output = memfd_create("report", MFD_CLOEXEC);
	int pair[2];
	pid_t pid;

	if (input < 0 || output < 0 || ftruncate(output, sizeof *slurmd.report) ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
		return;
	void *report = mmap(NULL, sizeof *slurmd.report, PROT_READ | PROT_WRITE, MAP_SHARED, output, 0);
	char *argv[] = {order.spank->program, "--daemon", NULL};
	int rc = spawn_start(
	    &(struct spawn){
		.argv = argv,
		.dir = "/",
		.isolation = SPAWN_SESSION,
		.fd = {SPAWN_FD(input),
		       SPAWN_NULL, [EXE_FD_REPORT] = SPAWN_FD(output), [EXE_FD_AGENT] = SPAWN_FD(pair[1])}},
	    &pid);

	close(pair[1]);
	slurmd.fd = pair[0];
	slurmd.report_fd = fcntl(output, F_DUPFD_CLOEXEC, 0);
	slurmd.report = report == MAP_FAILED ? NULL : report;
	if (rc && slurmd.report)
		fail(slurmd.report, argv[0], strerror(-rc));
}

bool plugin_host_misses_stack(const struct agent *a, const Mu__Config *active)
{
	return mu_conf_MusterSpank(active) &&
	       (!mu_conf_MusterSpank(a->live) ||
		strcmp(mu_conf_PlugStackConfig(active), mu_conf_PlugStackConfig(a->live)) != 0);
}

void plugin_host_restart(const struct agent *a)
{
	/* As in Slurm, a reconfiguration does not call slurmd_exit: jobs may use what it would remove. */
	fds_close(&slurmd.fd);
	if (slurmd.report)
		munmap(slurmd.report, sizeof *slurmd.report);
	fds_close(&slurmd.report_fd);
	slurmd.fd = slurmd.report_fd = -1;
	slurmd.report = NULL;
	if (mu_conf_MusterSpank(a->live))
		start_slurmd(a);
}

void plugin_host_retry(const struct agent *a)
{
	if (!slurmd.report || slurmd.report->failure)
		plugin_host_restart(a);
}

int plugin_host_check(const struct agent *a, struct mu_err *err)
{
	static bool is_loading;

	if (!is_loading)
		plugin_host_restart(a);
	is_loading = slurmd.report && !slurmd.report->complete;
	if (is_loading)
		return MU_EBUSY;
	return slurmd.report && slurmd.report->failure ? mu_fail(err, MU_EIO, "%.300s", slurmd.report->text)
						       : 0;
}

void plugin_host_stop(void)
{
	if (slurmd.fd >= 0 && send(slurmd.fd, "", 1, MSG_NOSIGNAL) == 1)
		(void)poll(&(struct pollfd){slurmd.fd, POLLIN, 0}, 1, EXIT_WAIT_MSEC);
}

int plugin_host_report_fd(void)
{
	return slurmd.report_fd;
}

Mu__ProgramHook *plugin_host_hook(Mu__StepOrder *order, bool epilog, uint32_t limit_sec,
				  struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	Mu__ProgramHook hook = MU__PROGRAM_HOOK__INIT;

	if (limit_sec && order->spank->timeout_sec > limit_sec)
		order->spank->timeout_sec = limit_sec;
	mu_pb_pack(&order->base, &packed);
	hook.path = order->spank->program;
	hook.argument = epilog ? "--epilog" : "--prolog-when-ready";
	hook.only_if_exists = order->spank->stack;
	hook.has_input = hook.has_extra_sec = true;
	hook.input = (ProtobufCBinaryData){packed.len, mu_arena_dup(arena, packed.data, packed.len)};
	hook.extra_sec = REPORT_SEC;
	return mu_arena_dup(arena, &hook, sizeof hook);
}

void plugin_host_result(const struct program_status *status, struct exe_plugin_report *ret)
{
	if (!status->hook_ran)
		return;
	if (status->hook_error)
		fail(ret, "muster-spank", strerror(status->hook_error));
	else if (status->output_bytes != sizeof *ret)
		fail(ret, "muster-spank", "exited without a result");
	else
		memcpy(ret, status->output, sizeof *ret);
	ret->text[sizeof ret->text - 1] = 0;
}
