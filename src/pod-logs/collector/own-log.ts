// A collector that cannot read its own log cannot read that of any other pod, although nothing fails.
import { closeSync, lstatSync, openSync, readdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../common/errors.ts';
import type { Policy } from './source.ts';

/** Null if the log can be opened, and otherwise the reason, with the path and the value to check. */
export function problemOfOwnLog({ settings, podName }: Pick<Policy, 'settings' | 'podName'>): string | null {
  const { logsDirectory, namespace } = settings;
  const start = `${namespace}_${podName}_`;
  let problem = `${join(logsDirectory, start)}*/collector has no log file; set collector.podLogsDir to the kubelet's podLogsDir`;
  try {
    for (const pod of readdirSync(logsDirectory).filter((name) => name.startsWith(start))) {
      const directory = join(logsDirectory, pod, 'collector');
      for (const name of readdirSync(directory).filter((one) => /^\d+\.log$/.test(one))) {
        const ofFile = problemOfFile(join(directory, name));
        if (ofFile === null) return null;
        problem = ofFile;
      }
    }
    return problem;
  } catch (error) {
    return `${messageOf(error)}; check collector.podLogsDir and collector.podSecurityContext`;
  }
}

function problemOfFile(path: string): string | null {
  try {
    closeSync(openSync(path, 'r'));
    return null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || !lstatSync(path).isSymbolicLink()) throw error;
    return `${path} is a link to ${readlinkSync(path)}, which is not mounted; set collector.dockerPath to the directory of Docker's containers`;
  }
}
