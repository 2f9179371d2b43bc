/* cli/doctor/report.c: see report.h. */
#include "cli/doctor/report.h"

#include <assert.h>
#include <stdarg.h>
#include <string.h>

#include "cli/format/model.h"
#include "proto/base/utf8.h"
#include "proto/schema/pb.h"

enum status { STATUS_OK, STATUS_SKIPPED, STATUS_WARNING, STATUS_FAULT, STATUS_COUNT };
enum { TEXT_BYTES = 1024, NODE_LIST_BYTES = 300, AGENT_BYTES_MAX = 24 * 1024 };

struct doctor_finding {
	struct doctor_finding *next;
	enum doctor_check check;
	enum status status;
	const char *message, *fix;
};

static const char *const check_name[CHECK_COUNT] = {
    [CHECK_CONFIG] = "config",
    [CHECK_HOST] = "host",
    [CHECK_USERS] = "users",
    [CHECK_MUNGE] = "munge",
    [CHECK_KEYS] = "keys",
    [CHECK_PROVIDER] = "provider",
    [CHECK_DIRECTORIES] = "directories",
    [CHECK_PROGRAMS] = "programs",
    [CHECK_CGROUPS] = "cgroups",
    [CHECK_HARDWARE] = "hardware",
    [CHECK_GPUS] = "gpus",
    [CHECK_LOGINS] = "logins",
    [CHECK_DAEMONS] = "daemons",
    [CHECK_NAMES] = "names",
    [CHECK_PORTS] = "ports",
    [CHECK_QUORUM] = "quorum",
    [CHECK_CLOCKS] = "clocks",
    [CHECK_VERSIONS] = "versions",
    [CHECK_ACTIVE_CONFIG] = "active-config",
    [CHECK_NODES] = "nodes",
    [CHECK_NODE_HOSTS] = "node-hosts",
    [CHECK_QUOTAS] = "quotas",
    [CHECK_HEALTH] = "health",
    [CHECK_GPU_DETECTION] = "detection",
    [CHECK_TEST_JOBS] = "test-jobs",
    [CHECK_GPU_ISOLATION] = "isolation",
    [CHECK_GPU_NUMBERING] = "numbering",
    [CHECK_GPU_ACCOUNTING] = "accounting",
    [CHECK_GPU_MONITOR] = "monitor",
    [CHECK_CPUS] = "cpus",
    [CHECK_MEMORY] = "memory",
    [CHECK_WORK_DIR] = "directory",
    [CHECK_SCRATCH] = "scratch",
    [CHECK_PEERS] = "network",
    [CHECK_CLEANUP] = "cleanup",
    [CHECK_SERVICES] = "services",
};
static const char *const status_name[STATUS_COUNT] = {"ok", "skipped", "warning", "fault"};

/* Messages quote files and other hosts, so control characters and invalid UTF-8 are replaced. */
__attribute__((format(printf, 2, 0))) static const char *format_line(struct mu_arena *arena,
								     const char *format, va_list args)
{
	char text[TEXT_BYTES];

	(void)vsnprintf(text, sizeof text, format, args);
	uint8_t *p = (uint8_t *)text, *end = p + strlen(text);
	while (p < end) {
		size_t len = mu_utf8_length(p, end);

		if (!len || *p < ' ' || *p == 0x7f || (*p == 0xc2 && p[1] < 0xa0)) {
			*p = '?';
			len = 1;
		}
		p += len;
	}
	return mu_arena_strdup(arena, text);
}

__attribute__((format(printf, 4, 0))) static void add(struct doctor_report *r, enum doctor_check check,
						      enum status status, const char *format, va_list args)
{
	struct doctor_finding *f = mu_arena_alloc(r->arena, sizeof *f);

	*f = (struct doctor_finding){
	    .check = check, .status = status, .message = format_line(r->arena, format, args)};
	*(r->last ? &r->last->next : &r->first) = f;
	r->last = f;
}

void report_ok(struct doctor_report *r, enum doctor_check check, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	add(r, check, STATUS_OK, format, args);
	va_end(args);
}

void report_skip(struct doctor_report *r, enum doctor_check check, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	add(r, check, STATUS_SKIPPED, format, args);
	va_end(args);
}

void report_warning(struct doctor_report *r, enum doctor_check check, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	add(r, check, STATUS_WARNING, format, args);
	va_end(args);
}

void report_fault(struct doctor_report *r, enum doctor_check check, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	add(r, check, STATUS_FAULT, format, args);
	va_end(args);
}

void report_fix(struct doctor_report *r, const char *format, ...)
{
	va_list args;

	assert(r->last && r->last->status >= STATUS_WARNING);
	va_start(args, format);
	r->last->fix = format_line(r->arena, format, args);
	va_end(args);
}

