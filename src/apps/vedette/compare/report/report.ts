/** The content of a report. The terminal, HTML, Markdown and JUnit only arrange it. Pure. */
import { counted } from '../../../../base/text/format.js';
import { formatSeconds, listOf, nameOfColumn, triedOf } from '../topology-statistics.js';
import type { ColumnResults, CompareResults } from '../results.js';
import { FAULT_TEXTS, isGuarded, type Fault, type Limits } from '../settings.js';
import { CAUSES, type Cause } from '../verdict/causes.js';
import { scorecardOf, type Cell, type Scorecard } from '../verdict/scorecard.js';

export interface Report extends Scorecard {
  readonly title: string;
  readonly topologies: readonly string[];
  readonly rows: readonly Row[];
  /** The sentence below the scorecard. */
  readonly caption: string;
  readonly causes: readonly CauseSection[];
  readonly notes: readonly Remark[];
  /** How the run was made. */
  readonly setup: readonly {
    readonly label: string;
    readonly lines: readonly string[];
    readonly isCode?: true;
  }[];
  readonly results: CompareResults;
}

export interface Row {
  readonly fault: Fault;
  readonly description: string;
  /** In the order of the topologies. */
  readonly cells: readonly Cell[];
  /** The columns with trials. */
  readonly measured: readonly ColumnResults[];
}

export interface CauseSection {
  readonly cause: Cause;
  readonly title: string;
  readonly occurrences: readonly Remark[];
  readonly remedies: readonly string[];
  /** The first output that came with this cause. */
  readonly output: string;
}

/** A text about one or several cells. */
export interface Remark {
  readonly where: string;
  readonly text: string;
}

export const STATUS_LABELS: Readonly<Record<Cell['status'], string>> = {
  pass: 'pass',
  fail: 'FAIL',
  measured: '',
  skipped: 'skipped',
  unmeasured: 'no result',
};

const SHOWN_OUTPUT_LINES = 12;
const NOT_OBSERVED =
  "Only the program's connections are observed: not its own errors and retries, refused connections, stale reads or single missed messages.";

export function reportOf(results: CompareResults): Report {
  const scorecard = scorecardOf(results);
  const { cells, isTest, limits } = scorecard;
  const { command, faults } = results.settings;
  const topologies = [...new Set(cells.map(({ topology }) => topology))];
  return {
    ...scorecard,
    title: command === undefined ? 'Failover scorecard' : 'Does your service survive a failover?',
    topologies,
    rows: faults.map((fault) => ({
      fault,
      description: describeFault(fault, command !== undefined),
      cells: topologies.map((name) => cells.find((cell) => cell.fault === fault && cell.topology === name)!),
      measured: triedOf(results).filter((column) => column.fault === fault),
    })),
    caption: isTest ? describeLimits(limits, results.settings.limits) : describeFigures(results),
    causes: causesOf(cells),
    notes: remarksOf(cells.flatMap((cell) => cell.notes.map((text) => ({ cell, text })))),
    setup: setupOf(results),
    results,
  };
}

/** Describes a fault. The user's program is a single client, so no fault splits it across a partition. */
function describeFault(fault: Fault, hasProgram: boolean): string {
  if (hasProgram && fault === 'partition-master')
    return 'the master is cut off from the other members and the program';
  return hasProgram && fault === 'partition-client'
    ? 'the program cannot reach the master'
    : FAULT_TEXTS[fault];
}

function describeLimits({ maxPause, maxLost, maxRepeated, maxFailed }: Limits, given: Limits = {}): string {
  const parts = Object.entries({
    maxPause: maxPause !== undefined && `a pause of ${formatSeconds(maxPause)}`,
    maxLost: maxLost !== undefined && counted(maxLost, 'lost write'),
    maxRepeated: maxRepeated !== undefined && counted(maxRepeated, 'repeated write'),
    maxFailed: maxFailed !== undefined && counted(maxFailed, 'failed operation'),
  }).flatMap(([name, text]) => (text === false ? [] : name in given ? text : `${text} (default)`));
  const limits = parts.length === 0 ? '' : ` The limits for each trial are ${listOf(parts)}.`;
  return `A cell that passes shows its longest pause.${limits} A client that is stuck or exits always fails.`;
}

function describeFigures({
  settings: { trials, rate, downAfterMs, nodeTimeoutMs = downAfterMs },
  columns,
}: CompareResults): string {
  const share = columns.some((column) => column.trials[0]?.keysAffected !== undefined)
    ? ' the share of keys that it affects,'
    : '';
  const timeouts = [...new Set([downAfterMs, nodeTimeoutMs])].map(formatSeconds).join(' and ');
  const hasStock = columns.some(({ engine }) => engine === 'stock');
  return (
    `The longest pause,${share} and the acknowledged writes lost in ${counted(trials, 'trial')} at ${rate} operations per second. ` +
    `Sentinel and Cluster time out after ${timeouts}.${hasStock ? '' : ' To add an installed Redis or Valkey: --engine\u00a0vedette,stock.'}`
  );
}

