/**
 * Starts scripts for Node with the Node that runs this process, and with the flags from the script's first lines.
 * Windows does not support such lines. Other systems do the same, but might use another Node.
 */
import { closeSync, openSync, readSync } from 'node:fs';

const MAX_HEAD_BYTES = 512;
/** The flags for Node are in the first line, or in a second line that `sh` runs. */
const HEADS_OF_SCRIPTS_FOR_NODE = [
  /^#!(?:\/usr\/bin\/env (?:-S )?|\S*\/)node((?: --\S*)*)(?:\r?\n|$)/,
  /^#!\/usr\/bin\/env sh\n':' \/\/; exec node((?: --\S*)*) "\$0" "\$@"\n/,
];

export interface StartedProgram {
  readonly path: string;
  readonly args: readonly string[];
}

/** Programs that are not scripts for Node are returned unchanged. */
export function startedProgram(path: string, args: readonly string[]): StartedProgram {
  // Names without a directory are searched by the system.
  const head = /[/\\]/.test(path) ? headOf(path) : '';
  const match = HEADS_OF_SCRIPTS_FOR_NODE.map((pattern) => pattern.exec(head)).find(
    (found) => found !== null,
  );
  if (match === undefined) return { path, args };
  const flags = match[1]!.split(' ').filter((flag) => flag !== '' && flag !== '--');
  // Node looks for `--env-file` in all arguments before `--`, also in those of the script.
  return { path: process.execPath, args: [...flags, '--', path, ...args] };
}

/** The beginning of a file, or an empty string if it cannot be read. The system then reports the reason at the start. */
function headOf(path: string): string {
  const bytes = Buffer.alloc(MAX_HEAD_BYTES);
  let descriptor: number;
  try {
    descriptor = openSync(path, 'r');
  } catch {
    return '';
  }
  try {
    const length = readSync(descriptor, bytes);
    return bytes.latin1Slice(0, length);
  } catch {
    return '';
  } finally {
    closeSync(descriptor);
  }
}
