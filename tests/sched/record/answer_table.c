/* The table of answers beside an ordered map that gets the same changes. */
#include <criterion/criterion.h>
#include <string.h>

#include "sched/record/answer_table.h"

enum { KEY_BYTES = 24, ANSWERS = 20000 };

static void expect_same(const struct sch_answer_table *table, const struct mu_map *model)
{
	const struct sch_answer *a = NULL;
	const uint8_t *key = NULL;
	size_t len = 0;

	cr_assert_eq(table->count, model->count);
	while (mu_map_seek(model, key, len, key != NULL, &key, &len)) {
		a = sch__answers_next(table, a);
		cr_assert_not_null(a);
		cr_assert_eq((uint64_t)a->birth_usec, mu_get_be64(key));
		cr_assert_arr_eq(a->nonce, key + 8, sizeof(a->nonce));
		cr_assert_eq(a->job, mu_get_be32(a->nonce + 8));
		cr_assert_eq(sch__answers_get(table, a->birth_usec, a->nonce), a);
	}
	cr_assert_null(sch__answers_next(table, a));
}

static void remove_first(struct sch_answer_table *table, struct mu_map *model)
{
	const uint8_t *first;
	uint8_t key[KEY_BYTES];

	cr_assert_not_null(mu_map_seek(model, NULL, 0, 0, &first, NULL));
	memcpy(key, first, sizeof(key));
	mu_map_del(model, key, sizeof(key));
	sch__answers_remove_first(table);
	cr_assert_null(sch__answers_get(table, (int64_t)mu_get_be64(key), key + 8));
}

Test(answer_table, follows_a_map)
{
	/* How far births rise with each answer, how far they scatter, and how many answers are kept. */
	static const struct {
		uint64_t step, scatter;
		size_t kept;
	} rows[] = {{1, 1, ANSWERS}, {0, 1, ANSWERS}, {1, 300, 1000}, {0, 100000, 500}, {1, 5, 0}};

	for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++) {
		struct sch_answer_table table = {0};
		struct mu_map model = {0};
		for (uint32_t i = 1; i <= ANSWERS; i++) {
			uint64_t mixed = i * UINT64_C(0x9e3779b97f4a7c15);
			int64_t birth = (int64_t)(1 + i * rows[r].step + (mixed >> 20) % rows[r].scatter);
			uint8_t key[KEY_BYTES] = {0};
			mu_put_be64(key, (uint64_t)birth);
			mu_put_be64(key + 8, mixed);
			mu_put_be32(key + 16, i);
			cr_assert_null(sch__answers_get(&table, birth, key + 8));
			sch__answers_add(&table, birth, key + 8)->job = i;
			mu_map_put(&model, key, sizeof(key), &model);
			if (model.count > rows[r].kept)
				remove_first(&table, &model);
			if (i % (ANSWERS / 4) == 0)
				expect_same(&table, &model);
		}
		sch__answers_done(&table);
		mu_map_clear(&model);
		cr_assert_eq(table.count, 0);
	}
}
