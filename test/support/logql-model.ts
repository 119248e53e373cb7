// Random logs and LogQL queries, with a naive evaluator. Each record knows what it was made of, and each part of a query is its text
// and a function, so nothing here is parsed or shared with src.
import * as fc from 'fast-check';
import { NOON_MS } from './loki.ts';

const one = fc.constantFrom;
const maybe = (arbitrary) => fc.option(arbitrary, { nil: undefined, freq: 3 });
const present = (labels) =>
  Object.fromEntries(Object.entries(labels).filter(([, value]) => (value ?? '') !== ''));
const POD = one('web-0', 'web-1', 'Web-0', 'db');
const APP = one('cart', 'cart-v2', 'mail');
const LEVEL = one('info', 'info', 'error', 'error', 'critical', 'fatal');
const TEXT = one('timeout', 'Timeout ok', 'a=b', 'größe', 'say "no"', 'x</y');
const MS = one(5, 12, 2.5, 700, 'slow');

export const record = fc
  .record({
    way: one('push', 'push', 'otlp', 'compact', 'compact', 'fluent-bit', 'plain'),
    format: one('json', 'json', 'json', 'cut', 'logfmt', 'text'),
    afterMs: fc.oneof(
      fc.nat(40).map((count) => 500 * count),
      fc.nat(20_000),
    ),
    nanos: one(0, 0, 7, 999_999),
    pod: maybe(POD),
    app: maybe(APP),
    zone: maybe(one('a', 'b', 'z'.repeat(300), `${'z'.repeat(300)}2`)),
    zoneIsLabel: fc.boolean(),
    level: maybe(LEVEL),
    msg: TEXT,
    ms: maybe(MS),
    id: maybe(one('7', 'u-8')),
    ownPod: maybe(POD),
    isRepeated: one(false, false, false, true),
  })
  .map(recordOf);

function lineOf({ format, level, msg, ms, id, ownPod: pod }, time) {
  if (format === 'text')
    return { line: `${level?.toUpperCase() ?? 'so'} took ${ms ?? 0} for /${msg.replace('=', ' ')}` };
  const flat = present({ time, level, ms: ms && String(ms), pod, user_id: id });
  if (format === 'json')
    return {
      line: JSON.stringify({ time, level, msg, ms, pod, user: { id, tags: ['t'] } }),
      json: { ...flat, msg },
    };
  if (format === 'cut')
    return {
      line: JSON.stringify({ ms, pod, user: { id, tags: ['t'] }, more: 'lost' }).slice(0, -4),
      json: present({ ms: flat.ms, pod, user_id: id }),
      isCut: true,
    };
  const pairs = Object.entries(flat).map(([name, value]) => `${name.replace('_', '.')}=${value} `);
  return { line: `${pairs.join('')}msg=${JSON.stringify(msg)}`, logfmt: { ...flat, msg } };
}

/** The record of OTLP with the line as its value, and all else in headers. */
export function compactOf(otlp) {
  const { service, resource, attributes } = JSON.parse(otlp.value);
  const headers = {
    time: String(otlp.ns),
    resource: JSON.stringify({ service, resource }),
    fields: JSON.stringify({ attributes }),
  };
  return {
    ...otlp,
    value: otlp.line,
    headers: Object.entries(headers).map(([key, text]) => ({ key: `otlp.${key}`, value: Buffer.from(text) })),
  };
}

function recordOf(given) {
  if (given.way === 'compact') return compactOf(recordOf({ ...given, way: 'otlp' }));
  const { way, afterMs, zoneIsLabel } = given;
  const level = given.format === 'cut' && way !== 'plain' ? undefined : given.level;
  const [isPlain, isStamped] = [way === 'plain', way === 'push' || way === 'otlp'];
  const [pod, app, zone] = [
    isPlain ? undefined : given.pod,
    isPlain ? undefined : given.app,
    isStamped ? given.zone : undefined,
  ];
  const timeMs = NOON_MS + afterMs;
  const ns = BigInt(timeMs) * 1_000_000n + BigInt(given.nanos);
  const time = new Date(timeMs).toISOString().replace('Z', `${String(given.nanos).padStart(6, '0')}Z`);
  const written = lineOf(
    isPlain && given.format !== 'logfmt' ? { ...given, format: 'json' } : given,
    isPlain ? time : undefined,
  );
  const { line } = written;
  const isLabel = way === 'push' && zoneIsLabel;
  const headers = present({
    time: String(ns),
    'label.app': app,
    'label.pod': pod,
    [isLabel ? 'label.zone' : 'metadata.zone']: zone,
  });
  const values = {
    otlp: {
      time,
      service: app,
      message: line,
      attributes: { zone },
      observedTime: time,
      resource: { attributes: { 'k8s.pod.name': pod } },
    },
    'fluent-bit': {
      time,
      stream: 'stdout',
      log: `${line}\n`,
      kubernetes: { pod_name: pod, labels: { app } },
    },
  };
  return {
    ...written,
    ns,
    timeMs,
    isStamped,
    isRepeated: given.isRepeated,
    value: way in values ? JSON.stringify(values[way]) : line,
    headers: Object.entries(way === 'push' ? headers : {}).map(([key, text]) => ({
      key: `loki.${key}`,
      value: Buffer.from(text),
    })),
    stream: present({
      service_name: app ?? 'unknown_service',
      pod,
      app: { push: app, otlp: pod, 'fluent-bit': app ?? pod }[way],
      k8s_pod_name: way === 'otlp' ? pod : '',
      stream: way === 'fluent-bit' ? 'stdout' : '',
      zone: isLabel ? zone : '',
    }),
    metadata: present({ detected_level: level ?? 'unknown', zone: isLabel ? '' : zone }),
  };
}

