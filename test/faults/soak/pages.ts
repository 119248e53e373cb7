// The requests that an open page repeats, in the steady soak. Its stream is that of lines.ts.
import assert from 'node:assert/strict';
import { get, leftMs, pause, type Scene } from './scene.ts';

/** As in src/interfaces/web. */
const RENEWAL_MS = { trouble: 30_000, summaries: 5000 };
const SUMMARIES = [
  'counts?buckets=90',
  'values?field=namespace&limit=1000',
  'values?field=workload&limit=1000',
  'fields?limit=200&values=5&sample=5000',
];

export async function keepPageOpen(scene: Scene): Promise<string> {
  const ask = async (route: string) => {
    const path = `/api/v1/search/${route}&topic=pods*&since=15m`;
    const urlOf = async () => scene.random.pick(await scene.loggers()) + path;
    return JSON.parse((await get(scene, urlOf, { authorization: `Bearer ${scene.userToken}` })).text);
  };
  const repeat = async (routes: readonly string[], pauseMs: number) => {
    const answers = { all: 0, complete: 0 };
    for (; leftMs(scene) > 0; await pause(scene, pauseMs))
      for (const { complete } of await Promise.all(routes.map(ask))) {
        answers.all += 1;
        if (complete) answers.complete += 1;
      }
    // A logger that has just started, or has not reviewed a new namespace yet, says that its answer is not complete.
    assert.ok(answers.complete > answers.all / 2, `${routes}: ${JSON.stringify(answers)}`);
    return `${answers.complete} of ${answers.all}`;
  };
  const [lists, summaries] = await Promise.all([
    repeat(['trouble?timeout=8s&maxAge=29s'], RENEWAL_MS.trouble),
    repeat(SUMMARIES, RENEWAL_MS.summaries),
  ]);
  return `an open page got complete answers for ${lists} lists of trouble, and ${summaries} charts and sidebars`;
}
