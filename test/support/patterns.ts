// A single logger with declared topics, whose clock the test moves.
import { realClock } from '../../src/common/lib/clock.ts';
import { FORMAT } from '../../src/storage/log/index.ts';
import { keepTopics, parseDeclaredTopics } from '../../src/storage/operations/index.ts';
import { serviceOn } from './service.ts';
import { TestLogger } from './test-logger.ts';

/** Applies `declarations` once. Only `emptyMax` empty topics are kept, none by default. */
export async function patternLogger(declarations: readonly unknown[], { emptyMax = 0, parts = {} } = {}) {
  let nowMs = 0;
  let declared = [];
  const warnings: string[] = [];
  const logger = await TestLogger.open();
  const { log, replicated } = logger;
  const clock = { ...realClock, now: () => nowMs };
  const service = serviceOn({ log, replicated, clock, warn: (_, text) => warnings.push(text), ...parts });
  const { topics } = service;
  /** Resolves with the obstacles. */
  const keep = (afterMs = 0) => {
    nowMs += afterMs;
    return keepTopics(
      async () => declared,
      service,
      () => {},
      emptyMax,
    );
  };
  const declare = (next: readonly unknown[]) => {
    declared = parseDeclaredTopics(JSON.stringify(next));
    return keep();
  };
  await declare(declarations);
  return {
    logger,
    service,
    topics,
    warnings,
    keep,
    declare,
    names: () => topics.all.slice(1).map(({ name }) => name),
    given: (name: string) => topics.named(name).settings.given,
    route: (key: string) => topics.route(topics.named('pods'), key),
    /** With the command of 0.5.0, which records no owner. */
    createAsBefore(name: string, settings: Record<string, string>, partitions = 1) {
      const create = {
        name,
        id: name,
        numbers: log.tables.freeNumbers(partitions),
        settings: Object.entries(settings),
      };
      return logger.command({ format: FORMAT.pods }, { create });
    },
  };
}
