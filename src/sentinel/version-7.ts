/**
 * Challenges a sentinel of 0.7.0 with its SENTINEL PROVE. This sentinel never responds to that command, because its digests allow offline
 * guessing. It need not: the older sentinel accepts a peer that has logged in, as it accepts Redis's.
 */
import type { Hashing } from '../base/platform/platform.js';
import { NO_DISCLOSURE } from './configuration/persistent-state.js';
import type { Peer } from './instances/peer.js';
import { MAX_PASSWORDS, type Claim } from './password-proof.js';

const KEY_SALT = 'vedette sentinel challenge';

export class Version7Challenger {
  /** The derived keys, by the SHA-256 of the password. */
  readonly #keys = new Map<string, string>();

  challenge(
    hash: Hashing,
    peer: Peer,
    { user, host, port, nonce }: Claim,
    passwordHash: string,
    onProved: () => void,
  ): void {
    const { master, runId } = peer;
    peer.send('SENTINEL', ['PROVE', master.name, user, host, String(port), nonce], NO_DISCLOSURE, (reply) => {
      if (!Array.isArray(reply)) return;
      const key = this.#keys.getOrInsertComputed(passwordHash, () => hash.scryptHex(passwordHash, KEY_SALT));
      const digest = hash.sha256Hex(JSON.stringify([runId, master.name, user, host, port, nonce, key]));
      if (reply.slice(0, MAX_PASSWORDS).includes(digest)) onProved();
    });
  }
}
