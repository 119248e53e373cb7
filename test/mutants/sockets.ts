// Faults that let the kernel's socket buffers exceed the memory limit, or that harm healthy clients to prevent it.
import { mutantsOf } from './faults.ts';

const MEMORY = 'src/memory/socket-memory.ts';
const CLIENT = 'src/memory/client-socket.ts';

const sockets = { tests: ['test/integration/memory/socket-memory.test.ts'] };
const logger = { tests: ['test/integration/logger/socket-buffers.test.ts'] };

export const SOCKET_MUTANTS = mutantsOf({
  'socket buffers are measured only by the poll': [
    MEMORY,
    'if (hasUsedRoom && !this.#isCrowded) this.#measure();',
    '',
    sockets,
  ],
  'socket buffers of other containers count': [
    MEMORY,
    'new Set(entries.map((entry) => entry.inode))',
    'rows.keys()',
    sockets,
  ],
  'socket buffers for receiving do not count': [
    MEMORY,
    'const UNREAD_FACTOR = 1.5;',
    'const UNREAD_FACTOR = 0;',
    sockets,
  ],
  'socket buffers of stalled readers are freed without need': [
    MEMORY,
    'Number(this.#heldBytes > keptBytes)',
    '1',
    sockets,
  ],
  'socket buffers are left to the kernel after a close': [
    CLIENT,
    'this.#owner.keeps(this, backlogBytes)',
    'false',
    sockets,
  ],
  'socket buffers of an evicted client are left to the kernel': [
    CLIENT,
    'this.handle.reset(done);',
    'this.#closeHandle(done);',
    sockets,
  ],
  'socket buffers of HTTP clients have no limit': [
    'src/api/server.ts',
    'service.memory.sockets?.govern(socket)',
    'void socket',
    logger,
  ],
  'socket buffers of Kafka clients have no limit': [
    'src/kafka/connection.ts',
    'options.memory.sockets?.govern(socket, (stall) => this.#evict(stall));',
    '',
    logger,
  ],
});
