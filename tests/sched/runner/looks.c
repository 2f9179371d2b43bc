/* tests/sched/runner/looks.c: what a scenario expects of rows, counts and orders, and what it shows. */
#include <stdlib.h>
#include <string.h>

#include "proto/value/array.h"
#include "proto/value/power.h"
#include "proto/value/repair.h"
#include "proto/value/service.h"
#include "proto/value/spec_hints.h"
#include "proto/value/states.h"
#include "proto/value/submit_time.h"
#include "proto/value/why.h"
#include "sched/drain_status.h"
#include "sched/why.h"
#include "tests/sched/runner/failure_words.h"
#include "tests/sched/runner/answers.h"
#include "tests/sched/runner/quota_words.h"
#include "tests/sched/runner/story.h"

static const char *task_list(struct story *s, const Mu__JobRow *j);

static const char *exit_text(struct story *s, const Mu__JobRow *j)
{
	return mu_arena_printf(&s->arena, "%d:%d", j->exit_code, j->exit_signal);
}

static const char *relative(struct story *s, int64_t usec)
{
	return usec ? mu_arena_printf(&s->arena, "%lld", (long long)((usec - s->start_usec) / 1000000))
		    : "none";
}

static const Mu__AllocNode *on(const Mu__JobRow *j, const char *node)
{
	for (size_t i = 0; i < j->n_alloc; i++)
		if (strcmp(j->alloc[i]->node, node) == 0)
			return j->alloc[i];
	return NULL;
}

static const char *devices(struct story *s, const Mu__AllocNode *a)
{
	char *text = mu_arena_strdup(&s->arena, "");
	for (size_t g = 0; a && g < a->n_gres; g++) {
		for (size_t i = 0; i < a->gres[g]->n_index && !a->gres[g]->n_share; i++)
			text = mu_arena_printf(&s->arena, "%s%s%u", text, *text ? "," : "",
					       a->gres[g]->index[i]);
		for (size_t i = 0; i < a->gres[g]->n_share; i++) /* "3of1": three shares of GPU 1 */
			text = mu_arena_printf(&s->arena, "%s%s%uof%u", text, *text ? "," : "",
					       a->gres[g]->share[i]->count, a->gres[g]->share[i]->gpu);
	}
	return text;
}

const char *story_errand(uint32_t errand)
{
	static const char *const words[] = {"none", "ready", "prolog", "epilog", "depend", "mail", "boot",
					    "node-fail", "node-requeue", "array-begin", "array-end", "array-requeue"};
	return errand < sizeof(words) / sizeof(words[0]) ? words[errand] : "unknown";
}

/* What a node is still to do for it, "prolog@n1"; being ready is no one node's. */
static const char *errands(struct story *s, const Mu__JobRow *j)
{
	const char *text = "";
	for (uint32_t e = 1; e < 32; e++)
		if (j->errands >> e & 1)
			text = mu_arena_printf(&s->arena, "%s%s%s", text, *text ? "," : "", story_errand(e));
	if (!*text || strcmp(text, "ready") == 0 || strcmp(text, "boot") == 0)
		return *text ? text : "none";
	return mu_arena_printf(&s->arena, "%s@%s", text, j->errand_node ? j->errand_node : "nobody");
}

/* READY/OTHERS, of the replicas of SERVICE that have not ended. */
static const char *count_replicas(struct story *s, const Mu__JobRow *service)
{
	uint32_t ready = 0, others = 0;

	for (uint32_t id = service->id; service->service && id < sch_cluster(s->h.st)->next_job_id; id++) {
		const Mu__JobRow *job = sch_job(s->h.st, id);

		if (job && job->replica && job->replica->service == service->id && !mu_job_state_ended(job->state))
			*(mu_replica_is_ready(job) ? &ready : &others) += 1;
	}
	return mu_arena_printf(&s->arena, "%u/%u", ready, others);
}

static uint32_t revision_of(const Mu__JobRow *j)
{
	if (j->service)
		return j->service->version;
	return j->replica ? j->replica->version : 0;
}

