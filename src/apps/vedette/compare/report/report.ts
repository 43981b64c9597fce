/** The content of a report. The terminal, HTML, Markdown and JUnit only arrange it. Pure. */
import { counted } from '../../../../base/text/format.js';
import { formatSeconds, nameOfColumn, triedOf } from '../topology-statistics.js';
import type { ColumnResults, CompareResults } from '../results.js';
import { FAULT_TEXTS, type Fault, type Limits } from '../settings.js';
import { CAUSES, type Cause } from '../verdict/failure-causes.js';
import { listOf, scorecardOf, type Cell, type Scorecard } from '../verdict/scorecard.js';

export interface Report extends Scorecard {
  readonly title: string;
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
  skipped: 'skipped',
  unmeasured: 'no result',
};

const SHOWN_OUTPUT_LINES = 12;
const NOT_OBSERVED =
  "Only the program's connections are observed: not its own errors and retries, refused connections, stale reads or missed messages.";

export function reportOf(results: CompareResults): Report {
  const scorecard = scorecardOf(results);
  const { cells, faults, topologies } = scorecard;
  const { command } = results.settings;
  return {
    ...scorecard,
    title: command === undefined ? 'Failover scorecard' : 'Does your service survive a failover?',
    rows: faults.map((fault) => ({
      fault,
      description: describeFault(fault, command !== undefined),
      cells: topologies.map((name) => cells.find((cell) => cell.fault === fault && cell.topology === name)!),
      measured: triedOf(results).filter((column) => column.fault === fault),
    })),
    caption: `A cell that passes shows its longest pause. ${describeLimits(scorecard.limits, results.settings.limits)}`,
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
  const limit = (text: string, name: keyof Limits): string =>
    `${text}${given[name] === undefined ? ' (default)' : ''}`;
  const parts = [
    limit(`a pause of ${formatSeconds(maxPause!)}`, 'maxPause'),
    limit(counted(maxLost!, 'lost write'), 'maxLost'),
    limit(counted(maxRepeated!, 'repeated write'), 'maxRepeated'),
    limit(
      maxFailed === undefined ? 'any number of failed operations' : counted(maxFailed, 'failed operation'),
      'maxFailed',
    ),
  ];
  return `The limits for each trial are ${listOf(parts)}. A client that is stuck or exits always fails.`;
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
  return [...new Set(all.map(({ text }) => text))].map((text) => {
    const cells = all.filter((each) => each.text === text).map(({ cell }) => cell);
    const locations = [...new Set(cells.map(({ topology }) => topology))].map((name) => {
      const faults = cells.filter(({ topology }) => topology === name).map(({ fault }) => fault);
      return `${name}, ${faults.join(', ')}`;
    });
    return { where: locations.join('; '), text };
  });
}

function setupOf(results: CompareResults): Report['setup'] {
  const { settings, environment, startedAt } = results;
  const {
    command,
    commandLine,
    check,
    files = [],
    changes = [],
    downAfterMs,
    nodeTimeoutMs = downAfterMs,
    holdMs,
  } = settings;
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
  const trials = [
    `${counted(settings.trials, 'trial')} for each cell, each with new processes${settings.tls ? ' and TLS' : ''}.`,
    `down-after-milliseconds is ${downAfterMs}, and cluster-node-timeout ${nodeTimeoutMs}.`,
    ...(holdMs === undefined
      ? []
      : [
          `After a failover, a fault lasts until the program follows, at most ${formatSeconds(holdMs)} (--hold).`,
        ]),
  ];
  const machine = [
    environment.operatingSystem,
    ...(cores === undefined ? [] : [counted(cores, 'core')]),
    ...(load === undefined
      ? []
      : [`load ${load.before.toFixed(1)} before the run and up to ${load.highest.toFixed(1)} during it`]),
  ];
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
    { label: 'Trials', lines: [trials.join(' ')] },
    {
      label: 'Files',
      lines: [
        files.length === 0 ? 'None: Sentinel and Cluster servers have no persistence.' : files.join(', '),
      ],
    },
    { label: 'Changes', lines: changes },
    { label: 'Machine', lines: [`${machine.join(', ')}. Vedette ${environment.vedette}, ${startedAt}.`] },
  ].filter(({ lines }) => lines.length > 0);
}

function describeTopology(column: ColumnResults, { settings }: CompareResults): string {
  const { engine, product = 'Redis', version, variant, durability, electionDelay } = column;
  if (variant === 'served') return 'three durable members that keep their data on disk, and a sidecar proxy';
  const proxy = variant === 'proxied' ? ['behind a proxy'] : [];
  if (engine === 'stock') return [`${product} ${version}`, ...proxy].join(', ');
  const isGuarded = variant === 'guarded' || durability === 'durable' || settings.guards === true;
  return [
    isGuarded
      ? "Vedette's servers with their data-loss guards"
      : `Vedette's servers as a stand-in for Redis ${version}`,
    ...(durability === 'durable' ? ['in durable mode'] : []),
    ...(variant === 'early' || variant === 'proxied' ? ['with down-when-refused'] : []),
    ...(electionDelay === 'fast' ? ['with cluster-election-delay fast'] : []),
    ...proxy,
  ].join(', ');
}
