/** Checks whether a topology is ready. Each function returns the first problem as text, or null. */
import { elementsOf, fieldsOf, type Reply } from '../../client/reply.js';
import type { Member } from './member.js';

/** Checks that every replica is in sync with the master, on both sides. */
export async function replicationProblem(
  master: Member,
  replicas: readonly Member[],
): Promise<string | null> {
  for (const replica of replicas) {
    const [role, , port, state] = elementsOf(await replica.call('ROLE'));
    if (role !== 'slave' || port !== master.address.port || state !== 'connected') {
      return `${replica.name} is ${String(role)} of port ${String(port)}, ${String(state)}`;
    }
  }
  const [role, , attached] = elementsOf(await master.call('ROLE'));
  if (role !== 'master') return `${master.name} is ${String(role)}`;
  const count = Array.isArray(attached) ? attached.length : 0;
  return count === replicas.length ? null : `${master.name} has ${count} of ${replicas.length} replicas`;
}

export interface ExpectedTopology {
  readonly masterName: string;
  readonly replicas: number;
  /** The number of sentinels, including the one that is queried. */
  readonly sentinels: number;
}

/** Checks that a sentinel sees a healthy master, all replicas in sync, and all other sentinels. */
export async function sentinelProblem(sentinel: Member, expected: ExpectedTopology): Promise<string | null> {
  const { masterName } = expected;
  const [master, replicas, sentinels] = await Promise.all([
    sentinel.call('SENTINEL', 'MASTER', masterName),
    sentinel.call('SENTINEL', 'REPLICAS', masterName),
    sentinel.call('SENTINEL', 'SENTINELS', masterName),
  ]);
  return (
    unhealthy(sentinel, [master], 1, 'master') ??
    unhealthy(sentinel, elementsOf(replicas), expected.replicas, 'slave') ??
    unhealthy(sentinel, elementsOf(sentinels), expected.sentinels - 1, 'sentinel')
  );
}

/** An instance is healthy if its only flag is its role, and for a replica if its link to the master is up. */
function unhealthy(
  sentinel: Member,
  instances: readonly Reply[],
  count: number,
  role: string,
): string | null {
  if (instances.length !== count) return `${sentinel.name} knows ${instances.length} of ${count} ${role}s`;
  for (const instance of instances) {
    const fields = fieldsOf(instance);
    // Valkey keeps `master_down` on the other sentinels after a failover, although the flag was about the former master.
    const flags = fields?.get('flags')?.replace(',master_down', '');
    const name = `${role} ${fields?.get('name')}`;
    if (flags !== role) return `${sentinel.name} sees ${name} as ${flags}`;
    if (role === 'slave' && fields?.get('master-link-status') !== 'ok') {
      return `${sentinel.name} sees ${name} without a link to the master`;
    }
  }
  return null;
}
