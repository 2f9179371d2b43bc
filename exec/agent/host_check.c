/* exec/agent/host_check.c: see host_check.h. */
#include "exec/agent/host_check.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "exec/common/spool.h"
#include "log/os/files.h"
#include "log/os/spawn.h"
#include "proto/schema/pb.h"

enum { LIMIT_USEC = 45000000, OUTPUT_BYTES_MAX = 30 * 1024 };

static struct {
	uint64_t id;
	pid_t pid;
	int output;
	int64_t deadline_usec;
	struct mu_arena arena;
	Mu__NodeCheck *result;
	bool is_sent;
} check;

static void set_result(Mu__NodeCheck *result)
{
	result->has_id = true;
	result->id = check.id;
	check.result = result;
}

static void set_failure(const char *cause)
{
	Mu__NodeFinding finding = MU__NODE_FINDING__INIT;
	Mu__NodeCheck result = MU__NODE_CHECK__INIT;

	finding.check = "nodes";
	finding.status = "fault";
	finding.text = mu_arena_printf(&check.arena, "not checked: %s", cause);
	finding.fix = "run muster doctor there";
	result.finding = (Mu__NodeFinding **)mu_arena_alloc(&check.arena, sizeof(Mu__NodeFinding *));
	result.finding[result.n_finding++] = mu_arena_dup(&check.arena, &finding, sizeof finding);
	set_result(mu_arena_dup(&check.arena, &result, sizeof result));
}

/* 0 or a negated errno value. */
static int start(const struct agent *a)
{
	char *program = spawn_find("muster", ":../bin/:../cli/", &check.arena);
	char *argv[] = {program, "doctor", mu_arena_printf(&check.arena, "--for-agent=%s", a->node), NULL};
	char *env[] = {
	    mu_arena_printf(&check.arena, "PATH=%s", getenv("PATH") ? getenv("PATH") : "/usr/sbin:/usr/bin"),
	    mu_arena_printf(&check.arena, "SLURM_CONF=%s", a->conf_path), NULL};

	if (!program)
		return -ENOENT;
	check.output = memfd_create("doctor", MFD_CLOEXEC);
	if (check.output < 0)
		return -errno;
	struct spawn s = {.argv = argv,
			  .env = env,
			  .dir = "/",
			  .fd = {SPAWN_NULL, SPAWN_FD(check.output), SPAWN_NULL},
			  .isolation = SPAWN_SESSION};
	int rc = spawn_start(&s, &check.pid);

	if (rc)
		close(check.output);
	check.deadline_usec = exe_boot_usec() + LIMIT_USEC;
	return rc;
}

void host_check_follow(const struct agent *a, uint64_t id)
{
	if (check.pid && exe_boot_usec() > check.deadline_usec)
		(void)kill(-check.pid, SIGKILL);
	if (check.pid || (check.result && !check.is_sent && id <= check.id))
		return;
	check.result = NULL;
	check.is_sent = false;
	mu_arena_free(&check.arena);
	check.id = id;
	int rc = id ? start(a) : 0;

	if (rc)
		set_failure(mu_arena_printf(&check.arena, "the agent cannot run muster: %s", strerror(-rc)));
}

bool host_check_reaped(pid_t pid)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__NodeCheck *result = NULL;

	if (pid != check.pid)
		return false;
	check.pid = 0;
	if (lseek(check.output, 0, SEEK_SET) == 0 &&
	    files_read_fd(check.output, OUTPUT_BYTES_MAX, &bytes) == 0)
		result = (Mu__NodeCheck *)mu_pb_unpack(&mu__node_check__descriptor,
						       mu_arena_dup(&check.arena, bytes.data, bytes.len + 1),
						       bytes.len, &check.arena);
	close(check.output);
	if (result && result->node)
		set_result(result);
	else
		set_failure("muster doctor did not finish");
	return true;
}

bool host_check_is_running(void)
{
	return check.pid != 0 && exe_boot_usec() <= check.deadline_usec;
}

Mu__NodeCheck *host_check_result(void)
{
	check.is_sent = check.result != NULL;
	return check.result;
}
