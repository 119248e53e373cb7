// Faults that show one namespace's lines to another team, or let a removed right live on.
import { mutantsOf, unit } from './faults.ts';

const RIGHTS = 'src/security/rights.ts';
const IDENTIFY = 'src/security/identify.ts';
const reviews = unit('security/reviews');

export const ACCESS_MUTANTS = mutantsOf({
  "a rule for all topics opens pods' lines": [RIGHTS, '{ role, except: POD_TOPICS }', '{ role }', reviews],
  'a right waits for its review behind the denials': [
    RIGHTS,
    'isAllowed || denials-- > 0',
    'denials-- > 0',
    reviews,
  ],
  'rights outlive a silent API server': [
    RIGHTS,
    'this.#lease.isValid ? this.#permissions : leaseExpired()',
    'this.#permissions',
    reviews,
  ],
  'a proxy names a group of the system': [IDENTIFY, '!group.startsWith(RESERVED)', 'true', reviews],
  "dlog sends the kubeconfig's token to any pod with a logger's labels": [
    'src/cli/kube/login.ts',
    '(await isTrusted(api, account, signal))',
    'true',
    unit('cli/kube/login'),
  ],
});
