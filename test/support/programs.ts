import { fileURLToPath } from 'node:url';

/** The main file of a program: its source, or its bundle if PROGRAMS names a build, as `npm test` does. */
export function programFile(name: 'logger' | 'producer' | 'cli'): string {
  const { PROGRAMS } = process.env;
  return PROGRAMS
    ? `${PROGRAMS}/${name}/main.js`
    : fileURLToPath(new URL(`../../src/${name}/main.ts`, import.meta.url));
}
