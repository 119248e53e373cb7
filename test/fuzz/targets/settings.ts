// Settings of topics. One is refused by name, or gets a spelling that is accepted unchanged and means a number in its range.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { LoggerError } from '../../../src/common/errors.ts';
import {
  checkSettings,
  SETTINGS,
  settingsOf,
  withChanges,
} from '../../../src/storage/log/format/topic-settings.ts';
import { pure, target } from '../target.ts';

const BOUNDS = { majority: 2 };
const WORDS = [...'019-+.e,:* \n', '9223372036854775807', 'compact', 'delete', 'TRUE', 'CreateTime', 'NaN'];

const piece = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom(...WORDS) },
  fc.string({ unit: 'binary', maxLength: 3 }),
  fc.constant('1'.repeat(199)),
);

function check(name: string, text: string): void {
  let checked: ReturnType<typeof checkSettings>;
  try {
    checked = checkSettings({ [name]: text }, BOUNDS);
  } catch (error) {
    if (!(error instanceof LoggerError) || error.code !== 'invalid-setting') throw error;
    assert.equal(error.extra.setting, name);
    return;
  }
  assert.deepEqual(checkSettings(checked, BOUNDS), checked);
  const settings = settingsOf(withChanges({}, checked), 'LogAppendTime');
  for (const limit of [settings.retentionMs, settings.retentionBytes])
    assert.ok(limit === null || (Number.isInteger(limit) && limit >= -1));
  for (const amount of [
    settings.deleteRetentionMs,
    settings.minCompactionLagMs,
    settings.maxMessageBytes ?? 0,
  ])
    assert.ok(Number.isInteger(amount) && amount >= 0);
  assert.ok(settings.minDirtyRatio >= 0 && settings.minDirtyRatio <= 1);
  assert.ok(settings.deletes || settings.compacts);
}

export const settings = target({
  name: 'settings',
  about: 'names and values of the settings of a topic',
  shortCases: 2000,
  cases: fc.record({
    name: fc.oneof(
      { weight: 9, arbitrary: fc.constantFrom(...SETTINGS.keys(), '__proto__', 'toString') },
      piece,
    ),
    text: fc.array(piece, { maxLength: 4 }).map((pieces) => pieces.join('')),
  }),
  open: pure(({ name, text }) => check(name, text)),
});
