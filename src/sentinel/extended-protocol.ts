/**
 * Vedette's extension of Redis Sentinel's protocol: candidates announce themselves, and report when they give up.
 * Vedette sentinels recognize each other by a field of INFO that stock sentinels do not have.
 *
 * The extension makes elections faster. Safety does not depend on it: with a stock sentinel in the group, all follow Redis
 * Sentinel's rules and waits.
 */
import { infoFields } from '../client/info.js';
import type { Epoch } from '../failover/epoch.js';
import type { NodeId } from '../failover/node-ids.js';
import { NO_DISCLOSURE, type Disclosure } from './configuration/persistent-state.js';
import type { MonitoredMaster } from './instances/master.js';
import type { Peer } from './instances/peer.js';
import type { Sentinel } from './sentinel.js';

/** The field in INFO's section `server` that marks a Vedette sentinel. */
const EXTENDED_FIELD = 'vedette_version';

export type ExtendedProtocolContext = Pick<Sentinel, 'failovers' | 'mistakes' | 'myId'>;

export class ExtendedProtocol {
  #identifications = 0;

  constructor(private readonly sentinel: ExtendedProtocolContext) {}

  /** Queries a peer for which protocol it uses, and which process it is. */
  identify(peer: Peer): void {
    peer.send('INFO', ['server'], NO_DISCLOSURE, (reply) => {
      const fields = infoFields(reply);
      peer.protocol = fields.has(EXTENDED_FIELD) ? 'extended' : 'stock';
      const id = fields.get('run_id');
      if (id !== peer.process?.id)
        peer.process = id === undefined ? null : { id, sequence: ++this.#identifications };
      this.sentinel.mistakes.checkPeer(peer);
      this.sentinel.failovers.reevaluate(peer.master);
    });
  }

  /** Announces this sentinel's candidacy, so that the peers wait for its vote request. */
  announce(master: MonitoredMaster): void {
    this.#send(master, 'STANDING', [], NO_DISCLOSURE);
  }

  /** Reports that this sentinel's attempt in `epoch` is over, so that the peers do not wait for it. */
  standDown(master: MonitoredMaster, epoch: Epoch): void {
    this.#send(master, 'STAND-DOWN', [String(epoch)], { vote: { master: master.name, epoch } });
  }

  #send(master: MonitoredMaster, subcommand: string, args: readonly string[], discloses: Disclosure): void {
    const subject = [master.host, String(master.address.port)];
    for (const peer of master.peers.values()) {
      if (peer.protocol !== 'extended') continue;
      peer.send('SENTINEL', [subcommand, ...subject, ...args, this.sentinel.myId], discloses, null);
    }
  }

  onAnnouncement(master: MonitoredMaster, rival: NodeId): void {
    this.sentinel.failovers.step(master, { kind: 'rival-stands', rival });
  }

  onStandDown(master: MonitoredMaster, leader: NodeId, epoch: Epoch): void {
    this.sentinel.failovers.step(master, { kind: 'stood-down', leader, epoch });
  }
}
