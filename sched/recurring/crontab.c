/* sched/recurring/crontab.c: see crontab.h. */
#include "sched/recurring/crontab.h"

#include <strings.h>

#include "proto/config/conf.h"
#include "proto/value/cron.h"
#include "sched/record/intern.h"
#include "sched/record/numbered.h"
#include "sched/recurring/shared_row.h"
#include "sched/state/digest.h"
#include "sched/state/queue.h"
#include "sched/state/resv.h"

enum {
	EVENT_BYTES_MAX = 192 * 1024, /* a log entry holds 256 KiB */
	SPANS_MAX = 32,		      /* in an event; as many of the past are kept */
	OFFSET_MAX_SEC = 26 * 3600
};

static const Mu__CronTableRow *table_of(const struct sch_state *st, uint32_t uid)
{
	return sch__numbered_row(st, SCH_ROW_CRONTAB, uid);
}

static Mu__CronEntryRow *entry_of(const struct sch_state *st, const struct sch_job *j)
{
	const Mu__CronTableRow *table = table_of(st, j->who->uid);

	for (size_t i = 0; table && i < table->n_entry; i++)
		if (table->entry[i]->job == j->id)
			return table->entry[i];
	return NULL;
}

static void store(struct sch_state *st, const Mu__CronTableRow *table)
{
	sch__touch(st, sch__numbered_store(st, SCH_ROW_CRONTAB, table->uid, &table->base));
}

bool sch_needs_time_zone(const struct sch_state *st)
{
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		if (sch__resv_follows_zone(st, r))
			return true;
	return sch__numbered_map(st, SCH_ROW_CRONTAB)->count > 0;
}

bool sch__cron_recurs(const struct sch_state *st, const struct sch_job *j)
{
	return entry_of(st, j) != NULL;
}

/* ---- tables ---- */

static int check_entry(const Mu__CronEntry *entry, struct mu_err *err)
{
	const Mu__JobSpec *spec = entry->job ? entry->job->spec : NULL;
	struct mu_cron cron;
	const char *end;

	if (!spec || !spec->cron || !spec->batch || entry->job->n_component || entry->job->job_key.len > 32)
		return mu_fail(err, MU_EINVAL, "the entry is not a batch job with a schedule");
	if (spec->array || spec->has_begin_usec || spec->has_deadline_usec)
		return mu_fail(err, MU_EINVAL, "a scrontab job cannot have --array, --begin or --deadline");
	if (spec->dependency && strcasecmp(spec->dependency, "singleton") != 0)
		return mu_fail(err, MU_EDEPENDENCY, "the only dependency of a scrontab job is singleton");
	if (mu__job_spec__get_packed_size(spec) > MU_CRON_TABLE_BYTES_MAX)
		return mu_fail(err, MU_ELIMIT, "the options take more than %d bytes",
			       MU_CRON_TABLE_BYTES_MAX);
	if (mu_cron_parse(spec->cron, &cron, &end, err))
		return MU_ESYNTAX;
	return *end ? mu_fail(err, MU_ESYNTAX, "the schedule has more than five fields") : 0;
}

int sch__crontab_check(const struct sch_state *st, const Mu__CronTableSet *set, struct mu_err *err)
{
	int rc = sch__recurring_check_level(st, "scrontab", err);

	if (rc)
		return rc;
	if (!set->owner || (!set->text && set->n_entry))
		return mu_fail(err, MU_EINVAL, "A table without an owner or a text");
	if (!set->text)
		return 0;
	if (!mu_conf_ScronParameters_enable(sch__conf(st)))
		return mu_fail(err, MU_EDISABLED,
			       "scrontab is disabled on this cluster; it needs ScronParameters=enable");
	if (set->n_entry > MU_CRON_ENTRIES_MAX || strlen(set->text) > MU_CRON_TABLE_BYTES_MAX ||
	    mu__cron_table_set__get_packed_size(set) > EVENT_BYTES_MAX)
		return mu_fail(err, MU_ELIMIT,
			       "The table is too large: the limits are %d entries, %d KiB of text, and %d "
			       "KiB with the options of its jobs",
			       MU_CRON_ENTRIES_MAX, MU_CRON_TABLE_BYTES_MAX / 1024, EVENT_BYTES_MAX / 1024);
	for (size_t i = 0; i < set->n_entry; i++) {
		rc = check_entry(set->entry[i], err);
		if (rc) {
			mu_wrap(err, "line %u", set->entry[i]->last_line);
			return rc;
		}
	}
	return 0;
}

