/* sched/apply/answers.c: what each request id was answered, for a day and at most a million: a repeated request
 * never acts twice. An answer never changes, so its row is hashed when it comes and again when it goes, and
 * no hash is kept. The floor is the birth up to which answers may have been forgotten; requests born at or
 * before it are refused.
 *
 * A submission token is one more answer: its nonce is a hash of user and token, and its text marks it and
 * holds a hash of the script. So it is stored, replicated and forgotten like the others. */
#include "sched/apply/answers.h"
#include "sched/row_hash.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/record/intern.h"
#include "sched/state/rows.h"
#include "sched/record/state.h"

#define TOKEN_MARK "token "

static bool is_valid(const Mu__RequestId *id)
{
	return id && id->nonce.len == 16 && id->birth_usec > 0;
}

struct sch_answer *sch__answer_find(const struct sch_state *st, const Mu__RequestId *id)
{
	return is_valid(id) ? sch__answers_get(&st->answers, id->birth_usec, id->nonce.data) : NULL;
}

/* The birth of the latest token with this nonce; 0: there is none. */
static int64_t token_birth(const struct sch_state *st, const uint8_t nonce[16])
{
	return (intptr_t)mu_map_get(&st->tokens, nonce, 16);
}

bool sch__answer_stale(const struct sch_state *st, const Mu__RequestId *id)
{
	if (!is_valid(id))
		return false;
	return id->birth_usec <= st->cluster->answer_floor_usec ||
	       id->birth_usec < st->cluster->now_usec - SCH_ANSWER_AGE_USEC;
}

bool sch_request_is_mistimed(const struct sch_state *st, const Mu__RequestId *id)
{
	return is_valid(id) && (sch__answer_stale(st, id) || id->birth_usec > st->cluster->now_usec + SCH_BIRTH_AHEAD_USEC);
}

/* AT: where the answer stands in the change list, UINT32_MAX where it does not. */
static void count(struct sch_state *st, const struct sch_answer *a, bool gone, struct sch_changes *changes,
		  uint32_t *at)
{
	struct sch_key key;
	struct mu_hash hash;
	sch__answer_key(a, &key);
	if (st->sum_stale) {
		sch__note(changes, at, &key, gone, NULL);
		return;
	}
	mu_buf_reset(&st->scratch->row);
	sch__answer_pack(a, &st->scratch->row);
	sch_row_hash(&key, st->scratch->row.data, st->scratch->row.len, &hash);
	if (gone)
		mu_hash_sum_sub(&st->sum, &hash);
	else
		mu_hash_sum_add(&st->sum, &hash);
	sch__note(changes, at, &key, gone, gone ? NULL : &st->scratch->row);
}

/* FRESH was just noted at FRESH_AT; a request older than any answer that is kept goes again at once. */
static void evict(struct sch_state *st, struct sch_changes *changes, const Mu__RequestId *fresh, uint32_t fresh_at)
{
	for (uint32_t n = 0; n < SCH_EVICT_PER_ANSWER; n++) {
		struct sch_answer *a = sch__answers_next(&st->answers, NULL);
		if (!a || (st->answers.count <= SCH_ANSWERS_MAX &&
			   a->birth_usec >= st->cluster->now_usec - SCH_ANSWER_AGE_USEC))
			return;
		uint32_t at = a == sch__answer_find(st, fresh) ? fresh_at : UINT32_MAX;
		count(st, a, true, changes, &at);
		if (a->birth_usec > st->cluster->answer_floor_usec)
			st->cluster->answer_floor_usec = a->birth_usec;
		if (a->text && token_birth(st, a->nonce) == a->birth_usec)
			mu_map_del(&st->tokens, a->nonce, sizeof(a->nonce));
		sch__str_drop(st, &a->text);
		sch__answers_remove_first(&st->answers);
	}
}

static struct sch_answer *add(struct sch_state *st, int64_t birth_usec, const uint8_t nonce[16], int32_t code,
			      uint32_t job, const char *text, uint64_t pos)
{
	struct sch_answer *a = sch__answers_add(&st->answers, birth_usec, nonce);
	a->code = code;
	a->job = job;
	a->pos = pos;
	a->text = sch__str(st, text);
	if (!code && text && strncmp(text, TOKEN_MARK, strlen(TOKEN_MARK)) == 0 && token_birth(st, nonce) < birth_usec)
		mu_map_put(&st->tokens, nonce, sizeof(a->nonce), (void *)(intptr_t)birth_usec);
	return a;
}