/* Its first four bytes. */
static const char *key_of(struct story *s, const Mu__JobRow *j)
{
	if (j->job_key.len < sizeof(uint32_t))
		return "none";
	return mu_arena_printf(&s->arena, "%08x", mu_get_be32(j->job_key.data));
}

static const char *release_of(const Mu__JobRow *j)
{
	if (!j->service || !j->service->release)
		return "none";
	return protobuf_c_enum_descriptor_get_value(&mu__release__phase__descriptor, j->service->release->phase)->name;
}

static const char *job_value(struct story *s, const Mu__JobRow *j, const char *key)
{
	const char *node = strchr(key, '@');
	const Mu__AllocNode *a = node ? on(j, node + 1) : NULL;
	if (node && !a)
		return "none";
	if (strncmp(key, "cpus@", 5) == 0)
		return a->cpu_list;
	if (strncmp(key, "mem@", 4) == 0)
		return mu_arena_printf(&s->arena, "%llu", (unsigned long long)a->mem_mib);
	if (strncmp(key, "tasks@", 6) == 0)
		return mu_arena_printf(&s->arena, "%u", a->tasks);
	if (strncmp(key, "gpu@", 4) == 0)
		return devices(s, a);
	if (strncmp(key, "released@", 9) == 0)
		return a->released ? "yes" : a->lost ? "lost" : "no";
	if (strcmp(key, "batchstep") == 0)
		return story_step_state(s, j, MU_STEP_BATCH);
	if (strcmp(key, "firststep") == 0)
		return story_step_state(s, j, 0);
	if (strcmp(key, "firststepend") == 0)
		return relative(s, story_step_end_usec(s, j, 0));
	if (strcmp(key, "borrowing") == 0)
		return story_is_borrowing(s, j->id) ? "yes" : "no";
	const struct {
		const char *key, *value;
	} v[] = {{"state", mu_job_state_long(j->state)},
		 {"endstate", mu_job_state_long(j->end_state)},
		 {"reason", mu_job_reason_word(j->reason)},
		 {"detail", j->reason_detail ? j->reason_detail : "none"},
		 {"failed", j->failed_node},
		 {"expediting", j->resume_phase == MU__RESUME_PHASE__RESUME_EXPEDITING ? "yes" : "no"},
		 {"keeps", relative(s, j->keep_until_usec)},
		 {"fault", j->fault ? j->fault->detail : "none"},
		 {"xids", mu_arena_printf(&s->arena, "%zu", j->xids ? j->xids->n_xid : 0)},
		 {"why", j->end_detail ? j->end_detail : "none"},
		 {"nodes", j->node_list ? j->node_list : "none"},
		 {"partition", j->partition},
		 {"batchhost", j->batch_host ? j->batch_host : "none"},
		 {"exit", exit_text(s, j)},
		 {"start", relative(s, j->start_usec)},
		 {"end", relative(s, j->end_usec)},
		 {"plan", relative(s, j->plan_start_usec)},
		 {"plannodes", j->plan_nodes ? j->plan_nodes : "none"},
		 {"eligible", relative(s, j->eligible_usec)},
		 {"submit", relative(s, mu_job_submit_usec(j))},
		 {"extra", mu_spec_hint(j->spec, "extra")},
		 {"preempted", relative(s, j->preempt_usec)},
		 {"reclaim", relative(s, j->reclaim_usec)},
		 {"reclaimed_for", j->reclaimed_for},
		 {"marked", j->idle_gpus && j->idle_gpus->mark_usec ? "yes" : "no"},
		 {"wanted", j->idle_gpus ? mu_arena_printf(&s->arena, "%u/%llu", j->idle_gpus->wanted_gpus,
							   (unsigned long long)j->idle_gpus->wanted_gpu_sec)
					 : "none"},
		 {"cpus", mu_arena_printf(&s->arena, "%u", j->cpus_total)},
		 {"estimate", mu_arena_printf(&s->arena, "%u", j->nodes_estimate)},
		 {"ntasks", mu_arena_printf(&s->arena, "%u", j->ntasks)},
		 {"attempt", mu_arena_printf(&s->arena, "%u", j->attempt)},
		 {"restarts", mu_arena_printf(&s->arena, "%u", j->restarts)},
		 {"replicas", count_replicas(s, j)},
		 {"ready", mu_replica_is_ready(j) ? "yes" : "no"},
		 {"withdrawn", relative(s, j->replica ? j->replica->withdrawn_usec : 0)},
		 {"in_place", j->replica && j->replica->in_place ? "yes" : "no"},
		 {"condition", j->service ? mu_service_condition_word(j->service->condition) : "none"},
		 {"revision", mu_arena_printf(&s->arena, "%u", revision_of(j))},
		 {"release", release_of(j)},
		 {"key", key_of(s, j)},
		 {"places", mu_arena_printf(&s->arena, "%zu", j->service ? j->service->n_place : 0)},
		 {"retries_used", mu_arena_printf(&s->arena, "%u", j->retries_used)},
		 {"progress", relative(s, j->n_alloc ? j->alloc[j->n_alloc - 1]->progress_usec : 0)},
		 {"pause", relative(s, j->n_alloc ? j->alloc[j->n_alloc - 1]->pause_end_usec : 0)},
		 {"checkpoint", mu_arena_printf(&s->arena, "%u", j->checkpoint_sec)},
		 {"priority", mu_arena_printf(&s->arena, "%u", j->priority)},
		 {"limit", mu_arena_printf(&s->arena, "%lld",
					   (long long)(j->time_limit_sec < 0 ? -1 : j->time_limit_sec / 60))},
		 {"left", mu_arena_printf(&s->arena, "%zu", j->n_left)},
		 {"by", j->has_canceller ? mu_arena_printf(&s->arena, "%u", j->cancelled_by) : "none"},
		 {"signal", mu_arena_printf(&s->arena, "%u/%llu", j->pending_signal,
					    (unsigned long long)j->signal_seq)},
		 {"account", j->account ? j->account : "none"},
		 {"qos", j->qos ? j->qos : "none"},
		 {"id", mu_arena_printf(&s->arena, "%u", j->id)},
		 {"tasks", task_list(s, j)},
		 {"het", j->het_job
			     ? mu_arena_printf(&s->arena, "%u+%u/%u", j->het_job, j->het_offset, j->het_count)
			     : "none"},
		 {"resv", j->reservation ? j->reservation : "none"},
		 {"errands", errands(s, j)},
		 {"note", j->system_comment ? j->system_comment : "none"},
		 {"want", j->spec->reservation ? j->spec->reservation : "none"},
		 {"name", j->spec->name ? j->spec->name : "none"}};
	for (size_t i = 0; i < sizeof(v) / sizeof(v[0]); i++)
		if (strcmp(v[i].key, key) == 0)
			return v[i].value ? v[i].value : "none";
	return NULL;
}

