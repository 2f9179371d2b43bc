/* tests/sched/runner/scenario.c: runs scenario files: stories that drive the core alone. Each line is one act or one
 * expectation.
 *   nodes 4 cpus=8 gpu=2 [mem=MIB] [feature=a,b] [weight=W] [threads=T] [sockets=S] [state=DRAIN]   n1, n2
 * ... numbered on partition debug nodes=n[1-4] default [MaxTime=60] ...       any slurm.conf key of a
 * partition config SlurmdTimeout=300 ...                                any other key of slurm.conf found
 * [silent]              found the cluster (done by itself before the first act); nodes register unless silent
 *   gres NodeName=n1 Name=gpu Cores=0-3 ...     a line of gres.conf
 *   submit user=alice [op] -n2 -t10 --mem=100 ... [: -n1 ...]   sbatch's option words
 *   (jobs are 12, or tasks of an array 12_3 and 12_[1-4]; update 12 throttle=N)
 *   submit ... would=SEC        --test-only: it would start then
 *   found level=N · level N     founded by an older program; all controllers know a later one
 *   node n1 fenced by=n2 lost=SEC     n2 has run FenceProgram for n1, which was given up then
 *   tick SECONDS · decide [slices] · leader · heard all|n1,n2
 *   top JOB[,JOB] · reconfigure without_last                    its last node leaves the cluster
 *   end JOB [exit=N] [signal=N] [oom=N]                         the batch script ends and every node has
 * suspend JOB[,JOB] · resume JOB[,JOB]
 * released report JOB NODE [batch] [exit=N] [signal=N] [cause=WORD] [detail=TEXT] [released] [attempt=N] node
 * n1 down|drain|resume|undrain|fail|idle [reason=TEXT] [fenced] · node n1 register|reboot [cpus=N]
 * [held=JOB.ATTEMPT] [group=G link=L] [fault=INDEX:TEXT]      its first gres: devices G by G joined by L
 * links and near to a share of the cores; one at fault              node n1 fenced · node n1 weight=N · node
 * n1 feature=a,b reconfigure [mem=MIB] · cancel JOB[,JOB] · signal JOB NUMBER · hold JOB · release JOB ·
 * requeue JOB [hold] · update JOB <sbatch words>   user=NAME op part NAME State=DOWN ... scontrol update
 * PartitionName= again the last request is sent once more, with its id refused CODE <act> the act is refused
 * with that error show queue|nodes|jobs|orders NODE expect job N key=value ... · expect node NAME key=value
 * ... · expect count jobs|starts_void|voided=N · expect orders NODE JOB.ATTEMPT:run|end JOB:ERRAND
 *   errand JOB NODE ready|prolog|epilog|depend|mail [exit=N] [attempt=N]   the node has done that for the job
 *   account NAME [parent=P] [fairshare=N] [qos=LIST] [coordinator=LIST] <limits> [by=USER]
 *   user NAME account=A [admin=N] <limits> · qos NAME [priority=N] [flags=LIST] <limits> · remove KIND NAME
 *   expect why JOB TEXT...      in the paragraph that says why it waits, an underscore for a blank
 *   expect help JOB SECONDS Key:from->to ...    the smallest changes with which it would start by then
 *   resv NAME [create|delete|skip] [start=SEC] [end=SEC] [duration=MIN] [nodes=LIST] [nodecnt=N] [corecnt=N]
 *     [users=LIST] [accounts=LIST] [flags=LIST] [noflags=LIST] [licenses=LIST] ...   times since the story
 * began expect resv NAME key=value ... | gone expect share ACCOUNT[/USER] usage=SEC fair=PERMILLE · expect
 * sprio JOB age=N fair=N ... (parts add up)
 */
#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/compare.h"
#include "proto/config/conf.h"
#include "proto/schema/event_type.h"
#include "proto/value/handover.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "tests/sched/runner/agents.h"
#include "tests/sched/runner/answers.h"
#include "tests/sched/runner/event_words.h"
#include "tests/sched/runner/failure_words.h"
#include "tests/sched/runner/labels.h"
#include "tests/sched/runner/recurring_words.h"
#include "tests/sched/runner/repair_words.h"
#include "tests/sched/runner/replica_words.h"
#include "tests/sched/runner/story.h"
#include "tests/site/checks/check.h"

bool wrong(struct story *s, const char *format, ...)
{
	char text[512];
	va_list args;
	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	return h_fail(&s->h, "%s:%u: %s", s->file, s->line, text);
}

static int code_of(const char *word)
{
	for (int c = 0; c > -200; c--)
		if (strcmp(mu_errname(c), word) == 0)
			return c;
	return 1;
}

/* The value behind KEY= among WORDS, or NULL. */
const char *story_value(char **word, const char *key)
{
	size_t len = strlen(key);
	for (; *word; word++)
		if (strncmp(*word, key, len) == 0 && (*word)[len] == '=')
			return *word + len + 1;
	return NULL;
}

static bool flag(char **word, const char *key)
{
	for (; *word; word++)
		if (strcmp(*word, key) == 0)
			return true;
	return false;
}

static uint64_t number(char **word, const char *key, uint64_t otherwise)
{
	const char *v = story_value(word, key);
	return v ? strtoull(v, NULL, 10) : otherwise;
}

/* ---- events ---- */

