/* The memory keys of cgroup.conf. Expected limits are worked out from cgroup.conf(5). */
#include "proto/config/conf_cgroup.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "proto/config/conf.h"

struct files {
	const char *cgroup_conf;
	char notes[1024];
};

static int read_file(void *arg, const char *name, struct mu_arena *arena, const char **ret,
		     struct mu_err *err)
{
	if (strcmp(name, "cgroup.conf") != 0)
		return mu_fail(err, MU_ENOENT, "no %s", name);
	*ret = mu_arena_strdup(arena, ((struct files *)arg)->cgroup_conf);
	return 0;
}

static void add_note(void *arg, const char *sentence)
{
	struct files *f = arg;
	snprintf(f->notes + strlen(f->notes), sizeof f->notes - strlen(f->notes), "%s", sentence);
}

static int parse(struct files *f, struct mu_arena *arena, Mu__Config **ret, struct mu_err *err)
{
	return mu_conf_parse("c", "ClusterName=c\nSlurmctldHost=a\nNodeName=n\n", read_file, add_note, f,
			     arena, ret, err);
}

Test(conf_cgroup, limits)
{
	enum { NODE_MIB = 10000, UNLIMITED = -1 };
	static const struct {
		const char *text;
		int allocated_mib, ram_mib, soft_mib, swap_mib;
	} rows[] = {
	    {"", 1000, 1000, 0, 0},
	    {"", 10, 30, 10, 0},
	    {"", 0, 0, 0, 0},
	    {"MinRAMSpace=200M", 100, 200, 100, 0},
	    {"AllowedRAMSpace=101.5", 1000, 1015, 1000, 0},
	    {"allowedramspace=50%\r\n", 1000, 500, 0, 0},
	    {"AllowedRAMSpace=200", 8000, 10000, 8000, 0},
	    {"AllowedSwapSpace=50.5", 1000, 1000, 0, 505},
	    {"AllowedRAMSpace=110 AllowedSwapSpace=20", 1000, 1100, 1000, 200},
	    {"AllowedSwapSpace=100", 8000, 8000, 0, 2000},
	    {"AllowedSwapSpace=100 MaxRAMPercent=50 MaxSwapPercent=70", 8000, 5000, 0, 2000},
	    {"MaxSwapPercent=10", 2000, 1000, 0, 0},
	    {"MaxRAMPercent=90", 0, 9000, 0, 0},
	    {"ConstrainSwapSpace=no", 1000, 1000, 0, UNLIMITED},
	    {"ConstrainRAMSpace=no", 1000, 0, 0, 0},
	    {"ConstrainRAMSpace=no ConstrainSwapSpace=yes AllowedRAMSpace=10 AllowedSwapSpace=25", 1000, 1250,
	     1000, 0},
	};
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct files f = {rows[i].text, ""};
		struct mu_arena arena = {0};
		struct mu_err err = {0};
		struct mu_memory_limits m;
		Mu__Config *config;
		cr_assert_eq(parse(&f, &arena, &config, &err), 0, "%s: %s", rows[i].text, err.text);
		mu_cgroup_conf_limits(config, NODE_MIB, (uint64_t)rows[i].allocated_mib, &m);
		cr_expect_eq(m.ram_bytes, (uint64_t)rows[i].ram_mib << 20, "RAM of row %zu", i);
		cr_expect_eq(m.soft_bytes, (uint64_t)rows[i].soft_mib << 20, "soft limit of row %zu", i);
		cr_expect_eq(m.swap_unlimited ? UNLIMITED : (int)(m.swap_bytes >> 20), rows[i].swap_mib,
			     "swap of row %zu", i);
		mu_arena_free(&arena);
	}
}

Test(conf_cgroup, errors_and_keys_without_effect)
{
	static const struct {
		const char *text, *error, *note;
	} rows[] = {
	    {"\nAllowedRAMSpace=lots",
	     "cgroup.conf line 2: AllowedRAMSpace is \"lots\", but must be a percentage", ""},
	    {"AllowedSwapSpace=-1", "must be a percentage", ""},
	    {"AllowedSwapSpace=1,5", "must be a percentage", ""},
	    {"MemorySwappiness=101", "from 0 to 100", ""},
	    {"MinRAMSpace=1G", "megabytes", ""},
	    {"AllowedRAMSpace=105 ConstrainSwapSpace=yes CgroupPlugin=autodetect IgnoreSystemd=no", NULL, ""},
	    {"CgroupAutomount=yes MaxKmemPercent=5", NULL,
	     "cgroup.conf: accepted, but without effect: CgroupAutomount, MaxKmemPercent"},
	    {"ConstrainSwapSpace=no AllowedSwapSpace=5", NULL,
	     "cgroup.conf: accepted, but without effect: AllowedSwapSpace (needs ConstrainSwapSpace=yes)"},
	    {"MemorySwappiness=5", NULL,
	     "cgroup.conf: accepted, but without effect: MemorySwappiness (on nodes with cgroup v2)"},
	};
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct files f = {rows[i].text, ""};
		struct mu_arena arena = {0};
		struct mu_err err = {0};
		Mu__Config *config;
		cr_expect_eq(parse(&f, &arena, &config, &err), rows[i].error ? MU_EINVAL : 0, "%s",
			     rows[i].text);
		cr_expect(!rows[i].error || strstr(err.text, rows[i].error), "%s: %s", rows[i].text,
			  err.text);
		cr_expect_str_eq(f.notes, rows[i].note, "%s: %s", rows[i].text, f.notes);
		mu_arena_free(&arena);
	}
}
