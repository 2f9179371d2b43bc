// The jobs and nodes that a text names. The ID of a job and the name of one node lead straight to their pages.

import { linkTo } from "../address.js";
import { SLOW_REFRESH_MSEC, get, getIfAllowed } from "../api.js";
import { NONE, count, dateTime } from "../format.js";
import { isJobId } from "../names.js";
import { h, update } from "../ui/dom.js";
import { createFilters, periodField, selectedPeriod } from "../ui/filters.js";
import { expectedStart, gpusCell, idCell, placeCell, stateCell } from "../ui/job_cells.js";
import { card, clipped, emptyState, heading, pager, table } from "../ui/parts.js";
import { nodeTable } from "./nodes.js";

const PAGE_SIZE = 100;
const ACTIVE_PAGE_SIZE = 25;
const NODES_MAX = 10;

/** @param {string} id @param {string | null} at */
const jobExists = (id, at) => get(`job/${encodeURIComponent(id)}`, { at }).then(() => true, (error) => (error.isTransient ? Promise.reject(error) : false));

/** @param {Job[]} jobs @param {Column<Job>} last */
const jobTable = (jobs, last) => table([
  { label: "Job", cell: idCell },
  { label: "Name", cell: (job) => clipped(job.name) },
  { label: "User", cell: (job) => job.user },
  { label: "Account", cell: (job) => job.account || NONE },
  { label: "State", cell: stateCell },
  { label: "Nodes or reason", cell: placeCell, kind: "text" },
  { label: "GPUs", cell: gpusCell, kind: "number" },
  last,
], jobs);

/** @param {NodesReply} reply @param {string} search */
const nodesCard = ({ nodes, total }, search) => total > 0 && card("Nodes", nodeTable(nodes.slice(0, NODES_MAX)),
  total > NODES_MAX && h("p", {}, h("a", { href: linkTo("/nodes", { search }) }, `List all ${count(total)}`)));

/** @param {string} search @returns {View} */
export function searchView(search) {
  const field = periodField("week");
  const filters = createFilters([field]);
  const results = h("div", { id: "results", class: "view" });
  const title = heading(["Search for ", h("span", { class: "light" }, search)], "In the names of jobs, users, accounts and nodes");
  return {
    title: "Search",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, title, filters.element), results),
    refreshMsec: SLOW_REFRESH_MSEC,
    async load(moment, params) {
      const { at } = moment;
      const address = location.hash;
      filters.show();
      if (isJobId(search) && !params.has("names") && await jobExists(search, at)) {
        if (location.hash === address) location.replace(linkTo(`/job/${encodeURIComponent(search)}`, { searched: "true" }));
        return;
      }
      /** @type {NodesReply | null} */
      const nodes = await getIfAllowed("nodes", { at, search });
      if (nodes && nodes.nodes.some(({ name }) => name === search)) {
        if (location.hash === address) location.replace(linkTo(`/node/${encodeURIComponent(search)}`));
        return;
      }
      const query = { at, search, group: "true" };
      /** @type {[QueueReply, QueueReply]} */
      const [active, ended] = await Promise.all([
        get("queue", { ...query, limit: ACTIVE_PAGE_SIZE, offset: params.get("active_offset") }),
        get("ended", { ...query, ...selectedPeriod(field, moment), all_users: "true", offset: params.get("offset") }),
      ]);
      update(results,
        nodes && nodesCard(nodes, search),
        active.total > 0 && card("In the queue", jobTable(active.jobs, { label: "Expected start", cell: expectedStart }),
          pager(active, ACTIVE_PAGE_SIZE, "active_offset")),
        ended.total > 0 && card("Ended", jobTable(ended.jobs, { label: "Ended", cell: (job) => dateTime(job.end_usec) }), pager(ended, PAGE_SIZE)),
        !active.total && !ended.total && !(nodes && nodes.total)
          && h("div", { class: "card" }, emptyState("Nothing that you may see matches", "A longer period has more ended jobs.")));
    },
  };
}