Mu__Author *story_author(struct story *s, char **word)
{
	static const struct {
		const char *name;
		uint32_t uid;
	} people[] = {{"root", 0}, {"alice", 1001}, {"bob", 1002}, {"carol", 1003}, {"dave", 1004}};
	const char *user = story_value(word, "user");
	Mu__Author *a = mu_arena_alloc(&s->arena, sizeof(*a));
	mu__author__init(a);
	a->user = mu_arena_strdup(&s->arena, user ? user : "root");
	a->group =
	    mu_arena_strdup(&s->arena, story_value(word, "group") ? story_value(word, "group") : "users");
	SET(a, uid, 2000);
	if (strncmp(a->user, "user", 4) == 0)
		SET(a, uid, 10000 + (uint32_t)strtoul(a->user + 4, NULL, 10));
	for (size_t i = 0; i < sizeof(people) / sizeof(people[0]); i++)
		if (strcmp(people[i].name, a->user) == 0)
			SET(a, uid, people[i].uid);
	SET(a, gid, 100);
	a->host = mu_arena_strdup(&s->arena, story_value(word, "from"));
	SET(a, operator_, a->uid == 0 || flag(word, "op"));
	a->verifier = mu_arena_strdup(&s->arena, story_value(word, "via") ? story_value(word, "via") : "socket");
	return a;
}

Mu__Event *story_event(struct story *s, Mu__Event__KindCase kind)
{
	Mu__Event *e = mu_arena_alloc(&s->arena, sizeof(*e));
	mu__event__init(e);
	e->kind_case = kind;
	e->request = mu_arena_alloc(&s->arena, sizeof(*e->request));
	mu__request_id__init(e->request);
	SET(e->request, birth_usec, s->h.now_usec);
	e->request->has_nonce = 1;
	e->request->nonce.len = 16;
	e->request->nonce.data = mu_arena_alloc(&s->arena, 16);
	mu_put_be64(e->request->nonce.data, ++s->h.request);
	return e;
}

/* Admission and fold, as a controller would. */
bool story_ask(struct story *s, Mu__Event *e)
{
	struct mu_err err = {0};
	int64_t start_nsec = check_cpu_nsec();
	int rc = sch_admit(s->h.st, e, &err);
	const char *text = err.text;
	if (!rc) {
		size_t entries = s->h.count;
		s->last = e;
		s->admission_nsec = check_cpu_nsec() - start_nsec;
		rc = h_apply(&s->h, e);
		s->admission_nsec = 0;
		text = s->h.verdict.text;
		if (s->h.verdict.unfinished)
			s->sliced = e;
		if (s->h.count == entries && rc != s->refused)
			return wrong(s, "%s stops the replica: %s", mu_event_type(e->kind_case).name, text);
	}
	s->accepted = !rc;
	if (rc && s->show)
		printf("line %u: %s is refused: %s\n", s->line, mu_event_type(e->kind_case).name, text);
	if (rc != s->refused && s->refused != STORY_ANY_VERDICT)
		return wrong(s, "gave %s \"%s\" instead of %s", mu_errname(rc), text, mu_errname(s->refused));
	if (rc && !*text)
		return wrong(s, "was refused without a sentence");
	return true;
}

static Mu__Event *from_leader(Mu__Event *e)
{
	static Mu__Author leader = MU__AUTHOR__INIT;
	leader.verifier = (char *)"controller";
	e->author = &leader;
	return e;
}

static bool lead(struct story *s, Mu__Event *e)
{
	return story_ask(s, from_leader(e));
}

/* ---- the cluster ---- */

static bool act_nodes(struct story *s, char **word)
{
	unsigned count = (unsigned)strtoul(word[0], NULL, 10), first = s->nodes + 1;
	s->nodes += count;
	if (count > 1)
		mu_buf_printf(&s->conf, "NodeName=n[%u-%u]", first, s->nodes);
	else
		mu_buf_printf(&s->conf, "NodeName=n%u", first);
	uint64_t threads = number(word, "threads", 1), sockets = number(word, "sockets", 1),
		 cpus = number(word, "cpus", 1);
	mu_buf_printf(&s->conf,
		      " CPUs=%llu Sockets=%llu CoresPerSocket=%llu ThreadsPerCore=%llu RealMemory=%llu",
		      (unsigned long long)cpus, (unsigned long long)sockets,
		      (unsigned long long)number(word, "cores", cpus / sockets / threads),
		      (unsigned long long)threads,
		      (unsigned long long)number(word, "mem", 16000));
	if (story_value(word, "gpu"))
		mu_buf_printf(&s->conf, " Gres=gpu:%s", story_value(word, "gpu"));
	if (story_value(word, "gres"))
		mu_buf_printf(&s->conf, " Gres=%s", story_value(word, "gres"));
	if (story_value(word, "feature"))
		mu_buf_printf(&s->conf, " Feature=%s", story_value(word, "feature"));
	if (story_value(word, "weight"))
		mu_buf_printf(&s->conf, " Weight=%s", story_value(word, "weight"));
	if (story_value(word, "state"))
		mu_buf_printf(&s->conf, " State=%s", story_value(word, "state"));
	for (char **w = word + 1; *w; w++) /* Any other word of a NodeName line. */
		if (isupper((unsigned char)**w))
			mu_buf_printf(&s->conf, " %s", *w);
	mu_buf_str(&s->conf, "\n");
	return true;
}

static bool act_partition(struct story *s, char **word)
{
	mu_buf_printf(&s->conf, "PartitionName=%s", word[0]);
	for (char **w = word + 1; *w; w++)
		mu_buf_printf(&s->conf, " %s", strcmp(*w, "default") == 0 ? "Default=YES" : *w);
	mu_buf_str(&s->conf, "\n");
	return true;
}

static bool act_switch(struct story *s, char **word)
{
	bool block = strstr((const char *)s->conf.data, "topology/block");
	mu_buf_printf(&s->conf, "%s=%s", block ? "BlockName" : "SwitchName", word[0]);
	for (char **w = word + 1; *w; w++)
		mu_buf_printf(&s->conf, " %s", *w);
	mu_buf_str(&s->conf, "\n");
	return true;
}