function causesOf(cells: readonly Cell[]): CauseSection[] {
  const all = cells.flatMap((cell) =>
    cell.findings.map((finding) => ({ cell, finding, text: finding.evidence })),
  );
  return (Object.keys(CAUSES) as Cause[]).flatMap((cause) => {
    const causeFindings = all.filter(({ finding }) => finding.cause === cause);
    if (causeFindings.length === 0) return [];
    const faults = new Set(causeFindings.map(({ cell }) => cell.fault));
    const survivors = [...new Set(cells.map(({ topology }) => topology))].filter((name) =>
      cells.every(
        ({ topology, fault, status }) => topology !== name || !faults.has(fault) || status === 'pass',
      ),
    );
    // Remedies that change a client library's settings come first.
    const remedies = causeFindings
      .flatMap(({ finding }) => finding.remedies)
      .sort((a, b) => Number(b.startsWith('For ')) - Number(a.startsWith('For ')));
    const proof = `In this run, ${listOf(survivors)} passed ${faults.size === 1 ? 'this fault' : 'these faults'}.`;
    return {
      cause,
      title: CAUSES[cause][1],
      occurrences: remarksOf(causeFindings),
      remedies: [...new Set(remedies), ...(survivors.length === 0 ? [] : [proof])],
      output:
        causeFindings
          .find(({ finding }) => finding.output?.trim())
          ?.finding.output?.trimEnd()
          .split('\n')
          .slice(-SHOWN_OUTPUT_LINES)
          .join('\n') ?? '',
    };
  });
}

/** Cells with the same text share a remark. */
function remarksOf(all: readonly { readonly cell: Cell; readonly text: string }[]): Remark[] {
  return [...Map.groupBy(all, ({ text }) => text)].map(([text, same]) => {
    const byTopology = Map.groupBy(same, ({ cell }) => cell.topology);
    const byFaults = Map.groupBy(byTopology, ([, own]) => own.map(({ cell }) => cell.fault).join(', '));
    const locations = [...byFaults].map(([faults, own]) => `${listOf(own.map(([name]) => name))}, ${faults}`);
    return { where: locations.join('; '), text };
  });
}

function setupOf(results: CompareResults): Report['setup'] {
  const { settings, environment, startedAt } = results;
  const { command, commandLine, check, files = [], changes = [], holdMs } = settings;
  const { downAfterMs, nodeTimeoutMs = downAfterMs } = settings;
  const { cores, load } = environment;
  const libraries = results.columns.flatMap(({ trials }) =>
    trials.flatMap(({ program }) => program?.libraries ?? []),
  );
  const client = [
    command === undefined
      ? `${settings.rate} operations per second from ${settings.clients} built-in clients, each tried once.`
      : NOT_OBSERVED,
    ...new Set(libraries.map(({ name, version }) => `Its library: ${`${name} ${version}`.trimEnd()}.`)),
  ];
  const trials =
    `${counted(settings.trials, 'trial')} for each cell, each with new processes${settings.tls ? ' and TLS' : ''}. ` +
    `down-after-milliseconds is ${downAfterMs}, and cluster-node-timeout ${nodeTimeoutMs}.` +
    (holdMs === undefined
      ? ''
      : ` Each connection has ${formatSeconds(holdMs)} to follow a failover (--hold).`);
  const machine = [
    environment.operatingSystem,
    cores && counted(cores, 'core'),
    load && `load ${load.before.toFixed(1)} before the run and up to ${load.highest.toFixed(1)} during it`,
  ].filter((part) => part !== undefined);
  const topologies = new Map(
    triedOf(results).map((column) => [nameOfColumn(column), describeTopology(column, results)]),
  );
  const code = (label: string, text: string | undefined) => ({
    label,
    lines: text === undefined ? [] : [text],
    isCode: true as const,
  });
  return [
    code('Command', commandLine ?? command),
    code('Check', check),
    { label: 'Client', lines: client },
    { label: 'Topologies', lines: [...topologies].map(([name, text]) => `${name}: ${text}.`) },
    { label: 'Trials', lines: [trials] },
    {
      label: 'Files',
      lines: [files.join(', ') || 'None: Sentinel and Cluster servers have no persistence.'],
    },
    { label: 'Changes', lines: changes },
    { label: 'Machine', lines: [`${machine.join(', ')}. Vedette ${environment.vedette}, ${startedAt}.`] },
  ].filter(({ lines }) => lines.length > 0);
}

function describeTopology(column: ColumnResults, { settings }: CompareResults): string {
  const { engine, product = 'Redis', version, variant, durability, electionDelay, defaults } = column;
  if (variant === 'served') return 'three durable members that keep their data on disk, and a sidecar proxy';
  const proxy = variant === 'proxied' ? ['behind a proxy'] : [];
  if (engine === 'stock') return [`${product} ${version}`, ...proxy].join(', ');
  const guards = isGuarded(column) || settings.guards === true ? ' with their data-loss guards' : '';
  const kinds = {
    vedette: ' with their shipped defaults',
    redis: ` as a stand-in for Redis ${version}, with data-loss-guards no`,
  };
  return [
    `Vedette's servers${defaults === undefined ? guards : kinds[defaults]}`,
    ...(durability === 'durable' ? ['in durable mode'] : []),
    ...(variant === 'early' || variant === 'proxied' ? ['with down-when-refused'] : []),
    ...(electionDelay === 'fast' ? ['with cluster-election-delay fast'] : []),
    ...proxy,
  ].join(', ');
}
