/* log/ctld/runtime/clock.c: the controllers' wall clocks, and the time that entries carry. A controller whose own clock is over 5 s off
 * leaves the leadership to others, and says so. */
#include "log/ctld/runtime/ctld.h"

#include <stdlib.h>
#include <string.h>

#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/post.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/schema/version.h"

enum { CLOCK_AHEAD_USEC = 5000000, CLOCK_EVERY_MSEC = 500, CLOCK_FRESH_MSEC = 5000 };

struct ctl_peer *ctl_peer_of(struct ctl *c, uint64_t id)
{
	struct ctl_peer *oldest = &c->peer[0];

	for (unsigned i = 0; i < c->peers; i++) {
		if (c->peer[i].id == id)
			return &c->peer[i];
		if (c->peer[i].heard_msec < oldest->heard_msec)
			oldest = &c->peer[i];
	}
	if (c->peers < LOG_MEMBERS_MAX)
		oldest = &c->peer[c->peers++];
	memset(oldest, 0, sizeof *oldest);
	oldest->id = id;
	return oldest;
}

/* Kept against the monotonic clock: when our own clock jumps the others' offsets are right at once. */
int64_t ctl_peer_offset_usec(const struct ctl_peer *p, int64_t wall_usec)
{
	return p->ahead_usec + ctl_mono_usec() - wall_usec;
}

/* What must be added to our wall clock to reach the median of the controllers heard lately, ourselves included. */
static int64_t median_offset(const struct ctl *c, unsigned *ret_heard)
{
	int64_t off[LOG_MEMBERS_MAX + 1], now = ctl_mono_msec();
	unsigned n = 0;

	off[n++] = 0;
	for (unsigned i = 0; i < c->peers; i++)
		if (now - c->peer[i].heard_msec < CLOCK_FRESH_MSEC)
			off[n++] = ctl_peer_offset_usec(&c->peer[i], ctl_wall_usec(c));
	qsort(off, n, sizeof off[0], mu_compare_i64);
	*ret_heard = n;
	if (n == 2) /* of two, neither can be called wrong: the slower one is followed, within reach of both */
		return off[0];
	return off[n / 2];
}

int64_t ctl_common_wall_usec(const struct ctl *c)
{
	unsigned heard;
	int64_t off = median_offset(c, &heard);

	return ctl_wall_usec(c) + (llabs(off) > CLOCK_AHEAD_USEC ? off : 0);
}

static int64_t cluster_usec(const struct ctl *c)
{
	return clock_boot_usec() + atomic_load(&c->time_base_usec);
}

int64_t ctl_now_usec(const struct ctl *c)
{
	return atomic_load(&c->time_verified) ? cluster_usec(c) : ctl_wall_usec(c) + atomic_load(&c->clock_off_usec);
}

int64_t ctl_stamp(struct ctl *c)
{
	return ctl_stamp_next(&c->stamp, cluster_usec(c), ctl_mono_usec(), sch_now_usec(c->st));
}

/* As median_offset, but to the cluster's time if the median has stepped away from that. */
static int64_t right_offset(const struct ctl *c, unsigned *ret_heard)
{
	int64_t to_median = median_offset(c, ret_heard), to_cluster = cluster_usec(c) - ctl_wall_usec(c);

	return atomic_load(&c->time_verified) && llabs(to_median - to_cluster) > CLOCK_STEP_USEC ? to_cluster : to_median;
}

bool ctl_peer_clock_good(const struct ctl *c, const struct ctl_peer *p)
{
	unsigned heard;
	int64_t d = ctl_peer_offset_usec(p, ctl_wall_usec(c)) - right_offset(c, &heard);

	return heard < 3 || llabs(d) <= CLOCK_AHEAD_USEC;
}

static void judge(struct ctl *c)
{
	unsigned heard;
	int64_t off = right_offset(c, &heard);
	bool bad = heard >= 3 && (off > CLOCK_AHEAD_USEC || off < -CLOCK_AHEAD_USEC);

	if (bad && !c->clock_bad)
		diag_error("The clock of controller %s is %lld s %s the cluster's time; it leaves the "
			   "leadership to others until the clock is synchronized.",
			   c->opt.name, (long long)(llabs(off) / 1000000), off < 0 ? "ahead of" : "behind");
	if (!bad && c->clock_bad)
		diag_info("The clock of controller %s is synchronized again.", c->opt.name);
	c->clock_bad = bad;
	atomic_store(&c->clock_off_usec, heard >= 3 ? off : 0);
	for (unsigned i = 0; i < c->peers; i++) {
		int64_t d = ctl_peer_offset_usec(&c->peer[i], ctl_wall_usec(c)) - off;

		if (heard >= 3 && c->peer[i].heard_msec == ctl_mono_msec() && llabs(d) > CLOCK_AHEAD_USEC)
			diag_debug("The clock of controller %s is %lld s off the median.", c->peer[i].name, (long long)(d / 1000000));
	}
}

struct log_member ctl_member_by_id(struct ctl *c, uint64_t id)
{
	struct log_member m[LOG_MEMBERS_MAX];
	size_t n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);

	for (size_t i = 0; i < n; i++)
		if (m[i].id == id)
			return m[i];
	return (struct log_member){0};
}

void ctl_peers_send(struct ctl *c, uint16_t kind, struct mu_view bytes)
{
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);

	for (size_t i = 0; i < count; i++)
		if (members[i].id != c->replica_id)
			(void)log_replica_send(c->replica, members[i].id, kind, bytes);
}

void ctl_clock_housekeeping(struct ctl *c)
{
	uint8_t bytes[8 + 4 + 8 + 1 + 64] = {0};

	if (ctl_mono_msec() - c->clock_sent_msec < (sch_founded(c->st) ? CLOCK_EVERY_MSEC : CLOCK_EVERY_MSEC / 10))
		return;
	c->clock_sent_msec = ctl_mono_msec();
	judge(c);
	mu_put_be64(bytes, (uint64_t)ctl_wall_usec(c));
	mu_put_be32(bytes + 8, c->level_offered);
	mu_put_be64(bytes + 12, sch_pos(c->st));
	bytes[20] = c->disk_low;
	memcpy(bytes + 21, c->opt.name, strnlen(c->opt.name, 63));
	ctl_peers_send(c, CTL_PEER_CLOCK, (struct mu_view){bytes, sizeof bytes});
}

void ctl_clock_heard(struct ctl *c, uint64_t from, struct mu_view bytes)
{
	struct ctl_peer *p;

	if (bytes.len != 8 + 4 + 8 + 1 + 64)
		return;
	p = ctl_peer_of(c, from);
	p->ahead_usec = (int64_t)mu_get_be64(bytes.data) - ctl_mono_usec();
	p->level = mu_get_be32(bytes.data + 8);
	p->pos = mu_get_be64(bytes.data + 12);
	p->disk_low = bytes.data[20];
	memcpy(p->name, bytes.data + 21, 63);
	p->name[63] = 0;
	p->heard_msec = ctl_mono_msec();
}
