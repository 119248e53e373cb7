// Measures whether the cost of one line grows faster than the line, for each format and each step that reads log text.
import { readHeader } from '../../../src/common/batch/index.ts';
import { Assembler } from '../../../src/pod-logs/collector/assembler.ts';
import { SIZES } from '../../../src/pod-logs/search/blocks/layout.ts';
import { visibleFieldsOf } from '../../../src/pod-logs/search/fields/entry.ts';
import { USUAL_READING } from '../../../src/pod-logs/search/fields/reading.ts';
import { BlockWriter } from '../../../src/pod-logs/search/indexer/block-writer.ts';
import { Records } from '../../../src/pod-logs/search/records/records.ts';
import { lineOf } from '../../../src/pod-logs/search/trouble/lines.ts';
import { createMask } from '../../../src/pod-logs/shipping/mask.ts';
import { FORMAT_LINES, NOON_MS } from '../../support/format-lines.ts';
import { collectedBatches } from '../../support/ingest.ts';
import { round } from '../numbers.ts';

const SIZES_BYTES = [1000, 10_000, 100_000] as const;
const BYTES_PER_MEASUREMENT = 20_000;
/** A case is measured again while it looks this bad, because a collection or the compiler may have interrupted it. */
const SUSPICIOUS_GROWTH = 2;
const ATTEMPTS = 6;

/** What a line grows by. */
const PIECES: Record<string, (at: number) => string> = {
  words: (at) => ` word${at}`,
  pairs: (at) => ` k${at}=v${at}`,
  'quoted pairs': (at) => ` k${at}="v ${at}"`,
  'pairs in brackets': (at) => ` [k${at}=v, l=${at}]`,
  objects: (at) => ` {"k${at}":${at}}`,
  'open brackets': () => '{[("',
  spaces: () => ' ',
  digits: () => '1.2-3:',
  'one word': () => 'aB3',
  colours: (at) => `\x1b[3${at % 8}mx `,
  secrets: (at) => ` password=p${at} Bearer https://a:b${at}@c`,
  exceptions: (at) => ` a.b.C${at}Error: failed:`,
  frames: (at) => `\n\tat a.B.c(B.java:${at})`,
  lines: (at) => `\n  k${at}=v`,
};

/** `salt` keeps a cache of the latest line from answering. In JSON, the message grows, or else the object. */
function grown(line: string, name: string, bytes: number, salt: number): string {
  let more = ` ${salt}`;
  for (let at = 0; more.length < bytes; at += 1) more += PIECES[name](at);
  if (!line.endsWith('}')) return line + more;
  if (name === 'objects')
    return `${line.slice(0, -1)}${more.replace(/^ \d+/, ',"n":$&').replace(/ \{(.*?)\}/g, ',$1')}}`;
  return line.replace(
    'no stock',
    () => `no stock${line.startsWith('{') ? JSON.stringify(more).slice(1, -1) : more}`,
  );
}

const mask = createMask({ presets: ['passwords', 'tokens'], fields: [], expressions: [] });

/** Each prepares a text, and returns the work to be timed. */
const STEPS: Record<string, (text: string) => Promise<() => unknown>> = {
  async collect(text) {
    const listener = {
      masksKeys: true,
      mask,
      keeps: () => true,
      wants: () => true,
      onRecord: (_, record) => mask(record.text),
    };
    const parts = text
      .split('\n')
      .map((line) => ({ stream: 0, seconds: 1, nanos: 0, isLast: true, bytes: Buffer.from(line) }));
    return () => {
      const assembler = new Assembler(0, true, false, listener);
      for (const part of parts) assembler.add(part, 0, 1, true, 0);
      assembler.flush(true);
    };
  },
  async index(text) {
    const [records, writer] = [await recordsOf(text), new BlockWriter(0, SIZES, 1)];
    return () => writer.add(records, 0);
  },
  async show(text) {
    const records = await recordsOf(text);
    return () => {
      const entry = records.entryAt(0);
      return [visibleFieldsOf(entry), lineOf({ partition: {} } as never, entry, records, 0)];
    };
  },
};

function recordsOf(text: string): Promise<Records> {
  const [batch] = collectedBatches([
    { resource: { 'k8s.pod.name': 'web' }, nanos: BigInt(NOON_MS) * 1_000_000n, line: text },
  ]);
  return Records.of(batch, readHeader(batch, 0), USUAL_READING);
}

export interface LineCost {
  readonly step: string;
  readonly format: string;
  readonly grownBy: string;
  /** The least of all attempts, at each size. */
  readonly nanosPerByte: number[];
  /** The cost of a byte in the longest line ÷ the highest in the shorter ones. */
  readonly growth: number;
}

export interface LineCostResult {
  readonly work: 'line-cost';
  readonly cases: number;
  /** The worst first. */
  readonly worst: LineCost[];
}

let salts = 0;

async function nanosPerByteOf(step: string, line: string, name: string, bytes: number): Promise<number> {
  const texts = Array.from({ length: Math.min(3, Math.ceil(BYTES_PER_MEASUREMENT / bytes)) }, () =>
    grown(line, name, bytes, salts++),
  );
  const works = await Promise.all(texts.map(STEPS[step]));
  const start = performance.now();
  for (const work of works) work();
  return (1e6 * (performance.now() - start)) / (texts.length * bytes);
}

export async function lineCost(): Promise<LineCostResult> {
  const all: LineCost[] = [];
  for (const step of Object.keys(STEPS))
    for (const [format, [line]] of Object.entries({ ...FORMAT_LINES, 'plain text': ['no stock'] }))
      for (const grownBy of Object.keys(PIECES)) {
        const least = SIZES_BYTES.map(() => Infinity);
        const growth = (): number => least[2] / Math.max(least[0], least[1]);
        for (
          let attempt = 0;
          attempt === 0 || (attempt < ATTEMPTS && growth() > SUSPICIOUS_GROWTH);
          attempt += 1
        )
          for (const [at, bytes] of SIZES_BYTES.entries())
            least[at] = Math.min(least[at], await nanosPerByteOf(step, line, grownBy, bytes));
        all.push({
          step,
          format,
          grownBy,
          nanosPerByte: least.map((one) => round(one)),
          growth: round(growth(), 1),
        });
      }
  return {
    work: 'line-cost',
    cases: all.length,
    worst: all.sort((one, other) => other.growth - one.growth).slice(0, 10),
  };
}
