/* log/ctld/rpc/follow_log.c: follows the log of one cluster: asks, folds, writes. See follow.h. */
#include "log/ctld/rpc/follow.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "log/auth/auth_discover.h"
#include "log/client/client.h"
#include "log/client/discover.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/view/keep.h"
#include "log/net/req_client.h"
#include "log/os/files.h"
#include "log/previous/ctld/window.h"
#include "log/raft/generation.h"
#include "log/shared/entry_fold.h"
#include "log/shared/setup.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/schema/request.h"
#include "proto/schema/version.h"
#include "query/store/keep.h"

enum { PAGE_BYTES = 2 << 20, BATCH = 128, ASK_MSEC = 10000, LOCAL_MSEC = 2000, IDLE_MSEC = 300, AWAY_MSEC = 1000 };

/* ---- asking ---- */

static void connect_to(struct followed *f)
{
	const char *run = mu_conf_MusterRunDir(f->conf), *ipc[LOG_MEMBERS_MAX], *tcp[LOG_MEMBERS_MAX];
	size_t ipcs = 0, tcps = 0;

	for (size_t i = 0; i < f->conf->n_controller && i < LOG_MEMBERS_MAX; i++) {
		const Mu__ControllerConf *k = f->conf->controller[i];
		ipc[ipcs++] = mu_arena_printf(&f->arena, "ipc://%s/musterd.%s.sock", run, k->name);
		tcp[tcps++] = mu_arena_printf(&f->arena, "tcp://%s:%u", k->addr && *k->addr ? k->addr : k->name, k->port);
	}
	f->local = ipcs && access(run, X_OK) == 0 ? req_client_new(ipc, ipcs) : NULL;
	f->remote = tcps ? req_client_new(tcp, tcps) : NULL;
	f->discovery = f->keys.has_public ? NULL : wire_client_new(tcp, tcps);
}

static int send_request(void *client, const struct dialog *dialog, unsigned timeout_msec, struct mu_err *err)
{
	return req_client_request(client, dialog, timeout_msec, err);
}

static int ask_by(struct followed *f, bool local, struct mu_view body, struct mu_arena *arena, Mu__Reply **ret, struct mu_err *err)
{
	struct client_route route = {.keys = local ? NULL : &f->keys, .send = send_request, .arg = local ? f->local : f->remote,
				     .timeout_msec = local ? LOCAL_MSEC : ASK_MSEC};
	int code = local || f->keys.has_public ? 0
					       : client_discover(f->discovery, mu_conf_SlurmUser(f->conf),
							       ASK_MSEC, f->keys.cluster_public, err);

	if (!code && !local) {
		f->keys.has_public = true;
		f->discovery = wire_client_free(f->discovery);
	}
	if (!code)
		code = client_exchange(&route, body, arena, ret, err);
	if (!code)
		code = mu_reply_error(*ret, err);
	if (code)
		return code;
	if ((*ret)->origin && log_generation_supersedes(f->generation, (*ret)->origin->generation))
		return mu_fail(err, MU_ENOTREADY, "a controller's data predates the last restore or recovery");
	return 0;
}

/* The entries from FROM on, as many as fit a page. Sockets of this host first. */
static int ask(struct followed *f, uint64_t from, struct mu_arena *arena, Mu__Reply **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__LogAsk log = MU__LOG_ASK__INIT;
	Mu__Reply *reply = NULL;
	uint8_t nonce[16];
	int code = MU_ECONNECT;

	if (getrandom(nonce, sizeof nonce, 0) != sizeof nonce)
		return mu_fail(err, MU_EIO, "Cannot generate a request ID: %m");
	id.has_birth_usec = id.has_nonce = 1;
	id.birth_usec = ctl_wall_usec(f->ctl);
	id.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	request.id = &id;
	request.client = "muster-follower " MU_VERSION;
	request.ask_case = MU__REQUEST__ASK_LOG;
	request.log = &log;
	log.has_from = log.has_max_bytes = 1;
	log.from = from;
	log.has_supported_level = true;
	log.supported_level = MU_LEVEL;
	log.max_bytes = PAGE_BYTES;
	mu_request_pack(&request, &body);
	if (f->local)
		code = ask_by(f, true, (struct mu_view){body.data, body.len}, arena, &reply, err);
	if (code && f->remote)
		code = ask_by(f, false, (struct mu_view){body.data, body.len}, arena, &reply, err);
	if (code && f->local)
		req_client_rotate(f->local);
	if (code && f->remote)
		req_client_rotate(f->remote);
	if (code)
		return code;
	if (reply->answer_case != MU__REPLY__ANSWER_LOG)
		return mu_fail(err, MU_EPROTO, "A controller of %s sent an unexpected reply", f->name);
	*ret = reply;
	return 0;
}

