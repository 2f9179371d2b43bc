/* log/ctld/view/project.c: the projector thread: what entries did, into the view, in order, many entries a batch.
 * Owns: the queue between core and view. Bounded by bytes: the core refuses new requests while it is over CTL_PROJECT_MAX, so it
 * is at most that plus what was in flight.
 *
 * Batches are 100 ms apart, unless a reader waits. While BURST_BYTES or more arrive in each 100 ms, the projector gathers for up to
 * a second or GATHER_BYTES. A batch has only the last version of each row, so a job that is submitted, started and ended within it
 * has its row written once. Meanwhile a query of present rows adds the waiting ones to a preview (query/store/live_view.h).
 *
 * The Raft log does not hold what was fetched from another controller. So the database is also synced when a snapshot is
 * installed, and before a fetched history counts as complete. */
#include "log/ctld/runtime/ctld.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "log/ctld/commit/pass.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/view/damage.h"
#include "log/ctld/view/project.h"
#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "query/store/live_view.h"

enum {
	PROJECT_BATCH = 512,
	/* Small writes cost several times as much for each entry. So writes are this far apart, unless somebody waits. */
	WRITE_INTERVAL_NSEC = 100 * 1000 * 1000,
	/* So much in one interval is a burst. Then the projector gathers for more intervals, up to the two limits, because
	 * a batch writes only the last version of each row. */
	BURST_BYTES = 128 * 1024,
	GATHER_INTERVALS = 9,
	GATHER_BYTES = 8 * 1024 * 1024
};

struct item {
	struct item *next;
	struct item *next_retired; /* NEXT must not change while a reader may follow it. */
	ctl_fn work; /* something to do between entries instead of an entry, on this thread */
	ctl_fn done; /* then posted to the core; may be NULL */
	void *arg;
	struct view_entry entry;
	size_t bytes;
};

struct ctl_project {
	struct ctl *ctl;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t cond;
	struct item *first, **tail;
	_Atomic size_t bytes;
	_Atomic size_t put_off_bytes; /* so many of BYTES may be there because of a pause */
	uint64_t awaited_pos;	      /* the highest position that a reader has waited for */
	bool urgent;		      /* the queue holds work, an entry that is awaited, or a full batch */
	bool pausing, stop;

	struct item *writing; /* the rest of the present round, which precedes FIRST */
	size_t item_count;    /* in WRITING and FIRST */

	/* One reader at a time borrows the preview and the items, and works on them without LOCK. So the projector never
	 * waits for that work. It leaves the lent items that it has written for the reader to free. */
	pthread_mutex_t borrower_lock; /* Only readers take it, before LOCK. */
	struct live preview;	       /* zero while it is lent */
	size_t lent_count;	       /* So many of the oldest items are lent. */
	struct item *retired;
};

static void push(struct ctl_project *p, struct item *it)
{
	it->next = NULL;
	pthread_mutex_lock(&p->lock);
	bool is_full = atomic_fetch_add(&p->bytes, it->bytes) + it->bytes >= GATHER_BYTES;
	*p->tail = it;
	p->tail = &it->next;
	p->item_count++;
	p->urgent = p->urgent || is_full || it->work || it->entry.pos <= p->awaited_pos;
	bool wake = p->urgent || !p->pausing;
	pthread_mutex_unlock(&p->lock);
	if (wake)
		pthread_cond_signal(&p->cond);
}

bool ctl_project_wait(struct ctl *c, uint64_t pos, unsigned timeout_msec)
{
	struct ctl_project *p = c->project;

	if (p && pos > view_pos(c->view)) {
		pthread_mutex_lock(&p->lock);
		p->awaited_pos = pos > p->awaited_pos ? pos : p->awaited_pos;
		p->urgent = p->urgent || p->first;
		pthread_mutex_unlock(&p->lock);
		pthread_cond_signal(&p->cond);
	}
	return view_wait(c->view, pos, timeout_msec);
}

