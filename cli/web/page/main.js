// Starts the page: logs in, then shows the application until the token is refused or the user logs out.

import { current, linkWith } from "./address.js";
import { ApiError, forgetToken, get, hasToken, setToken } from "./api.js";
import { runApplication } from "./application.js";
import { askForToken } from "./login.js";
import { loadRights } from "./rights.js";
import { applyStoredTheme } from "./ui/theme.js";

/** A login link must not stay in the address bar or the history. Returns whether there was one. */
function takeTokenFromAddress() {
  const token = current().params.get("token");
  if (token === null) return false;
  setToken(token);
  history.replaceState(null, "", linkWith({ token: null }));
  return true;
}

async function main() {
  applyStoredTheme();
  takeTokenFromAddress();
  addEventListener("hashchange", () => takeTokenFromAddress() && location.reload());
  for (;;) {
    /** @type {ClusterReply | Error} */
    const cluster = await loadRights().then(() => get("cluster", { history: "true" })).catch((error) => error);
    if (!(cluster instanceof Error)) {
      await runApplication(cluster);
      forgetToken();
      location.reload();
      return;
    }
    // The first attempt needs no token of the page's own: a proxy may add one.
    const lacksToken = cluster instanceof ApiError && cluster.status === 401 && !cluster.isProxyToken && !hasToken();
    await askForToken(lacksToken ? "" : cluster.message);
  }
}

main();
