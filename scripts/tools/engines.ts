// Spark and DuckDB, for test/engines.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { cached, run } from '../../src/tools/local-cluster/tools/tool.ts';
import { type Artifact, jarsOf, packagesOf, pip } from './kafka.ts';

const SPARK_VERSION = '4.3.0';
const CONNECTORS: readonly Artifact[] = [
  // The version of Hadoop in this Spark.
  ['org.apache.hadoop', 'hadoop-aws', '3.5.0'],
  ['org.apache.spark', 'spark-sql-kafka-0-10_2.13', SPARK_VERSION],
];

/** Resolves with a directory for PYTHONPATH, which has Spark in deps. PySpark has no wheel, and to build one would compress its jars for a minute, so it is only unpacked. */
export const sparkSource = (): Promise<string> =>
  cached(`spark-${SPARK_VERSION}`, async (directory) => {
    const archive = join(directory, `pyspark-${SPARK_VERSION}.tar.gz`);
    await pip('download', '--no-deps', '--dest', directory, `pyspark==${SPARK_VERSION}`);
    await run('tar', ['-xzf', archive, '--strip-components=1'], { cwd: directory, timeoutMs: 300_000 });
    await rm(archive);
  });

export const sparkConnectors = (): Promise<string> => jarsOf(`spark-connectors-${SPARK_VERSION}`, CONNECTORS);

/** Resolves with a directory for PYTHONPATH. DuckDB reads S3 through s3fs here, because its own extension is not on PyPI. */
export const duckdbForPython = (): Promise<string> => packagesOf(['duckdb==2.0.1', 's3fs==2027.1.0']);
