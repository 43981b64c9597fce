/** Reports a follower's events, and tracks its current problems. */

export type FollowerEvent =
  | { readonly event: 'following'; readonly server: string; readonly isMaster: boolean }
  | { readonly event: 'snapshot'; readonly server: string; readonly id: string; readonly sizeBytes: number }
  /** The archive has become current: at the start, and after a gap. */
  | { readonly event: 'restorable'; readonly fromMs: number }
  | { readonly event: 'gap'; readonly server: string }
  | { readonly event: 'deleted'; readonly snapshots: number; readonly segments: number }
  | { readonly event: 'standby' }
  | { readonly event: 'problem'; readonly text: string };

export interface FollowerProgress {
  readonly event: 'progress';
  readonly newestMs: number | null;
  readonly checkedMs?: number;
  readonly isStandby: boolean;
  /** The oldest unresolved problem. */
  readonly problem: string | null;
}

export class ContinuousBackupReporter {
  /** The newest restore point, as far as this process knows. */
  newestMs: number | null = null;
  /** When this process last read the archive to find that point; undefined while it leaves the archive to another one. */
  checkedMs: number | undefined;
  isStandby = false;
  private readonly problems = new Map<string, string>();

  constructor(readonly emit: (event: FollowerEvent) => void) {}

  get progress(): FollowerProgress {
    const { newestMs, checkedMs, isStandby } = this;
    return {
      event: 'progress',
      newestMs,
      checkedMs,
      isStandby,
      problem: [...this.problems.values()].at(0) ?? null,
    };
  }

  /** Reports a one-off problem. */
  warn(text: string): void {
    this.emit({ event: 'problem', text });
  }

  /** Reports a lasting problem once, however often an attempt fails. The names of objects differ between attempts. */
  problem(subject: string, text: string): void {
    const reasonOf = (fullText: string | undefined): string | undefined => fullText?.split(': ').at(-1);
    if (reasonOf(this.problems.get(subject)) !== reasonOf(text)) this.warn(text);
    this.problems.set(subject, text);
  }

  clear(subject: string): void {
    this.problems.delete(subject);
  }

  clearAll(): void {
    this.problems.clear();
  }
}
