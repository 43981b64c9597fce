/** The entry point of `vedette serve`. It has a separate bundle, because a process keeps the source and the bytecode of its whole bundle in memory. */
import { runAsProcess } from '../run-as-process.js';
import { runCommandLine } from '../command-line.js';
import { addServeCommand } from './serve-command.js';

export function main(): Promise<void> {
  return runAsProcess((platform, terminal, args) =>
    runCommandLine(terminal, args, (program, onStatus) => addServeCommand(program, platform, onStatus)),
  );
}
