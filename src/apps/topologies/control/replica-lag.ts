/** Compares a replica with its master, by the replies of both. */
import { elementsOf } from '../../../client/reply.js';
import type { Member } from '../member.js';

type Server = Pick<Member, 'name' | 'announced' | 'call'>;

/** The problem as text, or null if the replica follows the master and has its whole stream. */
export async function lagOf(master: Server, replica: Server): Promise<string | null> {
  const [role, offset] = elementsOf(await master.call('ROLE'));
  if (role !== 'master') return `${master.name} is ${String(role)}`;
  const [replicaRole, , port, state, replicaOffset] = elementsOf(await replica.call('ROLE'));
  if (replicaRole !== 'slave' || port !== master.announced.port) {
    return `${replica.name} does not follow ${master.name}`;
  }
  if (state !== 'connected') return `${replica.name} is not in sync: ${String(state)}`;
  return Number(replicaOffset) >= Number(offset)
    ? null
    : `${replica.name} is at ${String(replicaOffset)} of ${String(offset)}`;
}
