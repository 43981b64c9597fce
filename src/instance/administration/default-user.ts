/** Protects the ACL user `default` of a group. Its passwords come from the member, and its permissions are shared by the group. */
import { requestOf } from '../../base/resp/command-writer.js';
import { DEFAULT_USER } from '../../engine/server/acl/acl.js';
import type { User } from '../../engine/server/acl/user.js';
import type { Server } from '../../engine/server/server.js';

/** Samples of the commands that `vedette status` and backups send as the user default. */
const NEEDED_AT_SERVER = [
  ...['ping', 'info', 'role', 'psync ? -1', 'replconf', 'config get *', 'config ckfailover', 'client list'],
  ...['multi', 'discard', 'set vedette:trial:0 0', 'acl list', 'acl dryrun default ping'],
];
const NEEDED_AT_NODE = [
  ...NEEDED_AT_SERVER,
  ...['cluster info', 'cluster nodes', 'cluster history', 'subscribe __vedette__:failover'],
  ...['exec', 'select 0', 'asking', 'cluster getkeysinslot 0 1', 'dump any-key', 'pexpiretime any-key'],
];
const NEEDED_AT_SENTINEL = [
  ...['ping', 'info', 'subscribe +switch-master', 'sentinel masters', 'sentinel myid', 'sentinel history'],
  ...['master', 'replicas', 'sentinels', 'ckquorum', 'ckfailover', 'get-master-addr-by-name'].map(
    (name) => `sentinel ${name} mymaster`,
  ),
];

export function isPasswordRule(rule: string): boolean {
  return rule === 'nopass' || rule.startsWith('#');
}

/** Advice if these rules of ACL SETUSER would harm the group; otherwise null. The command itself refuses invalid rules. */
export function adviceForDefaultUser(server: Server, rules: readonly string[]): string | null {
  const { acl } = server;
  const changed = acl.changedCopy(DEFAULT_USER, rules);
  if (typeof changed === 'string') return null;
  const reason = 'Backups and `vedette status` log in as the user default';
  if (!changed.enabled || passwordsOf(changed) !== passwordsOf(acl.defaultUser))
    return `${reason}. Change its password in --password-file, and give applications users of their own.`;
  const denied = neededAt(server).filter((line) => {
    const request = requestOf(line.split(' '));
    const command = server.commands.findCalled(request);
    return command !== undefined && acl.check(changed, command, request, 0) !== null;
  });
  if (denied.length === 0) return null;
  return `${reason}, and send commands like '${denied.join("', '")}'. Allow these, or give applications users of their own.`;
}

function neededAt({ mode, config }: Server): readonly string[] {
  if (mode === 'sentinel') return NEEDED_AT_SENTINEL;
  return config.values['cluster-enabled'] ? NEEDED_AT_NODE : NEEDED_AT_SERVER;
}

function passwordsOf(user: User): string {
  return user.rules().filter(isPasswordRule).sort().join();
}
