/**
 * Prompts the user on the standard input, which may be a terminal or a pipe. Each line is one answer. At the end of the input the
 * subcommand stops, instead of prompting again.
 */
import type { LineSource, Terminal } from '../../../base/platform/terminal.js';
import { InputEnded } from './errors.js';

export class Prompter {
  private lines: LineSource | null = null;

  constructor(
    private readonly terminal: Terminal,
    /** The value of `--cluster-yes`. */
    private readonly alwaysYes: boolean,
  ) {}

  /** Resolves to the answer without its line end. @throws InputEnded */
  async prompt(question: string): Promise<string> {
    const lines = (this.lines ??= this.terminal.openLines(NO_EDITING));
    // At a terminal the line editor prints the question.
    if (!this.terminal.isInputTerminal) this.terminal.write(question);
    const answer = await new Promise<string | null>((resolve) => lines.next(question, resolve));
    if (answer === null) throw new InputEnded();
    return answer.endsWith('\r') ? answer.slice(0, -1) : answer;
  }

  /** @param isForced ask even with `--cluster-yes` */
  async confirm(question: string, isForced = false): Promise<boolean> {
    if (this.alwaysYes && !isForced) return true;
    return (await this.prompt(`${question} (type 'yes' to accept): `)) === 'yes';
  }

  close(): void {
    this.lines?.close();
  }
}

const NO_EDITING = { history: [], complete: () => [], isRemembered: () => false };
