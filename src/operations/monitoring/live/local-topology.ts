/** A topology that this program has started, as its observer sees it. The package's public types include this file, but not the observer. */
import type { HostAndPort } from '../../../client/address.js';
import type { ClientPlatform } from '../../../client/connection.js';
import type { Reply } from '../../../client/reply.js';

export interface LocalMember {
  readonly name: string;
  readonly role: string;
  readonly engine: unknown;
  readonly state: string;
  /** An address of the instance that injected network faults do not affect. */
  readonly address: HostAndPort;
  readonly announced: HostAndPort;
  /** The instance's log file; absent if it has none of its own. */
  readonly logFile?: string;
  call(...args: string[]): Promise<Reply>;
}

export interface LocalTopology {
  readonly members: readonly LocalMember[];
  /** The master's name at the sentinels; absent in a cluster. */
  readonly masterName?: string;
  readonly logins: Logins;
  forClients(): ClientPlatform;
}

export type Logins = Readonly<
  Record<'server' | 'sentinel', { readonly username?: string; readonly password?: string }>
>;

/** A step in the form of `up --json` and `timeline()`. */
export interface ObservedStep {
  /** Wall-clock time in milliseconds since the Unix epoch. */
  readonly timeMs: number;
  /** The name of the instance that observed the step, or `client`. */
  readonly observer: string;
  readonly event: string;
  readonly detail: string;
}
