/* exec/hardware/amd_energy.c: see amd_energy.h.
 *
 * The kernel's hwmon interface defines energy1_input, but amdgpu documents only power there. Its counter is in the
 * binary file gpu_metrics, whose layouts are in the driver's kgd_pp_interface.h:
 *
 *   le16 size, u8 format revision, u8 content revision, ..., le64 energy in units of 2^-16 J, ...
 *
 * A value that the card does not provide has all bits set. */
#include "exec/hardware/amd_energy.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "log/os/files.h"
#include "proto/base/little_endian.h"

static bool read_hwmon(const char *root, const char *device, uint64_t *ret_mj)
{
	char pattern[PATH_MAX];
	char text[32] = "";
	char *end;
	glob_t found = {0};

	snprintf(pattern, sizeof pattern, "%s%s/hwmon/hwmon*/energy1_input", root, device);
	if (glob(pattern, 0, NULL, &found) == 0)
		files_read_start(found.gl_pathv[0], text, sizeof text);
	globfree(&found);
	uint64_t microjoules = strtoull(text, &end, 10);

	if (end == text || microjoules == UINT64_MAX)
		return false;
	*ret_mj = microjoules / 1000;
	return true;
}

static bool read_metrics(const char *root, const char *device, uint64_t *ret_mj)
{
	enum { FORMAT_AT = 2, CONTENT_AT = 3, UNITS_PER_JOULE = 1 << 16 };
	/* By the content revision of format 1. */
	static const uint8_t energy_at[] = {[3] = 24, [4] = 24, [5] = 88, [6] = 16, [7] = 24, [8] = 24};
	char path[PATH_MAX];
	uint8_t table[128];

	snprintf(path, sizeof path, "%s%s/gpu_metrics", root, device);
	ssize_t length = files_read_start(path, (char *)table, sizeof table);

	if (length <= CONTENT_AT || table[FORMAT_AT] != 1 || table[CONTENT_AT] >= sizeof energy_at)
		return false;
	size_t at = energy_at[table[CONTENT_AT]];

	if (!at || (size_t)length < at + sizeof(uint64_t))
		return false;
	uint64_t units = mu_get_le64(table + at);

	if (units == UINT64_MAX)
		return false;
	*ret_mj = units / UNITS_PER_JOULE * 1000 + units % UNITS_PER_JOULE * 1000 / UNITS_PER_JOULE;
	return true;
}

bool exe_amd_energy(const char *root, const char *device, uint64_t *ret_mj)
{
	return read_hwmon(root, device, ret_mj) || read_metrics(root, device, ret_mj);
}