const VALUES = {
  pod: POD,
  app: fc.oneof(APP, POD),
  k8s_pod_name: POD,
  zone: one('a', 'b'),
  service_name: fc.oneof(APP, one('unknown_service')),
  detected_level: one('info', 'error', 'critical', 'fatal', 'unknown'),
  level: LEVEL,
  msg: TEXT,
  user_id: one('7', 'u-8'),
  ms: one('5', 'slow'),
  pod_extracted: POD,
  __error__: one('', 'JSONParserErr'),
};

const matcher = (names) =>
  one(...names)
    .chain((name) => {
      const value = fc.oneof({ arbitrary: VALUES[name], weight: 4 }, one(''));
      const expression = fc.oneof(
        fc.array(value, { minLength: 1, maxLength: 3 }).map((all) => all.join('|')),
        one('.+', '.*', 'web', 'web.*', '(?i)WEB-0', '[a-e].*|'),
      );
      return fc.oneof(
        fc.tuple(one(name), one('=', '=', '!='), value),
        fc.tuple(one(name), one('=~', '!~'), expression),
      );
    })
    .map(([name, operator, value]) => {
      const pattern = new RegExp(`^(?:${value.replace('(?i)', '')})$`, value.includes('(?i)') ? 'i' : '');
      const holds = (text = '') =>
        (operator[1] === '~' ? pattern.test(text) : text === value) === (operator[0] !== '!');
      return { name, operator, value, text: name + operator + JSON.stringify(value), holds };
    });

const labelsOf = (row) => present({ ...row.stream, ...row.metadata, ...row.parsed });
const COMPARE = {
  '>': (a, b) => a > b,
  '<=': (a, b) => a <= b,
  '==': (a, b) => a === b,
  '!=': (a, b) => a !== b,
};

function fail(row, error) {
  if (labelsOf(row).__error__ === undefined)
    Object.assign(row.parsed, { __error__: error, __error_details__: 'why' });
  return true;
}

function extract(row, fields) {
  for (const [name, value] of Object.entries(present(fields)))
    row.parsed[name in row.stream || name in row.metadata ? `${name}_extracted` : name] ??= value;
  return true;
}

function remove(row, isRemoved) {
  for (const part of [row.stream, row.metadata, row.parsed])
    for (const name of Object.keys(part)) if (isRemoved(name, part[name])) delete part[name];
  return true;
}

const textFilter = matcher(Object.keys(VALUES)).map(({ name, text, holds }) => ({
  text,
  needs: text.endsWith('=~".*"') ? [] : [name],
  run: (row) => holds(labelsOf(row)[name]),
}));
const numberFilter = fc
  .tuple(one('ms', 'user_id'), one(...Object.keys(COMPARE)), one(5, 7, 12))
  .map(([name, operator, number]) => ({
    text: `${name} ${operator} ${number}`,
    needs: [name],
    run(row) {
      const value = labelsOf(row)[name];
      if (value === undefined) return false;
      return Number.isNaN(Number(value))
        ? fail(row, 'LabelFilterErr')
        : COMPARE[operator](Number(value), number);
    },
  }));
