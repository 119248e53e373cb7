// The security guide and its cert-manager script name the certificates that the chart's programs need.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { certificateNames, tlsSecret } from '../../support/kube-secrets.ts';

const USES = ['api', 'peer', 'consul'] as const;
const namesFor = (use: (typeof USES)[number]) => certificateNames(use, 'distributed-logger', 'logs');

test('the script requests each certificate from a separate authority', () => {
  const printInstead = 'kubectl() { echo ---; cat; }; . docs/how-to/examples/cert-manager.sh';
  const applied = execFileSync('sh', ['-c', printInstead], { encoding: 'utf8' });
  const specs = parseAllDocuments(applied).map((document) => document.toJS().spec);
  const certificates = USES.map((use) => specs.find(({ secretName }) => secretName === tlsSecret(use)));
  assert.deepEqual(
    certificates.map(({ dnsNames }) => dnsNames),
    USES.map(namesFor),
  );
  assert.equal(new Set(certificates.map(({ issuerRef }) => issuerRef.name)).size, USES.length);
});

test('the guide lists the host names of each certificate', () => {
  const rows = readFileSync('docs/how-to/secure.md', 'utf8').split('\n');
  for (const use of USES) {
    const row = rows.find((line) => line.startsWith(`| \`${tlsSecret(use)}\``));
    assert.deepEqual(row?.match(/(?<= `)[^`]+/g), [tlsSecret(use), ...namesFor(use)]);
  }
});
