/**
 * Confirms the address of a master that a hello names and this sentinel does not know, because the sentinel would log in there with
 * `auth-pass`. Only replies on this sentinel's own connections count: the INFO of a known server, or the reply of a trusted sentinel.
 */
import { isNumericAddress } from '../base/platform/ip-address.js';
import { NO_DISCLOSURE } from './configuration/persistent-state.js';
import {
  addressOf,
  isAddress,
  joinHostPort,
  sameAddress,
  withIp,
  type InstanceAddress,
} from './instances/address.js';
import { parseInfo } from './instances/info-report.js';
import type { MonitoredMaster } from './instances/master.js';
import type { Peer } from './instances/peer.js';
import type { Sentinel } from './sentinel.js';

/** A sentinel that is known only from the configuration file is trusted when all servers have been silent for this long. */
const SILENCE_MS = 2000;
const LOG_INTERVAL_MS = 60_000;

export type AddressCheckContext = Pick<
  Sentinel,
  'log' | 'lostInstances' | 'nowMs' | 'resolver' | 'senderChecks'
>;

export class HelloAddressChecks {
  #loggedMs = -Infinity;

  constructor(private readonly sentinel: AddressCheckContext) {}

  /**
   * Calls back, perhaps more than once, with the address to use. An unconfirmed hello is ignored; its sender repeats it.
   * @param named the master's address in the hello, already resolved
   */
  confirm(
    master: MonitoredMaster,
    sender: Peer,
    named: InstanceAddress,
    then: (address: InstanceAddress) => void,
  ): void {
    const known = master.findServer(named);
    if (known !== null) return then(this.#choose(master, named, known.address));
    this.#log(master, sender, named);
    this.#queryServers(master, named, (reported) => then(this.#choose(master, named, reported)));
    if (sender.link.isOverloaded) return;
    sender.send('SENTINEL', ['GET-MASTER-ADDR-BY-NAME', master.name], NO_DISCLOSURE, (reply) => {
      const [host, port] = Array.isArray(reply) ? reply : [];
      if (typeof host !== 'string' || !isAddress(named, host, Number(port))) return;
      this.#ifTrusted(sender, () => then(this.#choose(master, named, addressOf(host, named.port))));
    });
  }

  /**
   * Chooses between the hello's address and the confirmed one. A host name that only a hello has is unsafe, because its owner could later
   * point it at another machine.
   */
  #choose(master: MonitoredMaster, named: InstanceAddress, confirmed: InstanceAddress): InstanceAddress {
    const isSafe =
      master.settings.authPass === '' ||
      isNumericAddress(named.host) ||
      named.host === confirmed.host ||
      this.sentinel.lostInstances.isAlias(master, named);
    return isSafe ? named : withIp(confirmed, named.ip);
  }

  #queryServers(
    master: MonitoredMaster,
    named: InstanceAddress,
    then: (reported: InstanceAddress) => void,
  ): void {
    for (const server of master.servers) {
      if (server.link.isOverloaded) continue;
      server.send('INFO', ['replication'], NO_DISCLOSURE, (reply) => {
        if (typeof reply !== 'string') return;
        const { masterHost, masterPort, replicas, durable } = parseInfo(reply);
        const followed =
          masterHost === null || masterPort === null ? [] : [{ host: masterHost, port: masterPort }];
        for (const { host, port } of [...followed, ...replicas, ...(durable?.replicas ?? [])]) {
          if (port !== named.port) continue;
          this.sentinel.resolver.resolve(addressOf(host, port), (reported) => {
            if (reported !== null && sameAddress(reported, named)) then(reported);
          });
        }
      });
    }
  }

  /**
   * Calls back if the peer is trusted. One that is known only from the configuration file is not needed while a server responds, because it
   * would have pointed that server at the new master.
   */
  #ifTrusted({ master, trust, isDoubtful }: Peer, then: () => void): void {
    const { servers, settings } = master;
    if (settings.authPass === '' || trust === 'verified') return then();
    if (isDoubtful) return;
    const nowMs = this.sentinel.nowMs();
    if (servers.every(({ link }) => link.suspicion.isOverdue(nowMs, SILENCE_MS))) then();
    // The peer passed the sender check before this sentinel's restart, provided that the servers permit that check.
    else this.sentinel.senderChecks.ifPossible(master, then);
  }

  #log(master: MonitoredMaster, sender: Peer, { host, port }: InstanceAddress): void {
    const nowMs = this.sentinel.nowMs();
    if (nowMs - this.#loggedMs < LOG_INTERVAL_MS) return;
    this.#loggedMs = nowMs;
    this.sentinel.log.warning(
      `A hello with the id ${sender.runId} names the unknown server ${joinHostPort(host, port)} as the master of ${master.name}. ` +
        'It is ignored unless a known server or a trusted sentinel confirms that address.',
    );
  }
}
