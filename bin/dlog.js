#!/usr/bin/env node
// Starts dlog. It runs the sources in the repository, so that a stale build is never used, and dist/
// in the installed package, which has no sources.
import { existsSync } from 'node:fs';
import module from 'node:module';
import { fileURLToPath } from 'node:url';
import { endWithNpm } from './process.js';

const EXIT_CONFIG = 78;
const NODE_MIN = '26.15.1';

// npm only warns about `engines`, and an older Node.js would fail with a syntax error.
if (rankOf(process.versions.node) < rankOf(NODE_MIN))
  fail(
    `Node.js ${NODE_MIN} or later is required, but this is ${process.version}. Install it from https://nodejs.org.`,
  );
endWithNpm();
// The compile cache saves the time that Node needs to strip the types.
module.enableCompileCache();
await import(mainFile(takeProgram()).href).catch(explainMissingPackage);

/** @param {string} version */
function rankOf(version) {
  return version.split('.', 3).reduce((rank, part) => rank * 1000 + Number.parseInt(part, 10), 0);
}

/** `start` and `serve` are programs of their own, which do not load the other commands. Removes their name from the arguments. */
function takeProgram() {
  const [command, ...rest] = process.argv.slice(2);
  const program = command === 'start' ? 'stack' : command === 'serve' && rest.length === 0 ? 'logger' : 'cli';
  if (program !== 'cli') process.argv.splice(2, 1);
  return program;
}

/** @param {string} program */
function mainFile(program) {
  const folder = program === 'stack' ? 'tools/local-cluster' : program;
  const files = [`../src/${folder}/main.ts`, `../dist/${program}/main.js`];
  return (
    files.map((file) => new URL(file, import.meta.url)).find((file) => existsSync(file)) ??
    fail(
      'it was installed without being built. Let npm run its script "prepare", or install the file that `npm pack` makes.',
    )
  );
}

/** @param {NodeJS.ErrnoException} error */
function explainMissingPackage(error) {
  const name = /^Cannot find package '(.+?)'/.exec(error.message)?.[1];
  if (error.code !== 'ERR_MODULE_NOT_FOUND' || name === undefined) throw error;
  const root = fileURLToPath(new URL('..', import.meta.url));
  fail(`the package ${name} is not installed. Run \`npm ci\` in ${root} first.`);
}

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  process.stderr.write(`dlog: ${message}\n`);
  process.exit(EXIT_CONFIG);
}
