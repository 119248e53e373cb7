// Makes two names resolve to several addresses. TCP has no route to the second address of far.test, the loopback's broadcast address.
import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';

const { lookup } = dns;
const NAMES = new Map([
  ['far.test', ['127.0.0.1', '127.255.255.255']],
  ['pair.test', ['127.0.0.1', '127.0.0.2']],
]);

dns.lookup = Object.assign(function (name, options, answer) {
  const addresses = NAMES.get(name)?.map((address) => ({ address, family: 4 }));
  if (addresses === undefined) return lookup.call(this, name, options, answer);
  process.nextTick(answer, null, addresses);
}, lookup);
syncBuiltinESMExports();

export function restoreLookup() {
  dns.lookup = lookup;
  syncBuiltinESMExports();
}
