/* cli/scontrol/licenses.c: see licenses.h. */
#include "cli/scontrol/licenses.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/format/column.h"
#include "cli/format/model.h"
#include "cli/format/model_parts.h"
#include "cli/scontrol/reservation.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/value/inherit.h"
#include "proto/value/states.h"

/* How many of NAME the list TEXT has. */
static uint64_t count_in(struct mu_arena *a, const char *text, const char *name)
{
	size_t n;
	uint64_t sum = 0;
	char **words = cli_split(a, text ? text : "", &n);

	for (size_t i = 0; i < n; i++) {
		size_t len = strcspn(words[i], ":=");

		if (len == strlen(name) && strncmp(words[i], name, len) == 0)
			sum += words[i][len] ? strtoull(words[i] + len + 1, NULL, 10) : 1;
	}
	return sum;
}

/* LIST, of COUNT words NAME:TOTAL, and then this cluster's share of each sacctmgr resource among the N catalog ROWS.
 * RET_RECORDS gets the Mu__ResourceRecord of those, by their index in the result. */
static char **with_resources(struct scontrol *s, void **rows, size_t n, char **list, size_t *count,
			     struct mu_map *ret_records)
{
	struct mu_arena *a = &s->cli->arena;
	char **all = mu_arena_alloc(a, (*count + n + 1) * sizeof *all);

	for (size_t i = 0; i < *count; i++)
		all[i] = list[i];
	for (size_t i = 0; i < n; i++) {
		Mu__ResourceRecord *r = ((Mu__CatalogRow *)rows[i])->resource;
		uint32_t total;

		if (!r || !mu_resource_total(r, s->cli->conf.cluster, &total))
			continue;
		mu_map_put_u64(ret_records, *count, r);
		all[(*count)++] = mu_arena_printf(a, "%s@%s:%u", r->name, r->server, total);
	}
	return all;
}

static void put_last_report(struct mu_json *j, const Mu__ResourceRecord *r)
{
	json_number(j, "LastConsumed", r ? r->last_consumed : 0);
	json_number(j, "LastDeficit", r ? r->deficit : 0);
	json_number(j, "LastUpdate", r ? r->changed_usec / 1000000 : 0);
}

static void print_last_report(const struct scontrol *s, const Mu__ResourceRecord *r)
{
	char date[CLI_DATE_MAX] = "Unknown";

	if (r->changed_usec)
		cli_date_print(r->changed_usec, date);
	fprintf(s->cli->out, "%sLastConsumed=%u LastDeficit=%u LastUpdate=%s", s->oneline ? " " : "\n    ",
		r->last_consumed, r->deficit, date);
}

int scontrol_show_licenses(struct scontrol *s, char **words, size_t count)
{
	Mu__Query config = MU__QUERY__INIT, jobs = MU__QUERY__INIT;
	struct mu_arena *a = &s->cli->arena;
	uint32_t states[] = {JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	Mu__ReservationRow **resv;
	struct cli_model m = {0};
	struct mu_err err = {0};
	void **conf, **job, **catalog;
	size_t confs, n, resvs, catalog_count, kinds = 0, shown = 0;
	char **list;

	config.has_what = jobs.has_what = 1;
	config.what = MU__WHAT__WHAT_CONFIG;
	jobs.what = MU__WHAT__WHAT_JOBS;
	jobs.state = states;
	jobs.n_state = sizeof states / sizeof *states;
	jobs.has_slim = jobs.slim = 1;
	if (cli_query_all(s->cli, &config, &mu__config_row__descriptor, &conf, &confs, &err) ||
	    cli_query_all(s->cli, &jobs, &mu__job_row__descriptor, &job, &n, &err) ||
	    cli_query_rows(s->cli, MU__WHAT__WHAT_CATALOG, &mu__catalog_row__descriptor, &catalog,
			   &catalog_count, &err) ||
	    cli_reservations(s->cli, &resv, &resvs, &err)) {
		cli_message(s->cli, "slurm_load_licenses error: %s\n", err.text);
		return 1;
	}
	list = cli_split(a, confs ? mu_conf_Licenses(((Mu__ConfigRow *)conf[0])->config) : "", &kinds);
	if (kinds)
		qsort(list, kinds, sizeof *list, mu_compare_texts);
	size_t local = kinds;
	MU_CLEANUP(mu_map_clear) struct mu_map records = {0};

	list = with_resources(s, catalog, catalog_count, list, &kinds, &records);
	if (s->json) {
		cli_model_begin_as(s->cli, &m, "licenses_reply");
		json_array(&m.json, "licenses");
	}
	for (size_t i = 0; i < kinds; i++) {
		char *name = mu_arena_printf(a, "%.*s", (int)strcspn(list[i], ":="), list[i]);
		uint64_t total = count_in(a, list[i], name), used = 0, kept = 0;

		if (!*name || (count && strcmp(name, words[0]) != 0))
			continue;
		for (size_t k = 0; k < n; k++)
			used += count_in(a, cli_job_spec(job[k])->licenses, name);
		for (size_t k = 0; k < resvs; k++)
			kept += resv[k]->active ? count_in(a, resv[k]->licenses, name) : 0;
		const Mu__ResourceRecord *record = mu_map_get_u64(&records, i);
		uint64_t taken = used + (record ? record->deficit : 0),
			 available = total > taken ? total - taken : 0;

		shown++;
		if (s->json) {
			json_object(&m.json, NULL);
			json_text(&m.json, "LicenseName", name);
			json_number(&m.json, "Total", (int64_t)total);
			json_number(&m.json, "Used", (int64_t)used);
			json_number(&m.json, "Free", (int64_t)available);
			json_bool(&m.json, "Remote", i >= local);
			json_number(&m.json, "Reserved", (int64_t)kept);
			put_last_report(&m.json, record);
			json_text(&m.json, "Nodes", "");
			json_object_end(&m.json);
			continue;
		}
		fprintf(s->cli->out,
			"LicenseName=%s%sTotal=%" PRIu64 " Used=%" PRIu64 " Free=%" PRIu64
			" Reserved=%" PRIu64 " Remote=%s",
			name, s->oneline ? " " : "\n    ", total, used, available, kept,
			i < local ? "no" : "yes");
		if (record)
			print_last_report(s, record);
		fputc('\n', s->cli->out);
	}
	if (s->json) {
		cli_model_records_end(&m);
		cli_model_last_update(&m);
		return cli_model_end(&m);
	}
	if (!shown && !count)
		fprintf(s->cli->out, "No licenses configured in Slurm.\n");
	return 0;
}
