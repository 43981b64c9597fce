/**
 * Tells the Linux kernel how likely this process is to be killed when memory is short (`oom-score-adj`). Masters and
 * replicas have different values, so the score follows the role. On other systems, and while the directive is off, the
 * score is not changed.
 */

import type { ServerConfig } from '../../base/config/server-config.js';
import type { Logger } from '../../base/log/logger.js';
import type { Disk } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { Role } from './server-lifecycle.js';

const FILE = '/proc/self/oom_score_adj';
const MIN_SCORE = -1000;
const MAX_SCORE = 1000;

export class OomScore {
  private role: Role = 'master';
  /** The score before the first change, or null if it was not changed. */
  private scoreBefore: number | null = null;

  constructor(
    private readonly config: ServerConfig,
    private readonly disk: Pick<Disk, 'readFileSync' | 'writeFileSync'>,
    private readonly log: Logger,
  ) {
    config.applyWith(['oom-score-adj', 'oom-score-adj-values'], (_changed, done) => {
      done(this.apply() ? null : 'Failed to set current oom_score_adj. Check server logs.');
    });
  }

  follow(role: Role): void {
    this.role = role;
    this.apply();
  }

  /** Returns false if the system refuses the score. */
  private apply(): boolean {
    const mode = this.config.values['oom-score-adj'];
    if (mode === 'no' && this.scoreBefore === null) return true;
    try {
      this.scoreBefore ??= Number(this.disk.readFileSync(FILE).latin1Slice());
      this.disk.writeFileSync(FILE, Buffer.from(`${this.wanted(mode, this.scoreBefore)}\n`));
      if (mode === 'no') this.scoreBefore = null;
      return true;
    } catch (error) {
      this.log.warning(`Unable to write oom_score_adj: ${systemErrorText(error)}`);
      return false;
    }
  }

  private wanted(mode: 'no' | 'yes' | 'absolute', scoreBefore: number): number {
    if (mode === 'no') return scoreBefore;
    const [master = 0, replica = 0] = this.config.values['oom-score-adj-values'];
    const value = this.role === 'master' ? master : replica;
    const score = mode === 'yes' ? scoreBefore + value : value;
    return Math.min(Math.max(score, MIN_SCORE), MAX_SCORE);
  }
}
