/** Logs the commands that the proxy itself has failed with an error. One line summarizes many clients. */
import type { Logger } from '../base/log/logger.js';
import type { ProxyCounters } from './counters.js';

export class FailureLog {
  private unknownOutcomes = 0;
  private expiredCommands = 0;

  constructor(
    private readonly counters: ProxyCounters,
    private readonly log: Logger,
  ) {}

  /** Logs what was counted since the last call. */
  flush(): void {
    const { unknownOutcomes, expiredCommands } = this.counters;
    if (unknownOutcomes > this.unknownOutcomes)
      this.log.warning(
        `Commands in flight got UNCONFIRMED, because no master reported their outcome: ${unknownOutcomes - this.unknownOutcomes}`,
      );
    if (expiredCommands > this.expiredCommands)
      this.log.warning(
        `Waiting commands got MASTERDOWN, because they reached a time or size limit: ${expiredCommands - this.expiredCommands}`,
      );
    this.unknownOutcomes = unknownOutcomes;
    this.expiredCommands = expiredCommands;
  }
}
