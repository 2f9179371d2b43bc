/* proto/schema/version.h: what this build is. */
#ifndef PROTO_VERSION_H
#define PROTO_VERSION_H

#define MU_VERSION "0.8.0"
#define MU_SLURM_VERSION "24.05.0"           /* the command set that is followed */
#define MU_WIRE_VERSION 1u
#ifndef MU_LEVEL
#define MU_LEVEL 9u /* the highest feature version that this program knows; rules.def says what each brings */
#endif
/* The previous release. Its daemons and commands work with this one, and no leader serves below its feature version. */
#define MU_PREVIOUS_VERSION "0.7.0"
#define MU_PREVIOUS_LEVEL 8u
#define MU_LEVEL_PROBE 10u /* the one behind it, which only the builds of the upgrade's tests know */

#endif
