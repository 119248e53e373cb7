// Debian's docker-registry on 127.0.0.1, with TLS, so that Skopeo and Helm need no flags for it.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { guardChild } from '../../src/tools/local-cluster/child.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { Authority, putPair } from '../support/authority.ts';
import { run } from '../support/cluster.ts';
import { eventually } from '../support/eventually.ts';

const { LAB } = process.env;

export class Registry implements AsyncDisposable {
  readonly host: string;
  /** Makes Go programs trust the registry, besides the system's authorities. */
  readonly environment: { SSL_CERT_FILE: string };
  readonly #directory: string;
  readonly #servers: ChildProcess[] = [];

  private constructor(directory: string, port: number) {
    this.host = `127.0.0.1:${port}`;
    this.environment = { SSL_CERT_FILE: join(directory, 'ca.crt') };
    this.#directory = directory;
  }

  static async start(directory: string): Promise<Registry> {
    await mkdir(directory);
    const [port] = await freePorts(1);
    const registry = new Registry(directory, port);
    const authority = await Authority.make('registry');
    await writeFile(registry.environment.SSL_CERT_FILE, authority.ca);
    const pair = await putPair(directory, 'server', await authority.certificate('registry'));
    await registry.#serve([], { certificate: pair.certFile, key: pair.keyFile });
    return registry;
  }

  /**
   * Makes an image of this registry available to the cluster. Each node of the lab has its own 127.0.0.1, where a further server
   * offers the same files. It has no TLS, because containerd uses none for that address. kind's nodes get a copy of the image.
   */
  async offerToNodes(image: string): Promise<void> {
    if (LAB) {
      const nodes = await run('kubectl', ['get', 'nodes', '--output=jsonpath={.items[*].metadata.name}']);
      for (const node of nodes.split(' '))
        await this.#serve(['nsenter', `--net=/run/netns/lab-${node}`, '--']);
      return;
    }
    const archive = join(this.#directory, 'image.tar');
    const copy = [
      'copy',
      '--src-tls-verify=false',
      `docker://${image}`,
      `docker-archive:${archive}:${image}`,
    ];
    await run('skopeo', copy);
    const cluster = (await run('kubectl', ['config', 'current-context'])).trim().replace(/^kind-/, '');
    await run('kind', ['load', 'image-archive', archive, '--name', cluster]);
  }

  async #serve(prefix: readonly string[], tls?: object): Promise<void> {
    const file = join(this.#directory, `config-${this.#servers.length}.json`);
    const storage = { filesystem: { rootdirectory: join(this.#directory, 'storage') } };
    await writeFile(file, JSON.stringify({ version: '0.1', storage, http: { addr: this.host, tls } }));
    const [program, ...words] = [...prefix, 'docker-registry', 'serve', file];
    // The server reads variables that begin with REGISTRY_ as its settings.
    const server = spawn(program, words, {
      env: { PATH: process.env.PATH },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    await once(server, 'spawn');
    guardChild(server);
    this.#servers.push(server);
    let said = '';
    server.stderr.on('data', (chunk) => (said += chunk));
    await eventually('the registry listens', () => {
      assert.equal(server.exitCode, null, said);
      return said.includes('listening on') || null;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.kill('SIGKILL') && once(server, 'close')));
  }
}
