// Questions that the index cannot decide, beside VictoriaLogs, and what a whole screen of one costs.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { findVictoriaLogs } from '../../../scripts/tools/victoria-logs.ts';
import { aggregate, newestRows } from '../../support/full-volume.ts';
import type { Report } from '../reports.ts';
import { startVictoriaLogs } from '../search/victoria-logs.ts';
import { type Ask, allTimed, sum, timed, unasked } from '../search/work.ts';
import { shown } from '../table.ts';
import { differing, loggerAt, peerAt, sideOf } from './questions.ts';
import { requestOf, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, ingest, startLoggers } from './store.ts';
import { type Terms, termsOf } from './terms.ts';
import { FULL_POLL_MS, type TextOptions, textName, Workload } from './workload.ts';

const { raw } = String;
const BASIS = 'the start of an id';
export const OF_CLASSES = raw`\d+\.\d+\.\d+\.\d+:\d{5}`;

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
export async function screen(api: string, query: Record<string, string>): Promise<number> {
  const [{ matches }] = await Promise.all([aggregate(api, 'counts', query), newestRows(api, query)]);
  for (const field of ['namespace', 'workload', 'pod'])
    await aggregate(api, 'values', { ...query, field, limit: '1000' });
  await aggregate(api, 'fields', { ...query, limit: '200', values: '5', sample: '5000' });
  return matches;
}

export async function scans(text: TextOptions) {
  const options = { ...text, pollMs: FULL_POLL_MS };
  const program = await findVictoriaLogs();
  const workload = new Workload(options);
  const ours: Buffer[] = [];
  const theirs: Buffer[] = [];
  for (const poll of workload.polls(options.megabytes)) {
    ours.push(requestOf(poll));
    theirs.push(requestOf(poll, true));
    await setImmediate(); // as in requestsOf
  }
  const terms = termsOf(workload, options);
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-scans-`);
  await using other = await startVictoriaLogs(program, directory.path);
  await using rig = await startLoggers(1);
  await Promise.all([
    ingest(rig, BY_NAMESPACE, ours),
    other.ingest(() => send(`${other.url}/insert/opentelemetry/v1/logs`, '', theirs)),
  ]);
  const { api, pid } = await rig.leader();
  const own = await allTimed(sideOf(pairsOf(api, terms), 0), pid);
  const peer = await allTimed(sideOf(pairsOf(other.url, terms), 1), other.pid);
  return {
    text: textName(options),
    textBytes: workload.textBytes,
    own,
    peer,
    wholeScreen: await timed(() => screen(api, unasked({ q: `${idStartOf(terms)}*` })), pid),
    differing: differing(own, peer),
  };
}

export function scansReport({
  text,
  textBytes,
  own,
  peer,
  wholeScreen,
}: Awaited<ReturnType<typeof scans>>): Report {
  const row = (question: string, ours: number, theirs?: number) => ({
    question,
    'logger, ms': ours,
    '÷ the first': ours / own[BASIS].processorMs,
    '÷ VictoriaLogs': theirs && ours / theirs,
  });
  const rows = Object.keys(own).map((name) => row(name, own[name].processorMs, peer[name].processorMs));
  const mean = Math.exp(sum(rows.map((one) => Math.log(one['÷ VictoriaLogs']))) / rows.length);
  return {
    title: 'Questions that read the lines',
    rows: [
      ...rows,
      { question: 'the geometric mean', '÷ VictoriaLogs': mean },
      row('a whole screen for the first', wholeScreen.processorMs),
    ],
    method: `${shown(textBytes / 1e6)} MB of ${text}. Questions are counts unless they name rows. Times are CPU time, each the median of up to five, without remembered verdicts.`,
  };
}