const simpleFilter = fc.oneof(textFilter, textFilter, numberFilter);
const labelFilter = fc
  .oneof(
    simpleFilter,
    simpleFilter,
    fc.tuple(simpleFilter, one('or', 'and', ','), simpleFilter).map(([a, joint, b]) => ({
      text: `(${a.text} ${joint} ${b.text})`,
      needs: [...a.needs, ...b.needs],
      run: (row) => (joint === 'or' ? a.run(row) || b.run(row) : a.run(row) && b.run(row)),
    })),
  )
  .map(({ text, ...rest }) => ({ text: `| ${text}`, ...rest }));

const SUBSTRING = one(
  '',
  'imeou',
  'Time',
  '"ms":',
  'msg',
  'l=err',
  'röß',
  '\\"no',
  '</',
  'took 12',
  'stdout',
  'web-0',
);
const EXPRESSION = one(
  '^\\{',
  'ok"?$',
  'time(out|r)',
  'ms.:?\\d{2}',
  'ERROR|level',
  '(?i)error|TIME',
  '(?i)OK',
);
const regExpOf = (text) => new RegExp(text.replace('(?i)', ''), text.includes('(?i)') ? 'i' : '');
const lineFilter = fc
  .oneof(
    fc.tuple(one('|=', '|=', '!='), fc.array(SUBSTRING, { minLength: 1, maxLength: 2 })),
    fc.tuple(one('|~', '!~'), fc.array(EXPRESSION, { minLength: 1, maxLength: 2 })),
  )
  .map(([sign, texts]) => ({
    text: `${sign} ${texts.map((text) => `\`${text}\``).join(' or ')}`,
    run: ({ line }) =>
      texts.some((text) => (sign[1] === '~' ? regExpOf(text).test(line) : line.includes(text))) ===
      (sign[0] === '|'),
  }));

/** `needs` are the labels that it reads. */
const stage = (text, run, needs = []) => ({ text: `| ${text}`, run, needs });
/** A line that has given all labels that a metric query needs is not parsed further, and so has no error. */
const noJson = (row) => row.needed?.every((name) => name in row.parsed) || fail(row, 'JSONParserErr');
const JSON_STAGE = stage(
  'json',
  (row) => extract(row, row.json ?? {}) && ((row.json && !row.isCut) || noJson(row)),
);
const DROP_ERRORS = stage('drop __error__, __error_details__', (row) =>
  remove(row, (name) => name.startsWith('__')),
);
const parser = one(
  JSON_STAGE,
  JSON_STAGE,
  stage('logfmt', (row) => extract(row, row.logfmt ?? {})),
  stage('json ms, user_id="user.tags[0]"', (row) =>
    row.json ? extract(row, { ms: row.json.ms, user_id: 't' }) : noJson(row),
  ),
  stage('regexp `took (?P<ms>\\S+)`', (row) => extract(row, { ms: /took (\S+)/.exec(row.line)?.[1] })),
  stage('pattern `ERROR took <ms> <_> /<msg>`', (row) =>
    extract(row, /^ERROR took (?<ms>.*?) .*? \/(?<msg>.*)/.exec(row.line)?.groups ?? {}),
  ),
);
const change = one(
  DROP_ERRORS,
  DROP_ERRORS,
  stage('drop zone, pod="db"', (row) =>
    remove(row, (name, value) => name === 'zone' || (name === 'pod' && value === 'db')),
  ),
  stage('keep pod, ms', (row) => remove(row, (name) => !/^(?:pod|ms|__.*)$/.test(name))),
  stage(
    'label_format detected_level=pod',
    (row) => {
      const { pod } = labelsOf(row);
      if (pod === undefined) return true;
      remove(row, (name) => name === 'pod' || name === 'detected_level');
      return Object.assign(row.parsed, { detected_level: pod });
    },
    ['pod'],
  ),
  stage(
    'label_format zone=`{{if hasPrefix "web" .pod}}{{.pod | upper}}{{else}}{{len .msg | add 1}}{{end}}`',
    (row) => {
      const { pod = '', msg = '' } = labelsOf(row);
      remove(row, (name) => name === 'zone');
      return Object.assign(row.parsed, {
        zone: pod.startsWith('web') ? pod.toUpperCase() : String(Buffer.byteLength(msg) + 1),
      });
    },
    ['pod', 'msg'],
  ),
  stage(
    'line_format "Time {{.pod}} {{ .ms }}"',
    (row) => {
      const { pod = '', ms = '' } = labelsOf(row);
      return Object.assign(row, { line: `Time ${pod} ${ms}`, json: null, logfmt: null });
    },
    ['pod', 'ms'],
  ),
);

/** After the name in `drop a`, `!= "b"` would be a condition on that label. */
const textOf = (stages) =>
  stages
    .map(({ text }, at) =>
      text[0] === '!' && /^. (drop|keep)/.test(stages[at - 1]?.text) ? `|= "" ${text}` : text,
    )
    .join(' ');

const logOf = ([matchers, stages, needed]) => ({
  matchers,
  text: `{${matchers.map(({ text }) => text).join(', ')}} ${textOf(stages)}`,
  rows: (records) =>
    records
      .filter(({ stream }) => matchers.every(({ name, holds }) => holds(stream[name])))
      .map((made) => ({
        ...made,
        made,
        stream: { ...made.stream },
        metadata: { ...made.metadata },
        parsed: {},
        needed,
      }))
      .filter((row) => stages.every(({ run }) => run(row))),
});
const matchers = fc.array(matcher(['pod', 'app', 'zone', 'service_name', 'k8s_pod_name']), { maxLength: 2 });
const stages = fc.oneof(
  fc.array(fc.oneof(lineFilter, labelFilter, one(DROP_ERRORS)), { maxLength: 1 }),
  fc.tuple(parser, labelFilter),
  fc.array(lineFilter, { minLength: 1, maxLength: 2 }),
  fc.tuple(one(JSON_STAGE), fc.oneof(labelFilter, lineFilter), one(DROP_ERRORS)),
  fc.array(fc.oneof(lineFilter, labelFilter, parser, change), { maxLength: 4 }),
);
export const selector = fc.tuple(matchers, one([])).map(logOf);
export const logQuery = fc.tuple(matchers, stages).map(logOf);

// A metric query gives, for the records and a time, pairs of labels and a value.

export class PipelineError extends Error {}
export const keyOf = (labels) => JSON.stringify(Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1)));
const sum = (values) => values.reduce((all, value) => all + value, 0);
const grouping = fc
  .tuple(
    one('by', 'by', 'by', 'without'),
    fc.subarray(['pod', 'k8s_pod_name', 'zone', 'service_name', 'detected_level', 'level', 'ms', 'user_id'], {
      maxLength: 2,
    }),
  )
  .map(([word, names]) => ({
    text: `${word} (${names})`,
    of: (labels) =>
      Object.fromEntries(Object.entries(labels).filter(([name]) => names.includes(name) === (word === 'by'))),
    by: word === 'by' ? names : undefined,
    isBy: (name) => word === 'by' && names.includes(name),
  }));
const reduced = (pairs, reduce) =>
  [...Map.groupBy(pairs, ([labels]) => keyOf(labels)).values()].map((all) => [
    all[0][0],
    reduce(all.map(([, value]) => value)),
  ]);

const REDUCE = {
  sum,
  avg: (all) => sum(all) / all.length,
  min: (all) => Math.min(...all),
  max: (all) => Math.max(...all),
};
function quantile(values) {
  const sorted = values.toSorted((a, b) => a - b);
  const rank = 0.75 * (sorted.length - 1);
  return sorted[Math.floor(rank)] * (1 - (rank % 1)) + sorted[Math.ceil(rank)] * (rank % 1);
}
const UNWRAP = stage(
  'unwrap ms',
  (row) => {
    row.sample = Number(labelsOf(row).ms);
    return labelsOf(row).ms !== undefined && (!Number.isNaN(row.sample) || fail(row, 'SampleExtractionErr'));
  },
  ['ms'],
);
const NO_ERRORS = stage('__error__=""', (row) => !labelsOf(row).__error__, ['__error__']);

const range = fc
  .record({
    name: one('count', 'count', 'count', 'rate', 'bytes', 'absent', 'sum', 'avg', 'min', 'max', 'quantile'),
    matchers,
    stages,
    parser,
    skipsErrors: one(true, true, true, false),
    rangeMs: one(1000, 2500, 4000, 60_000),
    offsetMs: one(0, 0, 1500),
    by: maybe(grouping),
  })
  .map(({ name, rangeMs, offsetMs, ...given }) => {
    const unwraps = name in REDUCE || name === 'quantile';
    const by = unwraps && name !== 'sum' ? given.by : undefined;
    const all = [...given.stages, ...(unwraps ? [given.parser, UNWRAP] : [])];
    const piped = all.length > 1 && given.skipsErrors ? [...all, NO_ERRORS] : all;
    const log = logOf([given.matchers, piped]);
    const lastRead = piped.findLastIndex(({ text }) =>
      /^(?:\|[=~]|!|. (?:json|logfmt|regexp|pattern))/.test(text),
    );
    const needs = piped
      .filter(({ text }, at) => name === 'bytes' || at < lastRead || !text.includes('line_format'))
      .flatMap((one) => one.needs ?? []);
    const reduce = { ...REDUCE, quantile, rate: (values) => sum(values) / (rangeMs / 1000) }[name] ?? sum;
    /** `merged` is the grouping of an aggregation that only needs its own labels. */
    const at = (records, timeMs, merged) => {
      const endMs = timeMs - offsetMs;
      const names = name === 'absent' ? [] : (by ?? merged)?.by;
      const needed = names && [...names, ...needs];
      const pairs = logOf([given.matchers, piped, needed])
        .rows(records.filter((made) => made.timeMs > endMs - rangeMs && made.timeMs <= endMs))
        .map((row) => {
          const labels = labelsOf(row);
          const isCounted = labels.__error__ === 'JSONParserErr' && needed?.includes('__error__');
          if (labels.__error__ && !isCounted) throw new PipelineError();
          if (unwraps && !by?.isBy('ms')) delete labels.ms;
          return [
            by?.of(labels) ?? labels,
            unwraps ? row.sample : name === 'bytes' ? Buffer.byteLength(row.line) : 1,
          ];
        });
      if (name !== 'absent') return reduced(pairs, reduce);
      const fixed = log.matchers.filter(
        (a) => a.operator === '=' && log.matchers.filter((b) => b.name === a.name).length === 1,
      );
      return pairs.length > 0 ? [] : [[present(Object.fromEntries(fixed.map((a) => [a.name, a.value]))), 1]];
    };
    const call = name === 'rate' ? 'rate(' : `${name}_over_time(${name === 'quantile' ? '0.75, ' : ''}`;
    return {
      text: `${call}${log.text} [${rangeMs}ms]${offsetMs ? ` offset ${offsetMs}ms` : ''}) ${by?.text ?? ''}`,
      at,
      mergesIn: by
        ? undefined
        : ({ count: 'sum', rate: 'sum', bytes: 'sum' }[name] ?? name.replace('avg', '')),
      unwraps,
      isWhole: ['count', 'bytes'].includes(name),
    };
  });

const aggregated = (operand) =>
  fc
    .tuple(one('sum', 'sum', 'sum', 'avg', 'min', 'max', 'count'), grouping, operand)
    .map(([name, by, inner]) => ({
      text: `${name} ${by.text} (${inner.text})`,
      isWhole: inner.isWhole && name !== 'avg',
      at: (records, timeMs) =>
        reduced(
          inner
            .at(
              records,
              timeMs,
              inner.mergesIn === name && !(inner.unwraps && by.text.includes('ms')) ? by : undefined,
            )
            .map(([labels, value]) => [by.of(labels), value]),
          REDUCE[name] ?? ((all) => all.length),
        ),
    }));

// Comparisons and ranks are of whole numbers, so that rounding decides nothing.
const whole = aggregated(range).filter(({ isWhole }) => isWhole);
const find = (pairs, labels) => pairs.find(([other]) => keyOf(other) === keyOf(labels))?.[1];
const OPERATORS = {
  '/': (a, b) => b && a / b,
  '- 2 *': (a, b) => b && a - 2 * b,
  '>': (a, b) => (a > b ? a : undefined),
  '<= bool': (a, b) => b && Number(a <= b),
  and: (a, b) => b && a,
  unless: (a, b) => (b === undefined ? a : undefined),
  or: (a) => a,
};
const binary = fc
  .tuple(
    whole,
    one(...Object.keys(OPERATORS)),
    fc.oneof(whole, one({ text: 'vector(2)', at: () => [[{}, 2]] })),
  )
  .map(([left, operator, right]) => ({
    text: `${left.text} ${operator} ${right.text}`,
    at(...when) {
      const [lefts, rights] = [left.at(...when), right.at(...when)];
      const pairs = lefts.map(([labels, value]) => [
        labels,
        OPERATORS[operator](value, find(rights, labels)),
      ]);
      const added = operator === 'or' ? rights.filter(([labels]) => find(lefts, labels) === undefined) : [];
      return [...pairs.filter(([, value]) => value !== undefined), ...added];
    },
  }));
const ranked = whole.map((inner) => ({
  text: `topk(2, ${inner.text}) > 1`,
  at: (...when) =>
    inner
      .at(...when)
      .sort(([a, ofA], [b, ofB]) => ofB - ofA || (keyOf(a) < keyOf(b) ? -1 : 1))
      .slice(0, 2)
      .filter(([, value]) => value > 1),
}));

export const metricQuery = fc.oneof(
  range,
  aggregated(range),
  aggregated(range),
  aggregated(aggregated(range)),
  binary,
  ranked,
);
