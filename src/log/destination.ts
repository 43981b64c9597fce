/**
 * pino's destination: writes each line to a log sink, in Redis's format or as pino's JSON.
 *
 * A destination with the `pino.metadata` symbol gets the fields of a line before its text. Redis's format is made
 * from these fields, so no line is parsed.
 */
import type { Clock, LogSink } from '../platform/platform.js';
import { bytesFromText } from '../resp/ascii.js';
import { levelCharacter } from './levels.js';
import { formatTimestamp } from './timestamp.js';

/** `redis`: the line format of Redis. `json`: one JSON object per line, in UTF-8. */
export type LogFormat = 'redis' | 'json';

/** The role in a log line: master, replica, sentinel, a helper process of a server (in Redis, a child process), or proxy. */
export type RoleCharacter = 'M' | 'S' | 'X' | 'C' | 'P';

const METADATA = Symbol.for('pino.metadata');

export class LogDestination {
  readonly [METADATA] = true;
  /** pino sets these before each `write`. */
  lastLevel = 0;
  lastMsg = '';
  lastTime = '0';

  constructor(
    private readonly sink: LogSink,
    readonly format: LogFormat,
    public role: RoleCharacter,
    private readonly pid: number,
    private readonly clock: Clock,
  ) {}

  write(json: string): void {
    this.sink.write(this.format === 'json' ? bytesFromText(json) : this.redisLine());
  }

  private redisLine(): string {
    const timeMs = Number(this.lastTime);
    const timestamp = formatTimestamp(timeMs, this.clock.utcOffsetMs(timeMs));
    return `${this.pid}:${this.role} ${timestamp} ${levelCharacter(this.lastLevel)} ${this.lastMsg}\n`;
  }
}
