/**
 * Reads the steps of a cluster's failover from the log of a node. A stock node reports them only there, and Vedette
 * writes the same lines.
 */

export interface ClusterLogEntry {
  readonly timeMs: number;
  /** An event name from the table of failover steps. */
  readonly event: string;
  readonly detail: string;
}

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];
const LINE = /^\d+:[A-Z] (\d{2}) ([A-Z][a-z]{2}) (\d{4}) (\d{2}):(\d{2}):(\d{2})\.(\d{3}) [.\-*#] (.*)$/;

/** Later versions write a node's name in parentheses after its id. Valkey says `primary` for `master`. */
const STEPS: readonly (readonly [sign: string, RegExp])[] = [
  ['fail', /^Marking node ([0-9a-z]{40})(?: \(.*\))? as failing/],
  ['fail', /^FAIL message received from [0-9a-z]{40}(?: \(.*?\))? about ([0-9a-z]{40})/],
  ['state-fail', /^Cluster state changed: fail()/],
  ['state-ok', /^Cluster state changed: ok()/],
  ['manual-failover', /^Manual failover (?:user request accepted|requested by replica)()/],
  ['manual-failover', /^(?:Forced failover|Taking over the (?:master|primary))()/],
  ['election-scheduled', /^Start of election delayed for (\d+ milliseconds \(rank #\d+)/],
  ['election-held-back', /^Currently unable to failover: (.*)$/],
  ['election-started', /^Starting a failover election for (epoch \d+)/],
  ['vote', /^Failover auth granted to ([0-9a-z]{40})/],
  ['vote-denied', /^Failover auth denied to ([0-9a-z]{40}.*)$/],
  ['promoted', /^Failover election won: I'm the new (?:master|primary)()/],
  [
    'follows',
    /^Configuration change detected\. Reconfiguring myself as a replica of (?:node )?([0-9a-z]{40})/,
  ],
  ['recovered', /^Clear FAIL state for node ([0-9a-z]{40})/],
];

/**
 * @param localOffsetMs local time minus UTC; logs have local time
 * @returns null for a line that is no step of a failover
 */
export function readClusterLogLine(line: string, localOffsetMs: number): ClusterLogEntry | null {
  const parts = LINE.exec(line);
  if (parts === null) return null;
  const text = parts[8]!;
  for (const [event, pattern] of STEPS) {
    const match = pattern.exec(text);
    if (match === null) continue;
    const detail = match[1]!.replace(/ \(rank/, ', rank');
    return { timeMs: localTimeMs(parts) - localOffsetMs, event, detail };
  }
  return null;
}

function localTimeMs([, day, month, year, hour, minute, second, millisecond]: readonly string[]): number {
  return Date.UTC(
    Number(year),
    MONTHS.indexOf(month!),
    Number(day),
    ...[hour, minute, second, millisecond].map(Number),
  );
}
