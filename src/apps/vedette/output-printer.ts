/** Prints the output of the `vedette` commands: lines of text, or one JSON object per line. */
import { styleText } from 'node:util';
import { formatTimestamp } from '../../base/log/timestamp.js';
import type { Platform } from '../../base/platform/platform.js';
import { supportsEscapeCodes, type Terminal } from '../../base/platform/terminal.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import { wrap } from './text-layout.js';

const CLEAR_LINE = '\r\x1b[K';
const FIELD_INDENT = 2;
const FIELD_NAME_WIDTH = 11;

type Colors = Readonly<
  Record<'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'cyan', (text: string) => string>
>;

function createColors(isEnabled: boolean): Colors {
  // Node would judge by its own standard output, which need not be this terminal.
  const style = (name: keyof Colors) => (text: string) =>
    isEnabled ? styleText(name, text, { validateStream: false }) : text;
  return {
    bold: style('bold'),
    dim: style('dim'),
    red: style('red'),
    green: style('green'),
    yellow: style('yellow'),
    cyan: style('cyan'),
  };
}

export class OutputPrinter {
  /** Adds no colors when the output does not support them or they are not wanted. */
  readonly colors: Colors;

  private readonly hasEscapeCodes: boolean;
  private footerText = '';

  constructor(
    private readonly terminal: Terminal,
    private readonly platform: Pick<Platform, 'clock' | 'processes'>,
    readonly isJson: boolean,
  ) {
    this.hasEscapeCodes = supportsEscapeCodes(terminal, platform.processes.environment);
    this.colors = createColors(this.hasEscapeCodes && !isJson);
  }

  line(text = ''): void {
    const { footerText } = this;
    this.terminal.write(bytesFromText(`${footerText === '' ? '' : CLEAR_LINE}${text}\n${footerText}`));
  }

  /** Keeps a line below all others, on a terminal that can redraw it. An empty text removes the line. */
  footer(text: string): void {
    if (!this.hasEscapeCodes || text === this.footerText) return;
    this.footerText = text;
    this.terminal.write(bytesFromText(CLEAR_LINE + text));
  }

  /** Prints indented text. Further lines of long text have the same indentation. */
  indented(text: string, columns = FIELD_INDENT): void {
    this.line(' '.repeat(columns) + wrap(text, columns));
  }

  field(name: string, ...values: readonly string[]): void {
    const indent = FIELD_INDENT + FIELD_NAME_WIDTH;
    this.line(`${' '.repeat(FIELD_INDENT)}${name.padEnd(FIELD_NAME_WIDTH)}${wrap(values.join(' '), indent)}`);
  }

  json(value: object): void {
    this.line(JSON.stringify(value));
  }

  error(text: string): void {
    this.terminal.writeError(bytesFromText(`${text}\n`));
  }

  /** Local time of day: `12:34:56.789`. */
  timeOfDay(timeMs: number): string {
    const offsetMs = this.platform.clock.utcOffsetMs(timeMs);
    return formatTimestamp(timeMs, offsetMs).slice(-'12:34:56.789'.length);
  }
}
