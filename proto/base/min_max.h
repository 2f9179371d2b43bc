/* proto/base/min_max.h: for the pure modules, which may not include sys/param.h. An argument is evaluated twice. */
#ifndef PROTO_BASE_MIN_MAX_H
#define PROTO_BASE_MIN_MAX_H

#define MU_MIN(a, b) ((a) < (b) ? (a) : (b))
#define MU_MAX(a, b) ((a) > (b) ? (a) : (b))

#endif
