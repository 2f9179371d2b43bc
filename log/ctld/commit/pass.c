/* log/ctld/commit/pass.c: a position at which this program dies, and the operator's word that lets a cluster pass over
 * it.
 *
 * Owns two files. One beside the socket is a page of memory that outlives the process: the position being
 * folded, and how often this controller died there. "passed" in the state directory holds the words, a line
 * each: position, chain, uid, time; and "recorded POSITION" once the log says so too. A position is passed
 * over by giving evolve nothing of it; the archive marks its events (LOG_PART_PASSED), so whoever folds the
 * archive later passes over them as well, here or from a copy.
 *
 * A controller that passed over a position compares the digest there with the others' before it leads: only a
 * majority that did the same goes on. Who stands alone, by passing over or by folding, stops. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/ctld/commit/pass.h"
#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/post.h"
#include "log/os/safe_open.h"
#include "log/shared/setup.h"
#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "proto/schema/pb.h"
#include "query/audit/dump.h"

enum { DEATHS = 2, WORDS_MAX = 64, ASK_EVERY_MSEC = 500, RECORD_EVERY_MSEC = 5000, EVENT_SMALL = 1024 };

struct folding {
	uint64_t pos; /* being folded; 0: none */
	struct mu_hash chain;
	uint64_t died_pos; /* where it died last */
	struct mu_hash died_chain;
	uint64_t deaths;   /* there, in a row */
	int64_t disk_usec; /* when its log's directory was made: another disk begins anew */
	int64_t program_usec; /* identifies the musterd that last started */
	uint64_t writing_pos; /* the last of the entries that the projector is writing; 0: none */
	uint64_t isolate_pos; /* it died in a batch that ended here */
	uint64_t deciding_pos; /* over which the scheduler runs; 0: it does not */
};

struct word {
	uint64_t pos;
	struct mu_hash chain;
	uint32_t uid;
	int64_t usec;
	bool recorded;
};

struct ctl_pass {
	struct folding *folding;
	struct word word[WORDS_MAX];
	unsigned words;
	/* The position about which the others are asked; 0: none. */
	uint64_t doubt;
	struct mu_hash digest; /* ours, there */
	uint64_t same[LOG_MEMBERS_MAX], other[LOG_MEMBERS_MAX];
	unsigned same_count, other_count;
	int64_t asked_msec, recorded_msec;
	uint64_t held_term; /* elected, and not ready before the doubt is over */
};

static void path_of(const struct ctl *c, const char *name, char out[4096])
{
	(void)snprintf(out, 4096, "%s/%s", c->state_dir, name);
}

static int open_owned(const struct ctl *c, const char *path, int flags, struct mu_err *err)
{
	int fd = safe_open(path, flags | O_CREAT | O_NOFOLLOW, 0600);

	if (fd < 0)
		return mu_fail(err, MU_EIO, "The file %s cannot be opened: %m.", path);
	if (!geteuid() && c->slurm_uid && fchown(fd, c->slurm_uid, (gid_t)-1)) {
		close(fd);
		return mu_fail(err, MU_EIO, "Cannot change the owner of %s to SlurmUser: %m.", path);
	}
	return fd;
}

/* Counts a death that nobody has counted yet. */
static void count_death(struct folding *f)
{
	if (!f->pos)
		return;
	f->deaths = f->pos == f->died_pos ? f->deaths + 1 : 1;
	f->died_pos = f->pos;
	f->died_chain = f->chain;
	f->pos = 0;
}

/* 0 where the file system does not say. */
static int64_t made_usec(const char *path)
{
	struct statx st = {0};

	if (statx(AT_FDCWD, path, 0, STATX_BTIME, &st) || !(st.stx_mask & STATX_BTIME))
		return 0;
	return st.stx_btime.tv_sec * INT64_C(1000000) + st.stx_btime.tv_nsec / 1000;
}

