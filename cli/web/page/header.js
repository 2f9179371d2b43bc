// The top row: the cluster's name, the navigation, the search, and the user.

import { linkTo } from "./address.js";
import { mayOpen } from "./rights.js";
import { hasToken } from "./session.js";
import { button, h, update } from "./ui/dom.js";
import { toggleTheme } from "./ui/theme.js";

const TABS = {
  jobs: "My jobs", timeline: "Timeline", queue: "Queue", nodes: "Nodes", usage: "Usage", shares: "Fair share", attention: "Attention",
  whatif: "What-if", audit: "Audit",
};

function createSearch() {
  const input = h("input", { id: "search", type: "search", placeholder: "Search ( / )", "aria-label": "Find a job, node, user or account" });
  const form = h("form", { role: "search" }, input);
  form.addEventListener("submit", (event) => {
    const text = input.value.trim();
    event.preventDefault();
    input.value = "";
    if (!text) return;
    const before = location.hash;
    location.hash = linkTo(`/search/${encodeURIComponent(text)}`);
    if (location.hash === before) dispatchEvent(new HashChangeEvent("hashchange"));
  });
  return { form, input };
}

/** @param {ClusterReply} cluster @param {() => void} logOut */
export function createHeader(cluster, logOut) {
  const tabs = h("nav", { "aria-label": "Views" });
  const search = createSearch();
  const element = h("header", {},
    h("div", { class: "brand" }, h("img", { src: "icon.svg", alt: "" }), "Muster", h("span", { class: "muted" }, cluster.name)),
    cluster.generated && h("span", { id: "generated", class: "badge warn", title: "This history comes from a simulation." }, "Generated data"),
    tabs,
    search.form,
    h("span", { id: "user", class: "muted" }, cluster.user),
    button("◐", toggleTheme, { id: "theme", class: "quiet", "aria-label": "Switch between light and dark", title: "Light or dark" }),
    hasToken() && button("Log out", logOut, { id: "log-out", class: "quiet", title: "Revokes all your tokens" }));

  /** @param {string} open the name of the open view */
  function show(open) {
    update(tabs, Object.entries(TABS).filter(([name]) => mayOpen(name)).map(([name, label]) => (
      h("a", { href: linkTo(`/${name}`), "aria-current": name === open && "page" }, label))));
  }

  return { element, show, focusSearch: () => search.input.focus() };
}
