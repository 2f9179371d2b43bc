/* tests/proto: arrays, dependencies, resources; refused cases beside accepted
 * ones. */
#include <criterion/criterion.h>
#include <stdint.h>
#include <string.h>

#include "proto/value/array.h"
#include "proto/value/depend.h"
#include "proto/value/states.h"
#include "proto/value/tres.h"

#define ROWS(table) (sizeof(table) / sizeof((table)[0]))

/* Tasks by ordinal say the same as the set of indexes; sets of them are cut, joined, packed. */
static void check_tasks(const char *text)
{
	struct mu_array a = {0};
	struct mu_tasks t = {0};
	struct mu_runs all = {0}, odd = {0}, both, rest, back;
	struct mu_buf out = {0}, again = {0};
	uint32_t packed[4096], n = 0;
	cr_assert_eq(mu_array_parse(text, 1001, &a, NULL), 0);
	cr_assert_eq(mu_tasks_parse(text, 1001, &t, NULL), 0, "%s", text);
	cr_assert_eq(t.total, mu_bits_count(&a.tasks), "%s has %u tasks", text, t.total);
	cr_assert_eq(t.throttle, a.throttle);
	for (uint32_t i = mu_bits_next(&a.tasks, 0); i != UINT32_MAX;
	     i = mu_bits_next(&a.tasks, i + 1), n++) {
		cr_assert_eq(mu_tasks_index(&t, n), i, "%s: task %u", text, n);
		cr_assert_eq(mu_tasks_ordinal(&t, i), n);
		cr_assert_eq(mu_tasks_below(&t, i), n);
		if (n % 2)
			mu_runs_add(&odd, n, n + 1);
	}
	for (uint32_t i = 0; i < 1001; i++)
		cr_assert_eq(mu_tasks_ordinal(&t, i) != UINT32_MAX, mu_bits_test(&a.tasks, i), "%s: %u", text,
			     i);
	mu_runs_add(&all, 0, t.total);
	mu_runs_cut(&all, &odd, &both, &rest);
	cr_assert_eq(both.total, odd.total);
	cr_assert_eq(rest.total, t.total - odd.total);
	mu_runs_free(&both);
	mu_runs_or(&rest, &odd);
	cr_assert_eq(mu_runs_count(&rest), 1, "%s: joined again", text);
	mu_runs_print(&rest, &t, t.throttle, &out);
	mu_array_print(&a.tasks, a.throttle, &again);
	cr_assert_str_eq((char *)out.data, (char *)again.data);
	mu_buf_reset(&out);
	mu_buf_reset(&again);
	mu_bits_free(&a.tasks);
	for (uint32_t k = 0; k < t.total; k++)
		if (mu_runs_has(&odd, k))
			mu_bits_set(&a.tasks, mu_tasks_index(&t, k));
	mu_runs_print(&odd, &t, 0, &out);
	mu_array_print(&a.tasks, 0, &again);
	cr_assert(!odd.total || !strcmp((char *)out.data, (char *)again.data), "%s printed %s", text,
		  (char *)out.data);
	mu_runs_pack(&odd, packed);
	cr_assert(mu_runs_unpack(packed, 2 * mu_runs_count(&odd), t.total, &back));
	cr_assert_eq(back.total, odd.total);
	cr_assert(!odd.total || !mu_runs_unpack(packed, 2 * mu_runs_count(&odd), 1, &both) || t.total == 1);
	for (uint32_t k = 0; k < t.total; k++)
		cr_assert_eq(mu_runs_remove(&all, k), true);
	cr_assert_eq(mu_runs_next(&all, 0), UINT32_MAX);
	cr_assert(!mu_runs_remove(&all, 0));
	mu_runs_free(&all);
	mu_runs_free(&odd);
	mu_runs_free(&rest);
	mu_runs_free(&back);
	mu_buf_free(&out);
	mu_buf_free(&again);
	mu_tasks_free(&t);
	mu_array_free(&a);
}

