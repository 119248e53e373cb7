// Faults in embedded fields: an index that contradicts the records, or a message that imitates what a shipper says.
import { mutantsOf, unit } from './faults.ts';

const FIELDS = 'src/pod-logs/search/fields/embedded.ts';
const WRITER = 'src/pod-logs/search/indexer/fields-writer.ts';
const own = unit('pod-logs/search/embedded');

export const EMBEDDED_MUTANTS = mutantsOf({
  'an embedded field without a column is forgotten': [WRITER, 'this.#noteLacking(name)', 'return', own],
  'an embedded field has words that its message lacks': [FIELDS, 'withWordsKept(message)', 'message', own],
  'an embedded field imitates a mark': [FIELDS, '|resource|k8s|dlog', '', own],
});
