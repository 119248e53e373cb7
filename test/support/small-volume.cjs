// Preloaded into a logger, it makes the data directory look like a volume of VOLUME_BYTES. A real one would need root. Writes beyond
// that size do not fail, so a test must check the size itself.
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');

const directory = process.env.DLOG_DATA_DIR;
const volumeBytes = Number(process.env.VOLUME_BYTES);
/** The log's reserve does not shrink with the volume, and would be a large share of a small one. */
const RESERVE_BYTES = 16 * 1024 * 1024;
/** Longer than the steps of a file system's clock, and than it takes to write a block. */
const SETTLED_MS = 2000;

/** By folder, the sizes of its blocks. A full volume has thousands, and each is written once. */
const blockSizes = new Map();
/** By path, the folders that hold only blocks. The folder's time shows any change. */
const settled = new Map();

const isSettled = (stats) => stats.mtimeMs < Date.now() - SETTLED_MS;

function usedBytes(path, stats = fs.statSync(path, { throwIfNoEntry: false })) {
  if (!stats?.isDirectory()) return 512 * (stats?.blocks ?? 0);
  if (settled.get(path)?.mtimeMs === stats.mtimeMs) return settled.get(path).sizeBytes;
  const [names, known, blocks] = [namesIn(path), blockSizes.get(path), new Map()];
  let sizeBytes = 0;
  for (const name of names) {
    let bytes = known?.get(name);
    if (bytes === undefined) {
      const file = fs.statSync(`${path}/${name}`, { throwIfNoEntry: false });
      bytes = usedBytes(`${path}/${name}`, file);
      if (file && name.endsWith('.block') && isSettled(file)) blocks.set(name, bytes);
    } else blocks.set(name, bytes);
    sizeBytes += bytes;
  }
  blockSizes.set(path, blocks);
  if (isSettled(stats) && blocks.size === names.length) settled.set(path, { mtimeMs: stats.mtimeMs, sizeBytes });
  return sizeBytes;
}

function namesIn(path) {
  try {
    return fs.readdirSync(path);
  } catch {
    // The other thread has just deleted it.
    return [];
  }
}

fs.statfsSync = () => {
  const free = Math.max(0, volumeBytes + RESERVE_BYTES - usedBytes(directory));
  return { bsize: 1, blocks: volumeBytes, bfree: free, bavail: free };
};
fs.promises.statfs = async () => fs.statfsSync();
syncBuiltinESMExports();
