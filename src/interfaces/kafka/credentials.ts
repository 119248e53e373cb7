// Reads the token from a client's SASL message. Both mechanisms can also name a user, which is ignored: the token alone decides.
import { membersIn } from '../../common/lib/shapes.ts';
import { LOGIN_REQUEST_MAX_BYTES } from './request-sizes.ts';

export const MECHANISMS = ['PLAIN', 'OAUTHBEARER'] as const;
export type Mechanism = (typeof MECHANISMS)[number];

/** Null if the message has another format. */
export function tokenIn(mechanism: Mechanism, message: Buffer): string | null {
  // A client that is logged in may send larger requests.
  if (message.length > LOGIN_REQUEST_MAX_BYTES) return null;
  return (mechanism === 'PLAIN' ? passwordIn : bearerIn)(message.toString('utf8'));
}

/** RFC 4616: an identity to act for, a user name and the password, separated by NUL. */
function passwordIn(message: string): string | null {
  const parts = message.split('\0');
  return parts.length === 3 ? (parts[2] ?? null) : null;
}

/** RFC 7628, 3.1: a header, and pairs such as `auth=Bearer TOKEN`, each ended by 0x01. Other pairs are extensions (KIP-342), and ignored. */
function bearerIn(message: string): string | null {
  if (!message.endsWith('\x01\x01')) return null;
  const [header = '', ...pairs] = message.slice(0, -2).split('\x01');
  if (!/^[ny],(a=[^,]*)?,$/.test(header) || !pairs.every((pair) => /^[A-Za-z]+=/.test(pair))) return null;
  const [auth = '', another] = pairs.filter((pair) => pair.startsWith('auth='));
  return another === undefined ? (/^auth=bearer +(\S+)\s*$/i.exec(auth)?.[1] ?? null) : null;
}

/** When a JSON Web Token says that it expires; null for other tokens. A TokenReview does not report this. */
export function expiryMsOf(token: string): number | null {
  const { exp } = membersIn(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString());
  return Number.isFinite(exp) ? (exp as number) * 1000 : null;
}
