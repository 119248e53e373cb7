// Plays changes of pods, owners and Events through the watcher's state machines, with one round a second.
import { Problems } from '../../../../../src/pod-logs/watcher/workloads/problems.ts';

export const msAt = (second: number): number => Date.UTC(2027, 0, 5) + 1000 * second;
const timeAt = (second: number): string => new Date(msAt(second)).toISOString();
const OWNER_NAMES = { ReplicaSet: 'web-5d7f5dd879' };

function containerOf(
  state: string,
  since: number,
  { restarts = 0, code = 1, reason = 'Error', message = undefined, ranFor = 1 },
) {
  const terminated = {
    exitCode: code,
    reason,
    message,
    startedAt: timeAt(since - ranFor),
    finishedAt: timeAt(since),
  };
  const states = { crashed: { terminated }, noImage: { waiting: { reason: 'ImagePullBackOff' } } };
  const isReady = state === 'ready' || state === 'lost';
  return { name: 'app', ready: isReady, restartCount: restarts, state: states[state] ?? { running: {} } };
}

/** A pod that has been in this state since the second `since`. `marked` is when it was marked for deletion. */
export function pod(name: string, state: string, since: number, options = {}) {
  const { kind = 'ReplicaSet', owner = OWNER_NAMES[kind] ?? 'web', marked, grace = 30, metadata } = options;
  const isPending = state === 'pending' || state === 'gated';
  const ready = {
    type: 'Ready',
    status: state === 'ready' ? 'True' : 'False',
    lastTransitionTime: timeAt(since),
  };
  const phases = {
    done: 'Succeeded',
    evicted: 'Failed',
    noImage: 'Pending',
    ...(kind === 'Job' && { crashed: 'Failed' }),
  };
  return {
    metadata: {
      namespace: 'shop',
      name,
      uid: name,
      creationTimestamp: timeAt(isPending ? since : -9000),
      ownerReferences: kind ? [{ controller: true, kind, name: owner }] : [],
      ...(marked !== undefined && {
        deletionTimestamp: timeAt(marked + grace),
        deletionGracePeriodSeconds: grace,
      }),
      ...metadata,
    },
    spec: {
      restartPolicy: kind === 'Job' ? 'Never' : 'Always',
      ...(!isPending && { nodeName: 'a' }),
      ...(state === 'gated' && { schedulingGates: [{ name: 'queue' }] }),
    },
    status: isPending
      ? { phase: 'Pending' }
      : {
          phase: phases[state] ?? 'Running',
          ...(state === 'evicted' && { reason: 'Evicted', message: 'The node was low on memory' }),
          conditions: [ready],
          startTime: timeAt(options.started ?? since),
          containerStatuses: [containerOf(state, since, options)],
        },
  };
}

export const has =
  (...given) =>
  (all) =>
    all.notePod({ type: 'MODIFIED', object: pod(...given) });
export const loses =
  (name: string, options = {}) =>
  (all) =>
    all.notePod({ type: 'DELETED', object: pod(name, 'ready', 0, options) });
export const listed =
  (...objects) =>
  (all, nowMs) => {
    for (const object of objects) all.notePod({ type: 'OLD', object }, nowMs);
    all.endList('Pod', nowMs);
  };

export const owner =
  (kind: string, { name = 'web', type = 'MODIFIED', ...parts } = {}) =>
  (all) =>
    all.noteOwner(kind, {
      type,
      object: { metadata: { namespace: 'shop', name }, spec: {}, status: {}, ...parts },
    });
export const wants = (replicas: number, kind = 'Deployment') => owner(kind, { spec: { replicas } });
export const conditions = (type: string, second = 0) => ({
  conditions: [
    { type, status: 'True', reason: 'Why', message: 'because', lastTransitionTime: timeAt(second) },
  ],
});

/** An Event about the pod `a`, unless `about` names another object. */
export const told =
  (reason: string, { about = {}, first = undefined, ...more } = {}) =>
  (all, nowMs) =>
    all.noteEvent(
      {
        metadata: { namespace: 'shop' },
        involvedObject: { kind: 'Pod', namespace: 'shop', name: 'a', uid: 'a', ...about },
        type: 'Warning',
        reason,
        message: 'it went wrong',
        firstTimestamp: first === undefined ? undefined : timeAt(first),
        lastTimestamp: new Date(nowMs).toISOString(),
        ...more,
      },
      nowMs,
    );

/** Steps at these seconds. */
export const at = (seconds: number[], stepOf) =>
  seconds.map((second, index) => [second, stepOf(second, index)]);

/** Takes pairs of a second and its steps. */
export function reportsOf(story, seconds = 1500) {
  const all = new Problems();
  const steps = Map.groupBy(story, ([second]) => second);
  const reports = [];
  for (let second = 0; second < seconds; second += 1) {
    for (const step of (steps.get(second) ?? []).flatMap(([, ...own]) => own.flat())) step(all, msAt(second));
    reports.push(...all.takeDue(msAt(second)).map((report) => ({ second, ...report })));
  }
  return reports;
}

/** Each change of the verdict, such as `301 down critical` or `400 over`. */
export function verdictsOf(story, seconds?: number): string[] {
  const verdicts = reportsOf(story, seconds)
    .filter(({ state }) => state !== 'down' && state !== 'up')
    .map(({ second, state, problem }) => [
      second,
      state === 'over' ? state : `${problem.rule} ${problem.urgency}`,
    ]);
  return verdicts.filter(([, text], index) => text !== verdicts[index - 1]?.[1]).map((one) => one.join(' '));
}
