// The header fields that all routes for appends take, as OpenAPI describes them. parameters.ts and body.ts read them.
import { PRODUCER_EPOCH_MAX, SEQUENCE_MAX } from '../../../common/batch/index.ts';
import { parameter, whole } from '../openapi.ts';

export const PRODUCER_PARAMETERS = [
  parameter('header', 'Producer-Id', 'Makes the append idempotent, together with the next two headers', {
    type: 'string',
    pattern: '^[1-9][0-9]{0,18}$',
  }),
  parameter('header', 'Producer-Epoch', 'A new epoch fences all earlier ones', whole(0, PRODUCER_EPOCH_MAX)),
  parameter(
    'header',
    'Producer-Seq',
    'Sequence of the first record: 0 in a new epoch, then without gaps',
    whole(0, SEQUENCE_MAX),
  ),
  parameter(
    'header',
    'Producer-After',
    'With the first batch of an epoch: epoch and last sequence of the last record of this producer in the log, or none',
    { type: 'string', pattern: '^([0-9]{1,5}/[0-9]{1,10}|none)$' },
  ),
];

export const PRODUCER_ERRORS = [
  'invalid-producer',
  'sequence-gap',
  'sequence-conflict',
  'producer-fenced',
  'producer-moved',
] as const;

export const CODING_PARAMETER = parameter(
  'header',
  'Content-Encoding',
  'Decoded before the records are stored',
  {
    enum: ['gzip', 'zstd', 'deflate', 'identity'],
    default: 'identity',
  },
);
