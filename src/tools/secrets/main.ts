// The chart's Job for secrets.generate: `main.js PLAN LABELS CLOSING STORED`, all in JSON. Kubernetes repeats a failed run and ends a slow one.
import type { V1Pod, V1Secret } from '@kubernetes/client-node';
import { ApiClient } from '../../common/kubernetes/index.ts';
import { type Closing, closingProblem } from './closing.ts';
import { generateSecrets, type Plan, type SecretData, type SecretStore } from './generate.ts';
import { type Stored, storedProblem } from './stored.ts';

const HTTP_NOT_FOUND = 404;
/** The Job does not repeat a run that ends with this code. */
const EXIT_REFUSED = 78;

const [plan, labels, closing, stored] = process.argv.slice(2).map((text) => JSON.parse(text)) as [
  Plan,
  Record<string, string>,
  Closing,
  Stored,
];
const api = new ApiClient({ namespace: null, load: (kubeConfig) => kubeConfig.loadFromCluster() });
const { core, clientNode } = await api.loaded();

const secretOf = (name: string, stringData: SecretData): V1Secret => ({
  metadata: { name, labels },
  stringData,
});

const store: SecretStore = {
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
};
const listPods = (selector: string): Promise<readonly V1Pod[]> =>
  api.listPods(new AbortController().signal, selector);

const problem = (await closingProblem(closing, listPods)) ?? (await storedProblem(stored, store, listPods));
if (problem !== null) {
  process.stderr.write(`${problem}\n`);
  process.exit(EXIT_REFUSED);
}
await generateSecrets(plan, store);
