// The installations that touch nothing outside their namespace. Two run at a time: one works while the other waits for Kubernetes.
import { describe } from 'node:test';
import { S3_HOST } from '../support/kube-bucket.ts';
import { RELEASES } from '../support/releases.ts';
import { bucketSuite } from './independent/bucket.ts';
import { kafkaSuite } from './independent/kafka.ts';
import { openshiftSuite } from './independent/openshift.ts';
import { scaleSuite } from './independent/scale.ts';
import { secureSuite } from './independent/secure.ts';
import { upgradeSuite } from './independent/upgrade.ts';

/** A suite would inherit both. */
const IN_ORDER = { concurrency: 1, timeout: 20 * 60_000 };

describe('independent installations', { concurrency: 2, timeout: Infinity }, () => {
  describe('the number of loggers, by Helm and by kubectl scale', IN_ORDER, scaleSuite);
  describe('the secured stack on a cluster', IN_ORDER, secureSuite);
  for (const name of RELEASES)
    describe(`an installation of ${name} under load`, IN_ORDER, () => upgradeSuite(name));
  describe(
    'a cluster with a bucket',
    { ...IN_ORDER, skip: S3_HOST === '' && 'S3_HOST is not set' },
    bucketSuite,
  );
  describe('Kafka’s clients on a cluster', IN_ORDER, kafkaSuite);
  describe('the chart as OpenShift runs it', IN_ORDER, openshiftSuite);
});
