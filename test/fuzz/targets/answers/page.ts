// Tests the status page's reads of the log against a logger that sends false responses. They must return
// a record from the requested offset on, or end with an error.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { pageApi, type ReadRecord } from '../../../support/page-api.ts';
import { Teller } from '../../../support/teller.ts';
import {
  type ByteDamage,
  byteDamage,
  damageBytes,
  damageJson,
  type JsonDamage,
  jsonDamage,
} from '../../mutate.ts';
import { type Rig, target } from '../../target.ts';

interface Case {
  readonly rows: readonly (readonly JsonDamage[])[];
  readonly damages: readonly ByteDamage[];
  /** Size of the pieces in which the response arrives. */
  readonly pieceBytes: number;
  readonly status: number;
}

const FROM = 5;

const line = (at: number, damages: readonly JsonDamage[]): string => {
  const good = { offset: FROM + at, timestamp: 1000 + at, epoch: 1, value: `v${at}` };
  return `${JSON.stringify(damageJson(good, damages))}\n`;
};

class Page implements Rig<Case> {
  readonly #teller: Teller;
  readonly #read: ReadRecord;
  readonly #restore: () => void;

  static async open(): Promise<Page> {
    const teller = await Teller.open();
    const { readRecord, restore } = await pageApi(teller.url);
    return new Page(teller, readRecord, restore);
  }

  private constructor(teller: Teller, read: ReadRecord, restore: () => void) {
    this.#teller = teller;
    this.#read = read;
    this.#restore = restore;
  }

  async run({ rows, damages, pieceBytes, status }: Case): Promise<void> {
    const text = rows.map((each, at) => line(at, each)).join('');
    this.#teller.tell(status, damageBytes(Buffer.from(text), damages), pieceBytes);
    const isGood = damages.length === 0 && status === 200 && rows.every((each) => each.length === 0);
    const got = await this.#read({ topic: null, partition: 0, offset: FROM }).catch((error: Error) => error);
    if (got instanceof Error) {
      assert.ok(!isGood, String(got));
      assert.doesNotMatch(got.message, /Cannot read|is not a function|undefined/, 'a row was believed');
      return;
    }
    if (got !== null) assert.ok(Number.isSafeInteger(got.offset) && Number(got.offset) >= FROM);
    if (isGood) assert.equal(got?.offset, rows.length === 0 ? undefined : FROM);
  }

  async close(): Promise<void> {
    this.#restore();
    await this.#teller.close();
  }
}

const few = fc.array(jsonDamage, { maxLength: 2 });
const mostly = fc.oneof(
  { weight: 4, arbitrary: fc.constant<JsonDamage[]>([]) },
  { weight: 1, arbitrary: few },
);

export const page = target<Case>({
  name: 'page',
  about: 'records to the status page',
  shortCases: 100,
  cases: fc.record({
    rows: fc.array(mostly, { maxLength: 6 }),
    damages: fc.oneof(
      { weight: 2, arbitrary: fc.constant<ByteDamage[]>([]) },
      { weight: 1, arbitrary: fc.array(byteDamage, { minLength: 1, maxLength: 2 }) },
    ),
    pieceBytes: fc.constantFrom(1, 7, 100, 10_000),
    status: fc.constantFrom(200, 200, 200, 200, 200, 401, 410, 503),
  }),
  open: () => Page.open(),
});
