/* tests/exec/hardware/gpus.c: cards by each of the ways in which they are found, from made-up drivers' files and from
 * the stand-in for NVML; what a node makes of them, and what a job is told. The stand-in is found
 * by LD_LIBRARY_PATH. */
#include <ftw.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "exec/agent/runtime/env.h"
#include "exec/hardware/gpu.h"
#include "exec/hardware/gres.h"
#include "exec/hardware/inventory.h"
#include "exec/hardware/xid.h"
#include "proto/config/conf.h"
#include "tests/exec/check.h"

static char root[] = "/tmp/muster-gpus-XXXXXX";

/* Writes TEXT into ROOT/PATH and makes the folders above it. */
static void put(const char *path, const char *text)
{
	char whole[PATH_MAX];
	snprintf(whole, sizeof whole, "%s%s", root, path);
	for (char *p = whole + strlen(root) + 1; (p = strchr(p, '/')); *p++ = '/') {
		*p = 0;
		mkdir(whole, 0755);
	}
	FILE *f = fopen(whole, "we");
	CHECK(f && fputs(text, f) >= 0, "%s", whole);
	fclose(f);
}

static void move_away(const char *path)
{
	char from[PATH_MAX], to[PATH_MAX + 8];
	snprintf(from, sizeof from, "%s%s", root, path);
	snprintf(to, sizeof to, "%s.gone", from);
	CHECK(rename(from, to) == 0, "%s", from);
}

static const char *text_of(const char *text)
{
	return text ? text : "(none)";
}

static void put_amd(int node, int minor, const char *bus, int other)
{
	char path[256], text[256], link[PATH_MAX], target[PATH_MAX];
	snprintf(path, sizeof path, "/sys/class/kfd/kfd/topology/nodes/%d/properties", node);
	snprintf(text, sizeof text, "simd_count 304\ndrm_render_minor %d\nunique_id %d\n", minor,
		 4096 + node);
	put(path, text);
	snprintf(path, sizeof path, "/sys/class/kfd/kfd/topology/nodes/%d/gpu_id", node);
	snprintf(text, sizeof text, "%d\n", 5000 + node);
	put(path, text);
	snprintf(path, sizeof path, "/sys/class/kfd/kfd/topology/nodes/%d/io_links/0/properties", node);
	put(path, "type 2\nnode_from 1\nnode_to 0\n");
	snprintf(path, sizeof path, "/sys/class/kfd/kfd/topology/nodes/%d/io_links/1/properties", node);
	snprintf(text, sizeof text, "type 11\nnode_from %d\nnode_to %d\n", node, other);
	put(path, text);
	snprintf(path, sizeof path, "/sys/devices/%s/product_name", bus);
	put(path, "AMD Instinct MI300X\n");
	snprintf(path, sizeof path, "/sys/devices/%s/local_cpulist", bus);
	put(path, minor == 128 ? "0-3\n" : "4-7\n");
	snprintf(path, sizeof path, "/sys/devices/%s/mem_info_vram_total", bus);
	put(path, "206141652992\n");
	snprintf(path, sizeof path, "/sys/devices/%s/gpu_busy_percent", bus);
	put(path, "42\n");
	snprintf(path, sizeof path, "/sys/class/drm/renderD%d/dev", minor);
	put(path, "226:128\n");
	snprintf(link, sizeof link, "%s/sys/class/drm/renderD%d/device", root, minor);
	snprintf(target, sizeof target, "%s/sys/devices/%s", root, bus);
	CHECK(symlink(target, link) == 0, "%s", link);
}

static void amd(void)
{
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__GpuReport r = MU__GPU_REPORT__INIT, news = MU__GPU_REPORT__INIT;
	CHECK(exe_gpu_kfd.open(root, &arena, &r, &err) == MU_ENOENT, "no driver: %s", err.text);
	put("/sys/class/kfd/kfd/topology/nodes/0/properties", "cpu_cores_count 64\nsimd_count 0\n");
	put_amd(1, 128, "0000:03:00.0", 2);
	put_amd(2, 129, "0000:43:00.0", 1);
	CHECK(exe_gpu_kfd.open(root, &arena, &r, &err) == 0 && r.n_card == 2, "%zu cards, %s", r.n_card,
	      err.text);
	const Mu__GpuCard *c = r.card[1];
	CHECK(strcmp(text_of(c->product), "AMD Instinct MI300X") == 0 &&
		  strcmp(text_of(c->pci), "0000:43:00.0") == 0 && strcmp(text_of(c->cpus), "4-7") == 0 &&
		  strcmp(c->file[0], "/dev/dri/renderD129") == 0 && c->mem_mib == 196592 && c->number == 1 &&
		  strcmp(c->uuid, "GPU-0000000000001002") == 0,
	      "%s %s %s %s %llu %s", text_of(c->product), text_of(c->pci), text_of(c->cpus), c->file[0],
	      (unsigned long long)c->mem_mib, c->uuid);
	CHECK(c->n_link == 2 && c->link[0] == 1 && c->link[1] == -1, "%zu links", c->n_link);
	put("/sys/class/kfd/kfd/proc/4711/vram_5002", "1048576\n");
	exe_gpu_kfd.sample(&r, &arena, &news);
	CHECK(news.n_process == 1 && news.process[0]->card == 1 && news.process[0]->pid == 4711 &&
		  news.process[0]->mem_bytes == 1048576 && news.process[0]->util_percent == 42,
	      "%zu processes", news.n_process);
	exe_gpu_kfd.check(&r, &arena, &news);
	CHECK(news.n_fault == 0, "a fault of a card that is there");
	move_away("/sys/class/drm/renderD128");
	exe_gpu_kfd.check(&r, &arena, &news);
	CHECK(news.n_fault == 1 && news.fault[0]->card == 0, "%zu faults", news.n_fault);
	mu_arena_free(&arena);
}