/* "JOB:PHASE@SEC,...", with the seconds from the job's start. */
static const char *run_phases(struct story *s, const Mu__NodeRow *n)
{
	const char *text = "";

	for (size_t i = 0; i < n->n_run_phase; i++) {
		const Mu__NodeRunPhase *run = n->run_phase[i];
		long long sec = (run->since_usec - sch_job(s->h.st, run->job)->start_usec) / 1000000;

		text = mu_arena_printf(&s->arena, "%s,%u:%u@%lld", text, run->job, run->phase, sec);
	}
	return *text ? text + 1 : "none";
}

static const char *node_value(struct story *s, const Mu__NodeRow *n, const char *key)
{
	char *state = mu_arena_alloc(&s->arena, 128);
	mu_node_state_scontrol(n->base_state, n->flags, n->alloc_cpus, n->cpus, state);
	const struct {
		const char *key, *value;
	} v[] = {{"state", state},
		 {"reason", n->reason ? n->reason : "none"},
		 {"suspect", n->suspect_until_usec ? "yes" : "no"},
		 {"phase", mu_repair_phase_name(mu_repair_of(n)->phase)},
		 {"tries", mu_arena_printf(&s->arena, "%u", mu_repair_of(n)->tries)},
		 {"test", mu_arena_printf(&s->arena, "%u", mu_repair_of(n)->job)},
		 {"refusal", n->refusal ? n->refusal : "none"},
		 {"addr", n->addr ? n->addr : "none"},
		 {"reboots", n->power_marks & MU_POWER_AGENT_REBOOTS ? "yes" : "no"},
		 {"alloc", mu_arena_printf(&s->arena, "%u", n->alloc_cpus)},
		 {"cpulist", n->alloc_cpu_list ? n->alloc_cpu_list : "none"},
		 {"mem", mu_arena_printf(&s->arena, "%llu", (unsigned long long)n->alloc_mem_mib)},
		 {"jobs", mu_arena_printf(&s->arena, "%zu", n->n_job)},
		 {"phases", run_phases(s, n)},
		 {"by", n->reason_user ? n->reason_user : "none"}};
	for (size_t i = 0; i < sizeof(v) / sizeof(v[0]); i++)
		if (strcmp(v[i].key, key) == 0)
			return v[i].value;
	return NULL;
}

