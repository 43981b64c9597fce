/** Checks TLS settings and reads certificates, by Node's crypto module. The results depend only on the input. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import {
  TlsError,
  type CertificateDetails,
  type TlsChecks,
  type TlsIdentity,
  type TlsServerSettings,
  type TlsSettings,
  type TlsSettingsPart,
} from '../../tls.js';
import { reasonOf } from './errors.js';
import { tlsLibrary } from './lazy-tls-module.js';
import { sharedNamesOf } from './peer-names.js';
import { readCertificates } from './pem.js';
import { hasSecureContext, secureContextOf } from './secure-context.js';

/** The content is a DER sequence, which begins with M in base64. */
const DH_PARAMETERS = /-----BEGIN DH PARAMETERS-----\s+M[A-Za-z0-9+/=\s]+-----END DH PARAMETERS-----/;

export class NodeTlsChecks implements TlsChecks {
  check(settings: TlsSettings | TlsServerSettings): void {
    if (hasSecureContext(settings)) return;
    if (settings.identity !== undefined) checkIdentity(settings.identity);
    const dhparam = 'dhParameters' in settings ? settings.dhParameters : undefined;
    if (dhparam !== undefined) {
      // Checked here, because Node silently ignores DH parameters that it cannot parse.
      if (!DH_PARAMETERS.test(dhparam.latin1Slice())) {
        throw new TlsError('settings', 'there are no DH parameters in PEM form', 'DH parameters');
      }
      checkPart('DH parameters', () => tlsLibrary().createSecureContext({ dhparam }));
    }
    checkPart('certificate', () => secureContextOf(settings));
  }

  certificates(pem: Buffer): readonly [CertificateDetails, ...CertificateDetails[]] {
    const [first, ...further] = readCertificates('certificate', pem).map(detailsOf);
    return [first!, ...further];
  }

  certificate(pem: Buffer): CertificateDetails {
    return this.certificates(pem)[0];
  }

  hasWrongSignature({ pem }: CertificateDetails, candidates: readonly CertificateDetails[]): boolean {
    const certificate = new X509Certificate(pem);
    const issuers = candidates
      .map((each) => new X509Certificate(each.pem))
      .filter((each) => certificate.checkIssued(each));
    return issuers.length > 0 && !issuers.some(({ publicKey }) => certificate.verify(publicKey));
  }
}

function detailsOf(certificate: X509Certificate): CertificateDetails {
  return {
    subject: onOneLine(certificate.subject),
    issuer: onOneLine(certificate.issuer),
    sharedNames: sharedNamesOf(certificate),
    serialNumber: certificate.serialNumber,
    validFromMs: Date.parse(certificate.validFrom),
    validUntilMs: Date.parse(certificate.validTo),
    pem: certificate.toString(),
  };
}

function checkIdentity({ certificate, privateKey, keyPassword }: TlsIdentity): void {
  const leaf = readCertificates('certificate', certificate)[0]!;
  let key;
  try {
    // Without a password OpenSSL would ask for one on the terminal.
    key = createPrivateKey({ key: privateKey, passphrase: keyPassword ?? '' });
  } catch (error) {
    throw new TlsError('settings', keyProblem(error as Error, privateKey, keyPassword), 'private key');
  }
  if (!leaf.checkPrivateKey(key)) {
    throw new TlsError('settings', 'the private key does not belong to the certificate', 'private key');
  }
}

function keyProblem(error: Error, privateKey: Buffer, keyPassword: string | undefined): string {
  if (!privateKey.includes('PRIVATE KEY-----')) return 'there is no private key in PEM form';
  if (!privateKey.includes('ENCRYPTED')) return `the private key cannot be read: ${reasonOf(error)}`;
  return keyPassword === undefined
    ? 'the private key is encrypted, and there is no password for it'
    : 'the password does not open the private key';
}

function checkPart(part: TlsSettingsPart, use: () => void): void {
  try {
    use();
  } catch (error) {
    if (error instanceof TlsError) throw error;
    throw new TlsError('settings', reasonOf(error as Error), part);
  }
}

/** Node puts the parts of a name on lines of their own. */
function onOneLine(name: string | undefined): string {
  return (name ?? '').split('\n').join(', ');
}
