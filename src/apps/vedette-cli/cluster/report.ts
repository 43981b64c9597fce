/** The output of the cluster manager, with redis-cli's texts and colors, which scripts parse. */
import type { Terminal } from '../../../base/platform/terminal.js';

const STYLES = { info: '29;1', warning: '33;1', error: '31;1', ok: '32;1' } as const;

export class Report {
  /** @param hasColor redis-cli decides this from TERM alone and also writes colors into a pipe */
  constructor(
    private readonly terminal: Terminal,
    private readonly hasColor: boolean,
  ) {}

  /** Prints without a line break. */
  text(text: string): void {
    this.terminal.write(text);
  }

  line(text = ''): void {
    this.terminal.write(`${text}\n`);
  }

  info(line: string): void {
    this.styled('info', `${line}\n`);
  }

  warning(line: string): void {
    this.styled('warning', `${line}\n`);
  }

  error(line: string): void {
    this.styled('error', `${line}\n`);
  }

  ok(line: string): void {
    this.styled('ok', `${line}\n`);
  }

  /** Prints without a line break. */
  infoText(text: string): void {
    this.styled('info', text);
  }

  standardError(line: string): void {
    this.terminal.writeError(`${line}\n`);
  }

  private styled(style: keyof typeof STYLES, text: string): void {
    this.terminal.write(this.hasColor ? `\x1b[${STYLES[style]}m${text}\x1b[0m` : text);
  }
}
