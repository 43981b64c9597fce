/** `npm run simulate`: runs a batch of seeds, or one seed with a full report. */
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import type { Platform } from '../../src/base/platform/platform.js';
import type { Terminal } from '../../src/base/platform/terminal.js';
import { bytesFromText } from '../../src/base/resp/ascii.js';
import { parseSafeInteger } from '../../src/base/resp/numbers.js';
import { Batch, ResumeFileError, type SeedOutcome } from './batch.js';
import { drawDurablePlan, DURABLE_PLANS, type DurablePlans } from './plan/draw-durable-plan.js';
import { drawFastMovesPlan, drawPlan } from './plan/draw-plan.js';
import { drawOperatorPlan } from './plan/draw-operator-plan.js';
import { drawServedPlan } from './plan/draw-served-plan.js';
import { drawShardedPlan } from './plan/draw-sharded-plan.js';
import { FAMILY_NAMES, withOperator, withServedOperator } from './plan/families/index.js';
import { RUN_KINDS, type AnyPlan, type Plan, type RunKind } from './plan/plan.js';
import { outcomeReport } from './report/outcome-report.js';
import { shrink } from './report/shrink.js';
import { mermaid } from './report/timeline.js';
import { checkPlan, reportOfCheck } from './routines/check.js';
import { routinePlanOf } from './routines/named-plans.js';
import { run, type RunOptions, type RunOutcome } from './run/run.js';

type SingleRunKind = AnyPlan['kind'] | 'shards' | 'operator';
type Kind = SingleRunKind | 'routines';

interface Flags {
  readonly seeds?: number;
  readonly minutes?: number;
  readonly from: number;
  readonly kind?: Kind;
  readonly resume?: string;
  readonly seed?: string;
  readonly fastMoves?: true;
  readonly durable?: DurablePlans;
  readonly operator: readonly string[];
  readonly trace?: true;
  readonly mermaid?: true;
  readonly brief?: true;
  readonly shrink: boolean;
}

const ALL_KINDS: readonly Kind[] = [...RUN_KINDS, 'serve', 'shards', 'operator', 'routines'];

const DEFAULT_SEEDS = 100;

const DEFAULT_FAMILIES: readonly string[] = ['random'];

/** Runs the simulator with its command-line arguments. Returns the exit status: 1 when a rule was broken. */
export async function runSimulator(
  platform: Platform,
  terminal: Terminal,
  args: readonly string[],
): Promise<number> {
  let status = 0;
  const program = new Command('simulate')
    .description(
      'Runs real sentinels, servers and cluster nodes in simulated time, under faults drawn from seeds.',
    )
    .option('--seeds <count>', `runs of each kind (default: ${DEFAULT_SEEDS})`, readCount)
    .option('--minutes <minutes>', 'run each kind for this time', readMinutes)
    .option('--from <seed>', 'the first seed', readCount, 1)
    .addOption(new Option('--kind <kind>', 'only runs of this kind').choices(ALL_KINDS))
    .option('--resume <file>', 'keep the progress in this file, and continue from there')
    .option('--seed <seed>', 'one run with a full report (needs --kind)')
    .addOption(
      new Option('--durable <plans>', 'plans of durable groups, with clients that read').choices(
        DURABLE_PLANS,
      ),
    )
    .option('--fast-moves', 'every cluster has fast elections and moves whole slots')
    .addOption(
      new Option(
        '--operator <families>',
        `an operator's work: random, none, or some of ${FAMILY_NAMES.join(',')}`,
      )
        .argParser(readFamilies)
        .default(DEFAULT_FAMILIES, DEFAULT_FAMILIES.join()),
    )
    .option('--trace', 'with --seed: also print the logs of the members')
    .option('--mermaid', 'print a timeline as a Mermaid sequence diagram')
    .option('--brief', 'print one line for each failed seed')
    .option('--no-shrink', 'print a failure with its whole plan')
    .configureOutput({
      writeOut: (text) => terminal.write(bytesFromText(text)),
      writeErr: (text) => terminal.writeError(bytesFromText(text)),
    })
    .exitOverride()
    .action(async ({ seed, kind, ...flags }: Flags, command: Command) => {
      if (seed === undefined) status = await runBatch(platform, terminal, kind, flags);
      else if (kind === undefined) command.error('error: --seed needs --kind');
      else status = await runOne(terminal, kind, seed, flags);
    });
  try {
    await program.parseAsync([...args], { from: 'user' });
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    if (!(error instanceof ResumeFileError)) throw error;
    terminal.writeError(bytesFromText(`error: ${error.message}\n`));
    return 1;
  }
  return status;
}

