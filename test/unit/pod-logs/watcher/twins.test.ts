import { knownPods, notePod, reportOf } from '../../../../src/pod-logs/watcher/pods.ts';
import { testTwins } from '../../../support/twins.ts';

const POD = { namespace: 'shop', name: 'web-0', uid: '1', container: 'app' };
const OTHERS = { namespace: 'bank', name: 'web-1' };

function failureOf({ container, ...metadata }) {
  const containerStatuses = [{ name: container, restartCount: 0, state: { terminated: { exitCode: 1 } } }];
  return { type: 'MODIFIED', object: { metadata, status: { containerStatuses } } };
}

testTwins('reported failures', POD, { ...OTHERS, uid: '2', container: 'job' }, (first, second) => {
  const known = knownPods();
  notePod(known, failureOf(first));
  return notePod(known, failureOf(second)).length === 0;
});

testTwins('the pod of an Event', POD, OTHERS, (first, { namespace, name }) => {
  const known = knownPods();
  notePod(known, failureOf(first));
  return Boolean(
    reportOf(known, { metadata: { namespace }, involvedObject: { kind: 'Pod', namespace, name } }).pod,
  );
});
