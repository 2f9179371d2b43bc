/* sched/record/state.c: birth and death of a State, its memory, and the questions that others may ask of it. */
#include "sched/record/state.h"

#include <assert.h>
#include <stdlib.h>

void *sch__alloc(struct sch_state *st, size_t size)
{
	void *p = calloc(1, size ? size : 1);
	if (!p)
		abort();
	st->bytes += size;
	return p;
}

void *sch__grow(struct sch_state *st, void *old, size_t old_size, size_t size)
{
	assert(size >= old_size);
	void *p = realloc(old, size ? size : 1);
	if (!p)
		abort();
	memset((char *)p + old_size, 0, size - old_size);
	st->bytes += size - old_size;
	return p;
}

void sch__free(struct sch_state *st, void *p, size_t size)
{
	if (!p)
		return;
	assert(st->bytes >= size);
	st->bytes -= size;
	free(p);
}

char *sch__copy_text(const char *text)
{
	size_t len = strlen(text) + 1;
	char *copy = malloc(len);
	if (!copy)
		abort();
	return memcpy(copy, text, len);
}

char *sch__strdup(const char *text)
{
	if (!text || !*text)
		return NULL;
	return sch__copy_text(text);
}

void sch__replace(char **field, const char *text)
{
	char *copy = sch__strdup(text);
	free(*field);
	*field = copy;
}

void *sch__copy_message(const ProtobufCMessage *m)
{
	size_t len = protobuf_c_message_get_packed_size(m);
	uint8_t *bytes = malloc(len ? len : 1);
	if (!bytes)
		abort();
	protobuf_c_message_pack(m, bytes);
	ProtobufCMessage *copy = protobuf_c_message_unpack(m->descriptor, NULL, len, bytes);
	free(bytes);
	if (!copy)
		abort();
	return copy;
}

uint64_t sch_pos(const struct sch_state *st)
{
	return st->cluster->entries;
}

int64_t sch_now_usec(const struct sch_state *st)
{
	return st->cluster->now_usec;
}

uint32_t sch_node_count(const struct sch_state *st)
{
	return st->node_count;
}

uint32_t sch_level(const struct sch_state *st)
{
	return st->cluster->level;
}

bool sch_founded(const struct sch_state *st)
{
	return st->cluster->cluster_id.len > 0;
}

const Mu__ClusterRow *sch_cluster(const struct sch_state *st)
{
	return st->cluster;
}

const Mu__Config *sch__conf(const struct sch_state *st)
{
	static const Mu__Config none = MU__CONFIG__INIT;
	return st->config.row->config ? st->config.row->config : &none;
}

const Mu__Config *sch_config(const struct sch_state *st)
{
	return sch__conf(st);
}

const Mu__NodeKeyRow *sch_node_key(const struct sch_state *st, const char *name)
{
	const struct sch_key_rec *k = mu_map_get_str(&st->node_key, name);
	return k ? k->row : NULL;
}

struct sch_job *sch__job(const struct sch_state *st, uint32_t id)
{
	uint8_t key[4];

	mu_put_be32(key, id);
	return sch__packed_get(&st->jobs, key);
}

struct sch_job *sch__job_from(const struct sch_state *st, uint64_t from, uint64_t *ret_id)
{
	struct sch_packed_walk walk;
	uint8_t key[4];

	if (from > UINT32_MAX)
		return NULL;
	mu_put_be32(key, (uint32_t)from);
	struct sch_job *j = sch__packed_seek(&st->jobs, key, sizeof(key), false, &walk);

	if (j && ret_id)
		*ret_id = mu_get_be32(walk.key);
	return j;
}

void sch__jobs_add(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[4];

	mu_put_be32(key, j->id);
	sch__packed_put(&st->jobs, key, j);
}

void sch__jobs_remove(struct sch_state *st, const struct sch_job *j)
{
	uint8_t key[4];

	mu_put_be32(key, j->id);
	sch__packed_remove(&st->jobs, key);
}

struct sch_node *sch__node(const struct sch_state *st, const char *name)
{
	return name && *name ? mu_map_get_str(&st->node_by_name, name) : NULL;
}

struct sch_part *sch__part(const struct sch_state *st, const char *name)
{
	return name && *name ? mu_map_get_str(&st->part_by_name, name) : NULL;
}

void sch__wake_for_new_job(struct sch_state *st)
{
	st->wake_pos = st->cluster->entries + 1;
	if (!st->loading)
		st->cluster->limits_usec = st->cluster->now_usec;
}

void sch__wake_for_changes(struct sch_state *st)
{
	sch__wake_for_new_job(st);
	if (!st->loading && sch__since(st, SCH_LEVEL_PLANS))
		SCH_SET(st->cluster, change_pos, st->wake_pos);
}

void sch__note_wide_change(struct sch_state *st)
{
	if (st->loading || !sch__since(st, SCH_LEVEL_RECENT_CHANGES))
		return;
	SCH_SET(st->cluster, wide_change_pos, st->cluster->entries + 1);
	st->cluster->n_change = st->cluster->n_change_entry = 0;
}

void sch__wake(struct sch_state *st)
{
	sch__note_wide_change(st);
	sch__wake_for_changes(st);
}

void sch__pair_key(uint8_t key[12], int64_t moment, uint32_t id)
{
	assert(moment >= 0);
	mu_put_be64(key, (uint64_t)moment);
	mu_put_be32(key + 8, id);
}

size_t sch_job_nodes(const struct sch_state *st, uint32_t id, const char **names, size_t cap)
{
	const struct sch_job *j = sch__job(st, id);
	if (!j || !j->run)
		return 0;
	size_t count = 0;
	for (uint32_t i = 0; i < j->run->alloc_count + j->run->left_count && count < cap; i++) {
		const struct sch_alloc *a =
		    i < j->run->alloc_count ? &j->run->alloc[i] : &j->run->left[i - j->run->alloc_count];
		names[count++] = a->name->text;
	}
	return count;
}

const char *sch_errand_node(const struct sch_state *st, uint32_t id)
{
	const struct sch_job *j = sch__job(st, id);
	return j ? sch__text(sch__rare(j)->errand_node) : NULL;
}

void sch_job_counts(const struct sch_state *st, struct sch_counts *ret)
{
	memset(ret, 0, sizeof(*ret));
	ret->jobs_pending = st->pending;
	ret->jobs_running = st->live_running;
	ret->jobs_completing = st->completing;
	ret->jobs_total = (uint32_t)st->jobs.count;
	ret->jobs_planned = (uint32_t)st->plans.count;
}
