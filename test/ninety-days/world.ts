// Carries out a day of the story, in the installation and in the model.
import assert from 'node:assert/strict';
import { podOf } from '../support/collected-lines.ts';
import { collectedRequest } from '../support/ingest.ts';
import type { Random } from '../support/random.ts';
import { type Clock, DAY_MS, MINUTE_MS } from './clock.ts';
import type { Call, Installation } from './installation.ts';
import type { Line, Model } from './model.ts';
import { type Day, type Output, PRODUCTION } from './story.ts';

/** Passes after the namespaces have changed. It also makes each day so long that a line must either stay or be gone. */
const MORNING_MS = 30 * MINUTE_MS;
const LINES_PER_REQUEST = 40;

export interface World {
  readonly clock: Clock;
  readonly model: Model;
  readonly installation: Installation;
  /** For choices that are not part of the story, such as the logger that gets a request. */
  readonly random: Random;
}

/** Compares one of the product's views with the model. A check keeps its own state from day to day. */
export type Check = (day: Day) => Promise<void>;

export async function live(world: World, day: Day, daysPassed: number): Promise<void> {
  const { clock, model, installation } = world;
  await clock.whilePaused(installation.loggers, () => {
    clock.advance(daysPassed * DAY_MS);
    for (const name of day.deleted) model.deleteNamespace(name);
    for (const name of day.created) model.createNamespace(name, day.number);
    if (day.auditor !== null) model.auditors.push(day.auditor);
    clock.advance(MORNING_MS);
  });
  await installation.settle();
  if (day.upgrades) await installation.upgrade();
  for (const { name, partitions, settings } of day.newTopics) {
    await installation.succeed(`/api/v1/topics/${name}`, { method: 'PUT', body: { partitions, settings } });
    model.userTopics.set(name, { name, partitions, settings });
  }
  await deleteAmidRefusals(world, day);
  for (const topic of day.appended) await append(world, day, topic);
  await collectThroughSignal(world, day);
  model.applyBudget(null);
  if (day.flood !== null) {
    await collect(world, day, [day.flood]);
    model.applyBudget(`pods.${day.flood.namespace}`);
  }
  await installation.settle();
}

async function deleteAmidRefusals({ clock, model, installation }: World, day: Day): Promise<void> {
  const path = `/api/v1/topics/${day.scratchTopic}`;
  for (const method of ['PUT', 'DELETE']) await installation.succeed(path, { method });
  model.deletionsMs.set(day.scratchTopic, clock.now());
  for (const token of ['', model.namespaces.get(PRODUCTION).team])
    for (let count = 0; count < day.refusals; count += 1) {
      const { status } = await installation.call(path, { method: 'DELETE', token });
      assert.equal(status, token === '' ? 401 : 403);
    }
}

async function collectThroughSignal(world: World, day: Day): Promise<void> {
  const { installation } = world;
  if (day.signal === null) return await collect(world, day, day.output);
  await installation.settle();
  const { leader, followers } = installation;
  let ended: Promise<unknown> | undefined;
  const onSent = (): void => {
    ended ??= leader.kill(day.signal);
  };
  await collect(world, day, day.output, { at: followers[0], onSent });
  await ended;
  installation.start(leader);
}

/** Sends the namespaces' output as the chart's collector does, with lines of several namespaces and pods in a request. */
export async function collect(
  world: World,
  day: Day,
  output: readonly Output[],
  call: Call = {},
): Promise<void> {
  const { clock, model, installation, random } = world;
  const planned = output.flatMap((one) => Array.from({ length: one.lines }, () => one));
  for (let from = 0; from < planned.length; from += LINES_PER_REQUEST) {
    const lines = planned.slice(from, from + LINES_PER_REQUEST).map(({ namespace, lineBytes }) => {
      const app = random.chance(0.8) ? 'web' : 'worker';
      const source = { namespace: model.namespaces.get(namespace), pod: `${app}-${day.number}`, app };
      return addLine(world, day, `pods.${namespace}`, source, lineBytes);
    });
    const body = collectedRequest(
      lines.map(({ text, source }) => ({
        resource: { ...podOf(source.namespace.name, source.pod), 'k8s.pod.label.app': source.app },
        nanos: BigInt(clock.now()) * 1_000_000n,
        line: text,
      })),
    );
    const headers = { 'content-type': 'application/json', 'dlog-topic': installation.collectorTopic };
    const answer = await store(world, lines, '/v1/logs', {
      at: random.pick(installation.loggers),
      body,
      headers,
      ...call,
    });
    assert.doesNotMatch(answer, /rejected/);
  }
}

async function append(world: World, day: Day, topic: string): Promise<void> {
  const lines = [1, 2, 3].map(() => addLine(world, day, topic, null, 20));
  const path = `/api/v1/topics/${topic}/lines?partition=${world.model.userTopics.get(topic).partitions - 1}`;
  await store(world, lines, path, { body: lines.map(({ text }) => text).join('\n') });
}

function addLine(
  { clock, model, random }: World,
  day: Day,
  topic: string,
  source: Line['source'],
  bytes: number,
): Line {
  const id = `line${model.lines.size}`;
  // Random text has a known size on disk.
  const text = `${id} day${day.number} ${random.bytes(0.75 * bytes).toString('base64url')}`;
  const line = {
    text,
    topic,
    source,
    sentMs: clock.now(),
    acknowledgedMs: Number.POSITIVE_INFINITY,
    attempts: 0,
  };
  model.lines.set(id, line);
  return line;
}

async function store(
  { clock, installation }: World,
  lines: readonly Line[],
  path: string,
  call: Call,
): Promise<string> {
  const onSent = (): void => {
    for (const line of lines) line.attempts += 1;
    call.onSent?.();
  };
  const answer = await installation.succeed(path, { ...call, method: 'POST', onSent });
  for (const line of lines) line.acknowledgedMs = clock.now();
  return answer;
}