/* ---- generations ---- */

static int open_view(struct followed *f, struct mu_err *err)
{
	if (mkdir(f->path, 0700) && access(f->path, W_OK))
		return mu_fail(err, MU_EIO, "Cannot create directory %s: %m.", f->path);
	if (view_open(f->path, false, &f->view, err) || view_load_state(f->view, &f->st, err))
		return mu_wrap(err, "Opening the query database of cluster %s", f->name);
	view_tip(f->view, &f->chain, NULL, NULL);
	return 0;
}

static bool continues_copy(const struct followed *f, const Mu__LogReply *page)
{
	return !view_pos(f->view) ||
	       (page->chain_before.len == MU_HASH_BYTES && memcmp(page->chain_before.data, f->chain.b, MU_HASH_BYTES) == 0);
}

/* The former copy is kept: it may be the only record of what the restore has discarded. */
static int start_over(struct followed *f, struct mu_arena *arena, struct mu_err *err)
{
	const char *kept = mu_arena_printf(arena, "%s.%" PRIu64 "@%" PRIu64, f->path, f->generation, view_pos(f->view));
	Mu__Reply *first = NULL;
	int code = ask(f, 1, arena, &first, err);

	if (code)
		return code;
	if (first->log->cut)
		return mu_fail(err, MU_ENOENT,
			       "it was restored, and the start of its log is purged; stop this history server, and "
			       "replace %s with the view directory of a new backup", f->path);
	rollup_builder_stop(f->rollups);
	pthread_rwlock_wrlock(&f->view_lock);
	f->st = sch_state_free(f->st);
	f->view = view_close(f->view);
	if (rename(f->path, kept))
		code = mu_fail(err, MU_EIO, "it was restored, but %s cannot be renamed to %s: %m", f->path, kept);
	if (open_view(f, err))
		diag_fatal("%s", err->text);
	pthread_rwlock_unlock(&f->view_lock);
	f->rollups = ctl_rollups_start(f->view);
	if (!code)
		diag_info("Cluster %s was restored; copying its log again. The former copy is in %s.", f->name, kept);
	return code;
}

static int enter_generation(struct followed *f, const Mu__Reply *reply, struct mu_arena *arena, struct mu_err *err)
{
	const char *path = mu_arena_printf(arena, "%s.generation", f->path);
	const char *text = mu_arena_printf(arena, "%" PRIu64 "\n", reply->origin->generation);
	int code = continues_copy(f, reply->log) ? 0 : start_over(f, arena, err);

	if (code)
		return code;
	code = files_replace(path, 0600, (struct mu_view){(const uint8_t *)text, strlen(text)});
	if (code)
		return mu_fail(err, MU_EIO, "Cannot write %s: %s", path, strerror(-code));
	f->generation = reply->origin->generation;
	return 0;
}

/* ---- taking ---- */

static int take_page(struct followed *f, const Mu__LogReply *page, struct mu_arena *arena, struct mu_err *err)
{
	uint64_t pos = view_pos(f->view);
	int code = 0;

	if (page->n_entry && page->first != pos + 1)
		return mu_fail(err, MU_ECORRUPT,
			       "the archive of cluster %s begins after position %llu; copy a controller's "
			       "view directory to this history server",
			       f->name, (unsigned long long)pos + 1);
	if (!continues_copy(f, page)) /* A restore may still follow. */
		return mu_fail(err, MU_ENOTREADY,
			       "the log of cluster %s does not match the copy replicated up to position %llu",
			       f->name, (unsigned long long)pos);
	for (size_t i = 0; i < page->n_entry && !code;) {
		struct view_entry batch[BATCH];
		size_t n = 0;
		for (; i < page->n_entry && n < BATCH && !code; i++, n++)
			code = ctl_entry_fold(f->st, &f->chain, ++pos, (struct mu_view){page->entry[i].data, page->entry[i].len}, arena, &batch[n], err);
		if (!code)
			code = view_apply(f->view, batch, n, err);
	}
	return code;
}