/* Words in a story have no blanks: an underscore stands for one. */
static bool equal(const char *have, const char *want)
{
	for (; *have && *want; have++, want++)
		if (*have != *want && !(*have == ' ' && *want == '_'))
			return false;
	return !*have && !*want;
}

static bool expect_pairs(struct story *s, char **word, const void *row, bool job)
{
	for (; *word; word++) {
		char *at = strchr(*word, '=');
		if (!at)
			return wrong(s, "%s is no key=value", *word);
		char *key = mu_arena_strdup(&s->arena, *word);
		key[at - *word] = 0;
		const char *have = job ? job_value(s, row, key) : node_value(s, row, key);
		if (!have)
			return wrong(s, "there is no %s to look at", key);
		if (!equal(have, at + 1))
			return wrong(s, "%s is \"%s\" instead of \"%s\"", key, have, at + 1);
	}
	return true;
}

/* ---- why ---- */

static int64_t utc(void *arg, struct tm *tm)
{
	return timegm(tm);
}

static void broken_down(void *arg, int64_t sec, struct tm *ret_tm)
{
	gmtime_r(&(time_t){sec}, ret_tm);
}

static const struct mu_zone zone = {utc, broken_down, NULL};

/* What muster why says of a pending job; NULL for any other. */
static char *explanation(struct story *s, uint32_t id)
{
	Mu__WaitRow *wait = answer_explain(s, id);
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
	if (!wait)
		return NULL;
	mu_why_summary(wait, &zone, &out);
	mu_buf_str(&out, "\n");
	mu_why_print(wait, &zone, true, &out);
	return mu_arena_strdup(&s->arena, (const char *)out.data);
}

/* The same with spaces as underscores. */
static char *paragraph(struct story *s, uint32_t id)
{
	char *text = explanation(s, id);
	for (char *p = text; p && *p; p++)
		*p = *p == ' ' ? '_' : *p;
	return text;
}

/* The reason that the scheduler recorded is among the obstacles. */
static bool explains_reason(const Mu__WaitRow *wait)
{
	bool queue = wait->reason == REASON_Resources || wait->reason == REASON_Priority;
	for (size_t i = 0; i < wait->n_obstacle; i++) {
		const Mu__Obstacle *o = wait->obstacle[i];
		if (o->reason == wait->reason || (queue && (o->reason == REASON_Resources || o->reason == REASON_Priority)))
			return true;
		/* A job that holds both its licenses and its nodes is named only once. */
		if (queue && o->reason == REASON_Licenses && o->job_count)
			return true;
	}
	return wait->reason == REASON_None;
}

static bool names_limit(const Mu__WaitRow *wait)
{
	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (wait->obstacle[i]->limit)
			return true;
	return false;
}

