// Tests the output of `helm install`: its commands must match the given values. Helm renders the notes
// without a cluster.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { loggerSettings } from '../../src/common/config.ts';
import { retentionWarnings } from '../../src/common/limits.ts';
import { chartDirectory, runHelm } from '../support/tools.ts';

async function notes(...parameters: string[]): Promise<string> {
  const install = [
    'install',
    'demo',
    chartDirectory,
    '--namespace',
    'logs',
    '--dry-run=client',
    ...parameters,
  ];
  const [, text] = (await runHelm(install)).split(/^NOTES:$/m);
  assert.ok(text, 'Helm prints notes');
  assert.doesNotMatch(text, /<no value>|%!|<nil>/);
  assert.doesNotMatch(text, /\n{3}/, 'one empty line between paragraphs');
  return text;
}
const set = (...values: string[]): string[] => values.flatMap((value) => ['--set', value]);

describe('the notes of the chart', () => {
  it('say that nothing is deleted, unless there is a retention', async () => {
    assert.match(await notes(), /Nothing is deleted by default.*\n.*logger\.retentionBytes/);
    assert.doesNotMatch(await notes('--set', 'logger.retentionMs=1d'), /Nothing is deleted/);
  });

  it('say who can access the records', async () => {
    const open = await notes(...set('secrets.generate=false,collector.enabled=true,kafka.enabled=true'));
    for (const door of ['The API and the Kafka port', 'The replication port', 'Consul'])
      assert.ok(open.includes(`- ${door}: every pod can`), door);
    assert.match(open, /prints all records\. Anyone who can read pod logs in the namespace "logs"/);
    const pods = ['--values', `${chartDirectory}/values-pods.yaml`];
    assert.doesNotMatch(await notes(...pods), /every pod|prints all/);
    assert.match(
      await notes(...pods, ...set('collector.namespaceTopics.shop=sales')),
      /prints the records of the default topic\./,
    );
    const api = await notes(...set('api.open=true'));
    assert.match(api, /^- The API: every pod can read, append and delete/m);
    assert.doesNotMatch(api, /- Consul|- The replication port|TOKEN/);
  });

  it("lead to the pods' errors, and ask for no retention of their lines", async () => {
    const text = await notes('--values', `${chartDirectory}/values-pods.yaml`);
    assert.match(text, /dlog search --kube --release logs\/demo 'level:>=error'$/m);
    assert.match(text, /^The oldest pod logs are deleted/m);
    assert.doesNotMatch(text, /logger\.retentionBytes/, 'it would cut the budget of pod logs');
  });

  it('say that Pod Security can refuse the collector, in a remote cluster too', async () => {
    const remote = [
      `--values=${chartDirectory}/values-remote.yaml`,
      ...set('collector.endpoint=https://logs.test,collector.clusterName=prod,collector.tokenSecret.name=t'),
    ];
    for (const parameters of [set('collector.enabled=true'), remote]) {
      const text = await notes(...parameters, ...set('collector.namespace=agents'));
      assert.match(text, /namespace "agents" allows the privileged Pod Security/);
    }
    assert.doesNotMatch(await notes(), /Pod Security/);
  });

  it('fit on one screen', async () => {
    for (const [values, lines] of Object.entries({ 'values.yaml': 32, 'values-pods.yaml': 38 })) {
      const text = await notes('--values', `${chartDirectory}/${values}`);
      assert.ok(text.trim().split('\n').length <= lines, text);
    }
  });

  it('give dlog the authority if the API has TLS', async () => {
    const text = await notes(
      '--values',
      `${chartDirectory}/values-pods.yaml`,
      ...set('api.tls.secretName=api'),
    );
    assert.match(text, /> ca\.crt\n.*dlog page --kube --release logs\/demo --ca-file ca\.crt\n/s);
  });

  it('say that one logger is no replication, and how to grow', async () => {
    const text = await notes('--values', `${chartDirectory}/values-one-node.yaml`);
    assert.match(text, /^WARNING: a single logger has no replication/m);
    assert.match(text, /--set logger\.replicas=3,consul\.replicas=3 --wait\n.*-min-quorum=3\n/);
    assert.match(await notes(...set('logger.replicas=1')), /--set logger\.replicas=3\n/);
    assert.doesNotMatch(await notes(), /no replication/);
  });

  it('say that with a bucket a retention only leaves room on the volumes', async () => {
    for (const value of ['bucket.url', 'bucket.restoreFrom']) {
      const text = await notes(...set(`${value}=s3://logs/a`));
      assert.match(text, /Older records stay readable from the bucket/);
      assert.doesNotMatch(text, /Nothing is deleted/);
    }
    assert.match(await notes(...set('bucket.url=off,bucket.restoreFrom=s3://logs/a')), /Nothing is deleted/);
  });

  it('warn of a memory limit that leaves no room for load', async () => {
    const memory = set('logger.resources.requests.memory=128Mi,logger.resources.limits.memory=128Mi');
    assert.match(await notes(...memory), /^WARNING: logger\.resources\.limits\.memory is 128Mi/m);
  });

  it('warn if Prometheus has no token for Consul', async () => {
    const acl = set(
      'secrets.generate=false,monitoring.enabled=true,consul.acl.managementSecret.name=a,consul.tokenSecret.name=b',
    );
    assert.match(await notes(...acl), /Set monitoring\.consulTokenSecret\.name/);
    assert.doesNotMatch(
      await notes(...acl, ...set('monitoring.consulTokenSecret.name=c')),
      /consulTokenSecret/,
    );
  });

  it('with the defaults: dlog needs no token, and curl gets the generated one', async () => {
    const text = await notes();
    assert.match(text, /^ {2}dlog page --kube --release logs\/demo$/m);
    assert.match(text, /can append to and read demo-distributed-logger\./);
    assert.match(
      text,
      /TOKEN=\$\(kubectl --namespace logs get secret demo-distributed-logger-generated-app-token --output jsonpath='\{\.data\.token\}' \| base64 --decode\)$/m,
    );
    const commands = text.match(/^ {2}curl .*/gm);
    assert.equal(commands.length, 3);
    for (const command of commands) assert.match(command, /--header "Authorization: Bearer \$TOKEN"/);
    assert.doesNotMatch(text, /admin-token|WARNING/);
  });

  it('name the declared topics that the generated token has no room for', async () => {
    const withTopics = (count: number) =>
      notes(...set(`logger.topics={${Array.from({ length: count }, (_, index) => `t${index}`)}}`));
    assert.match(await withTopics(2), /read demo-distributed-logger, t0, t1\./);
    assert.doesNotMatch(await withTopics(999), /WARNING/);
    assert.match(await withTopics(1002), /^WARNING: .* omits the 3 declared topics after t998\./m);
  });

  it('give Kafka’s clients their settings, if they need a token', async () => {
    const settingsWith = async (...values: string[]) =>
      (await notes(...set('kafka.enabled=true', ...values))).match(/(?<=^ {2})[a-z.]+=.*/gm);
    const bootstrap = 'bootstrap.servers=demo-distributed-logger.logs.svc:9092';
    const login = ['sasl.mechanism=PLAIN', 'sasl.username=app', 'sasl.password=$TOKEN'];
    assert.deepEqual(await settingsWith(), [bootstrap, 'security.protocol=SASL_PLAINTEXT', ...login]);
    assert.deepEqual(await settingsWith('api.tls.secretName=api'), [
      bootstrap,
      'security.protocol=SASL_SSL',
      'ssl.ca.location=ca.crt',
      ...login,
    ]);
    assert.equal(await settingsWith('api.open=true'), null);
  });

  it('with an open API', async () => {
    const text = await notes(...set('api.open=true'));
    assert.match(text, /^3 loggers are starting as the StatefulSet demo-distributed-logger/m);
    assert.match(
      text,
      /curl --header 'Content-Type: text\/plain' --data 'hello' http:\/\/localhost:8080\/api\/v1\/log$/m,
    );
    assert.match(text, /port-forward service\/demo-distributed-logger-leader 8080:8080$/m);
    assert.match(text, /api\/v1\/search\?q=hello'\n\nThe web UI .* at http:\/\/localhost:8080\/\.$/m);
    assert.doesNotMatch(text, /TOKEN|ca\.crt|distributed-logger\/client|consul kv/);
  });

  it('warn if the volume is too small for the retention, as the loggers do', async () => {
    const sizes = { '64Mi': 2 ** 26, '64M': 64e6, '1Gi': 2 ** 30, '0.5Gi': 2 ** 29, '2000000000': 2e9 };
    for (const [size, bytes] of Object.entries(sizes))
      for (const retentionBytes of [0, 20e6, 38e6, 450e6, 900e6, 930e6, 1.8e9, 3e15]) {
        const text = await notes(
          ...['--set', `logger.retentionBytes=${retentionBytes}`],
          ...['--set-string', `logger.persistence.size=${size}`],
        );
        const limits = { retentionBytes, segmentSizeBytes: Number(loggerSettings.segmentSizeBytes.fallback) };
        const expected = retentionWarnings(limits, bytes).some((warning) =>
          warning.includes('exceeds the volume'),
        );
        assert.equal(
          /^WARNING: logger\.retentionBytes/m.test(text),
          expected,
          `${retentionBytes} of ${size}`,
        );
        const withPacks = retentionWarnings(limits, bytes, true).some((warning) =>
          warning.includes('keep free'),
        );
        assert.equal(/room for three segments/.test(text), withPacks, `${retentionBytes} of ${size}`);
      }
    // A number in a values file is a float64, which Helm would write as 2e+09.
    const size = ['--set-json', 'logger.persistence.size=2000000000'];
    assert.doesNotMatch(await notes('--set', 'logger.retentionBytes=450000000', ...size), /WARNING/);
  });

  it('with all security features: the CA, a token, the label for clients', async () => {
    const text = await notes('--values', `${chartDirectory}/values-secure.yaml`);
    assert.match(
      text,
      /get secret distributed-logger-api-tls --output jsonpath='\{\.data\.ca\\\.crt\}' \| base64 --decode > ca\.crt$/m,
    );
    assert.match(
      text,
      /TOKEN=\$\(kubectl --namespace logs get secret distributed-logger-client-token --output jsonpath='\{\.data\.token\}'/,
    );
    assert.match(
      text,
      /curl --cacert ca\.crt --connect-to ::localhost:8080 --header "Authorization: Bearer \$TOKEN" 'https:\/\/demo-distributed-logger-leader\.logs\.svc:8080\/api/,
    );
    assert.match(text, /^ {2}distributed-logger\/client: demo-distributed-logger$/m);
  });

  it('with tokens, but none for the chart’s own clients', async () => {
    const text = await notes(
      ...set('secrets.generate=false', 'api.tokens.secretName=keys', 'producer.enabled=false'),
    );
    assert.match(text, /TOKEN=one of the tokens in the Secret keys$/m);
  });

  it('with a key whose name has a dot', async () => {
    const text = await notes(
      ...set('secrets.generate=false', 'api.tokens.secretName=keys', 'api.tokens.clientSecret.name=one'),
      ...['--set-string', 'api.tokens.clientSecret.key=read.grafana'],
    );
    assert.match(text, /jsonpath='\{\.data\.read\\\.grafana\}'/);
  });

  it('with NetworkPolicies that admit everybody', async () => {
    const text = await notes(...set('networkPolicy.enabled=true', 'networkPolicy.apiForAll=true'));
    assert.doesNotMatch(text, /distributed-logger\/client/);
  });

  it('with the first addresses for Kafka’s clients', async () => {
    assert.doesNotMatch(await notes(), /Kafka/);
    const text = await notes(
      ...set('kafka.enabled=true', 'kafka.outside.type=NodePort'),
      ...set('kafka.outside.address=node.test:3109{ordinal}'),
    );
    assert.match(text, /as the topic demo-distributed-logger\./);
    assert.match(text, /-- dlog kafka check demo-distributed-logger\.logs\.svc:9092$/m);
    assert.match(text, /^ {2}node\.test:31090,node\.test:31091,node\.test:31092$/m);
  });

  it('with one logger and an external Consul', async () => {
    const text = await notes(
      ...set('logger.replicas=1', 'consul.enabled=false'),
      ...set(
        'consul.externalUrls={http://consul:8500}',
        'leaderService.name=front',
        'fullnameOverride=audit',
      ),
    );
    assert.match(text, /^1 logger is starting as the StatefulSet audit\./m);
    assert.match(text, /port-forward service\/front 8080:8080$/m);
    assert.match(text, /^ {2}consul kv delete distributed-logger\/logs-audit\/leader$/m);
  });

  it('with replicas set by another program', async () => {
    const text = await notes(...set('logger.replicas=null'));
    assert.match(
      text,
      /^ {2}kubectl --namespace logs scale statefulset\/demo-distributed-logger --replicas=3$/m,
    );
  });

  it('with no logger', async () => {
    const text = await notes(...set('logger.replicas=0'));
    assert.match(text, /^No logger runs, because logger\.replicas is 0/m);
    assert.doesNotMatch(text, /curl|rollout status/);
    assert.match(text, /`helm uninstall` keeps the volumes/);
  });
});
