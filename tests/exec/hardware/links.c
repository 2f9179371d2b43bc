/* Scans of a sysfs tree in the kernel's formats, and the conditions that follow from them. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "exec/hardware/link_health.h"
#include "log/os/rmtree.h"

#define SEC INT64_C(1000000)
#define ADAPTER "class/infiniband/mlx5_0/"
#define PORT ADAPTER "ports/1/"
#define GPU "bus/pci/devices/0000:1b:00.0/"

static char root[] = "/tmp/muster-links-XXXXXX";
static struct exe_links links;
static struct exe_link_scan scan;
static struct exe_link_policy policy = {.unit_usec = 60 * SEC};
static int64_t now = SEC;

/* Without TEXT, the file or directory is moved out of sight. */
static void put(const char *file, const char *text)
{
	char path[512], hidden[512];

	(void)snprintf(path, sizeof path, "%s/%s", root, file);
	if (!text) {
		(void)snprintf(hidden, sizeof hidden, "%s/hidden-%lld", root, (long long)now);
		cr_assert_eq(rename(path, hidden), 0);
		return;
	}
	for (char *p = path + strlen(root) + 1; (p = strchr(p, '/')); *p++ = '/') {
		*p = 0;
		(void)mkdir(path, 0755);
	}
	FILE *f = fopen(path, "we");

	cr_assert(f && fprintf(f, "%s\n", text) > 0 && fclose(f) == 0, "%s", path);
}

static void make_tree(void)
{
	static const char *const files[][2] = {
	    {PORT "state", "4: ACTIVE"},
	    {PORT "rate", "400 Gb/sec (4X NDR)"},
	    {PORT "counters/link_downed", "7"},
	    {PORT "counters/symbol_error", "1000"},
	    {PORT "counters/port_rcv_errors", "0"},
	    {PORT "counters/link_error_recovery", "N/A (no PMA)"},
	    {PORT "counters/local_link_integrity_errors", "0"},
	    {PORT "gid_attrs/ndevs/0", "eth2"},
	    {"class/net/eth2/carrier_down_count", "1"},
	    {ADAPTER "ports/2/state", "1: DOWN"},
	    {ADAPTER "ports/2/rate", "2.5 Gb/sec (1X SDR)"},
	    {ADAPTER "device/current_link_speed", "32.0 GT/s PCIe"},
	    {ADAPTER "device/current_link_width", "8"},
	    {ADAPTER "device/aer_dev_fatal", "Undefined 0\nSurprise Down Error 0\nTOTAL_ERR_FATAL 0"},
	    {ADAPTER "device/aer_dev_correctable", "Receiver Error 2\nTOTAL_ERR_COR 2"},
	    {"class/infiniband/mlx5_1/ports/1/state", "4: ACTIVE"},
	    {"class/infiniband/mlx5_1/device/physfn", ""},
	    {"class/infiniband/rxe0/ports/1/state", "4: ACTIVE"},
	    {"class/infiniband/rxe0/ports/1/rate", "2.5 Gb/sec (1X SDR)"},
	    {GPU "current_link_speed", "16.0 GT/s PCIe"},
	    {GPU "current_link_width", "16"},
	};

	cr_assert(mkdtemp(root));
	for (size_t i = 0; i < sizeof files / sizeof *files; i++)
		put(files[i][0], files[i][1]);
}

static void remove_tree(void)
{
	(void)rmtree(root);
}

/* "EFFECT DEVICE: DETAIL" of the only link with a condition, or "". */
static const char *verdict(void)
{
	static char text[512];
	struct exe_link_verdict v;

	text[0] = 0;
	for (uint32_t i = 0; i < links.count; i++) {
		if (!exe_link_judge(&links.link[i], &policy, now, &v))
			continue;
		cr_assert(!text[0], "%s, and also %s: %s", text, v.device, v.detail);
		const char *effect = v.holds ? "hold" : "report";

		(void)snprintf(text, sizeof text, "%s %s: %s", v.drains ? "drain" : effect, v.device,
			       v.detail);
	}
	return text;
}

