import { repeatFilter } from '../../../../src/cli/commands/logs-filters.ts';
import { testTwins } from '../../../support/twins.ts';

testTwins(
  'the Events that `dlog logs -f` has shown',
  { pod: 'web-0', message: 'Back-off' },
  { pod: 'web-1', message: 'Unhealthy' },
  (...twins) => {
    const events = twins.map(({ pod, message }) => ({
      source: { pod, stream: 'event' },
      message,
      timeMs: 0,
    }));
    return events.filter(repeatFilter()).length === 1;
  },
);
