/* A node that several events of one entry change is reported once, as the last of them leaves it. */
#include <criterion/criterion.h>

#include "proto/config/conf.h"
#include "proto/schema/level.h"
#include "proto/schema/pb.h"
#include "sched/sched.h"

static struct sch_state *state;
static struct sch_changes changes = {.keep_rows = true};
static struct sch_at at = {.pos = 1, .time_usec = 1700000000000000};
static struct mu_arena arena;

static void apply(Mu__Event event)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__Author author = MU__AUTHOR__INIT;
	struct sch_verdict verdict;

	author.has_operator_ = author.operator_ = true;
	event.base = (ProtobufCMessage){.descriptor = &mu__event__descriptor};
	event.author = &author;
	mu_pb_pack(&event.base, &bytes);
	cr_assert_eq(sch_evolve(state, &at, bytes.data, bytes.len, &verdict, &changes, NULL), 0);
	cr_assert_eq(verdict.code, 0, "%s", verdict.text);
	at.n++;
}

static void end_entry(void)
{
	struct mu_hash kept, walked;

	sch_entry_done(state, at.pos++, at.time_usec, &changes);
	at.n = 0;
	sch_digest(state, &kept);
	sch_digest_walk(state, &walked);
	cr_expect_arr_eq(&kept, &walked, sizeof kept);
}

static Mu__Config *config_with(const char *nodes)
{
	const char *text = mu_arena_printf(&arena, "ClusterName=c\nSlurmctldHost=c1\nNodeName=%s\n", nodes);
	Mu__Config *config = NULL;

	cr_assert_eq(mu_conf_parse("muster.conf", text, NULL, NULL, NULL, &arena, &config, NULL), 0);
	return config;
}

static void drain(char *node, char *reason)
{
	Mu__NodeUpdate update = MU__NODE_UPDATE__INIT;

	update.node = &node;
	update.n_node = 1;
	update.state = "DRAIN";
	update.reason = reason;
	apply((Mu__Event){.kind_case = MU__EVENT__KIND_NODE_UPDATE, .node_update = &update});
}

static void set_up(void)
{
	Mu__Founded founded = MU__FOUNDED__INIT;

	state = sch_state_new();
	founded.name = "c";
	founded.has_cluster_id = founded.has_level = true;
	founded.cluster_id = (ProtobufCBinaryData){16, (uint8_t *)"0123456789abcdef"};
	founded.level = MU_LEVEL;
	founded.config = config_with("n[1-2]");
	apply((Mu__Event){.kind_case = MU__EVENT__KIND_FOUNDED, .founded = &founded});
	end_entry();
	sch_changes_reset(&changes);
}

static void tear_down(void)
{
	sch_changes_free(&changes);
	sch_state_free(state);
	mu_arena_free(&arena);
}

TestSuite(shared_rows, .init = set_up, .fini = tear_down);

/* The node's reason in the one change of it, or "gone". */
static const char *reported(const char *node)
{
	const char *reason = NULL;

	for (size_t i = 0; i < changes.count; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
		const struct sch_key *key = &changes.v[i].key;

		if (key->kind != SCH_ROW_NODE || memcmp(key->bytes, node, key->len) != 0)
			continue;
		cr_expect_null(reason, "%s is reported twice", node);
		reason = "gone";
		if (changes.v[i].gone)
			continue;
		cr_assert_eq(sch_changes_row(state, &changes, i, &row), 0);
		ProtobufCMessage *decoded =
		    mu_pb_unpack(&mu__node_row__descriptor, row.data, row.len, &arena);

		reason = ((Mu__NodeRow *)decoded)->reason;
	}
	return reason ? reason : "";
}

Test(shared_rows, changed_twice)
{
	drain("n1", "first");
	drain("n1", "second");
	end_entry();
	cr_expect_str_eq(reported("n1"), "second");
}

Test(shared_rows, changed_and_removed)
{
	Mu__ConfigSet set = MU__CONFIG_SET__INIT;

	drain("n1", "first");
	drain("n2", "leaves");
	set.config = config_with("n1");
	apply((Mu__Event){.kind_case = MU__EVENT__KIND_CONFIG_SET, .config_set = &set});
	drain("n1", "second");
	end_entry();
	cr_expect_str_eq(reported("n1"), "second");
	cr_expect_str_eq(reported("n2"), "gone");
}
