/** The latest known state of another member: its report, or why there is none. */
import type { Keyring } from './keyring.js';
import type { MemberName } from './member-list.js';
import type { Report } from './status-report.js';
import type { Routing } from './proxy-routing.js';

export type Contact = ContactState & {
  /** The round of requests in which this state was fetched (`Peers.beginRound`). */
  readonly round: number;
};

export type ContactState =
  | { readonly kind: 'untried' }
  | {
      readonly kind: 'answered';
      readonly report: Report;
      readonly secret: string | null;
      readonly keyring?: Keyring;
      readonly grantsTurn?: boolean;
      readonly routing?: Routing;
      /**
       * The generation of the peer's volume, and the highest generation of the local volume that the peer has seen
       * (admission/volume-rollback-detector.ts).
       */
      readonly generation?: number;
      readonly rememberedGeneration?: number;
    }
  | {
      readonly kind: 'absent' | 'wrong-password' | 'other-group' | 'removed' | 'old-release';
      readonly reason: string;
      /** The report of a member with a different name that responds at this address. */
      readonly found?: Report;
    };

export type Contacts = ReadonlyMap<MemberName, Contact>;
