/* A SPANK plugin that records what it is given. It compiles against Slurm's header and against ours.
 *
 * Arguments: log=FILE appends to that existing file; getopt, items and calls add detail; say uses the log functions;
 * fail=, positive=, crash=, quit= and hang= name a CONTEXT.CALLBACK. A line starts with the process's role, so that a stable sort
 * by the first word gives the same order in every run. */
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <slurm/spank.h>

SPANK_PLUGIN(trace, 1)

static char line[8192], seen[1024];
static pid_t init_pid;
static int user_inits;

__attribute__((format(printf, 1, 2))) static void add(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(line + strlen(line), sizeof line - strlen(line), format, args);
	va_end(args);
}

static int on_option(int val, const char *value, int remote)
{
	snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "(%d,%s,%d)", val, value ? value : "NULL",
		 remote);
	return value && strcmp(value, "bad") == 0 ? -1 : 0;
}

static struct spank_option options[] = {
    {"trace-flag", NULL, "A flag", 0, 1, on_option},
    {"trace-value", "WORD", "A value, with a description that is too long to fit on one line of the help", 1,
     2, on_option},
    {"trace-maybe", "WORD", "An optional value", 2, 3, on_option},
};
struct spank_option spank_options[] = {{"trace-table", "N", "From the table", 1, 4, on_option},
				       SPANK_OPTIONS_TABLE_END};

static const char *argument(int argc, char **argv, const char *prefix)
{
	for (int i = 0; i < argc; i++)
		if (strncmp(argv[i], prefix, strlen(prefix)) == 0)
			return argv[i] + strlen(prefix);
	return NULL;
}

static int names(int argc, char **argv, const char *prefix, const char *here)
{
	const char *value = argument(argc, argv, prefix);

	return value && strcmp(value, here) == 0;
}

/* Adds " NAME=", and the error if there is one. */
static int succeeded(const char *name, spank_err_t rc)
{
	add(" %s=", name);
	if (rc)
		add("E%d", (int)rc - ESPANK_ERROR);
	return !rc;
}

#define ITEM(type, format, name, ...)                                         \
	do {                                                                  \
		type value = 0;                                               \
		if (succeeded(name, spank_get_item(sp, __VA_ARGS__, &value))) \
			add(format, value);                                   \
	} while (0)

static void add_items(spank_t sp)
{
	char **words, *version;
	gid_t *groups;
	pid_t pid = 1;
	int count;

	ITEM(uid_t, "%u", "user", S_JOB_UID);
	ITEM(gid_t, "%u", "group", S_JOB_GID);
	ITEM(uint32_t, "%u", "job", S_JOB_ID);
	ITEM(int32_t, "%d", "step", S_JOB_STEPID);
	ITEM(uint32_t, "%u", "nodes", S_JOB_NNODES);
	ITEM(uint32_t, "%u", "node", S_JOB_NODEID);
	ITEM(uint32_t, "%u", "here", S_JOB_LOCAL_TASK_COUNT);
	ITEM(uint32_t, "%u", "tasks", S_JOB_TOTAL_TASK_COUNT);
	ITEM(uint16_t, "%u", "cpus", S_JOB_NCPUS);
	if (succeeded("argv", spank_get_item(sp, S_JOB_ARGV, &count, &words)))
		for (int i = 0; i < count; i++)
			add("[%s]", strrchr(words[i], '/') ? strrchr(words[i], '/') + 1 : words[i]);
	succeeded("env", spank_get_item(sp, S_JOB_ENV, &words));
	ITEM(int, "%d", "local", S_TASK_ID);
	ITEM(uint32_t, "%u", "global", S_TASK_GLOBAL_ID);
	ITEM(int, "%d", "status", S_TASK_EXIT_STATUS);
	succeeded("process", spank_get_item(sp, S_TASK_PID, &pid));
	ITEM(uint32_t, "%u", "p2g", S_JOB_PID_TO_GLOBAL_ID, pid);
	ITEM(uint32_t, "%u", "p2l", S_JOB_PID_TO_LOCAL_ID, pid);
	ITEM(uint32_t, "%u", "l2g", S_JOB_LOCAL_TO_GLOBAL_ID, 0);
	ITEM(uint32_t, "%u", "g2l", S_JOB_GLOBAL_TO_LOCAL_ID, 1);
	if (succeeded("gids", spank_get_item(sp, S_JOB_SUPPLEMENTARY_GIDS, &groups, &count)))
		for (int i = 0; i < count; i++)
			add("[%u]", groups[i]);
	if (succeeded("major", spank_get_item(sp, S_SLURM_VERSION_MAJOR, &version)))
		add("%s", version);
	ITEM(uint32_t, "%u", "per_task", S_STEP_CPUS_PER_TASK);
	ITEM(char *, "%s", "job_cores", S_JOB_ALLOC_CORES);
	ITEM(unsigned long long, "%llu", "job_mem", S_JOB_ALLOC_MEM);
	ITEM(char *, "%s", "step_cores", S_STEP_ALLOC_CORES);
	ITEM(unsigned long long, "%llu", "step_mem", S_STEP_ALLOC_MEM);
	ITEM(uint32_t, "%u", "restarts", S_SLURM_RESTART_COUNT);
	ITEM(uint32_t, "%u", "array", S_JOB_ARRAY_ID);
	ITEM(int32_t, "%d", "index", S_JOB_ARRAY_TASK_ID);
	ITEM(uint32_t, "%u", "unknown", (spank_item_t)99);
}

