/* exec/hardware/link_health.c: see link_health.h. */
#include "exec/hardware/link_health.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/min_max.h"

#define USEC INT64_C(1000000)

enum {
	LOWEST_PCIE_RATE = 25,	 /* 2.5 GT/s */
	UNREADABLE_SCANS = 2,	 /* one can meet a driver that is being loaded */
	TRAINING_USEC = 10000000 /* a link that comes up has errors of no importance */
};

static bool is_active(int32_t state)
{
	return state == EXE_PORT_ACTIVE || state == EXE_PORT_ACTIVE_DEFER;
}

static struct exe_link_health *find(struct exe_links *links, const char *id, uint32_t port)
{
	for (uint32_t i = 0; i < links->count; i++)
		if (links->link[i].name.port == port && strcmp(links->link[i].name.id, id) == 0)
			return &links->link[i];
	return NULL;
}

/* ---- events ---- */

/* The first detail stands, so that a rising count does not make the node register again and again. */
static void raise_event(struct exe_link_health *h, enum mu_condition condition, const char *detail,
			int64_t now_usec)
{
	struct exe_link_event *slot = NULL;

	for (struct exe_link_event *e = h->event; e < h->event + EXE_LINK_EVENTS; e++) {
		if (e->condition == condition) {
			e->usec = now_usec;
			return;
		}
		if (!e->condition)
			slot = e;
	}
	if (!slot)
		return;
	*slot = (struct exe_link_event){.condition = condition, .usec = now_usec};
	(void)snprintf(slot->detail, sizeof slot->detail, "%s", detail);
}

static void expire_events(struct exe_link_health *h, const struct exe_link_policy *policy, int64_t now_usec)
{
	for (struct exe_link_event *e = h->event; e < h->event + EXE_LINK_EVENTS; e++) {
		if (!e->condition || now_usec - e->usec < EXE_LINK_CALM_UNITS * policy->unit_usec)
			continue;
		/* What has been reported once does not count against the repaired link. */
		if (e->condition == MU_FABRIC_PORT_FLAPPING)
			memset(h->down_usec, 0, sizeof h->down_usec);
		for (size_t i = 0; i < EXE_LINK_COUNTERS; i++)
			if (exe_counter_rules[i].condition == e->condition &&
			    e->condition != MU_FABRIC_PORT_FLAPPING)
				h->count[i].sum = 0;
		*e = (struct exe_link_event){0};
	}
}

/* By how much a counter has risen. One that was reset, or stays at its highest value, has not. */
static int64_t take_count(struct exe_link_count *count, int64_t value)
{
	if (value == EXE_LINK_UNREADABLE)
		return 0;
	int64_t rise = count->is_known && value > count->value ? value - count->value : 0;

	count->is_known = true;
	count->value = value;
	return MU_MIN(rise, (int64_t)INT32_MAX);
}

/* The state and the counters show the same loss, but not always in the same scan. So each source has its own total. */
static void count_downs(struct exe_link_health *h, const struct exe_link_reading *r, int64_t now_usec)
{
	int64_t window_usec = exe_counter_rules[EXE_COUNTER_LINK_DOWNED].window_sec * USEC;

	if (is_active(h->state) && r->state != EXE_LINK_UNREADABLE && !is_active(r->state))
		h->downs_seen++;
	int64_t downs = h->downs_seen;

	for (size_t i = 0; i < EXE_LINK_COUNTERS; i++) {
		if (exe_counter_rules[i].condition != MU_FABRIC_PORT_FLAPPING)
			continue;
		int64_t rise = take_count(&h->count[i], r->counter[i]);

		if (h->has_been_active)
			h->count[i].sum += rise;
		downs = MU_MAX(downs, h->count[i].sum);
	}
	if (downs <= h->downs)
		return;
	for (int64_t i = 0; i < MU_MIN(downs - h->downs, (int64_t)EXE_LINK_FLAPS); i++) {
		memmove(h->down_usec + 1, h->down_usec, sizeof h->down_usec - sizeof *h->down_usec);
		h->down_usec[0] = now_usec;
	}
	h->downs = downs;
	h->loss_usec = now_usec;
	int64_t first_usec = h->down_usec[EXE_LINK_FLAPS - 1];

	if (first_usec && now_usec - first_usec <= window_usec)
		raise_event(h, MU_FABRIC_PORT_FLAPPING, "", now_usec);
}

