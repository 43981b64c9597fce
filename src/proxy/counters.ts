/** The counters of a proxy since its start. */
export interface ProxyCounters {
  /** Clients that are connected at the moment. */
  clients: number;
  /** Clients that were accepted. */
  connections: number;
  /** Commands received from clients. */
  commands: number;
  /** Changes of the master's address. */
  failovers: number;
  /** Times when no master could be used, and their total length. */
  pauses: number;
  pausedMs: number;
  /** Commands and transactions that got the error that their outcome is unknown. */
  unknownOutcomes: number;
  /** Commands that got an error because they had waited too long, or too many were waiting. */
  expiredCommands: number;
  /** Acknowledged writes that the next master is known to lack. */
  lostWrites: number;
  /** Clients that were disconnected because a reply did not match its command. */
  replyMismatches: number;
}

export function newCounters(): ProxyCounters {
  return {
    clients: 0,
    connections: 0,
    commands: 0,
    failovers: 0,
    pauses: 0,
    pausedMs: 0,
    unknownOutcomes: 0,
    expiredCommands: 0,
    lostWrites: 0,
    replyMismatches: 0,
  };
}
