// Tests `--kube` with a proxy: all requests must use it.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { test } from 'node:test';
import type { KubeConfig } from '@kubernetes/client-node';
import { CliError } from '../../../../src/cli/failures.ts';
import { KubeLoggers } from '../../../../src/cli/kube/index.ts';
import { LogClient } from '../../../../src/client/index.ts';
import { startApi } from '../../../support/api.ts';
import { KubeForwardDouble } from '../../../support/kube-forward.ts';

const never = new AbortController().signal;

/** The fake API server, with a host name that only the proxy can resolve. */
const elsewhere =
  (double: KubeForwardDouble, proxyUrl?: string) =>
  (kubeConfig: KubeConfig): void => {
    double.load(kubeConfig);
    kubeConfig.clusters = kubeConfig.clusters.map((each) => ({
      ...each,
      server: 'http://kube.invalid:6443',
      ...(proxyUrl !== undefined && { proxyUrl }),
    }));
  };

for (const by of ['HTTP_PROXY', 'proxy-url of the kubeconfig'])
  test(`everything goes through the proxy: ${by}`, async (t) => {
    const [double, api] = [await KubeForwardDouble.start(t), await startApi(t)];
    double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: api.port });
    const asked = new Set<string>();
    const proxy = createServer((_, response) => response.writeHead(400).end());
    proxy.on('connect', (request, socket) => {
      asked.add(request.url ?? '');
      const onward = connect(double.port, '127.0.0.1', () => {
        socket.write('HTTP/1.1 200 Connected\r\n\r\n');
        onward.pipe(socket).pipe(onward);
      });
      for (const end of [onward, socket]) end.on('error', () => {});
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    t.after(() => {
      proxy.closeAllConnections();
      proxy.close();
    });
    const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const isOurs = by === 'HTTP_PROXY';
    const environment = isOurs ? { HTTP_PROXY: url } : { HTTP_PROXY: 'http://127.0.0.1:1' };
    const load = elsewhere(double, isOurs ? undefined : url);
    const loggers = await KubeLoggers.open({}, never, load, environment);
    const client = new LogClient({ target: loggers.targets, dial: loggers.dial, connectTimeoutMs: 5000 });
    assert.equal((await client.status()).id, 'logger-0');
    assert.deepEqual([...asked], ['kube.invalid:6443']);
    assert.deepEqual(double.forwards, ['demo-0']);
    await client.close();
    await loggers.close();
  });

test('a proxy that is not HTTP is rejected at once', async (t) => {
  const double = await KubeForwardDouble.start(t);
  const opening = KubeLoggers.open({}, never, elsewhere(double, 'socks5://127.0.0.1:1'), {});
  await assert.rejects(opening, (error) => error instanceof CliError && error.code === 'kube-config');
});
