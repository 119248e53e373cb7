import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyFor } from '../../../../src/common/lib/proxy.ts';

const HTTPS_PROXY = 'http://proxy:3128';

const cases: [what: string, server: string, environment: Record<string, string>, expected: string | null][] =
  [
    ['none is named', 'https://kube.test', {}, null],
    ['one for https', 'https://kube.test', { HTTPS_PROXY }, HTTPS_PROXY],
    ['in small letters', 'https://kube.test', { https_proxy: HTTPS_PROXY }, HTTPS_PROXY],
    ['without a scheme', 'https://kube.test', { HTTPS_PROXY: 'proxy:3128' }, HTTPS_PROXY],
    ['that of https is not for http', 'http://kube.test', { HTTPS_PROXY }, null],
    ['this machine', 'https://localhost:6443', { HTTPS_PROXY }, null],
    ['this machine by its address', 'https://127.0.0.1:6443', { HTTPS_PROXY }, null],
    ['this machine by IPv6', 'https://[::1]:6443', { HTTPS_PROXY }, null],
    ...(
      [
        ['*', 'https://kube.test', false],
        ['kube.test', 'https://kube.test', false],
        ['test', 'https://kube.test', false],
        ['be.test', 'https://kube.test', true],
        ['.kube.test', 'https://kube.test', true],
        ['.kube.test', 'https://api.kube.test', false],
        ['*.kube.test', 'https://api.kube.test', false],
        ['other.test, KUBE.test', 'https://kube.test', false],
        ['kube.test:443', 'https://kube.test', false],
        ['kube.test:6443', 'https://kube.test', true],
        ['10.0.0.0/8', 'https://10.1.2.3:6443', false],
        ['10.0.0.0/8', 'https://11.1.2.3:6443', true],
        ['10.0.0.0/99', 'https://10.1.2.3', true],
        ['10.1.2.3', 'https://10.1.2.3:6443', false],
        ['fd00::/8', 'https://[fd00::1]:6443', false],
        ['fd00::1', 'https://[fd00::1]:6443', false],
        ['[fd00::1]:6443', 'https://[fd00::1]:6443', false],
        ['', 'https://kube.test', true],
      ] as const
    ).map(([NO_PROXY, server, proxied]): (typeof cases)[number] => [
      `NO_PROXY ${JSON.stringify(NO_PROXY)} for ${server}`,
      server,
      { HTTPS_PROXY, NO_PROXY },
      proxied ? HTTPS_PROXY : null,
    ]),
  ];
for (const [what, server, environment, expected] of cases)
  test(`the proxy of the environment: ${what}`, () => assert.equal(proxyFor(server, environment), expected));
