// Clients of Kafka for test/kafka: Kafka's own in Java with its tools, those for Python and Go, and programs that are built on them.
import { createHash } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cached, findTool, run, type Tool } from '../../src/tools/local-cluster/tools/tool.ts';
import { DISTRIBUTION, unpackPackages } from './apt.ts';
import { runGo } from './go.ts';

const KAFKA_VERSION = '4.4.0';
/** The release whose requests src/interfaces/kafka implements. 4.4 adds ApiVersions 5 and DeleteGroups 3, which its clients do not insist on. */
const PROTOCOL_VERSION = '4.3.2';
const SPRING_VERSION = '4.2.1';
const KAFKA_PYTHON_VERSION = '3.0.13';
const KAFKA_PYTHON = `kafka-python==${KAFKA_PYTHON_VERSION}`;
const DOWNLOAD_TIMEOUT_MS = 300_000;
const BUILD_TIMEOUT_MS = 120_000;

const maven: Tool = {
  command: 'mvn',
  variable: 'MVN_BIN',
  install: 'Maven 3.10 or later (https://maven.apache.org/download.cgi)',
  sources: [],
};
const java: Tool = {
  command: 'java',
  variable: 'JAVA_BIN',
  install: 'a JDK, 25 or later (https://adoptium.net)',
  sources: [],
};

const javac: Tool = { ...java, command: 'javac', variable: 'JAVAC_BIN' };
const python: Tool = {
  command: 'python3',
  variable: 'PYTHON_BIN',
  install: 'the Python that .python-version names, with pip (https://www.python.org/downloads)',
  sources: [],
};
const kcat: Tool = {
  command: 'kcat',
  variable: 'KCAT_BIN',
  install: 'kcat (Debian: apt-get install kcat)',
  sources: [],
};

export type Artifact = readonly [group: string, name: string, version: string];

const KAFKA: readonly Artifact[] = [
  ['org.apache.kafka', 'kafka_2.13', KAFKA_VERSION],
  ['org.apache.kafka', 'kafka-tools', KAFKA_VERSION],
  // The version of SLF4J in this Kafka.
  ['org.slf4j', 'slf4j-nop', '1.7.36'],
];
const STREAMS: readonly Artifact[] = [
  ['org.apache.kafka', 'kafka-streams', KAFKA_VERSION],
  // Maven Central has no later release. It comes last, so that Maven takes the libraries of the line above.
  ['org.apache.kafka', 'kafka-streams-examples', '4.3.1'],
];
const PROTOCOL: readonly Artifact[] = [['org.apache.kafka', 'kafka-clients', PROTOCOL_VERSION]];
const FILE_CONNECTORS: readonly Artifact[] = [['org.apache.kafka', 'connect-file', KAFKA_VERSION]];
const MIRROR_MAKER: readonly Artifact[] = [['org.apache.kafka', 'connect-mirror', KAFKA_VERSION]];
const SPRING: readonly Artifact[] = [
  ['org.springframework.boot', 'spring-boot-starter-kafka', SPRING_VERSION],
];

const pythonPackages = ['confluent-kafka==2.16.2', KAFKA_PYTHON];
const suitePackages = [
  'pytest==9.2.0',
  'pytest-timeout==2.4.0',
  // It has no wheel for Python 3.15, so .python-version names 3.14.
  'lz4==4.4.5',
  'python-snappy==0.7.3',
  'xxhash==4.1.0',
  'zstandard==0.26.0',
];
const RSYSLOG = ['rsyslog', 'rsyslog-kafka', 'libestr0', 'libfastjson4', 'librdkafka1'];

const projectOf = (artifacts: readonly Artifact[]): string => `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>distributed-logger</groupId>
  <artifactId>kafka</artifactId>
  <version>1</version>
  <dependencies>
${artifacts.map(([group, name, version]) => `    <dependency><groupId>${group}</groupId><artifactId>${name}</artifactId><version>${version}</version></dependency>`).join('\n')}
  </dependencies>
</project>
`;

/** Resolves with a directory of these jars and those that they need. */
export const jarsOf = (name: string, artifacts: readonly Artifact[]): Promise<string> =>
  cached(name, async (directory) => {
    const pom = join(directory, 'pom.xml');
    await writeFile(pom, projectOf(artifacts));
    const goal = ['dependency:copy-dependencies', `-DoutputDirectory=${directory}`];
    await run(await findTool(maven), ['--quiet', '--batch-mode', '--strict-checksums', '-f', pom, ...goal], {
      timeoutMs: DOWNLOAD_TIMEOUT_MS,
    });
  });

