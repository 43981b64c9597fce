/** Remembers denied commands, and does not resend them for a while, because each denial is an entry in the server's ACL LOG. */
import { ReplyError, type Reply } from '../../../client/reply.js';
import type { Clock } from '../../../base/platform/platform.js';

const DENIAL_BACKOFF_MS = 60_000;

export class DeniedCommands {
  private readonly byName = new Map<
    string,
    { readonly reply: ReplyError; readonly untilMs: number; readonly lastsMs: number }
  >();

  constructor(private readonly clock: Clock) {}

  async request(args: readonly string[], send: () => Promise<Reply | Error>): Promise<Reply | Error> {
    const name = args.slice(0, 2).join(' ');
    const denial = this.of(name);
    if (denial !== null) return denial;
    const reply = await send();
    this.record(name, reply);
    return reply;
  }

  of(name: string): ReplyError | null {
    const denial = this.byName.get(name);
    return denial !== undefined && this.clock.monotonicMs() < denial.untilMs ? denial.reply : null;
  }

  record(name: string, reply: Reply | Error): void {
    if (!(reply instanceof ReplyError) || reply.code !== 'NOPERM') return;
    // No verdict needs these commands, so a user may lack their permissions permanently.
    const backoffMs = /^(SLOWLOG|ACL LOG|SENTINEL CONFIG)/.test(name)
      ? 2 * (this.byName.get(name)?.lastsMs ?? 0)
      : 0;
    const lastsMs = Math.max(DENIAL_BACKOFF_MS, backoffMs);
    this.byName.set(name, { reply, lastsMs, untilMs: this.clock.monotonicMs() + lastsMs });
  }
}
