/* tests/fuzz/step.c: what an agent reads from srun. The input is taken once as a stream of frames, and once as
 * the payload of a step request, whose texts go to their parsers. */
#include <assert.h>
#include <string.h>

#include "proto/value/pattern.h"
#include "log/net/stream.h"
#include "proto/layout/near.h"
#include "proto/schema/pb.h"
#include "proto/schema/wire.pb-c.h"
#include "proto/value/multiprog.h"
#include "tests/fuzz/fuzz.h"

enum { TASKS = 3, GPUS = 4 };

static const char *text_of(ProtobufCBinaryData bytes, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%.*s", (int)bytes.len, bytes.len ? (char *)bytes.data : "");
}

static void bind_cpus(const char *text, enum mu_spread spread, uint32_t cpus_per_task, struct mu_arena *arena)
{
	static const struct mu_cpu_shape shape = {2, 2, 2};
	struct mu_bits allowed = {0}, masks[TASKS] = {0};
	struct mu_bind bind = {0};

	mu_bits_parse(&allowed, "1-6", 7);
	if (mu_bind_parse(text, arena, &bind, NULL) == 0) {
		(void)mu_bind_masks(&shape, &allowed, TASKS, cpus_per_task, &bind, spread, masks, NULL);
		mu_bind_free(&bind);
	}
	for (int i = 0; i < TASKS; i++)
		mu_bits_free(&masks[i]);
	mu_bits_free(&allowed);
}

static void bind_devices(const Mu__StepAsk *ask, struct mu_arena *arena)
{
	bool close[GPUS] = {true};
	uint32_t given[GPUS] = {0};
	struct mu_near gpus = {0}, memory = {0};
	struct mu_bits chosen = {0};

	if (ask->gpu_bind && mu_gpu_bind_parse(ask->gpu_bind, arena, &gpus, NULL) == 0) {
		mu_near_gpus(&gpus, 1, GPUS, close, given, &chosen);
		mu_bind_free(&gpus.list);
	}
	if (ask->mem_bind && mu_mem_bind_parse(ask->mem_bind, arena, &memory, NULL) == 0) {
		(void)mu_near_mems(&memory, 1);
		mu_bind_free(&memory.list);
	}
	mu_bits_free(&chosen);
}

static void parse_step(struct mu_view payload, struct mu_arena *arena)
{
	static const struct mu_pattern_words words = {.job = 1, .user = "u", .job_name = "j", .node = "n"};
	static const uint32_t cpus[] = {4, 2, 8};
	const Mu__StepAsk *ask =
	    (Mu__StepAsk *)mu_pb_unpack(&mu__step_ask__descriptor, payload.data, payload.len, arena);
	MU_CLEANUP(mu_buf_free) struct mu_buf path = {0};
	struct mu_distribution distribution = {0};
	struct mu_multiprog programs;
	struct mu_layout layout;
	char **argv;
	size_t argc;

	if (!ask || (ask->distribution && mu_distribution_parse(ask->distribution, &distribution, NULL)))
		return;
	struct mu_layout_ask wish = {.nodes = 3,
				     .cpus = cpus,
				     .tasks = ask->ntasks % 64,
				     .cpus_per_task = ask->cpus_per_task,
				     .tasks_per_node = ask->ntasks_per_node,
				     .overcommit = ask->overcommit,
				     .spread = distribution.nodes,
				     .plane = distribution.plane};
	if (wish.spread != MU_SPREAD_ARBITRARY && mu_layout_make(&wish, arena, &layout, NULL) == 0)
		assert(layout.tasks_on[0] + layout.tasks_on[1] + layout.tasks_on[2] == wish.tasks);
	if (ask->cpu_bind)
		bind_cpus(ask->cpu_bind, distribution.sockets, 1 + ask->cpus_per_task % 8, arena);
	bind_devices(ask, arena);
	mu_pattern_expand(text_of(ask->std_out, arena), "/w", &words, &path);
	(void)mu_pattern_shared(text_of(ask->std_out, arena));
	if (ask->n_argv &&
	    mu_multiprog_parse(text_of(ask->argv[0], arena), strlen(text_of(ask->argv[0], arena)), arena,
			       &programs, NULL) == 0)
		(void)mu_multiprog_words(&programs, ask->relative, arena, &argv, &argc, NULL);
}

static void take_frame(const struct stream_frame *frame, struct mu_buf *message, struct stream_credit *credit)
{
	static const ProtobufCMessageDescriptor *const types[] = {
	    &mu__step_ask__descriptor,	 &mu__step_granted__descriptor, &mu__step_ended__descriptor,
	    &mu__task_ended__descriptor, &mu__attach_ask__descriptor,	&mu__usage_reply__descriptor};
	struct mu_arena arena = {0};
	uint32_t bytes;

	assert(frame->payload.len <= STREAM_MAX);
	if (stream_get_u32(frame, &bytes) == 0 && stream_received(credit, bytes) == 0)
		(void)stream_consumed(credit, bytes);
	assert(credit->left <= credit->window);
	if (stream_join(message, frame) == 0)
		return;
	(void)mu_pb_unpack(types[frame->channel % (sizeof types / sizeof types[0])], message->data,
			   message->len, &arena);
	mu_buf_reset(message);
	mu_arena_free(&arena);
}

/* The number of frames in the input when it arrives PIECE bytes at a time. */
static size_t read_frames(const uint8_t *data, size_t size, size_t piece)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf message = {0};
	MU_CLEANUP(stream_reader_free) struct stream_reader reader = {0};
	struct stream_credit credit;
	struct stream_frame frame;
	size_t frames = 0;
	int code = 0;

	stream_credit_init(&credit, STREAM_CREDIT);
	for (size_t at = 0; at < size && code == 0; at += piece) {
		stream_feed(&reader, data + at, size - at < piece ? size - at : piece);
		for (; (code = stream_next(&reader, &frame)) == 1; frames++)
			take_frame(&frame, &message, &credit);
	}
	return frames;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct mu_arena arena = {0};

	assert(read_frames(data, size, size) == read_frames(data, size, 7));
	parse_step((struct mu_view){data, size}, &arena);
	mu_arena_free(&arena);
	return 0;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
	return fuzz_mutate_message(&mu__step_ask__descriptor, data, size, max_size, seed);
}