static bool act_gres(struct story *s, char **word)
{
	for (; *word; word++)
		mu_buf_printf(&s->gres, "%s%s", *word, word[1] ? " " : "\n");
	return true;
}

static int read_gres(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
		     struct mu_err *err)
{
	struct story *s = arg;
	if (strcmp(name, "gres.conf") != 0 || !s->gres.len)
		return mu_fail(err, MU_ENOENT, "There is no %s", name);
	*ret_text = mu_arena_printf(arena, "%.*s", (int)s->gres.len, (const char *)s->gres.data);
	return 0;
}

static bool act_config(struct story *s, char **word)
{
	for (; *word; word++)
		mu_buf_printf(&s->conf, "%s%c", *word, strncmp(*word, "NodeSet=", 8) ? '\n' : ' ');
	return true;
}

static Mu__Config *parse_conf(struct story *s)
{
	struct mu_err err = {0};
	Mu__Config *c = NULL;
	struct mu_buf text = {0};
	mu_buf_str(&text, "ClusterName=story\nPriorityType=priority/basic\nSlurmctldHost=c1\nGresTypes=gpu,shard,mps\n");
	if (!strstr((const char *)s->conf.data, "SelectTypeParameters"))
		mu_buf_str(&text, "SelectTypeParameters=CR_CORE\n");
	if (!strstr((const char *)s->conf.data,
		    "SlurmdTimeout")) /* Stories without heartbeats lose no nodes. */
		mu_buf_str(&text, "SlurmdTimeout=0\n");
	mu_buf_add(&text, s->conf.data, s->conf.len);
	if (!strstr((const char *)s->conf.data, "PartitionName"))
		mu_buf_printf(&text, "PartitionName=debug Nodes=ALL Default=YES MaxTime=INFINITE State=UP\n");
	if (mu_conf_parse("story.conf", (const char *)text.data, read_gres, NULL, s, &s->arena, &c, &err))
		wrong(s, "%s", err.text);
	mu_buf_free(&text);
	return c;
}

static bool registers(struct story *s, const char *name, const char *boot, char **word)
{
	const Mu__NodeRow *row = sch_node(s->h.st, name);
	Mu__Event *e = story_event(s, MU__EVENT__KIND_NODE_REGISTERED);
	Mu__NodeRegistered *r = e->node_registered = mu_arena_alloc(&s->arena, sizeof(*r));
	Mu__NodeRow *n = mu_arena_alloc(&s->arena, sizeof(*n));
	if (!row)
		return wrong(s, "no node %s", name);
	mu__node_registered__init(r);
	mu__node_row__init(n);
	r->inventory = n;
	n->version = mu_arena_strdup(&s->arena, story_value(word, "version"));
	story_node_health(s, word, r);
	if (story_value(word, "watchdog")) {
		SET(n, confirms_runs, true);
		SET(n, freezes_runs, mu_same_text(story_value(word, "watchdog"), "yes"));
	}
	n->topology = mu_arena_strdup(&s->arena, story_value(word, "topology"));
	n->name = mu_arena_strdup(&s->arena, name);
	SET(n, cpus, (uint32_t)number(word, "cpus", row->cpus));
	SET(n, sockets, row->sockets);
	SET(n, cores_per_socket, row->cores_per_socket);
	SET(n, threads_per_core, row->threads_per_core);
	SET(n, real_memory_mib, number(word, "mem", row->real_memory_mib));
	SET(n, tmp_disk_mib, row->tmp_disk_mib);
	n->n_gres = row->n_gres;
	n->gres = row->n_gres && story_value(word, "group") ? story_devices(s, row, word) : row->gres;
	n->has_boot_id = 1;
	n->boot_id.data = (uint8_t *)boot;
	n->boot_id.len = strlen(boot);
	if (story_value(word, "held")) {
		static Mu__HeldAttempt held;
		static Mu__HeldAttempt *list[] = {&held};
		char *end;
		mu__held_attempt__init(&held);
		SET(&held, job, (uint32_t)strtoul(story_value(word, "held"), &end, 10));
		SET(&held, attempt, (uint32_t)strtoul(end + 1, NULL, 10));
		r->held = list;
		r->n_held = 1;
	}
	e->author = story_author(s, word);
	e->author->node = n->name;
	return story_ask(s, e);
}

static bool found(struct story *s, char **word)
{
	const char *level = story_value(word, "level");
	bool silent = flag(word, "silent");
	s->founded = true;
	Mu__Event *e = story_event(s, MU__EVENT__KIND_FOUNDED);
	Mu__Founded *f = e->founded = mu_arena_alloc(&s->arena, sizeof(*f));
	char *none[] = {NULL};
	mu__founded__init(f);
	f->config = parse_conf(s);
	f->name = (char *)"story";
	f->has_always_encrypted = f->always_encrypted = flag(word, "encrypted");
	f->has_cluster_id = 1;
	f->cluster_id.data = (uint8_t *)"0123456789abcdef";
	f->cluster_id.len = 16;
	SET(f, level, level ? (uint32_t)strtoul(level, NULL, 10) : MU_LEVEL);
	int refused = s->refused;
	s->refused = 0;
	bool ok = f->config && lead(s, e);
	for (unsigned i = 1; i <= s->nodes && ok && !silent; i++)
		ok = registers(s, mu_arena_printf(&s->arena, "n%u", i), "boot 1", none);
	s->refused = refused;
	return ok;
}

