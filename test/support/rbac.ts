// The reviews of an API server, for tests without a cluster. A token is valid if it is the name of a user that the test has added.
import { writeFile } from 'node:fs/promises';
import type { Attributes, Binding, Reviewer, Subject } from '../../src/common/contract/rbac.ts';
import { Reviews } from '../../src/common/security/index.ts';
import { type Answer, FakeApiServer, failure, pageOf } from './api-server.ts';

const FORBIDDEN = failure(403, 'forbidden');

/** Such as `get pods/log shop`, `get pods/log` for all namespaces, `read topics logs orders` and `get /metrics`. */
function ruleIn(attributes: Attributes): string {
  if ('nonResourceAttributes' in attributes) return `get ${attributes.nonResourceAttributes.path}`;
  const { verb, resource, subresource, namespace, name } = attributes.resourceAttributes;
  return [verb, subresource ? `${resource}/${subresource}` : resource, namespace, name]
    .filter(Boolean)
    .join(' ');
}

function roleBindingOf({ name, namespace }: Binding): object {
  const [, own, account] = /^system:serviceaccount:(.+):(.+)$/.exec(name) ?? [];
  const subject = account
    ? { kind: 'ServiceAccount', name: account, ...(own !== namespace && { namespace: own }) }
    : { kind: 'User', name };
  return { metadata: { namespace }, subjects: [subject] };
}

export class RbacDouble implements Reviewer {
  /** By user or group. */
  readonly rules: Map<string, string[]>;
  /** When each namespace was created; null if it is gone. Others have always existed. */
  readonly created = new Map<string, number | null>();
  /** The list of namespaces, for which only a logger with hundreds of topics asks. */
  readonly living = new Set<string>();
  /** The RoleBindings, which decide nothing here. Null if the loggers may not list them. */
  bound: Binding[] | null = [];
  readonly lists = { namespaces: 0, bindings: 0 };
  readonly asked: string[] = [];
  tokenReviews = 0;
  isDown = false;
  /** Whether the loggers have the right to see namespaces. */
  showsNamespaces = true;
  /** Reviews of tokens wait for it. */
  gate: (token: string) => Promise<void> | void = () => {};
  /** Reviews of access wait for it. If it throws, they fail; over HTTP with the error's `answer`, if it has one. */
  authorizer: (rule: string, user: string) => Promise<void> | void = () => {};
  readonly lastWritesMs = new Map<string, number>();
  /** The clock of `reviews`. */
  nowMs = 0;

  constructor(rules: Record<string, string[]>) {
    this.rules = new Map(Object.entries(rules));
  }

  /** What follows a dot in a token tells the tokens of one user apart. */
  async reviewToken(token: string): Promise<Subject | null> {
    this.tokenReviews += 1;
    await this.gate(token);
    if (this.isDown) throw new Error('no answer');
    const [user = '', id = ''] = token.split('.');
    const extra = {
      'authentication.kubernetes.io/credential-id': [id],
      'authentication.kubernetes.io/pod-name': [id],
    };
    return this.rules.has(user) ? { user, groups: [], extra } : null;
  }

  async reviewAccess({ user, groups }: Subject, attributes: Attributes): Promise<boolean> {
    const wanted = ruleIn(attributes);
    this.asked.push(wanted);
    await this.authorizer(wanted, user);
    if (this.isDown) throw new Error('no answer');
    return [user, ...groups].some((name) =>
      this.rules.get(name)?.some((rule) => `${wanted} `.startsWith(`${rule} `)),
    );
  }

  async createdMs(namespace: string): Promise<number | null> {
    if (this.isDown) throw new Error('no answer');
    return this.created.has(namespace) ? (this.created.get(namespace) as number | null) : 0;
  }

  async namespaces(): Promise<string[]> {
    if (this.isDown) throw new Error('no answer');
    this.lists.namespaces += 1;
    return [...this.living];
  }

  async *bindings(): AsyncIterable<Binding> {
    this.lists.bindings += 1;
    if (this.isDown || this.bound === null) throw new Error('no answer');
    yield* this.bound;
  }

  reviews(names: () => readonly string[], isUsers?: (topic: string) => boolean): Reviews {
    let last: readonly string[] = [];
    const topics = (): readonly string[] => {
      if (`${names()}` !== `${last}`) last = [...names()];
      return last;
    };
    const lastWriteMs = (topic: string): number => this.lastWritesMs.get(topic) ?? 0;
    return new Reviews({
      reviewer: this,
      namespace: 'logs',
      topics,
      lastWriteMs,
      isUsers,
      now: () => this.nowMs,
      onFailure() {},
    });
  }

  /** Serves real loggers over HTTP, and writes the kubeconfig for them. */
  async serve(kubeconfig: string): Promise<Disposable> {
    const server = new FakeApiServer('logs');
    const route = (method: string, path: string, answer: (request) => Promise<Answer>): void =>
      server.route(method, path, (request) => answer(request).catch((error) => error.answer ?? 'cut'));
    route('POST', '*/tokenreviews', async ({ body }) => {
      const subject = await this.reviewToken(JSON.parse(body).spec.token);
      const status = subject === null ? {} : { authenticated: true, user: { username: subject.user } };
      return [201, { status }];
    });
    route('POST', '*/subjectaccessreviews', async ({ body }) => {
      const { spec } = JSON.parse(body);
      return [201, { status: { allowed: await this.reviewAccess(spec, spec) } }];
    });
    route('GET', '*/rolebindings', async ({ url }) =>
      this.bound === null ? FORBIDDEN : pageOf(this.bound.map(roleBindingOf), url),
    );
    route('GET', '/api/v1/namespaces', async ({ url }) => {
      if (!this.showsNamespaces) return FORBIDDEN;
      const items = (await this.namespaces()).map((name) => ({ metadata: { name } }));
      return pageOf(items, url);
    });
    route('GET', '/api/v1/namespaces/:namespace', async ({ names }) => {
      if (!this.showsNamespaces) return FORBIDDEN;
      const createdMs = await this.createdMs(names.namespace);
      if (createdMs === null) return failure(404, 'no such namespace');
      return [200, { metadata: { creationTimestamp: new Date(createdMs) } }];
    });
    await server.listen();
    await writeFile(kubeconfig, server.kubeConfig());
    return server;
  }
}
