/* Runs scenario files line by line. tests/sched/README.md describes their language.
 *
 * Usage: scenario FILE...            run; exit with 1 after a failed expectation, invariant or check
 *        scenario --record FILE OUT  run, and write the event stream with its final digest
 *        scenario --replay LOG...    apply recorded streams and compare their digests; decide captures again
 *        scenario --describe         print the feature version and the fields that `event` can set */
#include <stdlib.h>
#include <string.h>

#include "tests/sched/runner/agents.h"
#include "tests/sched/runner/event_words.h"
#include "tests/sched/runner/labels.h"
#include "tests/sched/runner/story.h"
#include "tests/site/checks/check.h"

static bool run_line(struct story *s, char *line)
{
	char *word[WORDS], *save = NULL;
	size_t n = 0;
	line[strcspn(line, "#\n")] = 0;
	for (char *w = strtok_r(line, " \t", &save); w && n < WORDS; w = strtok_r(NULL, " \t", &save))
		word[n++] = w;
	if (n < 3 || strcmp(word[0], "repeat") != 0)
		return !n || story_run_words(s, word, n);
	for (unsigned long left = strtoul(word[1], NULL, 10); left > 0; left--)
		if (!story_run_words(s, word + 2, n - 2))
			return false;
	return true;
}

static void before_entry(struct harness *h, struct mu_view event)
{
	checks_before((struct story *)h, event);
}

static void after_entry(struct harness *h)
{
	checks_after((struct story *)h);
	agents_note_changes((struct story *)h);
}

static bool run_file(struct story *s, const char *path)
{
	char line[4096];
	FILE *f = fopen(path, "re");
	memset(s, 0, sizeof(*s));
	h_open(&s->h, true);
	s->h.before = before_entry;
	s->h.after = after_entry;
	mu_buf_str(&s->conf, "");
	s->start_usec = s->h.now_usec;
	s->file = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
	s->show = getenv("SHOW") != NULL;
	bool ok = f != NULL || wrong(s, "cannot be read");
	while (f && ok && fgets(line, sizeof(line), f)) {
		s->line++;
		ok = run_line(s, line);
	}
	if (f)
		fclose(f);
	ok = ok && checks_finish(s) && h_replay(&s->h);
	if (s->h.failure[0])
		fprintf(stderr, "FAILED %s (line %u)\n", s->h.failure, s->line);
	return ok;
}

static void close_story(struct story *s)
{
	checks_close(s);
	agents_close(s);
	labels_close(s);
	h_close(&s->h);
	mu_arena_free(&s->arena);
	mu_buf_free(&s->conf);
	mu_buf_free(&s->gres);
}

static bool record(const char *scenario, const char *out)
{
	struct story s;
	bool ok = run_file(&s, scenario) && story_record(&s.h, out);
	close_story(&s);
	return ok;
}

int main(int argc, char **argv)
{
	bool ok = true;
	if (argc == 4 && strcmp(argv[1], "--record") == 0)
		return record(argv[2], argv[3]) ? 0 : 1;
	if (argc == 2 && strcmp(argv[1], "--describe") == 0) {
		describe_events();
		return 0;
	}
	if (argc > 1 && strcmp(argv[1], "--replay") == 0) {
		for (int i = 2; i < argc; i++)
			ok = story_replay(argv[i]) && ok;
		return ok && argc > 2 ? 0 : 1;
	}
	for (int i = 1; i < argc; i++) {
		struct story s;
		bool good = run_file(&s, argv[i]);
		printf("%s %s: %zu events\n", good ? "ok" : "FAILED", argv[i], s.h.count);
		ok = ok && good;
		close_story(&s);
	}
	return ok && argc > 1 ? 0 : 1;
}
