/**
 * Further masters for the sentinels of a world, with one replica each. They are no members of the world, so clients, faults and
 * the checkers of data leave them alone.
 */
import type { LogLevel } from '../../../src/base/log/logger.js';
import { SimulatedMember, UNOBSERVED } from './simulated-member.js';
import {
  SERVER_PORT,
  basicServerLines,
  type SentinelSettings,
  type SimulatedSentinels,
} from './simulated-sentinels.js';

export function otherMasterNames(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `other-${index + 1}`);
}

export class OtherMasters {
  /** The two servers of each group, by the name under which sentinels monitor it. */
  private readonly groups = new Map<string, readonly SimulatedMember[]>();

  constructor(private readonly world: SimulatedSentinels) {}

  start(count: number, logLevel: LogLevel): void {
    const { virtualWorld } = this.world;
    for (const group of otherMasterNames(count)) {
      const servers = ['a', 'b'].map((letter) => {
        const lines = basicServerLines(letter === 'a' ? null : this.world.address(`${group}-a`));
        const definition = {
          name: `${group}-${letter}`,
          kind: 'server',
          port: SERVER_PORT,
          lines,
          logLevel,
        } as const;
        return new SimulatedMember(virtualWorld, definition, UNOBSERVED);
      });
      for (const server of servers) server.start();
      this.groups.set(group, servers);
    }
  }

  /** The lines with which a sentinel monitors all groups. */
  sentinelLines({ quorum = 2, downAfterMs = 1000, failoverTimeoutMs = 10_000 }: SentinelSettings): string[] {
    return [...this.groups].flatMap(([group, [master, replica]]) => [
      `sentinel monitor ${group} ${master.address} ${SERVER_PORT} ${quorum}`,
      `sentinel known-replica ${group} ${replica.address} ${SERVER_PORT}`,
      `sentinel down-after-milliseconds ${group} ${downAfterMs}`,
      `sentinel failover-timeout ${group} ${failoverTimeoutMs}`,
    ]);
  }

  /** Kills the servers that are masters now. Returns a function that starts them again. */
  killAll(): () => void {
    const masters = [...this.groups.values()]
      .flat()
      .filter(({ dataService }) => dataService?.replication.asReplica === null);
    for (const master of masters) master.kill();
    return () => masters.forEach((master) => master.start());
  }

  /** The reason why a group is not healthy for a sentinel that should know this many peers; null if all are healthy. */
  findProblem(sentinelName: string, peers: number): string | null {
    const sentinel = this.world.member(sentinelName).sentinelService?.sentinel;
    for (const [group, servers] of this.groups) {
      const masters = servers.filter(
        ({ dataService }) => dataService?.replication.asReplica?.link.isUp !== true,
      );
      if (masters.length !== 1) return `${group} has no master with a replica`;
      const known = sentinel?.masters.get(group);
      if (known?.address.ip !== masters[0].address)
        return `${sentinelName} does not know the master of ${group}`;
      if (known.suspected || known.failoverInProgress) return `${sentinelName} is not done with ${group}`;
      if (known.peers.size < peers) return `${sentinelName} knows ${known.peers.size} sentinels of ${group}`;
    }
    return null;
  }
}
