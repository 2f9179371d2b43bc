/* tests/growth/requests.c: see requests.h. */
#include "tests/growth/requests.h"

#include <string.h>

#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fold.h"
#include "tests/growth/measure.h"

enum { FIRST_UID = 2000, JOB_MIB = 100 };

static const char configuration[] = "ClusterName=growth\n"
				    "SlurmctldHost=c1\n"
				    "SelectType=select/cons_tres\n"
				    "SelectTypeParameters=CR_Core_Memory\n"
				    "PriorityType=priority/multifactor\n"
				    "PriorityWeightFairshare=10000\n"
				    "PriorityWeightAge=10000\n"
				    "AccountingStorageEnforce=associations,limits,qos\n"
				    "MaxJobCount=100000\n"
				    "MaxNodeCount=10000\n"
				    "MinJobAge=60\n"
				    "ScronParameters=enable\n"
				    "JobCompType=jobcomp/filetxt\n"
				    "JobCompLoc=/var/log/jobs\n"
				    "FenceProgram=/bin/true\n"
				    "RebootProgram=/bin/true\n"
				    "SlurmctldParameters=reboot_from_controller\n"
				    "SuspendExcNodes=n1\n"
				    "GresTypes=gpu\n"
				    "PartitionName=main Nodes=ALL Default=YES\n"
				    "PartitionName=full Nodes=n[1-4]\n";

void *request_grow(struct site *s, void *list, size_t count, size_t size)
{
	bool is_full = (count & (count - 1)) == 0;

	if (!is_full)
		return list;
	void *larger = mu_arena_alloc(&s->arena, (2 * count + 1) * size);

	if (count)
		memcpy(larger, list, count * size);
	return larger;
}

static ProtobufCBinaryData bytes_of(struct site *s, size_t len, uint64_t number)
{
	ProtobufCBinaryData bytes = {len, mu_arena_alloc(&s->arena, len)};

	mu_put_be64(bytes.data, number);
	return bytes;
}

Mu__Author *by_root(struct site *s)
{
	Mu__Author *author = NEW(s, Mu__Author, mu__author__init);

	author->user = author->group = "root";
	author->verifier = "socket";
	SET(author, operator_, true);
	return author;
}

Mu__Author *by_leader(struct site *s)
{
	Mu__Author *author = by_root(s);

	author->verifier = "controller";
	return author;
}

Mu__Author *by_user(struct site *s, uint32_t user)
{
	Mu__Author *author = NEW(s, Mu__Author, mu__author__init);

	author->user = TEXT(s, "u%u", user);
	author->group = "users";
	author->verifier = "munge";
	SET(author, uid, FIRST_UID + user);
	SET(author, gid, 100);
	return author;
}

Mu__Author *by_node(struct site *s, uint32_t node)
{
	Mu__Author *author = NEW(s, Mu__Author, mu__author__init);

	author->node = TEXT(s, "n%u", node);
	author->verifier = "node-key";
	return author;
}

/* Gives the member NUMBER of the oneof in PARENT an empty message. */
static void *choose_member(struct site *s, ProtobufCMessage *parent, uint32_t number)
{
	const ProtobufCFieldDescriptor *field =
	    protobuf_c_message_descriptor_get_field(parent->descriptor, number);
	const ProtobufCMessageDescriptor *type = field->descriptor;
	void *member = mu_arena_alloc(&s->arena, type->sizeof_message);

	protobuf_c_message_init(type, member);
	memcpy((char *)parent + field->offset, (void *)&member, sizeof member);
	memcpy((char *)parent + field->quantifier_offset, &number, sizeof number);
	return member;
}

Mu__Event *request_new(struct site *s, Mu__Event__KindCase kind, Mu__Author *author)
{
	Mu__Event *event = NEW(s, Mu__Event, mu__event__init);

	choose_member(s, &event->base, kind);
	event->author = author;
	if (author->node || strcmp(author->verifier, "controller") == 0)
		return event;
	event->request = NEW(s, Mu__RequestId, mu__request_id__init);
	SET(event->request, birth_usec, s->now_usec);
	SET(event->request, nonce, bytes_of(s, 16, ++s->requests));
	return event;
}

