// Node's HTTP module without its WebSocket export. An ES import of 'node:http' reads every export, and that one makes Node load a second HTTP
// client, which takes 13 MiB in every program.
import type * as Http from 'node:http';

export const { Agent, STATUS_CODES, ServerResponse, createServer, get } =
  process.getBuiltinModule('node:http');
export type Agent = Http.Agent;
