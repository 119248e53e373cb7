// The script and the style sheet of the web UI. `npm run build` writes them to files. A logger that runs from the sources bundles them
// when a browser asks, and again after an edit, so a clone needs no build step.
import { hash } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { BuildOptions } from 'esbuild';

export const PAGE = join(import.meta.dirname, '../web');
const ROOT = join(PAGE, '../../..');

export const BUNDLE_TYPES = { 'bundle.js': 'application/javascript', 'bundle.css': 'text/css' } as const;
export type BundleName = keyof typeof BUNDLE_TYPES;

export const PAGE_BUILD = {
  absWorkingDir: ROOT,
  entryPoints: [
    { in: 'src/interfaces/web/main.tsx', out: 'bundle' },
    { in: 'src/interfaces/web/styles/all.css', out: 'bundle' },
  ],
  external: ['*.svg'],
  bundle: true,
  format: 'esm',
  // The development image has no tsconfig.json.
  tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
  metafile: true,
  logLevel: 'silent',
} satisfies BuildOptions;

export interface BundledFile {
  readonly text: string;
  readonly etag: string;
}

interface Bundle {
  readonly files: ReadonlyMap<string, BundledFile>;
  readonly isCurrent: () => boolean;
}

let last: Bundle | undefined;
let making: Promise<Bundle> | undefined;

const fileOf = (text: string): BundledFile => ({ text, etag: `"${hash('sha256', text, 'base64url')}"` });

/** Rejects with the errors of esbuild if the sources have a mistake. */
export async function bundled(name: BundleName): Promise<BundledFile> {
  if (!last?.isCurrent()) {
    making ??= (existsSync(join(PAGE, name)) ? read() : build()).finally(() => {
      making = undefined;
    });
    last = await making;
  }
  return last.files.get(name) as BundledFile;
}

async function read(): Promise<Bundle> {
  const files = new Map<string, BundledFile>();
  for (const name of Object.keys(BUNDLE_TYPES))
    files.set(name, fileOf(await readFile(join(PAGE, name), 'utf8')));
  return { files, isCurrent: () => true };
}

async function build(): Promise<Bundle> {
  const esbuild = await import('esbuild');
  const startMs = Date.now();
  // Without `stop`, the process of esbuild would stay as long as the logger.
  const { outputFiles, metafile } = await esbuild
    .build({ ...PAGE_BUILD, outdir: PAGE, write: false })
    .finally(esbuild.stop);
  const changedMs = (file: string): number =>
    statSync(join(ROOT, file), { throwIfNoEntry: false })?.ctimeMs ?? startMs;
  return {
    files: new Map(outputFiles.map(({ path, text }) => [basename(path), fileOf(text)])),
    isCurrent: () => Object.keys(metafile.inputs).every((file) => changedMs(file) < startMs),
  };
}