static const char *named(const struct exe_inventory *inv, uint32_t index, bool confined, bool amd)
{
	static char text[128];
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__GresGot got = MU__GRES_GOT__INIT, *gots = &got;
	got.name = "gpu";
	got.index = &index;
	got.n_index = 1;
	struct exe_gpu_names names = exe_gpu_names(inv, &gots, 1, confined, &arena);
	snprintf(text, sizeof text, "%s", text_of(amd ? names.rocr : names.cuda));
	return text;
}

#define NAMED(inv, index, confined, amd, want)                               \
	CHECK(strcmp(named(inv, index, confined, amd), want) == 0, "GPU %d is %s", index, \
	      named(inv, index, confined, amd))

static void device(const char *path, unsigned minor)
{
	char whole[PATH_MAX];
	put(path, "");
	snprintf(whole, sizeof whole, "%s%s", root, path);
	unlink(whole);
	CHECK(mknod(whole, S_IFCHR | 0600, makedev(1, minor)) == 0, "%s", whole);
}

static int read_gres(void *arg, const char *name, struct mu_arena *arena, const char **ret, struct mu_err *err)
{
	*ret = arg;
	return strcmp(name, "gres.conf") == 0 ? 0 : MU_ENOENT;
}

/* INV for a node with Gres=GRES and this gres.conf, made from CARDS. */
static const Mu__NodeConf *take(struct exe_inventory *inv, const char *gres, const char *gres_conf,
				const Mu__GpuReport *cards, struct mu_arena *arena)
{
	Mu__Config *config = NULL;
	struct mu_err err = {0};
	const char *text = mu_arena_printf(
	    arena, "ClusterName=c\nSlurmctldHost=a\nGresTypes=gpu\nNodeName=n1 CPUs=8 Gres=%s\n", gres);
	exe_inventory_free(inv);
	if (mu_conf_parse("c", text, read_gres, NULL, (void *)gres_conf, arena, &config, &err) ||
	    exe_inventory_take(config->node[0], true, "/tmp", cards, inv, &err)) {
		CHECK(0, "%s", err.text);
		exit(1);
	}
	return config->node[0];
}

