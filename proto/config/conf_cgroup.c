/* proto/config/conf_cgroup.c: see conf_cgroup.h. */
#include "proto/config/conf_cgroup.h"

#include <stdlib.h>
#include <string.h>

#include "proto/config/conf.h"
#include "proto/config/extra_keys.h"

enum { MILLI = 1000 };

enum key { ALLOWED_RAM, ALLOWED_SWAP, MAX_RAM, MAX_SWAP, MIN_RAM, SWAPPINESS, KEYS };

#define PERCENTAGE "a percentage, such as 100 or 101.5"
static const struct {
	const char *suffixes; /* one of these characters may follow the number */
	uint64_t max;
	bool fraction;
	enum mu_conf_key key, needs;
	const char *expected;
} keys[KEYS] = {
    [ALLOWED_RAM] = {"%", 100000, true, MU_KEY_AllowedRAMSpace, MU_KEY_ConstrainRAMSpace, PERCENTAGE},
    [ALLOWED_SWAP] = {"%", 100000, true, MU_KEY_AllowedSwapSpace, MU_KEY_ConstrainSwapSpace, PERCENTAGE},
    [MAX_RAM] = {"%", 100000, true, MU_KEY_MaxRAMPercent, MU_KEY_ConstrainRAMSpace, PERCENTAGE},
    [MAX_SWAP] = {"%", 100000, true, MU_KEY_MaxSwapPercent, MU_KEY_ConstrainSwapSpace, PERCENTAGE},
    [MIN_RAM] = {"Mm", UINT32_MAX, false, MU_KEY_MinRAMSpace, MU_KEY_ConstrainRAMSpace,
		 "a whole number of megabytes, such as 30"},
    [SWAPPINESS] = {"", 100, false, MU_KEY_MemorySwappiness, MU_KEY_ConstrainSwapSpace,
		    "a whole number from 0 to 100"},
};

/* TEXT in thousandths. Further decimal places are dropped. */
static bool parse_milli(enum key key, const char *text, uint64_t *ret_milli)
{
	size_t digits = strspn(text, "0123456789");
	if (digits == 0 || digits > 10)
		return false;
	uint64_t milli = strtoull(text, NULL, 10) * MILLI;
	text += digits;
	if (*text == '.' && keys[key].fraction) {
		text++;
		for (uint64_t place = MILLI / 10; *text >= '0' && *text <= '9'; place /= 10)
			milli += place * (uint64_t)(*text++ - '0');
	}
	if (*text && strchr(keys[key].suffixes, *text))
		text++;
	if (*text || milli > keys[key].max * MILLI)
		return false;
	*ret_milli = milli;
	return true;
}

/* Gives the default and returns false if the key is not set. */
static bool get_milli(const Mu__Config *config, enum key key, uint64_t *ret_milli)
{
	const char *text = mu_conf_stored(config, keys[key].key);

	parse_milli(key, mu_conf_text(NULL, keys[key].key), ret_milli);
	return text && parse_milli(key, text, ret_milli);
}

int mu_cgroup_conf_check(enum mu_conf_key key, const char *value, struct mu_err *err)
{
	uint64_t milli;
	for (enum key k = 0; k < KEYS; k++)
		if (key == keys[k].key && *value && !parse_milli(k, value, &milli))
			return mu_fail(err, MU_EINVAL, "%s is \"%.80s\", but must be %s",
				       mu_conf_keys[key].name, value, keys[k].expected);
	return 0;
}

static bool is_on_by_task_plugin(const Mu__Config *config, enum mu_conf_key key)
{
	if (!mu_conf_flag(config, key))
		return false;
	if (!mu_conf_is_given(config, MU_KEY_TaskPlugin))
		return true;
	return mu_list_has(mu_conf_TaskPlugin(config), "task/cgroup") && mu_conf_stored(config, key);
}

bool mu_cgroup_conf_is_on(const Mu__Config *config, enum mu_conf_key key)
{
	if (key == MU_KEY_ConstrainDevices)
		return mu_conf_flag(config, key) && !mu_cgroup_conf_is_disabled(config);
	return is_on_by_task_plugin(config, key);
}

