// Compares all that a logger's tables say with the model. It runs whenever the log has changed, on leaders and followers alike, so tables
// of the wrong position are noticed right after the restart, truncation or reset that took them.
import { isDeepStrictEqual } from 'node:util';
import { Violation } from '../checker.ts';
import { DEFAULT, endIn, partitionsIn, topicIn } from '../model.ts';
import type { Front } from './front.ts';

export function audit(front: Front): void {
  const { first, commit, end } = front.view();
  const same = (what: string, actual: unknown, expected: unknown): void => {
    if (isDeepStrictEqual(actual, expected)) return;
    throw new Violation(
      `${front.id} (log ${first.at}, ${commit.at}, ${end.at}) has ${what} ${text(actual)} instead of ${text(expected)}`,
    );
  };
  same(
    'the topics',
    front.service.topics.all.map(({ name, topicId, settings, partitions }) => [
      name,
      topicId,
      settings.given,
      partitions.map(({ offsets }) => [offsets.first, offsets.commit]),
    ]),
    commit.topics
      .filter(({ index }) => index === 0)
      .map(({ name, id, settings }) => [
        name,
        id,
        Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== null)),
        partitionsIn(commit, name).map(({ id, end }) => [endIn(first, id), end]),
      ]),
  );
  const [oldest, committed, newest] = [first, commit, end].map((state) => endIn(state, DEFAULT.id));
  same('the status', front.service.cluster.status().offsets, {
    first: oldest,
    commit: committed,
    end: newest,
  });
  for (const { id, index, end: expectedEnd } of end.topics) {
    const name = topicIn(commit, id)?.name;
    if (name === undefined) continue;
    const topic = front.service.topics.named(name).partition(index);
    same(`in ${name} the end`, topic.offsets.end, expectedEnd);
    const expected: Record<string, unknown> = {};
    for (const { epoch, next, batches, topicId } of end.producers.values()) {
      const { producer, offset, base, end, timestampMs } = batches.at(-1)!;
      if (topicId === id)
        expected[`${producer?.id}`] = [epoch, next - 1, offset + end - base - 1, timestampMs];
    }
    const actual: Record<string, unknown> = {};
    for (const { id, timestampMs } of topic.producers()) {
      const known = topic.producer(id);
      actual[`${id}`] = [known?.epoch, known?.lastSequence, known?.lastOffset, timestampMs];
    }
    same(`in ${name} the producers`, actual, expected);
  }
  const table = front.groupTable;
  same('the groups', [...table.ids()].sort(), [...commit.groups.keys()].sort());
  for (const [id, { offsets, members }] of commit.groups) {
    const actual = Array.from(table.offsets(id), ({ topic, offset }) => [topic, offset]);
    same(`for ${id} the offsets`, Object.fromEntries(actual), offsets);
    same(`in ${id} the members`, table.membership(id)?.members.map((member) => member.id) ?? [], members);
  }
}

const text = (value: unknown): string => JSON.stringify(value);
