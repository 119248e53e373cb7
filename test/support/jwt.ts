// Tokens in the form of a JSON Web Token, with a signature that nobody checks, and the message in which Kafka's clients send one.
const part = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('base64url');

export const jwtOf = (claims: unknown): string => `${part({ alg: 'RS256' })}.${part(claims)}.c2lnbmF0dXJl`;

export const claimsOf = (token: string) =>
  JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString() || '{}');

export const bearerMessage = (token: string): Buffer => Buffer.from(`n,,\x01auth=Bearer ${token}\x01\x01`);