static int map_folding(struct ctl *c, struct folding **ret, struct mu_err *err)
{
	char path[4096];
	int fd, code;
	void *p;

	/* Beside the socket, where /run is memory: to write to a page of a disk's file may mean to wait for
	 * its journal, and what a reboot takes away is only a count. */
	(void)snprintf(path, sizeof path, "%.*s.folding", (int)(strlen(c->socket_path) - strlen(".sock")),
		       c->socket_path);
	if (access(path, R_OK | W_OK) && errno == EACCES) /* left by a controller with another SlurmUser */
		(void)unlink(path);
	fd = open_owned(c, path, O_RDWR, err);
	if (fd < 0)
		return fd;
	code = posix_fallocate(fd, 0, sizeof **ret);
	p = code ? MAP_FAILED : mmap(NULL, sizeof **ret, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	if (p == MAP_FAILED)
		return mu_fail(err, MU_EIO, "The file %s cannot be used: %s.", path,
			       strerror(code ? code : errno));
	*ret = p;
	if ((*ret)->disk_usec != made_usec(c->raft_dir))
		**ret = (struct folding){.disk_usec = made_usec(c->raft_dir)};
	count_death(*ret);
	return 0;
}

static struct word *word_of(struct ctl_pass *p, uint64_t pos)
{
	for (unsigned i = 0; i < p->words; i++)
		if (p->word[i].pos == pos)
			return &p->word[i];
	return NULL;
}

static int read_line(struct ctl_pass *p, const char *line)
{
	static const char recorded[] = "recorded ";
	struct word w = {0}, *known;
	char chain[2 * MU_HASH_BYTES + 1], *end;

	if (!strncmp(line, recorded, sizeof recorded - 1)) {
		known = word_of(p, strtoull(line + sizeof recorded - 1, NULL, 10));
		if (known)
			known->recorded = true;
		return known ? 0 : MU_ESYNTAX;
	}
	w.pos = strtoull(line, &end, 10);
	if (!w.pos || *end != ' ' || strlen(end + 1) < sizeof chain || p->words == WORDS_MAX)
		return MU_ESYNTAX;
	memcpy(chain, end + 1, sizeof chain - 1);
	chain[sizeof chain - 1] = 0;
	if (mu_hash_parse(chain, &w.chain))
		return MU_ESYNTAX;
	w.uid = (uint32_t)strtoul(end + sizeof chain, &end, 10);
	w.usec = strtoll(end, NULL, 10);
	p->word[p->words++] = w;
	return 0;
}

static int read_words(struct ctl *c, struct ctl_pass *p, struct mu_err *err)
{
	char path[4096], line[256];
	FILE *f;
	int code = 0;

	path_of(c, "passed", path);
	int fd = safe_open(path, O_RDONLY, 0);
	f = fd < 0 ? NULL : fdopen(fd, "r");
	if (!f)
		return errno == ENOENT ? 0 : mu_fail(err, MU_EIO, "The file %s cannot be read: %m.", path);
	while (!code && fgets(line, sizeof line, f))
		code = read_line(p, line);
	fclose(f);
	return code ? mu_fail(err, code, "Invalid line in the skipped-positions file %s: %s", path, line) : 0;
}

static int add_line(struct ctl *c, const char *line, struct mu_err *err)
{
	char path[4096];
	int fd, code = 0;

	path_of(c, "passed", path);
	fd = open_owned(c, path, O_WRONLY | O_APPEND, err);
	if (fd < 0)
		return fd;
	if (write(fd, line, strlen(line)) != (ssize_t)strlen(line) || fsync(fd))
		code = mu_fail(err, MU_EIO, "The file %s cannot be written: %m.", path);
	close(fd);
	return code;
}

int ctl_pass_word(struct ctl *c, uint64_t pos, const char *chain, struct mu_err *err)
{
	struct ctl_pass p = {0};
	struct mu_hash given;
	char line[256], right[2 * MU_HASH_BYTES + 1];
	int code = map_folding(c, &p.folding, err);

	if (!code)
		code = read_words(c, &p, err);
	if (code)
		return code;
	if (word_of(&p, pos))
		return mu_fail(err, MU_EEXIST, "Controller %s already skips position %" PRIu64 ".",
			       c->opt.name, pos);
	if (p.folding->died_pos != pos || p.folding->deaths < DEATHS)
		return mu_fail(err, MU_EINVAL,
			       "Controller %s did not crash twice at position %" PRIu64
			       "; see its log file for the failing position.",
			       c->opt.name, pos);
	if (!chain || mu_hash_parse(chain, &given) || memcmp(&given, &p.folding->died_chain, sizeof given))
		return mu_fail(err, MU_EINVAL,
			       "--chain does not match the chain hash of position %" PRIu64
			       " on controller %s; see its log file for the hash.",
			       pos, c->opt.name);
	mu_hash_print(&p.folding->died_chain, right);
	(void)snprintf(line, sizeof line, "%" PRIu64 " %s %u %" PRId64 "\n", pos, right, getuid(),
		       ctl_wall_usec(c));
	return add_line(c, line, err);
}

/* Asks the others what stands at POS, until most of them have said it. */
static void doubt(struct ctl *c, uint64_t pos, const struct mu_hash *digest)
{
	struct ctl_pass *p = c->pass;

	p->doubt = pos;
	p->digest = *digest;
	p->same_count = p->other_count = 0;
	p->asked_msec = 0;
}

/* The digest that our archive has for POS; false while there is none. */
static bool archived(struct ctl *c, uint64_t pos, struct mu_hash *ret)
{
	struct mu_hash chain;
	int64_t usec;
	bool known = false;

	return !view_mark(c->view, pos, &chain, ret, &known, &usec, NULL) && known;
}

/* Takes over what the last run left unfinished. A musterd that was installed since may start until it has crashed there itself. */
static void note_start(const struct ctl *c, struct folding *f)
{
	struct stat st = {0};
	int64_t previous = f->program_usec;

	if (f->deciding_pos && !c->opt.no_scheduling)
		diag_error("Controller %s last stopped while scheduling, at position %" PRIu64 ". If that repeats, start every "
			   "controller with `musterd --no-scheduling`, hold or cancel the job that causes it, and restart them "
			   "without the option.", c->opt.name, f->deciding_pos);
	if (f->writing_pos)
		f->isolate_pos = f->writing_pos;
	f->deciding_pos = f->writing_pos = 0;
	(void)stat("/proc/self/exe", &st);
	f->program_usec = st.st_ctim.tv_sec * INT64_C(1000000) + st.st_ctim.tv_nsec / 1000;
	if (f->program_usec != previous && f->deaths >= DEATHS)
		f->deaths = DEATHS - 1;
}

void ctl_pass_deciding(struct ctl *c, uint64_t pos)
{
	c->pass->folding->deciding_pos = pos;
}

void ctl_pass_writing(struct ctl *c, uint64_t pos)
{
	c->pass->folding->writing_pos = pos;
}

void ctl_pass_write_failed(struct ctl *c)
{
	struct folding *f = c->pass->folding;

	f->writing_pos = f->isolate_pos = f->pos = 0;
}

bool ctl_pass_isolates(const struct ctl *c, uint64_t pos)
{
	return pos <= c->pass->folding->isolate_pos;
}

void ctl_pass_end_isolation(struct ctl *c)
{
	c->pass->folding->isolate_pos = 0;
}

int ctl_pass_open(struct ctl *c, struct mu_err *err)
{
	struct ctl_pass *p = mu_calloc(1, sizeof *p);
	struct mu_hash digest;
	char chain[2 * MU_HASH_BYTES + 1];
	int code;

	c->pass = p;
	code = map_folding(c, &p->folding, err);
	if (!code)
		code = read_words(c, p, err);
	if (code)
		return code;
	for (unsigned i = 0; i < p->words; i++)
		if (!p->word[i].recorded && p->word[i].pos <= sch_pos(c->st) &&
		    archived(c, p->word[i].pos, &digest))
			doubt(c, p->word[i].pos, &digest);
	struct folding *f = p->folding;
	note_start(c, f);
	if (f->deaths < DEATHS || f->died_pos <= sch_pos(c->st) || word_of(p, f->died_pos))
		return 0;
	mu_hash_print(&f->died_chain, chain);
	return mu_fail(err, MU_ECORRUPT,
		       "Controller %s crashed %" PRIu64 " times while applying position %" PRIu64
		       " and will not start. Install a musterd that can apply this entry, or skip it and "
		       "discard its requests by running `musterd --void %" PRIu64
		       " --chain %s` on a majority of the controllers.",
		       c->opt.name, f->deaths, f->died_pos, f->died_pos, chain);
}

static int say_line(void *arg, const char *text, size_t len)
{
	(void)arg;
	diag_info("This controller previously crashed at %.*s",
		  (int)(len && text[len - 1] == '\n' ? len - 1 : len), text);
	return 0;
}

bool ctl_pass_begin(struct ctl *c, uint64_t pos, const struct log_entry *entry, const struct mu_hash *chain)
{
	struct folding *f = c->pass->folding;
	const struct word *w = c->pass->words ? word_of(c->pass, pos) : NULL;

	if (pos == f->died_pos)
		(void)dump_entry(pos, (struct mu_view){entry->raw, entry->raw_len}, false, say_line, NULL,
				 NULL);
	f->chain = *chain;
	f->pos = pos;
	return w && !memcmp(&w->chain, chain, sizeof *chain);
}

void ctl_pass_end(struct ctl *c, uint64_t pos, bool passed)
{
	struct folding *f = c->pass->folding;
	struct mu_hash digest;

	f->pos = 0;
	if (pos == f->died_pos)
		f->died_pos = f->deaths = 0;
	if (!passed)
		return;
	diag_info(
	    "Skipping position %" PRIu64
	    " as requested with --void; this controller can become leader once a majority has skipped it.",
	    pos);
	sch_digest(c->st, &digest);
	doubt(c, pos, &digest);
}

/* ---- comparing with the others ---- */
struct asked {
	struct ctl *c;
	uint64_t id, pos;
};

static void say_once(uint64_t *ids, unsigned *count, uint64_t id)
{
	for (unsigned i = 0; i < *count; i++)
		if (ids[i] == id)
			return;
	if (*count < LOG_MEMBERS_MAX)
		ids[(*count)++] = id;
}

static void judge(struct ctl *c)
{
	struct ctl_pass *p = c->pass;
	struct log_member m[LOG_MEMBERS_MAX];
	size_t members = log_replica_members(c->replica, m, LOG_MEMBERS_MAX), voters = 0;

	for (size_t i = 0; i < members; i++)
		voters += m[i].voter;
	if (p->other_count * 2 > voters)
		diag_fatal("This controller disagrees with the majority about position %" PRIu64
			   "; remove it and add it again with an empty state directory.",
			   p->doubt);
	if (!voters || (p->same_count + 1) * 2 <= voters)
		return;
	diag_info("A majority of controllers agrees about position %" PRIu64 ".", p->doubt);
	p->doubt = 0;
	if (p->held_term && p->held_term == c->term)
		c->on.elected(c, sch_pos(c->st));
	p->held_term = 0;
}

static void on_answer(void *arg, int code, struct mu_view bytes)
{
	struct asked *a = arg;
	struct ctl_pass *p = a->c->pass;

	if (!code && !a->c->closing && bytes.len == sizeof p->digest && p->doubt == a->pos) {
		if (memcmp(bytes.data, &p->digest, bytes.len))
			say_once(p->other, &p->other_count, a->id);
		else
			say_once(p->same, &p->same_count, a->id);
		judge(a->c);
	}
	free(a);
}

static void ask_others(struct ctl *c)
{
	struct ctl_pass *p = c->pass;
	struct log_member m[LOG_MEMBERS_MAX];
	size_t n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);
	uint8_t bytes[8 + MU_HASH_BYTES];

	mu_put_be64(bytes, p->doubt);
	memcpy(bytes + 8, &p->digest, MU_HASH_BYTES);
	for (size_t i = 0; i < n; i++) {
		if (m[i].id == c->replica_id || !m[i].voter)
			continue;
		struct asked *a = mu_calloc(1, sizeof *a);
		*a = (struct asked){c, m[i].id, p->doubt};
		if (log_replica_call(c->replica, m[i].id, CTL_PEER_PASSED,
				     (struct mu_view){bytes, sizeof bytes}, ASK_EVERY_MSEC * 4, on_answer, a))
			free(a);
	}
	judge(c); /* one controller alone is its majority */
}

