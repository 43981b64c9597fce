/** Reads the masters of a server, a Sentinel group or a cluster, wherever they are at the moment. */
import { serverModeIn } from '../../../client/info.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import type { ClientPlatform } from '../../../client/connection.js';
import type { Credentials } from '../../../client/credentials.js';
import { DiscoveryError } from '../../../client/discovery.js';
import { MasterDiscovery } from '../../../client/master-discovery.js';
import { fieldsOf, ReplyError } from '../../../client/reply.js';
import type { Platform } from '../../../base/platform/platform.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import type { SlotSet } from '../../../cluster/view/slots.js';
import { BackupError } from '../errors.js';
import type { SourceDescription } from '../format/types.js';
import { NO_OWNER, ownersOf, unownedSlot } from '../slot-owners.js';
import { hasLink, readNode, readServer, type NodeState, type ServerState } from './server-state.js';
import { SourceConnections, sourceError } from './source-connections.js';

/** A deployment to back up, and how to log in to its instances. */
export interface Source {
  readonly mode: SourceDescription['kind'];
  readonly seeds: readonly HostAndPort[];
  /** The master's name at the sentinels; null for their only master. */
  readonly name: string | null;
  readonly serverCredentials: Credentials;
  readonly sentinelCredentials: Credentials;
  readonly timeoutMs: number;
  /** In a cluster only the masters of these slots need to respond. */
  readonly slots?: SlotSet;
}

export interface Masters {
  readonly description: SourceDescription;
  readonly servers: SourceConnections;
  /** The addresses that the user has named, and the machine on which they are valid. */
  readonly seeds: readonly HostAndPort[];
  readonly machineName: string;
  /**
   * Reads the masters, in a cluster including those without slots.
   * @throws BackupError if a master with data is missing
   */
  read(): Promise<ServerState[]>;
  /** As {@link read}, but in a cluster one master with slots is enough. */
  readResponding(): Promise<ServerState[]>;
  close(): void;
}

const UNREACHABLE_FOR_MS = 30_000;

/**
 * @param machineName this machine's name, which a backup records and a restore does not need
 * @throws BackupError
 */
export async function findMasters(
  platform: ClientPlatform & Pick<Platform, 'clock'>,
  source: Source,
  machineName = '',
): Promise<Masters> {
  const servers = new SourceConnections(platform, source.serverCredentials, source.timeoutMs);
  const { mode, seeds } = source;
  const name = mode === 'sentinel' ? (source.name ?? (await onlyName(platform, source))) : null;
  const common = { description: { kind: mode, name }, servers, seeds, machineName };
  if (name !== null) {
    const group = groupMaster(servers, source, name);
    return { ...common, ...group, readResponding: group.read };
  }
  const finder: { read(needsAll: boolean): Promise<ServerState[]> } =
    mode === 'server'
      ? new NamedServer(servers, platform.clock, seeds[0])
      : new ClusterMasters(servers, seeds, source.slots);
  return {
    ...common,
    read: () => finder.read(true),
    readResponding: () => finder.read(false),
    close: () => servers.close(),
  };
}

/** A single server given by its address. If it is a replica, it stands for its master. */
class NamedServer {
  private masterUnreachableUntilMs = -Infinity;
  private hasReachedMaster = false;

  constructor(
    readonly servers: SourceConnections,
    private readonly clock: Platform['clock'],
    private readonly address: HostAndPort,
  ) {}

