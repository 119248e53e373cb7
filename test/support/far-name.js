// For `--import` and for tests: makes the name far.test resolve to 127.0.0.1, and then to the loopback's broadcast address, to which TCP has no route.
import dns from 'node:dns';

const { lookup } = dns;
const ADDRESSES = [
  { address: '127.0.0.1', family: 4 },
  { address: '127.255.255.255', family: 4 },
];

dns.lookup = Object.assign(function (name, options, answer) {
  if (name !== 'far.test') return lookup.call(this, name, options, answer);
  process.nextTick(answer, null, ADDRESSES);
}, lookup);

export function restoreLookup() {
  dns.lookup = lookup;
}
