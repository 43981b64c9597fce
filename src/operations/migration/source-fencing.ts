/** Sets and removes the source's fence for a cutover or a rollback. The target stores what is needed to undo it. */
import { formatAddress } from '../../client/address.js';
import { rangesOf } from '../../client/cluster-nodes.js';
import type { Reply } from '../../client/reply.js';
import { ID_LENGTH, type MigrationRecord } from '../../instance/migration/migration-record.js';
import { UNSTOPPED_PROXY } from './checking/forwarding-blockers.js';
import { retrying, type MigrationContext } from './context.js';
import { refuse, unavailable } from './errors.js';
import type { MigrationSide } from './migration-side.js';
import {
  doubtAboutRestart,
  fenceCommands,
  formerIn,
  formerSettingsOf,
  hasForeignFence,
  isFenced,
  saveCommands,
  unfenceCommands,
  type FormerSettings,
} from './source/write-fence.js';
import { describeProblems, isMaster, type Inventory } from './source/server-inventory.js';
import { IndependentKeyCount } from './source/independent-key-count.js';
import type { SourceServer } from './source/source-server.js';
import { isOldRedis, releaseOf } from './source/legacy-redis-versions.js';
import type { Categories } from './source/unfenced-rules.js';
import {
  deleteSavedUsers,
  hasReadFence,
  restoreUsers,
  restrictUsers,
  saveUsers,
} from './source/read-fence.js';
import {
  inSequence,
  isRefusal,
  sendToEach,
  type SendToEach,
  type ServerProblem,
} from './source/one-off-commands.js';
import { TargetMigrationState } from './target/target-migration-state.js';

/** Replaces the id of an operation while the fence of an uncommitted cutover is being removed, so that no cutover relies on it. */
export const UNDOING = 'undoing';

const WEAK_FENCE_CONSENT =
  'To accept that applications may use it after the cutover, with stale reads and lost writes, add --allow-weak-fence.';

export interface FenceOptions {
  /** The operator has stopped the source's writers, so it gets no fence. */
  readonly areWritersStopped: boolean;
  readonly ignoresUnreachable: boolean;
}

export interface FenceReport {
  readonly fenced: readonly string[];
  /** A restart removes the fence of these servers, because they cannot rewrite their configuration files. */
  readonly unsaved: readonly string[];
  /** These servers still serve reads, because they have no ACL or refuse to change it. */
  readonly readable: readonly string[];
  /** The readable servers at which scripts can still write. */
  readonly scriptable: readonly string[];
  readonly unreachable: readonly string[];
  /**
   * Whether the fence is known to survive a restart. Only `vedette serve` guarantees that; other servers show neither their included files
   * nor their command lines.
   */
  readonly survivesRestart: boolean;
}

export const NO_FENCE: FenceReport = {
  fenced: [],
  unsaved: [],
  readable: [],
  scriptable: [],
  unreachable: [],
  survivesRestart: false,
};

export function isClosed(inventory: Inventory): boolean {
  return new IndependentKeyCount(inventory).masters.every(isFenced);
}

export function expectFenceable(
  { source }: MigrationContext,
  { servers, unreachable }: Inventory,
  { ignoresUnreachable }: FenceOptions,
): void {
  const refusing = servers.find(({ settings }) => settings === null);
  if (refusing !== undefined)
    refuse(
      `${refusing.name} refuses CONFIG, so it cannot be fenced. Stop the writers, and add --writers-stopped.`,
    );
  if (ignoresUnreachable) return;
  if (source.hints.gap !== undefined)
    refuse(
      'The fence could miss a replica, because the sentinels cannot be asked. Give the address and the password of a sentinel, or make sure that no other replica exists and add --ignore-unreachable.',
    );
  if (unreachable.length === 0) return;
  refuse(
    `${describeProblems(unreachable)} cannot be fenced, and could accept writes later. Make it reachable, add its real address to --from, or stop it for good and add --ignore-unreachable.`,
  );
}

