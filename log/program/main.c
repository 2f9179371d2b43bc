/* log/program/main.c: muster-program, which runs one site program, enforces its time limit and stores its result. It needs
 * nothing more from the daemon that has started it. See record.h. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/program/child.h"
#include "log/program/process_tree.h"
#include "log/program/program.h"

enum {
	TICK_NSEC = 100000000,
	PAUSE_MIN_USEC = 2000000, /* a tick that takes this long means that the host stood still */
	SYNC_AFTER_USEC = 1000000,
	DYING_USEC = 3000000, /* a process gets this long to exit after SIGKILL */
	KEPT_OUTPUT_BYTES = 4096
};

static const Mu__ProgramOrder *order;
static struct child_shared *shared;
static struct program_status *status;
static int output_fd = -1;

static bool store_status(void)
{
	static struct program_status stored;
	struct program_status now = *status;

	if (memcmp(&now, &stored, sizeof now) == 0)
		return true;
	if (pwrite(PROGRAM_FD_RECORD, &now, sizeof now, offsetof(struct program_record, status)) !=
	    sizeof now)
		return false;
	stored = now;
	return true;
}

/* So that a power cut does not make the program run again. Short programs are spared the cost. */
static void sync_once(void)
{
	static bool synced;

	if (!synced)
		(void)fsync(PROGRAM_FD_RECORD);
	synced = true;
}

static void wait_for_tick(void)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	sigaddset(&set, SIGTERM);
	if (sigtimedwait(&set, NULL, &(struct timespec){.tv_nsec = TICK_NSEC}) == SIGTERM)
		status->got_sigterm = true;
}

/* Reaps orphans too. True if the program itself has exited. */
static bool reap_program(void)
{
	int wait_status;

	for (pid_t pid; (pid = waitpid(-1, &wait_status, WNOHANG)) > 0;)
		if (pid == status->pid) {
			status->wait_status = wait_status;
			return true;
		}
	return false;
}

static bool has_children(void)
{
	pid_t pid;

	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
		;
	return pid == 0;
}

/* This process is a subreaper, so a descendant cannot get away by setsid or by losing its parent. */
static void time_out(void)
{
	int64_t deadline_usec = clock_mono_usec() + DYING_USEC;

	status->timed_out_in = status->stage;
	status->wait_status = W_EXITCODE(0, SIGKILL);
	kill(-status->pid, SIGKILL);
	do {
		process_tree_kill_below(getpid());
		wait_for_tick();
		status->has_survivors = has_children();
	} while (status->has_survivors && clock_mono_usec() < deadline_usec);
}

static bool hook_is_interrupted(void)
{
	struct program_header header;

	return status->stage == PROGRAM_STAGE_HOOK &&
	       pread(PROGRAM_FD_RECORD, &header, sizeof header, 0) == sizeof header && header.interrupt_hook;
}

/* The output is a file and not a pipe, so that background processes can outlive this one. Only its start takes memory. */
static void discard_excess_output(void)
{
	struct stat st;

	if (output_fd >= 0 && fstat(output_fd, &st) == 0 && st.st_size > KEPT_OUTPUT_BYTES)
		(void)fallocate(output_fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, KEPT_OUTPUT_BYTES,
				st.st_size);
}

static void supervise(int64_t limit_usec)
{
	int64_t last_usec = status->start_boot_usec;

	while (!reap_program()) {
		int64_t now_usec = clock_boot_usec();

		if (now_usec - last_usec >= PAUSE_MIN_USEC)
			status->start_boot_usec += now_usec - last_usec;
		last_usec = now_usec;
		int64_t elapsed_usec = now_usec - status->start_boot_usec;

		if ((limit_usec && elapsed_usec >= limit_usec) || hook_is_interrupted()) {
			time_out();
			return;
		}
		(void)store_status();
		if (elapsed_usec >= SYNC_AFTER_USEC)
			sync_once();
		discard_excess_output();
		wait_for_tick();
	}
	if (!order->keep_group)
		kill(-status->pid, SIGKILL);
}

static void run_file(size_t index)
{
	int64_t limit_sec = order->limit_sec;
	pid_t pid = fork();

	if (pid == 0)
		child_run(order, index, output_fd, shared);
	if (pid < 0) {
		status->fault = PROGRAM_FAULT_SYSTEM;
		status->wait_status = W_EXITCODE(1, 0);
		(void)snprintf(status->fault_text, sizeof status->fault_text, "%s", strerror(errno));
		return;
	}
	status->pid = pid;
	status->start_boot_usec = status->fork_boot_usec = clock_boot_usec();
	if (limit_sec && index == 0 && order->hook)
		limit_sec += order->hook->extra_sec;
	supervise(limit_sec * 1000000);
}

static void run_files(void)
{
	size_t index = 0;

	if (order->keep_output)
		output_fd = memfd_create("output", MFD_CLOEXEC);
	if (output_fd >= 0)
		(void)fcntl(output_fd, F_SETFL, O_APPEND);
	do
		run_file(index++);
	while (status->wait_status == 0 && index < shared->count);
	ssize_t len = output_fd < 0 ? 0 : pread(output_fd, status->output, sizeof status->output - 1, 0);

	if (len > 0)
		status->output_bytes = (uint32_t)len;
}

/* False if the host is shutting down by then. */
static bool take_turn(void)
{
	sigset_t pending;

	if (order->takes_turn)
		(void)TEMP_FAILURE_RETRY(flock(PROGRAM_FD_TURN, LOCK_EX));
	return sigpending(&pending) == 0 && !sigismember(&pending, SIGTERM);
}

/* Once this has succeeded, no daemon starts the program again. */
static bool claim(void)
{
	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (shared == MAP_FAILED)
		return false;
	status = &shared->status;
	if (pread(PROGRAM_FD_RECORD, status, sizeof *status, offsetof(struct program_record, status)) !=
		sizeof *status ||
	    status->stage != PROGRAM_STAGE_NEW)
		return false;
	status->stage = PROGRAM_STAGE_OPENING;
	status->start_boot_usec = clock_boot_usec();
	status->limit_sec = order->limit_sec;
	return store_status();
}

int main(void)
{
	sigset_t all;

	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	order = program_read_order(PROGRAM_FD_RECORD);
	if (!order) {
		dprintf(STDERR_FILENO, PROGRAM_SUPERVISOR " is started by muster-agent and musterd\n");
		return 1;
	}
	close(PROGRAM_FD_SELF);
	prctl(PR_SET_NAME, PROGRAM_SUPERVISOR);
	prctl(PR_SET_CHILD_SUBREAPER, 1);
	if (!take_turn() || !claim())
		return 1;
	run_files();
	status->stage = PROGRAM_STAGE_ENDED;
	(void)store_status();
	close(PROGRAM_FD_RECORD);
	close(PROGRAM_FD_TURN);
	while (status->has_survivors && wait(NULL) > 0)
		;
	_exit(0);
}