  async read(): Promise<ServerState[]> {
    const named = await readServer(this.servers, this.address);
    if (serverModeIn(named.info) === 'cluster')
      throw sourceError(this.address, 'it is a cluster node. Specify it with --cluster.');
    if (named.isMaster) return [named];
    if (!hasLink(named))
      throw sourceError(
        this.address,
        'it is a replica without a link to its master, so its data may be stale',
      );
    // A hanging link is reported as up for a minute. If the master has stopped responding here, only fresh bytes prove that the link works.
    const mayStandIn = !this.hasReachedMaster || Number(named.info.get('master_last_io_seconds_ago')) <= 1;
    if (mayStandIn && this.clock.monotonicMs() < this.masterUnreachableUntilMs) return [named];
    const address = {
      host: named.info.get('master_host') ?? '',
      port: Number(named.info.get('master_port')),
    };
    const [master] = await successesOf([readServer(this.servers, address)]);
    if (master?.replid === named.replid) {
      this.hasReachedMaster = true;
      return [{ ...master, replicas: [this.address] }];
    }
    if (!mayStandIn) throw sourceError(this.address, 'its master does not answer, so its data may be stale');
    // The master's address may work only in its own network. Then the replica's link has to suffice.
    this.masterUnreachableUntilMs = this.clock.monotonicMs() + UNREACHABLE_FOR_MS;
    return [named];
  }
}

function groupMaster(
  servers: SourceConnections,
  source: Source,
  name: string,
): Pick<Masters, 'read' | 'close'> {
  const { seeds, serverCredentials, sentinelCredentials, timeoutMs } = source;
  const text = (bytes: string | undefined): string | undefined =>
    bytes === undefined ? undefined : textFromBytes(bytes);
  const password = (login: Credentials) =>
    login.password === undefined ? undefined : () => text(login.password);
  const discovery = new MasterDiscovery(servers.platform, {
    sentinels: seeds,
    name,
    sentinelTimeoutMs: timeoutMs,
    masterUsername: text(serverCredentials.username),
    masterPassword: password(serverCredentials),
    sentinelUsername: text(sentinelCredentials.username),
    sentinelPassword: password(sentinelCredentials),
    optionalLogin: true,
    clientName: text(serverCredentials.clientName),
  });
  let latestEpoch = 0;
  discovery.on('master', ({ configEpoch }) => (latestEpoch = configEpoch));
  discovery.start();
  /** Members without a majority name no master. The last master may have the only copy of the data, so a backup still needs it. */
  const lastMaster = async (error: unknown): Promise<{ address: HostAndPort }> => {
    const cutOff = (error instanceof DiscoveryError ? error.refusals : [])
      .filter((refusal) => refusal.error instanceof ReplyError && refusal.error.code === 'IDONTKNOW')
      .map((refusal) => refusal.source);
    if (cutOff.length === 0) throw error;
    const masters = await monitoredMasters(servers.platform, { ...source, seeds: cutOff });
    const fields = masters.find((each) => text(each.get('name')) === name);
    if (fields === undefined || Number(fields.get('config-epoch')) < latestEpoch) throw error;
    return { address: { host: fields.get('ip') ?? '', port: Number(fields.get('port')) } };
  };
  const read = async (): Promise<ServerState[]> => {
    try {
      const { address } = discovery.master ?? (await discovery.resolve().catch(lastMaster));
      const master = await readServer(servers, address);
      if (!master.isMaster) throw sourceError(address, 'it is no longer a master');
      return [master];
    } catch (error) {
      throw error instanceof DiscoveryError ? new BackupError('SOURCE', error.message) : error;
    }
  };
  const close = (): void => {
    discovery.stop();
    servers.close();
  };
  return { read, close };
}

class ClusterMasters {
  /** The nodes that responded last. Their views name the masters. */
  private views: readonly NodeState[] = [];

  constructor(
    readonly servers: SourceConnections,
    readonly seeds: readonly HostAndPort[],
    private readonly neededSlots?: SlotSet,
  ) {}

