// Questions that the index cannot decide, beside 0.8.0 and VictoriaLogs, and what a whole screen of one costs.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { findVictoriaLogs } from '../../../scripts/tools/victoria-logs.ts';
import { aggregate, newestRows } from '../../support/full-volume.ts';
import { release } from '../../support/releases.ts';
import type { Report } from '../reports.ts';
import { startVictoriaLogs } from '../search/victoria-logs.ts';
import { type Ask, sum, type Timed, TimeLimitError, timedInTurns, unasked } from '../search/work.ts';
import { shown } from '../table.ts';
import { differing, isWhole, loggerAt, peerAt } from './questions.ts';
import { requestsForBoth, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, ingest, startLoggers } from './store.ts';
import { type Terms, termsOf } from './terms.ts';
import { FULL_POLL_MS, type TextOptions, textName, Workload } from './workload.ts';

const { raw } = String;
const BASIS = 'the start of an id';
const SCREEN = 'a whole screen for the first';
const OF_CLASSES = raw`\d+\.\d+\.\d+\.\d+:\d{5}`;

const idStartOf = ({ traceId }: Terms): string => traceId.slice(0, 10);

function pairsOf(url: string, terms: Terms): Record<string, [own: Ask, peer: Ask]> {
  const own = loggerAt(url, ALL_TOPICS, terms);
  const peer = peerAt(url, terms);
  const { word, commonText, address, traceId, accessNamespace } = terms;
  const idStart = idStartOf(terms);
  const idMiddle = traceId.slice(8, 18);
  const matching = (source: string): string => `~${JSON.stringify(source)}`;
  const counts = (source: string): [Ask, Ask] => [own.counts(`/${source}/`), peer.counts(matching(source))];
  const volume = (filter: string): Ask => own.volume(`{namespace=~".+"} ${filter}`);
  const withoutCase = '(?i)timed out|refused|unreachable|broken pipe';
  const card = raw`\b\d{4} \d{4} \d{4}\b`;
  return {
    [BASIS]: [own.counts(`${idStart}*`), peer.counts(`${idStart}*`)],
    'its rows': [own.rows(`${idStart}*`), peer.newest(`${idStart}*`)],
    'all but its lines': [own.counts(`-${idStart}*`), peer.counts(`!${idStart}*`)],
    'the middle of an id': [own.counts(`*${idMiddle}*`), peer.counts(matching(idMiddle))],
    'an address': [own.counts(address), peer.counts(`"${address}"`)],
    'an expression with a common word': counts(raw` ${commonText} [a-z]+ \d+`),
    'one with `.*` between two words': counts(` ${commonText} .* ${word} `),
    'one of classes': counts(OF_CLASSES),
    'one without case': counts(withoutCase),
    'one with `\\b`': counts(card),
    'one for mail addresses': counts(raw`\w+@\w+\.[a-z]{2,3}`),
    'the rows of an expression': [own.rows(`/${card}/`), peer.newest(matching(card))],
    'a negated expression': [own.counts(`-/${card}/`), peer.counts(`!${matching(card)}`)],
    'LogQL: a part of an id': [volume(`|= "${idMiddle}"`), peer.counts(matching(idMiddle))],
    'LogQL: classes': [volume(`|${matching(OF_CLASSES)}`), peer.counts(matching(OF_CLASSES))],
    'LogQL: without case': [volume(`|${matching(withoutCase)}`), peer.counts(matching(withoutCase))],
    'LogQL: a negated expression': [volume(`!${matching(card)}`), peer.counts(`!${matching(card)}`)],
    'LogQL: `pattern`': [
      own.total(
        'code',
        `{namespace="${accessNamespace}"} | pattern \`<_> "<method> <path> <_>" <code> <_>\``,
      ),
      peer.counts(
        `{k8s.namespace.name="${accessNamespace}"} | extract '"<method> <path> <_>" <code> '`,
        'code',
      ),
    ],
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
  const { logger: formerMain } = await release('42ef1807');
  const { ours, theirs, terms, textBytes } = await textOf({ ...text, pollMs: FULL_POLL_MS });
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-scans-`);
  await using other = await startVictoriaLogs(program, directory.path);
  await using rig = await startLoggers(1);
  await using formerRig = await startLoggers(1, {}, formerMain);
  await Promise.all([
    ingest(rig, BY_NAMESPACE, ours),
    ingest(formerRig, BY_NAMESPACE, ours),
    other.ingest(() => send(`${other.url}/insert/opentelemetry/v1/logs`, '', theirs)),
  ]);
  const loggers = [await rig.leader(), await formerRig.leader()];
  const own: Record<string, Timed> = {};
  const former: Record<string, Timed> = {};
  const peer: Record<string, Timed> = {};
  for (const [name, [, ask]] of Object.entries(pairsOf(other.url, terms)))
    [own[name], former[name], peer[name]] = await timedInTurns([
      ...loggers.map(({ api, pid }) => ({ ask: pairsOf(api, terms)[name][0], pid })),
      { ask, pid: other.pid },
    ]);
  const q = `${idStartOf(terms)}*`;
  const [ownScreen, formerScreen] = await timedInTurns(
    loggers.map(({ api, pid }) => ({ ask: () => screen(api, unasked({ q })), pid })),
  );
  const finished = Object.entries(former).filter(([, work]) => isWhole(work));
  return {
    text: textName(text),
    textBytes,
    own: { ...own, [SCREEN]: ownScreen } as typeof own,
    former: { ...former, [SCREEN]: formerScreen } as typeof own,
    peer,
    // 0.8.0 may run out of time, which the table shows.
    differing: differing(own, peer) + differing(Object.fromEntries(finished), peer),
  };
}

export function scansReport({
  text,
  textBytes,
  own,
  former,
  peer,
}: Awaited<ReturnType<typeof scans>>): Report {
  const ratioTo = (other: typeof own, name: string): number =>
    own[name].processorMs / other[name].processorMs;
  const row = (question: string) => ({
    question,
    'CPU time, ms': own[question].processorMs,
    '÷ the first': own[question].processorMs / own[BASIS].processorMs,
    '÷ 0.8.0': isWhole(former[question]) ? ratioTo(former, question) : 'time limit',
    '÷ VictoriaLogs': peer[question] && ratioTo(peer, question),
  });
  const names = Object.keys(peer);
  const mean = Math.exp(sum(names.map((name) => Math.log(ratioTo(peer, name)))) / names.length);
  return {
    title: 'Questions that read the lines',
    rows: [...names.map(row), { question: 'the geometric mean', '÷ VictoriaLogs': mean }, row(SCREEN)],
    method: `${shown(textBytes / 1e6)} MB of ${text}. Questions are counts unless they name rows. The three programs take turns, and must find the same numbers of lines. Each time is the median of five, or of those that begin within 15 s, without remembered verdicts.`,
  };
}
