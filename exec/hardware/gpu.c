/* exec/hardware/gpu.c: the watcher of GPUs, and what its sources share. */
#include "exec/hardware/gpu.h"

#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "exec/common/spool.h"
#include "exec/hardware/gpu_host.h"
#include "log/net/stream.h"
#include "proto/schema/pb.h"
#include "proto/value/gpu_monitor.h"

static const struct exe_gpu_source *const all[] = {&exe_gpu_nvml, &exe_gpu_proc, &exe_gpu_kfd};

const struct exe_gpu_source *exe_gpu_source_find(const char *word)
{
	for (size_t i = 0; word && i < sizeof all / sizeof *all; i++)
		if (strcasecmp(all[i]->word, word) == 0)
			return all[i];
	return NULL;
}

const struct exe_gpu_source *exe_gpu_detect(const char *root, struct mu_arena *arena, Mu__GpuReport *report,
					    struct mu_err *err)
{
	const Mu__GpuReport blank = *report;
	struct mu_err first = {0};
	uint32_t condition = MU_GPU_NO_DRIVER;
	for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
		/* If NVML is installed but fails, the driver's files would list cards that cannot be used. */
		if (all[i] == &exe_gpu_proc && first.code != MU_ENOENT)
			continue;
		int code = all[i]->open(root, arena, report, i ? err : &first);
		if (code == 0 && (report->n_card || report->trouble))
			return all[i];
		if (i == 0 ? code != MU_ENOENT : code == 0 && first.code == MU_ENOENT)
			condition = report->driver_condition;
		*report = blank;
	}
	report->has_driver_condition = 1;
	report->driver_condition = condition;
	mu_fail(err, MU_ENOENT, "no NVIDIA or AMD GPU found%s%s", first.code ? "; " : "", first.text);
	return NULL;
}

static const struct exe_gpu_source *source_of(const Mu__GpuCard *card)
{
	if (card->by_nvml)
		return &exe_gpu_nvml;
	return card->has_kfd_id ? &exe_gpu_kfd : &exe_gpu_proc;
}

/* ---- the watcher ---- */

enum {
	SLICE_MSEC = 100, /* how soon a monitor notices that it is to release its cards */
	SLICES_PER_SAMPLE = 10,
	REQUEST_MSEC = 60000
};

bool exe_gpu_send(int fd, const Mu__GpuReport *report)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0}, frame = {0};
	mu_pb_pack(&report->base, &body);
	stream_put(&frame, EXE_GPU_REPORT, 0, body.data, body.len);
	return stream_write_all(fd, frame.data, frame.len, NULL) == 0;
}

static bool agent_is_there(int fd)
{
	struct pollfd p = {fd, POLLIN | POLLRDHUP, 0};
	return poll(&p, 1, 0) >= 0 && !(p.revents & (POLLRDHUP | POLLHUP | POLLERR));
}

/* Events are read after the state, so that an ECC count never arrives before the Xid that explains it. */
static void observe(const struct exe_gpu_source *source, const Mu__GpuReport *cards, struct mu_arena *arena,
		    Mu__GpuReport *report)
{
	source->check(cards, arena, report);
	source->wait(0, cards, arena, report);
}

static void read_energy(const struct exe_gpu_source *source, const Mu__GpuReport *cards, struct mu_arena *arena,
			Mu__GpuReport *report)
{
	report->energy = mu_arena_alloc(arena, (cards->n_card + 1) * sizeof *report->energy);
	for (uint32_t i = 0; source->energy && i < cards->n_card; i++) {
		Mu__GpuEnergy reading = MU__GPU_ENERGY__INIT;
		reading.card = i;
		reading.boot_usec = exe_boot_usec();
		if (source->energy(cards, i, &reading.counter_mj))
			report->energy[report->n_energy++] = mu_arena_dup(arena, &reading, sizeof reading);
	}
}

static int scan(const struct exe_gpu_source *source, const Mu__GpuReport *request, int fd)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__GpuReport found = MU__GPU_REPORT__INIT;
	struct mu_err err = {0};
	if (!source) {
		source = exe_gpu_detect(exe_gpu_root(), &arena, &found, &err);
	} else if (source->open(exe_gpu_root(), &arena, &found, &err)) {
		source = NULL;
		found.has_driver_condition = 1;
		if (!found.driver_condition)
			found.driver_condition = MU_GPU_NO_DRIVER;
	}
	if (!source) {
		found.n_card = 0;
		found.trouble = err.text;
	} else {
		observe(source, &found, &arena, &found);
		exe_gpu_check_host(exe_gpu_root(), &arena, &found);
		if (request->reads_energy)
			read_energy(source, &found, &arena, &found);
	}
	return !exe_gpu_send(fd, &found);
}

/* Jobs may be waiting for this report, so it does not wait for a sample. */
static bool send_first_check(const struct exe_gpu_source *source, const Mu__GpuReport *cards, int fd)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__GpuReport news = MU__GPU_REPORT__INIT;
	observe(source, cards, &arena, &news);
	return exe_gpu_send(fd, &news);
}

/* The last turn checks the cards once more, so that a fault which ended a job is not missed. */
static int monitor(const struct exe_gpu_source *source, const Mu__GpuReport *cards, int fd)
{
	struct mu_err err = {0};
	prctl(PR_SET_NAME, MU_GPU_MONITOR_NAME);
	if (source->attach(exe_gpu_root(), cards, &err) || !send_first_check(source, cards, fd))
		return 1;
	/* A job is charged from the first reading of its counters, so that is taken at once. */
	int slices = cards->reads_energy ? 0 : SLICES_PER_SAMPLE;
	for (bool last = false; !last; slices = SLICES_PER_SAMPLE) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		Mu__GpuReport news = MU__GPU_REPORT__INIT;
		for (int i = 0; i < slices && !last && !news.n_fault; i++) {
			source->wait(SLICE_MSEC, cards, &arena, &news);
			last = !agent_is_there(fd);
		}
		observe(source, cards, &arena, &news);
		source->sample(cards, &arena, &news);
		if (cards->reads_energy)
			read_energy(source, cards, &arena, &news);
		news.has_sampled = news.sampled = 1;
		if (!exe_gpu_send(fd, &news))
			return 1;
	}
	return 0;
}

static const Mu__GpuReport *read_request(int fd, struct mu_arena *arena)
{
	MU_CLEANUP(stream_reader_free) struct stream_reader reader = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf whole = {0};
	struct stream_frame frame;
	int joined = 0;
	while (joined == 0 && stream_read_frame(fd, &reader, REQUEST_MSEC, &frame, NULL) == 0)
		joined = stream_join(&whole, &frame);
	if (joined <= 0)
		return NULL;
	return (Mu__GpuReport *)mu_pb_unpack(&mu__gpu_report__descriptor, whole.data, whole.len, arena);
}

int exe_gpu_watch(const char *word, int fd)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct exe_gpu_source *source = exe_gpu_source_find(word);
	const Mu__GpuReport *cards = source || strcmp(word, EXE_GPU_ANY) == 0 ? read_request(fd, &arena) : NULL;
	if (!cards || cards->n_card > EXE_GPUS_MAX)
		return 1;
	if (!source && cards->n_card)
		source = source_of(cards->card[0]);
	return cards->n_card ? monitor(source, cards, fd) : scan(source, cards, fd);
}