/* Whatever reason a story provokes has its paragraph, and a limit that holds can be named. */
static bool has_why(struct story *s, const Mu__JobRow *j)
{
	Mu__WaitRow *wait = NULL;
	if (j->state != JOB_PENDING)
		return true;
	if (sch_explain_wait(s->h.st, &(struct sch_wait_question){.job = j->id}, WHY_STEPS, &s->arena, &wait) ||
	    wait->reason != j->reason)
		return wrong(s, "job %u waits and nothing says why", j->id);
	const char *word = mu_job_reason_word(j->reason);
	if (!mu_why_meaning(j->reason) || !mu_why_help(j->reason))
		return wrong(s, "%s has no row in why.def", word);
	if (!explains_reason(wait))
		return wrong(s, "no obstacle of job %u has its reason %s: %s", j->id, word, explanation(s, j->id));
	bool limit = strncmp(word, "Assoc", 5) == 0 || strncmp(word, "QOS", 3) == 0 || strstr(word, "PerAccount");
	return !limit || j->reason == REASON_QOSUsageThreshold || j->reason == REASON_QOSNotAllowed ||
	       names_limit(wait) || wrong(s, "%s names no limit", word);
}

/* expect why JOB WORDS...: each piece is in the paragraph, an underscore for a blank; !WORD is not. */
static bool expect_why(struct story *s, char **word)
{
	const char *text = paragraph(s, (uint32_t)strtoul(word[0], NULL, 10));
	if (!text)
		return wrong(s, "job %s does not wait", word[0]);
	if (s->show)
		printf("%s: %s\n", word[0], text);
	for (char **w = word + 1; *w; w++)
		if (**w == '!' ? strstr(text, *w + 1) != NULL : !strstr(text, *w))
			return wrong(s, "\"%s\" does not hold for \"%s\"", *w, text);
	return true;
}

/* expect charge JOB CAUSE: a past wait would charge this moment to CAUSE, such as OTHER_TEAMS. */
static bool expect_charge(struct story *s, char **word)
{
	struct sch_wait_question question = {.job = (uint32_t)strtoul(word[0], NULL, 10)};
	Mu__Obstacle *o = NULL;
	Mu__WaitCause cause = sch_explain_cause(s->h.st, &question, WHY_STEPS, &s->arena, &o);
	const char *name = protobuf_c_enum_descriptor_get_value(&mu__wait_cause__descriptor, (int)cause)->name;

	return (word[1] && strcmp(name + strlen("CAUSE_"), word[1]) == 0) || wrong(s, "it is charged to %s", name);
}

/* expect rivals JOB: however few steps its trials get, the answer names a pending job or says that it was cut short. */
static bool expect_rivals(struct story *s, char **word)
{
	struct sch_forecast *forecast =
	    sch_forecast_new(s->h.st, &(struct sch_forecast_options){0}, &(int64_t){SCH_FORECAST_STEPS});
	struct sch_wait_question question = {.job = (uint32_t)strtoul(word[0], NULL, 10), .forecast = forecast};
	int64_t steps = SCH_WHY_STEPS;

	for (; steps > 0; steps -= steps / 16 + 1) {
		Mu__WaitRow *wait = NULL;
		bool is_named = false;

		(void)sch_explain_wait(s->h.st, &question, &(int64_t){steps}, &s->arena, &wait);
		for (size_t i = 0; wait && i < wait->n_obstacle; i++)
			is_named = is_named || wait->obstacle[i]->kind == MU__OBSTACLE_KIND__OBSTACLE_PRIORITY;
		if (!is_named && !(wait && wait->search_cut))
			break;
	}
	sch_forecast_free(forecast);
	return steps <= 0 || wrong(s, "with %lld steps, it silently names no pending job", (long long)steps);
}

/* expect help JOB BY Key:from->to ...: exactly these changes would let it start within BY seconds of the
 * story's beginning. */
