import { TROUBLE } from '../../../../src/interfaces/http/search/operations.ts';
import { troubleRequestOf } from '../../../../src/interfaces/http/search/request.ts';
import { withSharedLines } from '../../../../src/interfaces/http/search/shared-lines.ts';
import { answerKeyOf } from '../../../../src/interfaces/http/search/trouble.ts';
import { decodeCursor, encodeCursor } from '../../../../src/pod-logs/search/index.ts';
import { CURSOR_FORMS } from '../../../support/cursor-forms.ts';
import { ALWAYS, loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';
import { parametersOf, testTwins } from '../../../support/twins.ts';

/** The twins differ in the last partition of their last topic. */
function troubleKeyOf({ topicId, sinceMs, first, erasedBelow, keysErasedBy, selection, ...query }) {
  const usual = { offsets: { first: 0 }, erasedBelow: 0, keysErasedBy: 0 };
  const topics = [
    { topicId: 'common', name: 'pods.common', partitions: [usual] },
    { topicId, name: 'pods.shop', partitions: [usual, { offsets: { first }, erasedBelow, keysErasedBy }] },
  ];
  const scope = { ...selection, topics, sinceMsOf: (name) => (name === 'pods.shop' ? sinceMs : 0) };
  return answerKeyOf(troubleRequestOf({ query, params: {}, headers: {} }, 30_000), scope);
}

testTwins(
  'shared answers about trouble',
  {
    topicId: 'a',
    sinceMs: 1,
    first: 5,
    erasedBelow: 0,
    keysErasedBy: 0,
    selection: { patterns: ['pods*'] },
    q: 'namespace:shop',
    since: '2h',
    until: '1m',
    limit: '5',
    timeout: '5s',
  },
  {
    topicId: 'b',
    sinceMs: 2,
    first: 6,
    erasedBelow: 5,
    keysErasedBy: 9,
    selection: { topicId: 'a' },
    q: 'namespace:bank',
    since: '3h',
    until: '2m',
    limit: '6',
    timeout: '6s',
  },
  async (first, second) => (await troubleKeyOf(first)) === (await troubleKeyOf(second)),
  // `topic` and `consistency` only decide the scope, which is in the key.
  {
    declared: parametersOf(TROUBLE),
    ignored: { maxAge: '5s', topic: 'pods.*', consistency: 'linearizable' },
  },
);

/** That cache lives as long as the process, so each comparison has its own topics. */
let comparisons = 0;

async function findsSharedLines(
  { topicId, namespace, createdMs, commit },
  hasLines: boolean,
): Promise<boolean> {
  const topic = Object.assign(new ModelTopic(1, `${topicId}-${comparisons}`), { name: 'pods' });
  const value = JSON.stringify({
    log: 'x',
    kubernetes: { namespace_name: hasLines ? namespace : 'other', pod_name: 'web' },
  });
  topic.append([{ partition: 0, laterMs: 0, codec: 'none', records: Array(commit).fill({ value }) }]);
  using logger = loggerOf(topic);
  const scope = { gap: null, shared: [{ topic, namespaces: [namespace] }], sinceMsOf: () => createdMs };
  return (await withSharedLines(scope, ALWAYS, logger)).gap !== null;
}

testTwins(
  "a team's newest line in the shared topic",
  { topicId: 'a', namespace: 'shop', createdMs: 1, commit: 1 },
  { topicId: 'b', namespace: 'bank', createdMs: 2, commit: 2 },
  async (first, second) => {
    comparisons += 1;
    await findsSharedLines(first, true);
    return await findsSharedLines(second, false);
  },
);

function takesCursor(first, second): boolean {
  try {
    decodeCursor(second, encodeCursor(first, CURSOR_FORMS[0].cursor));
    return true;
  } catch {
    return false;
  }
}

testTwins('the cursor of a topic', { topicId: 'a' }, { topicId: 'b' }, takesCursor);
testTwins('the cursor of patterns', { patterns: ['a', 'b*'] }, { patterns: ['a', 'c*'] }, takesCursor);
