// Starts the page: logs in, then shows the application until the token is refused or the user logs out.

import { current, linkTo, linkWith } from "./address.js";
import { ApiError, get, request } from "./api.js";
import { runApplication } from "./application.js";
import { askForLogin, showWaiting } from "./login.js";
import { finishLogin } from "./provider.js";
import { loadRights } from "./rights.js";
import {
  asHeader, forgetToken, hasProviderLogin, hasStoredLogin, hasToken, heldToken, joinOtherTabs, loginHasExpired, logOut, readToken, setToken,
  storeLogin,
} from "./session.js";
import { ask, showResult } from "./ui/dialogs.js";
import { applyStoredTheme } from "./ui/theme.js";

const addressHasLogin = () => current().params.has("token") || current().params.has("login");

/** Takes a token, a login link or the provider's answer. None of them may stay in the address bar or the history. */
async function logInFromAddress() {
  const [token, link] = [current().params.get("token"), current().params.get("login")];
  if (addressHasLogin()) history.replaceState(null, "", linkWith({ token: null, login: null }));
  if (token !== null && (!hasStoredLogin() || await mayBecomeUserOf(readToken(token) || "?"))) setToken(token);
  if (link !== null) await logInWithLink(asHeader(link) || "?").catch(explainLink);
  const login = await finishLogin();
  if (login) storeLogin(login);
}

/**
 * Another site could open its own link here, so a change of user needs consent.
 * @param {string} token
 */
async function mayBecomeUserOf(token) {
  const { user } = await request("GET", "whoami", {}, undefined, token);
  const present = hasToken() ? await get("whoami").catch(() => null) : null;
  if (!present || present.user === user) return true;
  const choices = [`Stay ${present.user}`, `Log in as ${user}`];
  return await ask("Change the user?", `You are logged in as ${present.user}, but this link is for ${user}.`, choices) === choices[1];
}

/** @param {string} link its token */
async function logInWithLink(link) {
  if (await mayBecomeUserOf(link)) storeLogin({ token: (await request("POST", "login", {}, undefined, link)).token });
}

/** @param {ApiError} error */
function explainLink(error) {
  throw error.status === 401 ? new Error("This login link has been used or has expired. Run muster web for a new one.") : error;
}

/**
 * The first attempt needs no token of the page's own: a proxy may add one.
 * @param {Error} error @param {string} earlier what went wrong with the login in the address
 */
function describeFailure(error, earlier) {
  if (!(error instanceof ApiError) || error.status !== 401 || error.isProxyToken) return error.message;
  if (!earlier && loginHasExpired()) return "Your login has expired.";
  return earlier || (hasToken() ? `Your login is not accepted: ${error.message}` : "");
}

/**
 * Generated data has no jobs of the visitor, and an address with a period is meant for the timeline.
 * @param {ClusterReply} cluster
 */
function chooseFirstView({ generated }) {
  const { params } = current();
  history.replaceState(null, "", linkTo(generated || params.has("from") ? "/timeline" : "/jobs", Object.fromEntries(params)));
}

/** A provider dates its tokens in whole seconds, so one from the second of the logout would be void too. */
const NEXT_SECOND_MSEC = 1000;

async function revokeAndLogOut() {
  const [token, wait] = [heldToken(), hasProviderLogin() ? NEXT_SECOND_MSEC : 0];
  const revocation = request("POST", "logout", {}, undefined, token).then(() => "", (error) => (error.status === 401 ? "" : error.message));
  const [failure] = await Promise.all([revocation, logOut()]);
  await new Promise((resolve) => setTimeout(resolve, wait));
  if (failure) await ask("Your tokens are not revoked", `${failure} This browser has logged out. Run scontrol token revoke later.`, ["Close"]);
}

const PATIENCE_MSEC = 1500;
const RETRY_MSEC = 1000;

/**
 * An outage says nothing about the login, so the page waits for its end.
 * @returns {Promise<ClusterReply | Error>}
 */
async function reachCluster() {
  const timer = setTimeout(() => showWaiting(""), PATIENCE_MSEC);
  for (;;) {
    const began = performance.now();
    const result = await Promise.all([get("cluster", { history: "true" }), loadRights()]).then(([cluster]) => cluster, (error) => error);
    clearTimeout(timer);
    if (!(result instanceof ApiError && result.isTransient)) return result;
    showWaiting(result.message);
    await new Promise((resolve) => setTimeout(resolve, began + RETRY_MSEC - performance.now()));
  }
}

async function main() {
  applyStoredTheme();
  addEventListener("hashchange", () => addressHasLogin() && location.reload());
  let problem = await logInFromAddress().then(() => "", (error) => error.message);
  await joinOtherTabs();
  for (;;) {
    const token = heldToken();
    const cluster = await reachCluster();
    if (!(cluster instanceof Error)) {
      if (!current().view) chooseFirstView(cluster);
      if (problem) showResult(`${problem} You are still logged in as ${cluster.user}.`, true);
      if (await runApplication(cluster) === "logged out") await revokeAndLogOut();
      location.reload();
      return;
    }
    const message = describeFailure(cluster, problem);
    if (cluster instanceof ApiError && cluster.status === 401) forgetToken(token);
    await askForLogin(message);
    problem = "";
  }
}

main();