void ctl_pass_from_peer(struct ctl *c, struct mu_view bytes, struct log_reply_to *reply)
{
	struct mu_hash digest;
	uint64_t pos = bytes.len == 8 + MU_HASH_BYTES ? mu_get_be64(bytes.data) : 0;
	bool there = pos && pos <= sch_pos(c->st) && archived(c, pos, &digest);

	if (there && memcmp(bytes.data + 8, &digest, MU_HASH_BYTES) && !c->pass->doubt)
		doubt(c, pos, &digest);
	log_replica_answer(c->replica, reply,
			   there ? (struct mu_view){digest.b, MU_HASH_BYTES} : (struct mu_view){NULL, 0});
}

bool ctl_pass_holds(struct ctl *c)
{
	if (!c->pass->doubt)
		return false;
	c->pass->held_term = c->term;
	return true;
}

/* ---- the record ---- */
static void record(struct ctl *c, const struct word *w)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__Voided voided = MU__VOIDED__INIT;
	char reason[128];

	(void)snprintf(reason, sizeof reason, "This program dies there; uid %u of controller %s said so",
		       w->uid, c->opt.name);
	event.kind_case = MU__EVENT__KIND_VOIDED;
	event.voided = &voided;
	voided.has_pos = voided.has_chain = 1;
	voided.pos = w->pos;
	voided.chain = (ProtobufCBinaryData){MU_HASH_BYTES, (uint8_t *)(uintptr_t)w->chain.b};
	voided.reason = reason;
	ctl_propose_own(c, &event);
}