/* reconfigure [mem=MIB]: the same file again, with another memory of each node. */
static bool act_reconfigure(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_CONFIG_SET);
	Mu__ConfigSet *set = e->config_set = mu_arena_alloc(&s->arena, sizeof(*set));
	mu__config_set__init(set);
	e->author = story_author(s, word);
	set->config = parse_conf(s);
	if (set->config && set->config->n_node && flag(word, "without_last"))
		set->config->n_node--;
	for (size_t i = 0; set->config && i < set->config->n_node; i++)
		SET(set->config->node[i], real_memory_mib,
		    number(word, "mem", set->config->node[i]->real_memory_mib));
	for (size_t i = 0; set->config && story_value(word, "gpus") && i < set->config->n_node; i++)
		story_keep_last_gpus(set->config->node[i], number(word, "gpus", 0));
	if (story_value(word, "file")) {
		set->file = mu_arena_alloc(&s->arena, sizeof(Mu__ConfFile *));
		set->file[set->n_file++] = mu_arena_alloc(&s->arena, sizeof(Mu__ConfFile));
		mu__conf_file__init(set->file[0]);
		set->file[0]->name = mu_arena_strdup(&s->arena, story_value(word, "file"));
	}
	if (set->config && flag(word, "join")) {
		set->config->controller[0]->name = (char *)"c2";
		SET(set, add_controllers, 1);
	}
	return set->config && story_ask_with_reload(s, e);
}

/* ---- jobs ---- */

static bool test_only(struct story *s, Mu__Event *e, int64_t start_sec)
{
	Mu__Reply reply = MU__REPLY__INIT;
	int rc = sch_admit(s->h.st, e, NULL);
	rc = rc ? rc : h_test_only(s->h.st, e, &s->arena, &reply, &(struct mu_err){0});
	if (start_sec < 0) {
		s->tested_job = rc ? 0 : reply.job;
		s->tested_usec = reply.start_is_unknown ? 0 : reply.start_usec;
		return true;
	}
	if (rc != s->refused)
		return wrong(s, "gave %s instead of %s", mu_errname(rc), mu_errname(s->refused));
	long long sec = (reply.start_usec - s->start_usec) / 1000000;
	return rc || sec == start_sec || wrong(s, "would start at %lld", sec);
}

/* filter=FIELD: the submit filter has changed that field of the first component. filter=skipped: it did not run. */
static Mu__Filtered *filter_record(struct story *s, const char *field)
{
	Mu__Filtered record = MU__FILTERED__INIT;
	Mu__FilterChange change = MU__FILTER_CHANGE__INIT;

	if (!field)
		return NULL;
	change.field = mu_arena_strdup(&s->arena, field);
	record.has_skipped = record.skipped = strcmp(field, "skipped") == 0;
	record.change = mu_arena_alloc(&s->arena, sizeof(void *));
	record.change[0] = mu_arena_dup(&s->arena, &change, sizeof change);
	record.n_change = !record.skipped;
	return mu_arena_dup(&s->arena, &record, sizeof record);
}

static bool act_submit(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_SUBMITTED);
	e->submitted = mu_arena_alloc(&s->arena, sizeof(*e->submitted));
	mu__submitted__init(e->submitted);
	e->author = story_author(s, word);
	e->submitted->component = mu_arena_alloc(&s->arena, 256 * sizeof(e->submitted->component[0]));
	for (char **w = word, **next; w; w = next) { /* A colon begins the next component. */
		for (next = w; *next && strcmp(*next, ":") != 0;)
			next++;
		char *colon = *next;
		*next = NULL;
		Mu__JobSpec *j = spec(s, w);
		if (!j)
			return false;
		if (!e->submitted->spec)
			e->submitted->spec = j;
		else if (e->submitted->n_component < 256)
			e->submitted->component[e->submitted->n_component++] = j;
		next = colon ? next + 1 : NULL;
	}
	if (!flag(word, "interactive"))
		SET(e->submitted->spec, batch, 1);
	e->submitted->token = mu_arena_strdup(&s->arena, story_value(word, "token"));
	char *key = mu_arena_strdup(&s->arena, story_value(word, "key"));
	if (key)
		SET(e->submitted, job_key, ((ProtobufCBinaryData){strlen(key), (uint8_t *)key}));
	e->submitted->filtered = filter_record(s, story_value(word, "filter"));
	if (story_value(word, "would"))
		return test_only(s, e, (int64_t)number(word, "would", 0));
	bool ok = story_ask(s, e);
	if (s->accepted)
		labels_note_job(s, s->h.verdict.job, word);
	return ok;
}

/* "3,5_[1-2],7_4": jobs, and tasks of arrays. */
struct named {
	uint32_t *id;
	size_t count;
	Mu__ArrayTasks **some;
	size_t some_count;
};

static struct named ids(struct story *s, const char *text)
{
	size_t room = text ? strlen(text) + 1 : 1;
	struct named n = {.id = mu_arena_alloc(&s->arena, room * sizeof(uint32_t)),
			  .some = mu_arena_alloc(&s->arena, room * sizeof(n.some[0]))};
	while (text && *text) {
		char *end;
		uint32_t id = (uint32_t)strtoul(text, &end, 10);
		if (*end == '_') {
			const char *list = end + 1 + (end[1] == '[');
			size_t len = strcspn(list, end[1] == '[' ? "]" : ",");
			Mu__ArrayTasks *t = mu_arena_alloc(&s->arena, sizeof(*t));
			mu__array_tasks__init(t);
			SET(t, job, id);
			t->tasks = mu_arena_printf(&s->arena, "%.*s", (int)len, list);
			n.some[n.some_count++] = t;
			end = (char *)list + len + (end[1] == '[');
		} else {
			n.id[n.count++] = id;
		}
		text = *end == ',' ? end + 1 : NULL;
	}
	return n;
}