static const char *scan_after(int64_t sec)
{
	char reading[EXE_LINK_PATH_BYTES];

	now += sec * SEC;
	exe_link_scan(&(struct exe_link_source){root, "0000:1b:00.0,", reading}, &scan);
	exe_links_update(&links, &scan, &policy, now);
	return verdict();
}

struct step {
	const char *file, *text; /* to put, unless FILE is NULL */
	int64_t sec;
	const char *expected;
};

static void play(const struct step *steps, size_t count)
{
	cr_assert_str_eq(scan_after(0), "");
	for (size_t i = 0; i < count; i++) {
		if (steps[i].file)
			put(steps[i].file, steps[i].text);
		const char *seen = scan_after(steps[i].sec);

		cr_assert_str_eq(seen, steps[i].expected, "step %zu gives \"%s\"", i, seen);
	}
}

#define PLAY(...)                                                 \
	do {                                                      \
		static const struct step steps[] = {__VA_ARGS__}; \
		play(steps, sizeof steps / sizeof *steps);        \
	} while (0)

TestSuite(links, .init = make_tree, .fini = remove_tree);

Test(links, port_down)
{
	PLAY({PORT "state", "1: DOWN", 1, "hold mlx5_0/1: the port is down (state DOWN)"},
	     {PORT "rate", "10 Gb/sec (4X SDR)", 239, "hold mlx5_0/1: the port is down (state DOWN)"},
	     {PORT "state", "2: INIT", 1, "drain mlx5_0/1: the port is down (state INIT)"},
	     {PORT "rate", "400 Gb/sec (4X NDR)", 1, "drain mlx5_0/1: the port is down (state INIT)"},
	     {PORT "state", "4: ACTIVE", 1, ""}, {"class/infiniband/mlx5_1/ports/1/state", "1: DOWN", 1, ""},
	     {"class/infiniband/rxe0/ports/1/state", "1: DOWN", 1,
	      "hold rxe0/1: the port is down (state DOWN)"});
}

Test(links, each_loss_counts_once)
{
	PLAY({PORT "state", "1: DOWN", 1, "hold mlx5_0/1: the port is down (state DOWN)"},
	     {PORT "state", "4: ACTIVE", 1, ""}, {PORT "counters/link_downed", "8", 5, ""},
	     {"class/net/eth2/carrier_down_count", "2", 5, ""}, {PORT "counters/link_downed", "9", 3600, ""},
	     {PORT "counters/link_downed", "10", 3600, "drain mlx5_0/1: the port flaps"},
	     {NULL, NULL, 599, "drain mlx5_0/1: the port flaps"}, {NULL, NULL, 1, ""},
	     {PORT "counters/link_downed", "11", 5, ""}, {PORT "counters/link_downed", "12", 5, ""},
	     {PORT "counters/link_downed", "13", 43200, ""});
}

Test(links, roce_flaps_between_scans)
{
	PLAY({"class/net/eth2/carrier_down_count", "4", 5, "drain mlx5_0/1: the port flaps"});
}

Test(links, rates_and_widths)
{
	PLAY({PORT "rate", "200 Gb/sec (2X NDR)", 5,
	      "hold mlx5_0/1: the port is degraded (200 Gb/sec 2X instead of 400 Gb/sec 4X)"},
	     {PORT "rate", "800 Gb/sec (2X XDR)", 5, ""},
	     {ADAPTER "device/current_link_speed", "Unknown", 5, ""},
	     {ADAPTER "device/current_link_speed", "2.5 GT/s PCIe", 5,
	      "hold mlx5_0: the PCIe link is degraded (2.5 GT/s x8 instead of 32 GT/s x8)"},
	     {ADAPTER "device/current_link_speed", "32.0 GT/s PCIe", 5, ""},
	     {GPU "current_link_width", "63", 5, ""},
	     {GPU "current_link_width", "8", 5,
	      "hold gpu 0000:1b:00.0: the PCIe link is degraded (16 GT/s x8 instead of 16 GT/s x16)"});
}

