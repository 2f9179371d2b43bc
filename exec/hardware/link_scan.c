/* exec/hardware/link_scan.c: see link_scan.h. */
#include "exec/hardware/link_scan.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TEXT_BYTES = 2048, DIR_BYTES = 160, LANES_MAX = 32, RATE_MAX = 1000000, PORT_MAX = 255 };

const struct exe_counter_rule exe_counter_rules[EXE_LINK_COUNTERS] = {
#define EXE_LINK_COUNTER(NAME, place, file, key, limit, window_sec, condition) \
	{EXE_PLACE_##place, file, key, limit, window_sec, MU_##condition},
#include "exec/hardware/link_counters.def"
#undef EXE_LINK_COUNTER
};

const char *exe_link_root(void)
{
	const char *root = getenv("MUSTER_SYS_ROOT");

	return root && *root ? root : "/sys";
}

static void enter(const struct exe_link_source *source, const char *dir, const char *file,
		  char path[PATH_MAX])
{
	(void)snprintf(source->reading, EXE_LINK_PATH_BYTES, "%s/%s", dir, file);
	(void)snprintf(path, PATH_MAX, "%.3000s/%s", source->root, source->reading);
}

/* TEXT is empty if the file cannot be read. Sysfs returns a whole file at the first read. */
static void read_text(const struct exe_link_source *source, const char *dir, const char *file,
		      char text[TEXT_BYTES])
{
	char path[PATH_MAX];

	enter(source, dir, file, path);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t length = fd < 0 ? 0 : read(fd, text, TEXT_BYTES - 1);

	text[length > 0 ? length : 0] = 0;
	if (fd >= 0)
		close(fd);
}

/* The number at the start of TEXT, as in "4: ACTIVE". A counter may also be "N/A (no PMA)". */
static int64_t parse_number(const char *text, int64_t highest)
{
	if (!isdigit((unsigned char)*text))
		return EXE_LINK_UNREADABLE;
	unsigned long long number = strtoull(text, NULL, 10);

	return number > (unsigned long long)highest ? highest : (int64_t)number;
}

/* "2.5 GT/s PCIe" is 25, and "400 Gb/sec (4X NDR)" is 4000. */
static int32_t parse_tenths(const char *text)
{
	int64_t whole = parse_number(text, RATE_MAX);
	const char *rest = text + strspn(text, "0123456789");

	if (whole == EXE_LINK_UNREADABLE)
		return EXE_LINK_UNREADABLE;
	if (rest[0] == '.' && isdigit((unsigned char)rest[1]))
		return (int32_t)(whole * 10 + rest[1] - '0');
	return (int32_t)(whole * 10);
}

/* A device that is asleep or being reset shows 0 lanes, or all bits of the register. */
static int32_t parse_lanes(const char *text)
{
	int64_t lanes = parse_number(text, INT32_MAX);

	return lanes > LANES_MAX ? 0 : (int32_t)lanes;
}

static void read_counters(const struct exe_link_source *source, const char *dir, unsigned place,
			  struct exe_link_reading *r)
{
	char text[TEXT_BYTES];

	for (size_t i = 0; i < EXE_LINK_COUNTERS; i++) {
		const struct exe_counter_rule *rule = &exe_counter_rules[i];

		if (rule->place != place)
			continue;
		read_text(source, dir, rule->file, text);
		const char *value = strstr(text, rule->key);

		if (!value)
			continue;
		value += strlen(rule->key);
		r->counter[i] = parse_number(value + strspn(value, " "), INT64_MAX);
	}
}

/* NULL if the scan is full. */
static struct exe_link_reading *add_link(struct exe_link_scan *scan, const struct exe_link_name *name)
{
	if (scan->count == EXE_LINKS_MAX)
		return NULL;
	struct exe_link_reading *r = &scan->link[scan->count++];

	*r = (struct exe_link_reading){.name = *name};
	for (size_t i = 0; i < EXE_LINK_COUNTERS; i++)
		r->counter[i] = EXE_LINK_UNREADABLE;
	return r;
}

static void read_pcie(const struct exe_link_source *source, const char *dir, struct exe_link_reading *r)
{
	char text[TEXT_BYTES];

	read_text(source, dir, "current_link_width", text);
	r->width = parse_lanes(text);
	read_text(source, dir, "current_link_speed", text);
	r->rate = strncmp(text, "Unknown", strlen("Unknown")) == 0 ? 0 : parse_tenths(text);
	read_counters(source, dir, EXE_PLACE_PCIE, r);
}

static void port_dir(const struct exe_link_name *name, char dir[DIR_BYTES])
{
	(void)snprintf(dir, DIR_BYTES, "class/infiniband/%s/ports/%u", name->device, name->port);
}

static int32_t read_state(const struct exe_link_source *source, const char *dir)
{
	char text[TEXT_BYTES];

	read_text(source, dir, "state", text);
	return (int32_t)parse_number(text, INT32_MAX);
}

/* Only a RoCE port has an interface for its first address. */
static void read_interface(const struct exe_link_source *source, const char *dir, struct exe_link_reading *r)
{
	char text[TEXT_BYTES], net_dir[DIR_BYTES];

	read_text(source, dir, "gid_attrs/ndevs/0", text);
	text[strcspn(text, "/\n")] = 0;
	if (!text[0])
		return;
	(void)snprintf(net_dir, sizeof net_dir, "class/net/%.64s", text);
	read_counters(source, net_dir, EXE_PLACE_NET, r);
}

static void read_port(const struct exe_link_source *source, struct exe_link_reading *r)
{
	char text[TEXT_BYTES], dir[DIR_BYTES];

	port_dir(&r->name, dir);
	int32_t state_before = read_state(source, dir);

	read_text(source, dir, "rate", text);
	r->rate = parse_tenths(text);
	const char *lanes = strchr(text, '(');

	r->width = lanes && isdigit((unsigned char)lanes[1]) ? parse_lanes(lanes + 1) : 0;
	read_counters(source, dir, EXE_PLACE_PORT, r);
	read_interface(source, dir, r);
	r->state = read_state(source, dir);
	if (r->state != state_before) /* A port that is down shows a made-up rate. */
		r->rate = r->width = 0;
}

static int is_visible(const struct dirent *entry)
{
	return entry->d_name[0] != '.' && strlen(entry->d_name) < EXE_LINK_NAME_BYTES;
}

/* The sorted entries of a directory, for free_entries. */
static int list_entries(const struct exe_link_source *source, const char *dir, const char *file,
			struct dirent ***ret)
{
	char path[PATH_MAX];

	enter(source, dir, file, path);
	int count = scandir(path, ret, is_visible, alphasort);

	if (count < 0)
		*ret = NULL;
	return count < 0 ? 0 : count;
}

static void free_entries(struct dirent **entry, int count)
{
	for (int i = 0; i < count; i++)
		free(entry[i]);
	free((void *)entry);
}

static void identify(const struct exe_link_source *source, const char *dir, const struct exe_link_scan *scan,
		     struct exe_link_name *name)
{
	char path[PATH_MAX], target[PATH_MAX];

	memcpy(name->id, name->device, sizeof name->id);
	enter(source, dir, "device", path);
	ssize_t length = readlink(path, target, sizeof target - 1);

	if (length <= 0)
		return;
	target[length] = 0;
	const char *address = strrchr(target, '/') ? strrchr(target, '/') + 1 : target;

	for (uint32_t i = 0; i < scan->count; i++)
		if (strcmp(scan->link[i].name.id, address) == 0) /* One function can have several devices. */
			return;
	(void)snprintf(name->id, sizeof name->id, "%.63s", address);
}

static void read_adapter(const struct exe_link_source *source, const char *device, struct exe_link_scan *scan)
{
	char dir[DIR_BYTES], pci_dir[DIR_BYTES], path[PATH_MAX];
	struct exe_link_name name = {0};
	struct dirent **port;

	(void)snprintf(name.device, sizeof name.device, "%.63s", device);
	(void)snprintf(dir, sizeof dir, "class/infiniband/%s", name.device);
	(void)snprintf(pci_dir, sizeof pci_dir, "class/infiniband/%s/device", name.device);
	enter(source, pci_dir, "physfn", path);
	if (access(path, F_OK) == 0)
		return;
	identify(source, dir, scan, &name);
	struct exe_link_reading *r = add_link(scan, &name);

	if (!r)
		return;
	read_pcie(source, pci_dir, r);
	int count = list_entries(source, dir, "ports", &port);

	for (int i = 0; i < count; i++) {
		int64_t number = parse_number(port[i]->d_name, PORT_MAX);

		name.port = (uint32_t)number;
		r = number > 0 ? add_link(scan, &name) : NULL;
		if (r)
			read_port(source, r);
	}
	free_entries(port, count);
}

/* Whether a GPU is still on the bus is for its driver to say. */
static void read_gpus(const struct exe_link_source *source, struct exe_link_scan *scan)
{
	char dir[DIR_BYTES], path[PATH_MAX];

	for (const char *p = source->gpus, *end; (end = strchr(p, ',')); p = end + 1) {
		struct exe_link_name name = {.is_gpu = true};

		(void)snprintf(name.device, sizeof name.device, "%.*s", (int)(end - p), p);
		memcpy(name.id, name.device, sizeof name.id);
		(void)snprintf(dir, sizeof dir, "bus/pci/devices/%s", name.device);
		enter(source, dir, "", path);
		struct exe_link_reading *r = access(path, F_OK) == 0 ? add_link(scan, &name) : NULL;

		if (r)
			read_pcie(source, dir, r);
	}
}

void exe_link_scan(const struct exe_link_source *source, struct exe_link_scan *ret)
{
	struct dirent **adapter;
	int count = list_entries(source, "class", "infiniband", &adapter);

	ret->count = 0;
	for (int i = 0; i < count; i++)
		read_adapter(source, adapter[i]->d_name, ret);
	free_entries(adapter, count);
	read_gpus(source, ret);
}

bool exe_link_states_differ(const struct exe_link_source *source, const struct exe_link_scan *scan)
{
	char dir[DIR_BYTES];

	for (uint32_t i = 0; i < scan->count; i++) {
		if (!scan->link[i].name.port)
			continue;
		port_dir(&scan->link[i].name, dir);
		if (read_state(source, dir) != scan->link[i].state)
			return true;
	}
	return false;
}
