/* exec/stepd/shepherd_output.c: see shepherd_output.h. */
#include "exec/stepd/shepherd_output.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/common/shepherd.h"
#include "proto/base/map.h"
#include "proto/value/states.h"

enum { FIRST_FREE_FD = 6 };

/* -1 unless FD is a regular file. */
static int64_t known_size(int fd)
{
	struct statx st;

	if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE | STATX_SIZE, &st) ||
	    !S_ISREG(st.stx_mode))
		return -1;
	return (int64_t)st.stx_size;
}

void shep_output_keep(struct shep_step *s, int out_fd, int err_fd)
{
	struct shep_output *o = &s->output;
	const int given[] = {out_fd, err_fd};

	if (s->order->step != MU_STEP_BATCH || o->count)
		return;
	for (size_t i = 0; i < sizeof given / sizeof *given; i++) {
		int64_t size = known_size(given[i]);
		int fd = size < 0 ? -1 : fcntl(given[i], F_DUPFD_CLOEXEC, FIRST_FREE_FD);

		if (fd < 0)
			continue;
		o->fd[o->count] = fd;
		o->size[o->count++] = size;
		o->changes = EXE_OUTPUT_UNCHANGED;
	}
}

void shep_output_answer(struct shep_step *s, struct mu_buf *out)
{
	struct shep_output *o = &s->output;
	uint8_t payload[sizeof(uint64_t)];

	for (size_t i = 0; i < o->count; i++) {
		int64_t size = known_size(o->fd[i]);

		if (size != o->size[i])
			o->changes++;
		o->size[i] = size;
	}
	mu_put_be64(payload, o->changes);
	stream_put(out, EXE_SHEPHERD_OUTPUT, 0, payload, sizeof payload);
}

void shep_output_close(struct shep_step *s)
{
	while (s->output.count)
		close(s->output.fd[--s->output.count]);
}
