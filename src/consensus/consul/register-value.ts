// Parses and encodes the register's value in Consul, which is JSON. Every field is checked in both directions. An invalid value is an error
// that an operator must resolve, because a leader elected by a misread register could lose records.

import { isObject, whole } from '../../common/lib/shapes.ts';
import { MEMBERS_MAX } from '../../common/limits.ts';
import type { Member, MembersVersion } from '../replica/index.ts';
import { RegisterMalformed } from './errors.ts';
import type { LeaderEntry, RegisterValue } from './types.ts';

/** Stored data: the earliest registers have no `membersVersion`. */
type Unversioned = Omit<RegisterValue, 'membersVersion'> & { readonly membersVersion?: MembersVersion };

/** Throws RegisterMalformed, which names the key and the first problem. */
export function parseRegister(text: string, key: string, index: number): RegisterValue {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    throw new RegisterMalformed(key, index, 'it is not JSON');
  }
  const problem = problemOf(parsed);
  if (problem !== null) throw new RegisterMalformed(key, index, problem);
  const { epoch, leader, members, membersVersion, revision } = parsed as Unversioned;
  return {
    epoch,
    leader: leaderOf(leader),
    members: members.map(memberOf),
    membersVersion: versionOf(membersVersion ?? { epoch: 0, revision: 0 }),
    revision,
  };
}

/** Encodes the value for Consul's transactions. Throws RangeError for a value that no logger could read. */
export function encodeRegister({ epoch, leader, members, membersVersion, revision }: RegisterValue): string {
  const value = {
    epoch,
    leader: leaderOf(leader),
    members: members.map(memberOf),
    membersVersion: versionOf(membersVersion),
    revision,
  };
  const problem = problemOf(value);
  if (problem !== null) throw new RangeError(`the value is not a valid register: ${problem}`);
  return Buffer.from(JSON.stringify(value)).toString('base64');
}

const leaderOf = ({ id, incarnation, api, peer }: LeaderEntry): LeaderEntry => ({
  id,
  incarnation,
  api,
  peer,
});
const versionOf = ({ epoch, revision }: MembersVersion): MembersVersion => ({ epoch, revision });
const memberOf = ({ id, uid, peer }: Member): Member => ({ id, uid, peer });

function problemOf(value: unknown): string | null {
  if (!isObject(value)) return 'it is not an object';
  if (!whole(value.epoch) || value.epoch === 0) return 'epoch is not a whole number above 0';
  if (!whole(value.revision)) return 'revision is not a whole number';
  const { leader, members, membersVersion } = value;
  if (membersVersion !== undefined && !isVersion(membersVersion))
    return 'membersVersion lacks a whole epoch or revision';
  if (!hasTexts(leader, ['id', 'incarnation', 'api', 'peer']))
    return 'leader lacks id, incarnation, api or peer';
  if (!Array.isArray(members) || members.length === 0)
    return 'members is not a list with at least one member';
  if (members.length > MEMBERS_MAX) return `members is longer than ${MEMBERS_MAX}`;
  if (!members.every((member) => hasTexts(member, ['id', 'uid', 'peer'])))
    return 'a member lacks id, uid or peer';
  if (new Set(members.map(({ id }) => id)).size < members.length) return 'two members have the same id';
  if (new Set(members.map(({ uid }) => uid)).size < members.length) return 'two members have the same uid';
  return null;
}

const isVersion = (value: unknown): boolean => isObject(value) && whole(value.epoch) && whole(value.revision);

const hasTexts = (value: unknown, names: readonly string[]): boolean =>
  isObject(value) && names.every((name) => typeof value[name] === 'string' && value[name] !== '');
