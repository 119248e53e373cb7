// Faults in the rules of the parser. Only the comparison with the last releases is asked to find those that change a line's values.
import { mutantsOf, unit } from './faults.ts';

const PAIRS = 'src/pod-logs/search/fields/pairs.ts';
const FAILURES = 'src/pod-logs/search/fields/failures.ts';
const WRITER = 'src/pod-logs/search/indexer/fields-writer.ts';
const GROUPS = 'src/pod-logs/search/filter/named-groups.ts';
const compared = { tests: ['test/compat/parser.test.ts'] };
const corrected = unit('pod-logs/search/corrected');
const ways = unit('interfaces/http/ways-in');
const groups = unit('pod-logs/search/named-groups');

export const PARSER_MUTANTS = mutantsOf({
  'parser: a value keeps the space before a bracket': [PAIRS, '.trimEnd()', '', compared],
  'parser: a value takes the rest of a prefix': [PAIRS, ': withoutRequest(value)', ': value', compared],
  'parser: the pairs of a long line keep their commas': [PAIRS, 'keys < FIELDS_MAX', 'keys < 256', corrected],
  'parser: a measurement is an error': [
    FAILURES,
    'if (namesMeasurement(written, line))',
    'if (false)',
    compared,
  ],
  'parser: an exception with a key is a measurement': [FAILURES, `(?!\${BUILT_IN}:)`, '', compared],
  "parser: PHP-FPM hides a worker's level": [
    'src/pod-logs/search/fields/inferred-level.ts',
    'if (inner !== null)',
    'if (false)',
    compared,
  ],
  'parser: the frames of a trace give pairs': [
    'src/pod-logs/search/fields/layers.ts',
    'if (frames.length === 0)',
    'if (true)',
    corrected,
  ],
  'parser: a pair without a column slows down the others': [
    'src/pod-logs/search/blocks/block.ts',
    'hashOfEmbedded(field)).parts?.length === 0',
    'hashOfEmbedded(field)).parts?.length === -1',
    corrected,
  ],
  'parser: a pair without a column is not found by its parent': [
    WRITER,
    "end = name.lastIndexOf('.', end - 1)",
    'end = 0',
    corrected,
  ],
  'parser: the index answers for a pair that a group hides': [
    GROUPS,
    '[inCaptured, inStored]',
    '[inCaptured, syntax]',
    groups,
  ],
  "parser: a collected line in Kubernetes' format has no level": [
    'src/pod-logs/search/fields/roles.ts',
    'around.isTimeFixed && unstated === null',
    'around.isTimeFixed',
    ways,
  ],
  'parser: a shape gives its level to all lines that state none': [
    'src/pod-logs/search/indexer/shapes.ts',
    '!shape.mayBeOfKubernetes ||',
    'true ||',
    ways,
  ],
  'parser: a group hides the field that its term searches': [GROUPS, 'name === term.field', 'false', groups],
});