  async read(needsAll: boolean): Promise<NodeState[]> {
    if (this.views.length > 0) {
      const [masters] = await successesOf([this.readMasters(needsAll)]);
      if (masters !== undefined) return masters;
    }
    const known = this.addressesOf(() => true);
    const attempts = distinct([...this.seeds, ...known]).map((address) => readNode(this.servers, address));
    const views = await successesOf(attempts);
    const isFirst = this.views.length === 0;
    const knows = (view: NodeState, other: NodeState): boolean =>
      view.nodes.some(({ id }) => id === other.myself.id);
    const serving = views.filter(({ nodes }) => nodes.some(({ slots }) => slots.length > 0));
    const foreignNode = serving.find((view) => !knows(view, serving[0]) && !knows(serving[0], view));
    if (isFirst && foreignNode !== undefined)
      throw sourceError(
        foreignNode.address,
        `it is not in the cluster of ${formatAddress(serving[0].address)}`,
      );
    this.views = views.length > 0 ? views : await Promise.all(attempts);
    return await this.readMasters(needsAll);
  }

  private async readMasters(needsAll: boolean): Promise<NodeState[]> {
    const addresses = this.addressesOf(
      ({ flags, slots }) =>
        flags.has('master') && (slots.length > 0 || !(flags.has('fail') || flags.has('fail?'))),
    );
    const attempts = addresses.map((address) => readNode(this.servers, address));
    const responses = await successesOf(attempts);
    const masters = [...new Map(responses.map((node) => [node.myself.id, node])).values()].filter(
      ({ isMaster }) => isMaster,
    );
    const slot = this.missingSlot(masters);
    if (slot !== null && (needsAll || masters.every(({ myself }) => myself.slots.length === 0))) {
      await Promise.all(attempts);
      throw new BackupError('SOURCE', `No master answers for slot ${slot}.`);
    }
    this.views = masters;
    return masters.sort((a, b) => (a.myself.id < b.myself.id ? -1 : 1));
  }

  private missingSlot(masters: readonly NodeState[]): number | null {
    const { neededSlots } = this;
    if (neededSlots === undefined) return unownedSlot(masters);
    const slot = ownersOf(masters).findIndex((owner, at) => owner === NO_OWNER && neededSlots.has(at));
    return slot === -1 ? null : slot;
  }

  /** A node may not know its own address, so the address at which it has responded is used. */
  private addressesOf(isWanted: (node: NodeState['myself']) => boolean): HostAndPort[] {
    const responders = new Map(this.views.map(({ myself, address }) => [myself.id, address]));
    const nodes = this.views.flatMap((view) => view.nodes).filter(isWanted);
    return distinct(nodes.flatMap(({ id, address }) => responders.get(id) ?? address ?? []));
  }
}

/** The results of the attempts that have reached their server. */
export async function successesOf<Answer>(attempts: readonly Promise<Answer>[]): Promise<Answer[]> {
  return (await Promise.allSettled(attempts)).flatMap((outcome) => {
    if (outcome.status === 'fulfilled') return [outcome.value];
    if (outcome.reason instanceof BackupError) return [];
    throw outcome.reason;
  });
}

function distinct(addresses: readonly HostAndPort[]): HostAndPort[] {
  return [...new Map(addresses.map((address) => [formatAddress(address), address])).values()];
}

async function onlyName(platform: ClientPlatform, source: Source): Promise<string> {
  const names = (await monitoredMasters(platform, source)).map((fields) =>
    textFromBytes(fields.get('name') ?? ''),
  );
  if (names.length === 1) return names[0];
  const reason = names.length === 0 ? 'no master.' : `${names.join(', ')}. Choose one with --name.`;
  throw new BackupError('SOURCE', `The sentinels monitor ${reason}`);
}

async function monitoredMasters(
  platform: ClientPlatform,
  { seeds, sentinelCredentials, timeoutMs }: Source,
): Promise<ReadonlyMap<string, string>[]> {
  const network = platform.sentinelNetwork ?? platform.network;
  const sentinels = new SourceConnections(
    { timers: platform.timers, network },
    sentinelCredentials,
    timeoutMs,
  );
  try {
    const attempts = seeds.map((seed) => sentinels.call(seed, ['SENTINEL', 'MASTERS']));
    const [masters] = (await successesOf(attempts)).at(0) ?? (await attempts[0]);
    return (Array.isArray(masters) ? masters : []).flatMap((master) => fieldsOf(master) ?? []);
  } finally {
    sentinels.close();
  }
}