static bool expect_help(struct story *s, char **word)
{
	Mu__WhyRow why = MU__WHY_ROW__INIT;
	int64_t by = s->start_usec + strtoll(word[1], NULL, 10) * 1000000;
	char *end = NULL;
	struct sch_wait_question question = {.job = (uint32_t)strtoul(word[0], &end, 10)};
	uint32_t task = *end == '_' ? (uint32_t)strtoul(end + 1, NULL, 10) : 0;
	question.task = *end == '_' ? &task : NULL;
	if (sch_explain_help(s->h.st, &question, by, WHY_STEPS, &s->arena, &why))
		return wrong(s, "job %s does not wait", word[0]);
	char **w = word + 2;
	for (size_t i = 0; i < why.n_help; i++) {
		const Mu__Help *h = why.help[i];
		const char *have =
		    h->to ? mu_arena_printf(&s->arena, "%s:%s->%s", h->what, h->from, h->to) : h->what;
		if (h->own_account_victims)
			have = mu_arena_printf(&s->arena, "%s,own_victims=%u", have, h->own_account_victims);
		if (!*w || strcmp(*w, have) != 0)
			return wrong(s, "%s would help, not %s", have, *w ? *w : "nothing more");
		w++;
	}
	return !*w || strcmp(*w, "none") == 0 || wrong(s, "%s would not help", *w);
}

static bool expect_orders(struct story *s, char **word)
{
	Mu__OrderSet *set = NULL;
	if (sch_orders(s->h.st, word[0], &s->arena, &set))
		return wrong(s, "no node %s", word[0]);
	char **w = word + 1;
	for (size_t i = 0; i < set->n_attempt; i++) {
		const Mu__AttemptOrder *o = set->attempt[i];
		const char *have = mu_arena_printf(&s->arena, "%u.%u:%s", o->job, o->attempt,
						   o->phase == MU__PHASE__PHASE_RUN ? "run" : "end");
		if (!*w || strcmp(*w, have) != 0)
			return wrong(s, "%s is ordered, not %s", have, *w ? *w : "nothing");
		w++;
	}
	for (size_t i = 0; i < set->n_errand; i++) {
		const char *have = mu_arena_printf(&s->arena, "%u:%s", set->errand[i]->job->job,
						   story_errand(set->errand[i]->errand));
		if (!*w || strcmp(*w, have) != 0)
			return wrong(s, "%s is ordered, not %s", have, *w ? *w : "nothing");
		w++;
	}
	for (size_t i = 0; i < set->n_fence; i++, w++)
		if (!*w || strcmp(*w, mu_arena_printf(&s->arena, "%s:fence", set->fence[i]->node)) != 0)
			return wrong(s, "%s is to be fenced", set->fence[i]->node);
	return !*w || strcmp(*w, "nothing") == 0 || wrong(s, "%s is not ordered", *w);
}

static bool expect_count(struct story *s, char **word)
{
	struct sch_counts c;
	const Mu__ClusterRow *r = sch_cluster(s->h.st);
	sch_counts(s->h.st, &c);
	const struct {
		const char *key;
		uint64_t value;
	} v[] = {{"pending", c.jobs_pending}, {"running", c.jobs_running}, {"completing", c.jobs_completing},
		 {"jobs", c.jobs_total},      {"voided", r->voided},	   {"starts_void", r->starts_void},
		 {"idle", c.nodes_idle},      {"gpus", c.gpus_allocated},  {"cpus", c.cpus_allocated},
		 {"work", sch_work_count(s->h.st)},
		 {"withheld", sch_drain_status(s->h.st).withheld},
		 {"encrypted", (uint64_t)r->always_encrypted}};
	for (; *word; word++) {
		bool known = false;
		for (size_t i = 0; i < sizeof(v) / sizeof(v[0]); i++) {
			size_t len = strlen(v[i].key);
			if (strncmp(*word, v[i].key, len) != 0 || (*word)[len] != '=')
				continue;
			known = true;
			if (v[i].value != strtoull(*word + len + 1, NULL, 10))
				return wrong(s, "%s is %llu instead of %s", v[i].key,
					     (unsigned long long)v[i].value, *word + len + 1);
		}
		if (!known)
			return wrong(s, "there is no count %s", *word);
	}
	return true;
}

