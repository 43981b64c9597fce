/** The progress and the results of `vedette migrate`, as text or JSON. */
import type { Platform } from '../../../base/platform/platform.js';
import type { CheckReport, SideDescription } from '../../../operations/migration/preflight-check.js';
import type { Finding } from '../../../operations/migration/checking/preflight-rules.js';
import type { MigrationEvent } from '../../../operations/migration/context.js';
import type { CutoverResult } from '../../../operations/migration/cutover.js';
import type { ForwardResult } from '../../../operations/migration/forward.js';
import type { ProxyCensus } from '../../../operations/migration/target/proxy-reports.js';
import type { Verification } from '../../../operations/migration/verify.js';
import {
  describeDifference,
  describeKey,
} from '../../../operations/migration/verifying/difference-messages.js';
import { counted, formatBytes, formatDuration, listed } from '../../../base/text/format.js';
import type { OutputPrinter } from '../output-printer.js';
import { wrap } from '../text-layout.js';

const JSON_INTERVAL_MS = 400;
/** A terminal also shows the latest progress in its last line. */
const TEXT_INTERVAL_MS = 10_000;
const MAX_SHOWN_KEYS = 20;
const MAX_SHOWN_CLIENTS = 20;
const TOPOLOGIES = { server: 'server', sentinel: 'group', cluster: 'cluster' } as const;

export function eventPrinter({ clock }: Platform, screen: OutputPrinter): (event: MigrationEvent) => void {
  let [lastKind, printedAtMs] = ['', clock.monotonicMs()];
  return (event) => {
    const kind = event.event;
    const isRoutine =
      kind === 'copying' || kind === 'verifying' || (kind === 'following' && lastKind === kind);
    const isDue =
      !isRoutine ||
      clock.monotonicMs() - printedAtMs >= (screen.isJson ? JSON_INTERVAL_MS : TEXT_INTERVAL_MS);
    lastKind = kind;
    if (!screen.isJson) screen.footer(isDue ? '' : textOf(event));
    if (!isDue) return;
    printedAtMs = clock.monotonicMs();
    if (screen.isJson) screen.json(event);
    else if (kind === 'warning') screen.error(`vedette: ${textOf(event)}`);
    else screen.line(textOf(event));
  };
}

function textOf(event: MigrationEvent): string {
  switch (event.event) {
    case 'notice':
    case 'warning':
      return event.text;
    case 'copying':
      return `Copying: ${event.keys} of about ${event.totalKeys} keys, ${formatBytes(event.bytes)}.`;
    case 'copied':
      return `Copied ${counted(event.keys, 'key')} (${formatBytes(event.bytes)}) in ${formatDuration(event.durationMs)}.`;
    case 'following':
      return `Following: the target lags by ${formatBytes(event.lagBytes)}, ${formatDuration(event.lagMs)}.`;
    case 'verifying':
      return event.targetKeys === undefined
        ? `Verifying: ${counted(event.keys, 'key')}.`
        : `Searching the target for extra keys: ${event.targetKeys} checked.`;
  }
}

export function checkLines({ source, target, findings }: CheckReport): string[] {
  const describe = ({ version, topology, masters, replicas, keys }: SideDescription): string =>
    `${version} ${TOPOLOGIES[topology]}, ${counted(masters.length, 'master')}, ${counted(replicas.length, 'replica')}, ${counted(keys, 'key')}`;
  const isBlocked = findings.some(({ severity }) => severity === 'blocker');
  return [
    `Source: ${describe(source)}, ${source.memoryBytes === null ? 'size unknown' : formatBytes(source.memoryBytes)}`,
    `Target: ${describe(target)}`,
    ...findings.map(findingLine),
    isBlocked ? 'The migration cannot start.' : 'The migration can start.',
  ];
}

export function findingLine({ severity, text }: Finding): string {
  return wrap(`${severity}: ${text}`, 2, 0);
}