/* A window begins with the first error after the last one has ended. */
static void count_errors(struct exe_link_health *h, const struct exe_link_reading *r, int64_t now_usec)
{
	bool is_steady = h->was_up && (!h->loss_usec || now_usec - h->loss_usec > TRAINING_USEC);

	for (size_t i = 0; i < EXE_LINK_COUNTERS; i++) {
		const struct exe_counter_rule *rule = &exe_counter_rules[i];
		struct exe_link_count *count = &h->count[i];
		char detail[EXE_LINK_TEXT_BYTES];

		if (rule->condition == MU_FABRIC_PORT_FLAPPING)
			continue;
		int64_t rise = take_count(count, r->counter[i]);

		if (!rise || !is_steady)
			continue;
		if (!count->sum || now_usec - count->since_usec >= rule->window_sec * USEC) {
			count->sum = 0;
			count->since_usec = now_usec;
		}
		count->sum += rise;
		if (count->sum <= rule->limit)
			continue;
		const char *slash = strrchr(rule->file, '/');

		(void)snprintf(detail, sizeof detail, "%s rose by %lld", slash ? slash + 1 : rule->file,
			       (long long)count->sum);
		raise_event(h, rule->condition, detail, now_usec);
	}
}

/* ---- states ---- */

/* Many drivers lack some of the files, so only one that has been read before is missed. */
static const char *unreadable_file(const struct exe_link_health *h, const struct exe_link_reading *r)
{
	if (r->state == EXE_LINK_UNREADABLE)
		return "state";
	if (!h->was_up || (h->name.port && !is_active(r->state)))
		return NULL;
	if (r->rate == EXE_LINK_UNREADABLE && h->rate)
		return h->name.port ? "rate" : "current_link_speed";
	if (r->width == EXE_LINK_UNREADABLE && h->width)
		return "current_link_width";
	for (size_t i = 0; i < EXE_LINK_COUNTERS; i++) {
		bool may_move = exe_counter_rules[i].place == EXE_PLACE_NET; /* as into a container */

		if (r->counter[i] == EXE_LINK_UNREADABLE && h->count[i].is_known && !may_move)
			return exe_counter_rules[i].file;
	}
	return NULL;
}

static void note_unreadable(struct exe_link_health *h, const char *file)
{
	h->unreadable = file;
	h->unreadable_scans = file ? MU_MIN(h->unreadable_scans + 1, (uint32_t)UNREADABLE_SCANS) : 0;
	if (!file)
		h->ignores_unreadable = false;
}

static void take_reading(struct exe_link_health *h, const struct exe_link_reading *r, int64_t now_usec)
{
	h->name = r->name;
	h->is_present = true;
	note_unreadable(h, unreadable_file(h, r));
	if (h->name.port) {
		count_downs(h, r, now_usec);
		if (h->state && !is_active(h->state))
			h->loss_usec = now_usec;
		if (r->state != EXE_LINK_UNREADABLE)
			h->state = r->state;
		if (is_active(h->state))
			h->was_up = h->has_been_active = true;
		else
			h->loss_usec = now_usec;
	} else if (h->name.is_gpu) {
		h->was_up = true;
	}
	count_errors(h, r, now_usec);
	if (h->name.port && !is_active(r->state))
		return;
	if (r->rate > 0)
		h->rate = r->rate;
	if (r->width > 0)
		h->width = r->width;
	if (h->name.port &&
	    h->rate > h->best_rate) /* The rate is that of all lanes, and a faster cable may have fewer. */
		h->best_width = h->width;
	h->best_rate = MU_MAX(h->best_rate, h->rate);
	h->best_width = MU_MAX(h->best_width, h->width);
}

