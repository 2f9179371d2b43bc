/* tests/growth/main.c: prints the growth table, and fails if a cost grows more than its row allows.
 *
 *     growth [WORD [COLUMN]]     only the rows whose name contains WORD, and only one column
 *
 * Each row is measured on a site of the usual sizes, on one site for each size where that size is ten times as large,
 * and on a site where all are. The last shows costs that are the product of two sizes. */
#include <assert.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/growth/growth.h"
#include "tests/growth/meter.h"

enum {
	FACTOR = 10,
	GROWING_RATIO = 15,
	SEARCH_TIME_RATIO = 30,
	FLAT_RATIO = 3, /* deeper trees and colder caches cost something */
	REPEATS = 10,	/* a cost is too high if it is so each time */
	COLUMNS = SIZES + 1,
	LINES_MAX = 256,
};

static const struct {
	const char *heading;
	uint32_t usual;
} sizes[SIZES] = {
    [SIZE_JOBS] = {"jobs", 500},	   [SIZE_DEPENDENCIES] = {"depend", 40},
    [SIZE_ASSOCIATIONS] = {"assocs", 200}, [SIZE_RESERVATIONS] = {"resvs", 90},
    [SIZE_NODES] = {"nodes", 200},	   [SIZE_STEPS] = {"steps", 300},
    [SIZE_HISTORY] = {"history", 200},	   [SIZE_TRIGGERS] = {"trigger", 90},
};

struct cell {
	struct site_cost usual, large;
};

struct line {
	char name[96];
	const struct growth_row *row;
	uint32_t kind; /* of its event or query; 0 for a call */
	bool is_query;
	struct site_cost usual;
	struct cell cell[COLUMNS];
};

static struct line lines[LINES_MAX];
static size_t line_count;

static void add_lines(const char *word, const char *type, uint32_t kind, bool is_query,
		      const struct growth_row *rows)
{
	for (const struct growth_row *row = rows; row->what; row++) {
		assert(line_count < LINES_MAX);
		struct line *line = &lines[line_count];

		*line = (struct line){.row = row, .kind = kind, .is_query = is_query};
		(void)snprintf(line->name, sizeof line->name, "%s: %s", type, row->what);
		if (strstr(line->name, word))
			line_count++;
	}
}

