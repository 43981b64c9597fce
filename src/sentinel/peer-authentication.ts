/**
 * Sends the sentinels' password only to an address whose owner has shown that it has the password already. Anybody who may publish can name
 * an address in a hello, and the servers' lists of clients prove no port.
 *
 * A Vedette sentinel responds to a challenge with a proof from which nobody can guess the password (password-proof.ts). The proof covers its
 * id and the address that it announces, so a relay gains nothing. If sentinels have no password, a proof of the servers' password verifies
 * the peer.
 *
 * Redis's sentinels respond to no challenge. But they log in at every sentinel that they hear of, and send their hello on that connection.
 */
import { ReplyError } from '../client/reply.js';
import { DEFAULT_USER } from '../engine/server/acl/acl.js';
import type { User } from '../engine/server/acl/user.js';
import { NO_DISCLOSURE } from './configuration/persistent-state.js';
import type { InstanceAddress } from './instances/address.js';
import type { InstanceLink } from './instances/instance-link.js';
import type { MonitoredMaster } from './instances/master.js';
import type { Peer } from './instances/peer.js';
import { blindPassword, createProof, isProofOf, type BlindedPassword, type Claim } from './password-proof.js';
import type { Sentinel } from './sentinel.js';
import { Version7Challenger } from './version-7.js';
import type { NodeId } from '../failover/node-ids.js';

const NONCE_LENGTH = 32;
const CHALLENGE_GAP_MS = 1000;
/** Proofs are limited because each takes milliseconds, and the challenger has not logged in. A real sentinel repeats its challenge. */
const MAX_PROOFS_PER_WINDOW = 10;
const PROOF_WINDOW_MS = 1000;

export type PeerLoginContext = Pick<
  Sentinel,
  | 'acl'
  | 'announcedPort'
  | 'config'
  | 'isWatched'
  | 'masters'
  | 'mistakes'
  | 'myId'
  | 'nowMs'
  | 'options'
  | 'platform'
  | 'store'
>;

export interface Challenge extends Claim {
  readonly masterName: string;
  readonly challengerId: NodeId;
  readonly blinded: string;
}

/** The challenges on a connection. The peers of all masters share them, because proofs are expensive. */
interface Challenges {
  /** By the claimed host, so that challenges about a saved address do not hold back those about the name that the peer announces. */
  readonly lastSentMs: Map<string, number>;
  /** The hosts at which the peer has proved a password, each with that password's hash. */
  readonly proved: Set<string>;
}

export class PeerAuthentication {
  /**
   * The links whose peers have proved the password. A proof lasts as long as its connection, because another program may get the port of a
   * sentinel that has exited.
   */
  readonly #proved = new WeakSet<InstanceLink>();
  readonly #challenges = new WeakMap<InstanceLink, Challenges>();
  readonly #version7 = new Version7Challenger();
  /** One blinding serves all challenges, because it is expensive, and the nonce already makes each proof unique. */
  #blinded: BlindedPassword | null = null;
  #window = { startMs: -Infinity, proofCount: 0 };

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
    this.#challenges.delete(link);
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
    const { link, master } = peer;
    const password = this.#passwordToProve(master);
    const isDue = password !== '' && (peer.isDoubtful || this.withholdsPassword(link));
    if (!isDue || !link.isUp || link.isOverloaded) return;
    const passwordHash = this.sentinel.platform.hash.sha256Hex(password);
    const challenges = this.#challenges.getOrInsertComputed(link, () => ({
      lastSentMs: new Map(),
      proved: new Set(),
    }));
    const key = `${claimed.host} ${passwordHash}`;
    const onProved = (): void => {
      if (peer.link !== link || !this.sentinel.isWatched(peer)) return;
      challenges.proved.add(key);
      this.#verify(peer, claimed);
      this.accept(peer, claimed, true);
    };
    if (challenges.proved.has(key)) return onProved();
    const nowMs = this.sentinel.nowMs();
    if (nowMs - (challenges.lastSentMs.get(claimed.host) ?? -Infinity) < CHALLENGE_GAP_MS) return;
    challenges.lastSentMs.set(claimed.host, nowMs);
    this.#sendChallenge(peer, claimed, passwordHash, onProved);
  }

  #passwordToProve(master: MonitoredMaster): string {
    return this.#password || master.settings.authPass;
  }

  #sendChallenge(
    peer: Peer,
    { host, port }: InstanceAddress,
    passwordHash: string,
    onProved: () => void,
  ): void {
    const { myId, platform } = this.sentinel;
    const { hash, random } = platform;
    if (this.#blinded?.password !== passwordHash) this.#blinded = blindPassword(random, passwordHash);
    const password = this.#blinded;
    const claim = { user: this.#user, host, port, nonce: random.hex(NONCE_LENGTH) };
    const args = [peer.master.name, myId, claim.user, host, String(port), claim.nonce, password.blinded];
    peer.send('SENTINEL', ['CHALLENGE', ...args], NO_DISCLOSURE, (reply) => {
      if (Array.isArray(reply) && isProofOf(hash, password, reply, subjectOf(peer.runId, claim))) onProved();
      else if (reply instanceof ReplyError && reply.message.includes('unknown subcommand'))
        this.#version7.challenge(hash, peer, claim, passwordHash, onProved);
    });
  }

  /** The proof for another sentinel's challenge, or the error reply. */
  respondToChallenge(challenge: Challenge): string[] | { readonly refusal: string } {
    const { acl, announcedPort, masters, mistakes, myId, options, platform } = this.sentinel;
    const master = masters.get(challenge.masterName);
    if (master?.peers.has(challenge.challengerId) !== true)
      return { refusal: 'ERR This sentinel knows no such peer' };
    const password = this.#passwordToProve(master);
    if (password === '') return { refusal: 'ERR This sentinel has no password' };
    const isLocalHost = challenge.host === options.announceIp || mistakes.hasAnnounced(challenge.host);
    if (!isLocalHost || challenge.port !== announcedPort)
      return { refusal: 'ERR This sentinel does not announce that address' };
    if (!this.#admitsProof()) return { refusal: 'TRYAGAIN Too many challenges' };
    const user = acl.find(challenge.user);
    const accepted = user !== undefined && this.isPeerUser(user) ? user.passwords : [];
    const passwordHashes = [...new Set([platform.hash.sha256Hex(password), ...accepted])];
    const proof = createProof(platform, challenge.blinded, passwordHashes, subjectOf(myId, challenge));
    return proof ?? { refusal: 'ERR Invalid blinded password' };
  }

  #admitsProof(): boolean {
    const nowMs = this.sentinel.nowMs();
    if (nowMs - this.#window.startMs >= PROOF_WINDOW_MS) this.#window = { startMs: nowMs, proofCount: 0 };
    return ++this.#window.proofCount <= MAX_PROOFS_PER_WINDOW;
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
}

function subjectOf(responderId: NodeId, { user, host, port, nonce }: Claim): string {
  return JSON.stringify([responderId, user, host, port, nonce]);
}
