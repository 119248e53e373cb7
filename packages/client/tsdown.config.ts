// Bundles src/client, and what it shares with the loggers, into a module for the client and one for the pino transport. The package
// distributed-logger contains the same files, as dist/client.
export default {
  entry: ['../../src/client/index.ts', '../../src/client/pino.ts'],
  dts: true,
  // index.js and index.d.ts, not .mjs and .d.mts: package.json says that they are ES modules.
  fixedExtension: false,
  // An older Node must be able to parse the module, or it never gets to say that it is too old.
  target: 'node18',
  // The transport itself must load on any Node, since its failure would end the application. It reports that the shipper does not.
  banner: ({ fileName }: { fileName: string }) =>
    /^(index|shipper)\b/.test(fileName) ? { js: "import './need-node-22.js';" } : undefined,
  copy: 'need-node-22.js',
};
