/** The master's replicas that belong to no member. Sentinel clients may read from them, but they never take over. */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import { ClientConnection } from '../../client/connection.js';
import { defaultPeriods } from '../../sentinel/periods.js';
import type { Machine } from '../model/settings.js';
import { readInfo } from '../parts/views.js';
import { COMMAND_TIMEOUT_MS } from '../times.js';
import type { ShownInstance } from './shown-group.js';

interface Inquiry {
  askedAtMs: number;
  /** Null until the first question has ended. */
  shown: ShownInstance | null;
}

export class OutsideReplicas {
  private inquiries = new Map<string, Inquiry>();

  constructor(private readonly machine: Machine) {}

  get shown(): ShownInstance[] {
    return [...this.inquiries.values()].flatMap(({ shown }) => shown ?? []);
  }

  follow(addresses: readonly HostAndPort[]): void {
    const former = this.inquiries;
    this.inquiries = new Map();
    for (const address of addresses) {
      const inquiry = former.get(formatAddress(address)) ?? { askedAtMs: -Infinity, shown: null };
      this.inquiries.set(formatAddress(address), inquiry);
      if (this.nowMs - inquiry.askedAtMs >= defaultPeriods().infoMs) this.ask(address, inquiry);
    }
  }

  private get nowMs(): number {
    return this.machine.platform.clock.monotonicMs();
  }

  /** Only the replica knows its `replica-announced`. It must not learn a login of the members, so it gets none. */
  private ask(address: HostAndPort, inquiry: Inquiry): void {
    const { platform, network } = this.machine;
    const connection = new ClientConnection({ timers: platform.timers, network }, { address });
    inquiry.askedAtMs = this.nowMs;
    connection.ask(
      ['INFO'],
      (_error, reply) => {
        connection.close();
        const { nowMs } = this;
        const { shown } = inquiry;
        const view = readInfo(reply);
        const silentSinceMs = view === null ? (shown?.silentSinceMs ?? nowMs) : null;
        inquiry.shown = {
          address,
          kind: 'server',
          id: view?.runId ?? '',
          view: view ?? shown?.view ?? null,
          roleSinceMs: shown?.roleSinceMs ?? nowMs,
          heardAtMs: view === null ? (shown?.heardAtMs ?? nowMs) : nowMs,
          silentSinceMs,
          downSinceMs: silentSinceMs,
          unlinkedSinceMs: view?.isLinkUp === true ? null : (shown?.unlinkedSinceMs ?? nowMs),
        };
      },
      COMMAND_TIMEOUT_MS,
    );
  }
}
