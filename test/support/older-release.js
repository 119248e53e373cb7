// Preloaded into a logger of the last release (`--import`), which then calls itself 0.11.0 and leaves its log at format level 8.
import { registerHooks } from 'node:module';

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    if (!url.includes('/dist/') || !loaded.source) return loaded;
    const source = String(loaded.source)
      .replace('version:"0.12.0"', 'version:"0.11.0"')
      .replace('FORMAT_MIN=FORMAT.namespaces', 'FORMAT_MIN=FORMAT.pods');
    return { ...loaded, source };
  },
});