Test(links, idle_gpu_saves_power)
{
	put(GPU "current_link_speed", "2.5 GT/s PCIe");
	PLAY({GPU "current_link_width", "8", 3600, ""}, {GPU "current_link_width", "16", 5, ""},
	     {GPU "current_link_speed", "16.0 GT/s PCIe", 5, ""},
	     {GPU "current_link_speed", "5.0 GT/s PCIe", 5, ""}, {GPU "current_link_width", "2", 5, ""},
	     {NULL, NULL, 3600, ""},
	     {GPU "current_link_speed", "16.0 GT/s PCIe", 5,
	      "hold gpu 0000:1b:00.0: the PCIe link is degraded (16 GT/s x2 instead of 16 GT/s x16)"});
}

Test(links, counters)
{
	PLAY({PORT "counters/symbol_error", "1120", 5, ""}, {PORT "counters/symbol_error", "1240", 3600, ""},
	     {PORT "counters/symbol_error", "0", 5, ""},
	     {PORT "counters/symbol_error", "1", 5,
	      "drain mlx5_0/1: the port has link errors (symbol_error rose by 121)"},
	     {NULL, NULL, 600, ""},
	     {PORT "counters/port_rcv_errors", "601", 5,
	      "hold mlx5_0/1: the port has many errors (port_rcv_errors rose by 601)"},
	     {NULL, NULL, 600, ""},
	     {ADAPTER "device/aer_dev_correctable", "Receiver Error 11\nTOTAL_ERR_COR 11", 5,
	      "report mlx5_0: the PCIe link has many corrected errors (aer_dev_correctable rose by 9)"},
	     {ADAPTER "device/aer_dev_fatal", "Surprise Down Error 1\nTOTAL_ERR_FATAL 1", 5,
	      "drain mlx5_0: the PCIe link had a fatal error (aer_dev_fatal rose by 1)"});
}

Test(links, rise_to_the_maximum_counts_once)
{
	put(PORT "counters/excessive_buffer_overrun_errors", "0");
	PLAY({PORT "counters/local_link_integrity_errors", "15", 5,
	      "drain mlx5_0/1: the port has link errors (local_link_integrity_errors rose by 15)"},
	     {NULL, NULL, 600, ""},
	     {PORT "counters/excessive_buffer_overrun_errors", "15", 5,
	      "drain mlx5_0/1: the port has link errors (excessive_buffer_overrun_errors rose by 15)"},
	     {NULL, NULL, 600, ""},
	     {PORT "counters/symbol_error", "65535", 5,
	      "drain mlx5_0/1: the port has link errors (symbol_error rose by 64535)"},
	     {NULL, NULL, 600, ""},
	     {PORT "counters/port_rcv_errors", "65535", 5,
	      "hold mlx5_0/1: the port has many errors (port_rcv_errors rose by 65535)"},
	     {NULL, NULL, 600, ""}, {PORT "counters/link_downed", "255", 5, "drain mlx5_0/1: the port flaps"},
	     {NULL, NULL, 600, ""}, {NULL, NULL, 86400, ""});
}

Test(links, maximum_at_the_start_is_no_rise)
{
	put(PORT "counters/symbol_error", "65535");
	PLAY({NULL, NULL, 5, ""}, {PORT "counters/symbol_error", "0", 5, ""});
}

Test(links, missing_files)
{
	PLAY({PORT "state", "", 1, ""}, {PORT "state", "4: ACTIVE", 1, ""},
	     {PORT "counters/symbol_error", NULL, 5, ""},
	     {NULL, NULL, 5, "hold mlx5_0/1: a file in sysfs cannot be read (counters/symbol_error)"},
	     {PORT "counters/symbol_error", "1000", 5, ""}, {ADAPTER "ports/1", NULL, 5, ""},
	     {NULL, NULL, 3600, "hold mlx5_0/1: a file in sysfs cannot be read (state)"},
	     {"class/infiniband/mlx5_0", NULL, 5, "hold mlx5_0: the adapter is missing"},
	     {NULL, NULL, 240, "drain mlx5_0: the adapter is missing"});
	exe_links_overrule(&links);
	cr_assert_str_eq(scan_after(5), "");
}

