/* cli/step/sbcast_tree.c: see sbcast_tree.h. */
#include "cli/step/sbcast_tree.h"

#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <unistd.h>

#include "cli/client/agent_wait.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "log/broadcast/tree.h"
#include "log/os/clock.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/value/hostlist.h"
#include "proto/value/units.h"

enum {
	NODES_MAX = 65536,
	/* A busy disk can hold up a write for longer than the usual MessageTimeout. */
	DEFAULT_TIMEOUT_SEC = 60,
	REVIEW_MSEC = 1000,
};

/* One file on its way. */
struct sending {
	struct cli *cli;
	const char *destination;
	Mu__BroadcastAsk ask;
	struct broadcast_tree *tree;
	bool *is_named; /* for each node of ask: an error was printed */
	struct cli_job job;
	struct cli_agent_wait *wait; /* for each node of ask; NULL once no node is waited for any more */
};

/* ---- options: as in Slurm, 0 selects the default, and an invalid value does not stop the copy ---- */

static uint32_t read_number(struct cli *c, const char *option, const char *text, uint32_t fallback)
{
	int64_t number = 0;

	if (text && *text && mu_number_parse(option, text, 0, UINT32_MAX, &number, NULL))
		cli_warning(c, "%s=%s is not a number from 0 to %u; using %u", option, text, UINT32_MAX,
			    fallback);
	return number ? (uint32_t)number : fallback;
}

static uint32_t read_width(struct cli *c, const char *text)
{
	uint32_t configured = c->conf.tree_width ? c->conf.tree_width : (uint32_t)mu_conf_TreeWidth(NULL);

	return text && strcasecmp(text, "off") == 0 ? NODES_MAX
						    : read_number(c, "--treewidth", text, configured);
}

static uint32_t read_block_bytes(struct cli *c, const char *text)
{
	char *unit = NULL;

	if (!text || !*text)
		return BROADCAST_BLOCK_MAX;
	uint64_t size = strtoull(text, &unit, 10);

	size = MIN(size, BROADCAST_BLOCK_MAX);
	if (strcasecmp(unit, "k") == 0) {
		size <<= 10;
	} else if (strcasecmp(unit, "m") == 0) {
		size <<= 20;
	} else if (*unit || !isdigit((unsigned char)*text)) {
		cli_warning(c, "--size=%s is not a size such as 4096, 32k or 1m; using the default", text);
		size = 0;
	}
	return size ? (uint32_t)MIN(size, BROADCAST_BLOCK_MAX) : BROADCAST_BLOCK_MAX;
}

static bool read_compress(struct cli *c, const struct cli_given *given)
{
	if (!given)
		return false;
	if (!given->value || !*given->value || strcasecmp(given->value, "lz4") == 0)
		return true;
	if (strcasecmp(given->value, "none") != 0)
		cli_warning(c, "--compress=%s is neither lz4 nor none; the file is not compressed",
			    given->value);
	return false;
}

/* ---- nodes ---- */

/* The job's nodes that LIST names, or all of them. DOORS has room for all. */
static int select_nodes(struct cli *c, const Mu__JobRow *row, const char *list, struct cli_door *doors,
			size_t *ret_count, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map allocated = {0}, listed = {0};
	char **names = NULL;
	size_t name_count = 0, count = 0;

	if (list && mu_hostlist_expand(list, NODES_MAX, &c->arena, &names, &name_count, err))
		return mu_wrap(err, "--nodelist");
	for (size_t i = 0; i < row->n_alloc; i++)
		mu_map_put_str(&allocated, row->alloc[i]->node, row->alloc[i]);
	for (size_t i = 0; i < name_count; i++) {
		if (!mu_map_get_str(&allocated, names[i]))
			return mu_fail(err, MU_ENODENAME, "--nodelist: %s is not one of the job's nodes, %s",
				       names[i], row->node_list);
		mu_map_put_str(&listed, names[i], names[i]);
	}
	for (size_t i = 0; i < row->n_alloc; i++)
		if (!list || mu_map_get_str(&listed, row->alloc[i]->node))
			doors[count++].node = row->alloc[i]->node;
	if (!count)
		return mu_fail(err, MU_ENODENAME, "--nodelist is empty; the job's nodes are %s",
			       row->node_list);
	*ret_count = count;
	return 0;
}

