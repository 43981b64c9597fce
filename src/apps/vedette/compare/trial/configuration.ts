/** Adapts the user's configuration for a trial, and lists all differences for the report. Pure. */
import { GUARDS } from '../../../topologies/data-loss-guard-setting.js';
import { CONTROL_USER, lastValue, type LineArgs } from '../../../topologies/imported/imported-logins.js';
import type { ImportedConfiguration } from '../../../topologies/imported/imported-configuration.js';
import { memberConfiguration } from '../../../topologies/serve/member-configuration.js';
import { MARKER_PREFIX } from '../program/recorded-traffic.js';
import { columnsOf, usualElectionDelay, type Column, type CompareSettings } from '../settings.js';

/** Null if the user gave no configuration files. */
export function configurationOf(
  { engine: { imported }, variant }: Column,
  { command }: Pick<CompareSettings, 'command'>,
): ImportedConfiguration | null {
  if (imported === undefined) return null;
  const isKept = ([name]: LineArgs): boolean => variant !== 'guarded' || name !== GUARDS;
  const serverLines = imported.serverLines.filter(isKept);
  return {
    ...imported,
    serverLines: command === undefined ? serverLines : allowingMarkers(serverLines),
    sentinelLines: imported.sentinelLines.filter(isKept),
  };
}

function allowingMarkers(lines: readonly LineArgs[]): LineArgs[] {
  return lines
    .filter(([name, command]) => name !== 'rename-command' || !/^setbit$/i.test(command))
    .map((args) => (args[0] === 'user' ? [...args, `(+setbit ~${MARKER_PREFIX}*)`] : args));
}

/** Undefined leaves the decision to the product's default. */
export function hasGuards(
  { variant, defaults }: Column,
  settings: Pick<CompareSettings, 'guards'>,
): boolean | undefined {
  if (variant === 'guarded' || settings.guards === true) return true;
  return defaults === 'vedette' ? undefined : false;
}

/** A line only where the column differs from the product's default, or from the user's file. */
export function electionDelayLines({ engine, electionDelay }: Column): string[] {
  const isUsual = engine.name === 'stock' || [null, usualElectionDelay(engine, true)].includes(electionDelay);
  return isUsual ? [] : [`cluster-election-delay ${electionDelay}`];
}

/** Whether an acknowledged write can be in a file that is not synced yet. Snapshots are synced before they count. */
export function hasUnsyncedWrites({ engine: { imported }, variant }: Column): boolean {
  const setting = (name: string): string | undefined =>
    lastValue(imported?.serverLines ?? [], name)?.toLowerCase();
  return variant !== 'served' && setting('appendonly') === 'yes' && setting('appendfsync') !== 'always';
}

/** Sentences that describe how the members' configuration differs from the user's files, apart from what defines a column; empty without files. */
export function changesOf(settings: CompareSettings): string[] {
  const { overridesTimeouts, downAfterMs, nodeTimeoutMs = downAfterMs, command } = settings;
  const columns = columnsOf(settings);
  const imported = columns[0].engine.imported;
  if (imported === undefined) return [];
  const lacks = (name: string): boolean => lastValue(imported.serverLines, name) === undefined;
  const has = (mode: Column['mode']): boolean =>
    columns.some((each) => each.mode === mode && each.variant !== 'served');
  const isOwn = (ms: number | null | undefined): boolean => !overridesTimeouts && typeof ms === 'number';
  const changes: [applies: boolean, text: string][] = [
    [has('sentinel') && !isOwn(imported.master?.downAfterMs), `down-after-milliseconds is ${downAfterMs}.`],
    [has('cluster') && !isOwn(imported.nodeTimeoutMs), `cluster-node-timeout is ${nodeTimeoutMs}.`],
    [lacks('save'), 'Without a save line, Sentinel and Cluster servers take no snapshots.'],
    [lacks('repl-diskless-sync-delay'), 'repl-diskless-sync-delay is 0.'],
    [true, `Each server and sentinel gets the user ${CONTROL_USER}, with a random password.`],
    [command !== undefined, `Every user may send SETBIT for the keys ${MARKER_PREFIX}*.`],
  ];
  const { managed } = memberConfiguration(imported);
  const served = [
    overridesTimeouts ? `--down-after ${downAfterMs}` : 'its default timeouts',
    'an append-only file with appendfsync always',
    ...(imported.master === null ? [] : ["no line of the sentinel's file"]),
    ...(managed.length === 0 ? [] : [`left out, because the members manage them: ${managed.join(', ')}`]),
  ];
  return [
    ...new Set(columns.flatMap(({ engine }) => engine.imported?.notes ?? [])),
    ...changes.filter(([applies]) => applies).map(([, text]) => text),
    ...(settings.topologies.includes('serve') ? [`vedette serve: ${served.join('; ')}.`] : []),
  ];
}
