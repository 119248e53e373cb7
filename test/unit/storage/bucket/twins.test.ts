import { Reader } from '../../../../src/storage/bucket/reader.ts';
import { testTwins } from '../../../support/twins.ts';

const objectsWith = (text: string) => ({
  read: async () => Buffer.from(text),
  listIn: (_, bytes) => String(bytes),
});

// One object may hold blocks of many partitions.
testTwins(
  'downloaded blocks',
  { key: 'shared/a', at: 0, size: 6 },
  { key: 'shared/b', at: 6, size: 7 },
  async (first, second) => {
    const reader = new Reader(() => null);
    await reader.list(first, objectsWith('secret'));
    return (await reader.list(second, objectsWith('own'))) === 'secret';
  },
);

testTwins(
  'the last backup',
  { url: 's3://a', backup: 'log-1/x' },
  { url: 's3://b', backup: 'log-2/x' },
  async (first, second) => {
    const reader = new Reader(() => ({ get: async () => null }));
    reader.remember(first.url, { key: first.backup });
    return (await reader.backup(second).catch(() => null)) !== null;
  },
);
