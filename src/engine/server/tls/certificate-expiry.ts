/** Decides when the log warns that a certificate expires. Pure. */
import type { CertificateDetails } from '../../../base/platform/tls.js';
import { DAY_MS } from '../../../base/platform/units.js';

/** The warning begins at most this long before the expiry, which is long enough for a person to act. */
const MAX_WARNING_LEAD_MS = 14 * DAY_MS;
/** Certificates that live for days are renewed by programs, usually when a third of their time is left. */
const SHARE_OF_LIFETIME = 1 / 5;

/** `ending`: it should have been renewed by now. */
export type Validity = 'valid' | 'ending' | 'expired' | 'not yet valid';

export function validityOf({ validFromMs, validUntilMs }: CertificateDetails, nowMs: number): Validity {
  if (nowMs >= validUntilMs) return 'expired';
  if (nowMs < validFromMs) return 'not yet valid';
  const noticeMs = Math.min(MAX_WARNING_LEAD_MS, (validUntilMs - validFromMs) * SHARE_OF_LIFETIME);
  return validUntilMs - nowMs <= noticeMs ? 'ending' : 'valid';
}

/** `in 3 days`, `in 5 hours`, `in 20 minutes` */
export function remainingText(remainingMs: number): string {
  const hours = remainingMs / (DAY_MS / 24);
  if (hours >= 48) return `in ${Math.floor(hours / 24)} days`;
  return hours >= 2 ? `in ${Math.floor(hours)} hours` : `in ${Math.ceil(hours * 60)} minutes`;
}

/** A sentence for the log about a certificate that is not valid, or not for long. */
export function validityText(file: string, details: CertificateDetails, nowMs: number): string {
  const until = new Date(details.validUntilMs).toISOString();
  const ending = `expires ${remainingText(details.validUntilMs - nowMs)}, on ${until}`;
  const state = {
    valid: ending,
    ending,
    expired: `expired on ${until}`,
    'not yet valid': `is not valid before ${new Date(details.validFromMs).toISOString()}`,
  }[validityOf(details, nowMs)];
  return `The certificate in ${file} (${details.subject}) ${state}.`;
}
