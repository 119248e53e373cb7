// Loaded first by `npm test`: an older Node would only report a syntax error. It is found if the package `node` is
// missing, or was installed without its binary.
const NEEDED = 24;
if (Number.parseInt(process.versions.node, 10) < NEEDED) {
  process.stderr.write(
    `distributed-logger needs Node ${NEEDED} or later, and this is ${process.version}. In the repository, npm and npx use the Node that npm ci installs, if the install script of the package "node" may run and has a binary for this platform. Otherwise, install Node from https://nodejs.org.\n`,
  );
  process.exit(78); // EX_CONFIG
}
