/* log/ctld/rpc/asked.c: administrative acts that are no events of their own are history too: changes of membership,
 * words to one controller, and what was denied before it became an event. Each is told to the leader as a
 * request that nobody waits for, so the act itself needs no leader, and without one it is only in the
 * diagnostics. */
#include <string.h>
#include <sys/random.h>

#include "log/ctld/rpc/asked.h"
#include "log/ctld/rpc/request.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/denied.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/os/diag.h"
#include "proto/schema/event_type.h"
#include "proto/schema/pb.h"

static const char *word(const char *text)
{
	return text ? text : "";
}

/* The act that R asks for; NULL: it is none of these. */
static char *act_of(const Mu__Request *r, struct mu_arena *arena)
{
	const Mu__Event *e = r->ask_case == MU__REQUEST__ASK_EVENT ? r->event->event : NULL;

	if (r->ask_case == MU__REQUEST__ASK_RECONFIGURE && r->reconfigure->adopt)
		return mu_arena_strdup(arena, "adopt");
	if (r->ask_case == MU__REQUEST__ASK_RECONFIGURE)
		return mu_arena_printf(arena, "reconfigure %.200s", word(r->reconfigure->source));
	if (r->ask_case == MU__REQUEST__ASK_MEMBER)
		return mu_arena_printf(arena, "controller %.20s %.200s", word(r->member->verb),
				       word(r->member->name));
	if (r->ask_case == MU__REQUEST__ASK_JOIN)
		return mu_arena_printf(arena, "controller join %.200s", r->join->self ? word(r->join->self->name) : "");
	if (r->ask_case == MU__REQUEST__ASK_RESTORE)
		return mu_arena_printf(arena, "restore job %u", r->restore->job);
	if (r->ask_case == MU__REQUEST__ASK_CONTROL)
		return mu_arena_printf(arena, "%.20s %.200s", word(r->control->verb), word(r->control->arg));
	if (e && e->kind_case == MU__EVENT__KIND_NODE_ENROLLED)
		return mu_arena_printf(arena, "key of node %.200s", word(e->node_enrolled->node));
	if (e && e->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED)
		return mu_arena_strdup(arena, "change accounting records");
	if (e && e->kind_case == MU__EVENT__KIND_TRIGGER_SET && e->trigger_set->trigger)
		return mu_arena_printf(arena, "set trigger %.200s", word(e->trigger_set->trigger->program));
	if (e && e->kind_case == MU__EVENT__KIND_JOB_SUSPEND)
		return mu_arena_printf(arena, "%s %u", e->job_suspend->resume ? "resume" : "suspend",
				       e->job_suspend->n_job	? e->job_suspend->job[0]
				       : e->job_suspend->n_some ? e->job_suspend->some[0]->job
								: 0);
	return NULL;
}

static struct mu_view packed(const ProtobufCMessage *m, struct mu_arena *arena)
{
	uint8_t *bytes = mu_arena_alloc(arena, protobuf_c_message_get_packed_size(m) + 1);

	return (struct mu_view){bytes, protobuf_c_message_pack(m, bytes)};
}

static void tell(struct ctl *c, void *arg)
{
	struct ctl_req *req = arg;
	Mu__Event *event = req->request->event->event;
	bool is_denial = event->kind_case == MU__EVENT__KIND_ASKED && event->asked->denied;

	if (!sch_founded(c->st) ||
	    (is_denial && (c->disk_low || !ctl_denied_keep(event, MU_EPERM, ctl_mono_msec()))))
		ctl_req_free(c, req);
	else
		ctl_req_dispatch(c, req);
}

/* A command repeats its request many times a second while the controller is not ready for it. */
static bool is_repetition(const Mu__Request *r)
{
	static _Thread_local struct mu_hash recent[16];
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_hash hash;

	if (r->ask_case != MU__REQUEST__ASK_MEMBER || !r->id)
		return false;
	struct mu_view bytes = packed(&r->base, &arena);
	mu_hash_bytes(bytes.data, bytes.len, &hash);
	struct mu_hash *slot = &recent[hash.b[0] % 16];
	bool seen = memcmp(slot, &hash, sizeof hash) == 0;
	*slot = hash;
	return seen;
}

void ctl_tell_leader(struct ctl *c, Mu__Event *event)
{
	Mu__EventAsk ask = MU__EVENT_ASK__INIT;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__Request request = MU__REQUEST__INIT;
	uint8_t nonce[16];

	if (getrandom(nonce, sizeof nonce, 0) != sizeof nonce)
		diag_fatal("Cannot get random bytes from the kernel.");
	ask.event = event;
	id.has_birth_usec = id.has_nonce = 1;
	id.birth_usec = ctl_now_usec(c);
	id.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	request.id = &id;
	request.ask_case = MU__REQUEST__ASK_EVENT;
	request.event = &ask;

	struct ctl_req *req = ctl_req_new();
	atomic_fetch_add(&c->requests, 1);
	req->deadline_msec = ctl_mono_msec() + CTL_REQUEST_SEC * 1000;
	req->raw = packed(&request.base, &req->arena);
	req->request =
	    (Mu__Request *)mu_pb_unpack(&mu__request__descriptor, req->raw.data, req->raw.len, &req->arena);
	if (!req->request) {
		ctl_req_free(c, req);
		return;
	}
	req->author = req->request->event->event->author;
	ctl_post(c, tell, req);
}

void ctl_asked(struct ctl *c, struct ctl_req *of, bool denied)
{
	Mu__Asked asked = MU__ASKED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	asked.what = act_of(of->request, &of->arena);
	if (!asked.what || c->follow || of->author->node || (!denied && is_repetition(of->request)))
		return;
	for (char *p = asked.what; *p; p++)
		*p = *p < ' ' || *p > '~' ? '?' : *p;
	diag(denied ? DIAG_VERBOSE : DIAG_INFO, "%s %s: %s", word(of->author->user),
	     denied ? "was denied" : "requested", asked.what);
	asked.has_denied = asked.denied = denied;
	event.author = of->author;
	event.kind_case = MU__EVENT__KIND_ASKED;
	event.asked = &asked;
	ctl_tell_leader(c, &event);
}
