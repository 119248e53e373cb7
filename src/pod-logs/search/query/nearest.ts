// The name of a field that a user may have meant.

/** What other tools call the fields that are recognized here. */
const SYNONYMS: Readonly<Record<string, string>> = {
  level: 'lvl loglevel severity detectedlevel',
  service: 'app application svc servicename',
  namespace: 'ns k8snamespacename kubernetesnamespace kubernetesnamespacename kubenamespace',
  workload: 'deploy deployment',
  pod: 'podname k8spodname kubernetespodname',
  container: 'containername k8scontainername kubernetescontainername',
};
/** Queries need none of these. */
const PREFIX = /^(?:(?:resource\.)?attributes|body)\./;
const NAME_CHARS_MAX = 64;

const plainOf = (name: string): string => name.toLowerCase().replace(/[^\p{L}\p{N}]/gu, '');

/** The characters that must be added, dropped, changed or swapped with a neighbour. */
function distanceOf(one: string, other: string): number {
  const rows = [Array.from({ length: other.length + 1 }, (_, at) => at)];
  const at = (row: number, column: number): number => rows[row]?.[column] ?? Number.POSITIVE_INFINITY;
  for (let row = 1; row <= one.length; row += 1) {
    const distances = [row];
    rows.push(distances);
    for (let column = 1; column <= other.length; column += 1) {
      const isSwapped = one[row - 1] === other[column - 2] && one[row - 2] === other[column - 1];
      distances[column] = Math.min(
        at(row - 1, column) + 1,
        at(row, column - 1) + 1,
        at(row - 1, column - 1) + (one[row - 1] === other[column - 1] ? 0 : 1),
        isSwapped ? at(row - 2, column - 2) + 1 : Number.POSITIVE_INFINITY,
      );
    }
  }
  return at(one.length, other.length);
}

/** Lower is nearer. Infinity for a name that is not near. */
function costOf(plain: string, name: string): number {
  const whole = plainOf(name);
  if (whole === plain || (Object.hasOwn(SYNONYMS, name) && SYNONYMS[name]?.split(' ').includes(plain)))
    return 0;
  const last = plainOf(name.slice(name.lastIndexOf('.') + 1));
  if (last === plain) return 0.5;
  const allowed = plain.length < 3 ? 0 : plain.length < 7 ? 1 : 2;
  const distances = [whole, last].map((text) =>
    Math.abs(text.length - plain.length) > allowed ? Number.POSITIVE_INFINITY : distanceOf(plain, text),
  );
  if (Math.min(...distances) <= allowed) return Math.min(...distances);
  // `status` for `status_code`, and the other way round.
  const [short, long] = plain.length < last.length ? [plain, last] : [last, plain];
  return short.length >= 5 && (long.startsWith(short) || long.endsWith(short)) ? 3 : Number.POSITIVE_INFINITY;
}

export function nearestOf(wrong: string, names: Iterable<string>): string | null {
  const plain = plainOf(wrong);
  if (plain === '' || plain.length > NAME_CHARS_MAX) return null;
  let best: { name: string | null; cost: number } = { name: null, cost: Number.POSITIVE_INFINITY };
  for (const name of Array.from(names, (one) => one.replace(PREFIX, '')).sort()) {
    // Only a name that a query can have as it is.
    if (name === wrong || !/^[\p{L}_@][\p{L}\p{N}_.@/-]*$/u.test(name)) continue;
    const cost = costOf(plain, name) + name.length / 1000;
    if (cost < best.cost) best = { name, cost };
  }
  return best.name;
}
