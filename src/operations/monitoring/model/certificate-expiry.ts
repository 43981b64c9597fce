/** The expiry times of an instance's certificates. Pure. */
import { numberIn, type Fields } from '../../../client/printable-text.js';

export interface CertificateExpiry {
  readonly use: string;
  readonly leftMs: number;
}

/** The certificates that Vedette and Valkey list in INFO. Redis does not list its own. */
export function certificateExpiries(info: Fields, nowMs: number): CertificateExpiry[] {
  const ends: CertificateExpiry[] = [];
  for (let index = 0; info.has(`certificate${index}`); index++) {
    const [, use = '', until = ''] =
      /^use=(\w+),valid_until=([^,]*)/.exec(info.get(`certificate${index}`)!) ?? [];
    ends.push({ use, leftMs: Date.parse(until) - nowMs });
  }
  for (const use of ['server', 'client', 'ca']) {
    const seconds = numberIn(info, `tls_${use}_cert_expires_in_seconds`);
    if (seconds !== null && info.get(`tls_${use}_cert_serial`) !== 'none')
      ends.push({ use, leftMs: seconds * 1000 });
  }
  return ends.filter(({ leftMs }) => !Number.isNaN(leftMs));
}