void sch__answer_keep(struct sch_state *st, const Mu__RequestId *id, const struct sch_verdict *v,
		      uint64_t pos, struct sch_changes *changes)
{
	if (!is_valid(id) || sch__answer_find(st, id))
		return;
	struct sch_answer *a = add(st, id->birth_usec, id->nonce.data, v->code, v->job, v->text, pos);
	uint32_t at = UINT32_MAX;
	count(st, a, false, changes, &at);
	evict(st, changes, id, at);
}

void sch__answer_load(struct sch_state *st, const Mu__AnswerRow *row, struct mu_view stored)
{
	if (row->nonce.len != 16 || sch__answers_get(&st->answers, row->birth_usec, row->nonce.data))
		return;
	const struct sch_answer *a = add(st, row->birth_usec, row->nonce.data, row->code, row->job, row->text, row->pos);
	if (!stored.len) {
		count(st, a, false, NULL, NULL);
		return;
	}
	struct sch_key key;
	struct mu_hash hash;
	sch__answer_key(a, &key);
	sch_row_hash(&key, stored.data, stored.len, &hash);
	mu_hash_sum_add(&st->sum, &hash);
}

/* ---- submission tokens ---- */

/* False if E is not a submission with a token. */
static bool token_nonce(const struct sch_state *st, const Mu__Event *e, struct mu_hash *ret)
{
	const Mu__Submitted *s = e->kind_case == MU__EVENT__KIND_SUBMITTED ? e->submitted : NULL;
	struct mu_hasher hasher;
	uint8_t uid[4];
	if (!s || !s->token || !s->spec || !e->author || !sch__since(st, SCH_LEVEL_TOKENS))
		return false;
	mu_put_be32(uid, e->author->uid);
	mu_hasher_init(&hasher);
	mu_hasher_add(&hasher, uid, sizeof(uid));
	mu_hasher_add(&hasher, s->token, strlen(s->token));
	mu_hasher_done(&hasher, ret);
	return true;
}

/* What a retry has in common with the first try: the script and its arguments. The environment and
 * relative times differ. */
static const char *token_text(const Mu__Submitted *s, struct mu_arena *arena)
{
	const Mu__JobSpec *spec = s->spec;
	ProtobufCBinaryData script = s->filtered && s->filtered->has_script_hash ? s->filtered->script_hash : spec->script_hash;
	char hex[2 * MU_HASH_BYTES + 1];
	struct mu_hasher hasher;
	struct mu_hash hash;
	mu_hasher_init(&hasher);
	if (script.len)
		mu_hasher_add(&hasher, script.data, script.len);
	for (size_t i = 0; i < spec->n_argv; i++) {
		mu_hasher_add(&hasher, "", 1);
		if (spec->argv[i].len)
			mu_hasher_add(&hasher, spec->argv[i].data, spec->argv[i].len);
	}
	mu_hasher_done(&hasher, &hash);
	mu_hash_print(&hash, hex);
	return mu_arena_printf(arena, TOKEN_MARK "%.32s", hex);
}

const struct sch_answer *sch__token_find(const struct sch_state *st, const Mu__Event *e)
{
	struct mu_hash nonce;
	const struct sch_answer *a =
	    token_nonce(st, e, &nonce) ? sch__answers_get(&st->answers, token_birth(st, nonce.b), nonce.b) : NULL;
	return a && a->birth_usec >= st->cluster->now_usec - SCH_ANSWER_AGE_USEC ? a : NULL;
}

int sch__token_match(const struct sch_answer *first, const Mu__Event *e, struct mu_arena *arena,
		     struct mu_err *err)
{
	if (strcmp(sch__text(first->text), token_text(e->submitted, arena)) == 0)
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "This --token was used for job %u, which has a different script or arguments; use a "
		       "new token for each job",
		       first->job);
}

void sch__token_keep(struct sch_state *st, const Mu__Event *e, uint32_t job, uint64_t pos,
		     struct sch_changes *changes)
{
	struct mu_hash nonce;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	if (!token_nonce(st, e, &nonce))
		return;
	struct sch_verdict verdict = {.job = job};
	const char *text = token_text(e->submitted, &st->scratch->event);
	memcpy(verdict.text, text, strlen(text));
	id.birth_usec = st->cluster->now_usec;
	id.nonce = (ProtobufCBinaryData){16, nonce.b};
	sch__answer_keep(st, &id, &verdict, pos, changes);
}