/** Just after a failover the former master still accepts writes, which the target does not get. */
export function expectOneMaster({ servers }: Inventory): void {
  const masters = servers.filter(isMaster);
  // Outside a cluster every master claims the same range.
  const slotsOf = ({ nodes }: SourceServer) =>
    rangesOf(nodes.find(({ flags }) => flags.has('myself')) ?? { slots: ['0'] });
  for (const [index, master] of masters.entries()) {
    const rival = masters
      .slice(index + 1)
      .find((other) =>
        slotsOf(master).some((a) => slotsOf(other).some((b) => a.first <= b.last && b.first <= a.last)),
      );
    if (rival !== undefined)
      refuse(
        `${master.name} and ${rival.name} are both masters of the same keys, so each may have writes that the other lacks. Run the step again when the failover has ended, and one is a replica.`,
      );
  }
}

/** Saves the current configuration, to find out before writes pause whether the fence could be saved. */
export async function expectLastingFence(
  { source }: MigrationContext,
  { servers }: Inventory,
): Promise<void> {
  const failures = await sendToEach(source.servers, servers, saveCommands);
  if (!failures.every(isRefusal)) unavailable(`${describeProblems(failures)} cannot be fenced.`);
  if (failures.length > 0) refuseUnsavedFence(describeProblems(failures));
  const [doubt] = servers.flatMap((server) => doubtAboutRestart(server) ?? []);
  if (doubt !== undefined) refuse(`${doubt} Plan to stop the server for good. ${WEAK_FENCE_CONSENT}`);
}

export function refuseUnsavedFence(servers: string): never {
  refuse(
    `A restart would remove the fence of ${servers}, because it cannot be saved. Give the server a writable configuration file, or plan to stop it for good. ${WEAK_FENCE_CONSENT}`,
  );
}

/** @param gap why the fence cannot stop the reads of a server */
export function refuseReadableSource(gap: string, isForwarding: boolean): never {
  refuse(
    isForwarding
      ? `${gap}, ${UNSTOPPED_PROXY} Allow the ACL commands, or give another --source-user.`
      : `${gap}, so the fence cannot stop its reads, or before Redis 7.0 its scripts. Allow the ACL commands, or stop its clients. ${WEAK_FENCE_CONSENT}`,
  );
}

export function expectNoForeignFence({ servers }: Inventory, record: MigrationRecord): void {
  const foreign = servers.find((server) => hasForeignFence(server, record));
  if (foreign !== undefined) refuseForeignFence(foreign.name);
}

export function refuseForeignFence(name: string): never {
  refuse(
    `Another migration has fenced ${name}, so its target may have later writes. Give that target in --to; its \`vedette migrate rollback\` removes the fence.`,
  );
}

/** @param changes are stored together with the former settings, before any server is fenced */
export async function setFence(
  { source }: MigrationContext,
  state: TargetMigrationState,
  { servers, unreachable }: Inventory,
  changes: MigrationRecord = {},
): Promise<FenceReport> {
  await state.update(0, {
    former: JSON.stringify({ ...formerIn(state.first), ...formerSettingsOf(servers) }),
    ...changes,
  });
  const { readable, unsaved } = await inSequence(source.servers, async (send) => {
    await fenceWrites(send, servers, state.first);
    return { readable: await fenceReads(send, source, servers), unsaved: await send(servers, saveCommands) };
  });
  return {
    fenced: servers.map(({ name }) => name),
    unsaved: namesOf(unsaved),
    readable: readable.map(({ name }) => name),
    scriptable: readable.filter(({ info }) => isOldRedis(info)).map(({ name }) => name),
    unreachable: namesOf(unreachable),
    survivesRestart: servers.every(({ isManaged }) => isManaged),
  };
}

async function fenceWrites(
  send: SendToEach,
  servers: readonly SourceServer[],
  record: MigrationRecord,
): Promise<void> {
  const failures = await send(servers, (server) => fenceCommands(server, record));
  if (failures.length === 0) return;
  const text = `${describeProblems(failures)} cannot be fenced.`;
  if (failures.some(isRefusal)) refuse(`${text} Stop the writers, and add --writers-stopped.`);
  unavailable(text);
}

