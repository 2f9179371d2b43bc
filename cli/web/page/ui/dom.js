// Builds elements. Strings always become text nodes, so no text from the cluster is ever parsed as markup.

/** @typedef {Record<string, string | number | boolean | null | undefined>} Attributes */

/** @param {Child} child @returns {(Node | string)[]} */
function flatten(child) {
  if (Array.isArray(child)) return child.flatMap(flatten);
  if (child === null || child === undefined || child === false || child === "") return [];
  return [typeof child === "number" ? String(child) : child];
}

/** @template {Element} T @param {T} element @param {Attributes} attributes @param {Child} children */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== false && value !== null && value !== undefined) element.setAttribute(name, value === true ? "" : String(value));
  }
  element.append(...flatten(children));
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag @param {Attributes} attributes @param {Child[]} children
 */
export const h = (tag, attributes = {}, ...children) => fill(document.createElement(tag), attributes, children);

/** @param {string} tag @param {Attributes} attributes @param {Child[]} children */
export const svg = (tag, attributes = {}, ...children) => fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/**
 * The content security policy forbids style attributes, but allows this.
 * @param {HTMLElement} element @param {Record<string, string>} style
 */
export function styled(element, style) {
  for (const [name, value] of Object.entries(style)) element.style.setProperty(name, value);
  return element;
}

/** @param {string} label @param {() => unknown} action @param {Attributes} attributes */
export function button(label, action, attributes = {}) {
  const element = h("button", { type: "button", ...attributes }, label);
  element.addEventListener("click", action);
  return element;
}

/**
 * Changes only what differs, so that a refresh keeps the focus and the selection.
 * @param {Node} old @param {Node} fresh
 */
function patch(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old instanceof HTMLAnchorElement && fresh instanceof HTMLAnchorElement && old.className === fresh.className) {
    for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
    for (const { name, value } of fresh.attributes) old.setAttribute(name, value);
  }
  if (old instanceof Element && old.cloneNode().isEqualNode(fresh.cloneNode())) patchChildren(old, fresh);
  else /** @type {ChildNode} */ (old).replaceWith(fresh);
}

/** @param {Element} parent @param {Node} model */
function patchChildren(parent, model) {
  const old = [...parent.childNodes];
  const fresh = [...model.childNodes];
  fresh.forEach((node, i) => (i < old.length ? patch(old[i], node) : parent.append(node)));
  old.slice(fresh.length).forEach((node) => node.remove());
}

/**
 * What makes a link or a button the same one after a refresh.
 * @param {Element} element
 */
const identityOf = (element) => [element.tagName, element.getAttribute("aria-label") || element.getAttribute("href"), element.className].join();

/**
 * The focus follows its link or button to another row. If that is gone, it stays nearby, and never passes to another button.
 * @param {Element} parent @param {string} identity @param {Element | null} area that could take the focus, around the element
 */
function restoreFocus(parent, identity, area) {
  if (document.activeElement && identityOf(document.activeElement) === identity) return;
  const same = [...parent.querySelectorAll("a[href], button, [tabindex]")].find((element) => identityOf(element) === identity);
  const target = same || (area && area.isConnected ? area : parent.closest("main"));
  if (target instanceof HTMLElement) target.focus({ preventScroll: true });
}

/**
 * Sets the content of PARENT. The children must not have event listeners: equal old nodes stay.
 * @param {Element} parent @param {Child[]} children
 */
export function update(parent, ...children) {
  const focused = document.activeElement !== parent && parent.contains(document.activeElement) ? document.activeElement : null;
  const [identity, area] = focused ? [identityOf(focused), focused.closest("[tabindex]")] : ["", null];
  patchChildren(parent, h("div", {}, children));
  if (focused) restoreFocus(parent, identity, area);
}