/* The number of entries taken, or an error. */
static int follow_once(struct followed *f, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Reply *reply = NULL;
	int code = ask(f, view_pos(f->view) + 1, &arena, &reply, err);

	if (code)
		return code;
	if (reply->origin && reply->origin->generation != f->generation)
		return enter_generation(f, reply, &arena, err);
	if (continues_copy(f, reply->log))
		atomic_store(&f->heard_msec, ctl_mono_msec());
	code = take_page(f, reply->log, &arena, err);
	previous_window_follow(f->index, f->st);
	/* What was folded and could not be written cannot be folded again. */
	if (code && code != MU_ENOTREADY)
		atomic_store(&f->lost, true);
	if (!code && reply->log->n_entry)
		code = view_purge_environments(f->view, f->conf, err);
	return code ? code : (int)reply->log->n_entry;
}

/* ---- the thread ---- */

struct work {
	struct followed *f;
	const _Atomic bool *stop;
};

static void note_trouble(struct followed *f, const char *text)
{
	bool news;

	pthread_mutex_lock(&f->lock);
	news = strncmp(f->trouble, text, sizeof f->trouble - 1) != 0;
	(void)snprintf(f->trouble, sizeof f->trouble, "%s", text);
	pthread_mutex_unlock(&f->lock);
	if (news && *text)
		diag_error("Cluster %s: %s", f->name, text);
	else if (news)
		diag_info("Following cluster %s from position %llu.", f->name,
			  (unsigned long long)view_pos(f->view));
}

static void rest(const _Atomic bool *stop, unsigned msec)
{
	for (unsigned waited = 0; waited < msec && !atomic_load(stop); waited += 50)
		(void)nanosleep(&(struct timespec){.tv_nsec = 50 * 1000000L}, NULL);
}

static void *follow(void *arg)
{
	struct work *w = arg;
	struct followed *f = w->f;

	while (!atomic_load(w->stop) && !atomic_load(&f->lost)) {
		struct mu_err err = {0};
		int n = follow_once(f, &err);
		note_trouble(f, n < 0 ? err.text : "");
		if (n <= 0)
			rest(w->stop, n < 0 ? AWAY_MSEC : IDLE_MSEC);
	}
	free(w);
	return NULL;
}

int followed_open(struct followed *f, const char *dir, struct mu_err *err)
{
	const char *text = NULL;
	int code = ctl_load_conf(f->conf_path, &f->arena, &f->conf, err);

	if (code)
		return code;
	pthread_mutex_init(&f->lock, NULL);
	f->name = f->conf->cluster_name;
	code = auth_discover_local(mu_conf_MusterKeyDir(f->conf), &f->keys, err);
	if (code)
		return code;
	pthread_rwlock_init(&f->view_lock, NULL);
	f->path = mu_arena_printf(&f->arena, "%s/%s", dir, f->name);
	code = open_view(f, err);
	if (code)
		return code;
	f->generation = 1;
	if (view_pos(f->view) && !ctl_read_file(mu_arena_printf(&f->arena, "%s.generation", f->path), &f->arena, &text, NULL))
		f->generation = strtoull(text, NULL, 10);
	connect_to(f);
	return 0;
}

int followed_start(struct followed *f, const _Atomic bool *stop, struct mu_err *err)
{
	struct work *w = calloc(1, sizeof *w);

	if (!w)
		return mu_fail(err, MU_ENOMEM, "Out of memory following %s.", f->name);
	*w = (struct work){f, stop};
	f->rollups = ctl_rollups_start(f->view);
	if (pthread_create(&f->thread, NULL, follow, w)) {
		free(w);
		return mu_fail(err, MU_EINTERNAL, "A thread to follow %s could not be started.", f->name);
	}
	f->started = true;
	return 0;
}

void followed_close(struct followed *f)
{
	if (f->started)
		pthread_join(f->thread, NULL);
	rollup_builder_stop(f->rollups);
	f->local = f->local ? req_client_free(f->local) : NULL;
	f->remote = f->remote ? req_client_free(f->remote) : NULL;
	f->discovery = wire_client_free(f->discovery);
	f->st = sch_state_free(f->st);
	f->view = view_close(f->view);
	mu_arena_free(&f->arena);
}