static bool act_signal(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_JOB_SIGNAL);
	e->job_signal = mu_arena_alloc(&s->arena, sizeof(*e->job_signal));
	mu__job_signal__init(e->job_signal);
	struct named n = ids(s, word[0]);
	e->job_signal->job = n.id;
	e->job_signal->n_job = n.count;
	e->job_signal->some = n.some;
	e->job_signal->n_some = n.some_count;
	if (word[1] && isdigit((unsigned char)word[1][0]))
		SET(e->job_signal, signal, (uint32_t)strtoul(word[1], NULL, 10));
	e->author = story_author(s, word);
	return story_ask(s, e);
}

static bool hold(struct story *s, char **word, bool release)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_JOB_HOLD);
	e->job_hold = mu_arena_alloc(&s->arena, sizeof(*e->job_hold));
	mu__job_hold__init(e->job_hold);
	struct named n = ids(s, word[0]);
	e->job_hold->job = n.id;
	e->job_hold->n_job = n.count;
	e->job_hold->some = n.some;
	e->job_hold->n_some = n.some_count;
	SET(e->job_hold, release, release);
	e->author = story_author(s, word);
	SET(e->job_hold, by_admin, e->author->operator_);
	return story_ask(s, e);
}

static bool act_hold(struct story *s, char **word)
{
	return hold(s, word, false);
}

static bool act_release(struct story *s, char **word)
{
	return hold(s, word, true);
}

static bool act_top(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_JOB_TOP);
	struct named n = ids(s, word[0]);
	e->job_top = mu_arena_alloc(&s->arena, sizeof(*e->job_top));
	mu__job_top__init(e->job_top);
	e->job_top->job = n.id;
	e->job_top->n_job = n.count;
	e->author = story_author(s, word);
	return story_ask(s, e);
}

static bool act_requeue(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_JOB_REQUEUE);
	e->job_requeue = mu_arena_alloc(&s->arena, sizeof(*e->job_requeue));
	mu__job_requeue__init(e->job_requeue);
	struct named n = ids(s, word[0]);
	e->job_requeue->job = n.id;
	e->job_requeue->n_job = n.count;
	e->job_requeue->some = n.some;
	e->job_requeue->n_some = n.some_count;
	SET(e->job_requeue, hold, flag(word, "hold"));
	SET(e->job_requeue, incomplete, flag(word, "incomplete"));
	e->author = story_author(s, word);
	return story_ask(s, e);
}

static bool suspend(struct story *s, char **word, bool resume)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_JOB_SUSPEND);
	e->job_suspend = mu_arena_alloc(&s->arena, sizeof(*e->job_suspend));
	mu__job_suspend__init(e->job_suspend);
	struct named n = ids(s, word[0]);
	e->job_suspend->job = n.id;
	e->job_suspend->n_job = n.count;
	e->job_suspend->some = n.some;
	e->job_suspend->n_some = n.some_count;
	SET(e->job_suspend, resume, resume);
	e->author = story_author(s, word);
	return story_ask(s, e);
}

static bool act_suspend(struct story *s, char **word)
{
	return suspend(s, word, false);
}

static bool act_resume(struct story *s, char **word)
{
	return suspend(s, word, true);
}

/* "features,licenses": their numbers. */
static uint32_t *field_numbers(struct story *s, const ProtobufCMessageDescriptor *d, const char *names,
			       size_t *ret_count)
{
	uint32_t *v = mu_arena_alloc(&s->arena, 32 * sizeof(*v));
	char *save = NULL, *copy = mu_arena_strdup(&s->arena, names ? names : "");
	for (char *w = strtok_r(copy, ",", &save); w && *ret_count < 32; w = strtok_r(NULL, ",", &save)) {
		const ProtobufCFieldDescriptor *f = protobuf_c_message_descriptor_get_field_by_name(d, w);
		v[(*ret_count)++] = f ? f->id : 0;
	}
	return v;
}

static bool act_update(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_JOB_UPDATE);
	e->job_update = mu_arena_alloc(&s->arena, sizeof(*e->job_update));
	mu__job_update__init(e->job_update);
	struct named n = ids(s, word[0]);
	SET(e->job_update, job, n.count ? n.id[0] : n.some[0]->job);
	e->job_update->tasks = n.count ? NULL : n.some[0]->tasks;
	if (story_value(word, "throttle"))
		SET(e->job_update, array_throttle, (uint32_t)number(word, "throttle", 0));
	e->job_update->spec = spec(s, word + 1);
	SET(e->job_update, begin_now, flag(word, "now"));
	if (story_value(word, "by"))
		SET(e->job_update, limit_by_sec, strtoll(story_value(word, "by"), NULL, 10) * 60);
	if (story_value(word, "end"))
		SET(e->job_update, end_usec, s->h.now_usec + (int64_t)number(word, "end", 0) * 1000000);
	if (story_value(word, "cpus"))
		SET(e->job_update, cpus, (uint32_t)number(word, "cpus", 1));
	if (story_value(word, "completed")) { /* History says so of that job. */
		Mu__ResolvedParent *r = mu_arena_alloc(&s->arena, sizeof(*r));
		mu__resolved_parent__init(r);
		SET(r, job, (uint32_t)number(word, "completed", 0));
		SET(r, state, JOB_COMPLETED);
		e->job_update->resolved = mu_arena_dup(&s->arena, &r, sizeof(r));
		e->job_update->n_resolved = 1;
	}
	if (flag(word, "component"))
		SET(e->job_update, component, true);
	SET(e->job_update, accrue_again, flag(word, "accrue"));
	e->job_update->clear =
	    field_numbers(s, &mu__job_spec__descriptor, story_value(word, "clear"), &e->job_update->n_clear);
	e->author = story_author(s, word);
	return e->job_update->spec && story_ask(s, e);
}

