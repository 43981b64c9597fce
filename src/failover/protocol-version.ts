/**
 * The version of the messages between the members of `vedette serve`, and between durable servers. Each minor release has its own.
 * Two peers work together if their versions differ by one at most, which is what a rolling upgrade needs.
 *
 * - 7: 0.7.0. Requests, reports, introductions and votes carry the version.
 * - 8: 0.8.0. The messages lack the fields that only version 6 read. New optional fields, which version 7 ignores, name a sidecar's
 *   dataset, the founding of an empty group, and the state of backups.
 *
 * Keep what only the previous version needs in a file `version-N.ts` beside its protocol, so that the next release can delete it.
 * The exceptions are two checks for servers without migration routes, in operations/migration/forward.ts and proxy/servers/monitored-server.ts.
 * test/unit/failover/protocol-version.test.ts fails when a message changes, so that no change passes without a decision.
 */
export const PROTOCOL_VERSION = 8;
/** The oldest supported version. */
export const MIN_PROTOCOL_VERSION = 7;
const MAX_PROTOCOL_VERSION = PROTOCOL_VERSION + 1;

export const UPGRADE_STEP =
  'Upgrade the whole group one release at a time, or stop all of it and then upgrade';

/** The version of a message that names none, as those of 0.6.0 and earlier releases. */
export const UNNAMED_VERSION = 6;

/** Null for a supported version. Otherwise the end of a sentence about the peer, with the upgrade step. */
export function versionRefusal(version: number): string | null {
  if (version >= MIN_PROTOCOL_VERSION && version <= MAX_PROTOCOL_VERSION) return null;
  const release =
    version < MIN_PROTOCOL_VERSION ? `0.${MIN_PROTOCOL_VERSION - 1} or earlier` : `0.${version}`;
  return `runs Vedette ${release}, which does not work with 0.${PROTOCOL_VERSION}. ${UPGRADE_STEP}`;
}
