/** The results as `--json` writes them and `--from` reads them. */
import { LabError } from '../../topologies/errors.js';
import { firstOf } from './figures.js';
import {
  SCHEMA,
  type ColumnResults,
  type CompareResults,
  type Evidence,
  type TrialResult,
} from './results.js';
import { needsFailover, type Fault } from './settings.js';

/**
 * Clusters with the fast election, and variants, are not among `columns`, because programs that read this schema find a column there by its
 * mode and engine, or by its position.
 */
interface ResultsFile extends CompareResults {
  readonly fastColumns?: readonly ColumnResults[];
  readonly variantColumns?: readonly ColumnResults[];
}

export function resultsFileOf(results: CompareResults): ResultsFile {
  const usual = results.columns.filter(({ variant }) => variant === undefined);
  return {
    ...results,
    columns: usual.filter(({ electionDelay }) => electionDelay !== 'fast'),
    fastColumns: usual.filter(({ electionDelay }) => electionDelay === 'fast'),
    variantColumns: results.columns.filter(({ variant }) => variant !== undefined),
  };
}

/** @throws LabError BAD_RESULTS */
export function parseResults(text: string): CompareResults {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new LabError('BAD_RESULTS', `The file contains no results: ${(error as Error).message}`);
  }
  const schema = typeof value === 'object' && value !== null && 'schema' in value ? value.schema : undefined;
  if (schema === SCHEMA) return withAllFields(withAllColumns(value as ResultsFile));
  throw new LabError(
    'BAD_RESULTS',
    `The file contains no results of schema ${SCHEMA}, but schema ${String(schema)}`,
  );
}

/** The fast clusters and the variants follow the other columns of their engine, as in the trials. */
function withAllColumns({ fastColumns = [], variantColumns = [], ...results }: ResultsFile): CompareResults {
  const all = [...results.columns, ...fastColumns, ...variantColumns];
  const engineOf = ({ engine, label }: ColumnResults): string => label ?? engine;
  const engines = [...new Set(all.map(engineOf))];
  return {
    ...results,
    columns: engines.flatMap((name) => all.filter((column) => engineOf(column) === name)),
  };
}

/** Fills in the fields that the files of earlier releases lack. */
function withAllFields(results: CompareResults): CompareResults {
  const { settings } = results;
  return {
    ...results,
    settings: { ...settings, tls: settings.tls ?? false, faults: settings.faults ?? [settings.fault] },
    columns: results.columns.map((column) => ({
      ...column,
      fault: column.fault ?? settings.fault,
      durability: column.durability ?? null,
      electionDelay: column.mode === 'cluster' ? (column.electionDelay ?? 'standard') : null,
      trials: column.trials.map((trial) => ({
        ...trial,
        beforeFault: trial.beforeFault ?? null,
        evidence: trial.evidence ?? evidenceInPhases(trial, settings.fault),
      })),
    })),
  };
}

/** The part of the evidence that a trial's phases give. Its lost and unchecked writes stay without a reason. */
function evidenceInPhases(trial: TrialResult, fault: Fault): Evidence {
  const [serversMs, firstWriteMs] = [firstOf(trial, 'promoted'), firstOf(trial, 'first-write')];
  const isStuck =
    serversMs !== null && serversMs < trial.repairAtMs && (firstWriteMs ?? Infinity) > trial.repairAtMs;
  return {
    serversMs,
    clientMs: serversMs === null || firstWriteMs === null ? null : Math.max(0, firstWriteMs - serversMs),
    hasNoMaster: needsFailover(fault) && trial.promotions === 0,
    stuck: isStuck ? { state: trial.writes.onOldMaster > 0 ? 'former-master' : 'silent' } : null,
    lost: {},
    unchecked: {},
    maybeRepeated: 0,
    blockingLines: [],
  };
}
