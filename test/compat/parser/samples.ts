// The lines that parser.test.ts compares: the fixtures, printed objects and measurements, and seeded variations of all of them.
import { FAILING_LINES } from '../../support/failing-lines.ts';
import { fixtureLines } from '../../support/fixture-lines.ts';
import { FAILURES_WITH_VALUES, MEASUREMENT_LINES, WORKER_LINES } from '../../support/level-lines.ts';
import type { Random } from '../../support/random.ts';
import { TRACED_LINES } from '../../support/traced-lines.ts';

/** A line, and what is known of it without any parser. Its variations inherit that. */
export interface Sample {
  readonly line: string;
  readonly nature: 'fixture' | 'failure' | 'measurement' | 'worker' | 'object';
  /** The values that the program has printed, by name. */
  readonly printed?: Readonly<Record<string, string>>;
}

const COUNTS = { objects: 1500, measurements: 1000, perLabelled: 20, perFixture: 2 };

const LEVELS = ['INFO ', 'DEBUG ', 'TRACE ', 'WARN ', 'ERROR ', '[info] ', 'debug: '];
const PREFIXES = [
  ...LEVELS,
  '2026-01-31 12:00:00 ',
  '2026-01-31T12:00:00.123Z ',
  '2026-01-31 12:00:00,123 - ',
  '[req-7] ',
  '[epoch 3] [fold 1] ',
  'web-1  | ',
  'Jan 31 12:00:00 node-1 app[71]: ',
  '2026-01-31T12:00:00.123456789Z stderr F ',
  '  ',
  '\u001b[32m',
  '\u001b[?25l',
];
/** They do not change what the line says. */
const ENDS = [' ', '\t', '\r', '\u001b[0m'];
const SUFFIXES = [...ENDS, '.', ',', ' in time', ' (cached)', ' - done', ', attempt=2', ' [id=9]'];
const IN_SUFFIXES = { attempt: '2', id: '9' };
const WRAPPINGS = [
  (log: string) => JSON.stringify({ log: `${log}\n`, stream: 'stdout' }),
  (msg: string) => JSON.stringify({ level: 'info', msg }),
];
const SPACINGS: readonly (readonly [RegExp, string])[] = [
  [/[([{]/g, '$& '],
  [/[)\]}]/g, ' $&'],
  [/, /g, ','],
  [/, /g, '; '],
  [/, /g, ' , '],
  [/: /g, ':  '],
  [/\(([^()]*)\)/g, '[$1]'],
  [/\(([^()]*)\)/g, '{ $1 }'],
];

function variationOf(sample: Sample, random: Random): Sample {
  let { line } = sample;
  const isFixture = sample.nature === 'fixture';
  if (isFixture && random.chance(0.5)) line = line.replace(...random.pick(SPACINGS));
  if (random.chance(0.7)) line = random.pick(PREFIXES) + line;
  if (random.chance(0.4)) line += random.pick(isFixture || sample.nature === 'object' ? SUFFIXES : ENDS);
  if (random.chance(0.15)) line = random.pick(WRAPPINGS)(line);
  return { ...sample, line };
}

const NAMES = ['order', 'city', 'took', 'req.path', 'n_1', 'owner'];
const WORDS = ['oslo', '7', '0x1002', '1200ms', '-3.5', '/cart', 'ann@example.com', '10.0.0.1:80', 'a-b'];
const PHRASES = [
  'New York',
  'connection refused',
  'Main St #12',
  'SELECT * FROM t',
  'Editor (guest)',
  'a -> b',
];
const NAMED = ['Order()', 'Order{}', 'Order[]', 'Order {}', 'Order []'];
const UNNAMED = ['()', '[]'];
/** What the prefix of a line may have after its pairs. */
const REMARKS = [' - GET /cart', ' | POST /cart', ' | main', ' - cached', ' GET /cart', ' : start'];

function objectOf(random: Random, size: number): Sample {
  const names = Array.from({ length: size }, (_, at) => NAMES[at] ?? `f${at}`);
  const isNamed = random.chance(0.6);
  const brackets = random.pick(isNamed ? NAMED : UNNAMED);
  const padding = random.pick(['', '', ' ', '  ', '\t']);
  const quote = random.pick(['', '', '', "'", '"']);
  const between = random.pick([', ', ', ', '; ', ' , ']);
  const valueAt = (at: number) => random.pick(at > 0 && random.chance(0.2) ? PHRASES : WORDS);
  const printed = Object.fromEntries(names.map((name, at) => [name, valueAt(at)]));
  const pairs = names.map((name) => `${name}=${quote}${printed[name]}${quote}`).join(between);
  const mayRemark = !isNamed && !pairs.includes('(');
  const remark = mayRemark && random.chance(0.5) ? random.pick(REMARKS) : '';
  const object = `${brackets.slice(0, -1)}${padding}${pairs}${remark}${padding}${brackets.at(-1)}`;
  const line = remark === '' ? `stored ${object}` : `INFO ${object} stored`;
  return { line, nature: 'object', printed: { ...printed, ...IN_SUFFIXES } };
}

const MEASURES = ['MeanSquared', 'Position', 'Validation', 'Reprojection', 'L2', 'Read', 'Sync', 'Display'];
/** A whole number other than zero is missing, because it may be the code of a failure. */
const AMOUNTS = ['0', '0.021', '.5', '-0.3', '1.2e-05', '4.2%', '0.3 m', '12 px', '3ms', 'NaN'];

function measurementOf(random: Random): Sample {
  const one = () => `${random.pick(MEASURES)}Error:${random.pick([' ', '  '])}${random.pick(AMOUNTS)}`;
  const other = () => random.pick([one(), 'ReadError: 17', 'R2: 0.91', 'loss=0.2', 'steps: 40']);
  const more = Array.from({ length: random.below(3) }, other);
  return {
    line: [one(), ...more].join(random.pick([', ', ' ', ' | ', ' - ', '; ', '\t'])),
    nature: 'measurement',
  };
}

export async function samplesOf(random: Random): Promise<Sample[]> {
  const samples = (lines: readonly string[], nature: Sample['nature']) =>
    lines.map((line) => ({ line, nature }));
  const varied = (some: readonly Sample[], count: number) =>
    some.flatMap((one) => [one, ...Array.from({ length: count }, () => variationOf(one, random))]);
  const labelled = [
    ...samples([...FAILING_LINES, ...FAILURES_WITH_VALUES], 'failure'),
    ...samples(['touched MotionEvent { deviceId=3, source=0x1002 }, blocked=false'], 'fixture'),
    ...samples(MEASUREMENT_LINES, 'measurement'),
    ...samples(Object.keys(WORKER_LINES), 'worker'),
  ];
  const fixtures = (await fixtureLines()).filter((line) => !labelled.some((one) => one.line === line));
  const generated = [
    ...Array.from({ length: COUNTS.objects }, (_, at) =>
      objectOf(random, at < 10 ? 300 : random.whole(1, 5)),
    ),
    ...Array.from({ length: COUNTS.measurements }, () => measurementOf(random)),
  ];
  return [
    ...varied(samples(fixtures, 'fixture'), COUNTS.perFixture),
    ...varied(labelled, COUNTS.perLabelled),
    ...varied(generated, 1),
    ...samples(Object.keys(TRACED_LINES), 'fixture'),
  ];
}
