// The token that `dlog --kube` presents to loggers that do not ask Kubernetes about access: the administrator's, which the chart generated.
//
// Anybody who can create a pod can name a Secret in its annotation. So dlog sends no other Secret, whatever the user may read.
import { type ApiClient, ApiServerError, isRefusal } from '../../common/kubernetes/index.ts';
import { CliError } from '../failures.ts';

/** On the loggers' pods. Names that Secret, which is in their namespace. */
export const SECRET_ANNOTATION = 'distributed-logger/token-secret';
/** On the chart's Secrets. Its value and `NAME_SUFFIX` make up the name. */
const GENERATED_LABEL = 'distributed-logger/generated-for';
const NAME_SUFFIX = '-generated-admin-token';

/** Rejects with CliError or the reason of `signal`. */
export async function generatedToken(api: ApiClient, name: string, signal: AbortSignal): Promise<string> {
  const { core, namespace } = await api.loaded();
  const secret = `Secret ${namespace}/${name}`;
  const hint = `ask an administrator for a token or for permission to get the ${secret}. With a token, set DLOG_TOKEN and add --release ${namespace}/NAME`;
  const notGenerated = (): CliError =>
    new CliError(
      'kube-refused',
      `the logger pods refer to the Secret ${JSON.stringify(name)}, which is not a generated token`,
      {
        hint: `check who created the pods in namespace ${namespace}. For other loggers, add --release NAMESPACE/NAME`,
      },
    );
  if (!name.endsWith(NAME_SUFFIX)) throw notGenerated();
  const { metadata, data } = await api
    .call('login', `read the loggers' token from the ${secret}`, signal, (options) =>
      core.readNamespacedSecret({ namespace, name }, options),
    )
    .catch((cause: unknown) => {
      if (!(cause instanceof ApiServerError)) throw cause;
      if (!isRefusal(cause)) throw new CliError('kube-unreachable', cause.message, { cause });
      throw new CliError('kube-refused', cause.message, { cause, hint });
    });
  if (metadata?.labels?.[GENERATED_LABEL] !== name.slice(0, -NAME_SUFFIX.length)) throw notGenerated();
  const token = atob(data?.token ?? '').trim();
  if (!/^[\x21-\x7e]+$/.test(token))
    throw new CliError('kube-refused', `the ${secret} has no token`, { hint });
  return token;
}
