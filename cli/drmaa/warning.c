/* cli/drmaa/warning.c: see warning.h. */
#include "cli/drmaa/warning.h"

#include <ctype.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>

enum { TEXT_BYTES = 1024 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct mu_map given; /* a set of texts */

void dr_warn(const char *format, ...)
{
	char text[TEXT_BYTES];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof text, format, args);
	va_end(args);
	for (char *c = text; *c; c++)
		if (iscntrl((unsigned char)*c))
			*c = '?';
	(void)fprintf(stderr, "libdrmaa: warning: %s\n", text);
}

bool dr_follows_slurm_drmaa(enum dr_compatibility compatibility, const char *difference, ...)
{
	char text[TEXT_BYTES];
	va_list args;

	if (compatibility != DR_COMPATIBILITY_UNSET)
		return compatibility == DR_AS_SLURM_DRMAA;
	va_start(args, difference);
	(void)vsnprintf(text, sizeof text, difference, args);
	va_end(args);
	pthread_mutex_lock(&lock);
	bool is_new = !mu_map_put_str(&given, text, &given);
	pthread_mutex_unlock(&lock);
	if (is_new)
		dr_warn(
		    "%s. To choose, put \"compatibility: slurm-drmaa,\" or \"compatibility: muster,\" into "
		    "/etc/slurm_drmaa.conf or ~/.slurm_drmaa.conf",
		    text);
	return false;
}

void dr_warnings_reset(void)
{
	pthread_mutex_lock(&lock);
	mu_map_clear(&given);
	pthread_mutex_unlock(&lock);
}
