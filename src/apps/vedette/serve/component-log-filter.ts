/**
 * Filters routine messages out of the log lines of a member's components. Redis logs each step of a failover and each shutdown as a
 * warning, and tools rely on that. In a member nobody has to act on these, and the member logs the outcome itself. Pure.
 */
import type { LogFormat, LogLevel } from '../../../base/log/logger.js';

export type PartName = 'server' | 'sentinel' | 'member' | 'proxy' | 'backup';

/** Matches the messages that the member's own log lines replace. Some of them give advice that is wrong for a member. */
const REPLACED: Partial<Record<PartName, RegExp>> = {
  server:
    /^(Received SIG|\w+ is now ready to exit|Not following this master: it does not know yet|Failover auth denied|This master cannot reach enough|(Bad file format|Unexpected end of file) reading the append only file)/,
  sentinel: /^([+-][a-z-]+ |Received SIG|\w+ is now ready to exit|mymaster: |The reply of \w+ \S+ to PING)/,
  proxy:
    /^(Ready to accept connections|No verified master|Commands wait for a master|The master is |\S+ did not return the cluster topology)/,
};
/** Matches warnings about transient states. They may explain a later warning of the member. */
const TRANSIENT = new RegExp(
  `^(${[
    ...['No verified master', 'This server shuts down as a master', 'Not following this master'],
    ...[
      'Error condition on socket for SYNC',
      'Master is not ready',
      "Failed to resolve hostname '[^']*'(?!, using)",
      'Unexpected reply to PSYNC from master: -NOTSAFE',
      'Master did not respond to command',
      'Master is currently unable to PSYNC',
      'I/O error trying to sync',
      'MASTER timeout',
      'Timeout connecting to the MASTER',
    ],
    ...[
      'Disconnecting timedout replica',
      'Diskless rdb transfer, last replica dropped',
      'Cluster state changed',
    ],
    'The rewind drops writes that are not known to be acknowledged. They are kept',
    // A client probes in plain text when its handshake is slow, as during a start. A client without TLS gets its own error.
    'Error accepting a client connection: the other side does not speak TLS',
    ...['This server does not lead its durable group', 'This master cannot acknowledge writes'],
    ...['The write of the durable-group-file is stuck', 'There is a child ', 'Manual failover timed out'],
  ].join('|')})`,
);

const SHAPES = {
  redis: { line: /^\d+:[A-Z] [^*#]* ([*#]) (.*)/s, warning: ' # ', notice: ' * ' },
  json: {
    line: /^\{"level":"(notice|warning)".*?"msg":"(.*)/s,
    warning: '"level":"warning"',
    notice: '"level":"notice"',
  },
};

/** A warning that recurs within this time is about the same state. */
const REPEAT_MS = 60_000;
/** Matches a client's fields, which differ for each new connection and would hide a repeated warning. */
const CLIENT_FIELD = /[ (][a-z-]+=\S*/g;
const MAX_REMEMBERED_WARNINGS = 100;

export interface LineRules {
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** False for `--proxy-only`, where the proxy itself has to log changes of the master. */
  readonly hasMember: boolean;
}

export class ComponentLogFilter {
  /** The time at which each warning was last seen, oldest first. */
  private readonly warnings = new Map<string, number>();

  constructor(private readonly rules: LineRules) {}

  /** Returns the line as it appears in the member's log; null if it is dropped. */
  filter(component: PartName, line: string, nowMs: number, shard = ''): string | null {
    const { level, format, hasMember } = this.rules;
    if (level === 'verbose' || component === 'member' || component === 'backup') return line;
    const shape = SHAPES[format === 'json' ? 'json' : 'redis'];
    const match = shape.line.exec(line);
    if (match === null) return line;
    const [, mark, text] = match;
    if (hasMember && REPLACED[component]?.test(text) === true) return null;
    if (!shape.warning.includes(mark)) return line;
    if (hasMember && this.repeats(`${component}${shard} ${text.replaceAll(CLIENT_FIELD, '')}`, nowMs))
      return null;
    if (!TRANSIENT.test(text)) return line;
    return level === 'notice' ? line.replace(shape.warning, shape.notice) : null;
  }

  private repeats(warning: string, nowMs: number): boolean {
    const { warnings } = this;
    const lastMs = warnings.get(warning) ?? -Infinity;
    warnings.delete(warning);
    warnings.set(warning, nowMs);
    const [oldest] = warnings.keys();
    if (warnings.size > MAX_REMEMBERED_WARNINGS) warnings.delete(oldest);
    return nowMs - lastMs < REPEAT_MS;
  }
}
