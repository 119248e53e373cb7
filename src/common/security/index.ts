// Who a client is, what it may do, and the audit of that; certificates and secrets in files, which may change while a program runs.
export { Audit, type AuditEntry, type AuditKind } from './audit.ts';
export { AuditTrail } from './audit-trail.ts';
export { type Certificate, readAuthorities, readCertificate } from './certificates.ts';
export {
  type ConsulTrust,
  consulTrustOf,
  type Followed,
  followFile,
  followSetting,
} from './followed.ts';
export { type Authorities, identify } from './identify.ts';
export {
  type AccessRole,
  ALL_TOPICS,
  GROUPS,
  type Identity,
  isPrefix,
  METRICS,
  type Need,
  needToDelete,
  Permissions,
  REALM,
  ROLES,
  selects,
} from './permissions.ts';
export { inOrder } from './preparing.ts';
export { readRemoteTokens } from './remote-tokens.ts';
export { Reviews } from './reviews.ts';
export { type RemoteTokens, readTokens, Tokens, tokenWith } from './tokens.ts';
