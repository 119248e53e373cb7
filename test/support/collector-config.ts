// Adapts the configuration of the chart's collector to this machine.
import { parseDocument } from 'yaml';

/** Drops the processor that needs Kubernetes. It edits the YAML in place, so that the Collector reads the chart's aliases. */
export function withoutKubernetes(yaml: string, stateDirectory: string, metricsPort: number): string {
  const config = parseDocument(yaml.replaceAll(/^ *- k8s_attributes\n/gm, ''));
  config.deleteIn(['processors', 'k8s_attributes']);
  config.setIn(['extensions', 'file_storage', 'directory'], stateDirectory);
  config.setIn(['service', 'telemetry', 'metrics', 'readers', 0, 'pull', 'exporter', 'prometheus'], {
    host: '127.0.0.1',
    port: metricsPort,
  });
  return config.toString();
}
