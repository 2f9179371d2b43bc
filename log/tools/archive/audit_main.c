/* log/tools/archive/audit_main.c: checks this planner's decisions, hands the others to their auditors, and
 * prints the sum. */
#include "log/tools/archive/audit_main.h"

#include <stdio.h>

#include "log/client/progress.h"
#include "log/tools/archive/auditor.h"
#include "log/tools/archive/capture.h"
#include "log/tools/whatif/whatif.h"
#include "proto/schema/pb.h"
#include "proto/value/trace.h"
#include "query/read/rows.h"

struct report {
	struct hist_audit total;
	const struct hist_range *ranges; /* decided by other planner versions */
	struct auditor_result *results;	 /* one for each range */
	size_t range_count;
	Mu__DecisionTrace *trace; /* if one decision was asked for */
};

static int fail(const struct mu_err *err)
{
	progress_pause();
	fprintf(stderr, "muster: error: %s\n", err->text);
	return 1;
}

static void print_json(const struct report *report)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	struct mu_json j = json_line(&line);

	json_unsigned(&j, "decided", report->total.passes);
	json_unsigned(&j, "equal", report->total.equal);
	json_unsigned(&j, "unchecked", report->total.unchecked);
	json_unsigned(&j, "starts", report->total.starts);
	json_unsigned(&j, "planner", report->total.planner);
	json_array(&j, "ranges");
	for (size_t i = 0; i < report->range_count; i++) {
		const struct hist_range *range = &report->ranges[i];
		const struct auditor_result *result = &report->results[i];

		json_object(&j, NULL);
		json_unsigned(&j, "from", range->from);
		json_unsigned(&j, "to", range->to);
		json_unsigned(&j, "planner", range->planner);
		json_unsigned(&j, "level", range->level);
		json_unsigned(&j, "equal", result->equal);
		json_unsigned(&j, "unchecked", range->decisions - result->equal);
		json_text(&j, "auditor", result->path);
		json_text(&j, "reason", result->reason);
		json_object_end(&j);
	}
	json_array_end(&j);
	if (report->trace)
		mu_trace_json(&report->trace, 1, &whatif_zone, &j);
	fputs(json_line_end(&j), stdout);
}

static void print_text(const struct report *report)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf trace = {0};
	const struct hist_audit *total = &report->total;

	if (report->trace) {
		mu_trace_print(report->trace, &whatif_zone, &trace);
		puts((const char *)trace.data);
	}
	for (size_t i = 0; i < report->range_count; i++) {
		const struct hist_range *range = &report->ranges[i];
		const struct auditor_result *result = &report->results[i];

		printf("positions %llu to %llu, planner version %u: ", (unsigned long long)range->from,
		       (unsigned long long)range->to, range->planner);
		if (result->path)
			printf("%llu slices equal, checked by %s%s", (unsigned long long)result->equal,
			       result->path, result->reason ? "; " : "\n");
		if (result->reason)
			printf("%llu slices not checked: %s\n",
			       (unsigned long long)(range->decisions - result->equal), result->reason);
	}
	printf("replayed: %llu slices with %llu starts%s; %llu not checked (this is planner version %u)\n",
	       (unsigned long long)total->passes, (unsigned long long)total->starts,
	       total->passes || !total->unchecked ? ", all equal" : "", (unsigned long long)total->unchecked,
	       total->planner);
}

static int check_ranges(const struct auditor_list *auditors, const char *dir, struct mu_arena *arena,
			struct report *report, struct mu_buf *difference)
{
	report->results = mu_arena_alloc(arena, (report->range_count + 1) * sizeof *report->results);
	for (size_t i = 0; i < report->range_count; i++) {
		struct auditor_result *result = &report->results[i];
		int code = auditor_check_range(auditors, dir, &report->ranges[i], arena, result, difference);

		if (code)
			return code;
		report->total.passes += result->equal;
		report->total.equal += result->equal;
		report->total.unchecked -= result->equal;
		report->total.starts += result->starts;
	}
	return 0;
}

static int trace_last_decision(struct view *view, struct mu_arena *arena, struct report *report,
			       struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;
	Mu__Rows rows;

	query.what = MU__WHAT__WHAT_TRACE;
	query.has_from_pos = true;
	query.from_pos = report->total.last_pos;
	int code = query_rows(view, &query, &(struct query_caller){.operator = true}, arena, &rows, err);

	if (!code)
		report->trace = (void *)mu_pb_unpack(&mu__decision_trace__descriptor, rows.row->data,
						     rows.row->len, arena);
	return code;
}

int audit_archive(struct view *view, const struct audit_options *options)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf difference = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf ranges = {0};
	struct auditor_list auditors = {0};
	struct report report = {0};
	struct mu_err err = {0};
	uint64_t bad = 0;

	if (auditor_find(options->auditors, options->auditor_count, &arena, &auditors, &err))
		return fail(&err);
	if (hist_audit_ranges(view, options->from, options->to, &report.total, &ranges, &bad, &difference,
			      &err)) {
		progress_pause();
		if (!bad)
			return fail(&err);
		fprintf(stderr, "muster: error: position %llu: %s\n%s", (unsigned long long)bad, err.text,
			difference.len ? (const char *)difference.data : "");
		return 1;
	}
	report.ranges = (const void *)ranges.data;
	report.range_count = ranges.len / sizeof *report.ranges;
	if (check_ranges(&auditors, options->path, &arena, &report, &difference)) {
		progress_pause();
		fputs((const char *)difference.data, stderr);
		return 1;
	}
	if (options->from && report.total.passes + report.total.unchecked == 1 &&
	    trace_last_decision(view, &arena, &report, &err))
		return fail(&err);
	progress_pause();
	if (options->json)
		print_json(&report);
	else
		print_text(&report);
	return 0;
}

int audit_capture(const struct audit_options *options)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	struct auditor_list auditors = {0};
	struct mu_err err = {0};
	uint32_t planner = 0, level = 0;
	bool equal = false;

	if (auditor_find(options->auditors, options->auditor_count, &arena, &auditors, &err))
		return fail(&err);
	if (!capture_versions(options->path, &planner, &level) || planner == hist_planner_version() ||
	    !auditor_check_capture(&auditors, options->path, planner, level, &equal, &output))
		return capture_check(options->path);
	progress_pause();
	fputs((const char *)output.data, stdout);
	return equal ? 0 : 1;
}
