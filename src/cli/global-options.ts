// The options that every command takes.
import { type Command, Option } from '@commander-js/extra-typings';
import { baseUrl, notEmpty } from '../common/lib/option-values.ts';
import { all, id, listOf, name, release, timeout } from './option-values.ts';

export const DEFAULT_TIMEOUT_MS = 30_000;

export const withGlobalOptions = (dlog: Command) =>
  dlog
    .addOption(
      new Option(
        '--url <url>',
        'URL of the leader Service or of any logger; repeatable (default: $DLOG_URL, or a logger on this machine at a port from 8080 to 8083)',
      ).argParser(all(baseUrl)),
    )
    .addOption(
      new Option(
        '--consul <url>',
        'find the leader through this Consul server or agent; repeatable (the token comes from $DLOG_CONSUL_TOKEN or $DLOG_CONSUL_TOKEN_FILE, and CA certificates from $DLOG_CONSUL_CA_FILE)',
      ).argParser(all(baseUrl)),
    )
    .addOption(
      new Option(
        '--cluster <name>',
        'name of the cluster to look up in Consul (default: default), or of the cluster to export from a bucket',
      ).argParser(id),
    )
    .addOption(
      new Option(
        '--kube',
        'find the loggers on Kubernetes with your kubeconfig, and connect through port-forwards',
      ).conflicts(['url', 'consul']),
    )
    .addOption(
      new Option(
        '-n, --namespace <name>',
        'with --kube, the namespace of the loggers (default: the namespace of the context, or else the namespace where an administrator installed them). In a search, giving any other namespace, or several namespaces, selects the pod logs of those namespaces',
      ).argParser(listOf(name)),
    )
    .addOption(
      new Option('--kubeconfig <file>', 'kubeconfig to use (default: $KUBECONFIG, or ~/.kube/config)'),
    )
    .addOption(
      new Option('--context <name>', 'kubeconfig context to use (default: the current context)').argParser(
        notEmpty,
      ),
    )
    .addOption(
      new Option(
        '--release <name>',
        'Helm release to use if there are several, as NAME or NAMESPACE/NAME (default: $DLOG_RELEASE)',
      ).argParser(release),
    )
    .addOption(
      new Option(
        '-l, --selector <labels>',
        "label selector that finds the logger pods (default: the chart's labels)",
      ).argParser(notEmpty),
    )
    .addOption(
      new Option(
        '--token <token>',
        'bearer token (default: $DLOG_TOKEN, or the content of $DLOG_TOKEN_FILE)',
      ).conflicts('tokenFile'),
    )
    .addOption(new Option('--token-file <file>', 'file that contains the bearer token'))
    .addOption(
      new Option(
        '--ca-file <file>',
        'PEM file with the CA certificates to trust (default: $DLOG_CA_FILE, or the CAs that Node.js trusts)',
      ),
    )
    .addOption(
      new Option('--timeout <time>', 'how long to keep trying, such as 500ms, 30s or 5m')
        .argParser(timeout)
        .default(DEFAULT_TIMEOUT_MS, '30s'),
    )
    .addOption(new Option('--json', 'print output and errors as JSON'));

export type GlobalOptions = ReturnType<ReturnType<typeof withGlobalOptions>['opts']>;
