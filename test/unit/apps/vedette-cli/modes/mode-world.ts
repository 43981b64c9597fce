/** vedette-cli and a scripted server on virtual machines. The test controls the time. */
import { runCli } from '../../../../../src/apps/vedette-cli/program.js';
import {
  VirtualWorld,
  type VirtualProcess,
  type WorldOptions,
} from '../../../../../src/base/platform/virtual/index.js';
import { ScriptedTerminal } from '../../../../support/scripted-terminal.js';
import { SERVER_PORT, ScriptedProgram, type Answer } from '../../../client/scripted-program.js';

export class ModeWorld {
  readonly world: VirtualWorld;
  readonly terminal: ScriptedTerminal;
  readonly cli: VirtualProcess;
  readonly machine: VirtualProcess;
  server: ScriptedProgram;
  /** The exit status; null while the program runs. */
  status: number | null = null;

  constructor(
    private readonly answer: Answer,
    {
      isHumanReadable = false,
      input = '',
      ...options
    }: WorldOptions & { isHumanReadable?: boolean; input?: string } = {},
  ) {
    this.world = new VirtualWorld({ latency: 0, ...options });
    this.terminal = new ScriptedTerminal(false, isHumanReadable, input);
    this.cli = this.world.createProcess('cli');
    this.machine = this.world.createProcess('server');
    this.server = new ScriptedProgram(this.machine, SERVER_PORT, answer);
  }

  /** Starts vedette-cli with these arguments. */
  start(...args: string[]): this {
    void runCli(this.cli, this.terminal, [
      '-h',
      this.server.address.host,
      '-p',
      String(SERVER_PORT),
      ...args,
    ]).then((status) => (this.status = status));
    return this;
  }

  /** Advances the time in small steps, so that promises settle in between. */
  async pass(ms: number, stepMs = 1): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      this.world.advance(stepMs);
      await this.settle();
    }
  }

  /** A request and its reply may take no virtual time, but each needs a turn of the event loop. */
  private async settle(): Promise<void> {
    for (let turns = 0; turns < 8; turns++) {
      await new Promise(setImmediate);
      this.world.advance(0);
    }
  }

  /** Kills the server. The test may start another one in its place. */
  killServer(): void {
    this.machine.kill();
  }

  restartServer(): void {
    this.server = new ScriptedProgram(this.world.createProcess('server'), SERVER_PORT, this.answer);
  }

  get lines(): string[] {
    return this.terminal.output.split('\n');
  }
}