/* An MI300 in two partitions under an older kernel, behind a card whose render node is not the first. */
static void amd_partitions(void)
{
	static struct exe_inventory inv;
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__GpuReport r = MU__GPU_REPORT__INIT, news = MU__GPU_REPORT__INIT;
	move_away("/sys/class");
	put_amd(1, 129, "0000:03:00.0", 2);
	put_amd(2, 137, "0000:43:00.0", 1);
	put("/sys/class/kfd/kfd/topology/nodes/3/properties",
	    "simd_count 152\ndrm_render_minor 138\nunique_id 4098\nlocation_id 17153\ndomain 0\n");
	put("/sys/class/kfd/kfd/topology/nodes/3/gpu_id", "5003\n");
	put("/sys/class/kfd/kfd/topology/nodes/2/mem_banks/0/properties", "size_in_bytes 103070826496\n");
	put("/sys/class/kfd/kfd/topology/nodes/3/mem_banks/0/properties", "size_in_bytes 103070826496\n");
	put("/sys/class/drm/renderD138/device/modalias", "platform:amdgpu_xcp_0\n");
	put("/sys/bus/pci/devices/0000:43:00.0/local_cpulist", "4-7\n");
	put("/sys/bus/pci/devices/0000:43:00.0/product_name", "AMD Instinct MI300X\n");
	put("/sys/class/kfd/kfd/proc/7/vram_5003", "1048576\n");
	CHECK(exe_gpu_kfd.open(root, &arena, &r, &err) == 0 && r.n_card == 3, "%zu cards", r.n_card);
	const Mu__GpuCard *c = r.card[2];
	CHECK(strcmp(c->pci, "0000:43:00.0") == 0 && strcmp(text_of(c->cpus), "4-7") == 0 && c->mem_mib == 98296 &&
		  r.card[1]->mem_mib == 98296 && r.card[0]->mem_mib == 196592 && !exe_gpu_same(c, r.card[1]),
	      "%s %s %llu %s", c->pci, text_of(c->cpus), (unsigned long long)c->mem_mib, c->uuid);
	exe_gpu_kfd.sample(&r, &arena, &news);
	CHECK(news.n_process == 1 && news.process[0]->card == 2, "%zu processes", news.n_process);
	device("/dev/dri/renderD129", 3);
	device("/dev/dri/renderD137", 5);
	device("/dev/dri/renderD138", 7);
	take(&inv, "gpu:mi300x:3", "AutoDetect=rsmi\n", &r, &arena);
	NAMED(&inv, 0, false, true, "0");
	NAMED(&inv, 2, false, true, "2");
	NAMED(&inv, 2, true, true, "0");
	take(&inv, "gpu:3", "AutoDetect=rsmi Flags=env_uuid\n", &r, &arena);
	NAMED(&inv, 0, true, true, "GPU-0000000000001001");
	NAMED(&inv, 1, false, true, "1"); /* ROCm would take its UUID for both partitions */
	take(&inv, "gpu:2", "Name=gpu File=/dev/dri/renderD[137-138]\n", &r, &arena);
	NAMED(&inv, 1, false, true, "2");
	NAMED(&inv, 1, false, false, text_of(NULL)); /* HIP would apply it to the one GPU that is left */
	take(&inv, "gpu:3", "AutoDetect=full\n", &r, &arena);
	NAMED(&inv, 2, false, true, "2");
	NAMED(&inv, 2, false, false, text_of(NULL));
	CHECK(news.n_total == 3 && news.total[0]->has_util_percent && !news.total[2]->has_util_percent,
	      "only a whole card has a utilization");
	mu__gpu_report__init(&news);
	CHECK(exe_gpu_detect(root, &arena, &news, &err) == &exe_gpu_kfd && news.n_card == 3, "%s", err.text);
	exe_inventory_free(&inv);
	mu_arena_free(&arena);
}

static void nvidia_without_nvml(void)
{
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__GpuReport r = MU__GPU_REPORT__INIT, news = MU__GPU_REPORT__INIT;
	CHECK(exe_gpu_proc.open(root, &arena, &r, &err) == MU_ENOENT, "no driver: %s", err.text);
	put("/proc/driver/nvidia/gpus/0000:3b:00.0/information",
	    "Model: \t\t NVIDIA T4\nIRQ:   \t\t 33\nGPU UUID: \t GPU-1\nDevice Minor: \t 3\n");
	put("/sys/bus/pci/devices/0000:3b:00.0/local_cpulist", "8-15\n");
	CHECK(exe_gpu_proc.open(root, &arena, &r, &err) == 0 && r.n_card == 1, "%zu cards", r.n_card);
	const Mu__GpuCard *c = r.card[0];
	CHECK(strcmp(text_of(c->product), "NVIDIA T4") == 0 && strcmp(text_of(c->uuid), "GPU-1") == 0 &&
		  strcmp(c->file[0], "/dev/nvidia3") == 0 && strcmp(text_of(c->cpus), "8-15") == 0 &&
		  c->number == 0,
	      "%s %s %s", text_of(c->product), text_of(c->uuid), c->file[0]);
	move_away("/proc/driver/nvidia/gpus/0000:3b:00.0");
	exe_gpu_proc.check(&r, &arena, &news);
	CHECK(news.n_fault == 1, "%zu faults", news.n_fault);
	mu_arena_free(&arena);
}

/* ---- NVML ---- */

#define CARD(n, more)                                              \
	"card uuid=GPU-" #n " pci=00000000:1" #n ":00.0 minor=" #n \
	" name=NVIDIA_A100 mem=40960 cpus=0-1" more "\n"
#define CARDS                                                                                             \
	CARD(0, " links=1:4,9:2")                                                                         \
	CARD(1, " links=0:4,9:2") CARD(2, " links=9:2")                                                   \
	    CARD(3, " mig=1") "part card=3 uuid=MIG-a gi=1 ci=0 name=NVIDIA_A100_MIG_3g.20gb mem=19968\n" \
			      "part card=3 uuid=MIG-b gi=2 ci=0 name=NVIDIA_A100_MIG_3g.20gb mem=19968\n"

/* One turn of the watcher over what the library says now. */
static Mu__GpuReport look(const char *more, const Mu__GpuReport *cards, struct mu_arena *arena)
{
	Mu__GpuReport news = MU__GPU_REPORT__INIT;
	char text[4096];
	snprintf(text, sizeof text, CARDS "%s", more);
	put("/cards", text);
	exe_gpu_nvml.wait(0, cards, arena, &news);
	exe_gpu_nvml.check(cards, arena, &news);
	exe_gpu_nvml.sample(cards, arena, &news);
	return news;
}

