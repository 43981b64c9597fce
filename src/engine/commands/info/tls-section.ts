/** The INFO section about TLS: which certificates are in use, and until when they are valid. Not in Redis. */
import { DAY_MS } from '../../../base/platform/units.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import type { InfoSection } from '../../server/info.js';
import type { Server } from '../../server/server.js';

export function tlsSection(server: Pick<Server, 'platform' | 'tls'>): InfoSection {
  return {
    name: 'tls',
    title: 'TLS',
    isDefault: true,
    inAll: true,
    isPresent: () => server.tls.certificates.length > 0,
    write: (info) => {
      const nowMs = server.platform.clock.nowMs();
      server.tls.certificates.forEach(({ use, file, details }, index) => {
        const { serialNumber, subject, validUntilMs } = details;
        const fields = [
          `use=${use}`,
          `valid_until=${new Date(validUntilMs).toISOString()}`,
          `days_left=${Math.floor((validUntilMs - nowMs) / DAY_MS)}`,
          `serial=${serialNumber}`,
          `file=${file}`,
          `subject=${subject}`,
        ];
        info.field(`certificate${index}`, bytesFromText(fields.join(',')));
      });
      const { refusal } = server.tls;
      if (refusal !== null) info.field('tls_files_refused', bytesFromText(refusal.replaceAll(/\s+/g, ' ')));
    },
  };
}
