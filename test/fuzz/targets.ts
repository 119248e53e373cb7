// Every target, in the order in which they run.
import type { AnyTarget } from './target.ts';
import { client } from './targets/answers/client.ts';
import { consul } from './targets/answers/consul.ts';
import { page } from './targets/answers/page.ts';
import { watch } from './targets/answers/watch.ts';
import { cli } from './targets/cli.ts';
import { collectorState } from './targets/collector-state.ts';
import { joining, masking, patterns } from './targets/collector-text.ts';
import { config } from './targets/config.ts';
import { fetchParts } from './targets/fetch-parts.ts';
import { files } from './targets/files/files.ts';
import { http } from './targets/http/http.ts';
import { lines, otlp, otlpLines } from './targets/ingest.ts';
import { json } from './targets/json.ts';
import { kafka } from './targets/kafka.ts';
import { logFiles, partialLines } from './targets/log-files.ts';
import { logql, push } from './targets/loki.ts';
import { columns, merged } from './targets/merged.ts';
import { lineHeaders, linePrefixes, pastedTimes } from './targets/page-texts.ts';
import { beats } from './targets/peers/beats.ts';
import { peers } from './targets/peers/peers.ts';
import { proxy } from './targets/proxy.ts';
import { sasl } from './targets/sasl.ts';
import { fields, search, shapes } from './targets/search.ts';
import { settings } from './targets/settings.ts';
import { sieve } from './targets/sieve.ts';
import { subscriptions } from './targets/subscriptions.ts';
import { tls } from './targets/tls/tls.ts';
import { zstdFrames } from './targets/zstd-frames.ts';

export const TARGETS: readonly AnyTarget[] = [
  config,
  cli,
  files,
  merged,
  columns,
  zstdFrames,
  http,
  json,
  lines,
  otlp,
  otlpLines,
  push,
  logql,
  search,
  sieve,
  logFiles,
  partialLines,
  joining,
  masking,
  patterns,
  collectorState,
  fields,
  shapes,
  settings,
  proxy,
  kafka,
  fetchParts,
  sasl,
  subscriptions,
  peers,
  beats,
  tls,
  client,
  page,
  lineHeaders,
  linePrefixes,
  pastedTimes,
  consul,
  watch,
];
