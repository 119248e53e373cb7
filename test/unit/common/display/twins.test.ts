import { foldEvents } from '../../../../src/common/display/pod-lines.ts';
import { testTwins } from '../../../support/twins.ts';

const eventOf = ({ message, object, run, ...source }) => ({
  source: { ...source, stream: 'event' },
  message,
  line: JSON.stringify({ object, restart_count: run }),
});

testTwins(
  'folded Events',
  { cluster: 'eu', namespace: 'shop', pod: 'web-0', container: 'app', message: 'a', object: 'Job/a', run: 0 },
  { cluster: 'us', namespace: 'bank', pod: 'web-1', container: 'job', message: 'b', object: 'Job/b', run: 1 },
  (...both) => foldEvents(both.map(eventOf)).length === 1,
);