struct search {
	uint32_t array, task, id;
};

static int find_task(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct search *f = arg;
	struct mu_arena arena = {0};
	struct mu_tasks tasks = {0};
	struct mu_runs runs = {0};
	const Mu__JobRow *j = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row, len, &arena);
	bool ours = j->array_job == f->array && j->has_array_task && j->array_task == f->task;
	if (j->array_job == f->array && j->n_array_run &&
	    mu_tasks_parse(j->spec->array, UINT32_MAX, &tasks, NULL) == 0) {
		mu_runs_unpack(j->array_run, j->n_array_run, tasks.total, &runs);
		uint32_t ordinal = mu_tasks_ordinal(&tasks, f->task);
		ours = ordinal != UINT32_MAX && mu_runs_has(&runs, ordinal);
	}
	if (ours)
		f->id = j->id;
	mu_runs_free(&runs);
	mu_tasks_free(&tasks);
	mu_arena_free(&arena);
	return 0;
}

uint32_t story_job(struct story *s, const char *name)
{
	char *end;
	struct search f = {.array = (uint32_t)strtoul(name, &end, 10)};
	if (*end != '_')
		return f.array;
	f.task = (uint32_t)strtoul(end + 1, NULL, 10);
	sch_rows(s->h.st, SCH_ROW_JOB, find_task, &f);
	return f.id;
}

static const char *task_list(struct story *s, const Mu__JobRow *j)
{
	struct mu_tasks tasks = {0};
	struct mu_runs runs = {0};
	struct mu_buf text = {0};
	if (!j->array_job || mu_tasks_parse(j->spec->array, UINT32_MAX, &tasks, NULL))
		return "none";
	if (j->has_array_task) {
		mu_tasks_free(&tasks);
		return mu_arena_printf(&s->arena, "%u", j->array_task);
	}
	mu_runs_unpack(j->array_run, j->n_array_run, tasks.total, &runs);
	mu_runs_print(&runs, &tasks, j->array_throttle, &text);
	const char *list = mu_arena_strdup(&s->arena, (const char *)text.data);
	mu_buf_free(&text);
	mu_runs_free(&runs);
	mu_tasks_free(&tasks);
	return list;
}

bool act_expect(struct story *s, char **word)
{
	if (strcmp(word[0], "job") == 0) {
		const Mu__JobRow *j = sch_job(s->h.st, story_job(s, word[1]));
		if (word[2] && strcmp(word[2], "gone") == 0)
			return !j || wrong(s, "job %s is still there", word[1]);
		return j ? expect_pairs(s, word + 2, j, true) && has_why(s, sch_job(s->h.st, j->id))
			 : wrong(s, "no job %s", word[1]);
	}
	if (strcmp(word[0], "node") == 0) {
		const Mu__NodeRow *n = sch_node(s->h.st, word[1]);
		return n ? expect_pairs(s, word + 2, n, false) : wrong(s, "no node %s", word[1]);
	}
	if (strcmp(word[0], "resv") == 0)
		return expect_resv(s, word + 1);
	if (strcmp(word[0], "share") == 0)
		return expect_share(s, word + 1);
	if (strcmp(word[0], "quota") == 0)
		return expect_quota(s, word + 1);
	if (strcmp(word[0], "sprio") == 0)
		return expect_sprio(s, word + 1);
	if (strcmp(word[0], "why") == 0)
		return expect_why(s, word + 1);
	if (strcmp(word[0], "charge") == 0)
		return expect_charge(s, word + 1);
	if (strcmp(word[0], "rivals") == 0)
		return expect_rivals(s, word + 1);
	if (strcmp(word[0], "help") == 0)
		return expect_help(s, word + 1);
	if (strcmp(word[0], "orders") == 0)
		return expect_orders(s, word + 1);
	if (strcmp(word[0], "count") == 0)
		return expect_count(s, word + 1);
	if (strcmp(word[0], "capture") == 0)
		return expect_capture(s, word + 1);
	return wrong(s, "expect what?");
}

