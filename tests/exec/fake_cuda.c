/* tests/exec/fake_cuda.c: the CUDA calls of muster doctor's test jobs, for the cards of deploy/local-cluster --nvml.
 * Like CUDA it numbers the cards that it can open. FAKE_CUDA plants a fault: "init" fails, the "order" is reversed,
 * or its work stays "unseen" by the fake NVML. A "large" context takes 100 MiB of the host's memory. */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CONTEXT_BYTES = 100 << 20 };
enum { CARDS = 8, FIRST_BUS = 16, INVALID_VALUE = 1, NO_DEVICE = 100, SYSTEM_NOT_READY = 802 };

static int visible, first_card, usable[CARDS], *shown;

static bool has_fault(const char *name)
{
	const char *fault = getenv("FAKE_CUDA");

	return fault && strcmp(fault, name) == 0;
}

int cuInit(unsigned flags)
{
	const char *list = getenv("CUDA_VISIBLE_DEVICES");
	int count = 0;
	char path[4096];

	for (int i = 0; i < CARDS; i++) {
		int card = has_fault("order") ? CARDS - 1 - i : i;

		snprintf(path, sizeof path, "%s/dev/nvidia%d", getenv("MUSTER_GPU_ROOT"), card);
		if (access(path, R_OK | W_OK) == 0)
			usable[count++] = card;
	}
	long first = list ? strtol(list, NULL, 10) : 0;

	if (flags || first < 0 || first >= count)
		return NO_DEVICE;
	visible = list && !strchr(list, ',') ? 1 : count;
	shown = usable + first;
	first_card = *shown;
	return has_fault("init") ? SYSTEM_NOT_READY : 0;
}

int cuDeviceGetCount(int *count)
{
	*count = visible;
	return 0;
}

int cuDeviceGet(int *device, int ordinal)
{
	if (ordinal < 0 || ordinal >= visible)
		return INVALID_VALUE;
	*device = shown[ordinal];
	return 0;
}

int cuDeviceGetPCIBusId(char *bus, int size, int device)
{
	snprintf(bus, (size_t)size, "0000:%02x:00.0", FIRST_BUS + device);
	return 0;
}

int cuDevicePrimaryCtxRetain(void **context, int device)
{
	static char *volatile host_memory;

	if (has_fault("large") && (host_memory = malloc(CONTEXT_BYTES)))
		memset(host_memory, 1, CONTEXT_BYTES);
	*context = &first_card;
	return device >= 0 && device < CARDS ? 0 : INVALID_VALUE;
}

int cuCtxSetCurrent(void *context)
{
	return context == &first_card ? 0 : INVALID_VALUE;
}

int cuMemAlloc_v2(unsigned long long *memory, size_t bytes)
{
	const char *path = getenv("FAKE_NVML");
	FILE *cards = path && !has_fault("unseen") ? fopen(path, "ae") : NULL;

	*memory = bytes;
	if (!cards)
		return 0;
	fprintf(cards, "use card=%d pid=%d mem=%zu util=90\n", first_card, getpid(), bytes >> 20);
	return fclose(cards);
}

int cuMemsetD8_v2(unsigned long long memory, unsigned char value, size_t bytes)
{
	(void)value;
	return bytes <= memory ? 0 : INVALID_VALUE;
}

int cuCtxSynchronize(void)
{
	return usleep(100000);
}