static void free_retired(struct item *it)
{
	while (it) {
		struct item *gone = it;

		it = gone->next_retired;
		free(gone);
	}
}

/* Called with the lock held. */
static struct live take_preview(struct ctl_project *p)
{
	struct live preview = p->preview;

	p->preview = (struct live){0};
	return preview;
}

struct loan {
	struct live preview;
	const struct item *writing, *first, *last;
};

static struct loan borrow(struct ctl_project *p)
{
	pthread_mutex_lock(&p->borrower_lock);
	pthread_mutex_lock(&p->lock);
	/* NEXT is an item's first member, so TAIL points to the last item. */
	struct loan loan = {take_preview(p), p->writing, p->first, (struct item *)p->tail};
	p->lent_count = p->item_count;
	pthread_mutex_unlock(&p->lock);
	return loan;
}

static void give_back(struct ctl_project *p, struct loan *loan)
{
	pthread_mutex_lock(&p->lock);
	struct item *retired = p->retired;
	bool is_kept = p->item_count > 0; /* Otherwise no round would drop it. */

	p->retired = NULL;
	p->lent_count = 0;
	if (is_kept)
		p->preview = loan->preview;
	pthread_mutex_unlock(&p->lock);
	pthread_mutex_unlock(&p->borrower_lock);
	if (!is_kept)
		live_done(&loan->preview);
	free_retired(retired);
}

/* Adds the items from IT to LAST, or to the end of their list if that is NULL, as far as POS. */
static void preview_items(struct live *preview, const struct item *it, const struct item *last, uint64_t pos)
{
	for (; it && preview->pos < pos; it = it->next) {
		if (!it->work)
			view_preview_add(preview, &it->entry);
		if (it == last)
			return; /* The core may be linking the next one. */
	}
}

bool ctl_project_preview(struct ctl *c, uint64_t pos, struct live *ret)
{
	struct ctl_project *p = c->project;

	if (!p || pos <= view_pos(c->view) || atomic_load(&p->bytes) < BURST_BYTES)
		return false;
	struct loan loan = borrow(p);

	view_preview_refresh(c->view, &loan.preview);
	preview_items(&loan.preview, loan.writing, NULL, pos);
	preview_items(&loan.preview, loan.first, loan.last, pos);
	bool is_reached = loan.preview.pos >= pos;
	if (is_reached)
		*ret = live_snapshot(&loan.preview);
	give_back(p, &loan);
	return is_reached;
}

/* Called with the lock held. Waits until one interval after SINCE. */
static void pause_after(struct ctl_project *p, struct timespec since)
{
	since.tv_nsec += WRITE_INTERVAL_NSEC;
	since.tv_sec += since.tv_nsec / 1000000000;
	since.tv_nsec %= 1000000000;
	p->pausing = true;
	while (!p->urgent && !p->stop && pthread_cond_clockwait(&p->cond, &p->lock, CLOCK_MONOTONIC, &since) == 0)
		continue;
	p->pausing = false;
}

/* Called with the lock held. Pauses while a burst goes on. */
static void gather(struct ctl_project *p)
{
	size_t seen_bytes = 0;

	for (unsigned i = 0; i < GATHER_INTERVALS && !p->urgent && !p->stop; i++) {
		size_t bytes = atomic_load(&p->bytes);
		struct timespec now;

		if (bytes - seen_bytes < BURST_BYTES)
			return;
		seen_bytes = bytes;
		clock_gettime(CLOCK_MONOTONIC, &now);
		pause_after(p, now);
	}
}

/* Blocks until the next round is due. LAST is when the previous one began. False if the thread must end. */
static bool await_round(struct ctl_project *p, struct timespec last)
{
	pthread_mutex_lock(&p->lock);
	size_t late_bytes = atomic_load(&p->bytes); /* They came during the previous round. */
	atomic_store(&p->put_off_bytes, p->urgent ? 0 : GATHER_BYTES);
	pause_after(p, last);
	while (!p->first && !p->stop)
		pthread_cond_wait(&p->cond, &p->lock);
	gather(p);
	atomic_store(&p->put_off_bytes, MIN(atomic_load(&p->bytes) - late_bytes, GATHER_BYTES));
	bool goes_on = p->first != NULL;
	pthread_mutex_unlock(&p->lock);
	return goes_on;
}

