// Builds OpenTelemetry's Collector from the module in collector/, for the tests of the switch from it and of its recipe, and for a benchmark.
// It takes minutes the first time; `node scripts/tools/collector.ts` does it ahead of the tests.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cached } from '../../src/tools/local-cluster/tools/tool.ts';
import { runGo } from './go.ts';
import { hashOf } from './kafka.ts';

const COLLECTOR_MODULE = join(import.meta.dirname, 'collector');
/** In CI, the build gets only the processor time that the tests leave. */
const BUILD_TIMEOUT_MS = 3_600_000;
const FLAGS = ['-trimpath', '-ldflags=-s -w'];

/**
 * Resolves with the path of a static program, which is alone in its directory. Only benchmarks need it optimized: compiling
 * costs far more than the other tests' use of it.
 */
export async function buildCollector({ isOptimized = false } = {}): Promise<string> {
  const name = isOptimized ? 'optimized-otelcol' : 'otelcol';
  const flags = [...FLAGS, `-gcflags=all=${isOptimized ? '' : '-N -l '}-dwarf=false`];
  const files = ['go.mod', 'go.sum', 'main.go'];
  const contents = await Promise.all(files.map((file) => readFile(join(COLLECTOR_MODULE, file), 'utf8')));
  const directory = await cached(`${name}-${hashOf(...contents)}`, async (incoming) => {
    const build = ['build', '-C', COLLECTOR_MODULE, ...flags, '-o', join(incoming, 'otelcol'), '.'];
    await runGo(build, { CGO_ENABLED: '0', GOGC: '400', GOFLAGS: '-buildvcs=false' }, BUILD_TIMEOUT_MS);
  });
  return join(directory, 'otelcol');
}

if (import.meta.main) console.log(await buildCollector());