void sch__crontab_store(struct sch_ev *ev, const Mu__CronTableSet *set, uint32_t first_job)
{
	Mu__CronTableRow table = MU__CRON_TABLE_ROW__INIT;

	if (!set->text) {
		if (table_of(ev->st, set->owner->uid))
			sch__gone(ev->st, sch__numbered_take(ev->st, SCH_ROW_CRONTAB, set->owner->uid));
		return;
	}
	SCH_SET(&table, uid, set->owner->uid);
	table.text = set->text;
	table.has_text_hash = set->has_text_hash;
	table.text_hash = set->text_hash;
	table.entry = (Mu__CronEntryRow **)mu_arena_alloc(ev->arena, (set->n_entry + 1) * sizeof(void *));
	for (uint32_t i = 0; i < set->n_entry; i++) {
		Mu__CronEntryRow entry = MU__CRON_ENTRY_ROW__INIT;

		SCH_SET(&entry, job, first_job + i);
		SCH_SET(&entry, first_line, set->entry[i]->first_line);
		SCH_SET(&entry, last_line, set->entry[i]->last_line);
		table.entry[table.n_entry++] = mu_arena_dup(ev->arena, &entry, sizeof entry);
	}
	store(ev->st, &table);
}

size_t sch__crontab_pending(const struct sch_state *st, uint32_t uid, struct sch_job **ret)
{
	const Mu__CronTableRow *table = table_of(st, uid);
	size_t count = 0;

	for (size_t i = 0; table && i < table->n_entry && count < MU_CRON_ENTRIES_MAX; i++) {
		struct sch_job *j = sch__job(st, table->entry[i]->job);

		if (j && j->state == JOB_PENDING)
			ret[count++] = j;
	}
	return count;
}

/* Variables between an entry's #SCRON lines stay, because later entries may use them. */
static void comment_out(const char *text, const Mu__CronEntryRow *entry, struct mu_buf *out)
{
	mu_buf_str(out, "");
	for (uint32_t line = 1; text && *text; line++) {
		size_t len = strcspn(text, "\n");
		bool is_option = strncasecmp(text + strspn(text, " \t"), "#SCRON", strlen("#SCRON")) == 0;

		if (line == entry->last_line ||
		    (is_option && line >= entry->first_line && line < entry->last_line))
			mu_buf_str(out, "#DISABLED: ");
		len += text[len] == '\n';
		mu_buf_add(out, text, len);
		text += len;
	}
}

void sch__cron_disable(struct sch_ev *ev, const struct sch_job *j)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const Mu__CronEntryRow *entry = entry_of(ev->st, j);

	if (!entry)
		return;
	const Mu__CronTableRow *old = table_of(ev->st, j->who->uid);
	Mu__CronTableRow table = *old;

	comment_out(old->text, entry, &text);
	table.text = (char *)text.data;
	table.entry = (Mu__CronEntryRow **)mu_arena_alloc(ev->arena, old->n_entry * sizeof(void *));
	table.n_entry = 0;
	for (size_t i = 0; i < old->n_entry; i++)
		if (old->entry[i] != entry)
			table.entry[table.n_entry++] = old->entry[i];
	store(ev->st, &table);
}

/* ---- the next run ---- */

static int64_t next_usec(const struct sch_state *st, const Mu__JobSpec *spec, int64_t after_sec)
{
	struct mu_cron cron;
	const char *end;

	if (!spec->cron || mu_cron_parse(spec->cron, &cron, &end, NULL))
		return 0;
	return mu_cron_next(&cron, sch_recurring(st)->zone, after_sec) * SCH_USEC;
}

void sch__cron_plan(struct sch_ev *ev, struct sch_job *j)
{
	int64_t now_sec = ev->now / SCH_USEC, skipped_sec = entry_of(ev->st, j)->skipped_sec;

	j->eligible_usec = next_usec(ev->st, sch__spec_open(j->spec, ev->arena),
				     skipped_sec > now_sec ? skipped_sec : now_sec);
	if (j->priority && j->reason != REASON_Dependency)
		sch__reason(ev->st, j, REASON_BeginTime, NULL);
	sch__touch(ev->st, &j->rec);
}

void sch__cron_plan_again(struct sch_ev *ev, struct sch_job *j)
{
	sch__queue_out(ev->st, j);
	sch__cron_plan(ev, j);
	sch__queue_in(ev->st, j);
}

void sch__cron_skip(struct sch_ev *ev, struct sch_job *j)
{
	Mu__CronEntryRow *entry = entry_of(ev->st, j);

	SCH_SET(entry, skipped_sec, j->eligible_usec / SCH_USEC);
	store(ev->st, table_of(ev->st, j->who->uid));
	sch__cron_plan_again(ev, j);
}

/* ---- requests about the jobs ---- */

int sch__cron_check_signal(const struct sch_state *st, const struct sch_job *j, const Mu__JobSignal *signal,
			   struct mu_err *err)
{
	if (signal->cron || signal->signal || signal->has_step || !sch__cron_recurs(st, j) ||
	    !mu_conf_ScronParameters_explicit_scancel(sch__conf(st)))
		return 0;
	return mu_fail(err, MU_EDISABLED, "Cannot cancel scrontab jobs without --cron flag.");
}