/* NEWS as "card:what ...", without ECC counts of 0. */
static void observed(const Mu__GpuReport *news, const char *want)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	mu_buf_str(&text, "");
	for (size_t i = 0; i < news->n_fault; i++) {
		const Mu__GpuFault *f = news->fault[i];
		if (f->has_condition)
			mu_buf_printf(&text, "%u:%s;", f->card, mu_device_state_text(mu_condition_rule(f->condition)->state));
		else if (f->has_xid || f->uncorrected)
			mu_buf_printf(&text, "%u:%s %llu;", f->card, f->has_xid ? "Xid" : "ECC",
				      (unsigned long long)(f->has_xid ? f->xid : f->uncorrected));
	}
	const char *got = text.len ? (char *)text.data : "";
	CHECK(strcmp(got, want) == 0, "observed \"%s\" instead of \"%s\"", got, want);
}

static void nvml(struct mu_arena *arena, Mu__GpuReport *cards)
{
	static const int32_t links[3][3] = {{-1, 6, 2}, {6, -1, 2}, {2, 2, -1}};
	struct mu_err err = {0};
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s/cards", root);
	setenv("FAKE_NVML", path, 1);
	put("/cards", CARDS);
	put("/proc/driver/nvidia-caps/mig-minors",
	    "config 1\ngpu3/gi1/access 30\ngpu3/gi1/ci0/access 31\ngpu3/gi2/access 39\n");
	CHECK(exe_gpu_nvml.open(root, arena, cards, &err) == 0 && cards->n_card == 5, "%zu cards, %s",
	      cards->n_card, err.text);
	if (cards->n_card != 5)
		return;
	for (int i = 0; i < 9; i++)
		CHECK(cards->card[i / 3]->link[i % 3] == links[i / 3][i % 3], "link %d-%d is %d", i / 3,
		      i % 3, cards->card[i / 3]->link[i % 3]);
	const Mu__GpuCard *c = cards->card[3];
	CHECK(c->mig && strcmp(c->uuid, "MIG-a") == 0 && c->n_file == 3 &&
		  strcmp(c->file[0], "/dev/nvidia3") == 0 &&
		  strcmp(c->file[1], "/dev/nvidia-caps/nvidia-cap30") == 0 &&
		  strcmp(c->file[2], "/dev/nvidia-caps/nvidia-cap31") == 0 &&
		  strcmp(text_of(c->pci), "00000000:13:00.0") == 0 && cards->card[4]->n_file == 2,
	      "part %s has %zu files", c->uuid, c->n_file);
	Mu__GpuReport news =
	    look("use card=0 pid=7 mem=100 util=30\nuse part=1 card=3 pid=8 mem=5 util=1\n", cards, arena);
	observed(&news, "");
	CHECK(news.n_process == 2 && news.process[0]->card == 0 &&
		  news.process[0]->pid == 7 && news.process[0]->mem_bytes == 100 << 20 &&
		  news.process[0]->util_percent == 30 && news.process[1]->card == 4,
	      "%zu processes, %zu faults", news.n_process, news.n_fault);
}