export function verificationLines({ keys, differenceCount, differences, changing }: Verification): string[] {
  const lines = differences.slice(0, MAX_SHOWN_KEYS).map((each) => `  ${describeDifference(each)}`);
  if (differenceCount > lines.length)
    lines.push(`  and ${differenceCount - lines.length} more; --json names the first ${differences.length}`);
  if (changing.length > 0)
    lines.push(
      `${counted(changing.length, 'key')} changed too often to be compared: ${listed(changing.map(describeKey), MAX_SHOWN_KEYS)}.`,
      '`vedette migrate cutover --verify` compares them while writes pause.',
    );
  return [
    `Compared ${counted(keys, 'key')}: ${differenceCount === 0 ? 'no differences' : counted(differenceCount, 'difference')}.`,
    ...lines,
  ];
}

export function forwardLines({ proxies, isActive }: ForwardResult): string[] {
  const subject = countedProxies(proxies);
  return isActive
    ? [
        `Forwarding to the source at ${subject}. Give the applications the group's address, and then cut over.`,
      ]
    : [`After a rollback the clients of ${subject} go to the source.`];
}

export function proxyLines(census: ProxyCensus | null, side: 'source' | 'group'): string[] {
  if (census === null) return [];
  const { count, pending } = census;
  const moved = `Moved the clients of ${countedProxies(count - pending.length)} to the ${side}.`;
  const late = `Warning: these proxies have not moved yet, and their clients wait until they do: ${listed(pending, MAX_SHOWN_CLIENTS)}.`;
  return pending.length === 0 ? [moved] : [moved, late];
}

function countedProxies(count: number): string {
  return count === 1 ? '1 proxy' : `${count} proxies`;
}

function directClientLines({ directClients, fenced, readable }: CutoverResult): string[] {
  if (directClients === null) return [];
  if (directClients.length === 0) return ['No application is connected to the source.'];
  const reads = readable.length === 0 ? 'their reads with NOPERM' : 'their reads may be stale';
  const fate =
    fenced.length === 0
      ? 'Their reads are stale, and their writes never reach the target'
      : `Their writes fail with NOREPLICAS, and ${reads}`;
  const more = directClients.length - MAX_SHOWN_CLIENTS;
  return [
    `Warning: these clients are still connected to the source. ${fate}:`,
    ...directClients
      .slice(0, MAX_SHOWN_CLIENTS)
      .map(
        ({ host, name, user, connections }) =>
          `  ${host}${name === '' ? '' : ` (${name})`}, user ${user}, ${counted(connections, 'connection')}`,
      ),
    ...(more > 0 ? [`  and ${more} more; --json names all`] : []),
  ];
}

export function cutoverLines(result: CutoverResult): string[] {
  const { fenced, unsaved, readable, scriptable, unreachable, survivesRestart, pauseMs } = result;
  const saved = survivesRestart
    ? 'The fence is saved in the configuration, and survives a restart.'
    : 'The fence is saved with CONFIG REWRITE. At a restart, an included or generated file or a command-line option can override it.';
  const restart =
    unsaved.length === 0
      ? saved
      : `Warning: a restart removes the fence of ${unsaved.join(', ')}, which cannot save it.`;
  return [
    ...(fenced.length === 0
      ? ['The source is not fenced, so keep its writers stopped.']
      : [`Fenced ${fenced.join(', ')}.`, restart]),
    ...readable.map(
      (name) =>
        `Warning: ${name} still serves stale reads${scriptable.includes(name) ? ', and lets scripts write' : ''}, because it has no ACL or refuses to change it.`,
    ),
    ...unreachable.map((name) => `Warning: ${name} is not fenced, and must stay stopped.`),
    ...directClientLines(result),
    ...proxyLines(result.proxies, 'group'),
    `The target accepts writes.${pauseMs === null ? '' : ` They paused for ${formatDuration(pauseMs)}.`}`,
  ];
}
