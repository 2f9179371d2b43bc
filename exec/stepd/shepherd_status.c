/* exec/stepd/shepherd_status.c: see shepherd_status.h. */
#include "exec/stepd/shepherd_status.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "exec/stepd/shepherd_common.h"
#include "exec/stepd/shepherd_control.h"

enum { RETRY_MSEC = 500 };

static struct mu_buf unsaved;

static void try_to_save(const struct shep_step *s, bool sync)
{
	char name[32];

	(void)snprintf(name, sizeof name, "step_%s.end", s->word);
	if (exe_spool_write(s->dir, name, unsaved.data, unsaved.len, 0600, sync, NULL) == 0)
		mu_buf_free(&unsaved);
}

static void tell_agents(struct shep_step *s)
{
	for (struct shep_peer *p = s->control; p < s->control + SHEP_CONTROLS; p++) {
		if (p->fd < 0)
			continue;
		stream_put(&p->out, unsaved.len ? EXE_SHEPHERD_UNSAVED_END : EXE_SHEPHERD_ENDED, 0,
			   unsaved.data, unsaved.len);
		shep_peer_flush(p);
	}
}

void shep_status_publish(struct shep_step *s, const Mu__StepEnd *end)
{
	bool has_agent = false;

	for (size_t i = 0; i < SHEP_CONTROLS; i++)
		has_agent = has_agent || s->control[i].fd >= 0;
	mu_pb_pack(&end->base, &unsaved);
	/* An agent reports the end at once, and syncs its own record if the report must wait. */
	try_to_save(s, !has_agent);
	tell_agents(s);
}

void shep_status_keep(struct shep_step *s)
{
	struct stat order;

	if (unsaved.len && s->say_fd >= 0) { /* An open file would keep its space after its removal. */
		close(s->say_fd);
		s->say_fd = -1;
	}
	while (unsaved.len && fstat(s->lock, &order) == 0 && order.st_nlink > 0) {
		if (poll(&(struct pollfd){s->listener, POLLIN, 0}, 1, RETRY_MSEC) > 0)
			shep_control_accept(s);
		try_to_save(s, true);
		tell_agents(s);
	}
	mu_buf_free(&unsaved);
}