static void collect_lines(const char *word)
{
#define MU_EVENT(NAME, field, ...)                            \
	if (!growth_##field[0].what)                          \
		site_fail("the event " #field " has no row"); \
	add_lines(word, #field, MU__EVENT__KIND_##NAME, false, growth_##field);
#include "proto/schema/events.def"
#undef MU_EVENT
	add_lines(word, "call", 0, false, growth_calls);
	for (unsigned i = 0; i < mu__what__descriptor.n_values; i++) {
		const ProtobufCEnumValue *what = &mu__what__descriptor.values[i];

		add_lines(word, what->name, (uint32_t)what->value, true,
			  growth_query_rows((Mu__What)what->value));
	}
}

/* ---- measuring ---- */

static struct site_cost run_here(struct site *s, const struct line *line)
{
	s->cost = (struct site_cost){0};
	s->measured_kind = s->changed_kinds = 0;
	line->row->run(s);
	if (!s->cost.total || s->measured_kind != line->kind)
		site_fail("%s: measures no request of that type", line->name);
	if (line->row->changes && !(s->changed_kinds & 1u << line->row->changes))
		site_fail("%s: changed no row of kind %u", line->name, line->row->changes);
	return s->cost;
}

/* The child leaves the query database alone, whose threads it does not have. */
static struct site_cost run_in_child(struct site *s, const struct line *line)
{
	static struct site_cost *shared;
	int status = 0;

	if (!shared)
		shared =
		    mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert(shared != MAP_FAILED);
	pid_t child = fork();

	if (child == 0) {
		meter_open();
		/* This takes the page faults that any first request would have. */
		site_apply(s, request_submit(s, USER_BUSY, "full"));
		*shared = run_here(s, line);
		_exit(0);
	}
	if (child < 0 || waitpid(child, &status, 0) != child || status)
		site_fail("%s: cannot be measured (wait status %d)", line->name, status);
	return *shared;
}

static struct site_cost measure(struct site *s, const struct line *line)
{
	return line->is_query ? run_here(s, line) : run_in_child(s, line);
}

static unsigned sizes_of(unsigned column)
{
	return column < SIZES ? 1u << column : EVERY_SIZE;
}

static bool may_grow(const struct line *line, unsigned column)
{
	return line->row->grows & sizes_of(column);
}

static bool is_sliced(const struct line *line, unsigned column)
{
	return may_grow(line, column) && !(line->row->grows & ~line->row->sliced & sizes_of(column));
}

static uint64_t noise_of(const struct cell *cell)
{
	return meter_noise(cell->large.faults - MIN(cell->usual.faults, cell->large.faults));
}

/* A search passes over a copy of the whole state many times, and only the usual one fits the processor's caches. */
static unsigned growing_ratio(const struct line *line)
{
	bool searches = line->is_query && line->row->grows == EVERY_SIZE;

	return searches && meter_counts_time() ? SEARCH_TIME_RATIO : GROWING_RATIO;
}

static uint64_t allowed_total(const struct line *line, unsigned column)
{
	unsigned ratio = may_grow(line, column) ? growing_ratio(line) : FLAT_RATIO;

	return ratio * line->cell[column].usual.total + noise_of(&line->cell[column]);
}

static const char *heading_of(unsigned column)
{
	return column < SIZES ? sizes[column].heading : "all";
}

static bool total_is_too_high(const struct line *line, unsigned column)
{
	return line->cell[column].large.total > allowed_total(line, column);
}

/* One pause of a virtual machine can cause this. After two in a row, repeating would only take long. */
static bool is_beyond_noise(const struct line *line, unsigned column)
{
	return line->cell[column].large.total > 2 * allowed_total(line, column) + 200 * meter_noise(0);
}

static bool longest_is_too_high(const struct line *line, unsigned column)
{
	const struct cell *cell = &line->cell[column];

	return is_sliced(line, column) &&
	       cell->large.longest > FLAT_RATIO * cell->usual.longest + noise_of(cell);
}

static bool fails(const struct line *line, unsigned column)
{
	return total_is_too_high(line, column) || longest_is_too_high(line, column);
}

static void open_site(struct site *s, unsigned enlarged)
{
	uint32_t size[SIZES];

	for (unsigned i = 0; i < SIZES; i++)
		size[i] = sizes[i].usual * (enlarged & 1u << i ? FACTOR : 1);
	site_open(s, size);
}

static void measure_column(struct site *usual, unsigned column)
{
	struct site large;

	open_site(&large, sizes_of(column));
	for (struct line *line = lines; line < lines + line_count; line++) {
		struct cell *cell = &line->cell[column];

		if (line->row->grows == EVERY_SIZE && column < SIZES)
			continue; /* The last column says it all. */
		*cell = (struct cell){line->usual, measure(&large, line)};
		/* The machine's speed changes with its load, so both sides are measured again, one after the other. */
		for (unsigned i = 0; i < REPEATS && fails(line, column); i++) {
			bool was_beyond_noise = is_beyond_noise(line, column);

			if (was_beyond_noise)
				(void)fprintf(stderr, "%s, %s: measuring again after a cost of %.0f\n",
					      line->name, heading_of(column),
					      (double)cell->large.total / 1e3);
			cell->usual = measure(usual, line);
			cell->large = measure(&large, line);
			if (was_beyond_noise && is_beyond_noise(line, column))
				break;
		}
	}
	site_close(&large);
}

/* ---- printing ---- */

static char mark_of(const struct line *line, unsigned column)
{
	if (fails(line, column))
		return '!';
	if (is_sliced(line, column))
		return 's';
	return may_grow(line, column) ? '+' : ' ';
}

static void print_table(void)
{
	printf("Costs are %s. The ratios are for %d times the size.\n", meter_unit(), FACTOR);
	printf("+ may grow, s may grow but in slices, ! grows too much. The last column is the longest entry "
	       "or page.\n\n");
	printf("%-62s %7s", "", "usual");
	for (unsigned column = 0; column < COLUMNS; column++)
		printf(" %7s", heading_of(column));
	printf(" %8s\n%-62s %7s", "longest", "usual size", "");
	for (unsigned column = 0; column < SIZES; column++)
		printf(" %7u", sizes[column].usual);
	printf("\n");
	for (const struct line *line = lines; line < lines + line_count; line++) {
		printf("%-62s %7.0f", line->name, (double)line->usual.total / 1e3);
		for (unsigned column = 0; column < COLUMNS; column++) {
			const struct cell *cell = &line->cell[column];

			if (cell->usual.total)
				printf(" %6.1f%c", (double)cell->large.total / (double)cell->usual.total,
				       mark_of(line, column));
			else
				printf(" %7s", "");
		}
		printf(" %8.0f\n", (double)line->cell[SIZES].large.longest / 1e3);
	}
}

static unsigned print_failures(void)
{
	unsigned count = 0;

	for (const struct line *line = lines; line < lines + line_count; line++) {
		for (unsigned column = 0; column < COLUMNS; column++) {
			const struct cell *cell = &line->cell[column];

			if (total_is_too_high(line, column))
				printf("FAILED %s: with %s, the cost grows from %.0f to %.0f\n", line->name,
				       heading_of(column), (double)cell->usual.total / 1e3,
				       (double)cell->large.total / 1e3);
			else if (longest_is_too_high(line, column))
				printf("FAILED %s: with %s, the longest event grows from %.0f to %.0f\n",
				       line->name, heading_of(column), (double)cell->usual.longest / 1e3,
				       (double)cell->large.longest / 1e3);
			else
				continue;
			count++;
		}
	}
	return count;
}

int main(int argc, char **argv)
{
	struct site usual;

	/* As in musterd. */
	(void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
	(void)mallopt(M_TRIM_THRESHOLD, 64 << 20);
	collect_lines(argc > 1 ? argv[1] : "");
	if (!line_count)
		site_fail("no row has that name");
	meter_open();
	open_site(&usual, FLAT);
	for (struct line *line = lines; line < lines + line_count; line++) {
		struct site_cost first = measure(&usual, line);
		struct site_cost second = measure(&usual, line);

		line->usual = first.total < second.total ? first : second;
	}
	for (unsigned column = 0; column < COLUMNS; column++)
		if (argc <= 2 || strcmp(argv[2], heading_of(column)) == 0)
			measure_column(&usual, column);
	site_close(&usual);
	print_table();
	return print_failures() ? 1 : 0;
}
