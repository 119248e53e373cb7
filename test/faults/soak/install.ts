// Installs the chart for a soak: the README's install, with Kafka's port, a bucket, and the run's own retention.
import type { Namespace } from '../../support/cluster.ts';
import { BUCKET_SECRET, S3_HOST } from '../../support/kube-bucket.ts';
import { imageOf } from '../../support/kube-images.ts';
import { IMAGE } from '../../support/kube-stack.ts';
import { S3Server } from '../../support/s3-server.ts';
import { Arena } from '../arena.ts';

export interface Installed {
  readonly arena: Arena;
  countObjects(): Promise<number>;
}

interface Values {
  readonly logger: { readonly extraEnv?: readonly object[]; readonly [name: string]: unknown };
  readonly bucket: object;
}

/** `cleanup` gets everything that must be removed afterwards, also if this fails. */
export async function install({ logger, bucket }: Values, cleanup: AsyncDisposableStack): Promise<Installed> {
  const s3 = cleanup.adopt(await S3Server.start(S3_HOST), (server) => server.close());
  const url = s3.newUrl();
  const values = {
    // Each of these replaces the small resources of the other suites.
    producer: {},
    consul: {},
    logger: {
      ...logger,
      extraEnv: [{ name: 'AWS_EC2_METADATA_DISABLED', value: 'true' }, ...(logger.extraEnv ?? [])],
    },
    kafka: { enabled: true },
    bucket: {
      url,
      endpoint: s3.endpoint,
      secretName: BUCKET_SECRET.metadata.name,
      ...bucket,
    },
  };
  const prepare = async (namespace: Namespace): Promise<void> => {
    await namespace.apply(BUCKET_SECRET);
    await checkSetup(namespace, s3.endpoint);
  };
  const arena = cleanup.use(await Arena.open(values, { prepare }));
  return { arena, countObjects: async () => (await s3.keys(url)).length };
}

/** Helm would wait five minutes for a missing image, and not notice an S3 server that pods cannot reach. */
async function checkSetup(namespace: Namespace, endpoint: string): Promise<void> {
  const consul = await imageOf('consul');
  const containers = [
    { name: 's3', image: IMAGE, args: ['-e', 'fetch(process.argv[1]).then(() => process.exit())', endpoint] },
    { name: 'consul', image: consul, command: ['consul', 'version'] },
  ];
  const spec = {
    restartPolicy: 'Never',
    containers: containers.map((one) => ({ ...one, imagePullPolicy: 'Never' })),
  };
  await namespace.kubectl(['wait', '--for=create', 'serviceaccount/default', '--timeout=60s']);
  await namespace.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'setup' }, spec });
  try {
    await namespace.kubectl([
      'wait',
      'pod/setup',
      '--for=jsonpath={.status.phase}=Succeeded',
      '--timeout=60s',
    ]);
  } catch (cause) {
    throw new Error(`the nodes need the images ${IMAGE} and ${consul}, and pods must reach ${endpoint}`, {
      cause,
    });
  }
  await namespace.kubectl(['delete', 'pod', 'setup']);
}
