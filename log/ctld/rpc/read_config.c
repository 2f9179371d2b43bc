/* log/ctld/rpc/read_config.c: see read_config.h. */
#include "log/ctld/rpc/read_config.h"

#include "log/client/conf_files.h"
#include "log/ctld/runtime/req.h"
#include "log/os/offload.h"
#include "proto/schema/pb.h"

enum { READ_MSEC = 3000 };

static int read_files(const char *path, const void *data, struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__ReconfigureAsk files = MU__RECONFIGURE_ASK__INIT;

	int rc = conf_files_read(path, NULL, NULL, &arena, &files, err);

	if (!rc)
		mu_pb_pack(&files.base, out);
	return rc;
}

/* The calling threads also serve job scripts to the agents. */
int ctl_read_config_files(const struct ctl *c, struct mu_buf *out, struct mu_err *err)
{
	int rc = offload_call(
	    &(struct offload){.work = read_files, .name = c->opt.conf_path, .wait_msec = READ_MSEC}, out,
	    err);

	return rc == MU_EBUSY ? err->code = MU_EIO : rc;
}

void ctl_read_config(struct ctl *c, void *request)
{
	struct ctl_req *req = request;
	MU_CLEANUP(mu_buf_free) struct mu_buf files = {0};
	Mu__Reply reply = MU__REPLY__INIT;
	struct mu_err err = {0};
	int rc = ctl_read_config_files(c, &files, &err);

	if (!rc && !(reply.read_config = (Mu__ReconfigureAsk *)mu_pb_unpack(
			 &mu__reconfigure_ask__descriptor, files.data, files.len, &req->arena)))
		rc = mu_fail(&err, MU_ELIMIT, "The configuration in %s is too large", c->opt.conf_path);
	if (rc) {
		ctl_req_fail(c, req, rc, err.text);
		return;
	}
	reply.answer_case = MU__REPLY__ANSWER_READ_CONFIG;
	ctl_req_answer(c, req, &reply);
}
