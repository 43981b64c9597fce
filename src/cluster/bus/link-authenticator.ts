/**
 * The challenge-response exchange in which both ends of a bus link prove that they know one of `cluster-bus-secrets`, without disclosing
 * it. Pure.
 *
 * Each end sends a random challenge. Once it has the peer's challenge, it sends a digest of both for each of its secrets, and repeats that
 * whenever its secrets change. So a link survives a rotation, unless the peer lacks the new secret. The acceptor sends digests only to an
 * initiator that has proved a secret, because anybody can connect, and a digest allows offline guessing.
 *
 * The frames have a protocol version that no bus message has, so Redis nodes and nodes without secrets ignore them.
 */
import type { Hashing, Randomness } from '../../base/platform/platform.js';
import { HEADER_BYTES, HeaderOffset, SIGNATURE } from './wire-format.js';

const AUTH_FRAME_VERSION = 0x5601;
const CHALLENGE_LENGTH = 32;
const DIGEST_LENGTH = 64;
/** A frame is as long as a header. After the type it has the challenge, the number of digests, and the digests. */
const CHALLENGE_AT = HeaderOffset.type + 2;
const COUNT_AT = CHALLENGE_AT + CHALLENGE_LENGTH;
const DIGESTS_AT = COUNT_AT + 1;
const MAX_DIGESTS = Math.floor((HEADER_BYTES - DIGESTS_AT) / DIGEST_LENGTH);

export interface BusSecrets {
  readonly hash: Hashing;
  readonly random: Randomness;
  accepted(): readonly string[];
  /** Whether unauthenticated links are accepted too. */
  areOptional(): boolean;
}

export function isAuthFrame(bytes: Buffer): boolean {
  return bytes.readUInt16BE(HeaderOffset.version) === AUTH_FRAME_VERSION;
}

export class LinkAuthenticator {
  private readonly challenge: string;
  private peerChallenge: string | null = null;
  private peerDigests: readonly string[] = [];

  constructor(
    private readonly secrets: BusSecrets,
    private readonly isInitiator: boolean,
  ) {
    this.challenge = secrets.random.hex(CHALLENGE_LENGTH);
  }

  get hasPeerChallenge(): boolean {
    return this.peerChallenge !== null;
  }

  /** `pending`: the peer has sent no digest yet. */
  get verdict(): 'admitted' | 'pending' | 'refused' {
    if (this.secrets.areOptional()) return 'admitted';
    if (this.peerDigests.length === 0) return 'pending';
    return this.isPeerProved ? 'admitted' : 'refused';
  }

  /** Whether the next frame has digests. */
  get sendsDigests(): boolean {
    return this.isInitiator ? this.hasPeerChallenge : this.isPeerProved;
  }

  private get isPeerProved(): boolean {
    // Compare hashes of the digests, so that the timing of the comparison reveals nothing.
    const hashOf = (digest: string): string => this.secrets.hash.sha256Hex(digest);
    const expected = this.digestsOf(!this.isInitiator).map(hashOf);
    return this.peerDigests.some((digest) => expected.includes(hashOf(digest)));
  }

  frame(): Buffer {
    const digests = this.sendsDigests ? this.digestsOf(this.isInitiator) : [];
    const bytes = Buffer.alloc(HEADER_BYTES);
    bytes.write(SIGNATURE, HeaderOffset.signature, 'latin1');
    bytes.writeUInt32BE(HEADER_BYTES, HeaderOffset.totalLength);
    bytes.writeUInt16BE(AUTH_FRAME_VERSION, HeaderOffset.version);
    bytes.write(this.challenge, CHALLENGE_AT, 'latin1');
    bytes[COUNT_AT] = digests.length;
    bytes.write(digests.join(''), DIGESTS_AT, 'latin1');
    return bytes;
  }

  receive(frame: Buffer): void {
    this.peerChallenge ??= frame.latin1Slice(CHALLENGE_AT, COUNT_AT);
    this.peerDigests = Array.from({ length: Math.min(frame[COUNT_AT], MAX_DIGESTS) }, (_, index) => {
      const at = DIGESTS_AT + index * DIGEST_LENGTH;
      return frame.latin1Slice(at, at + DIGEST_LENGTH);
    });
  }

  /** The two ends compute different digests, so a peer cannot reflect the ones that it has received. */
  private digestsOf(isOfInitiator: boolean): string[] {
    const { secrets, challenge, peerChallenge } = this;
    if (peerChallenge === null) return [];
    const challenges = this.isInitiator ? challenge + peerChallenge : peerChallenge + challenge;
    const subject = `${isOfInitiator ? 'initiator' : 'acceptor'} ${challenges}`;
    return secrets
      .accepted()
      .slice(0, MAX_DIGESTS)
      .map((secret) => secrets.hash.sha256Hex(`${subject} ${secret}`));
  }
}