bool mu_cgroup_conf_is_required(const Mu__Config *config, enum mu_conf_key key)
{
	return mu_cgroup_conf_is_on(config, key) &&
	       (mu_conf_stored(config, key) || !mu_conf_is_given(config, MU_KEY_TaskPlugin));
}

const char *mu_cgroup_conf_disabled_by(const Mu__Config *config, enum mu_conf_key key)
{
	if (key == MU_KEY_MinRAMSpace && mu_cgroup_conf_is_on(config, MU_KEY_ConstrainSwapSpace))
		return NULL;
	for (enum key k = 0; k < KEYS; k++)
		if (key == keys[k].key && !mu_cgroup_conf_is_on(config, keys[k].needs))
			return mu_conf_keys[keys[k].needs].name;
	return NULL;
}

bool mu_cgroup_conf_is_disabled(const Mu__Config *config)
{
	return strcmp(mu_conf_text(config, MU_KEY_CgroupPlugin), "disabled") == 0;
}

static uint64_t percent_bytes(uint64_t mib, uint64_t percent_milli)
{
	__extension__ unsigned __int128 bytes = (unsigned __int128)mib * percent_milli << 20;
	bytes /= (uint64_t)100 * MILLI;
	return bytes < INT64_MAX ? (uint64_t)bytes : INT64_MAX;
}

/* PERCENT_MILLI of the allocation, at most what CAP_KEY allows of the node and at least MinRAMSpace. 0: no
 * limit. */
static uint64_t bounded_bytes(const Mu__Config *config, enum key cap_key, uint64_t node_mib,
			      uint64_t allocated_mib, uint64_t percent_milli)
{
	uint64_t cap_milli = 0, min_milli = 0;
	bool has_cap = get_milli(config, cap_key, &cap_milli);
	if (!allocated_mib && !has_cap)
		return 0;
	get_milli(config, MIN_RAM, &min_milli);
	/* RealMemory may have been raised since the caller read it. */
	uint64_t cap = percent_bytes(node_mib > allocated_mib ? node_mib : allocated_mib, cap_milli);
	uint64_t bytes = allocated_mib ? percent_bytes(allocated_mib, percent_milli) : cap;
	uint64_t min = min_milli ? min_milli / MILLI << 20 : 1;
	bytes = bytes < cap ? bytes : cap;
	return bytes > min ? bytes : min;
}

void mu_cgroup_conf_limits(const Mu__Config *config, uint64_t node_mib, uint64_t allocated_mib,
			   struct mu_memory_limits *ret)
{
	bool limit_ram = mu_cgroup_conf_is_on(config, MU_KEY_ConstrainRAMSpace);
	bool limit_swap = mu_cgroup_conf_is_on(config, MU_KEY_ConstrainSwapSpace);
	uint64_t ram_milli = (uint64_t)100 * MILLI, swap_milli = 0, swappiness_milli = 0, ram = 0, total = 0;
	if (limit_ram) {
		get_milli(config, ALLOWED_RAM, &ram_milli);
		ram = bounded_bytes(config, MAX_RAM, node_mib, allocated_mib, ram_milli);
	}
	if (limit_swap) {
		get_milli(config, ALLOWED_SWAP, &swap_milli);
		total = bounded_bytes(config, MAX_SWAP, node_mib, allocated_mib, ram_milli + swap_milli);
	}
	/* cgroup.conf(5), ConstrainSwapSpace: without a RAM limit, the limit of RAM plus swap applies to RAM. */
	if (!ram || (total && total < ram))
		ram = total;
	*ret = (struct mu_memory_limits){.ram_bytes = ram};
	if (!ram)
		return;
	ret->soft_bytes = allocated_mib << 20 < ram ? allocated_mib << 20 : 0;
	ret->swap_unlimited = !limit_swap;
	ret->swap_bytes = total ? total - ram : 0;
	ret->has_swappiness = limit_swap && get_milli(config, SWAPPINESS, &swappiness_milli);
	ret->swappiness = (uint32_t)(swappiness_milli / MILLI);
}
