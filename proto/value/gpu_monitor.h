/* proto/value/gpu_monitor.h: how other programs find the agent's GPU monitor. */
#ifndef PROTO_VALUE_GPU_MONITOR_H
#define PROTO_VALUE_GPU_MONITOR_H

/* Its name in /proc/PID/comm. A scan, which opens every GPU for a moment, does not have it. */
#define MU_GPU_MONITOR_NAME "muster-gpu-mon"

#endif