void ctl_pass_housekeeping(struct ctl *c)
{
	struct ctl_pass *p = c->pass;
	int64_t now = ctl_mono_msec();

	if (p->doubt && now - p->asked_msec >= ASK_EVERY_MSEC) {
		p->asked_msec = now;
		ask_others(c);
	}
	if (p->doubt || !p->words || !c->leader_ready || now - p->recorded_msec < RECORD_EVERY_MSEC)
		return;
	p->recorded_msec = now;
	for (unsigned i = 0; i < p->words; i++)
		if (!p->word[i].recorded && p->word[i].pos <= sch_pos(c->st))
			record(c, &p->word[i]);
}

void ctl_pass_event(struct ctl *c, struct mu_view bytes)
{
	struct ctl_pass *p = c->pass;
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	char line[64];
	bool waits = false;

	for (unsigned i = 0; i < p->words; i++)
		waits = waits || !p->word[i].recorded;
	if (!waits || bytes.len > EVENT_SMALL)
		return;
	const Mu__Event *e =
	    (const Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes.data, bytes.len, &arena);
	struct word *w = e && e->kind_case == MU__EVENT__KIND_VOIDED ? word_of(p, e->voided->pos) : NULL;
	if (w && !w->recorded) {
		w->recorded = true;
		(void)snprintf(line, sizeof line, "recorded %" PRIu64 "\n", w->pos);
		if (add_line(c, line, &err))
			diag_error("%s", err.text);
	}
	mu_arena_free(&arena);
}
