/** The standard streams of this process. */
import { writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import type { InputFlow, InputListener, LineOptions, LineSource, Terminal } from '../terminal.js';
import { blockingSleep } from './blocking-sleep.js';
import { openLines } from './terminal-lines.js';

const STDIN = 0;
const STDOUT = 1;
const STDERR = 2;

type LossListener = (error: NodeJS.ErrnoException) => void;

/** @param onOutputLost called when standard output accepts no more bytes, because its reader has closed it or its disk is full */
export function createNodeTerminal(onOutputLost: LossListener = () => undefined): Terminal {
  return new NodeTerminal(onOutputLost);
}

class NodeTerminal implements Terminal {
  // process.stdin and process.stdout are not used for this, because creating their streams takes a while.
  readonly isInputTerminal = isatty(STDIN);
  readonly isOutputTerminal = isatty(STDOUT);

  constructor(private readonly onOutputLost: LossListener) {}

  write(bytes: string): void {
    const error = writeAll(STDOUT, bytes);
    if (error !== null) this.onOutputLost(error);
  }

  writeError(bytes: string): void {
    writeAll(STDERR, bytes);
  }

  readAll(callback: (bytes: string) => void): void {
    const chunks: Buffer[] = [];
    process.stdin.on('data', (chunk: Buffer) => chunks.push(chunk));
    process.stdin.once('end', () => callback(Buffer.concat(chunks).latin1Slice()));
  }

  openInput(listener: InputListener): InputFlow {
    const { stdin } = process;
    stdin.on('data', (chunk: Buffer) => listener.onBytes(chunk));
    stdin.once('end', () => listener.onEnd());
    return { pause: () => stdin.pause(), resume: () => stdin.resume() };
  }

  onKey(listener: (key: string) => void): () => void {
    const { stdin } = process;
    const onData = (chunk: Buffer): void => {
      const text = chunk.latin1Slice();
      // An escape sequence arrives in one piece. In other input each character is a key.
      if (text.startsWith('\x1b')) listener(text);
      else for (const key of text) listener(key);
    };
    stdin.setRawMode(true);
    stdin.on('data', onData);
    stdin.resume();
    return () => {
      stdin.off('data', onData);
      stdin.setRawMode(false);
      stdin.pause();
    };
  }

  openLines(options: LineOptions): LineSource {
    return openLines(options, this.isInputTerminal);
  }
}

/**
 * Writes synchronously, so that no output is lost when the process exits right afterwards.
 * @returns the error with which the stream has refused the bytes, or null
 */
function writeAll(descriptor: typeof STDOUT | typeof STDERR, bytes: string): NodeJS.ErrnoException | null {
  const buffer = Buffer.from(bytes, 'latin1');
  let written = 0;
  while (written < buffer.length) {
    try {
      written += writeSync(descriptor, buffer, written);
    } catch (error) {
      // EAGAIN: another process that shares the pipe has made it non-blocking, and the reader is slow.
      const refusal = error as NodeJS.ErrnoException;
      if (refusal.code !== 'EAGAIN') return refusal;
      blockingSleep(1);
    }
  }
  return null;
}
