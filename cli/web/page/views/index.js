// The views, by their name in the address.

import { ApiError } from "../api.js";
import { mayOpen } from "../rights.js";
import { h } from "../ui/dom.js";
import { emptyState, errorState } from "../ui/parts.js";
import { arrayView } from "./array.js";
import { attentionView } from "./attention.js";
import { auditView } from "./audit.js";
import { eventView } from "./event.js";
import { jobView } from "./job.js";
import { myJobsView } from "./my_jobs.js";
import { nodeView } from "./node.js";
import { nodesView } from "./nodes.js";
import { queueView } from "./queue.js";
import { searchView } from "./search.js";
import { sharesView } from "./shares.js";
import { timelineView } from "./timeline.js";
import { usageView } from "./usage.js";
import { whatIfView } from "./whatif.js";

/** @type {Map<string, (argument: string) => View>} */
const VIEWS = new Map(Object.entries({
  timeline: timelineView, queue: queueView, job: jobView, node: nodeView, event: eventView,
  usage: usageView, whatif: whatIfView, audit: auditView, attention: attentionView, jobs: myJobsView, nodes: nodesView,
  shares: sharesView, search: searchView, array: arrayView,
}));

/** @param {string} name @param {string} argument @returns {View} */
export function openView(name, argument) {
  const create = VIEWS.get(name || "jobs");
  if (!mayOpen(name)) return { title: "For operators", element: errorState(new ApiError(403, "This view is for operators."), false), load: async () => {} };
  if (create) return create(argument);
  return { title: "No such page", element: h("div", { class: "card" }, emptyState("No such page", "Choose a view above.")), load: async () => {} };
}