/* A driver that is loaded again starts its counters and its ports anew. */
static void take_absence(struct exe_link_health *h, bool adapter_is_present)
{
	note_unreadable(h, h->name.port && adapter_is_present ? "state" : NULL);
	memset(h->count, 0, sizeof h->count);
	h->downs = h->downs_seen = 0;
	h->state = h->rate = h->width = 0;
	h->has_been_active = false;
}

/* The generation and width of a GPU's link "may be reduced when the GPU is not in use" (nvidia-smi(1), GPU Link information).
 * So only its width counts, and only at full speed. */
static bool is_slow(const struct exe_link_health *h)
{
	bool is_narrow = h->width && h->width < h->best_width;
	bool has_lower_rate = h->rate && h->rate < h->best_rate;

	if (h->name.is_gpu)
		return is_narrow && !has_lower_rate && h->rate != LOWEST_PCIE_RATE;
	return is_narrow || has_lower_rate;
}

static enum mu_condition state_condition(const struct exe_link_health *h)
{
	if (!h->was_up)
		return MU_GPU_NONE;
	if (!h->is_present)
		return h->name.port || h->name.is_gpu ? MU_GPU_NONE : MU_HOST_ADAPTER_MISSING;
	if (h->name.port && h->state && !is_active(h->state))
		return MU_FABRIC_PORT_DOWN;
	if (!is_slow(h))
		return MU_GPU_NONE;
	return h->name.port ? MU_FABRIC_PORT_SLOW : MU_HOST_PCIE_SLOW;
}

static void derive_conditions(struct exe_link_health *h)
{
	uint64_t set = MU_CONDITION_BIT(state_condition(h));

	if (h->unreadable_scans == UNREADABLE_SCANS && !h->ignores_unreadable)
		set |= MU_CONDITION_BIT(MU_HOST_SYSFS_UNREADABLE);
	for (size_t i = 0; i < EXE_LINK_EVENTS; i++)
		set |= MU_CONDITION_BIT(h->event[i].condition);
	h->conditions = set & ~MU_CONDITION_BIT(MU_GPU_NONE);
}

static void drop_unused(struct exe_links *links)
{
	for (uint32_t i = 0; i < links->count;) {
		if (links->link[i].is_present || links->link[i].was_up)
			i++;
		else
			memmove(&links->link[i], &links->link[i + 1],
				(--links->count - i) * sizeof *links->link);
	}
}

void exe_links_update(struct exe_links *links, const struct exe_link_scan *scan,
		      const struct exe_link_policy *policy, int64_t now_usec)
{
	for (uint32_t i = 0; i < links->count; i++)
		links->link[i].is_present = false;
	for (uint32_t i = 0; i < scan->count; i++) {
		const struct exe_link_reading *r = &scan->link[i];
		struct exe_link_health *h = find(links, r->name.id, r->name.port);

		if (!h && links->count == EXE_LINKS_MAX)
			continue;
		if (!h) {
			h = &links->link[links->count++];
			*h = (struct exe_link_health){0};
		}
		take_reading(h, r, now_usec);
	}
	for (struct exe_link_health *h = links->link; h < links->link + links->count; h++) {
		struct exe_link_health *adapter = find(links, h->name.id, 0);

		if (!h->is_present)
			take_absence(h, adapter && adapter->is_present);
		else if (h->was_up && adapter)
			adapter->was_up = true;
	}
	for (struct exe_link_health *h = links->link; h < links->link + links->count; h++) {
		expire_events(h, policy, now_usec);
		derive_conditions(h);
		if (!state_condition(h) || policy->report_only & MU_CONDITION_BIT(state_condition(h)))
			h->unready_usec = 0;
		else if (!h->unready_usec)
			h->unready_usec = now_usec;
	}
	drop_unused(links);
}