static void nvml_faults(struct mu_arena *arena, const Mu__GpuReport *cards)
{
	static const char *const row[][2] = {
	    {"xid card=0 code=13\n", "0:Xid 13;"},
	    {"xid card=0 code=13\nxid card=3 code=48 gi=2\n", "4:Xid 48;"},
	    {"xid card=0 code=13\nxid card=3 code=48 gi=2\nxid card=3 code=79\n", "3:Xid 79;4:Xid 79;"},
	    {"ecc card=1 count=2\n", "1:ECC 2;"},
	    {"lost card=2\n", "2:broken;"},
	    {"reset card=1\n", "1:broken;"},
	    {"recovery card=0 action=1\n", "0:broken;"},
	    {"recovery card=0 action=2\n", "0:not ready;"},
	    {"recovery card=0 action=3\n", "0:not ready;"},
	    {"recovery card=0 action=4\n", "0:not ready;"},
	    {"recovery card=0 action=5\n", "0:not ready;"},
	    {"recovery card=0 action=77\n", "0:not ready;"},
	    {"recovery card=0 action=1 error=3\n", ""},
	    {"memory card=1 error=3\n", ""},
	    {"fabric card=3 state=1\n", "3:not ready;4:not ready;"},
	    {"fabric card=1 state=3 status=999\n", "1:not ready;"},
	    {"fabric card=1 state=3\n", ""},
	    {"fabric card=1 state=3 health=0x80\n", ""},
	    {"fabric card=1 state=3 health=0x1aa\n", ""},
	    {"fabric card=1 state=3 health=0x1a9\n", "1:not ready;"},
	    {"fabric card=1 state=3 health=0x1a6\n", "1:healthy;"},
	    {"fabric card=1 state=3 health=0x16a\n", "1:healthy;"},
	    {"fabric card=1 state=3 health=0x19a\n", "1:not ready;"},
	    {"fabric card=1 state=3 health=0x4aa\n", "1:not ready;"},
	    {"fabric card=1 state=2\nrecovery card=1 action=1\n", "1:not ready;1:broken;"},
	    {"resetting card=1 takes=99999999999999\n", "1:cannot be observed;"},
	    {"upgraded driver=1\n", ""},
	    {"remap card=2 pending=1\n", ""},
	    {"remap card=2\n", "2:broken;"}};
	for (size_t i = 0; i < sizeof row / sizeof *row; i++) {
		Mu__GpuReport news = look(row[i][0], cards, arena);
		observed(&news, row[i][1]);
	}
	/* Of all return codes, only those for an unknown card, a lost one and a required reset show it to be broken. */
	for (int code = 1; code <= 1000; code += code < 40 ? 1 : 959) {
		Mu__GpuReport news = look(mu_arena_printf(arena, "device card=1 error=%d\n", code), cards, arena);
		bool broken = false;
		for (size_t i = 0; i < news.n_fault; i++)
			broken =
			    broken || mu_condition_rule(news.fault[i]->condition)->state == MU_DEVICE_BROKEN;
		CHECK(broken == (code == 6 || code == 15 || code == 16), "return code %d", code);
	}
	/* A monitor of one MIG instance numbers it 0. */
	Mu__GpuReport one = MU__GPU_REPORT__INIT;
	one.card = &cards->card[4];
	one.n_card = 1;
	CHECK(exe_gpu_nvml.attach(root, &one, NULL) == 0, "cannot attach");
	Mu__GpuReport news = look("lost card=0\necc card=3 count=1\nuse part=1 card=3 pid=8 mem=5\n", &one, arena);
	observed(&news, "0:ECC 1;");
	CHECK(news.n_process == 1 && news.process[0]->pid == 8, "%zu processes", news.n_process);
}

/* Expected values: the column "Immediate Action" of NVIDIA's catalog. */
static void xids(void)
{
	static const uint32_t drain[] = {46, 48, 54, 62, 64, 74, 79, 95, 109, 110, 119, 120, 136, 140, 143, 155, 156, 158};
	static const uint32_t stay[] = {8, 11, 13, 25, 31, 32, 43, 45, 63, 68, 69, 92, 93, 94, 121, 137, 154};
	struct exe_xid_record r;
	for (size_t i = 0; i < sizeof drain / sizeof *drain; i++)
		CHECK(mu_condition_rule(exe_xid_condition(drain[i], NULL, NULL))->state == MU_DEVICE_BROKEN, "Xid %u is not broken", drain[i]);
	for (size_t i = 0; i < sizeof stay / sizeof *stay; i++)
		CHECK(!exe_xid_condition(stay[i], NULL, NULL), "Xid %u drains", stay[i]);
	CHECK(exe_xid_condition(175, NULL, NULL) == MU_GPU_UNKNOWN_XID && exe_xid_condition(999, NULL, NULL) == MU_GPU_UNKNOWN_XID,
	      "an unknown Xid has a meaning");
	CHECK(exe_xid_condition(93, "63,92-94", "93") == MU_GPU_XID && !exe_xid_condition(109, "63", "109") &&
		  exe_xid_condition(79, "63", "109") == MU_GPU_HARDWARE_XID,
	      "the keys do not override the catalog");
	CHECK(exe_xid_parse("4,81,930,-;NVRM: Xid (PCI:0000:3b:00 GPU-I:09 GPU-CI:00): 94, pid=7, Contained", &r) &&
		  r.xid == 94 && r.sequence == 81 && r.gpu_instance == 9 && exe_xid_is_at(&r, "00000000:3B:00.0") &&
		  !exe_xid_is_at(&r, "00000001:3B:00.0"),
	      "a MIG record");
	CHECK(exe_xid_parse("4,81,930,-;NVRM: Xid (0000:03:00): 79, gone", &r) && r.xid == 79 && r.gpu_instance == -1,
	      "an old driver's record");
	static const char *const severity[] = {"4,81,930,-;NVRM: Xid (PCI:0019:01:00): 149, NETIR Fatal XC0 i0 Link -1",
					       "4,81,930,-;NVRM: Xid (PCI:0018:01:00): 145, RLW_RXPIPE Nonfatal XC0 i0 Link 13",
					       "4,81,930,-;NVRM: Xid (PCI:0018:01:00): 145, name=a Fatal b, RLW_RXPIPE Nonfatal XC0",
					       "4,81,930,-;NVRM: Xid (PCI:0018:01:00): 13, pid=7, name=a Fatal b"};
	for (size_t i = 0; i < sizeof severity / sizeof *severity; i++)
		CHECK(exe_xid_parse(severity[i], &r) && r.boot_usec == 930 && r.is_fatal == (i == 0), "%s", severity[i]);
	static const char *const other[] = {"12,81,930,-;NVRM: Xid (PCI:0000:3b:00): 79, from user space",
					    "4,81,930,-;x[7]: NVRM: Xid (PCI:0000:3b:00): 79",
					    "4,81,930,-;NVRM: Xid (PCI:0000:3b:00", "4;", ""};
	for (size_t i = 0; i < sizeof other / sizeof *other; i++)
		CHECK(!exe_xid_parse(other[i], &r), "%s", other[i]);
}