/** Resolves to the servers that do not allow their reads to be fenced. */
async function fenceReads(
  send: SendToEach,
  source: MigrationSide,
  servers: readonly SourceServer[],
): Promise<SourceServer[]> {
  let fenced = servers.filter(({ users }) => users !== null);
  for (const commandsFor of [saveUsers, restrictUsers]) {
    const failures = await send(fenced, commandsFor);
    if (!failures.every(isRefusal)) unavailable(`${describeProblems(failures)} cannot be fenced.`);
    fenced = fenced.filter((server) => !failures.some(({ address }) => address === server.address));
    if (fenced.length > 0) source.readAs(fenced[0].login);
  }
  return servers.filter((server) => !fenced.includes(server));
}

export async function removeFence(context: MigrationContext, state: TargetMigrationState): Promise<void> {
  await state.awaitReplicas();
  const all = (await context.source.inventory()).servers;
  const former = formerIn(state.first);
  const ownFenced = all.filter((server) => !hasForeignFence(server, state.first));
  await unfence(context, ownFenced, former);
  for (const name of Object.keys(former))
    if (!all.some((server) => server.name === name || server.isManaged)) warnOfFence(context, name, former);
}

/** Writes are enabled last, so that a partly fenced server still counts as fenced. */
export async function unfence(
  context: Pick<MigrationContext, 'source' | 'onEvent'>,
  servers: readonly SourceServer[],
  former: FormerSettings,
): Promise<void> {
  const { source } = context;
  const allowWrites = (server: SourceServer) => (isFenced(server) ? unfenceCommands(server, former) : []);
  const categories = new Map<SourceServer, Categories>();
  for (const server of servers.filter((each) => hasReadFence(each) && releaseOf(each.info) < 7.2))
    categories.set(server, await aclCategories(source, server));
  const allowReads = (server: SourceServer) => restoreUsers(server, categories.get(server) ?? null);
  // An interrupted attempt may have removed the fence without saving that.
  const changed = servers.filter(
    (server) => isFenced(server) || hasReadFence(server) || server.name in former,
  );
  const unsaved = await inSequence(source.servers, async (send) => {
    for (const commandsFor of [allowReads, deleteSavedUsers, allowWrites]) {
      const failures = await send(servers, commandsFor);
      if (failures.length > 0) unavailable(`${describeProblems(failures)} is still fenced`);
    }
    source.readAs(undefined);
    return await send(changed, (server) =>
      saveCommands(server).filter(([name]) => name !== 'CONFIG' || server.info.get('config_file') !== ''),
    );
  });
  for (const name of namesOf(unsaved)) warnOfFence(context, name, former);
}

async function aclCategories({ servers }: MigrationSide, { address }: SourceServer): Promise<Categories> {
  const textsIn = (reply: Reply): string[] => (Array.isArray(reply) ? reply.map(String) : []);
  const names = textsIn((await servers.call(address, ['ACL', 'CAT']))[0]);
  const members = await servers.pipeline(
    address,
    names.map((name) => ['ACL', 'CAT', name]),
  );
  return new Map(names.map((name, index) => [name, new Set(textsIn(members[index]))]));
}

function warnOfFence(
  { onEvent }: Pick<MigrationContext, 'onEvent'>,
  name: string,
  former: FormerSettings,
): void {
  const text = `${name} may still have the fence in its configuration. Check that its min-replicas-to-write is ${former[name]?.[0] ?? 0}, and that its users are those of the other servers.`;
  onEvent({ event: 'warning', text });
}

/**
 * Makes it impossible to commit a cutover, and then removes its fence.
 * @returns false if the cutover is committed, or another one has replaced it
 */
export function undoCutover(context: MigrationContext, operation: string): Promise<boolean> {
  return retrying(context, async () => {
    const state = await TargetMigrationState.read(context.target);
    if (state.first.phase !== 'importing' || ![operation, UNDOING, undefined].includes(state.first.operation))
      return false;
    await state.update(0, { operation: UNDOING });
    await removeFence(context, state);
    await state.update(0, { operation: '', undone: context.platform.random.hex(ID_LENGTH) });
    return true;
  });
}

function namesOf(problems: readonly ServerProblem[]): string[] {
  return problems.map(({ address }) => formatAddress(address));
}
