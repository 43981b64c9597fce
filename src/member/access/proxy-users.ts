/**
 * A proxy may log in as one of the group's ACL users, in place of the group's password. It then learns only the topology from the
 * members, and the servers apply that user's rules to its own commands. So it holds no secret that outlasts the user.
 */
import { subjectOf, type Assignment } from '../../instance/administration/config-changes.js';
import { INTERNAL_USER_PREFIX } from '../../instance/administration/member-protocol.js';
import type { Hashing } from '../../base/platform/platform.js';
import { DEFAULT_USER } from '../../engine/server/acl/acl.js';
import type { Keyring } from '../model/keyring.js';
import type { Report } from '../model/status-report.js';
import type { UserLogin } from '../model/internal-users.js';
import type { PeerResponse } from '../peers/protocol.js';
import { loginRules } from './config-file-users.js';
import type { ConfigLedger } from './config-ledger.js';

const NO_SECRET = '0'.repeat(64);

/** @param fileUsers the users of `--config`, which the ledger overrides */
export function isGroupUser(
  hash: Hashing,
  { changes }: Pick<ConfigLedger, 'changes'>,
  fileUsers: readonly Assignment[],
  { username, password }: UserLogin,
): boolean {
  if (username === DEFAULT_USER || username.startsWith(INTERNAL_USER_PREFIX)) return false;
  const subject = subjectOf('user', username);
  const inFile = fileUsers.find(([each]) => each === subject)?.[1];
  const rules = loginRules(changes.get(subject)?.words ?? inFile ?? []);
  return rules.includes('nopass') || rules.includes(`#${hash.sha256Hex(password)}`);
}

/** Reduces a response to the topology, for a proxy that has logged in as an ACL user. The remaining keyring only identifies the group. */
export function withoutSecrets({ report, stamp, routing }: PeerResponse, { origin }: Keyring): PeerResponse {
  return {
    report: topologyIn(report),
    stamp,
    routing: routing && { ...routing, passwordHashes: [] },
    secret: NO_SECRET,
    keyring: { origin, serial: 0, step: 'settled', secret: NO_SECRET, other: null, names: [] },
    outcome: null,
  };
}

function topologyIn(report: Report): Report {
  return {
    ...report,
    passwordHashes: [],
    passwordVerifiers: undefined,
    access: undefined,
    backup: undefined,
    signs: undefined,
    group: report.group && { ...report.group, signs: report.group.signs && [] },
    trouble: undefined,
    typedNotes: [],
    servers: report.servers.map(({ name, shard, view, hasData, isReady, isInDoubt }) => {
      return { name, shard, view, hasData, isReady, isInDoubt, appliedLedger: null };
    }),
  };
}
