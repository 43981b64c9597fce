/** Sets and removes the source's fence for a cutover or a rollback. The target stores what is needed to undo it. */
import { formatAddress } from '../../client/address.js';
import type { MigrationRecord } from '../../instance/migration/record.js';
import { retrying, type MigrationContext } from './context.js';
import { refuse, unavailable } from './errors.js';
import {
  fence,
  formerIn,
  formerSettingsOf,
  hasForeignFence,
  isFenced,
  saveSettings,
  unfence,
} from './source/fence.js';
import { describeProblems, type Inventory, type ServerProblem } from './source/inventory.js';
import { TargetState } from './target/state.js';

/** In place of the id of an operation: the fence of an uncommitted cutover is being removed, so no cutover may rely on it. */
export const UNDOING = 'undoing';

export interface FenceOptions {
  /** The operator has stopped the source's writers, so it gets no fence. */
  readonly areWritersStopped: boolean;
  readonly ignoresUnreachable: boolean;
}

export interface FenceReport {
  readonly fenced: readonly string[];
  /** A restart removes the fence of these servers, because they cannot rewrite their configuration files. */
  readonly unsaved: readonly string[];
  readonly unreachable: readonly string[];
  /** Only `vedette serve` establishes this. Other servers show neither their included files nor their command lines. */
  readonly survivesRestart: boolean;
}

export const NO_FENCE: FenceReport = { fenced: [], unsaved: [], unreachable: [], survivesRestart: false };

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
  state: TargetState,
  { servers, unreachable }: Inventory,
  changes: MigrationRecord = {},
): Promise<FenceReport> {
  await state.update(0, {
    former: JSON.stringify({ ...formerIn(state.first), ...formerSettingsOf(servers) }),
    ...changes,
  });
  const failures = await source.run(fence(servers, state.first));
  if (failures.length > 0) {
    const text = `${describeProblems(failures)} cannot be fenced.`;
    if (failures.some(({ reason }) => /^(ERR|NOPERM) /.test(reason)))
      refuse(`${text} Stop the writers, and add --writers-stopped.`);
    unavailable(text);
  }
  const unsaved = await source.run(saveSettings(servers));
  return {
    fenced: servers.map(({ name }) => name),
    unsaved: namesOf(unsaved),
    unreachable: namesOf(unreachable),
    survivesRestart: servers.every(({ isServed }) => isServed),
  };
}

export async function removeFence({ source, onEvent }: MigrationContext, state: TargetState): Promise<void> {
  const record = state.first;
  await state.awaitReplicas();
  const all = (await source.inventory()).servers;
  const servers = all.filter((server) => !hasForeignFence(server, record));
  const former = formerIn(record);
  const failures = await source.run(unfence(servers.filter(isFenced), former));
  if (failures.length > 0) unavailable(`${describeProblems(failures)} is still fenced`);
  // An interrupted attempt may have removed the fence without saving that.
  const changed = servers.filter(
    (server) => (isFenced(server) || server.name in former) && server.info.get('config_file'),
  );
  const unsaved = namesOf(await source.run(saveSettings(changed)));
  const absent = Object.keys(former).filter(
    (name) => !all.some((server) => server.name === name || server.isServed),
  );
  for (const name of [...unsaved, ...absent]) {
    const text = `${name} may still have the fence in its configuration. Check that its min-replicas-to-write is ${former[name]?.[0] ?? 0}.`;
    onEvent({ event: 'warning', text });
  }
}

/**
 * Makes it impossible to commit a cutover, and then removes its fence.
 * @returns false if the cutover is committed, or another one has replaced it
 */
export function undoCutover(context: MigrationContext, operation: string): Promise<boolean> {
  return retrying(context, async () => {
    const state = await TargetState.read(context.target);
    if (state.first.phase !== 'importing' || ![operation, UNDOING, undefined].includes(state.first.operation))
      return false;
    await state.update(0, { operation: UNDOING });
    await removeFence(context, state);
    await state.update(0, { operation: '' });
    return true;
  });
}

function namesOf(problems: readonly ServerProblem[]): string[] {
  return problems.map(({ address }) => formatAddress(address));
}
