/** Runs the routines of a plan once, with or without guards. */
import { Application } from './application.js';
import { WINDOW_MS } from './comparison.js';
import { readGroupState } from './group-state.js';
import { Ledger } from './ledger.js';
import { Operator } from './operator.js';
import { isHealthy, type GroupState, type RoutineOutcome } from './outcome.js';
import {
  describePlan,
  describeStep,
  maxDownAfterMs,
  writesNoFiles,
  type Routine,
  type RoutinePlan,
} from './plan.js';
import { Site } from './site.js';

export type LogListener = (atMs: number, member: string, line: string) => void;

export interface PlanRun {
  /** One for each routine, up to the first after which the group has not recovered. */
  readonly outcomes: readonly RoutineOutcome[];
  readonly virtualMs: number;
}

const WRITE_INTERVAL_MS = 500;
/** Steps happen at multiples of 100 ms. Writes lie between them, so that no crash races with a reply. */
const WRITE_OFFSET_MS = 50;
/** Busy clients reach a restarted server before its replicas and sentinels do. */
const RECONNECTIONS_MS = [15, 30, 70];
const POLL_INTERVAL_MS = 2500;
/** A group has settled when it has been healthy for longer than a window and a failover. */
const STABLE_MS = WINDOW_MS + 5000;
const SETTLE_LIMIT_MS = 75_000;

/** @param schedule selects the random choices of the processes and the disks */
export function runPlan(
  plan: RoutinePlan,
  hasGuards: boolean,
  schedule: number,
  onLogLine?: LogListener,
): PlanRun {
  try {
    return new Run(plan, hasGuards, schedule, onLogLine).perform();
  } catch (cause) {
    const title = `routines seed ${plan.seed}: the run ${hasGuards ? 'with' : 'without'} guards has thrown an error`;
    throw new Error([title, ...describePlan(plan)].join('\n'), { cause });
  }
}

class Run {
  private readonly site: Site;
  private readonly ledger: Ledger;
  private readonly application: Application;
  private readonly operator: Operator;
  private readonly log: (member: string, line: string) => void;

  constructor(
    private readonly plan: RoutinePlan,
    hasGuards: boolean,
    schedule: number,
    onLogLine: LogListener | undefined,
  ) {
    const site = new Site(
      plan.setup,
      hasGuards,
      `${plan.seed}/${schedule}`,
      onLogLine ? 'notice' : 'nothing',
    );
    this.site = site;
    this.ledger = new Ledger(site);
    this.application = new Application(site, this.ledger);
    this.operator = new Operator(site, this.ledger, this.application);
    this.log = (member, line) => onLogLine?.(site.nowMs, `${hasGuards ? 'on ' : 'off'} ${member}`, line);
    site.world.virtualWorld.onLogLine = ({ name }, line) => this.log(name, line);
  }

  perform(): PlanRun {
    const { site, plan, application } = this;
    this.operator.setUp(
      plan.routines.some(({ steps }) => steps.some(({ kind }) => kind === 'reuse-address')),
    );
    const outcomes: RoutineOutcome[] = [];
    for (const [index, routine] of plan.routines.entries()) {
      const state = this.performRoutine(routine, index + 1);
      const repeatedValues = application.repeatedValues.splice(0);
      outcomes.push({ ...state, writes: this.ledger.fates(state.master), repeatedValues });
      if (state.master === null || !isHealthy(state)) break;
      site.assignRoles(state.master);
      // The runs have had different synchronizations, whose snapshots would decide what survives the next routine.
      if (plan.setup.persistence !== 'aof' && !writesNoFiles(plan.setup))
        for (const server of site.servers) site.call(server, ['SAVE']);
    }
    return { outcomes, virtualMs: site.nowMs };
  }

  private performRoutine({ steps }: Routine, number: number): GroupState {
    const { site, application, ledger } = this;
    for (const server of site.servers) server.hasGroupVolume = true;
    application.master = site.machine('master');
    let isOver = false;
    const tick = (count: number): void => {
      if (isOver) return;
      application.tick(`${number}.${count}`);
      site.after(WRITE_INTERVAL_MS, () => tick(count + 1));
    };
    site.after(WRITE_OFFSET_MS, () => tick(0));
    const beganMs = site.nowMs;
    for (const [index, step] of steps.entries()) {
      site.world.advance(beganMs + step.atMs - site.nowMs);
      this.log('operator', describeStep(step));
      const name = `${number}.s${index}`;
      this.operator.perform(step, name);
      if (step.kind === 'start')
        for (const ms of RECONNECTIONS_MS) site.after(ms, () => application.tick(`${name}.${ms}`));
    }
    this.settle();
    isOver = true;
    application.target = 'idle';
    site.world.advance(WRITE_INTERVAL_MS);
    ledger.look();
    return readGroupState(site, ledger);
  }

  /** A group that becomes healthy just before the limit gets the time to prove that. */
  private settle(): void {
    const { site } = this;
    const limitMs = site.nowMs + SETTLE_LIMIT_MS + 2 * maxDownAfterMs(site.setup);
    let stable: { readonly master: string | null; readonly sinceMs: number } | null = null;
    while (stable === null ? site.nowMs < limitMs : site.nowMs - stable.sinceMs < STABLE_MS) {
      site.world.advance(POLL_INTERVAL_MS);
      const state = readGroupState(site, this.ledger);
      if (!isHealthy(state)) stable = null;
      else if (stable === null || stable.master !== state.master)
        stable = { master: state.master, sinceMs: site.nowMs };
      if (site.nowMs > limitMs + STABLE_MS) return;
    }
  }
}
