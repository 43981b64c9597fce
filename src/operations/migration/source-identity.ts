/**
 * The target records which servers its source has. Every step compares that with the servers behind `--from` before it acts. Whether those
 * still have the data is checked separately (data-loss-checks.ts).
 */
import * as v from 'valibot';
import { addressList, parseJson } from '../../base/platform/json-schemas.js';
import { formatAddress, sameAddress, type HostAndPort } from '../../client/address.js';
import type { MigrationRecord } from '../../instance/migration/migration-record.js';
import { isSameGroup } from '../../replication/dataset/dataset-comparison.js';
import { identityInInfo } from '../../replication/dataset/info-fields.js';
import { successesOf } from '../backup/taking/source-masters.js';
import { readServer, UNKNOWN_REPLID } from '../backup/taking/server-state.js';
import { parseDataset } from './dataset-identities.js';
import { refuse } from './errors.js';
import type { Shards, MigrationSide } from './migration-side.js';
import { formerIn, hasMigrationFence } from './source/write-fence.js';
import type { Inventory } from './source/server-inventory.js';
import { parsePosition } from './target/replication-offsets.js';
import { formatTopology, parseTopology } from './source/topology-detection.js';
import type { TargetMigrationState } from './target/target-migration-state.js';

const identityShape = v.object({
  masters: addressList,
  /** Every server that was seen during the migration. */
  servers: addressList,
  /** The masters' replication ids. */
  histories: v.array(v.string()),
});
type Identity = v.InferOutput<typeof identityShape>;

export function recordedAddresses(record: MigrationRecord): HostAndPort[] {
  return identityIn(record)?.servers ?? [];
}

export class SourceIdentity {
  constructor(
    private readonly source: MigrationSide,
    private readonly state: TargetMigrationState,
  ) {}

  /** @throws MigrationError unless the side is the recorded source */
  async expect(shards: Shards, inventory?: Inventory): Promise<void> {
    if (await this.isSource(shards, inventory)) return;
    refuse(
      `${this.source.name} is not the source of this migration. Give --from ${this.state.first.source}, or correct --to.`,
    );
  }

  /**
   * Whether these servers are the recorded source. A shared history is not enough, because every clone has it too.
   * @throws MigrationError if both sides are the same
   */
  async isSource(shards: Shards, inventory?: Inventory): Promise<boolean> {
    const record = this.state.first;
    expectTwoSides(shards, this.state.shards);
    const identity = identityIn(record);
    const positions = shards.masters.flatMap(
      (_, stream) => parsePosition(record[`position:${stream}`]) ?? [],
    );
    const replids = [...(identity?.histories ?? []), ...positions.map(({ replid }) => replid)];
    // Only one process is ever master under a replication id.
    if (shards.masters.some(({ replid }) => replid !== UNKNOWN_REPLID && replids.includes(replid)))
      return true;
    const recorded = parseDataset(record.dataset);
    const isSame = recorded && isSameGroup(identityInInfo(shards.masters[0].info), recorded);
    if (isSame === true) return true;
    // Release 0.5.0 recorded no replicas, so only the history identifies a promoted one.
    if (
      identity === null &&
      shards.masters.some(({ parent }) => parent !== null && replids.includes(parent.replid))
    )
      return true;
    const hasFence =
      isSame === null && inventory !== undefined && hasMigrationFence(inventory.servers[0], record);
    return (hasFence || this.hasKnownAddress(shards)) && !(await this.hasOtherMaster(shards));
  }

  /**
   * The record's fields that name both sides.
   * @param isSame false: the servers of the recorded source are forgotten
   */
  fieldsFor(shards: Shards, isSame: boolean): MigrationRecord {
    const { source } = this;
    const record = this.state.first;
    const identity: Identity = {
      masters: shards.masters.map(({ address }) => address),
      servers: withServersOf(shards, isSame ? recordedAddresses(record) : []),
      histories: shards.masters.map(({ replid }) => replid),
    };
    // A fallback does not replace what an earlier step knew.
    const keepsTopology = isSame && source.hints.gap !== undefined && record.topology !== undefined;
    return {
      identity: JSON.stringify(identity),
      ...this.state.owner,
      ...(keepsTopology ? {} : { source: source.name, topology: formatTopology(source.access) }),
    };
  }

  /** The change that adds replicas to the record; null if it has them all. */
  withNewReplicas(shards: Shards): MigrationRecord | null {
    const identity = identityIn(this.state.first);
    const servers = withServersOf(shards, identity?.servers ?? []);
    return identity === null || servers.length === identity.servers.length
      ? null
      : { identity: JSON.stringify({ ...identity, servers }) };
  }

  private hasKnownAddress({ masters }: Pick<Shards, 'masters'>): boolean {
    const { name, access } = this.source;
    const record = this.state.first;
    const topology = parseTopology(record.topology);
    const known = [...recordedAddresses(record), ...(topology?.seeds ?? [])].map(formatAddress);
    const present = [
      ...masters.map(({ address }) => address),
      ...(topology?.name === access.name ? access.seeds : []),
    ];
    return (
      name === record.source ||
      present.map(formatAddress).some((each) => known.includes(each) || each in formerIn(record))
    );
  }

  /** Whether a recorded master still serves elsewhere. A copy or a promoted replica is then a clone, not a successor. */
  private async hasOtherMaster({ masters }: Shards): Promise<boolean> {
    const { servers, access } = this.source;
    // Sentinels and clusters know their masters better than the record does.
    if (access.mode !== 'server' && this.hasKnownAddress({ masters })) return false;
    const others = identityIn(this.state.first)?.masters.filter(
      (each) => !masters.some(({ address }) => sameAddress(each, address)),
    );
    const states = await successesOf((others ?? []).map((address) => readServer(servers, address)));
    return states.some(
      ({ isMaster, replid }) => isMaster && !masters.some((master) => master.replid === replid),
    );
  }
}

export function isSameDeployment(source: Shards, target: Shards): boolean {
  return target.masters.some(({ replid }) => source.masters.some((master) => master.replid === replid));
}

export function expectTwoSides(source: Shards, target: Shards): void {
  if (isSameDeployment(source, target)) refuse('The source and the target are the same.');
}

function identityIn({ identity = '' }: MigrationRecord): Identity | null {
  return parseJson(identity, identityShape);
}

function withServersOf({ masters }: Shards, known: readonly HostAndPort[]): HostAndPort[] {
  const all = [...known, ...masters.flatMap(({ address, replicas }) => [address, ...replicas])];
  return [...new Map(all.map((each) => [formatAddress(each), each])).values()];
}
