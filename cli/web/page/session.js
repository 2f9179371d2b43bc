// Where the browser keeps the user's token. No cookie is used: other sites could make the browser send one, and a
// notebook on another port of the same host would get it.
//
// A login from a link or a provider is stored until it expires. A pasted token may be valid for a year, so it is kept
// only while tabs are open, and a new tab gets it from the others.

import { claimsOf, renewLogin, revokeLogin } from "./provider.js";

const TAB_KEY = "muster-token";
/** Several clusters may be behind one host name. */
const SHARED_KEY = `muster-login ${new URL(".", location.href).pathname}`;
/** Takes the place of an expired login, so that every tab can name the cause, and not only the first to be refused. */
const EXPIRED_KEY = `${SHARED_KEY} expired`;
const HANDOVER_MSEC = 200;
const RECHECK_MSEC = 5000;

const tabs = new BroadcastChannel(SHARED_KEY);

/** @returns {Login | null} */
function storedLogin() {
  try {
    return JSON.parse(localStorage.getItem(SHARED_KEY) || "null");
  } catch (error) {
    return null;
  }
}

export const hasStoredLogin = () => storedLogin() !== null;
export const hasProviderLogin = () => Boolean((storedLogin() || {}).provider);
export const hasToken = () => sessionStorage.getItem(TAB_KEY) !== null || hasStoredLogin();

/** The token that this tab would use, without renewing it. Empty if there is none. */
export function heldToken() {
  const [pasted, login] = [sessionStorage.getItem(TAB_KEY), storedLogin()];
  if (pasted !== null) return pasted;
  return login ? login.token : "";
}

/** Only to word a refusal: the browser's clock may be wrong. */
export function loginHasExpired() {
  const login = storedLogin();
  if (sessionStorage.getItem(TAB_KEY) !== null) return false;
  return login ? 1000 * claimsOf(login.token).exp <= Date.now() : localStorage.getItem(EXPIRED_KEY) !== null;
}

/** @param {Login} login */
export function storeLogin(login) {
  sessionStorage.removeItem(TAB_KEY);
  localStorage.setItem(SHARED_KEY, JSON.stringify(login));
  localStorage.removeItem(EXPIRED_KEY);
  tabs.postMessage({ kind: "changed" });
}

/**
 * A header cannot hold other characters. The server rejects the result with a message.
 * @param {string} text
 */
export const asHeader = (text) => text.replace(/[^!-~]/g, "?");

/**
 * Also takes the whole line that `scontrol token` prints.
 * @param {string} text
 */
export const readToken = (text) => asHeader(text.trim().replace(/^(export\s+)?SLURM_JWT=/, ""));

/** @param {string} text as for readToken */
export const setToken = (text) => sessionStorage.setItem(TAB_KEY, readToken(text));

/**
 * Keeps a token that has come from another tab since the refused request was sent.
 * @param {string} refused
 */
export function forgetToken(refused) {
  if (heldToken() !== refused) return;
  if (loginHasExpired()) localStorage.setItem(EXPIRED_KEY, "");
  if (sessionStorage.getItem(TAB_KEY) === null) localStorage.removeItem(SHARED_KEY);
  sessionStorage.removeItem(TAB_KEY);
}

/** In all tabs. */
export async function logOut() {
  const login = storedLogin();
  localStorage.removeItem(SHARED_KEY);
  localStorage.removeItem(EXPIRED_KEY);
  sessionStorage.removeItem(TAB_KEY);
  tabs.postMessage({ kind: "logged out" });
  if (login && login.provider) await revokeLogin(login.provider);
}

/**
 * The provider knows nothing of a revocation, so a renewal must not bring a revoked login back.
 * @param {string} token @param {string} successor
 */
async function mayReplace(token, successor) {
  const headers = { "X-SLURM-USER-TOKEN": successor, "X-Muster-Page": "1" };
  const reply = await fetch("muster/v1/whoami", { headers, cache: "no-store" }).then((response) => response.json()).catch(() => null);
  return reply !== null && "user" in reply && claimsOf(token).iat > (reply.revoked_until || 0);
}

/** A refresh token may be good for one use only, so one tab renews for all. */
const renewIfDue = () => navigator.locks.request(SHARED_KEY, async () => {
  const login = storedLogin();
  if (!login || !login.provider || Date.now() < login.provider.renewMsec) return;
  const renewed = await renewLogin(login.token, login.provider);
  if (renewed.token !== login.token && !await mayReplace(login.token, renewed.token)) {
    renewed.token = login.token;
    if (renewed.provider) renewed.provider.renewMsec = Date.now() + RECHECK_MSEC;
  }
  const current = storedLogin();
  if (current && current.token === login.token) localStorage.setItem(SHARED_KEY, JSON.stringify(renewed));
});

/** Empty if there is none. */
export async function currentToken() {
  const login = sessionStorage.getItem(TAB_KEY) === null && storedLogin();
  if (login && login.provider && Date.now() >= login.provider.renewMsec) await renewIfDue();
  return heldToken();
}

/** Answers the other tabs from now on, and takes a pasted token from them if this tab has none. A late answer reloads the page. */
export async function joinOtherTabs() {
  const asker = Math.random();
  let isWaiting = !hasToken();
  tabs.addEventListener("message", ({ data }) => {
    const pasted = sessionStorage.getItem(TAB_KEY);
    if (data.kind === "wanted" && pasted !== null) tabs.postMessage({ kind: "token", token: pasted, asker: data.asker });
    if (data.kind === "token" && data.asker === asker && !hasToken()) {
      setToken(data.token);
      if (!isWaiting) location.reload();
    }
    if (data.kind === "logged out") sessionStorage.removeItem(TAB_KEY);
    if (data.kind === "logged out" || (data.kind === "changed" && pasted === null)) location.reload();
  });
  if (!isWaiting) return;
  tabs.postMessage({ kind: "wanted", asker });
  await new Promise((resolve) => setTimeout(resolve, HANDOVER_MSEC));
  isWaiting = false;
}
