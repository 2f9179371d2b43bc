/* log/ctld/watch/links.c: see links.h. */
#include "log/ctld/watch/links.h"

#include <stdio.h>

#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"

enum {
	LARGE_BYTES = 20 * 1024, /* two full jumbo frames */
	SMALL_TIMEOUT_MSEC = 1000,
	LARGE_TIMEOUT_MSEC = 3000,
	PAUSE_MSEC = 5000,
	RETRY_MSEC = 500,
	LOSSES = 3,
	VALID_MSEC =
	    30000 /* A lost probe blocks its connection for seconds, and with it the peer's reports. */
};

struct link {
	struct ctl *ctl;
	uint64_t id; /* of the peer; 0: the slot is free */
	char name[64];
	int64_t next_msec, lost_msec;
	bool probing;
	unsigned losses; /* in a row */
	/* The peer's own lossy links. */
	uint64_t reported[LOG_MEMBERS_MAX];
	size_t reported_count;
	int64_t reported_msec;
};

static struct link links[LOG_MEMBERS_MAX];

static struct link *find_link(uint64_t id)
{
	for (size_t i = 0; i < LOG_MEMBERS_MAX; i++)
		if (links[i].id == id)
			return &links[i];
	return NULL;
}

static bool is_lossy(const struct link *link)
{
	return link->id && link->losses >= LOSSES && ctl_mono_msec() - link->lost_msec < VALID_MSEC;
}

/* ---- probes ---- */

static void end_probe(struct link *link, int64_t pause_msec)
{
	link->probing = false;
	link->next_msec = ctl_mono_msec() + pause_msec;
}

static void on_large_answer(void *arg, int code, struct mu_view bytes)
{
	struct link *link = arg;
	int64_t now_msec = ctl_mono_msec();

	(void)bytes;
	if (!code || now_msec - link->lost_msec >= VALID_MSEC)
		link->losses = 0;
	if (code) {
		link->losses++;
		link->lost_msec = now_msec;
	}
	end_probe(link, code && link->losses < LOSSES ? RETRY_MSEC : PAUSE_MSEC);
}

static void on_small_answer(void *arg, int code, struct mu_view bytes)
{
	static const uint8_t padding[LARGE_BYTES];
	struct link *link = arg;
	struct ctl *c = link->ctl;

	(void)bytes;
	if (code || c->closing ||
	    log_replica_call(c->replica, link->id, CTL_PEER_PROBE, (struct mu_view){padding, sizeof padding},
			     LARGE_TIMEOUT_MSEC, on_large_answer, link))
		end_probe(link, RETRY_MSEC);
}

static void start_probe(struct link *link)
{
	link->probing = true;
	if (log_replica_call(link->ctl->replica, link->id, CTL_PEER_PROBE,
			     (struct mu_view){(const uint8_t *)"", 0}, SMALL_TIMEOUT_MSEC, on_small_answer,
			     link))
		end_probe(link, RETRY_MSEC);
}

static void follow_members(struct ctl *c)
{
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);

	for (size_t i = 0; i < LOG_MEMBERS_MAX; i++) {
		bool is_member = false;

		for (size_t k = 0; k < count; k++)
			is_member = is_member || members[k].id == links[i].id;
		if (!is_member && !links[i].probing)
			links[i] = (struct link){0};
	}
	for (size_t k = 0; k < count; k++) {
		struct link *free_slot = find_link(0);

		if (members[k].id == c->replica_id || find_link(members[k].id) || !free_slot)
			continue;
		*free_slot = (struct link){.ctl = c, .id = members[k].id};
		(void)snprintf(free_slot->name, sizeof free_slot->name, "%s", members[k].name);
	}
}

void ctl_links_housekeeping(struct ctl *c)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};

	follow_members(c);
	for (size_t i = 0; i < LOG_MEMBERS_MAX; i++) {
		struct link *link = &links[i];

		if (link->id && !link->probing && ctl_mono_msec() >= link->next_msec)
			start_probe(link);
		if (is_lossy(link))
			mu_buf_printf(&names, "%s%s", names.len ? ", " : "", link->name);
	}
	if (names.len)
		ctl_health_raise(MU_HEALTH_LOSSY_LINK,
				 "its large packets to %s are lost, while small ones arrive",
				 (const char *)names.data);
	else
		ctl_health_clear(MU_HEALTH_LOSSY_LINK);
}

/* ---- what all controllers know ---- */

void ctl_links_describe(Mu__PeerStatus *status)
{
	static uint64_t lossy[LOG_MEMBERS_MAX];

	status->lossy_peer = lossy;
	status->n_lossy_peer = 0;
	for (size_t i = 0; i < LOG_MEMBERS_MAX; i++)
		if (is_lossy(&links[i]))
			lossy[status->n_lossy_peer++] = links[i].id;
}

void ctl_links_learn(uint64_t from, const Mu__PeerStatus *status)
{
	struct link *link = from ? find_link(from) : NULL;

	if (!link)
		return;
	link->reported_msec = ctl_mono_msec();
	link->reported_count = 0;
	for (size_t i = 0; i < status->n_lossy_peer && i < LOG_MEMBERS_MAX; i++)
		link->reported[link->reported_count++] = status->lossy_peer[i];
}

static bool loses_packets(const struct ctl *c, uint64_t from, uint64_t to)
{
	const struct link *link = find_link(from == c->replica_id ? to : from);

	if (!link)
		return false;
	if (from == c->replica_id)
		return is_lossy(link);
	for (size_t i = 0; i < link->reported_count; i++)
		if (link->reported[i] == to)
			return ctl_mono_msec() - link->reported_msec < VALID_MSEC;
	return false;
}

static bool is_lossy_between(const struct ctl *c, uint64_t a, uint64_t b)
{
	return a != b && (loses_packets(c, a, b) || loses_packets(c, b, a));
}

unsigned ctl_links_lossy_count(const struct ctl *c, uint64_t id)
{
	unsigned count = is_lossy_between(c, id, c->replica_id) ? 1 : 0;

	for (size_t i = 0; i < LOG_MEMBERS_MAX; i++)
		if (links[i].id && is_lossy_between(c, id, links[i].id))
			count++;
	return count;
}
