// The DOM helpers of all parts of the page. Strings become text, never markup.

/**
 * The element of index.html with this id.
 * @template {HTMLElement} [T=HTMLElement]
 * @param {string} id @param {new () => T} [kind] @returns {T}
 */
export function byId(id, kind) {
  const found = document.getElementById(id);
  if (!(found instanceof (kind ?? HTMLElement))) throw new Error(`the page has no such element: #${id}`);
  return /** @type {T} */ (found);
}

/**
 * @template {keyof HTMLElementTagNameMap} Name
 * @param {Name} name @param {Partial<HTMLElementTagNameMap[Name]>} properties @param {(Node | string)[]} children
 */
export function element(name, properties = {}, ...children) {
  const made = document.createElement(name);
  Object.assign(made, properties).append(...children);
  return made;
}

/** @param {string} name @param {Record<string, string>} attributes */
export function svgElement(name, attributes) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  return made;
}

/**
 * Replaces the children of a node by `made`, but keeps equal ones, and equal cells of rows, so that selections and screen readers are not
 * disturbed. If the focused element is replaced, its successor gets the focus.
 * @param {Element} node @param {readonly Element[]} made
 */
export function fill(node, made) {
  const focused = node.contains(document.activeElement) ? document.activeElement : null;
  for (const [at, child] of made.entries()) {
    const present = node.children[at];
    if (present === undefined) node.append(child);
    else if (present.isEqualNode(child)) continue;
    else if (child.localName === 'tr') fill(present, [...child.children]);
    else present.replaceWith(child);
  }
  while (node.children.length > made.length) node.lastElementChild?.remove();
  if (focused === null || focused.isConnected) return;
  const successor = [...node.querySelectorAll(focused.localName)].find(
    (one) => nameOf(one) === nameOf(focused),
  );
  if (successor instanceof HTMLElement) successor.focus({ preventScroll: true });
}

/** @param {Element} node */
const nameOf = (node) =>
  node.id || node.ariaLabel || node.getAttribute('title') || node.firstChild?.textContent;

/** Sets a text only if it differs, so that selections and screen readers are not disturbed. @param {Element} node @param {string} text */
export function say(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

/** @param {string} id @param {() => void} work */
export const onClick = (id, work) => byId(id).addEventListener('click', () => work());

/** @param {string} id @param {() => void} work */
export const onSubmit = (id, work) =>
  byId(id, HTMLFormElement).addEventListener('submit', (event) => {
    event.preventDefault();
    work();
  });

/** @param {number} ms @returns {Promise<void>} */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