function runBatch(
  platform: Platform,
  terminal: Terminal,
  kind: Kind | undefined,
  flags: Omit<Flags, 'kind'>,
): Promise<number> {
  const replayCommand = (kind: Kind, seed: string): string =>
    ['npm run simulate -- --kind', kind, '--seed', seed, ...drawingFlags(flags)].join(' ');
  const batch = new Batch<Kind>(platform, terminal, {
    runSeed: (kind, seed) => runSeed(kind, seed, flags),
    replayCommand: flags.brief === true ? null : replayCommand,
    kinds: kind === undefined ? defaultKinds(flags) : [kind],
    from: flags.from,
    seeds: flags.seeds ?? (flags.minutes === undefined ? DEFAULT_SEEDS : Infinity),
    limitMs: (flags.minutes ?? Infinity) * 60_000,
    resumePath: flags.resume ?? null,
  });
  return batch.run();
}

async function runSeed(kind: Kind, seed: string, flags: Omit<Flags, 'kind'>): Promise<SeedOutcome> {
  const outcome =
    kind === 'routines' ? checkPlan(routinePlanOf(seed)) : await run(drawingOf(flags)(kind, seed));
  if (outcome.violations.length === 0) return { ...outcome, failure: null };
  if (flags.brief === true) {
    const texts = outcome.violations.map(({ rule, text }) => `${rule}: ${text}`);
    return { ...outcome, failure: `${kind} seed ${seed}: ${texts.join(' | ')}\n` };
  }
  return {
    ...outcome,
    failure: 'guarded' in outcome ? reportOfCheck(outcome) : await reportOf(outcome, flags),
  };
}

async function runOne(
  terminal: Terminal,
  kind: Kind,
  seed: string,
  flags: Omit<Flags, 'kind'>,
): Promise<number> {
  const print = (text: string): void => terminal.write(bytesFromText(text));
  const onLogLine = (atMs: number, member: string, line: string): void =>
    print(`${(atMs / 1000).toFixed(3).padStart(9)} s  ${member.padEnd(11)} | ${line}\n`);
  const options: RunOptions = flags.trace === true ? { logLevel: 'debug', onLogLine } : {};
  if (kind === 'routines') {
    const check = checkPlan(routinePlanOf(seed), options.onLogLine);
    print(reportOfCheck(check));
    return check.violations.length === 0 ? 0 : 1;
  }
  const outcome = await run(drawingOf(flags)(kind, seed), options);
  print(await reportOf(outcome, flags));
  return outcome.violations.length === 0 ? 0 : 1;
}

async function reportOf(outcome: RunOutcome, flags: Omit<Flags, 'kind'>): Promise<string> {
  const isShrunk = outcome.violations.length > 0 && flags.shrink && flags.trace !== true;
  const told = isShrunk ? await shrink(outcome) : outcome;
  return flags.mermaid === true ? mermaid(told.timeline) : outcomeReport(told);
}

/** The groups of `vedette serve` are always durable, and their plans have no variants. */
function defaultKinds({ durable = 'promised', fastMoves }: Omit<Flags, 'kind'>): readonly Kind[] {
  return durable === 'promised' && fastMoves !== true ? ALL_KINDS : RUN_KINDS;
}

function drawingOf(flags: Omit<Flags, 'kind'>): (kind: SingleRunKind, seed: string) => AnyPlan {
  const draw = basicDrawingOf(flags);
  return (kind, seed) => {
    if (kind === 'operator') return drawOperatorPlan(seed, flags.operator);
    if (kind === 'shards') return drawShardedPlan(seed, flags.operator);
    return kind === 'serve'
      ? withServedOperator(drawServedPlan(seed), flags.operator)
      : withOperator(draw(kind, seed), flags.operator);
  };
}

function basicDrawingOf({ durable, fastMoves }: Omit<Flags, 'kind'>): (kind: RunKind, seed: string) => Plan {
  if (durable !== undefined) return (kind, seed) => drawDurablePlan(kind, seed, durable);
  return fastMoves === true ? drawFastMovesPlan : drawPlan;
}

/** The flags that make {@link drawingOf} choose the same plans again. */
function drawingFlags(flags: Omit<Flags, 'kind'>): string[] {
  const isDefault = flags.operator === DEFAULT_FAMILIES;
  return [...basicDrawingFlags(flags), ...(isDefault ? [] : ['--operator', flags.operator.join()])];
}

function basicDrawingFlags({ durable, fastMoves }: Omit<Flags, 'kind'>): string[] {
  if (durable !== undefined) return ['--durable', durable];
  return fastMoves === true ? ['--fast-moves'] : [];
}

function readMinutes(text: string): number {
  const minutes = Number(text);
  if (minutes > 0) return minutes;
  throw new InvalidArgumentError('It must be a number above 0.');
}

function readFamilies(text: string): readonly string[] {
  const names = text.split(',');
  if (text === 'none' || names.every((name) => name === 'random' || FAMILY_NAMES.includes(name)))
    return names;
  throw new InvalidArgumentError(`It must be random, none, or some of ${FAMILY_NAMES.join(',')}.`);
}

function readCount(text: string): number {
  const value = parseSafeInteger(text);
  // Text that is no number gives NaN, for which no comparison is true.
  if (value >= 0) return value;
  throw new InvalidArgumentError('It must be a number.');
}
