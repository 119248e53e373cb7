// Estimates the least memory of an idle logger: Node, four of the five libraries that a logger needs, and a thread that
// sends heartbeats, without any code of the product. Prints its resident memory. Run it with the image's variables:
//   LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=narenas:2 node --max-semi-space-size=8 test/bench/bare-logger.cjs
const { Worker } = require('node:worker_threads');

const SETTLE_MS = 25_000;
const HEARTBEATS = `
  const net = require('node:net');
  const server = net.createServer((socket) => socket.resume()).listen(0, '127.0.0.1', () => {
    const socket = net.connect(server.address().port, '127.0.0.1');
    setInterval(() => socket.write('beat'), 25);
  });`;

new Worker(HEARTBEATS, { eval: true, resourceLimits: { maxYoungGenerationSizeMb: 8 } });
require('pino')().info('started');
require('prom-client').collectDefaultMetrics();
const noSchemas = () => () => {};
const app = require('fastify')({
  schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
});
app.get('/v1/status/leader', async () => ({}));
app.listen({ host: '127.0.0.1', port: 0 }).then(() => {
  const Consul = require('consul');
  const consul = new Consul({ port: app.server.address().port });
  setInterval(() => consul.status.leader(), 1000);
});
setTimeout(() => {
  console.log(`${Math.round(process.memoryUsage.rss() / 2 ** 20)} MiB`);
  process.exit();
}, SETTLE_MS);
