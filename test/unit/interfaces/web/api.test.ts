// How the status page handles invalid answers. test/fuzz has thousands of others.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { pageApi, type ReadRecord, type Row } from '../../../support/page-api.ts';
import { Teller } from '../../../support/teller.ts';

const record = (offset: number): Row => ({ offset, timestamp: 1, epoch: 1, value: `v${offset}` });
const lines = (...rows: unknown[]): string => rows.map((row) => `${JSON.stringify(row)}\n`).join('');

describe('reads of the status page', () => {
  let teller: Teller;
  let readRecord: ReadRecord;
  let restore: () => void;
  before(async () => {
    teller = await Teller.open();
    ({ readRecord, restore } = await pageApi(teller.url));
  });
  after(async () => {
    restore();
    await teller.close();
  });

  function read(text: string, status = 200): Promise<Row | null> {
    teller.tell(status, Buffer.from(text), 1_000_000);
    return readRecord({ topic: null, partition: 0, offset: 5 });
  }

  it('return the requested record, or none', async () => {
    for (const row of [record(5), { ...record(5), value: null }])
      assert.deepEqual(await read(lines(row)), row);
    assert.equal(await read(''), null);
  });

  it('return the next record after a gap', async () => {
    assert.deepEqual(await read(lines(record(7))), record(7));
  });

  const others = [record(4), null, {}, { ...record(5), offset: '5' }, { ...record(5), value: 5 }];
  for (const other of others)
    it(`reject anything else instead of the record: ${JSON.stringify(other)}`, async () => {
      await assert.rejects(read(lines(other)), {
        message: 'the response is not a record at offset 5 or later',
      });
    });

  it('report the problem that the logger answered', async () => {
    const gone = { status: 410, code: 'offset-gone', detail: 'too old', first: 9 };
    await assert.rejects(read(JSON.stringify(gone), 410), { message: 'too old', code: gone.code });
    await assert.rejects(read('null', 503), { message: 'HTTP 503' });
  });
});
