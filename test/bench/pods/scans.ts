// Compares queries that must read the log lines with VictoriaLogs, and measures what a whole screen of the web UI costs for one of them.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { findVictoriaLogs } from '../../../scripts/tools/victoria-logs.ts';
import { aggregate, newestRows } from '../../support/full-volume.ts';
import { geometricMean } from '../numbers.ts';
import type { Report } from '../reports.ts';
import { startVictoriaLogs } from '../search/victoria-logs.ts';
import { type Ask, type Timed, TimeLimitError, timed, timedInTurns, unasked } from '../search/work.ts';
import { code, shown } from '../table.ts';
import { differing, loggerAt, type OwnAsk, peerAt } from './questions.ts';
import { requestsForBoth, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, ingest, startLoggers } from './store.ts';
import { type Terms, termsOf } from './terms.ts';
import { FULL_POLL_MS, type TextOptions, textName, Workload } from './workload.ts';

const { raw } = String;
const BASIS = 'count, id prefix';
const SCREEN = 'all six requests of the web UI, id prefix';
/** These mostly write rows, so the mean leaves them out. */
const MANY_LINES = ['all lines of a namespace', 'download of 10,000 lines'];
const OF_CLASSES = raw`\d+\.\d+\.\d+\.\d+:\d{5}`;

const idStartOf = ({ traceId }: Terms): string => traceId.slice(0, 10);

function pairsOf(url: string, terms: Terms): Record<string, [own: OwnAsk, peer: Ask]> {
  const own = loggerAt(url, ALL_TOPICS, terms);
  const peer = peerAt(url, terms);
  const { word, commonText, address, traceId, accessNamespace } = terms;
  const idStart = idStartOf(terms);
  const idMiddle = traceId.slice(8, 18);
  const matching = (source: string): string => `~${JSON.stringify(source)}`;
  const counts = (source: string): [OwnAsk, Ask] => [
    own.counts(`/${source}/`),
    peer.counts(matching(source)),
  ];
  const volume = (filter: string): OwnAsk => own.volume(`{namespace=~".+"} ${filter}`);
  const withoutCase = '(?i)timed out|refused|unreachable|broken pipe';
  const card = raw`\b\d{4} \d{4} \d{4}\b`;
  return {
    [BASIS]: [own.counts(`${idStart}*`), peer.counts(`${idStart}*`)],
    'lines with an id prefix': [own.rows(`${idStart}*`), peer.newest(`${idStart}*`)],
    'count, excluding an id prefix': [own.counts(`-${idStart}*`), peer.counts(`!${idStart}*`)],
    'count, substring of an id': [own.counts(`*${idMiddle}*`), peer.counts(matching(idMiddle))],
    'count, IP address': [own.counts(address), peer.counts(`"${address}"`)],
    'count, regular expression with a common word': counts(raw` ${commonText} [a-z]+ \d+`),
    'count, regular expression with two words': counts(` ${commonText} .* ${word} `),
    'count, regular expression for IP:port': counts(OF_CLASSES),
    'count, case-insensitive regular expression': counts(withoutCase),
    'count, regular expression for card numbers': counts(card),
    'count, regular expression for email addresses': counts(raw`\w+@\w+\.[a-z]{2,3}`),
    'lines that match a regular expression': [own.rows(`/${card}/`), peer.newest(matching(card))],
    'count, excluding a regular expression': [own.counts(`-/${card}/`), peer.counts(`!${matching(card)}`)],
    'LogQL: count, substring of an id': [volume(`|= "${idMiddle}"`), peer.counts(matching(idMiddle))],
    'LogQL: count, regular expression for IP:port': [
      volume(`|${matching(OF_CLASSES)}`),
      peer.counts(matching(OF_CLASSES)),
    ],
    'LogQL: count, case-insensitive regular expression': [
      volume(`|${matching(withoutCase)}`),
      peer.counts(matching(withoutCase)),
    ],
    'LogQL: count, excluding a regular expression': [
      volume(`!${matching(card)}`),
      peer.counts(`!${matching(card)}`),
    ],
    'LogQL: count by a `pattern` field': [
      own.total(
        'code',
        `{namespace="${accessNamespace}"} | pattern \`<_> "<method> <path> <_>" <code> <_>\``,
      ),
      peer.counts(
        `{k8s.namespace.name="${accessNamespace}"} | extract '"<method> <path> <_>" <code> '`,
        'code',
      ),
    ],
    [MANY_LINES[0]]: [
      own.allLines(`namespace:=${terms.namespace}`),
      peer.oldest(`{k8s.namespace.name="${terms.namespace}"}`),
    ],
    [MANY_LINES[1]]: [own.download, peer.newest('*', 10_000)],
  };
}

