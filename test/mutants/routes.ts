// Faults in keeping the leader Service on the leader, each with the test that must find it.
import { type Faults, mutantsOf, unit } from './faults.ts';

const PODS = 'src/common/kubernetes/pods.ts';
const KEEPER = 'src/leadership/label-keeper.ts';
const ROUTING = 'src/leadership/routing.ts';
const HANDOVER = 'src/leadership/route-handover.ts';

const keeper = unit('leadership/label-keeper');
const routing = unit('leadership/routing');
const simulated = { tests: ['test/simulation/routes.test.ts'] };

const random = (schedule: string) => ({ schedule, seeds: 12 });

const UNLABEL = 'if (unlabelsLeader) {';
const UNLABEL_BY_UID = `if (unlabelsLeader && pod.isTerminating)
  return { contentType: 'application/merge-patch+json', body: { metadata: { uid: pod.uid, labels: { [ROLE_LABEL]: role } } } };`;

const FAULTS: Faults = {
  'label: a terminating pod is unlabelled in any epoch': [
    PODS,
    UNLABEL,
    `${UNLABEL_BY_UID} ${UNLABEL}`,
    random('randomLatePatches'),
  ],
  "label: the kubelet's update keeps a stopping leader in the Service": [
    PODS,
    UNLABEL,
    'if (false) {',
    random('randomPlannedTransfers'),
  ],
  'label: two former leaders yield to each other': [
    'src/leadership/labels.ts',
    'epoch > own.epoch',
    'epoch !== own.epoch',
    unit('leadership/labels'),
  ],
  'route: a slow probe moves the leadership': [HANDOVER, 'unready: 30_000', 'unready: 0', 'slowProbe'],
  'route: a leader that the Service has dropped waits': [
    HANDOVER,
    'mayBeDropped || ',
    '',
    'cutFromApiServer',
  ],
  'route: a replaced leader lowers the epoch of a pod': [KEEPER, '() => false,', '() => true,', keeper],
  'route: a slow patch is abandoned each time': [KEEPER, 'isUnanswered(error)', 'false', keeper],
  'route: a starting leader hands over': [ROUTING, ' && !isStarting', '', routing],
  'route: refused members pass the leadership around': [HANDOVER, '!wasRefused(member)', 'true', routing],
  'route: a leader leaves although all kubelets hang': [ROUTING, '!this.isKubeletSilent', 'true', simulated],
  'route: a fault that follows the leader moves it at full speed': [HANDOVER, '< tenureMs', '< 0', simulated],
  'route: a transfer ignores the Service': [
    'src/consensus/replica/transfer.ts',
    'to, preferred)',
    'to, [])',
    simulated,
  ],
};

export const ROUTE_MUTANTS = mutantsOf(FAULTS);
