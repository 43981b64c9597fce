/** The roles of the members of a local `vedette serve` group. The master of a key is the member whose server owns it. */
import { ClientConnection } from '../../../client/connection.js';
import { infoFields } from '../../../client/info.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { addressOf } from '../../../member/model/member-list.js';
import { lagOf } from '../control/replica-lag.js';
import { flushMasters, running, type Roles } from '../control/roles.js';
import { LabError } from '../errors.js';
import type { Member } from '../member.js';
import { noteTextsOf } from '../../../member/model/status-report.js';
import type { ServeGroupTopology } from './serve-group-topology.js';
import type { ShardServers } from './shard-servers.js';

const REQUEST_TIMEOUT_MS = 10_000;

export class ServeGroupRoles implements Roles {
  /** The recorded master of one slot of each shard. */
  private readonly known = new Map<number, Member>();

  /** @param slots one slot of each shard */
  private constructor(
    private readonly topology: ServeGroupTopology,
    private readonly slots: readonly number[],
  ) {}

  static async of(topology: ServeGroupTopology, firstKey: string): Promise<ServeGroupRoles> {
    return new ServeGroupRoles(topology, [
      keySlot(firstKey),
      ...((await topology.shardServers?.firstSlots()) ?? []),
    ]);
  }

  async master(key: string): Promise<Member> {
    const master = await this.ownerOf(keySlot(bytesFromText(key)));
    if (master === null) throw new LabError('NOT_READY', 'No running member is the master');
    return master;
  }

  async masters(): Promise<readonly Member[]> {
    const owners = await Promise.all(this.slots.map((slot) => this.ownerOf(slot)));
    return [...new Set(owners)].filter((owner) => owner !== null);
  }

  replicasOf(master: Member): Promise<readonly Member[]> {
    return Promise.resolve(this.topology.members.filter((member) => member !== master));
  }

  async recordMasters(): Promise<void> {
    for (const slot of this.slots) {
      const owner = await this.ownerOf(slot);
      if (owner !== null) this.known.set(slot, owner);
    }
  }

  async successor(): Promise<Member | string> {
    let successor: Member | null = null;
    for (const [slot, before] of this.known) {
      const owner = await this.ownerOf(slot);
      if (owner === null) return `no running member is the master of slot ${slot}`;
      if (owner !== before) successor ??= owner;
    }
    return successor ?? 'every master is where it was';
  }

  async convergenceProblem(): Promise<string | null> {
    const { topology } = this;
    const members = running(topology.members);
    for (const member of members) {
      const report = await topology.reportOf(member);
      if (!report.isReady) return `${member.name} is not ready. ${noteTextsOf(report).join(' ')}`.trimEnd();
    }
    if (topology.shardServers !== null) return this.shardConvergenceProblem(topology.shardServers);
    const master = await this.ownerOf(0);
    if (master === null) return 'no running member is the master';
    const lags = await Promise.all(
      members.filter((each) => each !== master).map((each) => lagOf(master, each)),
    );
    return lags.find((lag) => lag !== null) ?? null;
  }

  /** The members elect their first master, so any assignment of roles counts as the initial one. */
  initialRolesProblem(): Promise<string | null> {
    return this.convergenceProblem();
  }

  async requestSwitchover(master: Member, key: string): Promise<void> {
    const { shardServers, direct, serverCredentials, masterName } = this.topology;
    if (shardServers !== null) {
      const owner = await shardServers.ownerOf(keySlot(bytesFromText(key)));
      const replica = running(shardServers.all).find((each) => each.shard === owner?.shard && each !== owner);
      if (replica === undefined) throw new LabError('WRONG_STATE', `${master.name} has no running replica`);
      await replica.call('CLUSTER', 'FAILOVER');
      return;
    }
    const connection = await ClientConnection.connect(direct, {
      address: addressOf(this.topology.nameOf(master), 'sentinel'),
      connectTimeoutMs: REQUEST_TIMEOUT_MS,
      callTimeoutMs: REQUEST_TIMEOUT_MS,
      ...serverCredentials,
    });
    await connection.call('SENTINEL', 'FAILOVER', masterName).finally(() => connection.close());
  }

  async flush(): Promise<void> {
    const { shardServers } = this.topology;
    if (shardServers === null) return flushMasters([await this.master('')]);
    const owners = await Promise.all(this.slots.map((slot) => shardServers.ownerOf(slot)));
    if (!owners.every((owner) => owner !== null)) throw new LabError('NOT_READY', 'A shard has no master');
    await flushMasters(owners);
  }

  /** Null during a failover. A master that is cut off may not know its successor yet, so the greatest term decides. */
  private async ownerOf(slot: number): Promise<Member | null> {
    const { topology } = this;
    if (topology.shardServers !== null) return (await topology.shardServers.ownerOf(slot))?.member ?? null;
    const members = running(topology.members);
    // A member that has just started may not respond yet.
    const reports = await Promise.allSettled(members.map((member) => topology.reportOf(member)));
    const leaders = reports.flatMap((report, index) => {
      const server = report.status === 'fulfilled' ? report.value.servers.at(0)?.view : null;
      return server?.isLeading === true ? [{ member: members[index], term: server.term }] : [];
    });
    return leaders.sort((a, b) => b.term - a.term)[0]?.member ?? null;
  }

  private async shardConvergenceProblem(servers: ShardServers): Promise<string | null> {
    for (const slot of this.slots) {
      const owner = await servers.ownerOf(slot);
      if (owner === null) return `no running member is the master of slot ${slot}`;
      for (const server of running(servers.all).filter(({ shard }) => shard === owner.shard)) {
        const state = infoFields(await server.call('CLUSTER', 'INFO')).get('cluster_state');
        if (state !== 'ok') return `${server.name} reports the cluster state ${state}`;
        const lag = server === owner ? null : await lagOf(owner, server);
        if (lag !== null) return lag;
      }
    }
    return null;
  }
}
