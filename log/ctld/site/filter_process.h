/* log/ctld/site/filter_process.h: one muster-filter process and the connection to it. Core thread only; nothing
 * blocks. */
#ifndef LOG_CTLD_SITE_FILTER_PROCESS_H
#define LOG_CTLD_SITE_FILTER_PROCESS_H

#include "log/ctld/runtime/ctld.h"

/* Zero-initialise, then set the callbacks. It must stay in place until filter_process_is_free. */
struct filter_process {
	/* One encoded FilterOutput, borrowed for the call. */
	void (*received)(struct filter_process *p, struct mu_view message);
	/* The process has ended by itself or broken the protocol, and is stopped now. */
	void (*lost)(struct filter_process *p);

	const char *program; /* static */
	bool running;
	pid_t pid; /* 0 once it is reaped */
	bool pipe_open;
	uv_pipe_t pipe;
	struct mu_buf input;
};

int filter_process_start(struct ctl *c, struct filter_process *p, struct mu_err *err);
/* Queues MESSAGE. If it cannot be delivered, the process is lost later. */
void filter_process_send(struct filter_process *p, struct mu_view message);
/* Kills the process and the programs that it has started. No callback follows. */
void filter_process_stop(struct filter_process *p);
/* Reaps a stopped process. True if P can be started again. */
bool filter_process_is_free(struct filter_process *p);

#endif