/** The six requests of the web UI. Resolves with the number of matches. */
async function screen(api: string, query: Record<string, string>): Promise<number> {
  const [{ matches, complete }] = await Promise.all([
    aggregate(api, 'counts', query),
    newestRows(api, query),
  ]);
  if (!complete) throw new TimeLimitError(api);
  for (const field of ['namespace', 'workload', 'pod'])
    await aggregate(api, 'values', { ...query, field, limit: '1000' });
  await aggregate(api, 'fields', { ...query, limit: '200', values: '5', sample: '5000' });
  return matches;
}

/** The requests of a collector for the loggers and for VictoriaLogs, and what to search for in them. */
async function textOf(options: TextOptions) {
  const workload = new Workload(options);
  const { ours, theirs } = await requestsForBoth(workload.polls(options.megabytes));
  return { ours, theirs, terms: termsOf(workload, options), textBytes: workload.textBytes };
}

export async function scans(text: TextOptions) {
  const program = await findVictoriaLogs();
  const { ours, theirs, terms, textBytes } = await textOf({ ...text, pollMs: FULL_POLL_MS });
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-scans-`);
  await using other = await startVictoriaLogs(program, directory.path);
  await using rig = await startLoggers(1);
  await Promise.all([
    ingest(rig, BY_NAMESPACE, ours),
    other.ingest(() => send(`${other.url}/insert/opentelemetry/v1/logs`, '', theirs)),
  ]);
  const { api, pid } = await rig.leader();
  const peerPairs = pairsOf(other.url, terms);
  const own: Record<string, Timed & { readonly example: string }> = {};
  const peer: Record<string, Timed> = {};
  for (const [name, [ask]] of Object.entries(pairsOf(api, terms))) {
    const [ownTime, peerTime] = await timedInTurns([
      { ask, pid },
      { ask: peerPairs[name][1], pid: other.pid },
    ]);
    own[name] = { ...ownTime, example: ask.example };
    peer[name] = peerTime;
  }
  const q = `${idStartOf(terms)}*`;
  const screenTime = await timed(() => screen(api, unasked({ q })), pid);
  return {
    text: textName(text),
    textBytes,
    own: { ...own, [SCREEN]: { ...screenTime, example: q } } as typeof own,
    peer,
    differing: differing(own, peer),
  };
}

export function scansReport({ text, textBytes, own, peer }: Awaited<ReturnType<typeof scans>>): Report {
  const ratioOf = (name: string): number => own[name].processorMs / peer[name].processorMs;
  const row = (name: string) => ({
    query: name,
    example: code(own[name].example),
    'CPU time, ms': own[name].processorMs,
    '÷ first row': own[name].processorMs / own[BASIS].processorMs,
    '÷ VictoriaLogs': peer[name] && ratioOf(name),
  });
  const names = Object.keys(peer).filter((name) => !MANY_LINES.includes(name));
  const mean = { query: 'geometric mean', '÷ VictoriaLogs': geometricMean(names.map(ratioOf)) };
  const method = [
    `${shown(textBytes / 1e6)} MB of ${text}.`,
    'The logger and VictoriaLogs take turns, and must find the same number of lines.',
    'Each time is the median of five runs, or of those that start within 15 s.',
    'Each run rewords its query, so it cannot use the cached block results of an earlier run.',
    'For a LogQL count, the example shows only the selection of lines.',
  ];
  return {
    title: 'Queries that read the log lines',
    rows: [...names.map(row), mean, ...[SCREEN, ...MANY_LINES].filter((name) => name in own).map(row)],
    method: method.join(' '),
  };
}
