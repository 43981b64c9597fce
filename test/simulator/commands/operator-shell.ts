/** The shell of a run's operator: shows commands in the timeline and the coverage, and reports their crashes. */
import type { Scene } from '../run/scene.js';
import { PASSWORD } from '../serve/served-world.js';
import { CommandLine, sleep, type Command } from './command-line.js';

const POLL_MS = 50;

export interface CommandResult {
  /** Null if the command was interrupted. */
  readonly status: number | null;
  readonly output: string;
}

export class OperatorShell {
  private readonly running = new Set<Command>();

  private constructor(
    private readonly scene: Scene,
    private readonly commandLine: CommandLine,
  ) {}

  static async open(scene: Scene): Promise<OperatorShell> {
    const environment = { VEDETTE_PASSWORD: PASSWORD };
    return new OperatorShell(scene, await CommandLine.open(scene.world.virtualWorld, environment));
  }

  /** What the commands that have not ended have printed. */
  get runningOutput(): string {
    return [...this.running].map(({ output }) => output).join('');
  }

  /** @param limitMs the command is interrupted after this time */
  async run(args: readonly string[], limitMs = Infinity): Promise<CommandResult> {
    const { scene } = this;
    const command = this.commandLine.start(args);
    this.running.add(command);
    scene.emit('noted', `$ vedette ${args.join(' ')}`);
    scene.emit('command', command);
    if (limitMs !== Infinity)
      scene.world.virtualWorld.scheduleAt(scene.nowMs + limitMs, null, () => command.interrupt());
    const status = await command.ended;
    this.running.delete(command);
    const { output } = command;
    const name = args[0] === 'group' ? args[1] : args[0];
    const outcome = status === null ? 'is interrupted' : `exits with ${status}`;
    scene.emit('noted', [`${name} ${outcome}`, ...output.trimEnd().split('\n')].join('\n\t\t| '));
    scene.emit('counted', `commands: ${name} ${outcome}`);
    return { status, output };
  }

  interruptAll(): void {
    for (const command of this.running) command.interrupt();
  }

  /** Runs work concurrently with the simulation. An exception violates the rule `unexpected-error`. */
  background(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.scene.violateBy(error));
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.scene.world.virtualWorld, ms);
  }

  /** Resolves to false if the condition does not hold in time. */
  async until(condition: () => boolean, limitMs: number): Promise<boolean> {
    for (const endMs = this.scene.nowMs + limitMs; !condition(); await this.sleep(POLL_MS))
      if (this.scene.nowMs >= endMs) return false;
    return true;
  }
}
