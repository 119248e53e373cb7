// The chart's Job for secrets.generate: `main.js PLAN LABELS CLOSING`, all in JSON. Kubernetes repeats a failed run and ends a slow one.
import type { V1Secret } from '@kubernetes/client-node';
import { ApiClient } from '../kubernetes/index.ts';
import { type Closing, closingProblem } from './closing.ts';
import { generateSecrets, type Plan, type SecretData } from './generate.ts';

const HTTP_NOT_FOUND = 404;
/** The Job does not repeat a run that ends with this code. */
const EXIT_REFUSED = 78;

const [plan, labels, closing] = process.argv.slice(2).map((text) => JSON.parse(text)) as [
  Plan,
  Record<string, string>,
  Closing,
];
const api = new ApiClient({ namespace: null, load: (kubeConfig) => kubeConfig.loadFromCluster() });
const { core, clientNode } = await api.loaded();

const problem = await closingProblem(closing, (selector) =>
  api.listPods(new AbortController().signal, selector),
);
if (problem !== null) {
  process.stderr.write(`${problem}\n`);
  process.exit(EXIT_REFUSED);
}

const secretOf = (name: string, stringData: SecretData): V1Secret => ({
  metadata: { name, labels },
  stringData,
});

await generateSecrets(plan, {
  async read({ namespace, name }) {
    try {
      const { data = {} } = await core.readNamespacedSecret({ namespace, name });
      return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
    } catch (error) {
      if (error instanceof clientNode.ApiException && error.code === HTTP_NOT_FOUND) return null;
      throw error;
    }
  },
  async create({ namespace, name }, data) {
    await core.createNamespacedSecret({ namespace, body: secretOf(name, data) });
    process.stdout.write(`created the Secret ${namespace}/${name}\n`);
  },
  async replace({ namespace, name }, data) {
    await core.replaceNamespacedSecret({ namespace, name, body: secretOf(name, data) });
    process.stdout.write(`updated the Secret ${namespace}/${name}\n`);
  },
});
