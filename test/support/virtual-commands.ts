/** Runs the command `vedette` on an operator's machine in virtual time. */
import { setImmediate } from 'node:timers/promises';
import { runVedette } from '../../src/apps/vedette/program.js';
import type { VirtualWorld } from '../../src/base/platform/virtual/index.js';
import { ScriptedTerminal } from './scripted-terminal.js';

const STEP_MS = 10;
const LIMIT_MS = 300_000;

let processCount = 0;

/** @param killsAt the command is killed when its output matches, and then has the status null */
export async function runVedetteIn(
  world: VirtualWorld,
  args: readonly string[],
  killsAt?: RegExp,
): Promise<{ status: number | null; output: string }> {
  const process = world.createProcess(`vedette-${++processCount}`, { host: 'operator' });
  const terminal = new ScriptedTerminal(false);
  const ending = runVedette(process, terminal, args);
  for (const endMs = world.nowMs + LIMIT_MS; ; world.advance(STEP_MS)) {
    const status = await Promise.race([ending, setImmediate(null)]);
    const output = terminal.output + terminal.errors;
    if (status !== null || killsAt?.test(output) === true) {
      process.kill();
      return { status, output };
    }
    if (world.nowMs > endMs) throw new Error(`vedette ${args.join(' ')} does not end:\n${output}`);
  }
}
