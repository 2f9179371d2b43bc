/* proto/config/billing.c: see billing.h. */
#include "proto/config/billing.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/fixed.h"
#include "proto/config/keys.h"
#include "proto/config/line_keys.h"

enum { WEIGHT_ONE = 1000000000, NAME_BYTES_MAX = 128 };

enum mu_billing_mode mu_billing_mode(const Mu__Config *config)
{
	if (mu_conf_PriorityFlags_MAX_TRES_GRES(config))
		return MU_BILLING_MAX_AND_GRES;
	return mu_conf_PriorityFlags_MAX_TRES(config) ? MU_BILLING_MAX : MU_BILLING_SUM;
}

/* Reads a number such as 0.25, in parts of WEIGHT_ONE. */
static uint64_t read_weight(const char *text, const char **ret_end)
{
	char *end;
	uint64_t weight = strtoull(text, &end, 10) * WEIGHT_ONE;
	uint64_t place = WEIGHT_ONE / 10;

	if (*end == '.')
		for (end++; *end >= '0' && *end <= '9'; end++, place /= 10)
			weight += (uint64_t)(*end - '0') * place;
	*ret_end = end;
	return weight;
}

static uint64_t cost_of(const struct mu_billed *billed, const char *name, const char *weight_text)
{
	const char *suffix;
	uint64_t weight = read_weight(weight_text, &suffix);
	uint64_t unit = 1;
	bool is_memory = strcmp(name, "mem") == 0;

	if (is_memory && (*suffix == 'G' || *suffix == 'g'))
		unit = 1024;
	if (is_memory && (*suffix == 'T' || *suffix == 't'))
		unit = UINT64_C(1024) * 1024;
	return mu_fixed_muldiv(weight, billed->amount(billed->arg, name), unit);
}

/* Whether NAME is billed on top of the others. Of the rest, only the most expensive is. */
static bool adds_up(enum mu_billing_mode mode, const char *name)
{
	if (mode == MU_BILLING_SUM || strncmp(name, "license/", strlen("license/")) == 0)
		return true;
	return mode == MU_BILLING_MAX_AND_GRES && strncmp(name, "gres/", strlen("gres/")) == 0;
}

uint64_t mu_billing(const Mu__PartitionConf *partition, const struct mu_billed *billed)
{
	const char *item = partition ? mu_partition_TRESBillingWeights(partition) : NULL;
	uint64_t sum = 0;
	uint64_t most = 0;
	uint64_t discount = 0;

	if (!item || !*item)
		return billed->amount(billed->arg, "cpu");
	for (; *item; item += strcspn(item, ","), item += strnlen(item, 1)) {
		char name[NAME_BYTES_MAX];
		size_t len = strcspn(item, "=,");

		if (item[len] != '=' || len >= sizeof name)
			continue;
		for (size_t i = 0; i < len; i++)
			name[i] = (char)(item[i] >= 'A' && item[i] <= 'Z' ? item[i] - 'A' + 'a' : item[i]);
		name[len] = 0;
		const char *weight = item + len + 1;
		bool is_discount = *weight == '-' && billed->discounts;
		uint64_t cost = cost_of(billed, name, is_discount ? weight + 1 : weight);

		if (is_discount)
			discount = mu_fixed_add(discount, adds_up(billed->mode, name) ? cost : 0);
		else if (adds_up(billed->mode, name))
			sum = mu_fixed_add(sum, cost);
		else if (cost > most)
			most = cost;
	}
	sum = mu_fixed_add(sum, most);
	return sum > discount ? (sum - discount) / WEIGHT_ONE : 0;
}
