/**
 * An independent count of the source's masters and their keys. The copy follows only the owners of slots, so a verification that shared its
 * view could not notice keys anywhere else.
 */
import { formatAddress } from '../../../client/address.js';
import { successesOf } from '../../backup/taking/source-masters.js';
import { counted } from '../../../base/text/format.js';
import type { MigrationContext } from '../context.js';
import { unavailable } from '../errors.js';
import { openSlotAt, type MigrationSide } from '../migration-side.js';
import { isMaster, type Inventory } from './server-inventory.js';
import type { SourceServer } from './source-server.js';

export interface KeyCounts {
  readonly keys: number;
  /** The number of keys without an expiry time, which both sides agree on even if only one deletes expired keys. Null if unknown. */
  readonly persistentKeys: number | null;
  /** The masters' replication offsets as text, which changes with every write. */
  readonly offsets: string;
}

export class IndependentKeyCount {
  /** The source's masters, in a cluster including those without slots. */
  readonly masters: readonly SourceServer[];

  constructor(readonly inventory: Inventory) {
    const { servers } = inventory;
    this.masters = servers[0].nodes.length === 0 ? [servers[0]] : servers.filter(isMaster);
  }

  /** @throws MigrationError while a slot is moving */
  static async take({ source }: MigrationContext): Promise<IndependentKeyCount> {
    const census = new IndependentKeyCount(await source.inventory());
    const error = census.openSlotError();
    return error === null ? census : unavailable(error);
  }

  openSlotError(): string | null {
    const openSlot = this.masters
      .flatMap(({ address, nodes }) => nodes.map((node) => openSlotAt(address, node)))
      .find(Boolean);
    return openSlot === undefined
      ? null
      : `The source has an open slot: ${openSlot}. Let the move finish, or complete it with \`redis-cli --cluster fix\`, and try again.`;
  }

  /** Whether the same processes have the same slots. */
  isSameAs(other: IndependentKeyCount): boolean {
    const describe = ({ masters }: IndependentKeyCount): string[] =>
      masters
        .map(
          ({ info, nodes }) =>
            `${info.get('run_id')} ${nodes.find(({ flags }) => flags.has('myself'))?.slots.join()}`,
        )
        .sort();
    return describe(this).join() === describe(other).join();
  }

  count(source: MigrationSide): Promise<KeyCounts> {
    return countKeys(source, this.masters);
  }

  /** Why a target with fewer keys cannot be used. */
  describeShortfall(sourceKeys: number, targetKeys: number): string {
    const advice =
      this.masters[0].nodes.length === 0
        ? '`vedette migrate verify` names the differences.'
        : 'A master may hold keys of a slot that it does not own, which `vedette migrate verify` names and `redis-cli --cluster fix` moves.';
    return `The source's masters have ${counted(sourceKeys - targetKeys, 'key')} more than the target. ${advice}`;
  }
}

export async function countKeys(
  side: MigrationSide,
  masters: readonly Pick<SourceServer, 'address'>[],
): Promise<KeyCounts> {
  const infos = await Promise.all(masters.map(({ address }) => side.info(address)));
  const counts = await Promise.all(masters.map(({ address }, index) => side.keysAt(address, infos[index])));
  return {
    keys: counts.reduce((sum, { total }) => sum + total, 0),
    persistentKeys: counts.reduce<number | null>(
      (sum, { persistent }) => (sum === null || persistent === null ? null : sum + persistent),
      0,
    ),
    offsets: infos.map((info) => info.get('master_repl_offset')).join(),
  };
}

/** An abandoned slot move leaves its keys at a master without slots, and no stream covers them. */
export async function expectNoKeysWithoutSlots(
  source: MigrationSide,
  { nodes }: Pick<SourceServer, 'nodes'>,
): Promise<void> {
  const addresses = nodes.flatMap(({ flags, slots, isConnected, address }) =>
    flags.has('master') && slots.length === 0 && isConnected ? (address ?? []) : [],
  );
  const holders = await successesOf(
    addresses.map(async (address) => {
      const info = await source.info(address);
      const hasKeys = info.get('role') !== 'slave' && (await source.keysAt(address, info)).total > 0;
      return hasKeys ? [formatAddress(address)] : [];
    }),
  );
  for (const name of holders.flat())
    unavailable(`${name} has keys but no slots. \`redis-cli --cluster fix\` moves them.`);
}
