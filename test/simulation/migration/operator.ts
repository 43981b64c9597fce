/** Runs the real steps of `vedette migrate` as processes in virtual time, and checks the rules while time passes. */
import { setImmediate } from 'node:timers/promises';
import type { MigrateFlags, Step } from '../../../src/apps/vedette/migrate/migrate-flags.js';
import { runStep } from '../../../src/apps/vedette/migrate/run-migration-step.js';
import { ScriptedTerminal } from '../../support/scripted-terminal.js';
import type { Deployments } from './deployments.js';
import { Violation, type Invariants } from './invariants.js';

const TICK_MS = 4;
const TICKS_PER_DATA_CHECK = 4;
const STEP_LIMIT_MS = 90_000;

export type Flags = Partial<MigrateFlags>;

export interface RunningStep {
  readonly step: Step;
  /** Null while it runs, and after a kill. */
  status: number | null;
  isAlive: boolean;
  readonly output: string;
  kill(): void;
}

export class Operator {
  readonly log: string[] = [];
  /** Added to every step. */
  common: Flags;
  onTick = (): void => undefined;
  private readonly steps: RunningStep[] = [];
  private readonly failures: unknown[] = [];
  private ticks = 0;

  constructor(
    private readonly deployments: Deployments,
    private readonly invariants: Invariants,
    common: Flags,
  ) {
    const [from, to] = [deployments.names.source[0], deployments.names.target[0]].map((name) =>
      deployments.addressOf(name),
    );
    this.common = { from, to, ...common };
  }

  get running(): RunningStep[] {
    return this.steps.filter(({ isAlive }) => isAlive);
  }

  note(text: string): void {
    this.log.push(`${Math.round(this.deployments.world.nowMs)} ms: ${text}`);
  }

  /** @param onSuccess runs before any time passes */
  start(step: Step, own: Flags = {}, onSuccess = (): void => undefined): RunningStep {
    const name = `${step}#${this.steps.length}`;
    const process = this.deployments.world.virtualWorld.createProcess(name, { host: 'operator' });
    const terminal = new ScriptedTerminal(false);
    const flags = {
      to: '',
      timeout: 1000,
      wait: 3000,
      sample: 100,
      yes: true as const,
      ...this.common,
      ...own,
    };
    const end = (how: string): void => {
      if (running.isAlive)
        this.note(`${name} ${how}\n${running.output.replace(/^(?=.)/gm, '    ')}`.trimEnd());
      running.isAlive = false;
      process.kill();
    };
    const running: RunningStep = {
      step,
      status: null,
      isAlive: true,
      get output() {
        return terminal.output + terminal.errors;
      },
      kill: () => end('is killed'),
    };
    this.steps.push(running);
    this.note(`${name} starts with ${JSON.stringify(own)}`);
    runStep(process, terminal, step, flags)
      .then((status) => {
        running.status = status;
        end(`exits with ${status}`);
        if (status === 0) onSuccess();
      })
      .catch((error: unknown) => this.failures.push(error));
    return running;
  }

  /** Waits until the step ends, or until a follower has caught up. */
  async finish(running: RunningStep): Promise<RunningStep> {
    const isDone = (): boolean =>
      !running.isAlive || (running.step === 'follow' && running.output.includes('Following'));
    // A follower waits for a fault to end, and says why.
    await this.pass(running.step === 'follow' ? 12_000 : STEP_LIMIT_MS, isDone);
    if (!isDone() && running.step !== 'follow')
      throw new Violation('way-out', `${running.step} does not end`);
    return running;
  }

  killAll(): void {
    for (const step of this.running) step.kill();
  }

  async pass(ms: number, isDone = (): boolean => false): Promise<void> {
    const { world } = this.deployments;
    for (const endMs = world.nowMs + ms; world.nowMs < endMs && !isDone();) {
      world.advance(TICK_MS);
      await setImmediate();
      if (this.failures.length > 0) throw this.failures[0];
      this.invariants.checkWriters();
      if (++this.ticks % TICKS_PER_DATA_CHECK > 0) continue;
      this.invariants.checkData();
      this.onTick();
    }
  }
}
