/** Findings about TLS files that work now, and will fail later. */
import { formatDuration } from '../../../../base/text/format.js';
import { certificateExpiries } from '../certificate-expiry.js';
import { allServers, type Observation, type Rule, type AssessmentContext } from './rule.js';
import { advice } from '../advice/step.js';

export const CERTIFICATE_RULES: readonly Rule[] = [expiringCertificates, refusedTlsFiles];

/** How long before its expiry a certificate is reported: enough for a manual renewal. conf/alerts.yml has the same time. */
const CERTIFICATE_NOTICE_MS = 14 * 24 * 60 * 60 * 1000;

function* expiringCertificates({
  readings,
  topology,
  adviceWriter,
}: AssessmentContext): Iterable<Observation> {
  for (const member of [...allServers(topology), ...topology.sentinels, ...(topology.ports ?? [])]) {
    if (member.response === null) continue;
    for (const { use, leftMs } of certificateExpiries(member.response.info, readings.timeMs)) {
      if (leftMs > CERTIFICATE_NOTICE_MS) continue;
      const directive = use === 'server' ? 'tls-cert-file' : `tls-${use}-cert-file`;
      yield {
        code: 'certificate',
        severity: 'advice',
        title:
          leftMs > 0 ? `A certificate expires in ${formatDuration(leftMs)}` : 'A certificate has expired',
        members: [member.address],
        reason: `New connections fail without a valid ${directive}, including those of a failover. Renew the file.`,
        commands: [adviceWriter.renew(member, directive)],
      };
    }
  }
}

function* refusedTlsFiles({ topology }: AssessmentContext): Iterable<Observation> {
  for (const { address, response } of [
    ...allServers(topology),
    ...topology.sentinels,
    ...(topology.ports ?? []),
  ]) {
    const refusal = response?.info.get('tls_files_refused');
    if (refusal === undefined) continue;
    yield {
      code: 'certificate',
      severity: 'advice',
      title: 'Changed TLS files cannot be used',
      members: [address],
      reason: `The previous files stay in use, but only until a restart. ${refusal}`,
      commands: [advice('Correct the files before anything restarts.')],
    };
  }
}
