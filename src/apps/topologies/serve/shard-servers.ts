/** The servers of a local `vedette serve` group with shards, for the observer. Each has the name and the state of the member that runs it. */
import { formatAddress } from '../../../client/address.js';
import { parseClusterNodes, rangesOf } from '../../../client/cluster-nodes.js';
import { replyOrError, type ClientPlatform } from '../../../client/connection.js';
import { ReusableConnection } from '../../../client/reusable-connection.js';
import { isError } from '../../../base/platform/is-error.js';
import { OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import type { ShardedLayout } from '../../../member/model/shard-layout.js';
import { serverAddress, type MemberName } from '../../../member/model/member-list.js';
import type { LocalMember } from '../../../operations/monitoring/live/local-topology.js';
import { DEFAULT_TIMEOUT_MS } from '../../../operations/monitoring/reading/topology-survey.js';
import { coversSlot } from '../cluster/cluster-view.js';
import { running } from '../control/roles.js';
import type { Member, MemberState } from '../member.js';
import type { Topology } from '../topology.js';

export interface ShardServer extends LocalMember {
  readonly state: MemberState;
  readonly shard: number;
  readonly member: Member;
  readonly connection: ReusableConnection;
}

export class ShardServers {
  readonly all: readonly ShardServer[];

  constructor(
    platform: ClientPlatform,
    {
      names,
      members,
      serverCredentials,
    }: Pick<Topology, 'members' | 'serverCredentials'> & { readonly names: readonly MemberName[] },
    layout: ShardedLayout,
  ) {
    this.all = layout.shards.flatMap(({ number }) =>
      members.map((member, index): ShardServer => {
        const address = serverAddress(names[index], { list: { isCluster: true }, shard: { number } });
        const connection = new ReusableConnection(
          platform,
          address,
          { clientName: OBSERVER_NAME, ...serverCredentials },
          DEFAULT_TIMEOUT_MS,
        );
        return {
          shard: number,
          member,
          connection,
          name: member.name,
          role: member.role,
          engine: member.engine,
          address: { host: member.address.host, port: address.port },
          announced: address,
          get state() {
            return member.state;
          },
          async call(...args) {
            const reply = await replyOrError(connection.open(), args, DEFAULT_TIMEOUT_MS);
            if (isError(reply)) throw reply;
            return reply;
          },
        };
      }),
    );
  }

  get addresses(): string[] {
    return this.all.map(({ announced }) => formatAddress(announced));
  }

  /** The running server that claims this slot with the greatest epoch; null during a failover. */
  async ownerOf(slot: number): Promise<ShardServer | null> {
    const claims = await Promise.all(
      running(this.all).map(async (server) => {
        // The server of a member that has just started may not listen yet.
        const [reply] = await Promise.allSettled([server.call('CLUSTER', 'NODES')]);
        const view = reply.status === 'fulfilled' ? parseClusterNodes(String(reply.value)) : [];
        const itself = view.find(({ flags }) => flags.has('myself'));
        return itself !== undefined && coversSlot(itself, slot)
          ? [{ server, epoch: itself.configEpoch }]
          : [];
      }),
    );
    return claims.flat().sort((a, b) => b.epoch - a.epoch)[0]?.server ?? null;
  }

  /** One slot of each shard that a running server knows. */
  async firstSlots(): Promise<number[]> {
    const [server] = running(this.all);
    const view = server === undefined ? [] : parseClusterNodes(String(await server.call('CLUSTER', 'NODES')));
    return view.flatMap((node) => rangesOf(node).at(0)?.first ?? []);
  }

  close(): void {
    for (const { connection } of this.all) connection.close();
  }
}
