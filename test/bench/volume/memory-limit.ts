// Gives each logger a control group with a memory limit, as a container has. That needs root.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { sum } from '../search/work.ts';

/** The chart's limit for a logger. */
export const DEFAULT_MEMORY_BYTES = 512 * 2 ** 20;

const VERSION = existsSync('/sys/fs/cgroup/memory')
  ? { root: '/sys/fs/cgroup/memory', limit: 'memory.limit_in_bytes', events: 'memory.oom_control' }
  : { root: '/sys/fs/cgroup', limit: 'memory.max', events: 'memory.events' };

export interface MemoryLimit extends Disposable {
  /** With these, a logger enters its group before it reads its limit. */
  readonly nodeArguments: readonly string[];
  /** How many processes the kernel has ended. */
  kills(): number;
}

/** Null if this user or machine cannot have such groups. */
export function limitMemory(ids: readonly string[], limitBytes: number): MemoryLimit | null {
  const prefix = `${VERSION.root}/dlog-bench-${process.pid}-`;
  const groups = ids.map((id) => prefix + id);
  const remove = (): void => {
    for (const group of groups.filter(existsSync)) rmdirSync(group);
  };
  try {
    for (const group of groups) {
      mkdirSync(group);
      writeFileSync(`${group}/${VERSION.limit}`, String(limitBytes));
    }
  } catch {
    remove();
    return null;
  }
  const enter = `process.getBuiltinModule('fs').writeFileSync('${prefix}' + process.env.DLOG_ID + '/cgroup.procs', String(process.pid))`;
  const killsIn = (group: string): number =>
    Number(/^oom_kill (\d+)/m.exec(readFileSync(`${group}/${VERSION.events}`, 'utf8'))[1]);
  return {
    nodeArguments: ['--import', `data:text/javascript,${encodeURIComponent(enter)}`],
    kills: () => sum(groups.map(killsIn)),
    [Symbol.dispose]: remove,
  };
}
