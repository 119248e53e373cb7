// The topics of DLOG_TOPICS and DLOG_TOPICS_FILE. The file is read each time, because Kubernetes replaces it while the logger runs.
import { readFile, stat } from 'node:fs/promises';
import type { LoggerConfig } from '../common/config.ts';
import { messageOf } from '../common/errors.ts';
import { type DeclaredTopic, parseDeclaredTopics } from '../storage/operations/index.ts';

/** That of a ConfigMap. */
const FILE_MAX_BYTES = 1024 * 1024;

type Sources = Pick<LoggerConfig, 'topics' | 'topicsFile'>;

/** Rejects if the file cannot be used. */
export async function declaredTopics({ topics, topicsFile }: Sources): Promise<DeclaredTopic[]> {
  const named = topics.map((name) => ({ name }));
  if (topicsFile === '') return named;
  try {
    const file = await stat(topicsFile);
    if (!file.isFile() || file.size > FILE_MAX_BYTES)
      throw new Error(`expected a file of at most ${FILE_MAX_BYTES} bytes`);
    // The file comes first, so that a topic which both name is created as the file says.
    return [...parseDeclaredTopics(await readFile(topicsFile, 'utf8')), ...named];
  } catch (cause) {
    throw new Error(`DLOG_TOPICS_FILE: ${messageOf(cause)}`, { cause });
  }
}

/** While the file cannot be used, nothing is created. */
export const isDeclared = async (sources: Sources, topic: string): Promise<boolean> =>
  (await declaredTopics(sources).catch(() => [])).some(({ name }) => name === topic || name === `${topic}.*`);

/**
 * Settings can delete records, so no single logger's count: those topics wait until `declare` finds a majority with the same. Call it on
 * every logger. Rejects like `declaredTopics`.
 */
export async function agreedTopics(
  sources: Sources,
  declare: (topics: readonly DeclaredTopic[]) => boolean,
): Promise<{ readonly agreed: DeclaredTopic[]; readonly waiting: string[] }> {
  const all = await declaredTopics(sources);
  const configured = all.filter(({ settings = {} }) => Object.keys(settings).length > 0);
  const waiting = declare(configured) ? [] : configured.map(({ name }) => name);
  // A pattern generates the topics that are declared below it, so they must not be created before it applies.
  const waits = ({ name }: DeclaredTopic): boolean =>
    waiting.some((one) => one === name || (one.endsWith('*') && name.startsWith(one.slice(0, -1))));
  return { agreed: all.filter((topic) => !waits(topic)), waiting };
}
