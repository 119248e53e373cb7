import { recordsOf } from '../../../../../src/common/batch/index.ts';
import { PROTOBUF_ENCODING } from '../../../../../src/interfaces/http/ingest/otlp/index.ts';
import { field, otlpBatches } from '../../../../support/ingest.ts';
import { testTwins } from '../../../../support/twins.ts';

const attribute = (id: number, key: string, value: string) =>
  field(id, field(1, key), field(2, field(1, value)));
/** Field 1, as fixed64. */
const TIME = Buffer.alloc(9, 0x09);
TIME.writeBigUInt64LE(1_790_000_000_000_000_000n, 1);

/** The headers that a line of this source is stored with. */
function labelsOf({ scope, stream, ...resource }): string {
  const names = Object.entries(resource).map(([name, value]) => attribute(1, `k8s.${name}.name`, value));
  const record = field(2, TIME, field(5, field(1, 'line')), attribute(6, 'log.iostream', stream));
  const request = field(1, field(1, ...names), field(2, field(1, field(1, scope)), record));
  const [{ headers }] = recordsOf(otlpBatches(PROTOBUF_ENCODING, request));
  return JSON.stringify(headers.map((header) => Object.values(header).map(String)));
}

testTwins(
  "the decoded labels of a collector's lines",
  { namespace: 'shop', pod: 'web-0', container: 'app', scope: 'one', stream: 'stdout' },
  { namespace: 'bank', pod: 'web-1', container: 'job', scope: 'two', stream: 'stderr' },
  (first, second) => labelsOf(first) === labelsOf(second),
);
