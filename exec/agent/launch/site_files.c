/* exec/agent/launch/site_files.c: see site_files.h. */
#include "exec/agent/launch/site_files.h"

#include "exec/agent/launch/agent_container.h"
#include "exec/agent/launch/agent_private.h"
#include "exec/agent/launch/agent_spare.h"
#include "exec/common/spool.h"
#include "log/os/offload.h"

enum { WAIT_LIMIT_USEC = 60000000, STALL_USEC = 5000000, RETRY_USEC = 20000 };

int site_files_for_step(const struct agent *a, const char *container, struct mu_err *err)
{
	int code = container && container[0] ? agent_container_read_conf(a, err) : 0;

	return code ? code : offload_probe(a->shepherd, err);
}

int site_files_for_job(struct agent *a, struct agent_attempt *t, enum mu_failure *ret_failure,
		       struct mu_err *err)
{
	int64_t now = exe_boot_usec();
	int code = agent_private_make(a, t, err);

	if (code == 0 && t->order->batch_host && t->order->spec->batch && !agent_spare_waits_for(t))
		code = site_files_for_step(a, t->order->spec->container, err);
	if (code != MU_EBUSY) {
		if (code)
			*ret_failure = MU_FAILURE_CONFINEMENT;
		return code;
	}
	if (!t->site_deadline_boot_usec)
		t->site_deadline_boot_usec = now + WAIT_LIMIT_USEC;
	if (now >= t->site_deadline_boot_usec) {
		*ret_failure = MU_FAILURE_SITE_TIMEOUT;
		return err->code = MU_ETIMEOUT;
	}
	t->facts.work.retry_usec = now + RETRY_USEC;
	return MU_EBUSY;
}

void site_files_report_stall(const struct agent *a, Mu__NodeBeat *beat)
{
	for (const struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (!run_is_starting(t->record) || !t->site_deadline_boot_usec || !t->facts.work.retry_usec ||
		    t->site_deadline_boot_usec - exe_boot_usec() > WAIT_LIMIT_USEC - STALL_USEC)
			continue;
		beat->stall = "a job waits for the file server of BasePath, oci.conf or muster-shepherd";
		beat->has_stall_blocks_jobs = beat->stall_blocks_jobs = true;
	}
}
