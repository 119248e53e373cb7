import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from '../../../../src/cli/arguments.ts';

const parse = (options: string) => parseArguments(`bucket export s3://b1/logs ${options}`.split(' '), {});

test("a table takes the chart's options, and --json", () => {
  assert.partialDeepStrictEqual(
    parse(
      '--cluster=eu --format=parquet --to=s3://b1/table/ --worker=1/2 --retention=2880m --yes --topic=pods* --json',
    ),
    {
      cluster: 'eu',
      options: {
        to: 's3://b1/table',
        worker: { index: 1, count: 2 },
        retention: 172_800_000,
        topic: ['pods*'],
      },
    },
  );
});

test('options that would leave a table short or in the wrong place are refused', () => {
  for (const [options, message] of [
    ['--format parquet', /needs --to/],
    ['--to table', /--to needs --format/],
    ['--take-over', /--take-over needs --format/],
    ['--cluster eu', /--cluster needs --format/],
    ['--format parquet --to s3a://b1/table', /such as s3:/],
    ['--format parquet --to table --worker 2/2', /index from 0/],
    ['--format parquet --to table --retention 12m', /at least a day/],
    ['--format parquet --to table --partition 0', /cannot be used with/],
  ])
    assert.throws(() => parse(options), { name: 'UsageError', message }, options);
});