/** The client, the tools, the broker and Connect. */
export const kafkaJars = (): Promise<string> => jarsOf(`kafka-${KAFKA_VERSION}`, KAFKA);
export const streamsJars = (): Promise<string> => jarsOf(`kafka-streams-${KAFKA_VERSION}`, STREAMS);
export const fileConnectorJar = async (): Promise<string> =>
  join(
    await jarsOf(`kafka-connect-file-${KAFKA_VERSION}`, FILE_CONNECTORS),
    `connect-file-${KAFKA_VERSION}.jar`,
  );
/** Only adds to `kafkaJars`. */
export const mirrorMakerJars = (): Promise<string> => jarsOf(`kafka-mirror-${KAFKA_VERSION}`, MIRROR_MAKER);
export const springJars = (): Promise<string> => jarsOf(`spring-kafka-${SPRING_VERSION}`, SPRING);

/** The jar with the definitions of the messages. */
export const kafkaClientJar = async (): Promise<string> =>
  join(await jarsOf(`kafka-clients-${PROTOCOL_VERSION}`, PROTOCOL), `kafka-clients-${PROTOCOL_VERSION}.jar`);

export const findJava = (): Promise<string> => findTool(java);

/** Resolves with the interpreter itself. pyenv's `python3` would not follow .python-version in a directory outside the repository. */
export const findPython = async (): Promise<string> =>
  run(await findTool(python), ['-c', 'import sys; print(sys.executable, end="")'], {
    cwd: import.meta.dirname,
  });

export const findKcat = (): Promise<string> => findTool(kcat);

export async function pip(command: string, ...parameters: string[]): Promise<void> {
  const options = ['--quiet', '--disable-pip-version-check'];
  await run(await findPython(), ['-m', 'pip', command, ...options, ...parameters], {
    timeoutMs: DOWNLOAD_TIMEOUT_MS,
  });
}

/** Resolves with a directory of Python packages, for PYTHONPATH. Their native code fits only one version of Python. */
export async function packagesOf(packages: readonly string[]): Promise<string> {
  const version = await run(await findPython(), ['--version']);
  return cached(`kafka-python-${hashOf(version, ...packages)}`, (directory) =>
    pip('install', '--only-binary', ':all:', '--target', directory, ...packages),
  );
}

export const kafkaForPython = (): Promise<string> => packagesOf(pythonPackages);

/** Resolves with the directory of kafka-python's source, which has its tests, and with the packages that they need. */
export async function kafkaPythonSuite(): Promise<{ readonly source: string; readonly packages: string }> {
  const source = await cached(`kafka-python-source-${KAFKA_PYTHON_VERSION}`, async (directory) => {
    await pip('download', '--no-deps', '--no-binary', 'kafka-python', '--dest', directory, KAFKA_PYTHON);
    await run('tar', ['-xzf', `kafka_python-${KAFKA_PYTHON_VERSION}.tar.gz`, '--strip-components=1'], {
      cwd: directory,
    });
  });
  return { source, packages: await packagesOf(suitePackages) };
}

/** Compiles one file against a directory of jars, Kafka's by default, and resolves with the class path. */
export async function buildJava(source: string, directoryOfJars?: string): Promise<string> {
  const jars = `${directoryOfJars ?? (await kafkaJars())}/*`;
  const classes = await cached(`kafka-java-${hashOf(await readFile(source, 'utf8'))}`, async (directory) => {
    await run(await findTool(javac), ['-cp', jars, '-d', directory, source], { timeoutMs: BUILD_TIMEOUT_MS });
  });
  return `${classes}:${jars}`;
}

/** Resolves with the command. rsyslog cannot be installed beside syslog-ng, which other tests need, so it is only unpacked. */
export async function findRsyslog(): Promise<readonly string[]> {
  const tree = await cached(`rsyslog-${DISTRIBUTION}`, (directory) => unpackPackages(RSYSLOG, directory));
  const [multiarch = ''] = (await readdir(join(tree, 'usr/lib'))).filter((name) => name.includes('-linux-'));
  const libraries = join(tree, 'usr/lib', multiarch);
  return [
    'env',
    `LD_LIBRARY_PATH=${libraries}`,
    join(tree, 'usr/sbin/rsyslogd'),
    '-M',
    join(libraries, 'rsyslog'),
  ];
}

/** Builds the commands of the Go module in `source`, and resolves with the directory that contains them. */
export async function buildGo(source: string, commands: readonly string[]): Promise<string> {
  const files = ['go.mod', 'go.sum', ...commands.map((command) => `${command}/main.go`)];
  const contents = await Promise.all(files.map((file) => readFile(join(source, file), 'utf8')));
  return cached(`kafka-go-${hashOf(...contents)}`, async (directory) => {
    await runGo(['build', '-C', source, '-o', `${directory}/`, './...']);
  });
}

export const hashOf = (...texts: readonly string[]): string =>
  createHash('sha256').update(texts.join('\0')).digest('hex').slice(0, 12);
