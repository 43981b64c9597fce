/** Counters for INFO, and the rates that are sampled from them. */

const SAMPLES = 16;

/** A rate over the last 16 samples of a growing counter. */
export class SampledRate {
  private readonly samples = new Float64Array(SAMPLES);
  private next = 0;
  private lastValue = 0;
  private lastAtMs = 0;

  sample(value: number, nowMs: number): void {
    const elapsedMs = nowMs - this.lastAtMs;
    if (this.lastAtMs !== 0 && elapsedMs > 0) {
      this.samples[this.next] = ((value - this.lastValue) * 1000) / elapsedMs;
      this.next = (this.next + 1) % SAMPLES;
    }
    this.lastValue = value;
    this.lastAtMs = nowMs;
  }

  /** Mean rate per second. */
  get mean(): number {
    let sum = 0;
    for (const sample of this.samples) sum += sample;
    return sum / SAMPLES;
  }

  get perSecond(): number {
    return Math.round(this.mean);
  }
}

/** As in Redis, a longer first word is not an error code. */
const MAX_ERROR_CODE_LENGTH = 31;
/** As in Valkey: beyond this number the new codes of scripts are counted together. */
const MAX_ERROR_CODES = 128;
const OTHER_ERROR_CODES = 'ERRORSTATS_OVERFLOW';

/** The first word of an error, without the characters that have a meaning in INFO. */
function errorCodeOf(text: string): string {
  const blank = text.indexOf(' ');
  const length = blank === -1 ? text.length : blank;
  return length > MAX_ERROR_CODE_LENGTH ? 'ERR' : text.slice(0, length).replace(/[#:\r\n]/g, '_');
}

export class Statistics {
  startedAtMs = 0;
  totalConnectionsReceived = 0;
  totalCommandsProcessed = 0;
  rejectedConnections = 0;
  totalNetInputBytes = 0;
  totalNetOutputBytes = 0;
  totalNetReplicationInputBytes = 0;
  totalNetReplicationOutputBytes = 0;
  syncFull = 0;
  syncPartialOk = 0;
  syncPartialError = 0;
  evictedKeys = 0;
  evictedClients = 0;
  evictedScripts = 0;
  /** Clients that were closed at the limit of a buffer. */
  queryLimitDisconnections = 0;
  outputLimitDisconnections = 0;
  /** Values and keys that Redis would free in a background thread. */
  lazilyFreedObjects = 0;
  totalErrorReplies = 0;
  unexpectedErrorReplies = 0;
  totalForks = 0;
  aclDeniedAuth = 0;
  aclDeniedCommand = 0;
  aclDeniedKey = 0;
  aclDeniedChannel = 0;
  aclDeniedDatabase = 0;
  dumpPayloadSanitizations = 0;
  /** Turns of the event loop with work for this server. */
  turns = 0;
  turnMilliseconds = 0;
  maxTurnMs = 0;
  commandMilliseconds = 0;
  maxCommandsPerTurn = 0;
  cronMilliseconds = 0;
  expireCycleMilliseconds = 0;
  aofMilliseconds = 0;
  totalReadsProcessed = 0;
  totalWritesProcessed = 0;
  latestForkMicroseconds = 0;
  private shownConnections = 0;
  readonly errorCounts = new Map<string, number>();

  readonly commandRate = new SampledRate();
  readonly inputRate = new SampledRate();
  readonly outputRate = new SampledRate();
  readonly replicationInputRate = new SampledRate();
  readonly replicationOutputRate = new SampledRate();
  readonly turnRate = new SampledRate();
  readonly turnTimeRate = new SampledRate();

  /** Mean duration of a turn over the last samples, in microseconds. */
  get meanTurnMicroseconds(): number {
    const turnsPerSecond = this.turnRate.mean;
    return turnsPerSecond === 0 ? 0 : Math.round((this.turnTimeRate.mean * 1000) / turnsPerSecond);
  }

  /** Removes a connection from the counts, because it has turned out to be hidden. Its first read had these bytes. */
  uncountConnection(inputBytes: number): void {
    this.totalConnectionsReceived = Math.max(0, this.totalConnectionsReceived - 1);
    this.totalReadsProcessed = Math.max(0, this.totalReadsProcessed - 1);
    this.totalNetInputBytes = Math.max(0, this.totalNetInputBytes - inputBytes);
  }

  /** The connection count for INFO. It never decreases, because a reader would interpret that as a restart. */
  showConnectionsReceived(): number {
    return (this.shownConnections = Math.max(this.shownConnections, this.totalConnectionsReceived));
  }

  endTurn(elapsedMs: number, commands: number): void {
    this.turns++;
    this.turnMilliseconds += elapsedMs;
    if (elapsedMs > this.maxTurnMs) this.maxTurnMs = elapsedMs;
    if (commands > this.maxCommandsPerTurn) this.maxCommandsPerTurn = commands;
  }

  /**
   * Counts an error reply by its code, for `errorstat_CODE`.
   * @param isFromScript a script may make up any number of codes
   */
  countError(text: string, isFromScript = false): void {
    this.totalErrorReplies++;
    let code = errorCodeOf(text);
    if (isFromScript && this.errorCounts.size >= MAX_ERROR_CODES && !this.errorCounts.has(code))
      code = OTHER_ERROR_CODES;
    this.errorCounts.set(code, (this.errorCounts.get(code) ?? 0) + 1);
  }

  sample(nowMs: number): void {
    this.commandRate.sample(this.totalCommandsProcessed, nowMs);
    this.inputRate.sample(this.totalNetInputBytes, nowMs);
    this.outputRate.sample(this.totalNetOutputBytes, nowMs);
    this.replicationInputRate.sample(this.totalNetReplicationInputBytes, nowMs);
    this.replicationOutputRate.sample(this.totalNetReplicationOutputBytes, nowMs);
    this.turnRate.sample(this.turns, nowMs);
    this.turnTimeRate.sample(this.turnMilliseconds, nowMs);
  }

  reset(): void {
    const fresh = new Statistics();
    const { startedAtMs } = this;
    Object.assign(this, fresh, { startedAtMs });
  }
}
