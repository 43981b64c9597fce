/** Sets and removes the source's fence for a cutover or a rollback. The target stores what is needed to undo it. */
import * as v from 'valibot';
import { parseJson } from '../../base/platform/json-shapes.js';
import { formatAddress } from '../../client/address.js';
import type { MigrationRecord } from '../../instance/migration/record.js';
import { retrying, type MigrationContext } from './context.js';
import { refuse, unavailable } from './errors.js';
import {
  fence,
  formerSettingsOf,
  isFenced,
  saveSettings,
  unfence,
  type FormerSettings,
} from './source/fence.js';
import { describeProblems, type Inventory, type ServerProblem } from './source/inventory.js';
import { parseTopology } from './source/topology.js';
import { TargetState } from './target/state.js';

/** In place of the id of an operation: the fence of an uncommitted cutover is being removed, so no cutover may rely on it. */
export const UNDOING = 'undoing';

const formerShape = v.record(v.string(), v.strictTuple([v.string(), v.string()]));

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
}

export const NO_FENCE: FenceReport = { fenced: [], unsaved: [], unreachable: [] };

export function expectFenceable(
  { servers, unreachable }: Inventory,
  { ignoresUnreachable }: FenceOptions,
): void {
  const refusing = servers.find(({ settings }) => settings === null);
  if (refusing !== undefined)
    refuse(
      `${refusing.name} refuses CONFIG, so it cannot be fenced. Stop the writers, and add --writers-stopped.`,
    );
  if (unreachable.length === 0 || ignoresUnreachable) return;
  refuse(
    `${describeProblems(unreachable)} cannot be fenced, and could accept writes later. Bring it back, or stop it for good and add --ignore-unreachable.`,
  );
}

export function expectRecordedSource(
  { source }: MigrationContext,
  record: MigrationRecord,
  { servers }: Inventory,
): void {
  const known = [
    record.source,
    ...Object.keys(formerIn(record)),
    ...(parseTopology(record.topology)?.seeds.map(formatAddress) ?? []),
  ];
  if ([source.name, ...servers.map(({ name }) => name)].some((name) => known.includes(name))) return;
  refuse(`The source of this migration is ${record.source}, not ${source.name}.`);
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
  const failures = await source.run(fence(servers));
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
  };
}

export async function removeFence(
  { source, onEvent }: MigrationContext,
  record: MigrationRecord,
): Promise<void> {
  const { servers } = await source.inventory();
  const former = formerIn(record);
  const failures = await source.run(unfence(servers.filter(isFenced), former));
  if (failures.length > 0) unavailable(`${describeProblems(failures)} is still fenced`);
  // An interrupted attempt may have removed the fence without saving that.
  const changed = servers.filter(
    (server) => (isFenced(server) || server.name in former) && server.info.get('config_file'),
  );
  const unsaved = namesOf(await source.run(saveSettings(changed)));
  const absent = Object.keys(former).filter(
    (name) => !servers.some((server) => server.name === name || server.isServed),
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
    await removeFence(context, state.first);
    await state.update(0, { operation: '' });
    return true;
  });
}

function formerIn({ former = '' }: MigrationRecord): FormerSettings {
  return parseJson(former, formerShape) ?? {};
}

function namesOf(problems: readonly ServerProblem[]): string[] {
  return problems.map(({ address }) => formatAddress(address));
}
