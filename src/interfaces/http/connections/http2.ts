// The API speaks HTTP/1.1 only. A client that insists on HTTP/2 is nearly always an exporter of OTLP over gRPC, which is the default of
// the Collector and of some SDKs. Its own error would say "protocol error", so both ends get the remedy.
import type { Socket } from 'node:net';
import type { RateLimitedLog } from '../../../common/lib/rate-limited-log.ts';

const REMEDY =
  'distributed-logger accepts OTLP over HTTP, not gRPC: set OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf, or use the exporter otlp_http of the Collector';

const PREFACE = 'PRI * HTTP/2.0';
const TLS_HANDSHAKE = 0x16;
/** Frame types and an error code of RFC 9113. */
const SETTINGS = 0x4;
const GOAWAY = 0x7;
const HTTP_1_1_REQUIRED = 0xd;
const FRAME_HEADER_BYTES = 9;

/** Of Node's HTTP parser, or of a TLS handshake. */
type ClientError = NodeJS.ErrnoException & { readonly rawPacket?: unknown };

/** Logs the remedy if the error comes from such a client. Returns the answer for one that has begun to speak HTTP/2; otherwise null. */
export function noticeHttp2(
  { code, rawPacket }: ClientError,
  { remoteAddress: client }: Socket,
  log: RateLimitedLog,
): Buffer | null {
  const packet = Buffer.isBuffer(rawPacket) ? rawPacket.toString('latin1') : '';
  const hasBegun = packet.startsWith(PREFACE);
  // A handshake on a port without TLS has the offered protocols in clear, each after its length.
  const offersOnlyHttp2 =
    packet.charCodeAt(0) === TLS_HANDSHAKE && packet.includes('\x02h2') && !packet.includes('http/1.1');
  if (hasBegun || offersOnlyHttp2 || code === 'ERR_SSL_NO_APPLICATION_PROTOCOL')
    log.warn('http2', { event: 'http2-refused', client }, `A client asked for HTTP/2. ${REMEDY}`);
  return hasBegun ? GO_AWAY : null;
}

function frame(type: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  header.writeUIntBE(payload.length, 0, 3);
  header[3] = type;
  return Buffer.concat([header, payload]);
}

/** No stream was processed. The text is the frame's debug data. */
const GO_AWAY = Buffer.concat([
  frame(SETTINGS, Buffer.alloc(0)),
  frame(GOAWAY, Buffer.from([0, 0, 0, 0, 0, 0, 0, HTTP_1_1_REQUIRED, ...Buffer.from(REMEDY)])),
]);
