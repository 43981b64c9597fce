/**
 * The version of the messages between the members of `vedette serve`, and between durable servers. Each minor release has its own.
 * Two peers work together if their versions differ by one at most, which is what a rolling upgrade needs.
 *
 * - 5: 0.5.0 and all earlier releases. They send no version.
 * - 6: 0.6.0. It sends no version either, so each reader recognizes it by a field that the earlier releases lack.
 * - 7: 0.7.0. Requests, reports, introductions and votes carry the version. Votes and consistency results name outvoted servers. The cluster bus demands the secret.
 *   Requests prove the password itself, and keyrings count the retired ones.
 *   Reports have the identity of the dataset and the signs of other data, and members remember the generations of each other's volumes. The admin commands of a take-over are gone.
 *   Layouts record the directories of their voters, and members with `--cluster` vote on theirs.
 *   A proxy may log in as an ACL user, in its requests and its tunnels.
 *   Tools and proxies send the version too. A report has one record for each server, as in the model. Servers refuse earlier versions of sessions and frames.
 *
 * Each protocol keeps what only version 6 needs in a file `version-6.ts`. Decisions that depend on a peer's version call {@link isVersion6}.
 * test/unit/failover/protocol-version.test.ts fails when a message changes, so that no change passes without a decision.
 */
export const PROTOCOL_VERSION = 7;
/** The oldest supported version. */
export const MIN_PROTOCOL_VERSION = 6;
const MAX_PROTOCOL_VERSION = PROTOCOL_VERSION + 1;

export const UPGRADE_STEP =
  'Upgrade the whole group one release at a time, or stop all of it and then upgrade';

/** The protocol version of a message that has no version field. */
export function impliedVersion(couldBeVersion6: boolean): number {
  return couldBeVersion6 ? 6 : 5;
}

export function isVersion6({ protocol }: { readonly protocol: number }): boolean {
  return protocol === 6;
}

/** Null for a supported version. Otherwise the end of a sentence about the peer, with the upgrade step. */
export function versionRefusal(version: number): string | null {
  if (version >= MIN_PROTOCOL_VERSION && version <= MAX_PROTOCOL_VERSION) return null;
  const release =
    version < MIN_PROTOCOL_VERSION ? `0.${MIN_PROTOCOL_VERSION - 1} or earlier` : `0.${version}`;
  return `runs Vedette ${release}, which does not work with 0.${PROTOCOL_VERSION}. ${UPGRADE_STEP}`;
}
