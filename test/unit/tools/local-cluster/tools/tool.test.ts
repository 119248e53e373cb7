import assert from 'node:assert/strict';
import { chmod, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, it } from 'node:test';
import { goModule } from '../../../../../scripts/tools/go.ts';
import {
  cached,
  findTool,
  type Source,
  type Tool,
  ToolMissing,
} from '../../../../../src/tools/local-cluster/tools/tool.ts';
import { isolatedTools, program } from './isolated.ts';

const directory = isolatedTools(['TOOL_BIN', 'GO_BIN']);
const cache = () => join(directory(), 'cache/distributed-logger/tools');

describe('cached', () => {
  const fill = (target: string): Promise<void> => writeFile(join(target, 'tool'), 'x');

  it('fills a directory once', async () => {
    let fills = 0;
    const counted = async (target: string): Promise<void> => {
      fills += 1;
      await fill(target);
    };
    const first = await cached('tool-1', counted);
    assert.equal(await cached('tool-1', counted), first);
    assert.equal(fills, 1);
    assert.equal(await readFile(join(first, 'tool'), 'utf8'), 'x');
    assert.deepEqual(await readdir(cache()), ['tool-1']);
  });

  it('keeps one complete copy if several processes download at once', async () => {
    const copies = await Promise.all(Array.from({ length: 8 }, () => cached('tool-1', fill)));
    assert.equal(new Set(copies).size, 1);
    assert.deepEqual(await readdir(copies[0] ?? ''), ['tool']);
    assert.deepEqual(await readdir(cache()), ['tool-1']);
  });

  it('keeps nothing of a failed download', async () => {
    const failing = async (target: string): Promise<void> => {
      await fill(target);
      throw new Error('connection reset');
    };
    await assert.rejects(cached('tool-1', failing), /connection reset/);
    assert.deepEqual(await readdir(cache()), []);
  });
});

describe('findTool', () => {
  const source = (name: string, fetch: Source['fetch']): Source => ({ name, directory: name, fetch });
  const unreachable = (name: string) =>
    source(name, async () => {
      throw new Error(`${name} is unreachable`);
    });
  const working = (name: string) => source(name, (target) => program(join(target, 'tool'), 'exit 0'));
  const tool = (...sources: Source[]): Tool => ({
    command: 'tool',
    variable: 'TOOL_BIN',
    install: 'Tool (https://tool.example)',
    sources,
  });
  let installed: string;
  beforeEach(async () => {
    installed = join(directory(), 'bin', 'tool');
    await mkdir(join(directory(), 'bin'));
    await program(installed, 'exit 0');
  });

  it('prefers the variable to PATH, and PATH to the cache', async () => {
    const downloaded = await findTool(tool(working('a')));
    assert.equal(downloaded, join(cache(), 'a', 'tool'));
    assert.equal(await findTool(tool(unreachable('a'))), downloaded);
    process.env.PATH = join(directory(), 'bin');
    assert.equal(await findTool(tool(working('a'))), installed);
    process.env.TOOL_BIN = process.execPath;
    assert.equal(await findTool(tool(working('a'))), process.execPath);
  });

  it('rejects a variable whose program does not work, without looking further', async () => {
    process.env.PATH = join(directory(), 'bin');
    process.env.TOOL_BIN = join(directory(), 'absent');
    await assert.rejects(findTool(tool(working('a'))), (error: Error) => {
      assert.ok(error instanceof ToolMissing);
      assert.match(error.message, /^TOOL_BIN is .*absent, which does not work: ENOENT/);
      return true;
    });
  });

  it('ignores files that are not executable', async () => {
    process.env.PATH = join(directory(), 'bin');
    await chmod(installed, 0o644);
    assert.equal(await findTool(tool(working('a'))), join(cache(), 'a', 'tool'));
  });

  it('prefers any copy in the cache to a download', async () => {
    const second = await findTool(tool(working('second')));
    assert.equal(await findTool(tool(working('first'), working('second'))), second);
  });

  it('tries the sources in order and reports every failure', async () => {
    const notes: string[] = [];
    const sources = [unreachable('first'), working('second')];
    await findTool(tool(...sources), (line) => notes.push(line));
    assert.deepEqual(notes, [
      'downloading tool: first',
      'download failed: first: first is unreachable',
      'downloading tool: second',
    ]);
    await assert.rejects(findTool(tool(unreachable('first'), unreachable('third'))), (error: Error) => {
      assert.ok(error instanceof ToolMissing);
      assert.equal(
        error.message,
        'tool was not found. Install Tool (https://tool.example) so that `tool` is on PATH, or set TOOL_BIN to its path.\n' +
          'Downloading it failed:\n  first: first is unreachable\n  third: third is unreachable',
      );
      return true;
    });
  });

  it('does not cache a download whose program does not work', async () => {
    const check = async (path: string): Promise<void> => {
      if ((await readFile(path, 'utf8')) !== 'good') throw new Error(`${path} is broken`);
    };
    const bad = source('a', (target) => writeFile(join(target, 'tool'), 'bad'));
    await assert.rejects(findTool({ ...tool(bad), check }), /a: .*tool is broken/);
    assert.deepEqual(await readdir(cache()), []);
  });

  it('says how to install Go if a module needs it', async () => {
    await assert.rejects(goModule({ path: 'example.com/m', version: 'v1.0.0', sum: '' }), (error: Error) => {
      assert.ok(error instanceof ToolMissing);
      assert.match(
        error.message,
        /^go was not found\. Install Go 1\.27 or later .* or set GO_BIN to its path\.$/,
      );
      return true;
    });
  });
});
