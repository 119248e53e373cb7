// `node scripts/manifest.js trim|restore`, around `npm pack`. The programs in the tarball are bundles, so its manifest names only
// what they still load: the client's libraries.
import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';

const MANIFEST = 'package.json';
const ORIGINAL = '.cache/package.original.json';

/** @param {string} file */
const read = (file) => JSON.parse(readFileSync(file, 'utf8'));

function trim() {
  const { devDependencies, devEngines, bundleDependencies, ...manifest } = read(MANIFEST);
  // A pack that was interrupted has left the trimmed manifest, and the original.
  if (devDependencies === undefined) return;
  mkdirSync('.cache', { recursive: true });
  copyFileSync(MANIFEST, ORIGINAL);
  const { dependencies } = read('packages/client/package.json');
  // npm 11 warns about a package that has this script. Only an install from git needs it.
  const { prepare, ...scripts } = manifest.scripts;
  writeFileSync(MANIFEST, `${JSON.stringify({ ...manifest, scripts, dependencies }, null, 2)}\n`);
}

const [, , step] = process.argv;
if (step === 'trim') trim();
else if (step !== 'restore') throw new Error('usage: node scripts/manifest.js trim|restore');
else if (existsSync(ORIGINAL)) renameSync(ORIGINAL, MANIFEST);
