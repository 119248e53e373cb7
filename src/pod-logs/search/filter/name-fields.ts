// The fields that hold the name of a Kubernetes object. A term must match all of such a name, because a part of it is another name:
// cart is not cart-worker. Only a pod matches by its parts, because nobody types its suffix.
//
// The field's name in the query decides, not the record, so a program's own `node=` is compared like the node of a source.
import { PUSHED_LABEL, PUSHED_METADATA } from '../fields/labels.ts';
import { EXTRACTED } from '../fields/source.ts';
import { SHIPPED_LABELS } from '../fields/wrappings.ts';

/** A query may leave these out. */
const PREFIXES = ['resource.attributes.', 'attributes.', 'body.', PUSHED_LABEL, PUSHED_METADATA];

const NAME_FIELDS: ReadonlySet<string> = new Set([
  // The source.
  ...['cluster', 'namespace', 'workload', 'workload_kind', 'container', 'node', 'service'],
  // What OpenTelemetry, Loki's collectors and other shippers call its fields.
  ...['container.name', 'service.name', 'namespace_name', 'container_name', 'node_name', 'service_name'],
  ...['orchestrator.cluster.name', 'kubernetes.ownerReferences.kind'],
  ...[...SHIPPED_LABELS].flatMap(([name, fields]) => (name === 'pod' ? [] : fields)),
]);
/** Such as `k8s.deployment.name`, Loki's `k8s_node_name` and Filebeat's `kubernetes.job.name`. */
const NAME_OF_KIND = /^(?:k8s|kubernetes)[._](?!pod[._])[a-zA-Z]+[._]name$/;
/** Labels such as `app` name a workload, and Kubernetes compares the whole value of every label. */
const POD_LABEL = /^(?:k8s\.pod\.label|kubernetes\.(?:pod_)?labels)\./;

/** The object of an Event, and the owner of a pod as Vector sends it. */
const REFERENCE_FIELDS = ['object', 'kubernetes.pod_owner'];
/** The index may have U+FFFD in place of a word. */
const REFERENCE = /^(?!Pod\/)([A-Z\ufffd][A-Za-z\d]*)\/([^\s/]+)$/;

function bareNameOf(field: string): string {
  const prefix = PREFIXES.find((one) => field.startsWith(one)) ?? '';
  return field.slice(prefix.length, field.endsWith(EXTRACTED) ? -EXTRACTED.length : undefined);
}

/** Whether each value of the field is a name. */
export function isNameField(field: string | null): boolean {
  const bare = bareNameOf(field ?? '');
  return NAME_FIELDS.has(bare) || NAME_OF_KIND.test(bare) || POD_LABEL.test(bare);
}

/** Whether a value of the field may be a kind with a name, such as `Deployment/cart`. */
export const isReferenceField = (field: string | null): boolean =>
  REFERENCE_FIELDS.includes(bareNameOf(field ?? ''));

/** The reference, its kind and its name. Null for a pod, and for other text, since programs also call files and keys `object`. */
export const namesInReference = (value: string): readonly string[] | null => REFERENCE.exec(value);
