// One block of the index, and what must hold between it and its records.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { encodeBatch, readHeader } from '../../src/common/batch/index.ts';
import { atOnce } from '../../src/common/lib/turns.ts';
import { OpenBlock, readBlock } from '../../src/pod-logs/search/blocks/block.ts';
import { SIZES } from '../../src/pod-logs/search/blocks/layout.ts';
import { withoutColours } from '../../src/pod-logs/search/fields/colours.ts';
import { readerOf } from '../../src/pod-logs/search/fields/entry.ts';
import { USUAL_READING } from '../../src/pod-logs/search/fields/reading.ts';
import { lineFilterOf } from '../../src/pod-logs/search/filter/filter-line.ts';
import { NO, spread, UNSURE, YES } from '../../src/pod-logs/search/filter/match-mask.ts';
import { BlockWriter } from '../../src/pod-logs/search/indexer/block-writer.ts';
import { Records } from '../../src/pod-logs/search/records/records.ts';
import { codedOf } from '../../src/pod-logs/search/summaries/coded.ts';
import { fold } from '../../src/pod-logs/search/words.ts';
import { START_MS } from './search-model.ts';

/**
 * `inputs` are those of `encodeBatch`, or a batch. With `joinedRows`, the records get small blocks of that size, which one block then takes
 * in as far as it can. `writtenBy` has the classes of the version that writes the blocks, and `joinedBy` those of the one that takes them in.
 * `stored` is the file of a block that was written earlier for these records. With `hasRoom`, a later block may take this one in.
 */
export async function indexed(
  inputs,
  {
    joinedRows = Number.POSITIVE_INFINITY,
    writtenBy = { BlockWriter, Records },
    joinedBy = writtenBy,
    reading = USUAL_READING,
    stored = null,
    hasRoom = false,
    ...sizes
  } = {},
) {
  const batch = Buffer.isBuffer(inputs)
    ? inputs
    : encodeBatch(inputs, { timestampMs: START_MS, producer: null });
  const records = await Records.of(batch, readHeader(batch, 0), reading);
  const [toWrite, toJoin] = await Promise.all(
    [writtenBy, joinedBy].map((by) => by.Records.of(batch, readHeader(batch, 0), reading)),
  );
  const directory = mkdtempSync(`${tmpdir()}/dlog-block-`);
  const end = hasRoom ? undefined : records.count;
  const writerAt = (from, by = writtenBy) => new by.BlockWriter(from, { ...SIZES, ...sizes }, end);
  const written = (writer, from, to, isFinal, reader = { OpenBlock, readBlock }) => {
    for (let recordIndex = from; recordIndex < to; recordIndex += 1)
      writer.add(writer instanceof writtenBy.BlockWriter ? toWrite : toJoin, recordIndex);
    const known = { to, firstLogMs: 1, lastLogMs: 1, storedBytes: 1, batchBytesMax: 1, isFinal };
    writeFileSync(`${directory}/block`, atOnce(writer.finish(known)).bytes);
    return new reader.OpenBlock(reader.readBlock(`${directory}/block`));
  };
  const joined = () => {
    const writer = writerAt(0, joinedBy);
    let from = 0;
    for (; from + joinedRows < records.count; from += joinedRows) {
      using small = written(writerAt(from), from, from + joinedRows, 0, {
        OpenBlock,
        readBlock,
        ...joinedBy,
      });
      if (!atOnce(writer.addBlock(small))) return null;
    }
    return written(writer, from, records.count, hasRoom ? 0 : 1);
  };
  if (stored !== null) writeFileSync(`${directory}/block`, stored);
  const block =
    stored === null
      ? (joined() ?? written(writerAt(0), 0, records.count, 1))
      : new OpenBlock(readBlock(`${directory}/block`));
  const entries = Array.from({ length: records.count }, (_, recordIndex) => records.entryAt(recordIndex));
  assert.deepEqual(
    block.timedParts.flatMap((part) => [...part.timesMs()]),
    entries.map(({ timeMs }) => timeMs),
  );
  return {
    block,
    entries,
    /** Neither the index nor the needles contradict the query. Returns the number of records that the index is unsure of. */
    check({ matches, prefilter, filterBlock }, text = '', isOver = () => false) {
      const mask = spread(filterBlock({ block, isOver }), records.count);
      for (const [row, entry] of entries.entries()) {
        const isMatch = matches(entry);
        if (
          ![isMatch ? YES : NO, UNSURE].includes(mask[row]) ||
          (isMatch && !records.mayMatch(row, prefilter))
        )
          assert.fail(`${text} is ${isMatch} for ${entry.text}, but has the verdict ${mask[row]}`);
      }
      return mask.filter((verdict) => verdict === UNSURE).length;
    },
    /** The same for LogQL's `|=`, also in any case. */
    checkLineText(text) {
      const checkCase = (wanted, ignoresCase) => {
        const matches = ({ line }) => (ignoresCase ? fold : String)(withoutColours(line)).includes(wanted);
        const filterBlock = lineFilterOf({ text: wanted, ignoresCase });
        return this.check(
          { matches, prefilter: true, filterBlock },
          `${ignoresCase ? '(?i)' : '|='} ${JSON.stringify(text)}`,
        );
      };
      if (/^[^\u0080-\uffff]*$/.test(text)) checkCase(fold(text), true);
      return checkCase(text, false);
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
            `${field} of ${entry.text}`,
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