int sch__cron_check_request(const struct sch_state *st, const Mu__Event *event, struct mu_err *err)
{
	bool scheduled = false;

	if (event->kind_case == MU__EVENT__KIND_SUBMITTED) {
		const Mu__Submitted *s = event->submitted;

		scheduled = s->spec && s->spec->cron;
		for (size_t i = 0; i < s->n_component; i++)
			scheduled = scheduled || s->component[i]->cron;
	} else if (event->kind_case == MU__EVENT__KIND_JOB_UPDATE) {
		const struct sch_job *j = sch__job(st, event->job_update->job);

		if (j && sch__cron_recurs(st, j))
			return mu_fail(err, MU_EDISABLED, "Cannot modify scrontab jobs through scontrol");
		scheduled = event->job_update->spec && event->job_update->spec->cron;
	}
	return scheduled ? mu_fail(err, MU_EINVAL, "Only scrontab creates jobs that recur; use scrontab -e")
			 : 0;
}

/* ---- the time zone ---- */

static bool zone_is_valid(const Mu__TimeZone *zone)
{
	for (size_t i = 0; i < zone->n_span; i++) {
		const Mu__ZoneSpan *span = zone->span[i];

		if (span->offset_sec > OFFSET_MAX_SEC || span->offset_sec < -OFFSET_MAX_SEC ||
		    span->from_sec < 0 || span->from_sec > INT64_MAX / SCH_USEC / 2 ||
		    (i && span->from_sec <= zone->span[i - 1]->from_sec))
			return false;
	}
	return zone->n_span && zone->n_span <= SPANS_MAX;
}

static void add_span(Mu__TimeZone *zone, int64_t from_sec, int32_t offset_sec, struct mu_arena *arena)
{
	Mu__ZoneSpan span = MU__ZONE_SPAN__INIT;

	if (zone->n_span && zone->span[zone->n_span - 1]->offset_sec == offset_sec)
		return;
	SCH_SET(&span, from_sec, from_sec);
	SCH_SET(&span, offset_sec, offset_sec);
	zone->span[zone->n_span++] = mu_arena_dup(arena, &span, sizeof span);
}

/* The past stays as it was recorded. So a leader in another zone is one more change of the clock, and
 * mu_cron_next neither repeats nor drops a run for it. */
static void splice_zone(struct sch_ev *ev, const Mu__TimeZone *next, Mu__TimeZone *ret)
{
	const Mu__TimeZone *old = sch_recurring(ev->st)->zone;
	int64_t from_sec = ev->now / SCH_USEC + 1;
	size_t past = 0;

	while (old && past < old->n_span && old->span[past]->from_sec < from_sec)
		past++;
	ret->span = (Mu__ZoneSpan **)mu_arena_alloc(ev->arena, (2 * SPANS_MAX + 1) * sizeof(void *));
	for (size_t i = past > SPANS_MAX ? past - SPANS_MAX : 0; i < past; i++)
		add_span(ret, old->span[i]->from_sec, old->span[i]->offset_sec, ev->arena);
	add_span(ret, past ? from_sec : 0, mu_zone_offset_sec(next, from_sec), ev->arena);
	for (size_t i = 0; i < next->n_span; i++)
		if (next->span[i]->from_sec > from_sec)
			add_span(ret, next->span[i]->from_sec, next->span[i]->offset_sec, ev->arena);
}

int sch__evolve_time_zone_set(struct sch_ev *ev)
{
	const struct mu_map *tables = sch__numbered_map(ev->st, SCH_ROW_CRONTAB);
	Mu__RecurringRow row = *sch_recurring(ev->st);
	Mu__TimeZone zone = MU__TIME_ZONE__INIT;
	struct sch_job *pending[MU_CRON_ENTRIES_MAX];

	if (!zone_is_valid(ev->event->time_zone_set))
		return mu_fail(&ev->err, MU_EINVAL, "The time zone is malformed");
	splice_zone(ev, ev->event->time_zone_set, &zone);
	row.zone = &zone;
	sch__recurring_store(ev->st, &row);
	for (struct sch_resv *r = sch__resv_next(ev->st, NULL); r; r = sch__resv_next(ev->st, r))
		sch__resv_set_zone(ev->st, r, &zone);
	for (uint64_t uid = 0; mu_map_next_u64(tables, uid, &uid); uid++) {
		size_t count = sch__crontab_pending(ev->st, (uint32_t)uid, pending);

		/* A run that is due already, or that waits to be launched again, keeps its turn. */
		for (size_t i = 0; i < count; i++)
			if (pending[i]->eligible_usec > ev->now && !pending[i]->launch_failures)
				sch__cron_plan_again(ev, pending[i]);
	}
	return 0;
}