int sbcast_tree_plan(struct cli *c, const struct cli_args *args, const struct cli_job *job,
		     Mu__BroadcastAsk *ret, struct mu_err *err)
{
	struct cli_door *doors = mu_arena_alloc(&c->arena, (job->row->n_alloc + 1) * sizeof *doors);
	Mu__BroadcastAsk ask = MU__BROADCAST_ASK__INIT;

	if (select_nodes(c, job->row, cli_args_value(args, OPT_bcast_nodelist), doors, &ask.n_node, err) ||
	    cli_doors_find(c, doors, ask.n_node, err))
		return err->code;
	ask.node = (Mu__BroadcastNode **)mu_arena_alloc(&c->arena, ask.n_node * sizeof(Mu__BroadcastNode *));
	for (size_t i = 0; i < ask.n_node; i++) {
		Mu__BroadcastNode node = MU__BROADCAST_NODE__INIT;

		node.name = (char *)doors[i].node;
		node.addr = (char *)doors[i].addr;
		node.port = doors[i].port;
		ask.node[i] = mu_arena_dup(&c->arena, &node, sizeof node);
	}
	ask.replace = cli_args_has(args, OPT_bcast_force);
	ask.has_modified_sec = ask.has_accessed_sec = cli_args_has(args, OPT_bcast_preserve);
	ask.width = read_width(c, cli_args_value(args, OPT_bcast_fanout));
	ask.block_bytes = read_block_bytes(c, cli_args_value(args, OPT_bcast_size));
	ask.compress = read_compress(c, cli_args_last(args, OPT_bcast_compress));
	ask.timeout_sec = read_number(c, "--timeout", cli_args_value(args, OPT_bcast_timeout),
				      MAX(c->conf.message_timeout_sec, DEFAULT_TIMEOUT_SEC));
	ask.port_range = (char *)c->conf.port_range;
	*ret = ask;
	return 0;
}

/* ---- sending ---- */

static int describe_file(struct cli *c, const struct sbcast_file *file, const struct stat *st,
			 Mu__BroadcastAsk *ask, struct mu_err *err)
{
	const char *path = file->destination;
	char directory[PATH_MAX];

	if (path[0] != '/') {
		if (!getcwd(directory, sizeof directory))
			return mu_fail(err, MU_EIO, "the current directory: %s; give %s as an absolute path",
				       strerror(errno), path);
		path = mu_arena_printf(&c->arena, "%s/%s", directory, path);
	}
	ask->path = (ProtobufCBinaryData){strlen(path), (uint8_t *)path};
	ask->size_bytes = (uint64_t)st->st_size;
	ask->mode = st->st_mode & 07777;
	ask->modified_sec = st->st_mtim.tv_sec;
	ask->accessed_sec = st->st_atim.tv_sec;
	if (file->is_library)
		ask->replace = ask->create_directory = true;
	return 0;
}

static bool job_has_ended(struct cli *c, struct cli_job job)
{
	struct mu_err err = {0};
	int rc = cli_job_ask(c, &job, 2, 0, &err);

	return cli_job_is_gone(&job, rc, NULL);
}

static bool is_awaited(const struct sending *s, const Mu__BroadcastFailure *failure)
{
	return s->wait && failure && (failure->code == MU_ECONNECT || failure->code == MU_ETIMEOUT);
}

/* The index of a node whose agent has not answered, or the number of nodes. */
static size_t find_awaited_node(const struct sending *s)
{
	size_t i = 0;

	while (i < s->ask.n_node && !is_awaited(s, broadcast_tree_failure(s->tree, i + 1)))
		i++;
	return i;
}

