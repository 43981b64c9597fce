/**
 * The log of one server or sentinel: pino with synchronous writes, in Redis's line format or as JSON.
 *
 * The level, the role and the format can change at run time. Time and output come from the platform. The logger installs no
 * handlers in the process.
 */
import { pino, type Logger as PinoInstance } from 'pino';
import type { Platform } from '../platform/platform.js';
import { bytesFromText, textFromBytes } from '../resp/ascii.js';
import { LogDestination, type LogFormat, type RoleCharacter } from './destination.js';
import { LEVEL_NUMBERS, type LineLevel, type LogLevel } from './levels.js';
import { oneLine } from './newline-escaping.js';
import type { TimestampFormat } from './timestamp.js';
import { withoutUserData } from './user-data-redaction.js';

export type { LogFormat, RoleCharacter } from './destination.js';
export type { LineLevel, LogLevel } from './levels.js';

/** A longer text is cut, because it may quote megabytes that a peer has sent. */
const MAX_TEXT_LENGTH = 16 * 1024;

/** Additional data of a line. It appears only with `log-format json`. */
export type LogFields = Readonly<Record<string, string | number | boolean | null>>;

/**
 * The interface for code that writes log lines. Texts are byte strings. A text with characters above 0xff, such as a
 * message of the operating system, is encoded as UTF-8.
 */
export interface Logger {
  debug(text: string, fields?: LogFields): void;
  verbose(text: string, fields?: LogFields): void;
  notice(text: string, fields?: LogFields): void;
  warning(text: string, fields?: LogFields): void;
  /** False when lines of this level are dropped, so that the caller need not build the text. */
  isEnabled(level: LineLevel): boolean;
  /** True if the format shows the fields of a line. */
  readonly hasFields?: boolean;
}

export interface LoggerOptions {
  readonly platform: Pick<Platform, 'clock' | 'logs' | 'processes'>;
  readonly level: LogLevel;
  /** Path of the log file; empty for the standard output. */
  readonly file: string;
  readonly role: RoleCharacter;
  readonly format: LogFormat;
  /** `legacy` when absent. JSON always has milliseconds. */
  readonly timestampFormat?: TimestampFormat;
}

export function createLogger(options: LoggerOptions): ServerLog {
  return new ServerLog(options);
}

export class ServerLog implements Logger {
  hidesUserData = false;
  private readonly destination: LogDestination;
  private readonly pino: PinoInstance<LineLevel, true>;
  private currentLevel: LogLevel;

  constructor(options: LoggerOptions) {
    const { clock, logs, processes } = options.platform;
    this.currentLevel = options.level;
    this.destination = new LogDestination(
      options.file === '' ? logs.standardOutput() : logs.file(options.file),
      options.format,
      options.role,
      processes.pid,
      clock,
    );
    this.destination.timestampFormat = options.timestampFormat ?? 'legacy';
    this.pino = pino<LineLevel, true>(
      {
        level: pinoLevel(options.level),
        customLevels: LEVEL_NUMBERS,
        useOnlyCustomLevels: true,
        base: { pid: processes.pid },
        timestamp: () => `,"time":${clock.nowMs()}`,
        formatters: { level: (label) => ({ level: label }) },
        mixin: () => ({ role: this.destination.role }),
      },
      this.destination,
    );
  }

  get level(): LogLevel {
    return this.currentLevel;
  }

  set level(level: LogLevel) {
    this.currentLevel = level;
    this.pino.level = pinoLevel(level);
  }

  get role(): RoleCharacter {
    return this.destination.role;
  }

  set role(role: RoleCharacter) {
    this.destination.role = role;
  }

  get hasFields(): boolean {
    return this.destination.format === 'json';
  }

  setFormat(format: LogFormat, timestampFormat: TimestampFormat): void {
    this.destination.format = format;
    this.destination.timestampFormat = timestampFormat;
  }

  debug(text: string, fields?: LogFields): void {
    if (this.isEnabled('debug')) this.pino.debug(fields && asText(fields), this.message(text));
  }

  verbose(text: string, fields?: LogFields): void {
    if (this.isEnabled('verbose')) this.pino.verbose(fields && asText(fields), this.message(text));
  }

  notice(text: string, fields?: LogFields): void {
    if (this.isEnabled('notice')) this.pino.notice(fields && asText(fields), this.message(text));
  }

  warning(text: string, fields?: LogFields): void {
    if (this.isEnabled('warning')) this.pino.warning(fields && asText(fields), this.message(text));
  }

  isEnabled(level: LineLevel): boolean {
    return this.pino.isLevelEnabled(level);
  }

  /** Redis's format keeps the bytes, except for control characters. JSON needs Unicode text. */
  private message(given: string): string {
    const fullText = this.hidesUserData ? withoutUserData(given) : given;
    const text = fullText.length > MAX_TEXT_LENGTH ? `${fullText.slice(0, MAX_TEXT_LENGTH)}...` : fullText;
    const bytes = hasOnlyBytes(text) ? text : bytesFromText(text);
    return this.destination.format === 'json' ? textFromBytes(bytes) : oneLine(bytes);
  }
}

function asText(fields: LogFields): LogFields {
  const decoded = (value: LogFields[string]) =>
    typeof value === 'string' && hasOnlyBytes(value) ? textFromBytes(value) : value;
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, decoded(value)]));
}

function pinoLevel(level: LogLevel): string {
  return level === 'nothing' ? 'silent' : level;
}

function hasOnlyBytes(text: string): boolean {
  return !/[\u0100-\uffff]/.test(text);
}
