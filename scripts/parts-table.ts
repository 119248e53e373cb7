// The table of parts in docs/internals/architecture.md, made from the rule that enforces them.
import { basename } from 'node:path';
import { ROWS } from './imports.ts';

const JOBS: Readonly<Record<string, string>> = {
  cli: '`dlog`, with its MCP server',
  'local-cluster': '`npm start`: Consul, loggers and a producer as local processes',
  logger:
    'the server. `logger/start.ts` assembles it, and `logger/driver/` carries out the effects of `replica`',
  producer: 'the program that sends numbered messages',
  secrets: "the chart's Job that generates Secrets",
  watcher: 'the program that watches Kubernetes Events, and decides which workloads are broken',
  collector: 'the [built-in collector](pod-lines.md), which reads the log files of a node',
  shipping: 'masks, OTLP and the sending of requests, for `collector` and `watcher`',
  alerts: 'the [alert sender](../reference/alerts.md), which `dlog trouble --alertmanager` runs',
  http: 'the HTTP API, including OTLP and the Loki API',
  kafka: 'the Kafka protocol',
  export: 'the export to a Parquet table',
  search: '[queries, fields and the index](search.md)',
  topics: 'the rules for pod logs that `logger` gives to the storage',
  operations: 'the operations on the log that both the HTTP API and the Kafka protocol call',
  leadership: 'the actions that follow [an election](failover.md), such as moving the pod label',
  cleaner: '[retention, compaction and merging](storage.md#the-cleaner)',
  bucket: 'backups and old records in S3',
  consul: 'epochs and membership in [Consul](consul.md)',
  peers: 'the connections between loggers',
  kubernetes: 'the Kubernetes API client',
  security: 'authentication, RBAC, the audit log and TLS',
  log: 'segments, recovery, and the [tables](storage.md) of producers, topics and groups',
  replica: '[election and replication](protocol.md)',
  groups: 'consumer groups',
  verify: 'checks the guarantees from outside a logger',
  load: 'the load generator',
  client: 'the client library',
  web: 'the web UI, which runs in the browser',
  display: 'how lines, counts and trouble are shown, for both the web UI and `dlog`',
  contract: 'the JSON types of the HTTP API',
  'config.ts': 'the environment variables',
  batch: 'record batches',
  regexp: 'RE2 regular expressions, for searches and masks',
  memory: 'the [memory budget](storage.md#memory), the sizes of queues, and the limit on socket buffers',
  lib: 'general utilities',
  'errors.ts': 'the error codes',
  'limits.ts': 'size limits that depend on each other',
  'engine.ts': 'the V8 options',
  'version.ts': "the program's version",
};

export function withParts(page: string): string {
  const lines = ROWS.flatMap((row, at) =>
    Object.keys(row).map((part) => {
      const job = JOBS[basename(part)];
      if (job === undefined) throw new Error(`describe src/${part} in scripts/parts-table.ts`);
      return `| ${at + 1} | \`${part}\` | ${job} |\n`;
    }),
  );
  const oldLines = /(?<=<!-- parts: made by npm run docs -->\n\n)(?:\|.*\n)+/;
  if (!oldLines.test(page)) throw new Error('the page has no marked table of parts');
  return page.replace(oldLines, () => `| row | part | job |\n| --- | --- | --- |\n${lines.join('')}`);
}