static bool act_part(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_PARTITION_UPDATE);
	Mu__PartitionConf *c = mu_arena_alloc(&s->arena, sizeof(*c));
	e->partition_update = mu_arena_alloc(&s->arena, sizeof(*e->partition_update));
	mu__partition_update__init(e->partition_update);
	mu__partition_conf__init(c);
	c->name = mu_arena_strdup(&s->arena, word[0]);
	e->partition_update->conf = c;
	for (char **w = word + 1; *w; w++) { /* KEY=VALUE as in the configuration; other words are ours. */
		char *equals = strchr(*w, '='), *key = mu_arena_strdup(&s->arena, *w);
		struct mu_err err = {0};
		if (!equals || !isupper((unsigned char)**w))
			continue;
		key[equals - *w] = 0;
		if (strcmp(key, "Nodes+") == 0)
			e->partition_update->nodes_more = mu_arena_strdup(&s->arena, equals + 1);
		else if (strcmp(key, "Nodes-") == 0)
			e->partition_update->nodes_less = mu_arena_strdup(&s->arena, equals + 1);
		else if (mu_conf_partition_word(key, mu_arena_strdup(&s->arena, equals + 1), NULL, NULL,
						&s->arena, e->partition_update, &err))
			return wrong(s, "%s", err.text);
	}
	SET(e->partition_update, create, flag(word, "create"));
	SET(e->partition_update, remove, flag(word, "remove"));
	e->author = story_author(s, word);
	return story_ask(s, e);
}

/* ---- what nodes say ---- */

static uint32_t cause_of(const char *word)
{
	static const struct {
		const char *word;
		uint32_t cause;
	} v[] = {
	    {"preempt", END_PREEMPT},	   {"requeue", END_REQUEUE},
	    {"cancel", END_CANCEL},	   {"timeout", END_TIME_LIMIT},	    {"oom", END_OOM},
	    {"launch", END_LAUNCH_FAILED}, {"shepherd", END_SHEPHERD_LOST}, {"nosuch", END_NO_SUCH_ATTEMPT},
	    {"over", END_JOB_OVER},	   {"node_fail", END_NODE_FAIL}};
	for (size_t i = 0; word && i < sizeof(v) / sizeof(v[0]); i++)
		if (strcmp(v[i].word, word) == 0)
			return v[i].cause;
	return END_NONE;
}

static bool report(struct story *s, uint32_t job, const char *node, char **word, bool batch, bool released)
{
	const Mu__JobRow *row = sch_job(s->h.st, job);
	Mu__Event *e = story_event(s, MU__EVENT__KIND_ATTEMPT_ENDED);
	Mu__AttemptEnded *a = e->attempt_ended = mu_arena_alloc(&s->arena, sizeof(*a));
	mu__attempt_ended__init(a);
	SET(a, job, job);
	SET(a, attempt, (uint32_t)number(word, "attempt", row ? row->attempt : 1));
	a->node = mu_arena_strdup(&s->arena, node);
	SET(a, batch, batch);
	SET(a, released, released);
	if (batch) {
		SET(a, exit_code, (int32_t)number(word, "exit", 0));
		SET(a, exit_signal, (int32_t)number(word, "signal", 0));
		SET(a, span_usec, (int64_t)number(word, "span", 0) * 1000000);
		SET(a, oom_kills, (uint32_t)number(word, "oom", 0));
	}
	SET(a, cause, cause_of(story_value(word, "cause")));
	a->detail = mu_arena_strdup(&s->arena, story_value(word, "detail"));
	a->drain = mu_arena_strdup(&s->arena, story_value(word, "drain"));
	story_failure(word, a);
	story_gpu_errors(s, word, a);
	if (story_value(word, "orphans")) {
		Mu__StepRow part = MU__STEP_ROW__INIT;
		SET(&part, step, 0);
		SET(&part, srun_lost, true);
		SET(&part, end_usec, s->h.now_usec - (int64_t)number(word, "orphans", 0) * 1000000);
		a->part = mu_arena_alloc(&s->arena, sizeof(Mu__StepRow *));
		a->part[0] = mu_arena_dup(&s->arena, &part, sizeof part);
		a->n_part = 1;
	}
	if (batch && flag(word, "step")) {
		static Mu__StepRow step;
		static Mu__StepRow *list[] = {&step};
		mu__step_row__init(&step);
		step.name = (char *)"batch";
		SET(&step, step, MU_STEP_BATCH);
		SET(&step, state, JOB_COMPLETED);
		if (flag(word, "killed_first_step")) {
			step.name = (char *)"task";
			SET(&step, step, 0);
			SET(&step, state, JOB_CANCELLED);
			SET(&step, exit_signal, 9);
		}
		a->step = list;
		a->n_step = 1;
	}
	e->author = story_author(s, word);
	e->author->node = a->node;
	return flag(word, "delayed") ? story_delay_report(s, e) : story_ask(s, e);
}

static bool act_end(struct story *s, char **word)
{
	const char *names[256];
	uint32_t job = story_job(s, word[0]);
	size_t count = sch_job_nodes(s->h.st, job, names, 256);
	if (!count)
		return wrong(s, "job %u runs nowhere", job);
	for (size_t i = 0; i < count; i++)
		names[i] = mu_arena_strdup(&s->arena, names[i]);
	bool ok = true;
	for (size_t i = 0; i < count && ok; i++)
		ok = report(s, job, names[i], word, i == 0, true);
	return ok;
}

