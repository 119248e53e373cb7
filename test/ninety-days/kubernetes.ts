// An API server that knows the model's namespaces and readers. A reader's token is its name.
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { OWN_NAMESPACE } from './chart.ts';
import type { Model, Namespace } from './model.ts';

const NOT_FOUND = { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason: 'NotFound', code: 404 };

const objectOf = ({ name, team, createdMs }: Namespace) => ({
  kind: 'Namespace',
  apiVersion: 'v1',
  metadata: { name, uid: team, creationTimestamp: new Date(createdMs).toISOString().replace(/\.\d+/, '') },
});

async function answerTo(request: IncomingMessage, model: Model): Promise<[status: number, body: object]> {
  const { pathname } = new URL(request.url, 'http://127.0.0.1');
  if (pathname.endsWith('/tokenreviews')) {
    const { token, audiences } = (await json(request)).spec;
    return [201, { status: { authenticated: true, audiences, user: { username: token } } }];
  }
  if (pathname.endsWith('/subjectaccessreviews')) {
    const { user, resourceAttributes = {} } = (await json(request)).spec;
    if (model.failingReviews.has(`${user} ${resourceAttributes.namespace}`))
      return [201, { status: { allowed: false, evaluationError: 'the webhook did not answer' } }];
    return [201, { status: { allowed: model.allows(user, resourceAttributes) } }];
  }
  if (pathname === '/api/v1/namespaces')
    return [
      200,
      { kind: 'NamespaceList', metadata: {}, items: [...model.namespaces.values()].map(objectOf) },
    ];
  const namespace = model.namespaces.get(/^\/api\/v1\/namespaces\/([^/]+)$/.exec(pathname)?.[1]);
  return namespace ? [200, objectOf(namespace)] : [404, NOT_FOUND];
}

/** Writes a kubeconfig that names the server. */
export async function serveKubernetes(model: Model, kubeconfig: string): Promise<Disposable> {
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) =>
    answerTo(request, model).then(
      ([status, body]) =>
        response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body)),
      // A logger was killed in the middle of its request.
      () => response.destroy(),
    ),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const cluster = { server: `http://127.0.0.1:${server.address().port}`, 'insecure-skip-tls-verify': true };
  const config = {
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: {} }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace: OWN_NAMESPACE } }],
    'current-context': 'test',
  };
  await writeFile(kubeconfig, JSON.stringify(config));
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}
