/**
 * Runs the real `vedette` command on an operator's machine in virtual time, and captures its output and exit status.
 *
 * The commands use promises, so time must pass through {@link advanceWithPromises}.
 */
import { NodeTimers } from '../../../src/base/platform/node/timers.js';
import type { Platform } from '../../../src/base/platform/platform.js';
import type { Terminal } from '../../../src/base/platform/terminal.js';
import type { VirtualWorld } from '../../../src/base/platform/virtual/index.js';
import { MemoryStorage, storageAccessTo } from './memory-storage.js';

export const OPERATOR_HOST = 'operator';
/** The only backup location. */
export const BACKUP_LOCATION = '/backup';

const STEP_MS = 5;
const realTimers = new NodeTimers();

type Program = (platform: Platform, terminal: Terminal, args: readonly string[]) => Promise<number>;

export interface Command {
  readonly args: readonly string[];
  /** Standard output and standard error so far, in the order in which they were written. */
  readonly output: string;
  readonly isRunning: boolean;
  /** Resolves to the exit status, or to null after {@link interrupt}. Rejects if the command crashes. */
  readonly ended: Promise<number | null>;
  /** Kills the command, as SIGKILL does. */
  interrupt(): void;
}

export class CommandLine {
  private readonly storage = storageAccessTo(new MemoryStorage(BACKUP_LOCATION));
  private processCount = 0;

  private constructor(
    private readonly world: VirtualWorld,
    private readonly environment: Readonly<Record<string, string>>,
    private readonly program: Program,
    private readonly name: string,
  ) {
    world.host(OPERATOR_HOST).disk.makeDirectory(BACKUP_LOCATION);
  }

  /** @param name begins the names of its processes */
  static async open(
    world: VirtualWorld,
    environment: Readonly<Record<string, string>>,
    name = 'vedette',
  ): Promise<CommandLine> {
    const { runVedette } = await import('./loaded-program.js');
    return new CommandLine(world, environment, runVedette, name);
  }

  start(args: readonly string[]): Command {
    const { world, environment, storage } = this;
    const process = world.createProcess(`${this.name}-${++this.processCount}`, {
      host: OPERATOR_HOST,
      environment,
    });
    let output = '';
    let interrupt = (): void => undefined;
    const interrupted = new Promise<null>((resolve) => {
      interrupt = () => {
        // The promises that are already resolved run before the process ends, because a dead process cannot use its platform.
        process.pause();
        world.scheduleAt(world.nowMs + 2 * STEP_MS, null, () => resolve(null));
      };
    });
    const terminal = pipeTo((text) => (output += text));
    const exited = this.program(Object.assign(process, { storage }), terminal, args);
    return {
      args,
      get output() {
        return output;
      },
      get isRunning() {
        return process.isAlive;
      },
      ended: Promise.race([exited, interrupted]).finally(() => process.kill()),
      interrupt,
    };
  }
}

/** After each step all promises settle that do not wait for virtual time. So their order depends only on the run. */
export async function advanceWithPromises(world: VirtualWorld, ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= STEP_MS) {
    world.advance(Math.min(STEP_MS, leftMs));
    await new Promise<void>((resolve) => realTimers.endOfTurn(() => resolve()));
  }
}

export function sleep(world: VirtualWorld, ms: number): Promise<void> {
  return new Promise((resolve) => world.scheduleAt(world.nowMs + ms, null, resolve));
}

function pipeTo(write: (text: string) => void): Terminal {
  const refuseInput = (): never => {
    throw new Error('a simulated command has no input');
  };
  return {
    isInputTerminal: false,
    isOutputTerminal: false,
    write,
    writeError: write,
    readAll: refuseInput,
    openInput: refuseInput,
    onKey: refuseInput,
    openLines: refuseInput,
  };
}
