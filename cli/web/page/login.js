// The login form, and what is shown while the cluster cannot check a login.

import { get } from "./api.js";
import { beginLogin } from "./provider.js";
import { setToken } from "./session.js";
import { button, h, update } from "./ui/dom.js";

const brand = () => h("div", { class: "brand" }, h("img", { src: "icon.svg", alt: "" }), "Muster");

/** @param {string} cause empty while the first request is under way */
export function showWaiting(cause) {
  document.body.replaceChildren(h("main", {}, h("div", { id: "waiting", class: "card login", role: "status" },
    brand(),
    h("h1", {}, "Waiting for the cluster"),
    cause && h("p", { class: "notice bad" }, cause),
    h("p", {}, "Your login is kept. The page opens as soon as the cluster answers."))));
}

/**
 * Resolves when the user has entered a token. The other ways to log in load the page anew.
 * @param {string} problem why the last login did not work
 */
export async function askForLogin(problem) {
  /** @type {ProviderReply} */
  const provider = await get("provider").catch(() => ({}));
  const alert = h("div", {});
  const report = (/** @type {string} */ text) => update(alert, text && h("p", { class: "notice bad", role: "alert" }, text));
  const input = h("input", { id: "token", type: "password", required: true, autocomplete: "off" });
  const toProvider = provider.issuer && button(`Log in at ${new URL(provider.issuer).host}`,
    () => beginLogin(provider).catch((error) => report(error.message)), { id: "provider", class: "primary" });
  const form = h("form", { class: "card login" },
    brand(),
    h("h1", {}, "Log in"),
    alert,
    toProvider,
    h("p", {}, provider.issuer ? "If this cluster also issues its own tokens, you can run" : "Run", " this on a login host, and open the link that it prints:"),
    h("pre", {}, "muster web"),
    h("label", { class: "field" }, "Or paste the output of scontrol token", input),
    h("button", {}, "Log in with the token"));
  report(problem);
  document.title = "Log in · Muster";
  document.body.replaceChildren(h("main", {}, form));
  (toProvider || input).focus();
  return new Promise((resolve) => form.addEventListener("submit", (event) => {
    event.preventDefault();
    setToken(input.value);
    resolve(undefined);
  }));
}