static bool act_errand(struct story *s, char **word)
{
	uint32_t job = story_job(s, word[0]), errand = 1;
	const Mu__JobRow *row = sch_job(s->h.st, job);
	Mu__Event *e = story_event(s, MU__EVENT__KIND_ERRAND_DONE);
	Mu__ErrandDone *d = e->errand_done = mu_arena_alloc(&s->arena, sizeof(*d));
	while (errand < 32 && strcmp(story_errand(errand), word[2]) != 0)
		errand++;
	mu__errand_done__init(d);
	SET(d, job, job);
	SET(d, attempt, (uint32_t)number(word, "attempt", row ? row->attempt : 1));
	SET(d, errand, errand);
	SET(d, exit_code, (int32_t)number(word, "exit", 0));
	d->node = mu_arena_strdup(&s->arena, word[1]);
	e->author = story_author(s, word);
	e->author->node = d->node;
	return story_ask(s, e);
}

static bool act_report(struct story *s, char **word)
{
	return report(s, story_job(s, word[0]), word[1], word, flag(word, "batch"), flag(word, "released"));
}

static bool act_reject(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_NODE_REFUSED);
	e->node_refused = mu_arena_alloc(&s->arena, sizeof(*e->node_refused));
	mu__node_refused__init(e->node_refused);
	e->node_refused->node = mu_arena_strdup(&s->arena, word[0]);
	e->node_refused->reason = mu_arena_strdup(&s->arena, story_value(word, "reason"));
	return lead(s, e);
}

static bool act_node(struct story *s, char **word)
{
	const char *verb = word[1] ? word[1] : "";
	if (strcmp(verb, "register") == 0)
		return registers(s, word[0], "boot 1", word);
	if (strcmp(verb, "enroll") == 0)
		return act_enroll(s, word);
	if (strcmp(verb, "reject") == 0)
		return act_reject(s, word);
	if (strcmp(verb, "reboot") == 0)
		return registers(s, word[0], story_value(word, "boot") ? story_value(word, "boot") : "boot 2",
				 word);
	if (strcmp(verb, "fenced") == 0) {
		Mu__Event *e = story_event(s, MU__EVENT__KIND_NODE_FENCED);
		e->node_fenced = mu_arena_alloc(&s->arena, sizeof(*e->node_fenced));
		mu__node_fenced__init(e->node_fenced);
		e->node_fenced->node = mu_arena_strdup(&s->arena, word[0]);
		if (!story_value(word, "by")) /* By whomever: the story is about what follows. */
			return !h_apply(&s->h, e) || wrong(s, "%s", s->h.verdict.text);
		SET(e->node_fenced, lost_usec, s->start_usec + (int64_t)number(word, "lost", 0) * 1000000);
		e->author = story_author(s, word);
		e->author->node = (char *)story_value(word, "by");
		return story_ask(s, e);
	}
	Mu__Event *e = story_event(s, MU__EVENT__KIND_NODE_UPDATE);
	Mu__NodeUpdate *u = e->node_update = mu_arena_alloc(&s->arena, sizeof(*u));
	struct mu_err err = {0};
	mu__node_update__init(u);
	if (mu_hostlist_expand(word[0], SCH_NODES_MAX, &s->arena, &u->node, &u->n_node, &err))
		return wrong(s, "%s", err.text);
	if (!strchr(verb, '='))
		u->state = mu_arena_strdup(&s->arena, verb);
	u->gpus = mu_arena_strdup(&s->arena, story_value(word, "gpus"));
	if (u->gpus)
		u->state = (char *)(strcmp(verb, "drain") == 0 ? "DRAIN_GPUS" : "RESUME_GPUS");
	u->reason = mu_arena_strdup(&s->arena, story_value(word, "reason"));
	for (char *p = u->reason; p && (p = strchr(p, '_'));)
		*p = ' ';
	u->comment = mu_arena_strdup(&s->arena, story_value(word, "comment"));
	u->topology = mu_arena_strdup(&s->arena, story_value(word, "topology"));
	if (story_value(word, "manager"))
		SET(u, manager, strcmp(story_value(word, "manager"), "Slurm") == 0 ? MU_MANAGER(SLURM) : MU_MANAGER(MUSTER));
	if (story_value(word, "after"))
		SET(u, resume_after_sec, (uint32_t)number(word, "after", 0));
	SET(u, fenced, flag(word + 2, "fenced"));
	story_power_update(s, u, word);
	if (story_value(word, "weight"))
		SET(u, weight, (uint32_t)number(word, "weight", 1));
	if (story_value(word, "feature")) {
		SET(u, set_feature, 1);
		u->feature = mu_arena_alloc(&s->arena, sizeof(char *));
		u->feature[0] = mu_arena_strdup(&s->arena, story_value(word, "feature"));
		u->n_feature = 1;
	}
	e->author = story_author(s, word);
	return story_ask(s, e);
}

static bool act_heard(struct story *s, char **word)
{
	uint8_t bits[32] = {0};
	Mu__Event *e = story_event(s, MU__EVENT__KIND_NODES_HEARD);
	for (unsigned i = 0; i < s->nodes && i < 256; i++) {
		char name[16];
		snprintf(name, sizeof(name), "n%u", i + 1);
		bool in = strcmp(word[0], "all") == 0;
		char *copy = mu_arena_strdup(&s->arena, word[0]), *save = NULL;
		for (char *w = strtok_r(copy, ",", &save); w; w = strtok_r(NULL, ",", &save))
			in = in || strcmp(w, name) == 0;
		if (in)
			bits[i / 8] |= (uint8_t)(1 << (i % 8));
	}
	e->nodes_heard = mu_arena_alloc(&s->arena, sizeof(*e->nodes_heard));
	mu__nodes_heard__init(e->nodes_heard);
	e->nodes_heard->has_heard = 1;
	e->nodes_heard->heard.data = bits;
	e->nodes_heard->heard.len = sizeof(bits);
	return lead(s, e);
}

