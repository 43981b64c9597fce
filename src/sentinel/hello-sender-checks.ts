/**
 * Finds out whether the sender of a hello is a sentinel, because every client that may publish can send one. A sentinel subscribes at the
 * servers under a name with its id, and with a login that may reconfigure them. So the servers' lists of clients are the evidence.
 *
 * Without `auth-pass` nothing is checked, because every client of the servers then has a sentinel's rights.
 */
import { isDenial } from '../client/reply.js';
import type { NodeId } from '../failover/node-ids.js';
import { NO_DISCLOSURE } from './configuration/persistent-state.js';
import type { Hello } from './hello-message.js';
import { joinHostPort, type InstanceAddress } from './instances/address.js';
import { clientNameOf } from './instances/link-factory.js';
import type { MonitoredMaster } from './instances/master.js';
import type { PeerTrust } from './instances/peer.js';
import type { ServerInstance } from './instances/server-instance.js';
import type { Sentinel } from './sentinel.js';

/** Limits the work that a flood of hellos causes here and at the servers. A real sentinel repeats its hello. */
const MAX_PENDING_SENDERS = 100;
const MIN_REQUEST_GAP_MS = 100;
const PENDING_MS = 5000;

export type SenderCheckContext = Pick<Sentinel, 'isWatched' | 'myId' | 'nowMs'>;

interface Sender {
  readonly runId: NodeId;
  readonly address: InstanceAddress;
  readonly heardMs: number;
  readonly admit: (trust: PeerTrust) => void;
}

interface Subscriber {
  readonly name: string;
  readonly ip: string;
  /** The subscriber's ACL user; empty at servers without users. */
  readonly user: string;
}

interface Pending {
  readonly senders: Map<string, Sender>;
  requestedMs: number;
}

export class HelloSenderChecks {
  readonly #pending = new WeakMap<MonitoredMaster, Pending>();

  constructor(private readonly sentinel: SenderCheckContext) {}

  /** Calls `admit`, perhaps more than once, unless the servers show that no such sentinel is connected. */
  check(master: MonitoredMaster, { runId }: Hello, address: InstanceAddress, admit: Sender['admit']): void {
    if (master.settings.authPass === '') return admit('assumed');
    if (master.servers.every(({ suspected }) => suspected)) return admit('unverified');
    const nowMs = this.sentinel.nowMs();
    const pending = this.#pending.get(master) ?? {
      senders: new Map<string, Sender>(),
      requestedMs: -Infinity,
    };
    const { senders } = pending;
    const key = `${runId} ${joinHostPort(address.host, address.port)}`;
    this.#pending.set(master, pending);
    senders.delete(key);
    senders.set(key, { runId, address, heardMs: nowMs, admit });
    for (const [oldest, { heardMs }] of senders)
      if (senders.size > MAX_PENDING_SENDERS || nowMs - heardMs > PENDING_MS) senders.delete(oldest);
    if (nowMs - pending.requestedMs < MIN_REQUEST_GAP_MS) return;
    pending.requestedMs = nowMs;
    this.#listSubscribers(master, (server, subscribers) => {
      for (const [each, sender] of senders)
        this.#judge(master, server, subscribers, sender, (trust) => {
          if (senders.get(each) !== sender || !this.sentinel.isWatched(master)) return;
          if (trust === 'verified') senders.delete(each);
          sender.admit(trust);
        });
    });
  }

  /** Calls back for each server that lets this sentinel check senders. */
  ifPossible(master: MonitoredMaster, then: () => void): void {
    this.#listSubscribers(master, (_server, subscribers) => {
      if (subscribers !== null) then();
    });
  }

  /** Lists the sentinels that subscribe at each server. The list is null if the server denies the command, or shows no names. */
  #listSubscribers(
    master: MonitoredMaster,
    then: (server: ServerInstance, subscribers: readonly Subscriber[] | null) => void,
  ): void {
    for (const server of master.servers) {
      if (!server.link.isComplete || server.link.isOverloaded) continue;
      server.send('CLIENT', ['LIST', 'TYPE', 'pubsub'], NO_DISCLOSURE, (reply) => {
        if (isDenial(reply)) return then(server, null);
        if (typeof reply !== 'string') return;
        const subscribers = parseSubscribers(reply);
        then(server, subscriptionsOf(this.sentinel.myId, subscribers).length > 0 ? subscribers : null);
      });
    }
  }

  #judge(
    master: MonitoredMaster,
    server: ServerInstance,
    subscribers: readonly Subscriber[] | null,
    { runId, address }: Sender,
    admit: Sender['admit'],
  ): void {
    if (subscribers === null) return admit('unverified');
    const localUser = master.settings.authUser === '' ? 'default' : master.settings.authUser;
    for (const { ip, user } of subscriptionsOf(runId, subscribers)) {
      const admitAtAddress = (trust: PeerTrust): void => {
        const known = master.peers.get(runId);
        const isAtAddress = ip === address.ip;
        // Ids are public, and the list proves neither a port nor an address behind a NAT. So a known sentinel that responds keeps its
        // address.
        if (
          known?.elector.reachable === true &&
          !known.isDoubtful &&
          (!isAtAddress || known.address.ip === ip)
        )
          return;
        if (this.#sharesName(master, runId)) admit('unverified');
        else admit(trust === 'verified' && !isAtAddress ? 'probation' : trust);
      };
      if (user === localUser || user === '') admitAtAddress('verified');
      else
        server.send('ACL', ['DRYRUN', user, 'SLAVEOF', 'NO', 'ONE'], NO_DISCLOSURE, (reply) => {
          if (reply === 'OK') admitAtAddress('verified');
          else if (isDenial(reply)) admitAtAddress('unverified');
        });
    }
  }

  /**
   * Whether another known id has the same subscription name. That name has only the beginning of an id, so it would vouch for any number of
   * forged ids.
   */
  #sharesName(master: MonitoredMaster, runId: NodeId): boolean {
    const name = clientNameOf(runId);
    return [this.sentinel.myId, ...master.peers.keys()].some(
      (id) => id !== runId && clientNameOf(id) === name,
    );
  }
}

function subscriptionsOf(runId: NodeId, subscribers: readonly Subscriber[]): Subscriber[] {
  return subscribers.filter(({ name }) => name === `${clientNameOf(runId)}-pubsub`);
}

/** The sentinels' lines of CLIENT LIST. No value contains a space. */
function parseSubscribers(text: string): Subscriber[] {
  return text
    .split('\n')
    .filter((line) => line.includes(' name=sentinel-'))
    .map((line) => {
      const field = (name: string): string => new RegExp(` ${name}=(\\S*)`).exec(line)?.[1] ?? '';
      const ip = field('addr')
        .replace(/:\d+$/, '')
        .replace(/^\[(?:::ffff:)?|\]$/g, '');
      return { name: field('name'), ip, user: field('user') };
    });
}