static void begin_round(struct ctl_project *p)
{
	pthread_mutex_lock(&p->lock);
	p->urgent = false;
	p->writing = p->first;
	p->first = NULL;
	p->tail = &p->first;
	pthread_mutex_unlock(&p->lock);
}

/* Frees the round's first COUNT items unless they are lent, and a preview that the database has reached. */
static void retire_items(struct ctl_project *p, size_t count)
{
	MU_CLEANUP(live_done) struct live outdated = {0};
	uint64_t written_pos = view_pos(p->ctl->view);
	struct item *unused = NULL;

	pthread_mutex_lock(&p->lock);
	for (; count && p->writing; count--) {
		struct item *gone = p->writing, **list = &unused;

		if (p->lent_count) {
			p->lent_count--;
			list = &p->retired;
		}
		gone->next_retired = *list;
		*list = gone;
		p->writing = gone->next;
		p->item_count--;
		atomic_fetch_sub(&p->bytes, gone->bytes);
	}
	if (p->preview.pos <= written_pos)
		outdated = take_preview(p);
	pthread_mutex_unlock(&p->lock);
	free_retired(unused);
}

/* Applies the items of one round; a piece of work ends a batch, so that it sees all that stood before it. */
static void apply_round(struct ctl_project *p)
{
	struct view_entry batch[PROJECT_BATCH];
	struct mu_err err = {0};

	while (p->writing) {
		size_t n = 0;
		struct item *it = p->writing;

		for (; it && !it->work && n < PROJECT_BATCH; it = it->next)
			batch[n++] = it->entry;
		ctl_pass_writing(p->ctl, n ? batch[n - 1].pos : 0);
		if (n && view_apply(p->ctl->view, batch, n, &err)) {
			ctl_pass_write_failed(p->ctl);
			ctl_damage_write_failed(p->ctl, &err);
		}
		ctl_pass_writing(p->ctl, 0);
		retire_items(p, n);
		if (it && it->work) {
			it->work(p->ctl, it->arg);
			if (it->done)
				ctl_post(p->ctl, it->done, it->arg);
			retire_items(p, 1);
		}
	}
}

static void *run(void *arg)
{
	struct ctl_project *p = arg;
	struct timespec last = {0};

	while (await_round(p, last)) {
		clock_gettime(CLOCK_MONOTONIC, &last);
		begin_round(p);
		apply_round(p);
	}
	return NULL;
}

int ctl_project_start(struct ctl *c, struct mu_err *err)
{
	struct ctl_project *p = calloc(1, sizeof *p);

	if (!p)
		return mu_fail(err, MU_ENOMEM, "Out of memory starting the query database writer.");
	p->ctl = c;
	p->tail = &p->first;
	pthread_mutex_init(&p->lock, NULL);
	pthread_mutex_init(&p->borrower_lock, NULL);
	pthread_cond_init(&p->cond, NULL);
	if (pthread_create(&p->thread, NULL, run, p)) {
		free(p);
		return mu_fail(err, MU_EINTERNAL, "Cannot start the query database writer thread.");
	}
	(void)pthread_setname_np(p->thread, "projector");
	c->project = p;
	return 0;
}

void ctl_project_stop(struct ctl *c)
{
	struct ctl_project *p = c->project;

	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	p->stop = true;
	pthread_cond_signal(&p->cond);
	pthread_mutex_unlock(&p->lock);
	pthread_join(p->thread, NULL);
	pthread_mutex_destroy(&p->lock);
	pthread_mutex_destroy(&p->borrower_lock);
	pthread_cond_destroy(&p->cond);
	live_done(&p->preview);
	free(p);
	c->project = NULL;
}

