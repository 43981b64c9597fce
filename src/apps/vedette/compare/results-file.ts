/** The results as `--json` writes them and `--from` reads them. */
import { LabError } from '../../topologies/errors.js';
import { SCHEMA, type ColumnResults, type CompareResults } from './results.js';

/**
 * The file keeps fast-election clusters and variants outside `columns`, because programs that read this schema find a column there by its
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
  if (schema !== SCHEMA)
    throw new LabError(
      'BAD_RESULTS',
      `The file contains no results of schema ${SCHEMA}, but schema ${String(schema)}`,
    );
  const results = withAllColumns(value as ResultsFile);
  if (results.columns.every(({ trials }) => trials.every((trial) => 'evidence' in trial))) return results;
  throw new LabError('BAD_RESULTS', 'The results are from Vedette 0.5 or earlier. Run the comparison again');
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
