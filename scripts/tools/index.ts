export { CONSUL_VERSION, type ConsulVersion } from '../../src/tools/local-cluster/tools/consul.ts';
export { run } from '../../src/tools/local-cluster/tools/tool.ts';
export { buildCollector } from './collector.ts';
export { goModule, runGo } from './go.ts';
export {
  buildGo,
  buildJava,
  fileConnectorJar,
  findJava,
  findKcat,
  findPython,
  findRsyslog,
  kafkaClientJar,
  kafkaForPython,
  kafkaJars,
  kafkaPythonSuite,
  mirrorMakerJars,
  springJars,
  streamsJars,
} from './kafka.ts';
export {
  findAlertmanager,
  findBusybox,
  findHelm,
  findKubeconform,
  findKubectl,
  findPrometheus,
  findPromtool,
  findSyslogNg,
  findVmalert,
} from './programs.ts';
export { composeSchema, kubernetesSchemas, skaffoldSchema } from './schemas.ts';
export { findSeaweedfs } from './seaweedfs.ts';
export {
  lokiClientsForNode,
  lokiHandlerForPython,
  openTelemetryForNode,
  openTelemetryForPython,
} from './shippers.ts';
