// Consul keeps the index of a value that is written again, so every write must change the value (see RegisterValue).
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Story } from './story.ts';

test('a leader that takes its lock again writes a higher revision of an otherwise equal value', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  const { value, index } = story.register;
  assert.ok(value);
  story.register = { value, index: index + 1, session: null };
  story.tellRegister();
  story.pass(50);
  assert.deepEqual(story.register.value, { ...value, revision: value.revision + 1 });
});
