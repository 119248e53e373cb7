// What a person has chosen for the list of trouble. It is a cookie, because `dlog page` takes a new port for each run, and local
// storage belongs to one port. Other servers on the host receive that cookie too, so it has hashes in place of workloads' names.

/** @import { TroubleRow } from '../contract/trouble.ts' */
/**
 * @typedef {object} Settings
 * @property {boolean} isFolded
 * @property {readonly string[]} hidden The keys of the hidden rows, the latest last.
 */

const COOKIE = /(?:^|; )dlog-trouble=(folded|open)((?:\.\w{1,7})*)(?:;|$)/;
const ATTRIBUTES = `path=/; max-age=${365 * 86_400}; samesite=strict`;
/** The cookie then has less than 1 KB. */
const HIDDEN_MAX = 100;

/** For a first visit, and for a browser that refuses cookies. @type {Settings} */
let inMemory = { isFolded: false, hidden: [] };

/** Reads the cookie each time, since another tab may have changed it. @returns {Settings} */
export function settings() {
  const [, state, keys = ''] = COOKIE.exec(document.cookie) ?? [];
  if (state === undefined) return inMemory;
  return { isFolded: state === 'folded', hidden: keys.split('.').slice(1) };
}

/** @param {Partial<Settings>} change */
export function saveSettings(change) {
  inMemory = { ...settings(), ...change };
  const { isFolded, hidden } = inMemory;
  const value = [isFolded ? 'folded' : 'open', ...hidden.slice(-HIDDEN_MAX)].join('.');
  // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API needs HTTPS.
  document.cookie = `dlog-trouble=${value}; ${ATTRIBUTES}`;
}

/** An FNV-1a hash. It includes the kind, so a workload with known errors shows again when it crashes, and a proxy's upstreams. @param {TroubleRow} row */
export function keyOf({ cluster, namespace, workload, kind, query }) {
  const names = [cluster, namespace, workload, kind, ...(query.match(/\bupstream:=\S+/g) ?? [])];
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(JSON.stringify(names)))
    hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0).toString(36);
}
