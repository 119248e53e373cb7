// Downloads Go modules, whose content Go verifies with its checksum database. Modules that are read as data are also
// compared with a checksum written down here.
import { tmpdir } from 'node:os';
import { findTool, run, type Tool, ToolMissing } from '../../src/tools/local-cluster/tools/tool.ts';

export interface GoModule {
  readonly path: string;
  readonly version: string;
  /** As in a go.sum file. */
  readonly sum: string;
}

const go: Tool = {
  command: 'go',
  variable: 'GO_BIN',
  install: 'Go 1.27 or later (https://go.dev/dl)',
  sources: [],
};
const FETCH_TIMEOUT_MS = 600_000;

/** Runs Go independently of the caller's workspace and flags. */
export async function runGo(
  parameters: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  timeoutMs = FETCH_TIMEOUT_MS,
): Promise<string> {
  return run(await findTool(go), parameters, {
    cwd: tmpdir(),
    environment: { GOWORK: 'off', GOFLAGS: '', ...environment },
    timeoutMs,
  });
}

/** Downloads a module into Go's own cache and returns its directory. */
export async function goModule({ path, version, sum }: GoModule): Promise<string> {
  const printed = await runGo(['mod', 'download', '-json', `${path}@${version}`]);
  const got = JSON.parse(printed) as { Dir: string; Sum: string };
  if (got.Sum !== sum)
    throw new ToolMissing(`${path}@${version} has the checksum ${got.Sum}, but ${sum} was expected`);
  return got.Dir;
}
