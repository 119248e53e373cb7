// Preloaded into a logger of the last release (`--import`), which then calls itself 0.10.0. That release differs in nothing that its peers see.
import { registerHooks } from 'node:module';

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    if (!url.includes('/dist/') || !loaded.source) return loaded;
    return { ...loaded, source: String(loaded.source).replaceAll('"0.11.0"', '"0.10.0"') };
  },
});
