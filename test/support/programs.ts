import { fileURLToPath } from 'node:url';

const FOLDERS = {
  logger: 'logger',
  producer: 'producer',
  cli: 'cli',
  stack: 'tools/local-cluster',
  collector: 'pod-logs/collector',
  events: 'pod-logs/watcher',
};

/** The main file of a program: its source, or its bundle if PROGRAMS names a build, as `npm test` does. */
export function programFile(name: keyof typeof FOLDERS): string {
  const { PROGRAMS } = process.env;
  return PROGRAMS
    ? `${PROGRAMS}/${name}/main.js`
    : fileURLToPath(new URL(`../../src/${FOLDERS[name]}/main.ts`, import.meta.url));
}

const { NODE_COMPILE_CACHE } = process.env;

/** Loggers change V8's options, so they would reject and overwrite the cached code of modules that dlog loads too. */
export const LOGGER_CACHE = NODE_COMPILE_CACHE ? { NODE_COMPILE_CACHE: `${NODE_COMPILE_CACHE}-logger` } : {};