Mu__Config *request_config(struct site *s, const char *lines)
{
	const char *text = TEXT(s, "NodeName=n[1-%u] CPUs=%d RealMemory=512000 Gres=gpu:8\n%s%s",
				s->size[SIZE_NODES], NODE_CPUS, configuration, lines);
	struct mu_err err = {0};
	Mu__Config *config = NULL;

	if (mu_conf_parse("muster.conf", text, NULL, NULL, NULL, &s->arena, &config, &err))
		site_fail("%s", err.text);
	return mu_conf_fold(config, &s->arena);
}

Mu__Event *request_found(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_FOUNDED, by_leader(s));

	event->founded->config = request_config(s, "");
	SET(event->founded, cluster_id, bytes_of(s, 16, 1));
	SET(event->founded, level, MU_LEVEL);
	return event;
}

Mu__Event *request_register(struct site *s, uint32_t node)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_NODE_REGISTERED, by_node(s, node));
	Mu__NodeRow *inventory = make_inventory(&s->arena, sch_node(s->log.st, event->author->node));
	Mu__GresHave *gpus = NEW(s, Mu__GresHave, mu__gres_have__init);

	gpus->name = "gpu";
	SET(gpus, count, 8);
	inventory->n_gres = 0;
	APPEND(s, inventory, gres, gpus);
	SET(inventory, agent_start_usec, s->now_usec);
	event->node_registered->inventory = inventory;
	return event;
}

Mu__Event *request_enroll(struct site *s, uint32_t node)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_NODE_ENROLLED, by_root(s));

	event->node_enrolled->node = TEXT(s, "n%u", node);
	SET(event->node_enrolled, public_key, bytes_of(s, 32, s->requests));
	return event;
}

Mu__Event *request_heard(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_NODES_HEARD, by_leader(s));
	size_t len = s->size[SIZE_NODES] / 8 + 1;

	SET(event->nodes_heard, heard, bytes_of(s, len, 0));
	memset(event->nodes_heard->heard.data, UINT8_MAX, len);
	return event;
}

Mu__Event *request_submit(struct site *s, uint32_t user, const char *partition)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_SUBMITTED, by_user(s, user));
	Mu__JobSpec *spec = NEW(s, Mu__JobSpec, mu__job_spec__init);

	spec->name = TEXT(s, "job%llu", (unsigned long long)s->requests);
	APPEND(s, spec, partition, TEXT(s, "%s", partition));
	SET(spec, mem_node_mib, JOB_MIB);
	SET(spec, time_limit_sec, 3600);
	SET(spec, batch, true);
	event->submitted->spec = spec;
	SET(event->submitted, job_key, bytes_of(s, 32, s->requests));
	return event;
}

char *request_after_parents(struct site *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_buf_str(&text, "afterany");
	for (uint32_t i = 0; i < s->size[SIZE_DEPENDENCIES]; i++)
		mu_buf_printf(&text, ":%u", s->first_parent + i);
	return TEXT(s, "%s", (const char *)text.data);
}

Mu__Event *request_decision(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_DECIDED, by_leader(s));

	SET(event->decided, basis, sch_pos(s->log.st));
	SET(event->decided, pass, sch_cluster(s->log.st)->pass + 1);
	return event;
}

/* The scheduler is not asked, because a cycle for each job would take most of the test's time. */
Mu__Event *request_start(struct site *s, uint32_t job, uint32_t first_node, uint32_t count, uint32_t cpu)
{
	Mu__Event *event = request_decision(s);
	Mu__Start *start = NEW(s, Mu__Start, mu__start__init);
	Mu__AllocNode *alloc = NEW(s, Mu__AllocNode, mu__alloc_node__init);

	alloc->node = TEXT(s, "n[%u-%u]", first_node, first_node + count - 1);
	alloc->cpu_list = TEXT(s, "%u", cpu);
	SET(alloc, cpus, 1);
	SET(alloc, tasks, 1);
	SET(alloc, mem_mib, JOB_MIB);
	SET(start, job, job);
	SET(start, attempt, 1);
	start->partition = "main";
	APPEND(s, start, alloc, alloc);
	APPEND(s, event->decided, start, start);
	return event;
}

