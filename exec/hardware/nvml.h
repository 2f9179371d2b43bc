/* exec/hardware/nvml.h: what we use of NVIDIA's management library: its types and functions as the public API
 * reference describes them. The library is found when it is needed; nothing of it is there at build time. */
#ifndef EXEC_NVML_H
#define EXEC_NVML_H

typedef struct nvml_device *nvml_device_t;
typedef struct nvml_event_set *nvml_event_set_t;

enum {
	NVML_OK = 0,
	NVML_NOT_SUPPORTED = 3,
	NVML_NO_PERMISSION = 4,
	NVML_NOT_FOUND = 6,
	NVML_INSUFFICIENT_SIZE = 7,
	NVML_DRIVER_NOT_LOADED = 9,
	NVML_TIMEOUT = 10,
	NVML_GPU_IS_LOST = 15,
	NVML_RESET_REQUIRED = 16,
	NVML_VERSION_MISMATCH = 18,
	NVML_IN_USE = 19,
	NVML_ARGUMENT_VERSION_MISMATCH = 25,
	NVML_NOT_READY = 27,
	NVML_UNKNOWN = 999,
	NVML_INIT_NO_ATTACH = 2,
	NVML_FABRIC_V2 = 0x02000024, /* version and size of struct nvml_fabric */
	NVML_FABRIC_NONE = 0,
	NVML_FABRIC_IN_PROGRESS = 2,
	NVML_FABRIC_COMPLETED = 3,
	/* The shifts of the health mask's fields. The first four have two bits: 0 not supported, 1 true, 2 false. */
	NVML_HEALTH_DEGRADED_BANDWIDTH = 0,
	NVML_HEALTH_ROUTE_RECOVERY = 2,
	NVML_HEALTH_ROUTE_UNHEALTHY = 4,
	NVML_HEALTH_TIMEOUT_RECOVERY = 6,
	NVML_HEALTH_CONFIGURATION = 8, /* four bits: 0 not supported, 1 correct, else what is incorrect */
	NVML_FIELD_RECOVERY_ACTION = 230, /* 0 none, 1 reset, 2 reboot, 3 drain P2P, 4 drain and reset, 5 IMEX */
	NVML_FIELD_LINK_STATE = 165, /* of the link in the field's scope: 0 inactive, 1 active, 2 asleep */
	NVML_LINK_ASLEEP = 2,
	NVML_LINKS = 36, /* NvLinks of one card, at most */
	NVML_EVENT_XID = 0x8, /* the only type that can name a MIG instance */
	NVML_EVENTS_OF_FAULTS = 0xfe0a, /* Xids, and all types about ECC, retired memory, availability and recovery */
	NVML_UNCORRECTED = 1, /* memory error type */
	NVML_VOLATILE = 0     /* since the driver was loaded */
};

struct nvml_pci {
	char bus_id_legacy[16];
	unsigned domain, bus, device, pci_device_id, pci_subsystem_id;
	char bus_id[32];
};
struct nvml_memory {
	unsigned long long total, free, used;
};
struct nvml_utilization {
	unsigned gpu, memory;
};
struct nvml_process {
	unsigned pid;
	unsigned long long used_memory;
	unsigned gpu_instance, compute_instance;
};
struct nvml_process_sample {
	unsigned pid;
	unsigned long long time_usec;
	unsigned sm_util, mem_util, enc_util, dec_util;
};
struct nvml_field {
	unsigned id, scope;
	long long time_usec, latency_usec;
	int type, code;
	union {
		unsigned number;
		unsigned long long wide;
	} value;
};
struct nvml_fabric {
	unsigned version;
	unsigned char cluster_uuid[16];
	int status; /* valid once the state is NVML_FABRIC_COMPLETED */
	unsigned clique;
	unsigned char state;
	unsigned health_mask;
};
struct nvml_event {
	nvml_device_t device;
	unsigned long long type, data;
	unsigned gpu_instance, compute_instance;
};