Test(links, overruled_and_report_only)
{
	PLAY({PORT "state", "1: DOWN", 1, "hold mlx5_0/1: the port is down (state DOWN)"});
	exe_links_overrule(&links);
	policy.report_only = mu_conditions_parse("PORT_DOWN");
	PLAY({PORT "state", "4: ACTIVE", 1, ""},
	     {PORT "state", "1: DOWN", 1, "report mlx5_0/1: the port is down (state DOWN)"},
	     {NULL, NULL, 3600, "report mlx5_0/1: the port is down (state DOWN)"});
}

/* ---- a month of noise ---- */

static bool happens_every(unsigned *seed, int sec)
{
	return rand_r(seed) % (sec / 5) == 0;
}

static void raise_by(struct exe_link_reading *r, enum exe_link_counter counter, int64_t by, int64_t highest)
{
	r->counter[counter] = r->counter[counter] + by < highest ? r->counter[counter] + by : highest;
}

/* A healthy port has a few errors an hour and a bad packet now and then. Its counters saturate, or a fabric manager clears them.
 * Once a week its switch restarts, which leaves a burst of errors. */
static void add_noise(struct exe_link_reading *r, int64_t sec, unsigned *seed)
{
	int64_t in_week = sec % (7 * 86400);

	r->state = in_week >= 1000 && in_week < 1120 ? 1 : EXE_PORT_ACTIVE;
	if (in_week == 1000)
		raise_by(r, EXE_COUNTER_LINK_DOWNED, 1, 255);
	if (in_week == 1000 || in_week == 1120 || in_week == 1125)
		raise_by(r, EXE_COUNTER_SYMBOL_ERROR, rand_r(seed) % 40000, 65535);
	if (happens_every(seed, 300))
		raise_by(r, EXE_COUNTER_SYMBOL_ERROR, 1 + rand_r(seed) % 2, 65535);
	if (happens_every(seed, 20))
		raise_by(r, EXE_COUNTER_RECEIVE_ERRORS, rand_r(seed) % 40, 65535);
	if (happens_every(seed, 7200))
		raise_by(r, EXE_COUNTER_RECOVERY, 1, 255);
	if (happens_every(seed, 5 * 86400))
		memset(r->counter, 0, sizeof r->counter);
}

Test(links, noise_drains_no_node_in_a_month)
{
	enum { PORTS = 16 };
	unsigned first_seed = (unsigned)time(NULL), seed = first_seed;
	struct exe_link_verdict v;
	uint32_t saturated = 0, down = 0;

	scan.count = PORTS;
	for (uint32_t i = 0; i < PORTS; i++)
		scan.link[i] = (struct exe_link_reading){.name = {"a", "a", i + 1}, .rate = 4000, .width = 4};
	for (int64_t sec = 5; sec < 30 * 86400; sec += 5) {
		for (uint32_t i = 0; i < PORTS; i++)
			add_noise(&scan.link[i], sec, &seed);
		exe_links_update(&links, &scan, &policy, sec * SEC);
		for (uint32_t i = 0; i < PORTS; i++) {
			saturated += scan.link[i].counter[EXE_COUNTER_RECEIVE_ERRORS] == 65535;
			if (!exe_link_judge(&links.link[i], &policy, sec * SEC, &v))
				continue;
			down++;
			if (v.drains || scan.link[i].state == EXE_PORT_ACTIVE)
				cr_assert_fail("seed %u, second %lld: %s", first_seed, (long long)sec,
					       v.detail);
		}
	}
	cr_assert_gt(saturated, 0);
	cr_assert_eq(down, PORTS * 5 * 24, "five restarts of two minutes");
}