static void report_only_names(void)
{
	uint64_t rows = 0;
	char words[1024];
	for (uint32_t i = 0; i < MU_CONDITION_COUNT; i++)
		rows |= mu_condition_rule(i)->state == MU_DEVICE_HEALTHY ? 0 : MU_CONDITION_BIT(i);
	snprintf(words, sizeof words, "%s", mu_conf_keys[MU_KEY_MusterGpuReportOnly].words + strlen("ALL "));
	for (char *p = words; (p = strchr(p, ' '));)
		*p = ',';
	CHECK(mu_conditions_parse(words) == rows, "MusterGpuReportOnly does not accept the rows of conditions.def");
}

/* ---- what a node makes of them ---- */

static const char *value(const ProtobufCBinaryData *env, size_t count, const char *name)
{
	size_t len = strlen(name);
	for (size_t i = 0; i < count; i++)
		if (env[i].len > len && memcmp(env[i].data, name, len) == 0 && env[i].data[len] == '=')
			return (const char *)env[i].data + len + 1;
	return "(unset)";
}

static void told(struct exe_inventory *inv, uint32_t *index, size_t n, bool open, const char *name,
		 const char *want)
{
	struct mu_arena arena = {0};
	Mu__AttemptOrder o = MU__ATTEMPT_ORDER__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	Mu__AllocNode here = MU__ALLOC_NODE__INIT, *all = &here;
	Mu__GresGot got = MU__GRES_GOT__INIT, *gots = &got;
	struct exe_env_words words = {.inventory = inv, .open_devices = open, .nvidia_variable = true};
	ProtobufCBinaryData *env;
	size_t count;
	got.name = "gpu";
	got.index = index;
	got.n_index = n;
	here.gres = &gots;
	here.n_gres = 1;
	o.spec = &spec;
	o.here = &here;
	o.alloc = &all;
	o.n_alloc = 1;
	o.user = "x";
	exe_env_build(&o, &words, NULL, (struct mu_view){NULL, 0}, &arena, &env, &count);
	CHECK(strcmp(value(env, count, name), want) == 0, "%s is %s instead of %s", name,
	      value(env, count, name), want);
	mu_arena_free(&arena);
}

