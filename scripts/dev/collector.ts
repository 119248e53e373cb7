// The image's stage `dev` runs this in place of the collector and of the watcher of Events. The chart names their command, so the image's
// entrypoint does not apply, and it has no value that adds a variable to their pods.
import { basename, dirname } from 'node:path';

const program = basename(dirname(process.argv[1] ?? ''));
process.env.DEV_SOURCES_URL ??= 'http://distributed-logger-gateway:8090';
process.argv.splice(2, 0, `src/pod-logs/${program === 'events' ? 'watcher' : program}/main.ts`);
await import('./supervisor.ts');
