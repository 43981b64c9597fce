/** The target records which servers its source has. Every step compares that with the servers behind `--from` before it acts. */
import * as v from 'valibot';
import { parseJson } from '../../base/platform/json-shapes.js';
import { formatAddress, sameAddress, type HostAndPort } from '../../client/address.js';
import type { MigrationRecord } from '../../instance/migration/record.js';
import { answersOf } from '../backup/taking/masters.js';
import { isNode, readServer, type ServerState } from '../backup/taking/server-state.js';
import { refuse } from './errors.js';
import type { Shards, Side } from './side.js';
import { formerIn, hasOwnFence } from './source/fence.js';
import type { Inventory } from './source/inventory.js';
import { formatTopology, parseTopology } from './source/topology.js';
import type { TargetState } from './target/state.js';

const addresses = v.array(v.object({ host: v.string(), port: v.number() }));
const identityShape = v.object({
  masters: addresses,
  /** Every server that was seen during the migration. */
  servers: addresses,
  /** The masters' run ids and cluster node ids. */
  ids: v.array(v.string()),
  histories: v.array(v.string()),
});
export type Identity = v.InferOutput<typeof identityShape>;

/**
 * - `proven`: a recorded process or node, this migration's fence, or a recorded address with a recorded history
 * - `address`: only the address is known, as after a restart or when another server has got it
 * - `other`: a shared history alone proves nothing, because every clone has it too
 */
export type Match = 'proven' | 'address' | 'other';

export function recordedAddresses(record: MigrationRecord): HostAndPort[] {
  return identityIn(record)?.servers ?? [];
}

export class SourceIdentity {
  constructor(
    private readonly source: Side,
    private readonly state: TargetState,
  ) {}

  /** @throws MigrationError unless the side is the recorded source */
  async expect(shards: Shards, inventory?: Inventory): Promise<Match> {
    const match = await this.match(shards, inventory);
    if (match !== 'other') return match;
    return refuse(
      `${this.source.name} is not the source of this migration. Give --from ${this.state.first.source}, or correct --to.`,
    );
  }

  /** @throws MigrationError if both sides are the same */
  async match(shards: Shards, inventory?: Inventory): Promise<Match> {
    const { source } = this;
    const record = this.state.first;
    expectTwoSides(shards, this.state.shards);
    const identity = identityIn(record);
    if (shards.masters.flatMap(idsOf).some((id) => identity?.ids.includes(id))) return 'proven';
    if (inventory !== undefined && hasOwnFence(inventory.servers[0], record)) return 'proven';
    const positions = Object.entries(record).filter(([name]) => name.startsWith('position:'));
    const histories = [
      ...(identity?.histories ?? []),
      ...positions.map(([, at]) => String(at).split(' ')[0]),
    ];
    const sharesHistory = shards.masters.some(({ replid, parent }) =>
      histories.some((id) => id === replid || id === parent?.replid),
    );
    // Release 0.5.0 recorded no replicas, so only the history identifies a promoted one.
    if (identity === null && sharesHistory) return 'proven';
    if (!this.hasKnownAddress(shards)) return 'other';
    if (source.access.mode === 'server' && (await this.hasOtherMaster(shards))) return 'other';
    return sharesHistory ? 'proven' : 'address';
  }

  /** Whether the recorded processes are still the masters, so that no restart or failover can have lost data. */
  isUninterrupted({ masters }: Shards): boolean {
    const ids = identityIn(this.state.first)?.ids ?? [];
    return masters.every(({ info }) => ids.includes(info.get('run_id') ?? ''));
  }

  /** Whether another process has taken the address of a recorded master. */
  hasRestarted({ address, info }: ServerState): boolean {
    const identity = identityIn(this.state.first);
    return (
      identity?.masters.some((each) => sameAddress(each, address)) === true &&
      !identity.ids.includes(info.get('run_id') ?? '')
    );
  }

  /** The fields that make these masters the source. @param isSame false: the servers of the recorded source are forgotten */
  fieldsFor(shards: Shards, isSame: boolean): MigrationRecord {
    const { source } = this;
    const record = this.state.first;
    const identity: Identity = {
      masters: shards.masters.map(({ address }) => address),
      servers: withServersOf(shards, isSame ? recordedAddresses(record) : []),
      ids: shards.masters.flatMap(idsOf),
      histories: shards.masters.map(({ replid }) => replid),
    };
    // A fallback does not replace what an earlier step knew.
    const keepsTopology = isSame && source.hints.gap !== undefined && record.topology !== undefined;
    return {
      identity: JSON.stringify(identity),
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

  private hasKnownAddress({ masters }: Shards): boolean {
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

  /** A replica that was promoted while its master still serves is a clone, not a successor. */
  private async hasOtherMaster({ masters: [master] }: Shards): Promise<boolean> {
    const others = identityIn(this.state.first)?.masters.filter((each) => !sameAddress(each, master.address));
    const states = await answersOf((others ?? []).map((address) => readServer(this.source.servers, address)));
    return states.some(({ isMaster, info }) => isMaster && info.get('run_id') !== master.info.get('run_id'));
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

function idsOf(master: ServerState): string[] {
  return [master.info.get('run_id'), isNode(master) ? master.myself.id : undefined].flatMap((id) => id ?? []);
}

function withServersOf({ masters }: Shards, known: readonly HostAndPort[]): HostAndPort[] {
  const all = [...known, ...masters.flatMap(({ address, replicas }) => [address, ...replicas])];
  return [...new Map(all.map((each) => [formatAddress(each), each])).values()];
}