Test(grammar, arrays)
{
	static const struct {
		const char *text, *shown; /* NULL: refused */
	} row[] = {
	    {"0-9:2%3", "0-8:2%3"},
	    {"[1-3]", "1-3"},
	    {"1,1,2", "1-2"},
	    {"007-009", "7-9"},
	    {"1-3%0", "1-3"},
	    {"5", "5"},
	    {"0", "0"},
	    {"1-5,7%2", "1-5,7%2"},
	    {"0-15:4", "0-12:4"},
	    {"1,3", "1,3"},
	    {"1,3,5", "1-5:2"},
	    {"1000", "1000"},
	    {"[1,4-6%2]", "1,4-6%2"},
	    {"3-3:9", "3"},
	    {"5-3", NULL},
	    {"0-4:0", NULL},
	    {"1001", NULL},
	    {"0-1001", NULL},
	    {"", NULL},
	    {"[1-3", NULL},
	    {"1-3]", NULL},
	    {"a", NULL},
	    {"1-", NULL},
	    {"-1", NULL},
	    {"1,", NULL},
	    {"1,,2", NULL},
	    {"1%", NULL},
	    {"1%x", NULL},
	    {"%3", NULL},
	    {"1-3:", NULL},
	    {"1 2", NULL},
	    {"99999999999999999999", NULL},
	    {"1-3%2%2", NULL},
	    {"1:2", NULL},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		struct mu_array a = {.throttle = 77};
		struct mu_err err = {0};
		struct mu_buf out = {0};
		int rc = mu_array_parse(row[i].text, 1001, &a, &err);
		cr_assert_eq(rc, row[i].shown ? 0 : MU_EARRAY, "%s gives %d", row[i].text, rc);
		cr_assert(!rc || strstr(err.text, row[i].text), "%s", err.text);
		cr_assert(!rc || a.throttle == 77);
		if (!rc) {
			check_tasks(row[i].text);
			mu_array_print(&a.tasks, a.throttle, &out);
			cr_assert_str_eq((char *)out.data, row[i].shown);
		}
		mu_array_free(&a);
		mu_buf_free(&out);
	}
}

Test(grammar, dependencies_shown)
{
	static const struct {
		const char *text, *state, *shown;
	} row[] = {{"afterany:123", "u", "afterany:123(unfulfilled)"},
		   {"afterok:1:2,after:3+5", "fux", "afterok:2(unfulfilled),after:3+5(failed)"},
		   {"afterok:1?singleton", "xu", "afterok:1(failed)?singleton(unfulfilled)"},
		   {"afterok:1", "f", ""},
		   {"afterok:1?afterok:2", "xf", ""},
		   {"afterok:1:1", "uu", "afterok:1(unfulfilled)"},
		   {"afterok:1", NULL, "afterok:1"},
		   {"afterok:1", "uu", "afterok:1"}};
	for (size_t i = 0; i < sizeof(row) / sizeof(row[0]); i++) {
		struct mu_arena arena = {0};
		struct mu_buf out = {0};
		mu_buf_str(&out, "");
		mu_depends_show(row[i].text, row[i].state, NULL, 0, &arena, &out);
		cr_assert_str_eq((const char *)out.data, row[i].shown);
		mu_buf_free(&out);
		mu_arena_free(&arena);
	}
}