static bool act_leader(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_LEADER_ELECTED);
	e->leader_elected = mu_arena_alloc(&s->arena, sizeof(*e->leader_elected));
	mu__leader_elected__init(e->leader_elected);
	SET(e->leader_elected, replica, 2);
	return lead(s, e);
}

static bool act_extend(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_TIMEOUTS_EXTENDED);
	int64_t usec = strtoll(word[0], NULL, 10) * 1000000;
	e->timeouts_extended = mu_arena_alloc(&s->arena, sizeof(*e->timeouts_extended));
	mu__timeouts_extended__init(e->timeouts_extended);
	SET(e->timeouts_extended, unheard_usec, usec);
	SET(e->timeouts_extended, step_usec, word[1] ? usec : 0);
	SET(e->timeouts_extended, never_passed, word[1] && !strcmp(word[1], "correction"));
	return lead(s, e);
}

static bool act_tick(struct story *s, char **word)
{
	s->h.now_usec += strtoll(word[0], NULL, 10) * 1000000;
	Mu__Event *e = story_event(s, MU__EVENT__KIND_TICK);
	e->tick = mu_arena_alloc(&s->arena, sizeof(*e->tick));
	mu__tick__init(e->tick);
	return lead(s, e);
}

static bool act_decide(struct story *s, char **word)
{
	for (int i = 0; i < 1000; i++)
		if (!h_decide(&s->h))
			return true;
	return wrong(s, "decisions do not come to an end");
}

static bool act_again(struct story *s, char **word)
{
	struct sch_verdict first = s->h.verdict;
	if (!s->last)
		return wrong(s, "nothing was asked yet");
	h_apply(&s->h, s->last);
	if (!s->h.verdict.repeated || s->h.verdict.job != first.job || s->h.verdict.code != first.code)
		return wrong(s, "the repeated request got another answer");
	return true;
}

static bool act_budget(struct story *s, char **word)
{
	s->h.budget = (uint32_t)strtoul(word[0], NULL, 10);
	return true;
}

static bool act_found(struct story *s, char **word)
{
	return true; /* Done before any act. */
}

static bool act_level(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_LEVEL_RAISED);
	e->level_raised = mu_arena_alloc(&s->arena, sizeof(*e->level_raised));
	mu__level_raised__init(e->level_raised);
	SET(e->level_raised, level, (uint32_t)strtoul(word[0], NULL, 10));
	return story_ask_with_reload(s, from_leader(e));
}

/* ---- lines ---- */

static const struct {
	const char *word;
	bool (*act)(struct story *, char **);
	bool before; /* belongs before the founding */
} acts[] = {
    {"gres", act_gres, true},
    {"nodes", act_nodes, true},
    {"partition", act_partition, true},
    {"config", act_config, true},
    {"switch", act_switch, true},
    {"found", act_found, false},
    {"submit", act_submit, false},
    {"tick", act_tick, false},
    {"slices", act_slices, false},
    {"decide", act_decide, false},
    {"race", act_race, false},
    {"commit", act_commit, false},
    {"leader", act_leader, false},
    {"extend", act_extend, true},
    {"heard", act_heard, false},
    {"end", act_end, false},
    {"report", act_report, false},
    {"errand", act_errand, false},
    {"result", act_result, false},
    {"timelimit", act_time_limit, false},
    {"node", act_node, false},
    {"cancel", act_signal, false},
    {"signal", act_signal, false},
    {"hold", act_hold, false},
    {"release", act_release, false},
    {"requeue", act_requeue, false},
    {"step", act_step, false},
    {"phase", act_phase, false},
    {"checkpoint", act_checkpoint, false},
    {"progress", act_progress, false},
    {"idle", act_idle, false},
    {"replica", act_replica, false},
    {"update", act_update, false},
    {"part", act_part, false},
    {"again", act_again, false},
    {"show", act_show, false},
    {"account", act_account, false},
    {"user", act_user, false},
    {"qos", act_qos, false},
    {"resv", act_resv, false},
    {"remove", act_remove, false},
    {"mark", act_mark, false},
    {"expect", act_expect, false},
    {"budget", act_budget, false},
    {"suspend", act_suspend, false},
    {"resume", act_resume, false},
    {"reconfigure", act_reconfigure, false},
    {"level", act_level, false},
    {"top", act_top, false},
    {"import", act_import, false},
    {"crontab", act_crontab, false},
    {"zone", act_zone, false},
    {"trigger", act_trigger, false},
    {"dynamic", act_dynamic, false},
    {"delivered", act_delivered, false},
    {"power", act_power, false},
    {"nodetest", act_nodetest, false},
    {"repair", act_repair, false},
    {"review", act_review, false},
    {"event", act_event, false},
    {"elapse", act_elapse, false},
    {"answers", act_answers, false},
    {"outage", act_outage, false},
    {"check", act_check, true},
};

bool story_run_words(struct story *s, char *const *given, size_t n)
{
	char *word[WORDS + 2] = {NULL}, **first = word;
	memcpy(word, given, n * sizeof(word[0]));
	s->refused = 0;
	if (strcmp(word[0], "refused") == 0 && n > 2) {
		s->refused = code_of(word[1]);
		first += 2;
	} else if (strcmp(word[0], "try") == 0 && n > 1) {
		s->refused = STORY_ANY_VERDICT;
		first++;
	}
	for (size_t i = 0; i < sizeof(acts) / sizeof(acts[0]); i++) {
		if (strcmp(acts[i].word, first[0]) != 0)
			continue;
		if (!acts[i].before && !s->founded && !found(s, first))
			return false;
		if (!labels_expand(s, first))
			return s->refused == STORY_ANY_VERDICT || wrong(s, "a name after $ stands for no job");
		return acts[i].act(s, first + 1) && !s->h.failure[0];
	}
	return wrong(s, "unknown word %s", first[0]);
}