static void node(const Mu__GpuReport *cards)
{
	static struct exe_inventory inv;
	Mu__NodeConf conf = MU__NODE_CONF__INIT;
	Mu__GresConf part = MU__GRES_CONF__INIT, whole = MU__GRES_CONF__INIT, *list[] = {&whole, &part};
	struct mu_err err = {0};
	const struct exe_device *dev;
	char **path;
	Mu__GresGot got = MU__GRES_GOT__INIT, *gots = &got;
	uint32_t first[] = {1, 2}, parts[] = {4, 3};
	static const char *const file[] = {"/dev/nvidia0", "/dev/nvidia1", "/dev/nvidia2", "/dev/nvidia3"};
	for (unsigned i = 0; i < 4; i++)
		device(file[i], 3 + i);
	device("/dev/nvidia-caps/nvidia-cap30", 7);
	device("/dev/nvidia-caps/nvidia-cap31", 8);
	device("/dev/nvidia-caps/nvidia-cap39", 9);
	conf.cpus = 4;
	conf.gpu_detect = "nvml";
	conf.threads_per_core = 2;
	conf.gres = list;
	conf.n_gres = 2;
	whole.name = part.name = "gpu";
	whole.type = "a100";
	whole.count = 3;
	part.type = "3g.20gb";
	part.count = 4;
	whole.has_env = part.has_env = 1;
	whole.env = MU_GPU_ENV_NVIDIA;
	part.env = MU_GPU_ENV_NVIDIA | MU_GPU_ENV_OPENCL;
	CHECK(exe_inventory_take(&conf, true, "/tmp", cards, &inv, &err) == 0, "%s", err.text);
	CHECK(inv.gres_count == 2 && inv.gres[0]->count == 3 && inv.gres[0]->n_unit == 3 &&
		  inv.gres[1]->count == 2,
	      "%llu whole cards and %llu parts", (unsigned long long)inv.gres[0]->count,
	      (unsigned long long)inv.gres[1]->count);
	const Mu__GresUnit *u = inv.gres[0]->unit[1];
	CHECK(strcmp(u->uuid, "GPU-1") == 0 && strcmp(text_of(u->cores), "0") == 0 && u->n_link == 7 &&
		  u->link[0] == 6,
	      "%s near %s", u->uuid, text_of(u->cores));
	told(&inv, first, 2, false, "CUDA_VISIBLE_DEVICES", "0,1");
	told(&inv, first, 2, true, "CUDA_VISIBLE_DEVICES", "GPU-1,GPU-2"); /* MIG instances are in sight */
	told(&inv, first, 2, false, "NVIDIA_VISIBLE_DEVICES", "GPU-1,GPU-2");
	told(&inv, first, 2, false, "GPU_DEVICE_ORDINAL", "(unset)");
	told(&inv, first, 2, false, "SLURM_JOB_GPUS", "1,2");
	told(&inv, parts, 2, false, "CUDA_VISIBLE_DEVICES", "MIG-b,MIG-a");
	told(&inv, parts, 2, false, "GPU_DEVICE_ORDINAL", "1,0");
	got.name = "gpu";
	got.index = parts + 1;
	got.n_index = 1;
	/* The other cards and the other instance's capability, but not the parent that they share. */
	CHECK(exe_inventory_denied(&inv, &gots, 1, &inv.arena, &dev) == 4 && dev[0].minor == 3 &&
		  dev[1].minor == 4 && dev[2].minor == 5 && dev[3].minor == 9,
	      "wrong devices are denied to a MIG instance");
	CHECK(exe_inventory_denied(&inv, NULL, 0, &inv.arena, &dev) == 7, "a job without GPUs");
	device("/dev/nvidia-uvm", 11);
	CHECK(exe_inventory_paths(&inv, &gots, 1, &inv.arena, &path) == 4 && strstr(path[0], "/nvidia3") &&
		  strstr(path[1], "cap30") && strstr(path[2], "cap31") && strstr(path[3], "/nvidia-uvm"),
	      "wrong files for a container");
	exe_inventory_free(&inv);
}

static Mu__GpuReport *scan(const char *text, struct mu_arena *arena)
{
	Mu__GpuReport *cards = mu_arena_alloc(arena, sizeof *cards);
	mu__gpu_report__init(cards);
	put("/cards", text);
	exe_gpu_nvml.open(root, arena, cards, NULL);
	return cards;
}

#define AT(uuid, bus, minor) "card uuid=" uuid " pci=00000000:" #bus ":00.0 minor=" #minor " name=NVIDIA_A100\n"

static void has(const struct exe_inventory *inv, const char *want, uint64_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	for (size_t i = 0; i < inv->unit_count; i++) {
		const struct exe_unit *u = &inv->unit[i];
		mu_buf_printf(&text, "%s%s=%s", i ? " " : "", u->card ? u->card->uuid : "-",
			      u->missing ? "missing" : u->file ? strrchr(u->file, '/') + 1 : "-");
	}
	uint64_t registered = 0;
	for (size_t i = 0; i < inv->gres_count; i++)
		registered += inv->gres[i]->count;
	CHECK(strcmp((char *)text.data, want) == 0 && registered == count, "%s, count %llu instead of %s",
	      (char *)text.data, (unsigned long long)registered, want);
}

static void rescan(struct exe_inventory *inv, const Mu__NodeConf *conf, const char *text, bool busy,
		   struct mu_arena *arena)
{
	Mu__GpuMap *map = exe_gres_map(inv, conf, arena);
	for (size_t i = 0; i < map->n_slot; i++)
		map->slot[i]->pinned = map->slot[i]->expected = busy;
	CHECK(exe_gres_take(inv, conf, scan(text, arena), map, NULL) == 0, "cannot take %s", text);
}

static void indices_follow_uuids(struct exe_inventory *inv, struct mu_arena *arena)
{
	const Mu__NodeConf *conf =
	    take(inv, "gpu:3", "AutoDetect=nvml\n", scan(AT("A", 10, 2) AT("B", 20, 0) AT("C", 30, 1), arena), arena);
	has(inv, "A=nvidia2 B=nvidia0 C=nvidia1", 3);
	NAMED(inv, 0, false, false, "0"); /* not its minor number */
	NAMED(inv, 2, true, false, "0");
	uint32_t last = 2;
	told(inv, &last, 1, true, "CUDA_DEVICE_ORDER", "PCI_BUS_ID");
	told(inv, &last, 1, false, "CUDA_DEVICE_ORDER", "(unset)");
	rescan(inv, conf, AT("B", 20, 0) AT("C", 30, 1) AT("D", 40, 3), true, arena);
	has(inv, "A=missing B=nvidia0 C=nvidia1", 3);
	NAMED(inv, 1, false, false, "B");
	/* After a reboot the missing card's file is another card's: it must not open to the holder of index 0. */
	rescan(inv, conf, AT("C", 30, 2) AT("B", 20, 1), false, arena);
	has(inv, "A=missing B=nvidia1 C=nvidia2", 2);
	CHECK(inv->unit[0].device_count == 0, "the missing card has another's device");
	rescan(inv, conf, "", false, arena);
	has(inv, "A=missing B=missing C=missing", 0);
	rescan(inv, conf, AT("B", 20, 0) AT("C", 30, 1) AT("D", 40, 2), false, arena);
	has(inv, "D=nvidia2 B=nvidia0 C=nvidia1", 3);
	NAMED(inv, 0, false, false, "2");
}