/* Repeated findings are shown once, and "ok" only for a check without warnings and faults. */
static bool is_shown(const struct doctor_report *r, const struct doctor_finding *f)
{
	bool earlier = true;

	for (const struct doctor_finding *g = r->first; g; g = g->next) {
		earlier = earlier && g != f;
		if (g->check != f->check)
			continue;
		if (f->status == STATUS_OK && g->status >= STATUS_WARNING)
			return false;
		if (earlier && g->status == f->status &&
		    (f->status == STATUS_OK || strcmp(g->message, f->message) == 0))
			return false;
	}
	return true;
}

__attribute__((format(printf, 4, 5))) static void
add_with_status(struct doctor_report *r, enum doctor_check check, enum status status, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	add(r, check, status, format, args);
	va_end(args);
}

void report_from_nodes(struct doctor_report *r, const char *nodes, const Mu__NodeFinding *finding)
{
	enum doctor_check check = CHECK_NODES;
	enum status status = STATUS_FAULT;

	for (unsigned i = 0; i < CHECK_COUNT; i++)
		if (strcmp(check_name[i], finding->check) == 0)
			check = i;
	for (unsigned i = 0; i < STATUS_COUNT; i++)
		if (strcmp(status_name[i], finding->status) == 0)
			status = i;
	add_with_status(r, check, status, "on %.*s%s: %s", NODE_LIST_BYTES, nodes,
			strlen(nodes) > NODE_LIST_BYTES ? "..." : "", finding->text);
	if (status >= STATUS_WARNING)
		report_fix(r, "%s", finding->fix);
}

static int write_findings(const struct doctor_report *r, const char *node, enum status least)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__NodeCheck check = MU__NODE_CHECK__INIT;

	/* Encoded messages can be concatenated. */
	check.node = (char *)node;
	mu_pb_pack(&check.base, &bytes);
	for (const struct doctor_finding *f = r->first; f && bytes.len < AGENT_BYTES_MAX; f = f->next) {
		bool is_of_cluster =
		    f->check == CHECK_QUORUM || f->check == CHECK_HEALTH || f->check == CHECK_NODES;
		Mu__NodeFinding finding = MU__NODE_FINDING__INIT, *list[] = {&finding};

		if (is_of_cluster || f->status < least || !is_shown(r, f))
			continue;
		finding.check = (char *)check_name[f->check];
		finding.status = (char *)status_name[f->status];
		finding.text = (char *)f->message;
		finding.fix = (char *)f->fix;
		check.finding = list;
		check.n_finding = 1;
		mu_pb_pack(&check.base, &bytes);
		check.n_finding = 0;
	}
	return fwrite(bytes.data, 1, bytes.len, stdout) != bytes.len || fflush(stdout);
}

int report_write_for_agent(const struct doctor_report *r, const char *node)
{
	return write_findings(r, node, STATUS_WARNING);
}

int report_write_all(const struct doctor_report *r, const char *node)
{
	return write_findings(r, node, STATUS_OK);
}

static void print_finding(const struct doctor_finding *f, struct mu_json *j)
{
	assert(f->fix || f->status < STATUS_WARNING);
	if (j) {
		json_object(j, NULL);
		json_text(j, "check", check_name[f->check]);
		json_text(j, "status", status_name[f->status]);
		json_text(j, "message", f->message);
		json_text(j, "fix", f->fix);
		json_object_end(j);
		return;
	}
	printf("%-7s %-13s %s\n", f->status == STATUS_FAULT ? "FAULT" : status_name[f->status],
	       check_name[f->check], f->message);
	if (f->fix)
		printf("%21s fix: %s\n", "", f->fix);
}

bool report_has_fault(const struct doctor_report *r)
{
	for (const struct doctor_finding *f = r->first; f; f = f->next)
		if (f->status == STATUS_FAULT)
			return true;
	return false;
}

int report_print(const struct doctor_report *r, struct cli *c, bool json)
{
	struct mu_json *j = json ? cli_model_list(c, "checks") : NULL;
	unsigned count[STATUS_COUNT] = {0};

	for (unsigned check = 0; check < CHECK_COUNT; check++) {
		for (const struct doctor_finding *f = r->first; f; f = f->next) {
			if (f->check != check || !is_shown(r, f))
				continue;
			print_finding(f, j);
			count[f->status]++;
		}
	}
	if (!json)
		printf("%u fault%s, %u warning%s, %u skipped\n", count[STATUS_FAULT],
		       count[STATUS_FAULT] == 1 ? "" : "s", count[STATUS_WARNING],
		       count[STATUS_WARNING] == 1 ? "" : "s", count[STATUS_SKIPPED]);
	return cli_model_list_end(c, count[STATUS_FAULT] > 0);
}
