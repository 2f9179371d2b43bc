/* tests/sched/runner/recorded.c: recorded streams: "MUL1", then per event be64 time, be32 length, bytes; at the end
 * be64 0, be32 0 and the digest. */
#include <stdio.h>
#include <string.h>

#include "sched/sim/capture.h"
#include "tests/sched/runner/story.h"

bool story_record(const struct harness *h, const char *path)
{
	uint8_t head[12];
	FILE *f = fopen(path, "we");
	if (!f)
		return false;
	fwrite("MUL1", 1, 4, f);
	for (size_t i = 0; i < h->count; i++) {
		mu_put_be64(head, (uint64_t)h->event[i].time_usec);
		mu_put_be32(head + 8, (uint32_t)h->event[i].len);
		fwrite(head, 1, sizeof(head), f);
		fwrite(h->event[i].bytes, 1, h->event[i].len, f);
	}
	memset(head, 0, sizeof(head));
	fwrite(head, 1, sizeof(head), f);
	fwrite(h->event[h->count - 1].digest.b, 1, MU_HASH_BYTES, f);
	return fclose(f) == 0;
}

static bool capture_reproduces(struct story *s, const struct mu_buf *file)
{
	struct mu_err err = {0};
	Mu__Event *recorded = NULL, *again = NULL;
	bool equal = false;

	if (sch_capture_check(file->data, file->len, &s->arena, &equal, &recorded, &again, &err))
		return wrong(s, "the capture cannot be checked: %s", err.text);
	return equal || wrong(s, "the capture is decided otherwise");
}

bool expect_capture(struct story *s, char **word)
{
	enum { TRIES = 200 };
	MU_CLEANUP(mu_buf_free) struct mu_buf file = {0};
	struct sch_capture_figures figures;
	struct mu_err err = {0};
	Mu__Event *decision = NULL;

	sch_decide(s->h.st, s->h.budget, &s->arena, &decision);
	if (!decision)
		return wrong(s, "there is nothing to decide");
	if (sch_capture_make(s->h.st, decision, 0, TRIES, &file, &figures, &err))
		return wrong(s, "no capture: %s", err.text);
	for (size_t i = 0; word[i]; i++)
		if (memmem(file.data, file.len, word[i], strlen(word[i])))
			return wrong(s, "the capture contains %s", word[i]);
	return capture_reproduces(s, &file);
}

/* A capture: 1 equal, 0 different, -1 the file is none. */
static int replay_capture(const char *path)
{
	static uint8_t bytes[1024 * 1024];
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__Event *recorded, *again;
	bool equal = false;
	FILE *f = fopen(path, "re");
	size_t len = f ? fread(bytes, 1, sizeof(bytes), f) : 0;
	if (f)
		fclose(f);
	if (!sch_capture_is(bytes, len))
		return -1;
	int code = sch_capture_check(bytes, len, &arena, &equal, &recorded, &again, &err);
	mu_arena_free(&arena);
	printf("%s %s: a capture%s%s\n", equal ? "ok" : "FAILED", path,
	       code ? ": " : "", err.text);
	return equal;
}

/* The last digest alone says nothing about the jobs that have left the state by then. */
static unsigned long long sum_of_digests(const struct harness *h)
{
	uint64_t sum = 0;
	for (size_t i = 0; i < h->count; i++)
		sum += mu_get_be64(h->event[i].digest.b);
	return sum;
}

bool story_replay(const char *path)
{
	int captured = replay_capture(path);
	if (captured >= 0)
		return captured;
	static uint8_t bytes[4 * 1024 * 1024];
	uint8_t head[12];
	struct mu_hash want, have;
	struct harness h;
	FILE *f = fopen(path, "re");
	h_open(&h, false);
	bool ok = f && fread(head, 1, 4, f) == 4 && memcmp(head, "MUL1", 4) == 0;
	while (ok && fread(head, 1, sizeof(head), f) == sizeof(head) && mu_get_be64(head)) {
		uint32_t len = mu_get_be32(head + 8);
		h.now_usec = (int64_t)mu_get_be64(head);
		ok = len <= sizeof(bytes) && fread(bytes, 1, len, f) == len &&
		     h_apply_bytes(&h, bytes, len) != MU_EVERSION;
	}
	ok = ok && fread(want.b, 1, sizeof(want.b), f) == sizeof(want.b);
	sch_digest(h.st, &have);
	ok = ok && memcmp(&want, &have, sizeof(want)) == 0;
	printf("%s %s: %zu events, sum of digests %016llx\n", ok ? "ok" : "FAILED", path, h.count,
	       sum_of_digests(&h));
	if (f)
		fclose(f);
	h_close(&h);
	return ok;
}
