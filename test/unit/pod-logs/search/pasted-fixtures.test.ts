// What a person copies from a line finds that line. Some runs of words are queries too, such as `-u ci` or `true AND`. Those keep
// their meaning or their refusal, and find the line in quotes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SOURCE_NAMES } from '../../../../src/common/contract/search.ts';
import { withoutColours } from '../../../../src/pod-logs/search/fields/colours.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { fixtureLines, runsOf } from '../../../support/fixture-lines.ts';

const lines = await fixtureLines();

function outcomeOf(text, entry) {
  try {
    return queryOf(text).matches(entry) ? 'found' : 'missed';
  } catch (error) {
    assert.equal(error.code, 'invalid-query');
    return 'refused';
  }
}

const EXCLUSION = /^(-\S|not\s)/i;
const OPERATOR = /(^|\s)(AND|OR|NOT|&&|\|\||==|[<>])(\s|$)|\w~(\s|$)/;
const NAMESPACE_AT_EDGE = /^namespace:|namespace:\S+$/;
const SOURCE_PAIRS = new RegExp(`^((${SOURCE_NAMES.join('|')})=\\S+( |$))+$`);
const PHRASE_WITH_ESCAPE = /^".*\\.*"$/;
const QUERIES = [EXCLUSION, OPERATOR, NAMESPACE_AT_EDGE, SOURCE_PAIRS, PHRASE_WITH_ESCAPE];

/** With more words outside its quotes, even a fragment is searched. */
const FRAGMENT_WORDS_MAX = 3;

/** It looks like a mistyped query: few words, and a quote, bracket or sign that was cut off or makes no sense. */
function isFragment(run) {
  const words = run.replace(/"(?:[^"\\]|\\.)*"/g, '""').match(/\S*[\p{L}\p{N}]\S*/gu) ?? [];
  return (
    /["()[\]{}\\]|\+-/.test(run) &&
    words.filter((word) => !/^(and|or|not)$/.test(word)).length <= FRAGMENT_WORDS_MAX
  );
}

const OF_TIME_OR_PREFIX = /^([\d:.TZ+-]+|Jan|CET|F|<\d+>1|\w+\[\d+\]:|\||\[pod\/\S+)$/;

/** A line's time and the prefix of a runtime, syslog, kubectl or docker compose are no values, so their words alone find nothing. */
function hasWordOutsideValues(run, { values, timeField }) {
  const searched = values.filter((_, field) => field !== timeField).flatMap((value) => value.split(/\s+/));
  return run.split(' ').some((word) => OF_TIME_OR_PREFIX.test(word) && !searched.includes(word));
}

test('every line of the fixtures finds itself', () => {
  assert.ok(lines.length > 1000);
  // chi marks a frame of a trace with an arrow. As a query, that is an exclusion, so it needs quotes.
  const pasted = (text) => (text.startsWith(' -> ') ? `"${text}"` : text);
  const lost = lines.filter((line) => outcomeOf(pasted(withoutColours(line)), entryOf(line, 0)) !== 'found');
  assert.deepEqual(lost, []);
});

test('every run of its words finds it, unless the run is a query', (t) => {
  const counts = { found: 0, missed: 0, refused: 0 };
  const lost = [];
  for (const line of lines) {
    const entry = entryOf(line, 0);
    for (const run of runsOf(withoutColours(line))) {
      const outcome = outcomeOf(run, entry);
      counts[outcome] += 1;
      if (outcome === 'found' || (outcome === 'missed' && hasWordOutsideValues(run, entry))) continue;
      const isQuery = QUERIES.some((one) => one.test(run)) || (outcome === 'refused' && isFragment(run));
      if (!isQuery) lost.push(`${outcome}: ${run}`);
      else if (outcomeOf(`"${run.replace(/["\\]/g, '\\$&')}"`, entry) !== 'found' && line.includes(run))
        lost.push(`in quotes: ${run}`);
    }
  }
  t.diagnostic(JSON.stringify(counts));
  assert.deepEqual(lost, []);
});
