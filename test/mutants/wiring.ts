// Faults in how a logger's parts are connected. The tests of the parts cannot find them.
import { mutantsOf, unit } from './faults.ts';

const SEARCH = 'src/logger/search.ts';
const METRICS = 'src/logger/metrics/cleaning.ts';
const START = 'src/logger/start.ts';

const search = unit('logger/search');
const metrics = unit('logger/metrics/cleaning');
const logger = { tests: ['test/integration/security/wiring.test.ts'] };

export const WIRING_MUTANTS = mutantsOf({
  "the index never learns the log's reserve": [
    SEARCH,
    'RESERVE_BYTES + log.headroomBytes',
    'log.headroomBytes',
    search,
  ],
  "the index never learns the log's headroom": [
    SEARCH,
    'RESERVE_BYTES + log.headroomBytes',
    'RESERVE_BYTES',
    search,
  ],
  'the index ignores the reserve that it was sent': [
    'src/pod-logs/search/indexer/indexer.ts',
    'this.#latest?.reservedBytes',
    '0',
    search,
  ],
  'a follower does not index the topics that the leader names': [
    SEARCH,
    'searches.indexTopic(id)',
    'void id',
    search,
  ],
  'followers show the figures of topics': [METRICS, '!cluster.leadership().leading', 'false', metrics],
  "a topic's oldest time is shown in milliseconds": [METRICS, 'oldestTime / 1000', 'oldestTime', metrics],
  "Kafka's port does not ask Kubernetes": [START, 'reviews: access?.reviews,', '', logger],
  "Kafka's port writes no audit lines": [START, '      audit,\n      tls', '      tls', logger],
  'the log level silences audit lines': [
    'src/logger/audit.ts',
    "out.child({}, { level: 'info' })",
    'out',
    logger,
  ],
  "a team's rights never cover a new namespace": ['src/logger/access.ts', 'list !== listed || ', '', logger],
});
