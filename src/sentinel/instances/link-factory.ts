/** Makes links to instances, with their credentials. Peers of several masters share one link. */
import type { NodeId } from '../../failover/node-ids.js';
import { toLowerAscii } from '../../base/resp/ascii.js';
import { sameAddress, type InstanceAddress } from './address.js';
import type { MasterSettings } from '../configuration/master-settings.js';
import { InstanceLink, type LinkDependencies } from './instance-link.js';
import type { MonitoredMaster } from './master.js';
import type { Sentinel } from '../sentinel.js';

/** How many characters of this sentinel's id are in the names of its connections. */
const CLIENT_NAME_ID_LENGTH = 8;

const VERIFICATIONS = {
  yes: 'authority and name',
  names: 'authority and DNS name',
  no: 'authority',
} as const;

export type LinkContext = Pick<
  Sentinel,
  | 'config'
  | 'log'
  | 'masters'
  | 'myId'
  | 'network'
  | 'options'
  | 'periods'
  | 'platform'
  | 'resolver'
  | 'store'
>;

export class LinkFactory {
  constructor(private readonly sentinel: LinkContext) {}

  toServer(address: InstanceAddress, settings: MasterSettings): InstanceLink {
    return this.#open(address, settings, { subscribes: true, credentials: () => serverAuth(settings) });
  }

  /** Returns the link to a sentinel: the existing one if the sentinel is known under another master. */
  toPeer(address: InstanceAddress, runId: NodeId, settings: MasterSettings): InstanceLink {
    for (const master of this.sentinel.masters.values()) {
      const peer = master.peers.get(runId);
      if (peer !== undefined && sameAddress(peer.address, address)) return peer.link;
    }
    // The login follows the peer's proof (peer-authentication.ts).
    return this.#open(address, settings, { subscribes: false, credentials: () => null });
  }

  /** Called after a change of credentials. */
  reconnectServers(master: MonitoredMaster): void {
    for (const server of [master, ...master.replicas.values()]) server.link.reconnect(0);
  }

  /** Called after a change of credentials. */
  reconnectPeers(): void {
    const peers = this.sentinel.masters.values().flatMap((master) => master.peers.values());
    for (const link of new Set(peers.map((peer) => peer.link))) link.reconnect(0);
  }

  #open(
    address: InstanceAddress,
    settings: MasterSettings,
    kind: Pick<LinkDependencies, 'subscribes' | 'credentials'>,
  ): InstanceLink {
    const { platform, network, periods, log, resolver, config, myId, store } = this.sentinel;
    return new InstanceLink(address, {
      ...kind,
      network,
      clock: platform.clock,
      timers: platform.timers,
      periods,
      log,
      whenOnDisk: (discloses, send) => store.whenOnDisk(discloses, send),
      resolve: (wanted, callback) => resolver.resolve(wanted, callback),
      checkName: (used, onMoved) => resolver.checkName(used, onMoved),
      hostToConnect: (wanted) => resolver.hostToConnect(wanted),
      sourceAddress: () => config.values['bind-source-addr'] || undefined,
      commandName: (name) => settings.renamedCommands.get(toLowerAscii(name)) ?? name,
      usesTls: () => config.values['tls-replication'],
      tlsVerification: () => VERIFICATIONS[this.sentinel.options.tlsVerifyHostnames],
      masterCount: () => this.sentinel.masters.size,
      clientName: clientNameOf(myId),
    });
  }
}

/** The name of a sentinel's connections, without a suffix such as `-cmd`. Stock sentinels use the same. */
export function clientNameOf(id: NodeId): string {
  return `sentinel-${id.slice(0, CLIENT_NAME_ID_LENGTH)}`;
}

export function serverAuth({ authUser, authPass }: MasterSettings): readonly string[] | null {
  if (authPass === '') return null;
  return authUser === '' ? [authPass] : [authUser, authPass];
}
