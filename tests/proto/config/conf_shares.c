/* tests/proto/config/conf_shares.c: how shards and MPS units are divided among GPUs, and BlockSizes. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/config/conf.h"
#include "proto/config/conf_print.h"

#define TWO_GPUS "Name=gpu File=/dev/nvidia[0-1]\n"

/* Expected values are the examples of Slurm's GRES guide, or what Slurm 22.05 shows. */
static const struct {
	const char *gres, *gres_conf, *shares, *note;
} divisions[] = {
    {"gpu:2,shard:64", NULL, "shard=32,32", NULL},
    {"shard:8,gpu:2", TWO_GPUS "Name=shard Count=8\n", "shard=4,4", NULL},
    {"gpu:2,shard:8", TWO_GPUS "Name=shard Count=8 File=/dev/nvidia[0-1]\n", "shard=4,4", NULL},
    {"gpu:2,shard:2", TWO_GPUS "name=SHARD file=/dev/nvidia[0-1]\n", "shard=1,1", NULL},
    {"gpu:2,mps:100", TWO_GPUS "Name=mps Count=100 File=/dev/nvidia1 Type=x Cores=0\n", "mps=0,100", NULL},
    {"gpu:a:1,gpu:b:2,shard:8", NULL, "shard:a=2,0,0 shard:b=0,3,3", NULL},
    {"gpu:a:1,gpu:b:2,shard:b:4,shard:a:7", NULL, "shard:a=7,0,0 shard:b=0,2,2", NULL},
    {"gpu:a:1,gpu:b:1,shard:b:4", NULL, "shard:b=0,4", NULL},
    {"gpu:2,shard:x:4", NULL, "shard:x=2,2", NULL},
    {"gpu:2,mps:2500",
     "Name=gpu Type=gtx1080 File=/dev/nvidia0\nName=gpu Type=gtx1070 File=/dev/nvidia1\n"
     "Name=mps Count=1200 File=/dev/nvidia1\nName=mps Count=1300 File=/dev/nvidia0 Flags=all_sharing\n",
     "mps:gtx1080=1300,0+all mps:gtx1070=0,1200+all", NULL},
    {"gpu:2,shard:4,mps:200", TWO_GPUS "Name=shard Count=4 Flags=one_sharing\n", "shard=2,2+one mps=100,100",
     NULL},
    {"gpu:2,shard:8", "AutoDetect=nvml\nName=shard Count=8\n", "shard=4,4", NULL},
    {"gpu:2,shard:8", "AutoDetect=nvml\nName=shard Count=8 File=/dev/nvidia1\n", "shard=0,8",
     "taken as the GPU's index"},
    {"gpu:2,shard:6",
     "Name=gpu MultipleFiles=/dev/g0,/dev/cap[1-2]\nName=gpu MultipleFiles=/dev/g0,/dev/cap[3-4]\n"
     "Name=shard Count=4 MultipleFiles=/dev/g0,/dev/cap[3-4]\nName=shard Count=2 File=/dev/cap1\n",
     "shard=2,4", NULL},
    {"gpu:2,shard:8", TWO_GPUS "Name=shard Count=12 File=/dev/nvidia[0-2]\n", "shard=4,4",
     "/dev/nvidia2 is no GPU of node n1"},
    {"gpu:2,shard:8", TWO_GPUS "Name=shard Count=3 File=/dev/nvidia0\n", "shard=3,0", "gives its GPUs 3"},
    {"gpu:2,shard:6", TWO_GPUS "Name=shard Count=8 File=/dev/nvidia[0-1]\n", "shard=4,2", "gives its GPUs 8"},
    {"shard:8", NULL, "", "only counted"},
};

static const struct {
	const char *lines, *gres_conf, *error;
} mistakes[] = {
    {"NodeName=n1 Gres=gpu:a:1,shard:a:2,shard:b:2", NULL, "of a type that none of its GPUs has"},
    {"NodeName=n1 Gres=gpu:2,shard:8",
     TWO_GPUS "Name=shard Count=4 File=/dev/nvidia0\nName=shard Count=4 File=/dev/nvidia0\n",
     "/dev/nvidia0 of node n1 is on two Name=shard lines"},
    {"NodeName=n1 Gres=gpu:2,shard:8", TWO_GPUS "Name=shard Count=1G File=/dev/nvidia0\n", "at most 65536"},
    {"NodeName=n1 Gres=gpu:2,mps:8", "Name=mps Count=8 Flags=one_sharing,all_sharing\n", "keep one"},
    {"NodeName=n1 Gres=gpu:2,mps:8", "Name=mps Flags=all_sharing\nName=mps Flags=one_sharing\n",
     "hold for all nodes"},
    {"NodeName=n1\nBlockSizes=4,12", NULL, "12 after 4"},
    {"NodeName=n1\nBlockSizes=4,4", NULL, "4 after 4"},
    {"NodeName=n1\nBlockSizes=4,", NULL, "must be node counts"},
    {"NodeName=n1\nBlockSizes=0", NULL, "must be node counts"},
    {"NodeName=n1\nBlockSizes=4 Nodes=n1", NULL, "does not belong"},
    {"NodeName=n1\nPartitionName=p ExclusiveTopo=maybe", NULL, "ExclusiveTopo"},
};

