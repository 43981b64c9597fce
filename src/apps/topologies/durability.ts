/** Durable groups: a master acknowledges a write when enough replicas have it too. docs/sentinel.md#durable-mode explains the mode. */
import type { Member } from './member.js';

export const ACKNOWLEDGEMENTS = 'min-replicas-to-acknowledge';

/**
 * How many replicas must have a write before it is acknowledged, so that any minority of the group may be lost.
 * @param serverCount the master and its replicas
 * @throws RangeError for a master without replicas
 */
export function acknowledgementsFor(serverCount: number): number {
  if (serverCount >= 2) return Math.floor(serverCount / 2);
  throw new RangeError(
    'A durable master needs replicas, because it acknowledges a write only when a replica has it too. ' +
      'Use two replicas for each master to tolerate the loss of one server',
  );
}

export function durableDirectives(isDurable: boolean | undefined, serverCount: number): readonly string[] {
  return isDurable === true ? [`${ACKNOWLEDGEMENTS} ${acknowledgementsFor(serverCount)}`] : [];
}

/**
 * Checks that all these servers are members of their durable group, or are not in durable mode. Until a replica is a member, its
 * acknowledgements do not count, and during a membership change the group may need a server that has just left.
 */
export async function membershipProblem(servers: readonly Member[]): Promise<string | null> {
  for (const server of servers.filter(isDurable)) {
    if ((await server.info('durable_is_member', 'replication')) !== '1') {
      return `${server.name} is not a member of its durable group yet`;
    }
    if ((await server.info('durable_members_changing', 'replication')) === '1') {
      return `${server.name} sees an incomplete membership change`;
    }
  }
  return null;
}

/** Null if a master acknowledges writes: always without durable mode, otherwise when it has enough replicas. */
export async function acknowledgingProblem(master: Member): Promise<string | null> {
  if (!isDurable(master)) return null;
  const count = Number((await master.info('durable_members_connected', 'replication')) ?? 0);
  const needed = Number(master.configured(ACKNOWLEDGEMENTS));
  return count >= needed
    ? null
    : `${master.name} has ${count} of ${needed} replicas that it needs for writes`;
}

/** Like {@link membershipProblem}, but also checks that the group has no other members. */
export async function durableGroupProblem(servers: readonly Member[]): Promise<string | null> {
  for (const server of servers.filter(isDurable)) {
    const count = await server.info('durable_members', 'replication');
    if (count !== String(servers.length)) {
      return `${server.name} counts ${count} of ${servers.length} members in its durable group`;
    }
  }
  return membershipProblem(servers);
}

/** Whether a server's configuration file put it into durable mode when it started. */
export function isDurable(server: Member): boolean {
  return Number(server.configured(ACKNOWLEDGEMENTS) ?? 0) > 0;
}