static int show_job(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct story *s = arg;
	Mu__JobRow *j = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row, len, &s->arena);
	printf("%6u %-10s %-8s %-2s %3u %s%s%s%s\n", j->id, j->partition, j->user,
	       mu_job_state_compact(j->state), j->nodes_min, j->state == JOB_PENDING ? "(" : "",
	       j->state == JOB_PENDING ? mu_job_reason_word(j->reason)
	       : j->node_list	       ? j->node_list
				       : "",
	       j->state == JOB_PENDING && j->reason_detail ? ", " : "", j->state == JOB_PENDING ? ")" : "");
	return 0;
}

static void print_plan(struct story *s, int64_t start_usec, const char *nodes, bool claim)
{
	if (start_usec)
		printf(" %s/%s/%s", relative(s, start_usec), nodes, claim ? "claim" : "plan");
}

/* A line for tests/site/properties: ID NAME TASK STATE PRIORITY ELIGIBLE NODES [START/NODES/KIND...] */
static int show_live_job(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct story *s = arg;
	const Mu__JobRow *j = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row, len, &s->arena);

	if (j->state != JOB_PENDING && j->state != JOB_RUNNING && j->state != JOB_COMPLETING)
		return 0;
	printf("%u %s %d %s %u %s %s", j->id, j->spec->name, j->has_array_task ? (int)j->array_task : -1,
	       mu_job_state_compact(j->state), j->priority, relative(s, j->eligible_usec),
	       j->state == JOB_RUNNING ? j->node_list : "none");
	print_plan(s, j->plan_start_usec, j->plan_nodes, j->plan_claim);
	for (size_t i = 0; j->plan_detail && i < j->plan_detail->n_later; i++) {
		const Mu__TaskPlan *plan = j->plan_detail->later[i];

		print_plan(s, plan->start_usec, plan->nodes, plan->claim);
	}
	putchar('\n');
	return 0;
}

const char *answer_text(struct story *s, const Mu__WaitRow *wait)
{
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};

	mu_why_summary(wait, &zone, &out);
	mu_buf_str(&out, "\n");
	mu_why_print(wait, &zone, false, &out);
	return mu_arena_strdup(&s->arena, (const char *)out.data);
}

/* The default text of muster why, then its advice in lines for scripts. */
static bool show_answer(struct story *s, uint32_t id)
{
	Mu__WhyRow why = MU__WHY_ROW__INIT;

	why.wait = answer_explain(s, id);
	if (!why.wait || sch_explain_help(s->h.st, &(struct sch_wait_question){.job = id}, 0, WHY_STEPS, &s->arena, &why))
		return wrong(s, "job %u does not wait", id);
	fputs(answer_text(s, why.wait), stdout);
	for (size_t i = 0; i < why.n_help; i++)
		printf("advice %s %s\n", why.help[i]->what, why.help[i]->to ? why.help[i]->to : "");
	return true;
}

bool act_show(struct story *s, char **word)
{
	if (word[0] && strcmp(word[0], "ends") == 0)
		return s->shows_ends = true;
	if (s->show && word[0] && strcmp(word[0], "live") == 0) {
		sch_rows(s->h.st, SCH_ROW_JOB, show_live_job, s);
		puts(".");
		fflush(stdout);
		return true;
	}
	if (s->show && word[0] && strcmp(word[0], "quotas") == 0)
		return show_quotas(s);
	if (s->show && word[0] && word[1] && strcmp(word[0], "answer") == 0)
		return show_answer(s, (uint32_t)strtoul(word[1], NULL, 10));
	if (s->show && word[0] && word[1] && strcmp(word[0], "why") == 0) {
		const char *text = explanation(s, (uint32_t)strtoul(word[1], NULL, 10));
		fputs(text ? text : "", stdout);
	} else if (s->show)
		sch_rows(s->h.st, SCH_ROW_JOB, show_job, s);
	return true;
}
