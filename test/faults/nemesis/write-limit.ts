// Limits a container's writes to a block device in the kernel, under cgroup v1 and v2.
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const ROOT = '/sys/fs/cgroup';

/** Null removes the limit. */
export type WriteLimit = (writesPerSecond: number | null) => Promise<void>;

export async function writeLimitOf(pid: number, devicePath: string): Promise<WriteLimit> {
  const { rdev } = await stat(devicePath);
  const device = `${rdev >> 8}:${rdev & 0xff}`;
  const groups = await readFile(`/proc/${pid}/cgroup`, 'utf8');
  const v1Group = /^\d+:blkio:(.*)$/m.exec(groups)?.[1];
  if (v1Group !== undefined) return v1Limit(v1Group, device);
  const v2Group = /^0::(.*)$/m.exec(groups)?.[1];
  if (v2Group !== undefined) return v2Limit(v2Group, device);
  throw new Error(`process ${pid} is in no control group of block devices`);
}

/** The root group has the kernel threads that write the file system's journal. */
function v1Limit(group: string, device: string): WriteLimit {
  return async (writesPerSecond) => {
    for (const name of ['/', group]) {
      const file = join(ROOT, 'blkio', name, 'blkio.throttle.write_iops_device');
      await writeFile(file, `${device} ${writesPerSecond ?? 0}`);
    }
  };
}

/** Under v2 the root group cannot have a limit, so only the writes of data are slow, and not those of the journal. */
function v2Limit(group: string, device: string): WriteLimit {
  return (writesPerSecond) =>
    writeFile(join(ROOT, group, 'io.max'), `${device} wiops=${writesPerSecond ?? 'max'}`);
}
