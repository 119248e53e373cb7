// Users of the service layer. Each asks random questions, mostly of a logger that believes it leads, and often several at once, so that
// one request meets what another has appended but not committed.
import { LoggerError } from '../../../src/common/errors.ts';
import { Violation } from '../checker.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { DEFAULT, endIn } from '../model.ts';
import { append } from './appends.ts';
import { commitOffset, deleteOffset, joinGroup, listGroups, readOffset, renewGroup } from './groups.ts';
import { earliest, endOfEpoch, latest, listByTime, newest, offsetAt } from './offsets.ts';
import { fetch, read, readFrom, waitForCommit } from './reads.ts';
import { changeTopic, createTopic, deleteTopic, describeTopic, TOPICS } from './topics.ts';
import { isRetriable, type Question, Visit } from './visit.ts';

/** Any logger answers the questions of readers. */
const QUESTIONS: readonly (readonly [weight: number, { question: Question; anywhere?: true }])[] = [
  [30, { question: append }],
  [8, { question: read, anywhere: true }],
  [10, { question: fetch, anywhere: true }],
  [3, { question: waitForCommit, anywhere: true }],
  [4, { question: offsetAt, anywhere: true }],
  [1, { question: earliest }],
  [3, { question: latest }],
  [2, { question: newest }],
  [3, { question: listByTime }],
  [3, { question: endOfEpoch }],
  [3, { question: createTopic }],
  [1, { question: deleteTopic }],
  [1, { question: changeTopic }],
  [2, { question: describeTopic, anywhere: true }],
  [7, { question: commitOffset }],
  [4, { question: readOffset }],
  [1, { question: listGroups }],
  [1, { question: renewGroup }],
  [0.7, { question: deleteOffset }],
  [0.3, { question: joinGroup }],
];

const IN_ANY_PARTITION = new Set([
  append,
  read,
  fetch,
  waitForCommit,
  offsetAt,
  earliest,
  latest,
  newest,
  listByTime,
  endOfEpoch,
]);

const NAMES = [DEFAULT.name, ...TOPICS];
const PATIENCE_MS = 500;
/** Enough to read a whole topic from a slow disk. */
const EXAM_PATIENCE_MS = 15_000;
const PACE_MS = 100;
const AGAIN_MS = 50;

/** Resolves with true if the logger answered, and the answer was right. A wrong one ends the run. */
export function ask(
  cluster: Cluster,
  machine: Machine,
  question: Question,
  topic = DEFAULT.name,
  patienceMs = PATIENCE_MS,
): Promise<boolean> {
  const { world, checker } = cluster;
  const { process, front } = machine;
  if (!front) return Promise.resolve(false);
  // Not a draw of its own, which would change every run.
  const index = Math.floor(world.now);
  const judge = async (): Promise<boolean> => {
    const visit = new Visit(front, checker, world.random, topic, IN_ANY_PARTITION.has(question) ? index : 0);
    try {
      await question(visit);
      return true;
    } catch (error) {
      const code = error instanceof LoggerError ? error.code : null;
      const isExcused = cluster.excused.has(machine) && !(error instanceof Violation);
      if (isRetriable(error) || isExcused || (code === 'unknown-topic' && visit.isGone())) return false;
      throw error instanceof Violation
        ? error
        : new Violation(`${machine.id} threw ${(error as Error).stack}`);
    }
  };
  return new Promise((resolve) => {
    world.after(patienceMs, null, () => resolve(false));
    world.after(world.random.next(), process, () =>
      judge().then(resolve, (error: Error) => process?.alive && cluster.violated(error)),
    );
  });
}

/** Sends about this many questions at once. Half of them are about one topic. */
export function flurry(cluster: Cluster, leader: Machine, count: number): Promise<unknown> {
  const { random } = cluster.world;
  const topic = random.pick(NAMES);
  const asked = Array.from({ length: count }, () => {
    const { question, anywhere } = random.weighted(QUESTIONS);
    const machine = random.chance(anywhere ? 0.5 : 0.03) ? random.pick(cluster.machines) : leader;
    return ask(cluster, machine, question, random.chance(0.5) ? topic : random.pick(NAMES));
  });
  return Promise.all(asked);
}

/** Asks a new leader, which may not know yet how far its predecessor has committed. */
export function greet(cluster: Cluster, leader: Machine): void {
  const { random } = cluster.world;
  for (const topic of NAMES)
    for (const question of [
      latest,
      random.pick([newest, offsetAt, listByTime, read, commitOffset, readOffset]),
    ])
      void ask(cluster, leader, question, topic);
  void flurry(cluster, leader, 4);
}

/** Some logs have only the default topic for their first segments, and are read in another way there. */
export async function use(cluster: Cluster, plainRecords: number, ended: () => boolean): Promise<void> {
  const { world, machines, checker } = cluster;
  const { random } = world;
  while (!ended()) {
    await world.sleep(random.skewed(2, PACE_MS), null);
    const leaders = machines.filter(({ isLeader }) => isLeader);
    const machine = random.pick(leaders.length > 0 ? leaders : machines);
    if (checker.end >= plainRecords) await flurry(cluster, machine, Math.floor(random.skewed(1, 10)));
    else await Promise.all([append, append, read, fetch].map((one) => ask(cluster, machine, one)));
  }
}

export const readAll: Question = async (visit) => {
  const { before, topic } = visit;
  for (let offset = endIn(before.first, topic.id); offset < endIn(before.commit, topic.id);) {
    const next = await readFrom(visit, offset);
    // Retention may overtake the scan, which would then ask for a deleted offset for ever.
    offset = Math.max(next, endIn(visit.front.view().first, topic.id));
  }
};

/**
 * Once all faults have healed, a refusal is no longer an answer. The leader answers each question, and every logger serves all that it
 * keeps of each topic.
 */
export async function examine(cluster: Cluster): Promise<void> {
  const { world, machines } = cluster;
  const insist = async (question: Question, topic: string, machine?: Machine): Promise<void> => {
    const target = (): Machine => machine ?? machines.find(({ isLeader }) => isLeader) ?? machines[0]!;
    while (!(await ask(cluster, target(), question, topic, EXAM_PATIENCE_MS)))
      await world.sleep(AGAIN_MS, null);
  };
  for (const [, { question }] of QUESTIONS) await insist(question, world.random.pick(NAMES));
  const whole = machines.filter(({ uid }) => !cluster.checker.lost.has(uid));
  await Promise.all(whole.flatMap((machine) => NAMES.map((topic) => insist(readAll, topic, machine))));
}
