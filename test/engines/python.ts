// Spark and DuckDB in Python processes that stay for several tests. They listen on 127.0.0.1 only, and know only the test's S3 server.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync } from 'node:fs';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { duckdbForPython, sparkConnectors, sparkSource } from '../../scripts/tools/engines.ts';
import { findPython } from '../../scripts/tools/index.ts';
import type { Owner } from '../support/loggers.ts';
import { ACCESS_KEY, type S3Server, SECRET_KEY } from '../support/s3-server.ts';

/** Runs statements, and resolves with the value of an expression. */
export type Python = (statements: string, expression?: string) => Promise<unknown>;

const LOOP = `
import json, sys, traceback
answers, names = open(3, "w"), {}
for line in sys.stdin:
    statements, expression = json.loads(line)
    try:
        exec(statements, names)
        answer = {"value": eval(expression, names)}
    except Exception:
        answer = {"error": traceback.format_exc()}
    print(json.dumps(answer), file=answers, flush=True)
`;

async function startPython(owner: Owner, environment: Record<string, string>, cwd?: string): Promise<Python> {
  const env = { ...process.env, TZ: 'UTC', ...environment };
  const child = spawn(await findPython(), ['-c', LOOP], {
    cwd,
    env,
    stdio: ['pipe', 'ignore', 'inherit', 'pipe'],
  });
  const ended = once(child, 'close');
  owner.after(async () => {
    child.stdin.end();
    await ended;
  });
  const answers = createInterface({ input: child.stdio[3] })[Symbol.asyncIterator]();
  return async (statements, expression = 'None') => {
    child.stdin.write(`${JSON.stringify([statements, expression])}\n`);
    const { value, error } = JSON.parse((await answers.next()).value ?? '{"error":"Python has ended"}');
    assert.ok(!error, error);
    return value;
  };
}

export async function startDuckdb(owner: Owner, s3: S3Server): Promise<Python> {
  const python = await startPython(owner, {
    ...s3.environment,
    AWS_PROFILE: undefined,
    PYTHONPATH: await duckdbForPython(),
  });
  await python(`
import duckdb, s3fs
db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
db.register_filesystem(s3fs.S3FileSystem(endpoint_url="${s3.endpoint}", key="${ACCESS_KEY}", secret="${SECRET_KEY}"))`);
  return python;
}

/** These processes live for a minute, so the optimizing compiler would only cost time. */
const JVM = '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC';

export async function startSpark(owner: Owner, s3: S3Server): Promise<Python> {
  const source = await sparkSource();
  // Executors write into SPARK_HOME.
  const home = await mkdtemp(join(tmpdir(), 'distributed-logger-spark-'));
  owner.after(() => rm(home, { recursive: true, force: true, maxRetries: 5 }));
  for (const name of ['bin', 'jars']) await symlink(join(source, 'deps', name), join(home, name));
  const classPath = `${home}/jars/*:${await sparkConnectors()}/*`;
  const settings = {
    'spark.master': 'local-cluster[2,1,1024]',
    'spark.scheduler.minRegisteredResourcesRatio': '1',
    'spark.scheduler.maxRegisteredResourcesWaitingTime': '300s',
    'spark.cores.max': '2',
    'spark.ui.enabled': 'false',
    'spark.ui.showConsoleProgress': 'false',
    'spark.log.level': 'ERROR',
    'spark.sql.shuffle.partitions': '2',
    'spark.driver.extraClassPath': classPath,
    'spark.executor.extraClassPath': classPath,
    'spark.driver.extraJavaOptions': JVM,
    'spark.executor.extraJavaOptions': JVM,
    'spark.hadoop.fs.s3a.endpoint': s3.endpoint,
    'spark.hadoop.fs.s3a.endpoint.region': 'us-east-1',
    'spark.hadoop.fs.s3a.path.style.access': 'true',
    'spark.hadoop.fs.s3a.aws.credentials.provider': 'org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider',
    'spark.hadoop.fs.s3a.access.key': ACCESS_KEY,
    'spark.hadoop.fs.s3a.secret.key': SECRET_KEY,
  };
  const environment = {
    ...s3.environment,
    PYTHONPATH: [source, ...globSync(`${source}/lib/py4j-*.zip`)].join(':'),
    SPARK_HOME: home,
    SPARK_LOCAL_IP: '127.0.0.1',
    SPARK_LOCAL_HOSTNAME: '127.0.0.1',
  };
  const python = await startPython(owner, environment, home);
  await python(`
import atexit
from pyspark.sql import SparkSession
spark = SparkSession.builder.config(map=${JSON.stringify(settings)}).getOrCreate()
atexit.register(spark.stop)
tasks_of = lambda executor: spark._jsc.sc().statusStore().executorSummary(executor).totalTasks()`);
  return python;
}
