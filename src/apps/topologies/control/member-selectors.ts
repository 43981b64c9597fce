/** Finds the members that a text names: by name, by address or by role. */
import { formatAddress } from '../../../client/address.js';
import { pushAll } from '../../../base/platform/arrays.js';
import { CLIENTS, type Party } from '../../../base/platform/embedded/index.js';
import { LabError } from '../errors.js';
import type { Member } from '../member.js';
import { running } from './roles.js';
import type { TopologyControl } from './topology-control.js';

const ROLES = 'master, master:KEY, replica, replica:KEY, replicas, sentinel or sentinels';

/**
 * Resolves targets to members. All roles are resolved before the caller applies a fault to the first member.
 * @throws LabError UNKNOWN_MEMBER, NOT_READY
 */
export async function membersOf(control: TopologyControl, targets: readonly string[]): Promise<Member[]> {
  const members: Member[] = [];
  for (const target of targets) pushAll(members, await membersNamed(control, target));
  return [...new Set(members)];
}

/** Like {@link membersOf}, but also accepts `clients`, which stands for all processes that are not members. */
export async function partiesOf(control: TopologyControl, targets: readonly string[]): Promise<Party[]> {
  const members = await membersOf(
    control,
    targets.filter((target) => target !== CLIENTS),
  );
  return [...members.map(({ name }) => name), ...(targets.includes(CLIENTS) ? [CLIENTS] : [])];
}

/** The key in `master:KEY`, or an empty one for `master`. Null for any other target. */
export function keyOfMaster(target: string): string | null {
  const [role, key] = roleAndKey(target);
  return role === 'master' ? key : null;
}

async function membersNamed(control: TopologyControl, target: string): Promise<readonly Member[]> {
  const { topology, roles } = control;
  const named = target
    .split(',')
    .map((part) =>
      topology.members.find(
        (member) =>
          member.name === part ||
          [topology.clientAddressOf(member), member.announced]
            .map((each) => formatAddress(each))
            .includes(part),
      ),
    );
  if (named.every((member) => member !== undefined)) return named;
  const [role, key] = roleAndKey(target);
  switch (role) {
    case 'master':
      return [await control.master(key)];
    case 'replica':
    case 'replicas':
      return runningOf(await roles.replicasOf(await roles.master(key)), role);
    case 'sentinel':
    case 'sentinels':
      return runningOf(
        topology.members.filter((member) => member.role === 'sentinel'),
        role,
      );
    default: {
      const names = topology.members.map(({ name }) => name).join(', ');
      throw new LabError(
        'UNKNOWN_MEMBER',
        `There is no member '${target}'. Name one of ${names}, or ${ROLES}`,
      );
    }
  }
}

/** @param role a role in the singular names only the first running member */
function runningOf(members: readonly Member[], role: string): readonly Member[] {
  const found = running(members);
  if (found.length === 0) throw new LabError('NOT_READY', `No ${role.replace(/s$/, '')} is running`);
  return role.endsWith('s') ? found : found.slice(0, 1);
}

function roleAndKey(target: string): [role: string, key: string] {
  const colon = target.indexOf(':');
  return colon === -1 ? [target, ''] : [target.slice(0, colon), target.slice(colon + 1)];
}