static bool wait_for_node(struct sending *s, size_t index)
{
	const Mu__BroadcastNode *node = s->ask.node[index];
	const struct cli_door door = {node->name, node->addr, node->port};

	while (cli_agent_wait(s->cli, &s->job, node->name, &s->wait[index])) {
		if (cli_door_answers(s->cli, &door))
			return true;
		clock_sleep_msec(REVIEW_MSEC);
	}
	return false;
}

static void print_new_failures(struct sending *s)
{
	for (size_t i = 0; i < s->ask.n_node; i++) {
		const Mu__BroadcastFailure *failure = broadcast_tree_failure(s->tree, i + 1);

		if (!failure || s->is_named[i] || is_awaited(s, failure))
			continue;
		cli_error(s->cli, "%s: %s: %s", s->ask.node[i]->name, s->destination, failure->text);
		s->is_named[i] = true;
	}
}

/* Returns MU_ECONNECT, before any node has committed its copy, if an agent is to be waited for. */
static int run_tree(struct sending *s, struct mu_err *err)
{
	struct pollfd news = {broadcast_tree_wake_fd(s->tree), POLLIN, 0};
	int64_t reviewed_msec = cli_mono_msec();
	struct broadcast_status status;
	bool commit = false, doubts_job = false;

	while (broadcast_tree_advance(s->tree, s->ask.size_bytes, commit, &status, err) == 0) {
		if (status.is_committed)
			return 0;
		if (!commit && status.failed_nodes && find_awaited_node(s) < s->ask.n_node)
			return MU_ECONNECT;
		if (status.met_unknown_job)
			doubts_job = true;
		if (cli_mono_msec() - reviewed_msec > REVIEW_MSEC) {
			print_new_failures(s);
			if (doubts_job && job_has_ended(s->cli, s->job))
				return mu_fail(err, MU_EALREADYDONE, "job %u has ended", s->job.job);
			doubts_job = false;
			reviewed_msec = cli_mono_msec();
		}
		if (status.is_stored && !commit)
			commit = true;
		else
			(void)poll(&news, 1, BROADCAST_TICK_MSEC);
	}
	return err->code;
}

/* After a wait, the broadcast starts again as a whole, because nodes may share the destination. */
static int send_to_all(struct sending *s, const struct broadcast_sender *sender, const struct stat *st,
		       struct mu_err *err)
{
	while ((s->tree = broadcast_tree_new(sender, &s->ask, STDIN_FILENO, st, err))) {
		int rc = run_tree(s, err);

		if (rc != MU_ECONNECT)
			return rc;
		size_t awaited = find_awaited_node(s);

		broadcast_tree_free(s->tree);
		if (!wait_for_node(s, awaited))
			s->wait = NULL;
	}
	return err->code;
}

bool sbcast_tree_send(struct cli *c, const struct cli_args *args, const struct cli_job *job,
		      Mu__BroadcastAsk *plan, const struct sbcast_file *file, const struct stat *st)
{
	const struct broadcast_sender sender = {
	    .job = job->job, .job_key = job->key, .run_dir = c->conf.run_dir};
	struct sending s = {.cli = c, .destination = file->destination, .ask = *plan, .job = *job};
	struct mu_err err = {0};

	s.is_named = mu_arena_alloc(&c->arena, s.ask.n_node * sizeof *s.is_named);
	if (!cli_args_has(args, OPT_bcast_timeout))
		s.wait = mu_arena_alloc(&c->arena, s.ask.n_node * sizeof *s.wait);
	bool has_finished =
	    describe_file(c, file, st, &s.ask, &err) == 0 && send_to_all(&s, &sender, st, &err) == 0;

	s.wait = NULL;
	if (s.tree)
		print_new_failures(&s);
	if (!has_finished)
		cli_error(c, "Can't send `%s`: %s", file->source, err.text);
	plan->n_node = 0;
	for (size_t i = 0; has_finished && i < s.ask.n_node; i++)
		if (!s.is_named[i])
			plan->node[plan->n_node++] = s.ask.node[i];
	broadcast_tree_free(s.tree);
	return plan->n_node == s.ask.n_node;
}
