// Runs the command line tools that come with Kafka.
import { execFile } from 'node:child_process';
import { findJava, kafkaJars } from '../../scripts/tools/index.ts';

export const TIMEOUT_MS = 120_000;
/** These processes are short-lived, so the optimizing compiler and a large heap would only cost time. */
export const JVM_OPTIONS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx512m'];
const MAX_OUTPUT_BYTES = 16 * 1024 * 1024;

/** Resolves with what the tool prints. Rejects if it fails. */
export async function tool(name: string, args: readonly string[], input = ''): Promise<string> {
  const command = [
    ...JVM_OPTIONS,
    '-cp',
    `${await kafkaJars()}/*`,
    `org.apache.kafka.tools.${name}`,
    ...args,
  ];
  const options = { timeout: TIMEOUT_MS, maxBuffer: MAX_OUTPUT_BYTES };
  const java = await findJava();
  return new Promise((resolve, reject) => {
    const child = execFile(java, command, options, (error, stdout, stderr) =>
      error === null ? resolve(stdout) : reject(new Error(`${name}: ${stderr}${stdout}`, { cause: error })),
    );
    child.stdin?.end(input);
  });
}