Test(grammar, dependencies)
{
	static const struct {
		const char *text, *shown; /* NULL: refused */
		bool any;
	} row[] = {
	    {"afterok:1:2_3,afterany:4", "afterok:1 afterok:2_3 afterany:4", false},
	    {"after:10+5", "after:10+5", false},
	    {"singleton", "singleton", false},
	    {"afterok:1?afterok:2", "afterok:1 afterok:2", true},
	    {"AFTEROK:1", "afterok:1", false},
	    {"aftercorr:7", "aftercorr:7", false},
	    {"afternotok:7_*", "afternotok:7_*", false},
	    {"expand:3", "expand:3", false},
	    {"after:1+5:2+6", "after:1+5 after:2+6", false},
	    {"", "", false},
	    {"afterburstbuffer:2", "afterburstbuffer:2", false},
	    {"singleton,afterok:4", "singleton afterok:4", false},
	    {"nosuch:1", NULL, false},
	    {"afterok", NULL, false},
	    {"afterok:", NULL, false},
	    {"afterok:0", NULL, false},
	    {"afterok:x", NULL, false},
	    {"afterok:1,", NULL, false},
	    {"afterok:1?afterok:2,afterok:3", NULL, false},
	    {"singleton:3", NULL, false},
	    {"afterok:1+5", NULL, false},
	    {"42", NULL, false},
	    {",", NULL, false},
	    {"afterok:1 afterok:2", NULL, false},
	    {"afterok:99999999999", NULL, false},
	    {"after:1+", NULL, false},
	    {"afterok:1_", NULL, false},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		struct mu_arena arena = {0};
		struct mu_buf out = {0};
		struct mu_err err = {0};
		struct mu_depends d = {0};
		int rc = mu_depends_parse(row[i].text, &arena, &d, &err);
		cr_assert_eq(rc, row[i].shown ? 0 : MU_EDEPENDENCY, "%s gives %d", row[i].text, rc);
		mu_buf_str(&out, "");
		for (size_t k = 0; k < d.count; k++) {
			mu_buf_str(&out, k ? " " : "");
			mu_depend_print(&d.item[k], &out);
		}
		if (!rc) {
			cr_assert_str_eq((char *)out.data, row[i].shown);
			cr_assert_eq(d.any, row[i].any);
		} else {
			cr_assert(*err.text);
		}
		mu_buf_free(&out);
		mu_arena_free(&arena);
	}
}

Test(grammar, resources)
{
	static const struct {
		const char *text, *by_id, *by_name; /* NULL: refused */
	} row[] = {
	    {"cpu=1,mem=50M,node=1,billing=1,gres/gpu=2", "cpu=1,mem=50M,node=1,billing=1,gres/gpu=2",
	     "billing=1,cpu=1,gres/gpu=2,mem=50M,node=1"},
	    {"MEM=4096,CPU=2", "cpu=2,mem=4G", "cpu=2,mem=4G"},
	    {"gres/gpu:A100=1,cpu=1,cpu=2", "cpu=3,gres/gpu:A100=1", "cpu=3,gres/gpu:A100=1"},
	    {"", "", ""},
	    {"cpu=0", "", ""},
	    {"cpu", NULL, NULL},
	    {"=1", NULL, NULL},
	    {"cpu=x", NULL, NULL},
	    {"mem=x", NULL, NULL},
	    {"cpu=1,,mem=1", NULL, NULL},
	    {"cpu=-1", NULL, NULL},
	    {"cpu=99999999999999999999", NULL, NULL},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		struct mu_arena arena = {0};
		struct mu_buf out = {0};
		struct mu_err err = {0};
		struct mu_tres tres = {0};
		int rc = mu_tres_parse(row[i].text, &arena, &tres, &err);
		cr_assert_eq(rc, row[i].by_id ? 0 : MU_EINVAL, "%s gives %d", row[i].text, rc);
		if (!rc) {
			mu_tres_print(&tres, MU_TRES_BY_ID, 0, &out);
			cr_assert_str_eq((char *)out.data, row[i].by_id);
			mu_buf_reset(&out);
			mu_tres_print(&tres, MU_TRES_BY_NAME, 0, &out);
			cr_assert_str_eq((char *)out.data, row[i].by_name);
		} else {
			cr_assert(*err.text && err.code == MU_EINVAL);
		}
		mu_buf_free(&out);
		mu_arena_free(&arena);
	}
}
