// Builds the package when npm installs it from git. npm also runs this script in a checkout, at `npm ci` and `npx dlog`, where
// nothing needs a build.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';

const NPMS_CLONE = /[\\/]tmp[\\/]git-clone\w+$/;
/** Settings of the user's installation, which the one in the clone must not inherit. */
const OUTER_SETTINGS = /^npm_config_(global|location|prefix|include|omit|allow_scripts)$/i;

const clone = process.cwd();
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !OUTER_SETTINGS.test(name)));
/** @param {string[]} words */
const npm = (...words) => execFileSync('npm', words, { env, encoding: 'utf8' });

// npm runs this script twice.
if (NPMS_CLONE.test(clone) && !existsSync('dist')) {
  if (existsSync('node_modules/tsdown')) npm('run', 'build');
  else npm('ci', '--include=dev', '--no-audit', '--no-fund'); // which runs this script again
  undoGlobalLink();
}

/**
 * With --global, npm 11.19 prepares a clone by installing it globally: #prepareDir in pacote's lib/git.js inherits the flag. So
 * the clone gets no dependencies, and the directory that npm has made for the package is replaced by a link to the clone, which
 * npm then deletes. Dependencies that npm unpacked meanwhile would be lost, or land in the clone. Hence `bundleDependencies` in
 * package.json: npm finishes a package that bundles anything before it unpacks the others (arborist's reify.js).
 */
function undoGlobalLink() {
  const place = join(process.env.npm_config_prefix ?? '', 'lib/node_modules/distributed-logger');
  if (!existsSync(place) || realpathSync(place) !== clone) return;
  unlinkSync(place);
  mkdirSync(place);
}
