/* exec/hardware/amd_energy.c: see amd_energy.h.
 *
 * The kernel's hwmon interface defines energy1_input, but amdgpu documents only power there. Its counter is in the
 * binary file gpu_metrics, whose layouts are in the driver's kgd_pp_interface.h:
 *
 *   le16 size, u8 format revision, u8 content revision, ..., le64 energy in units of 2^-16 J, ...
 *
 * From version 1.9 on, the header is followed by le32 count, and that many attributes without padding:
 *
 *   le64 with the number of values in bits 0-9, the ID in bits 10-19 and the type in bits 20-23; the values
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

/* The offset of the energy in a table of version 1.9, or 0. */
static size_t find_energy_attribute(const uint8_t *table, size_t length)
{
	enum { COUNT_AT = 4, FIRST_AT = 8, ENERGY_ID = 7, TYPE_U64 = 6, TYPES = 8 };
	size_t at = FIRST_AT;

	for (uint32_t i = 0; at + sizeof(uint64_t) <= length && i < (uint32_t)mu_get_le64(table + COUNT_AT);
	     i++) {
		uint64_t code = mu_get_le64(table + at);
		size_t values = code & 0x3ff, id = code >> 10 & 0x3ff, type = code >> 20 & 0xf;

		at += sizeof code;
		if (type >= TYPES)
			return 0;
		if (id == ENERGY_ID)
			return type == TYPE_U64 && values ? at : 0;
		at +=
		    values << type /
				  2; /* The types are unsigned and signed integers of 1, 2, 4 and 8 bytes. */
	}
	return 0;
}

static bool read_metrics(const char *root, const char *device, uint64_t *ret_mj)
{
	enum { FORMAT_AT = 2, CONTENT_AT = 3, WITH_ATTRIBUTES = 9, UNITS_PER_JOULE = 1 << 16 };
	/* By the content revision of format 1. */
	static const uint8_t energy_at[] = {[3] = 24, [4] = 24, [5] = 88, [6] = 16, [7] = 24, [8] = 24};
	char path[PATH_MAX];
	uint8_t table[4096];

	snprintf(path, sizeof path, "%s%s/gpu_metrics", root, device);
	ssize_t length = files_read_start(path, (char *)table, sizeof table);

	if (length <= CONTENT_AT || table[FORMAT_AT] != 1 || table[CONTENT_AT] > WITH_ATTRIBUTES)
		return false;
	size_t at = table[CONTENT_AT] == WITH_ATTRIBUTES ? find_energy_attribute(table, (size_t)length)
							 : energy_at[table[CONTENT_AT]];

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
