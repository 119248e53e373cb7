/** FNV-1a, as up to seven letters and digits. `crypto.subtle` exists only over HTTPS and on localhost. */
export function shortHash(text: string): string {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0).toString(36);
}
