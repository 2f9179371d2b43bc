/* log/ctld/runtime/rights.c: see rights.h. */
#include "log/ctld/runtime/rights.h"

#include <string.h>

#include "log/auth/auth_join.h"
#include "proto/base/credential.h"
#include "proto/schema/pieces.h"

static int denied(struct mu_err *err, const char *why)
{
	return mu_fail(err, MU_EPERM, "%s: %s", mu_strerror(MU_EPERM), why);
}

/* A node has no uid, which reads as 0: it must never get to where an owner is compared. */
static bool is_for_nodes(const Mu__Request *r)
{
	switch (r->ask_case) {
	case MU__REQUEST__ASK_REGISTER:
	case MU__REQUEST__ASK_POLL:
	case MU__REQUEST__ASK_REPORT:
	case MU__REQUEST__ASK_BLOB:
	case MU__REQUEST__ASK_PING:
	case MU__REQUEST__ASK_ENROLL:
		return true;
	case MU__REQUEST__ASK_QUERY:
		return r->query->what == MU__WHAT__WHAT_CONFIG;
	default:
		return false;
	}
}

/* Whether the bytes are what their hash says is checked where they are proposed. */
static bool carries(const Mu__SubmitAsk *ask, const ProtobufCBinaryData *hash)
{
	for (size_t i = 0; i < ask->n_blob && hash->len; i++)
		if (ask->blob[i]->hash.len == hash->len &&
		    !memcmp(ask->blob[i]->hash.data, hash->data, hash->len))
			return true;
	return !hash->len;
}

/* Everybody sees the hashes in the rows of jobs, and an owner reads what his job names: so a job names only
 * what came with it. */
static int check_blobs(const Mu__Author *author, const Mu__SubmitAsk *ask, struct mu_err *err)
{
	for (size_t i = 0; i < ask->n_blob; i++) {
		const ProtobufCBinaryData *d = &ask->blob[i]->data;

		if (d->len >= MU_PIECES_HEAD_BYTES && !memcmp(d->data, MU_PIECES_HEAD, MU_PIECES_HEAD_BYTES))
			return denied(err, "only a controller can create chunk lists");
	}
	for (size_t i = 0; i < ask->n_component; i++)
		if (ask->component[i]->script_hash.len || ask->component[i]->env_hash.len)
			return denied(
			    err, "only the first component of a job can have a script and an environment");
	if (author->operator_ || !ask->spec || ask->test_only)
		return 0;
	if (!carries(ask, &ask->spec->script_hash) || !carries(ask, &ask->spec->env_hash))
		return denied(err, "a submission must include its script and environment");
	return 0;
}

int ctl_rights(const Mu__Author *author, const Mu__Request *r, struct mu_err *err)
{
	bool joining = mu_credential_named(author->verifier) == MU_CREDENTIAL_JOIN_TOKEN;

	if (joining != (r->ask_case == MU__REQUEST__ASK_JOIN))
		return denied(err, joining ? "a join token authorizes nothing but a join" : "joining needs a join token");
	if (author->node)
		return is_for_nodes(r) ? 0 : denied(err, "a node key cannot authorize user requests");
	switch (r->ask_case) {
	case MU__REQUEST__ASK_SUBMIT:
		return check_blobs(author, r->submit, err);
	case MU__REQUEST__ASK_LOG:
		if (author->operator_ || r->log->wait_only)
			return 0;
		return denied(err, "the raw log contains scripts and keys, so only root and SlurmUser can read it; use muster events");
	case MU__REQUEST__ASK_REPORT:
		return denied(err, "only nodes can send status reports");
	case MU__REQUEST__ASK_EVENT: /* Who enrolls a key is that node, and gets the keys of its jobs. */
		if (r->event->event && r->event->event->kind_case == MU__EVENT__KIND_ASKED)
			return denied(err, "only a controller can create audit records");
		if (!r->event->event || r->event->event->kind_case != MU__EVENT__KIND_NODE_ENROLLED)
			return 0;
		break;
	case MU__REQUEST__ASK_RECONFIGURE: /* The sender's file names programs that nodes run as root. */
	case MU__REQUEST__ASK_READ_CONFIG:
	case MU__REQUEST__ASK_ENROLL:
		break;
	default:
		return 0;
	}
	return author->operator_ ? 0 : mu_fail(err, MU_EPERM, "%s", mu_strerror(MU_EPERM));
}
