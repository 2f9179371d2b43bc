/* exec/hardware/gpu_energy.c: see gpu_energy.h. */
#include "exec/hardware/gpu_energy.h"

#include <stdio.h>
#include <string.h>

enum {
	WINDOW_USEC = 5000000, /* counters rise in steps, which would distort the power of a shorter time */
	STALE_USEC = 300000000
};

struct consumption {
	uint64_t mj;
	int64_t usec;
};

struct card {
	char pci[32];
	Mu__GpuCounter counter;
	struct consumption total, window, last_window;
	int64_t risen_boot_usec;
};

uint64_t gpu_counter_advance(Mu__GpuCounter *counter, const Mu__GpuEnergy *reading)
{
	uint64_t now_mj = reading->counter_mj;
	uint64_t from_mj = counter->boot_usec ? counter->last_mj : now_mj;

	if (reading->boot_usec <= counter->boot_usec)
		return 0;
	counter->boot_usec = reading->boot_usec;
	counter->last_mj = now_mj;
	if (now_mj < from_mj) {
		counter->before_drop_mj = from_mj;
		return 0;
	}
	if (from_mj < counter->before_drop_mj && now_mj >= counter->before_drop_mj)
		from_mj = counter->before_drop_mj;
	return now_mj - from_mj;
}

static struct card *find_card(struct gpu_power *power, const char *pci)
{
	struct card *cards = (struct card *)power->cards.data;
	size_t count = power->cards.len / sizeof *cards;
	struct card fresh = {.counter = MU__GPU_COUNTER__INIT};

	(void)snprintf(fresh.pci, sizeof fresh.pci, "%s", pci);
	for (size_t i = 0; i < count; i++)
		if (strcmp(cards[i].pci, fresh.pci) == 0)
			return &cards[i];
	mu_buf_add(&power->cards, &fresh, sizeof fresh);
	return (struct card *)power->cards.data + count;
}

void gpu_power_add(struct gpu_power *power, const char *pci, const Mu__GpuEnergy *reading)
{
	struct card *card = find_card(power, pci);
	int64_t usec = reading->boot_usec - card->counter.boot_usec;
	uint64_t mj = gpu_counter_advance(&card->counter, reading);

	if (!mj)
		return;
	card->risen_boot_usec = reading->boot_usec;
	card->total = (struct consumption){card->total.mj + mj, card->total.usec + usec};
	card->window = (struct consumption){card->window.mj + mj, card->window.usec + usec};
	if (card->window.usec < WINDOW_USEC)
		return;
	card->last_window = card->window;
	card->window = (struct consumption){0};
}

static double watts_of(struct consumption c)
{
	return (double)c.mj * 1000 / (double)c.usec;
}

static uint32_t rounded(double watts)
{
	return watts < UINT32_MAX ? (uint32_t)(watts + 0.5) : 0;
}

struct gpu_watts gpu_power_sum(const struct gpu_power *power, int64_t now_boot_usec)
{
	const struct card *cards = (const struct card *)power->cards.data;
	double current = 0;
	double average = 0;

	for (size_t i = 0; i < power->cards.len / sizeof *cards; i++) {
		if (!cards[i].last_window.usec || now_boot_usec - cards[i].risen_boot_usec > STALE_USEC)
			continue;
		current += watts_of(cards[i].last_window);
		average += watts_of(cards[i].total);
	}
	return (struct gpu_watts){rounded(current), rounded(average)};
}
