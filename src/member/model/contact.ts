/** The latest state of another member. */
import type { Keyring } from './keyring.js';
import type { MemberName } from './member-list.js';
import type { Report } from './report.js';
import type { Routing } from './routing.js';

export type Contact = ContactState & {
  /** The round in which the request was sent (`Peers.beginRound`). */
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
      /** The generation of its volume, and the highest that it has heard of this member's (admission/volume-generations.ts). */
      readonly generation?: number;
      readonly rememberedGeneration?: number;
    }
  | {
      readonly kind: 'absent' | 'wrong-password' | 'other-group' | 'removed' | 'old-release';
      readonly reason: string;
      /** The member with another name that answers there. */
      readonly found?: Report;
      /** For `old-release`: the run whose report has shown that. */
      readonly runId?: string;
    };

export type Contacts = ReadonlyMap<MemberName, Contact>;
