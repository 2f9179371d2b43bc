/* proto/config/repair_settings.c: see repair_settings.h. */
#include "proto/config/repair_settings.h"

#include <stdlib.h>
#include <strings.h>

#include "proto/base/min_max.h"
#include "proto/config/extra_keys.h"
#include "proto/value/units.h"

enum { LONGEST_SEC = 365 * 86400 };

static const char *setting(const Mu__Config *config, enum mu_conf_key key)
{
	const char *value = mu_conf_extra(config, key);

	return value ? value : mu_conf_text(NULL, key);
}

static uint32_t number(const Mu__Config *config, enum mu_conf_key key)
{
	return (uint32_t)strtoul(setting(config, key), NULL, 10);
}

/* Negative for UNLIMITED. */
static int64_t span_sec(const Mu__Config *config, enum mu_conf_key key)
{
	struct mu_err ignored = {0};
	int64_t sec = 0;

	return mu_pause_parse(setting(config, key), &sec, &ignored) ? -1 : MU_MIN(sec, LONGEST_SEC);
}

struct mu_repair_settings mu_repair_settings(const Mu__Config *config)
{
	const char *test = setting(config, MU_KEY_MusterNodeTest);
	const char *repair = setting(config, MU_KEY_MusterNodeRepair);
	int64_t interval_sec = span_sec(config, MU_KEY_MusterNodeTestInterval);
	int64_t timeout_sec = span_sec(config, MU_KEY_MusterNodeTimeout);
	bool reboots = strcasecmp(repair, "reboot") == 0;

	return (struct mu_repair_settings){
	    .test = *test ? test : NULL,
	    .program = *repair && !reboots ? repair : NULL,
	    .reboots = reboots,
	    .test_nodes = number(config, MU_KEY_MusterNodeTestNodes),
	    .percent = number(config, MU_KEY_MusterNodeRepairPercent),
	    .interval_sec = MU_MAX(interval_sec, 0),
	    .timeout_sec = timeout_sec < 0 ? LONGEST_SEC : timeout_sec,
	};
}
