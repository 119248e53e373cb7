// Bundles src/client, and what it shares with the loggers, into a module for the client and one for the pino transport. The package
// distributed-logger contains the same files, as dist/client.
export default {
  entry: ['../../src/client/index.ts', '../../src/client/pino.ts'],
  dts: true,
  // index.js and index.d.ts, not .mjs and .d.mts: package.json says that they are ES modules.
  fixedExtension: false,
  target: 'node26',
};
