// Preloaded into a logger of any version (`--import`). It edits `Runner` (src/common/lib/runner.ts) as that loads, from sources or from a bundle,
// so that no background job starts. The logger then writes no command for retention, compaction, budgets or backups.
import { registerHooks } from 'node:module';

const START = /\bstart\(job\d*(?:: Job)?\)(?:: void)?\s*\{/;

function load(url, context, next) {
  const loaded = next(url, context);
  // The suites build today's bundles into node_modules/.cache.
  const isOurs = url.startsWith('file:') && !/\/node_modules\/(?!\.cache\/)/.test(url);
  if (!isOurs) return loaded;
  return { ...loaded, source: Buffer.from(loaded.source).toString().replace(START, '$& return;') };
}

registerHooks({ load });