void exe_links_overrule(struct exe_links *links)
{
	for (struct exe_link_health *h = links->link; h < links->link + links->count; h++) {
		if (!h->is_present || (h->name.port && !is_active(h->state)))
			h->was_up = h->has_been_active = false;
		h->best_rate = h->was_up ? h->rate : 0;
		h->best_width = h->was_up ? h->width : 0;
		if (!h->was_up)
			h->rate = h->width = 0;
		h->ignores_unreadable = h->unreadable != NULL;
		h->unready_usec = 0;
		h->downs = h->downs_seen = 0;
		for (size_t i = 0; i < EXE_LINK_COUNTERS; i++)
			h->count[i].sum = 0;
		memset(h->down_usec, 0, sizeof h->down_usec);
		memset(h->event, 0, sizeof h->event);
		derive_conditions(h);
	}
	drop_unused(links);
}

/* ---- verdicts ---- */

static void describe_speed(const struct exe_link_health *h, int32_t rate, int32_t width, char text[48])
{
	const char *half = rate % 10 ? ".5" : "";

	if (h->name.port)
		(void)snprintf(text, 48, "%d%s Gb/sec %dX", rate / 10, half, width);
	else if (rate)
		(void)snprintf(text, 48, "%d%s GT/s x%d", rate / 10, half, width);
	else
		(void)snprintf(text, 48, "x%d", width);
}

static void describe_evidence(const struct exe_link_health *h, enum mu_condition condition,
			      char text[EXE_LINK_TEXT_BYTES])
{
	static const char *const states[] = {"NOP", "DOWN", "INIT", "ARMED"};
	char now[48], best[48];

	text[0] = 0;
	for (size_t i = 0; i < EXE_LINK_EVENTS; i++)
		if (h->event[i].condition == condition)
			memcpy(text, h->event[i].detail, EXE_LINK_TEXT_BYTES);
	if (condition == MU_HOST_SYSFS_UNREADABLE) {
		(void)snprintf(text, EXE_LINK_TEXT_BYTES, "%s", h->unreadable);
	} else if (condition == MU_FABRIC_PORT_DOWN && h->state < EXE_PORT_ACTIVE) {
		(void)snprintf(text, EXE_LINK_TEXT_BYTES, "state %s", states[h->state]);
	} else if (condition == MU_HOST_ADAPTER_MISSING && strcmp(h->name.id, h->name.device) != 0) {
		(void)snprintf(text, EXE_LINK_TEXT_BYTES, "at %s", h->name.id);
	} else if (condition == MU_FABRIC_PORT_SLOW || condition == MU_HOST_PCIE_SLOW) {
		describe_speed(h, h->rate, h->width, now);
		describe_speed(h, h->best_rate, h->best_width, best);
		(void)snprintf(text, EXE_LINK_TEXT_BYTES, "%s instead of %s", now, best);
	}
}

bool exe_link_judge(const struct exe_link_health *h, const struct exe_link_policy *policy, int64_t now_usec,
		    struct exe_link_verdict *ret)
{
	char evidence[EXE_LINK_TEXT_BYTES];

	if (!h->conditions)
		return false;
	uint64_t acting = h->conditions & ~policy->report_only & ~mu_conditions_in(MU_DEVICE_HEALTHY);
	bool grace_is_over =
	    h->unready_usec && now_usec - h->unready_usec >= EXE_LINK_GRACE_UNITS * policy->unit_usec;

	ret->condition = mu_conditions_gravest(acting ? acting : h->conditions);
	const struct mu_condition_rule *rule = mu_condition_rule(ret->condition);

	ret->holds = acting != 0;
	ret->drains = acting && (grace_is_over || rule->drain == MU_DRAINS_AT_ONCE);
	if (h->name.port)
		(void)snprintf(ret->device, sizeof ret->device, "%s/%u", h->name.device, h->name.port);
	else
		(void)snprintf(ret->device, sizeof ret->device, "%s%s", h->name.is_gpu ? "gpu " : "",
			       h->name.device);
	describe_evidence(h, ret->condition, evidence);
	if (evidence[0])
		(void)snprintf(ret->detail, sizeof ret->detail, "%s (%s)", rule->text, evidence);
	else
		(void)snprintf(ret->detail, sizeof ret->detail, "%s", rule->text);
	return true;
}
