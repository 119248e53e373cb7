// Finds the logs of a node's containers. A log's *key* is its path below the logs' directory.
import { type Files, KUBELET_NAME } from './files.ts';

export interface Listing {
  readonly keys: ReadonlySet<string>;
  /** False if the directory that might have the log could not be read. */
  lacks(key: string): boolean;
}

export function listLogs(files: Files, directory: string, onError: (error: unknown) => void): Listing {
  const keys = new Set<string>();
  const unlisted: string[] = [];
  const namesIn = (start: string): readonly string[] => {
    try {
      return files.list(`${directory}/${start}`.slice(0, -1));
    } catch (error) {
      onError(error);
      unlisted.push(start);
      return [];
    }
  };
  for (const pod of namesIn(''))
    for (const container of namesIn(`${pod}/`))
      for (const name of namesIn(`${pod}/${container}/`)) {
        const log = KUBELET_NAME.exec(name)?.[1];
        if (log !== undefined) keys.add(`${pod}/${container}/${log}`);
      }
  return { keys, lacks: (key) => !keys.has(key) && !unlisted.some((start) => key.startsWith(start)) };
}

export function mayExist(files: Files, path: string): boolean {
  try {
    return files.stat(path) !== null || files.rotationsOf(path).length > 0;
  } catch {
    return true;
  }
}
