/* The packed map beside a mu_map that gets the same changes. */
#include <criterion/criterion.h>
#include <string.h>

#include "sched/record/packed_map.h"

enum { KEY_BYTES = 4, KEYS = 3000, CHANGES = 40000 };

static void expect_same_seek(const struct sch_packed_map *map, const struct mu_map *model, const uint8_t *key,
			     size_t len, bool after)
{
	struct sch_packed_walk walk;
	const uint8_t *expected = NULL;
	void *value = mu_map_seek(model, key, len, after, &expected, NULL);

	cr_assert_eq(sch__packed_seek(map, key, len, after, &walk), value);
	if (value)
		cr_assert_arr_eq(walk.key, expected, KEY_BYTES);
}

static void expect_same_entries(const struct sch_packed_map *map, const struct mu_map *model)
{
	struct sch_packed_walk walk;
	const uint8_t *key = NULL;
	size_t len = 0;
	void *value = sch__packed_seek(map, NULL, 0, false, &walk);

	cr_assert_eq(map->count, model->count);
	for (void *expected; (expected = mu_map_seek(model, key, len, key != NULL, &key, &len));) {
		cr_assert_eq(value, expected);
		cr_assert_arr_eq(walk.key, key, KEY_BYTES);
		value = sch__packed_next(&walk);
	}
	cr_assert_null(value);
}

Test(packed_map, follows_a_map)
{
	static char values[CHANGES];
	struct sch_packed_map map = {.key_bytes = KEY_BYTES};
	struct mu_map model = {0};
	uint32_t draw = 1;

	for (uint32_t i = 0; i < CHANGES; i++) {
		uint8_t key[KEY_BYTES + 1] = {0};
		uint32_t phase =
		    i / (CHANGES / 8) % 4; /* ascending, random, mostly removing, removing in order */

		draw = draw * 1664525 + 1013904223;
		uint32_t number = (phase % 3 == 0 ? i : draw >> 8) % KEYS;

		mu_put_be32(key, number == 0 ? UINT32_MAX : number * 37);
		if (phase < 2 || (phase == 2 && i % 8 == 0)) {
			sch__packed_put(&map, key, &values[i]);
			mu_map_put(&model, key, KEY_BYTES, &values[i]);
		} else {
			sch__packed_remove(&map, key);
			mu_map_del(&model, key, KEY_BYTES);
		}
		cr_assert_eq(sch__packed_get(&map, key), mu_map_get(&model, key, KEY_BYTES));
		expect_same_seek(&map, &model, key, i % (KEY_BYTES + 2), draw >> 31);
		if (i % 1000 == 0)
			expect_same_entries(&map, &model);
	}
	cr_assert_eq(map.count, 0);
	cr_assert_eq(map.blocks.count, 0);
}

Test(packed_map, clear_leaves_an_empty_map)
{
	struct sch_packed_map map = {.key_bytes = KEY_BYTES};
	uint8_t key[KEY_BYTES];

	for (uint32_t i = 0; i < KEYS; i++) {
		mu_put_be32(key, i);
		sch__packed_put(&map, key, &map);
	}
	sch__packed_clear(&map);
	cr_assert_eq(map.count, 0);
	cr_assert_null(sch__packed_get(&map, key));
}