static void listed_files(struct exe_inventory *inv, struct mu_arena *arena)
{
	const Mu__GpuReport *cards = scan(AT("A", 10, 2) AT("B", 20, 0) AT("C", 30, 1), arena);
	/* A is no GRES, so every job sees it, and CUDA counts it first. */
	take(inv, "gpu:2", "Name=gpu File=/dev/nvidia[0-1]\n", cards, arena);
	NAMED(inv, 1, true, false, "1");
	NAMED(inv, 1, false, false, "2");
	CHECK(inv->gres[0]->n_unit == 0, "without AutoDetect the scan is registered");
	take(inv, "gpu:2", "Name=gpu File=/dev/nvidia[0-1] Flags=env_uuid\n", cards, arena);
	NAMED(inv, 1, true, false, "C");
	take(inv, "gpu:2", "Name=gpu File=/dev/nvidia77,/dev/nvidia1\n", cards, arena);
	has(inv, "-=nvidia77 C=nvidia1", 1);
}

static void mig(struct exe_inventory *inv, struct mu_arena *arena)
{
	static const char *const type[] = {"gpu:a100_3g.20gb:2", "gpu:nvidia_a100_3g.20gb:2",
					   "gpu:nvidia_a100_mig_3g.20gb:2", "gpu:3g.20gb:2"};
	static const char lines[] = "Name=gpu MultipleFiles=/dev/nvidia3,/dev/nvidia-caps/nvidia-cap39\n"
				    "Name=gpu MultipleFiles=/dev/nvidia3,/dev/nvidia-caps/nvidia-cap[30-31]\n"
				    "AutoDetect=nvml\n";
	const Mu__GpuReport *cards = scan(CARDS, arena);
	const struct exe_device *denied;
	for (size_t i = 0; i < sizeof type / sizeof *type; i++) {
		take(inv, type[i], "AutoDetect=nvml\n", cards, arena);
		has(inv, "MIG-a=nvidia3 MIG-b=nvidia3", 2);
	}
	take(inv, "gpu:2", lines, cards, arena);
	has(inv, "MIG-b=nvidia3 MIG-a=nvidia3", 2);
	take(inv, "gpu:2", mu_arena_printf(arena, "%sAutoDetect=off\n", lines), NULL, arena);
	CHECK(inv->unit[0].device_count == 2 && inv->unit[1].device_count == 3 &&
		  exe_inventory_denied(inv, NULL, 0, arena, &denied) == 4,
	      "MultipleFiles is not one unit");
	cards = scan(CARD(0, " mig=1") CARD(1, " links=2:36") CARD(2, " links=1:36"), arena);
	take(inv, "gpu:3", "AutoDetect=nvml\n", cards, arena);
	has(inv, "GPU-1=nvidia1 GPU-2=nvidia2 -=-", 2);
	CHECK(cards->card[1]->link[2] == 36, "%d of 36 links", cards->card[1]->link[2]);
	take(inv, "gpu:1", "AutoDetect=nvml\nName=gpu File=/dev/nvidia0\n", cards, arena);
	has(inv, "GPU-0=nvidia0", 0);
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
	return remove(path);
}

int main(void)
{
	struct mu_arena arena = {0};
	Mu__GpuReport cards = MU__GPU_REPORT__INIT;
	CHECK(mkdtemp(root), "%s", root);
	CHECK(exe_gpu_source_find("NVML") == &exe_gpu_nvml && !exe_gpu_source_find("off"), "words");
	setenv("MUSTER_GPU_ROOT", root, 1);
	xids();
	report_only_names();
	amd();
	amd_partitions();
	nvidia_without_nvml();
	nvml(&arena, &cards);
	if (cards.n_card == 5) {
		node(&cards);
		nvml_faults(&arena, &cards);
		static struct exe_inventory inv;
		indices_follow_uuids(&inv, &arena);
		listed_files(&inv, &arena);
		mig(&inv, &arena);
		exe_inventory_free(&inv);
	}
	mu_arena_free(&arena);
	CHECK(nftw(root, remove_one, 16, FTW_DEPTH | FTW_PHYS) == 0, "%s stays", root);
	return check_done();
}
