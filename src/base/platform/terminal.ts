/**
 * The standard streams, for interactive programs and for pipelines: `vedette` and `vedette-cli`. Servers do not use
 * them. Bytes are strings with one character per byte.
 */

export interface Terminal {
  readonly isInputTerminal: boolean;
  readonly isOutputTerminal: boolean;
  /**
   * Writes to standard output. It returns when the reader has the bytes, which may take long. They are dropped if the
   * reader has closed the stream.
   */
  write(bytes: string): void;
  writeError(bytes: string): void;
  /** Reads standard input up to its end. */
  readAll(callback: (bytes: string) => void): void;
  /** Passes standard input to the listener as it arrives. No other code may read it afterwards. */
  openInput(listener: InputListener): InputFlow;
  /**
   * Passes each key to the listener when it is pressed, without echo: a character, or the escape sequence that the
   * terminal sends. Keys have no effect on the system: Ctrl-C is `\x03`. Only valid if {@link isInputTerminal}.
   * @returns a function that stops this and restores the terminal
   */
  onKey(listener: (key: string) => void): () => void;
  /** Reads standard input line by line. No other code may read it afterwards. */
  openLines(options: LineOptions): LineSource;
}

export interface InputListener {
  /** The buffer belongs to the listener. */
  onBytes(chunk: Buffer): void;
  onEnd(): void;
}

/** Pauses input that arrives faster than it can be processed. */
export interface InputFlow {
  pause(): void;
  resume(): void;
}

export interface LineOptions {
  /** Earlier lines for the history, oldest first. */
  readonly history: readonly string[];
  /** The possible completions of a line, for the Tab key. */
  complete(line: string): readonly string[];
  /** The hint that is shown behind the line while the user types. */
  hint?(line: string): string;
  isRemembered(line: string): boolean;
}

export interface LineSource {
  /**
   * Reads the next line, without its line end. The callback gets null at the end of the input, and after Ctrl-C or
   * Ctrl-D on an empty line.
   * @param prompt only shown on a terminal
   */
  next(prompt: string, callback: (line: string | null) => void): void;
  /** Calls back once when the user types while no line is being read. Returns a function that cancels this. */
  onInput(callback: () => void): () => void;
  /** Calls back at each Ctrl-C while no line is being read. Returns a function that cancels this. */
  onInterrupt(callback: () => void): () => void;
  close(): void;
}

/**
 * Whether standard output may get escape codes for colors and cursor movements. False for a pipe or a file, for a terminal
 * that does not support them, and if NO_COLOR is set (https://no-color.org).
 */
export function supportsEscapeCodes(
  terminal: Pick<Terminal, 'isOutputTerminal'>,
  environment: Readonly<Record<string, string | undefined>>,
): boolean {
  return terminal.isOutputTerminal && environment.TERM !== 'dumb' && (environment.NO_COLOR ?? '') === '';
}
