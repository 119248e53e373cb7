// One block of the index, and what must hold between it and its records.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { encodeBatch, readHeader } from '../../src/batch/index.ts';
import { atOnce } from '../../src/lib/turns.ts';
import { OpenBlock, readBlock } from '../../src/search/blocks/block.ts';
import { BlockWriter } from '../../src/search/blocks/block-writer.ts';
import { SIZES } from '../../src/search/blocks/layout.ts';
import { withoutColours } from '../../src/search/fields/colours.ts';
import { readerOf } from '../../src/search/fields/entry.ts';
import { USUAL_READING } from '../../src/search/fields/reading.ts';
import { lineFilterOf } from '../../src/search/query/filter-line.ts';
import { NO, spread, UNSURE, YES } from '../../src/search/query/match-mask.ts';
import { Records } from '../../src/search/records/records.ts';
import { codedOf } from '../../src/search/summaries/coded.ts';
import { START_MS } from './search-model.ts';

/** `inputs` are those of `encodeBatch`. */
export async function indexed(inputs, sizes = {}) {
  const batch = encodeBatch(inputs, { timestampMs: START_MS, producer: null });
  const records = await Records.of(batch, readHeader(batch, 0), USUAL_READING);
  const writer = new BlockWriter(0, { ...SIZES, ...sizes });
  for (const place of inputs.keys()) writer.add(records, place);
  const known = {
    to: inputs.length,
    firstLogMs: 1,
    lastLogMs: 1,
    storedBytes: 1,
    batchBytesMax: 1,
    isFull: 0,
  };
  const directory = mkdtempSync(`${tmpdir()}/dlog-block-`);
  writeFileSync(`${directory}/block`, atOnce(writer.finish(known)).bytes);
  const block = new OpenBlock(readBlock(`${directory}/block`));
  const entries = inputs.map((_, place) => records.entryAt(place));
  assert.deepEqual(
    block.timedParts.flatMap((part) => [...part.timesMs()]),
    entries.map(({ timeMs }) => timeMs),
  );
  return {
    block,
    entries,
    /** Neither the index nor the needles contradict the query. Returns the number of records that the index is unsure of. */
    check({ matches, prefilter, filterBlock }, text = '', isOver = () => false) {
      const mask = spread(filterBlock({ block, isOver }), inputs.length);
      for (const [row, entry] of entries.entries()) {
        const isMatch = matches(entry);
        if (
          ![isMatch ? YES : NO, UNSURE].includes(mask[row]) ||
          (isMatch && !records.mayMatch(row, prefilter))
        )
          assert.fail(`${text} is ${isMatch} for ${inputs[row].value}, but has the verdict ${mask[row]}`);
      }
      return mask.filter((verdict) => verdict === UNSURE).length;
    },
    /** The same for LogQL's `|=`. */
    checkLineText(text) {
      const matches = ({ line }) => withoutColours(line).includes(text);
      return this.check(
        { matches, prefilter: true, filterBlock: lineFilterOf(text) },
        `|= ${JSON.stringify(text)}`,
      );
    },
    /** Each value of the field that the index knows is right. Returns the number of records for which it knows none. */
    checkField(field) {
      const { codes, values, isComplete } = codedOf(block, field);
      const known = entries.filter((entry, row) => {
        const value = values[codes?.[row] ?? 0];
        if (value !== undefined)
          assert.deepEqual(
            value === null ? [] : [value],
            readerOf(field)(entry),
            `${field} of ${inputs[row].value}`,
          );
        return value !== undefined;
      });
      assert.ok(!isComplete || known.length === entries.length);
      return entries.length - known.length;
    },
    [Symbol.dispose]() {
      block[Symbol.dispose]();
      rmSync(directory, { recursive: true });
    },
  };
}
