/** The results as `--json` writes them and `--from` reads them. */
import { LabError } from '../../topologies/errors.js';
import { SCHEMA, type ColumnResults, type CompareResults } from './results.js';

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

/** The fast clusters and the variants follow the other columns of Vedette, as in the trials. */
function withAllColumns({ fastColumns = [], variantColumns = [], ...results }: ResultsFile): CompareResults {
  const position = results.columns.findLastIndex(({ engine }) => engine === 'vedette') + 1;
  const [before, after] = [results.columns.slice(0, position), results.columns.slice(position)];
  return { ...results, columns: [...before, ...fastColumns, ...variantColumns, ...after] };
}

/** Version 0.1.0 wrote none of `tls`, `durability`, `electionDelay` and `beforeFault`. */
function withAllFields(results: CompareResults): CompareResults {
  return {
    ...results,
    settings: { ...results.settings, tls: results.settings.tls ?? false },
    columns: results.columns.map((column) => ({
      ...column,
      durability: column.durability ?? null,
      electionDelay: column.mode === 'cluster' ? (column.electionDelay ?? 'standard') : null,
      trials: column.trials.map((trial) => ({ ...trial, beforeFault: trial.beforeFault ?? null })),
    })),
  };
}
