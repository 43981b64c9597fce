/**
 * Sends the sentinels' password only to an address whose owner has shown that it has the password already. Anybody who may publish can name
 * an address in a hello, and the servers' lists of clients prove no port.
 *
 * A Vedette sentinel responds to a challenge with digests that cover its id and the address that it announces, so a relay gains nothing. If
 * sentinels need no password, its proof of the servers' password verifies it.
 *
 * Redis's sentinels respond to no challenge. But they log in at every sentinel that they hear of, and send their hello on that connection.
 */
import { DEFAULT_USER } from '../engine/server/acl/acl.js';
import type { User } from '../engine/server/acl/user.js';
import { NO_DISCLOSURE } from './configuration/persistent-state.js';
import type { InstanceAddress } from './instances/address.js';
import type { InstanceLink } from './instances/instance-link.js';
import type { Peer } from './instances/peer.js';
import type { Sentinel } from './sentinel.js';

const NONCE_LENGTH = 32;
/** The limit of passwords in one proof. Each one costs a key derivation. */
const MAX_PASSWORDS = 5;
const KEY_SALT = 'vedette sentinel challenge';

export type PeerLoginContext = Pick<
  Sentinel,
  | 'acl'
  | 'announcedPort'
  | 'config'
  | 'isWatched'
  | 'masters'
  | 'mistakes'
  | 'myId'
  | 'options'
  | 'platform'
  | 'store'
>;

export interface Challenge {
  readonly masterName: string;
  readonly user: string;
  readonly host: string;
  readonly port: number;
  readonly nonce: string;
}

export class PeerAuthentication {
  /**
   * The links whose peers have proved the password. A proof lasts as long as its connection, because another program may get the port of a
   * sentinel that has exited.
   */
  readonly #proved = new WeakSet<InstanceLink>();
  /** The derived keys, by the SHA-256 of the password. */
  readonly #keys = new Map<string, string>();

  constructor(private readonly sentinel: PeerLoginContext) {}

  /** Clients need a password here, and send it to the sentinels that this one names. */
  get isProtected(): boolean {
    return this.#password !== '' && !this.sentinel.acl.defaultUser.isOpen;
  }

  get #user(): string {
    const { sentinelUser, sentinelPass } = this.sentinel.options;
    return sentinelUser === '' || sentinelPass === '' ? DEFAULT_USER : sentinelUser;
  }

  get #password(): string {
    return this.sentinel.options.sentinelPass || this.sentinel.config.values.requirepass;
  }

  isProved(link: InstanceLink): boolean {
    return this.#proved.has(link);
  }

  onDisconnected(link: InstanceLink): void {
    this.#proved.delete(link);
  }

  isUnlisted(peer: Peer): boolean {
    return peer.isDoubtful && this.isProtected;
  }

  withholdsPassword(link: InstanceLink): boolean {
    return this.#password !== '' && !this.isProved(link);
  }

  /** Whether this user has the sentinels' password, or may read it. */
  isPeerUser(user: User): boolean {
    return (
      this.#password !== '' && (user.name === this.#user || this.sentinel.acl.mayRun(user, 'sentinel|config'))
    );
  }

  /**
   * Challenges a peer for its proof, if one is missing.
   * @param claimed the address of its hello, which may be another name for the same machine
   */
  challenge(peer: Peer, claimed: InstanceAddress): void {
    const { link, runId, master } = peer;
    const isVerifiable = peer.isDoubtful && master.settings.authPass !== '';
    if (!(isVerifiable || this.#needsProof(peer)) || link.isOverloaded) return;
    const { random, hash } = this.sentinel.platform;
    const { host, port } = claimed;
    const challenge = {
      masterName: master.name,
      user: this.#user,
      host,
      port,
      nonce: random.hex(NONCE_LENGTH),
    };
    const args = ['PROVE', master.name, challenge.user, host, String(port), challenge.nonce];
    peer.send('SENTINEL', args, NO_DISCLOSURE, (reply) => {
      if (!Array.isArray(reply) || peer.link !== link || !this.sentinel.isWatched(peer)) return;
      const proves = (password: string): boolean =>
        password !== '' && reply.includes(this.#digestOf(hash.sha256Hex(password), runId, challenge));
      if (proves(this.#password)) this.accept(peer, claimed, true);
      else if (!this.isProtected && proves(master.settings.authPass)) this.#verify(peer, claimed);
    });
  }

  /** The reply to another sentinel's challenge; null if it is about an address that this sentinel does not announce. */
  respondToChallenge(challenge: Challenge): string[] | null {
    const { acl, announcedPort, masters, mistakes, myId, options, platform } = this.sentinel;
    const isLocalHost = challenge.host === options.announceIp || mistakes.hasAnnounced(challenge.host);
    if (!isLocalHost || challenge.port !== announcedPort) return null;
    const localHashes = [this.#password, masters.get(challenge.masterName)?.settings.authPass ?? '']
      .filter((password) => password !== '')
      .map((password) => platform.hash.sha256Hex(password));
    const user = acl.find(challenge.user);
    const accepted = user !== undefined && this.isPeerUser(user) ? user.passwords : [];
    return [...new Set([...localHashes, ...accepted])]
      .slice(0, MAX_PASSWORDS)
      .map((passwordHash) => this.#digestOf(passwordHash, myId, challenge));
  }

  /**
   * Logs in on the current connection to a peer.
   * @param hasPassword false if the evidence is only that the peer could read the password here, which does not make it a sentinel
   */
  accept(peer: Peer, claimed: InstanceAddress, hasPassword: boolean): void {
    const { link } = peer;
    if (!this.#needsProof(peer)) return;
    if (hasPassword) this.#verify(peer, claimed);
    if (this.isProved(link) || !link.isUp) return;
    this.#proved.add(link);
    link.logIn(this.#user === DEFAULT_USER ? [this.#password] : [this.#user, this.#password]);
  }

  #verify(peer: Peer, claimed: InstanceAddress): void {
    if (peer.isDoubtful) this.sentinel.store.save();
    peer.address = claimed;
    peer.trust = 'verified';
  }

  #needsProof({ link, isDoubtful }: Peer): boolean {
    return this.#password !== '' && (isDoubtful || !this.isProved(link));
  }

  /** Anybody can request a digest. The key is expensive to derive, so that guessing the password is no faster than with AUTH. */
  #digestOf(passwordHash: string, id: string, { masterName, user, host, port, nonce }: Challenge): string {
    const { hash } = this.sentinel.platform;
    const key = this.#keys.get(passwordHash) ?? hash.scryptHex(passwordHash, KEY_SALT);
    this.#keys.set(passwordHash, key);
    return hash.sha256Hex(JSON.stringify([id, masterName, user, host, port, nonce, key]));
  }
}