struct files {
	const char *gres_conf;
	struct mu_buf notes;
};

static int read_file(void *arg, const char *name, struct mu_arena *arena, const char **ret,
		     struct mu_err *err)
{
	*ret = ((struct files *)arg)->gres_conf;
	return *ret && strcmp(name, "gres.conf") == 0 ? 0 : MU_ENOENT;
}

static void note(void *arg, const char *text)
{
	mu_buf_printf(&((struct files *)arg)->notes, "%s\n", text);
}

static int parse(struct files *f, const char *lines, struct mu_arena *arena, Mu__Config **ret,
		 struct mu_err *err)
{
	mu_buf_str(&f->notes, "");
	const char *text =
	    mu_arena_printf(arena, "ClusterName=c\nSlurmctldHost=a\nGresTypes=gpu,shard,mps\n%s\n", lines);
	return mu_conf_parse("c", text, read_file, note, f, arena, ret, err);
}

static const char *shares_of(const Mu__NodeConf *node, struct mu_arena *arena)
{
	const char *text = "";
	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresConf *g = node->gres[i];
		if (g->n_gpu_shares)
			text = mu_arena_printf(arena, "%s%s%s%s%s", text, *text ? " " : "", g->name,
					       g->type ? ":" : "", g->type ? g->type : "");
		for (size_t k = 0; k < g->n_gpu_shares; k++)
			text = mu_arena_printf(arena, "%s%c%u", text, k ? ',' : '=', g->gpu_shares[k]);
		if (g->has_all_sharing)
			text = mu_arena_printf(arena, "%s+%s", text, g->all_sharing ? "all" : "one");
	}
	return text;
}

/* CONFIG written as files and read again. */
static Mu__Config *read_again(const Mu__Config *config, struct mu_arena *arena)
{
	struct mu_buf text = {0}, gres = {0}, cgroup = {0};
	struct mu_err err = {0};
	Mu__Config *again;
	cr_assert_eq(mu_conf_write(config, &text, &gres, &cgroup, &err), 0, "%s", err.text);
	struct files f = {.gres_conf = (char *)gres.data};
	cr_assert_eq(mu_conf_parse("c", (char *)text.data, read_file, NULL, &f, arena, &again, &err), 0, "%s",
		     err.text);
	mu_buf_free(&text);
	mu_buf_free(&gres);
	mu_buf_free(&cgroup);
	return again;
}

Test(conf_shares, divisions)
{
	for (size_t i = 0; i < sizeof(divisions) / sizeof(divisions[0]); i++) {
		struct files f = {.gres_conf = divisions[i].gres_conf};
		struct mu_arena arena = {0};
		struct mu_err err = {0};
		Mu__Config *c;
		cr_assert_eq(parse(&f, mu_arena_printf(&arena, "NodeName=n1 Gres=%s", divisions[i].gres),
				   &arena, &c, &err),
			     0, "row %zu: %s", i, err.text);
		cr_expect_str_eq(shares_of(c->node[0], &arena), divisions[i].shares, "row %zu: %s", i,
				 shares_of(c->node[0], &arena));
		const char *notes = (char *)f.notes.data;
		cr_expect(divisions[i].note ? strstr(notes, divisions[i].note) != NULL
					    : !strstr(notes, "shard") && !strstr(notes, "mps"),
			  "row %zu: %s", i, notes);
		cr_expect_str_eq(shares_of(read_again(c, &arena)->node[0], &arena), divisions[i].shares,
				 "row %zu, written and read", i);
		mu_buf_free(&f.notes);
		mu_arena_free(&arena);
	}
}

Test(conf_shares, mistakes)
{
	for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
		struct files f = {.gres_conf = mistakes[i].gres_conf};
		struct mu_arena arena = {0};
		struct mu_err err = {0};
		Mu__Config *c;
		cr_expect(parse(&f, mistakes[i].lines, &arena, &c, &err) &&
			      strstr(err.text, mistakes[i].error),
			  "row %zu: %s", i, err.text);
		mu_buf_free(&f.notes);
		mu_arena_free(&arena);
	}
}

Test(conf_shares, block_sizes)
{
	struct files f = {0};
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__Config *c;
	cr_assert_eq(parse(&f,
			   "NodeName=n[1-61]\nTopologyPlugin=topology/block\nBlockName=a Nodes=n[1-32]\n"
			   "BlockName=b Nodes=n[33-61]\nBlockSizes=30,120",
			   &arena, &c, &err),
		     0, "%s", err.text);
	c = read_again(c, &arena);
	cr_expect(c->n_block_size == 2 && c->block_size[0] == 30 && c->block_size[1] == 120);
	cr_expect(strstr((char *)f.notes.data, "29 nodes, fewer than the 30"), "%s", (char *)f.notes.data);
	mu_buf_free(&f.notes);
	mu_arena_free(&arena);
}
