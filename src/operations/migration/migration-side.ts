/** One side of a migration: a server, a Sentinel group or a cluster, as masters behind a slot map. */
import { keySlot, SLOT_COUNT } from '../../base/resp/key-slot.js';
import type { Platform } from '../../base/platform/platform.js';
import { formatAddress, type HostAndPort } from '../../client/address.js';
import type { NodeView } from '../../client/cluster-nodes.js';
import type { InfoFields } from '../../client/info.js';
import { REVISION_SECTION } from '../../instance/administration/acl-and-config-origins.js';
import type { MemberList } from '../../member/model/member-list.js';
import { TargetLink } from '../backup/restoring/target-link.js';
import { findMasters, type Masters, type Source } from '../backup/taking/source-masters.js';
import { isNode, type ServerState } from '../backup/taking/server-state.js';
import type { SourceConnections } from '../backup/taking/source-connections.js';
import { NO_OWNER, ownersOf } from '../backup/slot-owners.js';
import { unavailable } from './errors.js';
import { takeInventory, type Inventory } from './source/server-inventory.js';
import { countDatabases, keysIn, type ServerKeys } from './source/key-counts.js';
import { enableSavedLogin, hasReadFence, SAVED_PREFIX } from './source/read-fence.js';
import { sendToEach } from './source/one-off-commands.js';
import { confinedPlatform, serversAtSentinels } from './source/topology-detection.js';

export class Shards {
  /** The masters in the order of their first slots, which a failover does not change. */
  readonly masters: readonly ServerState[];
  readonly indexBySlot: Int16Array;
  readonly isCluster: boolean;
  /** Describes a slot that is moving between two masters; null if none is. */
  readonly openSlot: string | null;

  /** @param states in a cluster also the masters without slots */
  constructor(readonly states: readonly ServerState[]) {
    const nodes = states.filter(isNode);
    this.isCluster = nodes.length > 0;
    const owners = this.isCluster ? ownersOf(nodes) : new Int16Array(SLOT_COUNT);
    if (owners.includes(NO_OWNER)) unavailable(`slot ${owners.indexOf(NO_OWNER)} has no master`);
    const sortedIndexes = this.isCluster ? [...new Set(owners)] : [0];
    this.masters = sortedIndexes.map((index) => states[index]);
    this.indexBySlot = this.isCluster ? owners.map((index) => sortedIndexes.indexOf(index)) : owners;
    this.openSlot = nodes.map(({ address, myself }) => openSlotAt(address, myself)).find(Boolean) ?? null;
  }

  indexOf(key: string): number {
    return this.isCluster ? this.indexBySlot[keySlot(key)] : 0;
  }
}

export function openSlotAt(address: HostAndPort, { migrating, importing }: NodeView): string | null {
  const [slot] = [...migrating.keys(), ...importing.keys()];
  return slot === undefined ? null : `slot ${slot} is moving at ${formatAddress(address)}`;
}

/** What is known about a side beyond its topology. */
export interface SideHints {
  /** Addresses that the operator has given, or that an earlier step has recorded. */
  readonly remembered?: readonly HostAndPort[];
  /** Why the side may have servers that cannot be found. */
  readonly gap?: string;
  /** The operator accepts that reading the side makes it evict keys. */
  readonly allowsEviction?: boolean;
  readonly hasTls?: boolean;
  /** The list of the side's members, if it is a group of `vedette serve`. */
  readonly members?: MemberList;
}

export class MigrationSide {
  readonly servers: SourceConnections;
  /** Whether this side's masters had enough free memory to be read when this step began. */
  hadRoom = false;

  private constructor(
    readonly platform: Platform,
    /** The address that the operator has given. */
    readonly name: string,
    readonly access: Source,
    readonly finder: Masters,
    readonly hints: SideHints,
  ) {
    this.servers = finder.servers;
    this.servers.acceptsPartialInfo = true;
  }

  static async open(
    platform: Platform,
    name: string,
    access: Source,
    hints: SideHints = {},
  ): Promise<MigrationSide> {
    return new MigrationSide(
      platform,
      name,
      access,
      await findMasters(confinedPlatform(platform), access),
      hints,
    );
  }

  async shards(): Promise<Shards> {
    const states = await this.finder.read();
    const replica = states.find(({ isMaster }) => !isMaster);
    if (replica !== undefined) unavailable(`${formatAddress(replica.address)} is a replica; name its master`);
    return new Shards(states);
  }

  info(address: HostAndPort, ...sections: readonly string[]): Promise<InfoFields> {
    return this.servers.info(address, sections);
  }

  /** @param info the server's default INFO sections, if they were just read */
  async keysAt(address: HostAndPort, info?: InfoFields): Promise<ServerKeys> {
    return (
      keysIn(info ?? (await this.info(address))) ??
      (await this.withLinks([{ address }], ([link]) => countDatabases(link)))
    );
  }

  async keyCount({ masters }: Shards): Promise<number> {
    const counts = await Promise.all(masters.map(({ address }) => this.keysAt(address)));
    return counts.reduce((sum, { total }) => sum + total, 0);
  }

  async withLinks<Result>(
    masters: readonly Pick<ServerState, 'address'>[],
    use: (links: readonly TargetLink[]) => Promise<Result>,
  ): Promise<Result> {
    const links: TargetLink[] = [];
    try {
      for (const { address } of masters) {
        const link = await TargetLink.open(this.servers, address);
        links.push(link);
        link.keepAlive(this.platform.timers);
      }
      return await use(links);
    } finally {
      for (const link of links) link.close();
    }
  }

  /**
   * Finds all servers of this side. From then on this process can read through the fence.
   * @param earlier saves querying the sentinels again, and waiting for the servers that did not respond
   */
  async inventory(earlier?: Inventory): Promise<Inventory> {
    const shards = await this.shards();
    // The inventory of `vedette serve` follows no replica lists, so it needs the masters without slots from here.
    const isManaged = shards.masters[0].info.has(REVISION_SECTION);
    const masters = [...shards.masters, ...(isManaged ? shards.states : [])].map(({ address }) => address);
    const { listed, remarks } =
      earlier === undefined
        ? await serversAtSentinels(this.platform, this.access)
        : { listed: earlier.servers.map(({ address }) => address), remarks: earlier.remarks };
    const found = await takeInventory(this.servers, masters, {
      listed,
      remembered: earlier === undefined ? this.hints.remembered : [],
      failed: earlier?.unreachable,
    });
    const missing = found.unreachable.find(({ address }) => masters.includes(address));
    if (missing !== undefined) unavailable(`${formatAddress(missing.address)}: ${missing.reason}`);
    const fenced = found.servers.filter(hasReadFence);
    this.readAs(fenced.at(0)?.login);
    // Failures are ignored here, because the reads are then refused with their own message.
    await sendToEach(this.servers, fenced, enableSavedLogin);
    return { ...found, remarks: [...remarks, ...found.remarks] };
  }

  /** @param login the user whose saved form may read through the fence */
  readAs(login: string | undefined): void {
    this.servers.preferredUser = login === undefined ? null : SAVED_PREFIX + login;
  }

  close(): void {
    this.finder.close();
  }
}
