/* exec/spank/worker.h: plugins run in a worker process. Its parent, the supervisor, loads none. The worker notes each
 * call in shared memory, so that the supervisor can name the plugin that crashed, exited or took too long. */
#ifndef EXEC_SPANK_WORKER_H
#define EXEC_SPANK_WORKER_H

#include "exec/common/plugin_report.h"
#include "exec/common/shepherd.pb-c.h"
#include "log/spank/plugins.h"

struct worker_call {
	_Atomic int64_t since_usec; /* on the boot clock; 0: it has returned */
	enum plugin_hook hook;
	char file[96];
};

struct worker {
	pid_t pid; /* 0 in the worker itself */
	bool ended;
	uint32_t timeout_sec;
	struct worker_call *call;
	struct exe_plugin_report *report;
};

/* Zeroed memory that later children share. */
void *worker_shared_memory(size_t size);

/* Returns in both processes. The worker is ready for worker_load, in CONTEXT and with the items of ORDER. */
int worker_fork(const Mu__StepOrder *order, spank_context_t context, struct worker *ret, struct mu_err *err);

/* In the supervisor: waits up to a second for news. If the worker has ended without a report, or must be killed
 * because of its time limit or because GIVE_UP is set, completes the report in its place. */
void worker_poll(struct worker *w, bool give_up);

/* The rest is for the worker. */
int worker_load(const Mu__StepOrder *order, struct mu_err *err);
void worker_report(struct worker *w, enum mu_failure failure, const char *text);
/* Dies with the supervisor. Every change of the effective user ID undoes this. */
void worker_follow_supervisor(void);
/* Stores the time of each SIGTERM, on the boot clock, in *USEC. NULL ends that. */
void worker_record_sigterm(int64_t *usec);
/* Ends any process of muster-spank. A worker runs the plugins' destructors, within the time limit of a call. */
_Noreturn void worker_exit(int code);
/* In a task's process: its calls go to CALL from now on. */
void worker_redirect(struct worker_call *call);
/* The defaults of plugins.on_enter and plugins.log. */
void worker_enter(const char *file, enum plugin_hook hook);
void worker_leave(void);
void worker_log(enum plugin_log_level level, const char *text);

bool worker_call_overdue(const struct worker_call *call, uint32_t timeout_sec);
/* Says that CALL ended its process with the wait status STATUS, or was overdue. */
const char *worker_call_describe(const struct worker_call *call, uint32_t timeout_sec, int status);

#endif
