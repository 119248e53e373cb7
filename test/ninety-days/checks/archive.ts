// The index in the bucket follows retention and deletions, and serves a logger whose volume has none.
import { rm } from 'node:fs/promises';
import { eventually } from '../../support/eventually.ts';
import { OPERATOR } from '../model.ts';
import { compareRows, search } from '../search.ts';
import { PRODUCTION } from '../story.ts';
import type { Check, World } from '../world.ts';

const WIPE_DAYS = 24;

export function archiveCheck(world: World): Check {
  const { model, installation } = world;
  return async (day) => {
    if (installation.bucket === null || day.number % WIPE_DAYS !== 0) return;
    const { server, log } = installation.bucket;
    await eventually(
      'the archive has blocks of the largest namespace, and none without a record',
      async () => {
        const { topics } = JSON.parse(await installation.succeed('/api/v1/topics'));
        const objects = (await server.keys(log)).flatMap((key) => {
          const [, id, partition, to] = /\/index\/[^/]+\/([^/.]+)\.(\d+)[^/]*\/\d+_(\d+)_/.exec(key) ?? [];
          const topic = topics.find((one) => one.id === id);
          return id === undefined
            ? []
            : { name: topic?.name, isKept: Number(to) > topic?.partitions[partition].first };
        });
        return (
          objects.some(({ name }) => name === `pods.${PRODUCTION}`) && objects.every(({ isKept }) => isKept)
        );
      },
    );
    const [follower] = installation.followers;
    await follower.stop();
    await rm(`${follower.dataDir}/search`, { recursive: true });
    installation.start(follower);
    await installation.settle();
    const { rows } = await search(world, { sort: 'time' }, () => ({ at: follower }));
    compareRows(world, 'a logger without an index', rows, model.linesFor(OPERATOR));
  };
}
