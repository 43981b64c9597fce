/**
 * pino's destination: writes each line to a log sink, in Redis's format, in Valkey's `logfmt` or as pino's JSON.
 *
 * A destination with the `pino.metadata` symbol gets the fields of a line before its text. The first two are made
 * from these fields, so no line is parsed.
 */
import type { Clock, LogSink } from '../platform/platform.js';
import { bytesFromText } from '../resp/ascii.js';
import { levelCharacter, levelName } from './levels.js';
import { formatTimestamp, type TimestampFormat } from './timestamp.js';

/** `redis` or `legacy`: the line format of Redis. `logfmt`: pairs of name and value. `json`: one object per line, in UTF-8. */
export type LogFormat = 'redis' | 'legacy' | 'logfmt' | 'json';

/** The role in a log line: master, replica, sentinel, a helper process of a server (in Redis, a child process), or proxy. */
export type RoleCharacter = 'M' | 'S' | 'X' | 'C' | 'P';

const ROLE_NAMES: Readonly<Record<RoleCharacter, string>> = {
  M: 'primary',
  S: 'replica',
  X: 'sentinel',
  C: 'RDB/AOF',
  P: 'proxy',
};

const METADATA = Symbol.for('pino.metadata');

export class LogDestination {
  readonly [METADATA] = true;
  /** pino sets these before each `write`. */
  lastLevel = 0;
  lastMsg = '';
  lastTime = '0';
  timestampFormat: TimestampFormat = 'legacy';

  constructor(
    private readonly sink: LogSink,
    public format: LogFormat,
    public role: RoleCharacter,
    private readonly pid: number,
    private readonly clock: Clock,
  ) {}

  write(json: string): void {
    this.sink.write(this.format === 'json' ? bytesFromText(json) : this.textLine());
  }

  private textLine(): string {
    const timeMs = Number(this.lastTime);
    const timestamp = formatTimestamp(timeMs, this.clock.utcOffsetMs(timeMs), this.timestampFormat);
    if (this.format === 'logfmt') {
      const message = this.lastMsg.replaceAll('"', "'");
      const level = levelName(this.lastLevel);
      return `pid=${this.pid} role=${ROLE_NAMES[this.role]} timestamp="${timestamp}" level=${level} message="${message}"\n`;
    }
    return `${this.pid}:${this.role} ${timestamp} ${levelCharacter(this.lastLevel)} ${this.lastMsg}\n`;
  }
}
