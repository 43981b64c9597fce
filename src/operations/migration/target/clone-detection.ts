/** The migration record travels with the data, so a clone of the target has it too. So the record names the target that it belongs to. */
import * as v from 'valibot';
import { addressList, parseJson } from '../../../base/platform/json-schemas.js';
import { formatAddress, sameAddress, type HostAndPort } from '../../../client/address.js';
import {
  MIGRATION_COMMAND,
  parseRecord,
  type MigrationRecord,
} from '../../../instance/migration/migration-record.js';
import {
  compareDatasets,
  isSameGroup,
  type Comparison,
} from '../../../replication/dataset/dataset-comparison.js';
import { labelShape, type DatasetIdentity } from '../../../replication/dataset/identity.js';
import { identityInInfo, labelInInfo } from '../../../replication/dataset/info-fields.js';
import { successesOf } from '../../backup/taking/source-masters.js';
import { hasLink, readServer } from '../../backup/taking/server-state.js';
import type { Shards, MigrationSide } from '../migration-side.js';
import type { TargetMigrationState } from './target-migration-state.js';

const ownerShape = v.object({
  label: v.nullable(labelShape),
  /** The servers of the first shard, starting with its master. */
  servers: addressList,
});

/** The fields that make these servers the target. */
export function ownerFields({ masters: [{ address, replicas, info }] }: Shards): MigrationRecord {
  const label = labelInInfo(info);
  return { owner: label?.id ?? '', target: JSON.stringify({ label, servers: [address, ...replicas] }) };
}

export function isSeparated({ masters }: Shards): boolean {
  return labelInInfo(masters[0].info)?.branch.cause === 'separate';
}

/** A sentence if the servers only have a copy of the target's data, and otherwise null. */
export async function describeClone(
  target: MigrationSide,
  state: TargetMigrationState,
): Promise<string | null> {
  const { phase, source } = state.first;
  if (phase === undefined) return null;
  const { present, recorded, servers } = identitiesIn(state);
  const clone = `${target.name} is a clone of the target of the migration from ${source}, and not that target`;
  // A record without a label is older than any `separate` that has given one.
  const isSame = isSameGroup(present, recorded) ?? (isSeparated(state.shards) ? false : null);
  if (isSame !== null) return isSame ? null : `${clone}.`;
  const original = await findOriginal(target, state, servers);
  return original === undefined ? null : `${clone}, which still runs at ${formatAddress(original)}.`;
}

/** Null unless a restore has replaced the target's data since the record was bound to it. */
export function restoreSinceCutover(state: TargetMigrationState): Comparison | null {
  const { present, recorded } = identitiesIn(state);
  if (present.label === null) return null;
  const comparison = compareDatasets(present, recorded);
  return comparison.relation === 'contains' ? null : comparison;
}

/**
 * The recorded and the current identity of the target. Both get the current position, because data that contain the record contain all
 * writes before it.
 */
function identitiesIn({ first, shards: { masters } }: TargetMigrationState): {
  present: DatasetIdentity;
  recorded: DatasetIdentity;
  servers: readonly HostAndPort[];
} {
  const { label, shards } = identityInInfo(masters[0].info);
  const positions = shards.map((shard) => ({ ...shard, writesEnd: shard.histories.at(0) ?? null }));
  const owner = parseJson(first.target ?? '', ownerShape);
  return {
    present: { label, shards: positions },
    recorded: { label: owner?.label ?? null, shards: positions },
    servers: owner?.servers ?? [],
  };
}

/** Without dataset labels, only a running original distinguishes a clone from a target that has failed over or moved. */
async function findOriginal(
  { servers }: MigrationSide,
  { first, shards: { masters } }: TargetMigrationState,
  recorded: readonly HostAndPort[],
): Promise<HostAndPort | undefined> {
  if (recorded.length === 0 || sameAddress(recorded[0], masters[0].address)) return undefined;
  const originals = recorded.map(async (address) => {
    const server = await readServer(servers, address);
    if (!(server.isMaster || hasLink(server)) || masters.some(({ replid }) => replid === server.replid))
      return [];
    const [json] = await servers.pipeline(address, [[MIGRATION_COMMAND, 'STATE']]);
    return parseRecord(String(json))?.id === first.id ? [address] : [];
  });
  return (await successesOf(originals)).flat().at(0);
}
