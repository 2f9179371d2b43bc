/* The PCI addresses that muster doctor --gpu-test takes for the same card. */
#include <criterion/criterion.h>

#include "cli/doctor/gpu_probe.h"

Test(gpu_probe, same_card)
{
	static const struct {
		const char *file, *known, *reported;
		bool same;
	} rows[] = {
	    {"/dev/nvidia0", "00000000:1B:00.0", "0000:1b:00.0", true},
	    {"/dev/nvidia0", "00000000:1B:00.0", "0000:1b:00.1", false},
	    {"/dev/dri/renderD128", "0000:1b:00.0", "0000:1b:00.0", true},
	    /* The eighth partition of an MI300 */
	    {"/dev/dri/renderD135", "0000:1b:00.0", "0000:1b:00.7", true},
	    {"/dev/dri/renderD135", "0000:1b:00.0", "0000:1c:00.0", false},
	    {"/dev/dri/renderD135", "0000:1b:00.0", "0001:1b:00.0", false},
	    {"/dev/dri/renderD135", "0000:1b:00.0", "-", false},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		cr_expect_eq(gpu_probe_same_card(rows[i].file, rows[i].known, rows[i].reported), rows[i].same,
			     "%s at %s and %s", rows[i].file, rows[i].known, rows[i].reported);
}