static void add_calls(spank_t sp, const char *callback)
{
	const char *prefix[] = {"/usr/bin/env", NULL};
	char name[64], text[256];

	snprintf(name, sizeof name, "TRACE_%s", callback);
	succeeded("set", spank_setenv(sp, name, "value", 1));
	succeeded("keep", spank_setenv(sp, name, "other", 0));
	succeeded("short", spank_getenv(sp, name, text, 3));
	succeeded("empty", spank_getenv(sp, name, NULL, 0));
	succeeded("unset", spank_unsetenv(sp, "TRACE_UNWANTED"));
	succeeded("get", spank_getenv(sp, "TRACE_UNWANTED", text, sizeof text));
	if (getenv("SPANK_TRACE_init_post_opt"))
		add(" control=%s", getenv("SPANK_TRACE_init_post_opt"));
	if (spank_context() == S_CTX_JOB_SCRIPT) /* Slurm's prolog fails on the calls below. */
		return;
	succeeded("control_set", spank_job_control_setenv(sp, name, "value", 1));
	succeeded("control_keep", spank_job_control_setenv(sp, name, "other", 0));
	if (succeeded("control_get", spank_job_control_getenv(sp, name, text, sizeof text)))
		add("%s", text);
	succeeded("control_unset", spank_job_control_unsetenv(sp, "NONE"));
	snprintf(text, sizeof text, "TRACE_PREFIX_%s=1", callback);
	prefix[1] = text;
	succeeded("prepend", spank_prepend_task_argv(sp, 2, prefix));
	if (strcmp(callback, "init") != 0)
		succeeded("register", spank_option_register(sp, &options[0]));
	add(" supported=%d%d", spank_symbol_supported("slurm_spank_task_init"),
	    spank_symbol_supported("other"));
	if (spank_context() == S_CTX_LOCAL || spank_context() == S_CTX_ALLOCATOR) {
		snprintf(name, sizeof name, "TRACE_CLIENT_%s", callback);
		setenv(name, "1", 1);
	}
	if (strcmp(callback, "task_init_privileged") == 0)
		add(" chdir=%d", chdir("/usr"));
	if (strncmp(callback, "task_init", 9) == 0 || strcmp(callback, "user_init") == 0)
		add(" dumpable=%d", prctl(PR_GET_DUMPABLE));
}

static void add_role(spank_t sp, const char *context, const char *callback)
{
	uint32_t step = 0, node = 0, task;

	add("%s", context);
	if (spank_context() == S_CTX_JOB_SCRIPT)
		add("/%s", getenv("SLURMD_NODENAME"));
	if (!spank_remote(sp))
		return;
	spank_get_item(sp, S_JOB_STEPID, &step);
	spank_get_item(sp, S_JOB_NODEID, &node);
	add("/%d/%u", (int)step, node);
	if (strncmp(callback, "task_init", 9) == 0 && !spank_get_item(sp, S_TASK_GLOBAL_ID, &task))
		add("/%u", task);
}

static int trace(spank_t sp, const char *callback, int argc, char **argv)
{
	static const char *const contexts[] = {"error",	    "local",  "remote",
					       "allocator", "slurmd", "job_script"};
	const char *context = contexts[spank_context()], *log = argument(argc, argv, "log=");
	char here[64], cwd[256] = "", *value;

	line[0] = 0;
	add_role(sp, context, callback);
	add(" %s uid=%u/%u gid=%u/%u", callback, getuid(), geteuid(), getgid(), getegid());
	add(" in=%s user_inits=%d", !init_pid ? "new" : init_pid == getpid() ? "same" : "child", user_inits);
	if (seen[0])
		add(" options=%s", seen);
	seen[0] = 0;
	if (strcmp(callback, "task_init") == 0 && getcwd(cwd, sizeof cwd))
		add(" cwd=%s", cwd);
	for (size_t i = 0; argument(argc, argv, "getopt") && i < sizeof options / sizeof *options; i++) {
		value = NULL;
		if (succeeded(options[i].name + strlen("trace-"),
			      spank_option_getopt(sp, &options[i], &value)))
			add("%s", value ? value : "NULL");
	}
	if (argument(argc, argv, "items"))
		add_items(sp);
	if (argument(argc, argv, "calls"))
		add_calls(sp, callback);
	add("\n");
	int fd = log ? open(log, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;

	if (fd >= 0 && (write(fd, line, strlen(line)) < 0 || close(fd)))
		return -1;
	snprintf(here, sizeof here, "%s.%s", context, callback);
	if (argument(argc, argv, "say")) {
		errno = ENOENT;
		slurm_error("error in %s: %m", here);
		slurm_spank_log("log in %s", here);
		slurm_info("info in %s", here);
		slurm_verbose("verbose in %s", here);
		slurm_debug("debug in %s", here);
	}
	if (names(argc, argv, "crash=", here))
		raise(SIGABRT);
	if (names(argc, argv, "quit=", here))
		_exit(0);
	while (names(argc, argv, "hang=", here))
		pause();
	return names(argc, argv, "fail=", here) ? -1 : names(argc, argv, "positive=", here);
}

int slurm_spank_init(spank_t sp, int argc, char **argv)
{
	init_pid = getpid();
	for (size_t i = 0; i < sizeof options / sizeof *options; i++)
		spank_option_register(sp, &options[i]);
	return trace(sp, "init", argc, argv);
}

int slurm_spank_user_init(spank_t sp, int argc, char **argv)
{
	user_inits++;
	return trace(sp, "user_init", argc, argv);
}

#define CALLBACK(name)                                            \
	int slurm_spank_##name(spank_t sp, int argc, char **argv) \
	{                                                         \
		return trace(sp, #name, argc, argv);              \
	}
CALLBACK(job_prolog)
CALLBACK(init_post_opt)
CALLBACK(local_user_init)
CALLBACK(task_init_privileged)
CALLBACK(task_init)
CALLBACK(task_post_fork)
CALLBACK(task_exit)
CALLBACK(job_epilog)
CALLBACK(slurmd_exit)
CALLBACK(exit)
