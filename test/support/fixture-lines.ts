// The lines of all fixtures: traces, lines with secrets, each known format, and what real pods have written.
import { globSync, readFileSync } from 'node:fs';
import { podLogRequests } from '../../src/tools/local-cluster/pod-logs.ts';
import { FORMAT_LINES } from './format-lines.ts';

const FILES = ['test/fixtures/*/*.txt', 'test/compat/queries/lines.txt'];
/** These hold queries and printed blocks too. Only what follows the command `line` is a line of a log. */
const SCENARIOS = 'test/fixtures/index/*.txt';
const RECORDED_UNTIL_MS = Date.UTC(2026, 0, 31);

const textsOf = (paths: string[]): string[] => paths.sort().map((path) => readFileSync(path, 'utf8'));

/** Of the lines that differ only in their numbers and ids, it gives one. */
export async function fixtureLines(): Promise<string[]> {
  const files = textsOf(globSync(FILES, { exclude: [SCENARIOS] }));
  const scenarios = textsOf(globSync(SCENARIOS)).flatMap((text) => text.match(/(?<=^line ).+/gm) ?? []);
  const formats = Object.values(FORMAT_LINES).map(([line]) => line);
  const recorded = (await podLogRequests(RECORDED_UNTIL_MS))
    .flatMap((body) => JSON.parse(body).resourceLogs)
    .flatMap(({ scopeLogs }) => scopeLogs)
    .flatMap(({ logRecords }) => logRecords)
    .map(({ body }) => body?.stringValue ?? '');
  const lines = [...files, ...scenarios, ...formats, ...recorded].flatMap((text) => text.split('\n'));
  const byShape = new Map(lines.map((line) => [line.replace(/\w*\d\w*/g, '0'), line]));
  return [...byShape.values()].filter((line) => line.trim() !== '');
}

/** Every run of consecutive words. */
export function runsOf(text: string): string[] {
  const words = text.trim().split(/\s+/);
  return words.flatMap((_, from) =>
    words.slice(from).map((_, more) => words.slice(from, from + more + 1).join(' ')),
  );
}
