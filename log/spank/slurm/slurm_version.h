/* slurm/slurm_version.h: the Slurm release whose plugin interface Muster implements. */
#ifndef MUSTER_SLURM_VERSION_H
#define MUSTER_SLURM_VERSION_H

/* One byte for each part. */
#define SLURM_VERSION_NUM(major, minor, micro) (0x10000 * (major) + 0x100 * (minor) + (micro))
#define SLURM_VERSION_MAJOR(number) ((number) / 0x10000 % 0x100)
#define SLURM_VERSION_MINOR(number) ((number) / 0x100 % 0x100)
#define SLURM_VERSION_MICRO(number) ((number) % 0x100)

#define SLURM_VERSION_NUMBER 0x180b00

#endif
