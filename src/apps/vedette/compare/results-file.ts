/** The results as `--json` writes them and `--from` reads them. Each release has only added fields, so all have the same schema. */
import * as v from 'valibot';
import { LabError } from '../../topologies/errors.js';
import { SCHEMA, type ColumnResults, type CompareResults } from './results.js';
import { FAULTS, isGuarded } from './settings.js';
import { isFastByChoice } from './topology-statistics.js';

/**
 * The file keeps fast-election clusters and variants outside `columns`, because programs that read this schema find a column there by its
 * mode and engine, or by its position.
 */
interface ResultsFile extends CompareResults {
  readonly fastColumns?: readonly ColumnResults[];
  readonly variantColumns?: readonly ColumnResults[];
}

const counts = (...names: string[]) =>
  v.looseObject(Object.fromEntries(names.map((name) => [name, v.number()])));
const TRIAL = v.looseObject({
  windowMs: v.nullable(v.number()),
  writes: counts('acknowledged', 'failed', 'lost', 'onOldMaster'),
  reads: counts('failed'),
  errors: counts(),
  latency: v.array(counts('ms')),
  phases: v.array(counts('atMs')),
  throughput: counts('bucketMs', 'fromMs'),
});
const COLUMNS = v.array(v.looseObject({ mode: v.picklist(['sentinel', 'cluster']), trials: v.array(TRIAL) }));
/** The outline that the files of all releases have. */
const OUTLINE = v.looseObject({
  schema: v.literal(SCHEMA),
  settings: v.looseObject({ fault: v.picklist(FAULTS), trials: v.number(), downAfterMs: v.number() }),
  environment: v.looseObject({ vedette: v.string() }),
  columns: COLUMNS,
  fastColumns: v.optional(COLUMNS),
  variantColumns: v.optional(COLUMNS),
});

export function resultsFileOf(results: CompareResults): ResultsFile {
  const usual = results.columns.filter(({ variant }) => variant === undefined);
  return {
    ...results,
    columns: usual.filter((column) => !isFastByChoice(column)),
    fastColumns: usual.filter(isFastByChoice),
    variantColumns: results.columns.filter(({ variant }) => variant !== undefined),
  };
}

/** @throws LabError BAD_RESULTS */
export function parseResults(text: string): CompareResults {
  const { issues, output } = v.safeParse(v.pipe(v.string(), v.parseJson(), OUTLINE), text, {
    abortEarly: true,
  });
  if (issues !== undefined) {
    const reason = [v.getDotPath(issues[0]) ?? [], issues[0].message].flat().join(': ');
    throw new LabError('BAD_RESULTS', `The file contains no results of schema ${SCHEMA}: ${reason}`);
  }
  const { fastColumns = [], variantColumns = [], ...results } = output as unknown as ResultsFile;
  const all = [...results.columns, ...fastColumns, ...variantColumns].map((column) =>
    completed(column, results),
  );
  return {
    ...results,
    settings: { ...results.settings, faults: results.settings.faults ?? [results.settings.fault] },
    // The fast clusters and the variants follow the other columns of their engine, as in the trials.
    columns: [...Map.groupBy(all, ({ engine, label }) => label ?? engine).values()].flat(),
  };
}

/** Adds what the column's release did not write, but the file implies. Figures that were not measured stay absent. */
function completed(stored: ColumnResults, { settings, environment }: CompareResults): ColumnResults {
  const {
    fault = settings.fault,
    durability = null,
    electionDelay = null,
  } = stored as Partial<ColumnResults>;
  const column = { ...stored, fault, durability, electionDelay };
  if (environment.vedette !== '0.7.0') return column;
  const isStandIn = column.engine === 'vedette' && settings.guards !== true && !isGuarded(column);
  return {
    ...column,
    defaults: column.defaults ?? (isStandIn ? 'redis' : undefined),
    // That release counted only those before the end of the fault.
    trials: column.trials.map(({ writes, ...trial }) => ({
      ...trial,
      writes: {
        ...writes,
        onOldMaster: Math.max(writes.onOldMaster, trial.evidence?.lost['former-master'] ?? 0),
      },
    })),
  };
}
