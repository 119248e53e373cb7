// A Streams application whose group requests have hundreds of kilobytes.
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { buildJava, streamsJars } from '../../scripts/tools/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { Cluster, sourceOf, startJava, temporaryDirectory } from './programs.ts';

const consul = sharedConsul();
const PAGES = Array.from({ length: 1000 }, (_, at) => `page-${at}`);
const TIMEOUT_MS = 300_000;

test('Streams with 24 threads and 500 partitions counts exactly, through a kill of the leader', async (t) => {
  const cluster = await Cluster.start(t, consul());
  // The changelog has as many.
  await cluster.create('visits', 250);
  await cluster.create('visits-per-page', 1);
  const classPath = await buildJava(sourceOf('WideCount.java'), await streamsJars());
  await startJava(t, classPath, 'WideCount', cluster.bootstrap, await temporaryDirectory(t));
  const visit = () =>
    cluster.write(
      'visits',
      PAGES.map((key) => ({ key, value: 'visit' })),
    );
  const counted = (count: number) =>
    eventually(
      `every page has ${count} visits`,
      async () => {
        const counts = new Map((await cluster.read('visits-per-page')).map(({ key, value }) => [key, value]));
        return isDeepStrictEqual(counts, new Map(PAGES.map((page) => [page, String(count)])));
      },
      TIMEOUT_MS,
    );
  await visit();
  await counted(1);
  await Promise.all([visit(), cluster.killLeader()]);
  await visit();
  await counted(3);
});
