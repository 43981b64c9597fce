/**
 * Takes the routine out of the lines of a member's parts. Redis's format warns of each step of a failover and of each shutdown,
 * and tools rely on that. In a member nobody has to act on these, and the member tells the outcome itself. Pure.
 */
import type { LogFormat, LogLevel } from '../../log/logger.js';

export type PartName = 'server' | 'sentinel' | 'member' | 'proxy' | 'backup';

/** The beginnings of texts that the member's own lines replace. */
const REPLACED: Partial<Record<PartName, RegExp>> = {
  server:
    /^(Received SIG|\w+ is now ready to exit|Not following this master: it does not know yet|Failover auth denied)/,
  sentinel: /^([+-][a-z-]+ |Received SIG|\w+ is now ready to exit|mymaster: |The reply of \w+ \S+ to PING)/,
  proxy: /^(Ready to accept connections|No verified master|Commands wait for a master|The master is )/,
};
/** Those of warnings about states that end by themselves. They may explain a later warning of the member. */
const PASSING = new RegExp(
  `^(${[
    ...['No verified master', 'This server shuts down as a master', 'Not following this master'],
    ...[
      'Error condition on socket for SYNC',
      'Master is not ready',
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
    ...[
      'This server does not lead its durable group',
      'This master cannot (reach enough|acknowledge writes)',
    ],
    ...['The write of the durable-group-file does not end', 'There is a child ', 'Manual failover timed out'],
  ].join('|')})`,
);

/** A server quotes an invalid `user` line and the invalid rule, with their passwords or hashes. */
const QUOTED_USER = /(>>> 'user\s+\S+)\s.*'/i;
const QUOTED_PASSWORD = /(Error in user declaration '[<>#!]).*':/;

const SHAPES = {
  redis: { line: /^\d+:[A-Z] [^*#]* ([*#]) (.*)/s, warning: ' # ', notice: ' * ' },
  json: {
    line: /^\{"level":"(notice|warning)".*?"msg":"(.*)/s,
    warning: '"level":"warning"',
    notice: '"level":"notice"',
  },
};

export interface LineRules {
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** False for `--proxy-only`, whose proxy has to tell of the master itself. */
  readonly hasMember: boolean;
}

/** The line as the member's log has it; null if it is left out. */
export function shownLine(
  part: PartName,
  written: string,
  { level, format, hasMember }: LineRules,
): string | null {
  const line = written.replace(QUOTED_USER, "$1 ...'").replace(QUOTED_PASSWORD, "$1...':");
  if (level === 'verbose' || part === 'member' || part === 'backup') return line;
  const shape = SHAPES[format === 'json' ? 'json' : 'redis'];
  const match = shape.line.exec(line);
  if (match === null) return line;
  const [, mark, text] = match;
  if (hasMember && REPLACED[part]?.test(text) === true) return null;
  if (!shape.warning.includes(mark) || !PASSING.test(text)) return line;
  return level === 'notice' ? line.replace(shape.warning, shape.notice) : null;
}
