/** The servers of `vedette up serve --shards`, for the observer. Each has the name and the state of the member that runs it. */
import { keySlot } from '../../../base/resp/key-slot.js';
import { formatAddress } from '../../../client/address.js';
import { parseClusterNodes, rangesOf } from '../../../client/cluster-nodes.js';
import type { ClientPlatform } from '../../../client/connection.js';
import { KeptConnection } from '../../../client/kept-connection.js';
import type { Reply } from '../../../client/reply.js';
import { OBSERVER_NAME } from '../../../base/resp/observers.js';
import type { ShardedLayout } from '../../../member/model/layout.js';
import { serverAddress, type MemberName } from '../../../member/model/member-list.js';
import type { LocalMember } from '../../../operations/monitoring/live/local-observer.js';
import { DEFAULT_TIMEOUT_MS } from '../../../operations/monitoring/reading/survey.js';
import type { Member } from '../../topologies/member.js';

interface ShardServer extends LocalMember {
  readonly member: Member;
  readonly connection: KeptConnection;
}

export class ShardServers {
  readonly all: readonly ShardServer[];

  constructor(
    platform: ClientPlatform,
    { names, members }: { readonly names: readonly MemberName[]; readonly members: readonly Member[] },
    layout: ShardedLayout,
  ) {
    this.all = layout.shards.flatMap(({ number }) =>
      members.map((member, index): ShardServer => {
        const address = serverAddress(names[index], { list: { isCluster: true }, shard: { number } });
        const connection = new KeptConnection(
          platform,
          address,
          { clientName: OBSERVER_NAME },
          DEFAULT_TIMEOUT_MS,
        );
        return {
          member,
          connection,
          name: member.name,
          role: member.role,
          engine: member.engine,
          address,
          announced: address,
          get state() {
            return member.state;
          },
          call: (...args) =>
            new Promise<Reply>((resolve, reject) =>
              connection
                .open()
                .ask(
                  args,
                  (error, reply) => (error === null ? resolve(reply) : reject(error)),
                  DEFAULT_TIMEOUT_MS,
                ),
            ),
        };
      }),
    );
  }

  get addresses(): string[] {
    return this.all.map(({ address }) => formatAddress(address));
  }

  /** The running member whose server owns this key; null during a failover. */
  async masterOf(key: string): Promise<Member | null> {
    const slot = keySlot(key);
    const running = this.all.filter(({ state }) => state === 'running');
    const outcomes = await Promise.allSettled(running.map((server) => server.call('CLUSTER', 'NODES')));
    const index = outcomes.findIndex(
      (outcome) =>
        outcome.status === 'fulfilled' &&
        parseClusterNodes(String(outcome.value)).some(
          (node) =>
            node.flags.has('myself') &&
            rangesOf(node).some(({ first, last }) => first <= slot && slot <= last),
        ),
    );
    return index === -1 ? null : running[index].member;
  }

  close(): void {
    for (const { connection } of this.all) connection.close();
  }
}
