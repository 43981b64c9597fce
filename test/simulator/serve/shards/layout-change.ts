/** The operator of `--kind shards` runs `vedette group reshard` until it succeeds. A new goal interrupts the command. */
import type { OperatorShell } from '../../commands/operator-shell.js';
import type { LayoutGoal } from '../../faults/fault.js';

const RETRY_MS = 500;

export class LayoutChange {
  private goal: LayoutGoal | null = null;

  /** @param members returns those that the command may ask */
  constructor(
    private readonly shell: OperatorShell,
    private readonly members: () => readonly string[],
  ) {}

  pursue(goal: LayoutGoal): void {
    this.goal = goal;
    this.shell.interruptAll();
    this.shell.background(this.repeatCommand(goal));
  }

  findProblem(): string | null {
    const { goal, shell } = this;
    return (
      goal &&
      `the change to ${goal.shardCount} shards on ${goal.machines.join()} has not finished\n${shell.runningOutput}`
    );
  }

  private async repeatCommand(goal: LayoutGoal): Promise<void> {
    const flags = ['--shards', String(goal.shardCount), '--members', goal.machines.join()];
    for (; this.goal === goal; await this.shell.sleep(RETRY_MS)) {
      const { status } = await this.shell.run(['group', 'reshard', this.members().join(), ...flags]);
      if (status === 0 && this.goal === goal) this.goal = null;
    }
  }
}