Mu__Event *request_end(struct site *s, uint32_t job, uint32_t node)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_ATTEMPT_ENDED, by_node(s, node));

	event->attempt_ended->node = event->author->node;
	SET(event->attempt_ended, job, job);
	SET(event->attempt_ended, attempt, 1);
	SET(event->attempt_ended, batch, true);
	SET(event->attempt_ended, released, true);
	return event;
}

Mu__Event *request_step(struct site *s, uint32_t job, uint32_t node, uint32_t step)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_STEPS_REPORTED, by_node(s, node));
	Mu__StepRow *row = NEW(s, Mu__StepRow, mu__step_row__init);

	row->name = "task";
	row->node_list = event->author->node;
	SET(row, step, step);
	SET(row, state, JOB_COMPLETED);
	SET(row, start_usec, s->now_usec);
	SET(row, end_usec, s->now_usec);
	SET(event->steps_reported, job, job);
	SET(event->steps_reported, attempt, 1);
	APPEND(s, event->steps_reported, step, row);
	return event;
}

Mu__Event *request_cancel(struct site *s, uint32_t first_job, uint32_t count)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_JOB_SIGNAL, by_root(s));

	for (uint32_t i = 0; i < count; i++)
		APPEND(s, event->job_signal, job, first_job + i);
	return event;
}

Mu__Event *request_reserve(struct site *s, const char *name, int64_t start_usec)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_RESERVATION_CHANGED, by_root(s));
	Mu__ReservationChanged *change = event->reservation_changed;

	change->row = NEW(s, Mu__ReservationRow, mu__reservation_row__init);
	change->row->name = TEXT(s, "%s", name);
	APPEND(s, change->row, user, TEXT(s, "u%d", USER_CALLER));
	SET(change->row, start_usec, start_usec);
	SET(change, duration_sec, 3600);
	SET(change, set_users, true);
	SET(change, create, true);
	return event;
}

Mu__Event *request_trigger(struct site *s, uint32_t types, uint32_t job)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_TRIGGER_SET, by_root(s));
	Mu__TriggerRow *trigger = NEW(s, Mu__TriggerRow, mu__trigger_row__init);

	trigger->program = "/bin/true";
	SET(trigger, types, types);
	SET(trigger, job, job);
	event->trigger_set->trigger = trigger;
	SET(event->trigger_set, privileged, true);
	return event;
}

Mu__Event *request_crontab(struct site *s, uint32_t user)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_CRON_TABLE_SET, by_user(s, user));
	Mu__CronEntry *entry = NEW(s, Mu__CronEntry, mu__cron_entry__init);

	entry->job = request_submit(s, user, "main")->submitted;
	entry->job->spec->cron = "0 0 1 1 *";
	SET(entry, first_line, 1);
	SET(entry, last_line, 1);
	event->cron_table_set->owner = by_user(s, user);
	event->cron_table_set->text = "0 0 1 1 * true\n";
	APPEND(s, event->cron_table_set, entry, entry);
	return event;
}

void *request_add_change(struct site *s, Mu__Event *event, Mu__AccountsChange__KindCase kind)
{
	Mu__AccountsChange *change = NEW(s, Mu__AccountsChange, mu__accounts_change__init);

	APPEND(s, event->accounts_changed, change, change);
	return choose_member(s, &change->base, kind);
}

void request_add_user(struct site *s, Mu__Event *event, uint32_t user, uint32_t account)
{
	Mu__UserPut *put = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_USER);
	Mu__AssocPut *association = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_ASSOC);

	put->name = association->user = TEXT(s, "u%u", user);
	put->default_account = association->account = TEXT(s, "a%u", account);
	SET(put, create, true);
	SET(association, create, true);
}
