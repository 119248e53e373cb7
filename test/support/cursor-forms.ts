// A cursor of each form, with the text that 0.11.0 gives it. Programs store cursors, so these texts never change.
import { topicTagOf } from '../../src/pod-logs/search/index.ts';

const ONE = { scope: { topicId: 'id' }, offsets: new Map([[topicTagOf('id'), [7, 0]]]) };
const SEVERAL = {
  scope: { patterns: ['audit', 'pods*'] },
  offsets: new Map([
    [topicTagOf('a'), [40]],
    [topicTagOf('b'), [7, 0]],
  ]),
};
const markMs = 1_790_000_000_500;
const beginning = { logMs: 1_790_000_000_000, ties: [] };
const sortKeyOf = (nanos: number) => ({ after: [markMs, nanos, markMs + 1, topicTagOf('b'), 1, 6] });

function form(name: string, text: string, { scope, offsets, markMs = null, beginning = null, ...rest }) {
  const usual = { isBackward: false, sinceMs: 5, untilMs: Number.POSITIVE_INFINITY, byTime: undefined };
  return { name, text, scope, cursor: { ...usual, ...rest, positions: { offsets, markMs, beginning } } };
}

export const CURSOR_FORMS = [
  form('one topic, backward', 'nxeq6ga-5-0-7-0', { ...ONE, isBackward: true }),
  form('one topic, forward to an end', 'o12wdrp7-5-2s-7-0', { ...ONE, untilMs: 99 }),
  form('one topic, by time', 'o131r1rw-5-0-7-0_0-6y.-mubbs7w4-mubbs7w5-o7vl0xika-1-6', {
    ...ONE,
    byTime: sortKeyOf(250),
  }),
  form('several topics, forward', 'ohqsd9l-5-0_26yivpvpy4-14_o7vl0xika-7-0', SEVERAL),
  form('several topics, backward', 'ns8r8cm-5-0_26yivpvpy4-14_o7vl0xika-7-0', {
    ...SEVERAL,
    isBackward: true,
  }),
  form('no topic', 'oe6lxbo-5-0', { ...SEVERAL, offsets: new Map() }),
  form('by time, before the first row', 'o11btpe2-5-0_26yivpvpy4-14_o7vl0xika-7-0.', {
    ...SEVERAL,
    byTime: { after: null },
  }),
  form(
    'by time, with nanoseconds',
    'o10d80v5-5-0_26yivpvpy4-14_o7vl0xika-7-0_0-0.-mubbs7w4-mubbs7w5-o7vl0xika-1-6',
    { ...SEVERAL, byTime: sortKeyOf(0) },
  ),
  form('a mark, forward', 'O1ibpldb-5-0-mubbs7w4_26yivpvpy4-14_o7vl0xika-7-0', { ...SEVERAL, markMs }),
  form('a mark, backward', 'Ndcll33-5-0-mubbs7w4_26yivpvpy4-14_o7vl0xika-7-0', {
    ...SEVERAL,
    markMs,
    isBackward: true,
  }),
  form('a beginning', 'ocgti9i-5-0-mubbs7i8_26yivpvpy4-14_o7vl0xika-7-0', { ...SEVERAL, beginning }),
  form('a beginning with ties', 'oba5re1-5-0-mubbs7i8-3-1z141z3_26yivpvpy4-14_o7vl0xika-7-0', {
    ...SEVERAL,
    beginning: { ...beginning, ties: [3, 2 ** 32 - 1] },
  }),
  form('a mark and a beginning', 'Oy62nze-5-0-mubbs7w4-mubbs7i8_26yivpvpy4-14_o7vl0xika-7-0', {
    ...SEVERAL,
    markMs,
    beginning,
  }),
  form(
    'all at once',
    'Nk5wlrl-5-0-mubbs7w4-mubbs7i8-3_26yivpvpy4-14_o7vl0xika-7-0_0-6y.-mubbs7w4-mubbs7w5-o7vl0xika-1-6',
    { ...SEVERAL, markMs, beginning: { ...beginning, ties: [3] }, isBackward: true, byTime: sortKeyOf(250) },
  ),
];
