// The exports of @kubernetes/client-node that are used. The build bundles only these: a pod that loads the package's
// thousand modules needs half a second of a core and 90 MiB, and a quarter of that for the bundle.
export {
  ApiException,
  CoreV1Api,
  KubeConfig,
  Observable,
  PortForward,
} from '@kubernetes/client-node';
