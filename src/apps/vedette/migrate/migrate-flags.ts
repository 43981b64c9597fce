/** The steps of `vedette migrate`, and their parsed options. */
import type { LoginFlags } from '../../vedette-cli/logins.js';
import type { TlsFlags } from '../tls-flags.js';

export type Step =
  'check' | 'follow' | 'forward' | 'copy' | 'verify' | 'cutover' | 'rollback' | 'abort' | 'unfence';

/** The usual login and TLS flags apply to the target. */
export interface MigrateFlags extends LoginFlags, TlsFlags {
  readonly from?: string;
  readonly to: string;
  readonly name?: string;
  readonly sourceUser?: string;
  readonly sourcePasswordFile?: string;
  readonly sourceSentinelUser?: string;
  readonly sourceSentinelPasswordFile?: string;
  readonly sourceTls?: true;
  readonly sourceCacert?: string;
  readonly sourceCert?: string;
  readonly sourceCertKey?: string;
  readonly sourceSni?: string;
  readonly sourceTlsExpectedPeerName?: string;
  readonly sourceInsecure?: true;
  readonly timeout: number;
  readonly wait: number;
  readonly json?: true;
  readonly sample?: number;
  readonly writersStopped?: true;
  readonly ignoreUnreachable?: true;
  readonly sourceLost?: true;
  readonly replaceCopy?: true;
  readonly replaceSource?: true;
  readonly discardCopy?: true;
  readonly allowWeakFence?: true;
  readonly allowWiderDefault?: true;
  readonly allowEviction?: true;
  readonly stop?: true;
  readonly verify?: true;
  readonly yes?: true;
}