size_t ctl_project_bytes(const struct ctl *c)
{
	return c->project ? atomic_load(&c->project->bytes) : 0;
}

size_t ctl_project_backlog_bytes(const struct ctl *c)
{
	size_t bytes = ctl_project_bytes(c);
	size_t put_off_bytes = c->project ? atomic_load(&c->project->put_off_bytes) : 0;

	return bytes - MIN(bytes, put_off_bytes);
}

/* One allocation holds the item, its parts, rows and all bytes. */
void ctl_project_push(struct ctl *c, uint64_t pos, const struct log_entry *entry, const struct sch_changes *changes)
{
	enum { ROOM_BYTES = 4096 }; /* for the rows that CHANGES has not packed */
	MU_CLEANUP(mu_buf_free) struct mu_buf rows = {0};
	size_t *end = calloc(changes->count + 1, sizeof *end);
	size_t total, cursor = 0, n = 0;
	struct log_part part;
	struct item *it;
	uint8_t *p, *raw;

	if (!end)
		abort();
	(void)mu_buf_grow(&rows, changes->rows.len + ROOM_BYTES); /* Growing by steps would copy them several times. */
	mu_buf_reset(&rows);
	for (size_t i = 0; i < changes->count; i++) {
		if (!changes->v[i].gone && sch_changes_row(c->st, changes, i, &rows))
			diag_fatal("A changed row of kind %u is missing from the cluster state.",
				   changes->v[i].key.kind);
		end[i] = rows.len;
	}
	size_t interim_at = rows.len;
	if (changes->interim.len)
		mu_buf_add(&rows, changes->interim.data, changes->interim.len);
	size_t job_states_at = rows.len;
	if (changes->job_states.len)
		mu_buf_add(&rows, changes->job_states.data, changes->job_states.len);
	total = sizeof *it + entry->part_count * sizeof(struct view_part) + changes->count * sizeof(struct view_row) + entry->raw_len +
		rows.len;
	it = mu_malloc(total);
	*it = (struct item){0};
	p = (uint8_t *)(it + 1);
	struct view_part *parts = (struct view_part *)p;
	p += entry->part_count * sizeof *parts;
	struct view_row *out = (struct view_row *)p;
	p += changes->count * sizeof *out;
	raw = p;
	memcpy(raw, entry->raw, entry->raw_len);
	p += entry->raw_len;
	if (rows.len)
		memcpy(p, rows.data, rows.len);
	struct log_entry copy = *entry;
	copy.raw = raw;
	while (n < entry->part_count && log_entry_next(&copy, &cursor, &part)) {
		parts[n].kind = c->passing && part.kind == LOG_PART_EVENT ? LOG_PART_EVENT | LOG_PART_PASSED : part.kind;
		parts[n++].bytes = part.bytes;
	}
	for (size_t i = 0; i < changes->count; i++) {
		size_t from = i ? end[i - 1] : 0;

		out[i].key = changes->v[i].key;
		out[i].gone = changes->v[i].gone;
		out[i].row = (struct mu_view){p + from, end[i] - from};
	}
	free(end);
	it->bytes = total;
	it->entry = (struct view_entry){
		.pos = pos,
		.time_usec = entry->time_usec,
		.header = {raw, LOG_ENTRY_HEADER},
		.parts = parts,
		.part_count = n,
		.chain = c->chain,
		.rows = out,
		.row_count = changes->count,
		.interim = {p + interim_at, changes->interim.len},
		.job_states = {p + job_states_at, changes->job_states.len},
	};
	sch_digest(c->st, &it->entry.digest);
	push(c->project, it);
}

void ctl_project_work(struct ctl *c, ctl_fn work, ctl_fn done, void *arg)
{
	struct item *it = mu_calloc(1, sizeof *it);

	it->work = work;
	it->done = done;
	it->arg = arg;
	push(c->project, it);
}
