/** Reads what the check needs from both sides. Changes nothing. */
import { formatAddress } from '../../../client/address.js';
import type { InfoFields } from '../../../client/info.js';
import { fieldsOf, ReplyError, type Reply } from '../../../client/reply.js';
import { MIGRATION_COMMAND } from '../../../instance/migration/migration-record.js';
import { isMemberName } from '../../../member/model/member-list.js';
import { successesOf } from '../../backup/taking/source-masters.js';
import type { Args } from '../../backup/taking/source-connections.js';
import type { MigrationContext } from '../context.js';
import { asMigrationError } from '../errors.js';
import type { Shards, MigrationSide } from '../migration-side.js';
import { isSameDeployment } from '../source-identity.js';
import type { Inventory } from '../source/server-inventory.js';
import type { ServerKeys } from '../source/key-counts.js';
import { KeyReader } from '../source/key-reading.js';
import { planAccess, type AccessPlan } from '../target/acl-and-config-copy.js';
import { TargetMigrationState } from '../target/target-migration-state.js';
import type { KeyName } from '../verify.js';
import { commandUseOf, type CommandUse } from './source-command-usage.js';
import type { ForwardingFacts } from './forwarding-blockers.js';
import { portCollisions } from './port-collisions.js';
import { DENIAL, denialsAt, readFenceGaps, READS, type Denials } from './denied-command-probes.js';

export interface SampledKey extends KeyName {
  readonly type: string;
}

export interface Facts {
  readonly shards: Shards;
  readonly inventory: Inventory;
  /** The INFO of each source master. */
  readonly infos: readonly InfoFields[];
  readonly keys: readonly ServerKeys[];
  readonly denials: Denials;
  /** Why the fence could not stop the reads of some servers. */
  readonly readable: readonly string[];
  readonly commands: readonly CommandUse[];
  /** Entries of SLOWLOG and MODULE LIST; null if the source refuses the command. */
  readonly slowLog: readonly Reply[] | null;
  readonly modules: readonly Reply[] | null;
  readonly sample: readonly SampledKey[];
  readonly isSampleComplete: boolean;
  readonly access: AccessPlan;
  readonly sides: Pick<ForwardingFacts, 'source' | 'target'>;
  readonly portCollisions: readonly string[];
  readonly target: TargetFacts;
}

interface TargetFacts {
  readonly state: TargetMigrationState;
  readonly infos: readonly InfoFields[];
  readonly databases: number;
  /** The target's refusals of the commands with which a rollback reads it. */
  readonly denials: Denials;
  /** The commands used at the source that the target lacks. */
  readonly unknownCommands: readonly string[];
  /** Replicas that would forget the migration in a failover. */
  readonly outdatedReplicas: readonly string[];
}

export async function readFacts(context: MigrationContext, sampleSize: number): Promise<Facts> {
  const { source, target } = context;
  const [shards, state, inventory] = await Promise.all([
    source.shards(),
    TargetMigrationState.read(target),
    source.inventory(),
  ]);
  const commands = commandUseOf(
    await Promise.all(inventory.servers.map(({ address }) => source.info(address, 'commandstats'))),
  );
  // If the target's address leads to the source, the source has taken the port of that member.
  const isTaken = isSameDeployment(shards, state.shards);
  const members = isTaken ? [target.name].filter(isMemberName) : (target.hints.members?.names ?? []);
  const listOf = async (args: Args): Promise<Reply[] | null> => {
    const replies = (
      await Promise.all(shards.masters.map(({ address }) => source.servers.pipeline(address, [args])))
    ).flat();
    return replies.every((reply) => Array.isArray(reply)) ? replies.flat() : null;
  };
  return {
    shards,
    inventory,
    sides: { source, target },
    portCollisions: await portCollisions(source, inventory, members, target.hints.members?.shardCount),
    commands,
    infos: inventory.servers.slice(0, shards.masters.length).map(({ info }) => info),
    keys: await Promise.all(shards.masters.map(({ address }) => source.keysAt(address))),
    denials: new Map([
      ...(await denialsAt(source, inventory.servers.slice(shards.masters.length), [
        'CONFIG GET',
        'CONFIG SET',
      ])),
      ...(await denialsAt(source, shards.masters)),
    ]),
    readable: await readFenceGaps(source, inventory),
    slowLog: await listOf(['SLOWLOG', 'GET', '128']),
    modules: await listOf(['MODULE', 'LIST']),
    access: await planAccess(context, state),
    target: await readTarget(target, state, commands),
    ...(await readSample(source, sampleSize)),
  };
}

async function readSample(
  source: MigrationSide,
  size: number,
): Promise<Pick<Facts, 'sample' | 'isSampleComplete'>> {
  const sample: SampledKey[] = [];
  const isSampleComplete = await KeyReader.with(source, async (reader) => {
    // The keys of a moving slot are redirected.
    if (reader.shards.openSlot !== null) return false;
    for await (const { database, keys } of reader.pages('names')) {
      if (sample.length >= size) return false;
      for (const [index, type] of (await reader.request(database, keys, 'TYPE')).entries())
        sample.push({ database, key: keys[index], type });
    }
    return true;
  }).catch((error: unknown) => {
    if (asMigrationError(error).code === 'UNAVAILABLE') throw error;
    return false;
  });
  return { sample, isSampleComplete };
}

async function readTarget(
  target: MigrationSide,
  state: TargetMigrationState,
  commands: readonly CommandUse[],
): Promise<TargetFacts> {
  const { masters, isCluster } = state.shards;
  const names = commands.map(({ name }) => name);
  const [config, known] = await target.servers.call(
    masters[0].address,
    ['CONFIG', 'GET', 'databases'],
    ['COMMAND', 'INFO', ...names, 'ping'],
  );
  const outdated = masters
    .flatMap(({ replicas }) => replicas)
    .map(async (address) => {
      const [reply] = await target.servers.pipeline(address, [[MIGRATION_COMMAND, 'STATE']]);
      return reply instanceof ReplyError && DENIAL.test(reply.message) ? [formatAddress(address)] : [];
    });
  return {
    state,
    denials: await denialsAt(target, masters, ['PSYNC', 'REPLCONF', ...READS]),
    outdatedReplicas: (await successesOf(outdated)).flat(),
    infos: await Promise.all(masters.map(({ address }) => target.info(address))),
    databases: isCluster ? 1 : Number(fieldsOf(config)?.get('databases')),
    unknownCommands: names.filter((_, index) => Array.isArray(known) && known[index] === null),
  };
}
