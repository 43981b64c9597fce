/** Runs a plan with and without guards, and reports the promises that the guards have broken. */
import type { Coverage } from '../report/coverage.js';
import { comparableRoutines, compare, describeServer, type Breach } from './comparison.js';
import { isHealthy, type RoutineOutcome } from './outcome.js';
import { describePlan, type RoutinePlan } from './plan.js';
import { runPlan, type LogListener } from './run-plan.js';

/** Redis wins some races by luck. So a difference counts only if Redis does better under this many schedules. */
const SCHEDULES_OF_REDIS = 3;

export interface PlanCheck {
  readonly plan: RoutinePlan;
  readonly guarded: readonly RoutineOutcome[];
  readonly redis: readonly RoutineOutcome[];
  readonly violations: readonly Breach[];
  readonly coverage: Coverage;
  readonly virtualMs: number;
}

export function checkPlan(plan: RoutinePlan, onLogLine?: LogListener): PlanCheck {
  const [guarded, redis] = [true, false].map((hasGuards) => runPlan(plan, hasGuards, 0, onLogLine));
  const found = compare(plan, guarded.outcomes, redis.outcomes);
  let violations = found;
  for (let schedule = 1; schedule < SCHEDULES_OF_REDIS && violations.some(dependsOnRedis); schedule++) {
    const again = compare(plan, guarded.outcomes, runPlan(plan, false, schedule).outcomes);
    violations = violations.filter(
      (breach) =>
        !dependsOnRedis(breach) ||
        again.some(({ rule, routine }) => rule === breach.rule && routine === breach.routine),
    );
  }
  const coverage = countCoverage(plan, guarded.outcomes, redis.outcomes);
  coverage.set('differences by luck', found.length - violations.length);
  const virtualMs = guarded.virtualMs + redis.virtualMs;
  return { plan, guarded: guarded.outcomes, redis: redis.outcomes, violations, coverage, virtualMs };
}

export function reportOfCheck({ plan, guarded, redis, violations }: PlanCheck): string {
  const lines = [
    `routines seed ${plan.seed}: ${violations.length === 0 ? 'no violation' : `violations: ${violations.length}`}`,
    ...describePlan(plan),
    ...guarded.map(
      (outcome, index) => `With guards, after routine ${index + 1}: ${describeOutcome(outcome)}`,
    ),
    ...redis.map(
      (outcome, index) => `Without guards, after routine ${index + 1}: ${describeOutcome(outcome)}`,
    ),
    ...violations.map(({ rule, text }) => `BROKEN: ${rule}: ${text}`),
  ];
  return `${lines.join('\n')}\n`;
}

function dependsOnRedis({ rule }: Breach): boolean {
  return rule === 'availability' || rule === 'kept-by-redis';
}

function describeOutcome({ master, problem, servers, writes }: RoutineOutcome): string {
  const places = [...Map.groupBy(writes, ({ place }) => place)].map(
    ([place, each]) => `${place} ${each.length}`,
  );
  return [
    master === null ? 'no master' : `${master} is the master`,
    ...(problem === null ? [] : [problem]),
    ...servers.filter((server) => server.problem !== null).map(describeServer),
    `writes: ${places.join(', ') || 'none'}`,
  ].join('; ');
}

function countCoverage(
  plan: RoutinePlan,
  guarded: readonly RoutineOutcome[],
  redis: readonly RoutineOutcome[],
): Coverage {
  const coverage: Coverage = new Map();
  const count = (name: string, by = 1): void => {
    coverage.set(name, (coverage.get(name) ?? 0) + by);
  };
  count(`topology: ${plan.setup.topology}`);
  count('routines compared with Redis', comparableRoutines(guarded, redis));
  count('routines that Redis does not survive', redis.filter((outcome) => !isHealthy(outcome)).length);
  for (const [index, outcome] of guarded.entries()) {
    count(`routine: ${plan.routines[index].name}`);
    for (const refusal of outcome.servers.flatMap(({ refusals }) => refusals)) count(`refusals: ${refusal}`);
  }
  for (const { place, removal } of guarded.at(-1)?.writes ?? [])
    count(place === 'nowhere' ? `writes gone: ${removal?.cause}` : `writes kept: ${place}`);
  return coverage;
}
