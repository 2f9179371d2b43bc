/* exec/stepd/shepherd_main.c: main of muster-shepherd. muster-spank is the same program with hooks. */
#include "exec/stepd/shepherd.h"

int main(int argc, char **argv)
{
	return shep_main(argc, argv);
}