/* NVML_CALL(required, name, arguments): a function, in struct nvml under the same name. */
#define NVML_CALLS(CALL)                                                                                     \
	CALL(1, nvmlInit_v2, (void))                                                                         \
	CALL(0, nvmlInitWithFlags, (unsigned flags))                                                         \
	CALL(1, nvmlDeviceGetCount_v2, (unsigned *count))                                                    \
	CALL(1, nvmlDeviceGetHandleByIndex_v2, (unsigned index, nvml_device_t *ret))                         \
	CALL(1, nvmlDeviceGetUUID, (nvml_device_t d, char *uuid, unsigned length))                           \
	CALL(1, nvmlDeviceGetName, (nvml_device_t d, char *name, unsigned length))                           \
	CALL(1, nvmlDeviceGetMinorNumber, (nvml_device_t d, unsigned *minor))                                \
	CALL(1, nvmlDeviceGetPciInfo_v3, (nvml_device_t d, struct nvml_pci * pci))                           \
	CALL(1, nvmlDeviceGetMemoryInfo, (nvml_device_t d, struct nvml_memory * memory))                     \
	CALL(0, nvmlDeviceGetHandleByPciBusId_v2, (const char *bus_id, nvml_device_t *ret))                  \
	CALL(0, nvmlDeviceGetFieldValues, (nvml_device_t d, int count, struct nvml_field *field))            \
	CALL(0, nvmlDeviceGetCpuAffinity, (nvml_device_t d, unsigned words, unsigned long *set))             \
	CALL(0, nvmlDeviceGetNvLinkState, (nvml_device_t d, unsigned link, unsigned *active))                \
	CALL(0, nvmlDeviceGetNvLinkRemotePciInfo_v2, (nvml_device_t d, unsigned link, struct nvml_pci *pci)) \
	CALL(0, nvmlDeviceGetMigMode, (nvml_device_t d, unsigned *current, unsigned *pending))               \
	CALL(0, nvmlDeviceGetMaxMigDeviceCount, (nvml_device_t d, unsigned *count))                          \
	CALL(0, nvmlDeviceGetMigDeviceHandleByIndex, (nvml_device_t d, unsigned index, nvml_device_t *ret))  \
	CALL(0, nvmlDeviceGetGpuInstanceId, (nvml_device_t d, unsigned *id))                                 \
	CALL(0, nvmlDeviceGetComputeInstanceId, (nvml_device_t d, unsigned *id))                             \
	CALL(0, nvmlDeviceGetTotalEccErrors,                                                                 \
	     (nvml_device_t d, unsigned type, unsigned counter, unsigned long long *count))                  \
	CALL(0, nvmlDeviceGetRemappedRows,                                                                   \
	     (nvml_device_t d, unsigned *corrected, unsigned *uncorrected, unsigned *pending,                \
	      unsigned *failed))                                                                             \
	CALL(0, nvmlDeviceGetTotalEnergyConsumption, (nvml_device_t d, unsigned long long *millijoules))     \
	CALL(0, nvmlDeviceGetUtilizationRates, (nvml_device_t d, struct nvml_utilization * use))             \
	CALL(0, nvmlDeviceGetComputeRunningProcesses_v3,                                                     \
	     (nvml_device_t d, unsigned *count, struct nvml_process *process))                               \
	CALL(0, nvmlDeviceGetGraphicsRunningProcesses_v3,                                                    \
	     (nvml_device_t d, unsigned *count, struct nvml_process *process))                               \
	CALL(0, nvmlDeviceGetMPSComputeRunningProcesses_v3,                                                  \
	     (nvml_device_t d, unsigned *count, struct nvml_process *process))                               \
	CALL(0, nvmlDeviceGetGpuFabricInfoV, (nvml_device_t d, struct nvml_fabric * fabric))                 \
	CALL(0, nvmlDeviceGetPersistenceMode, (nvml_device_t d, unsigned *enabled))                          \
	CALL(0, nvmlDeviceGetNumaNodeId, (nvml_device_t d, unsigned *node))                                  \
	CALL(0, nvmlDeviceGetProcessUtilization,                                                             \
	     (nvml_device_t d, struct nvml_process_sample * sample, unsigned *count,                         \
	      unsigned long long since_usec))                                                                \
	CALL(0, nvmlEventSetCreate, (nvml_event_set_t * set))                                                \
	CALL(0, nvmlDeviceGetSupportedEventTypes, (nvml_device_t d, unsigned long long *types))              \
	CALL(0, nvmlDeviceRegisterEvents, (nvml_device_t d, unsigned long long types, nvml_event_set_t set)) \
	CALL(0, nvmlEventSetWait_v2, (nvml_event_set_t set, struct nvml_event * event, unsigned msec))

#endif
