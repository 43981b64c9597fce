/** Translates the errors of Node and OpenSSL into a {@link TlsError} in plain words. */
import type { PeerCertificate } from 'node:tls';
import { TlsError, type TlsProblem } from '../../tls.js';

type Explanation = readonly [TlsProblem, string];

const REFUSED = "the other side refused this side's certificate";

/** The errors of a handshake, by the end of Node's code for them (ERR_SSL_...). */
const HANDSHAKE_ERRORS: Readonly<Record<string, Explanation>> = {
  WRONG_VERSION_NUMBER: ['plain peer', 'the other side does not speak TLS'],
  HTTP_REQUEST: ['plain peer', 'the other side does not speak TLS (it sent an HTTP request)'],
  PACKET_LENGTH_TOO_LONG: ['plain peer', 'the other side does not speak TLS'],
  BAD_RECORD_TYPE: ['plain peer', 'the other side does not speak TLS'],
  PEER_DID_NOT_RETURN_A_CERTIFICATE: ['no certificate', 'the client sent no certificate'],
  TLSV13_ALERT_CERTIFICATE_REQUIRED: [
    'no certificate',
    'the server requires a certificate, and this side sent none',
  ],
  TLSV1_ALERT_UNKNOWN_CA: ['refused', `${REFUSED}: it does not trust its CA`],
  SSLV3_ALERT_CERTIFICATE_EXPIRED: ['refused', `${REFUSED}: it has expired`],
  SSLV3_ALERT_CERTIFICATE_UNKNOWN: ['refused', REFUSED],
  SSLV3_ALERT_BAD_CERTIFICATE: ['refused', REFUSED],
  SSLV3_ALERT_UNSUPPORTED_CERTIFICATE: ['refused', REFUSED],
  SSLV3_ALERT_CERTIFICATE_REVOKED: ['refused', `${REFUSED}: it was revoked`],
  TLSV1_ALERT_DECRYPT_ERROR: ['refused', REFUSED],
  NO_SHARED_CIPHER: ['nothing in common', 'both sides have no cipher in common'],
  SSLV3_ALERT_HANDSHAKE_FAILURE: [
    'nothing in common',
    'the other side ended the handshake: no cipher in common, or it requires a certificate',
  ],
  UNSUPPORTED_PROTOCOL: ['nothing in common', 'both sides have no version of TLS in common'],
  TLSV1_ALERT_PROTOCOL_VERSION: ['nothing in common', 'both sides have no version of TLS in common'],
  NO_PROTOCOLS_AVAILABLE: ['settings', 'the settings allow no version of TLS'],
};

/** The error of a connection. Errors of the system below TLS are returned unchanged. */
export function connectionError(error: Error): Error {
  const code = 'code' in error ? String(error.code) : '';
  if (!code.startsWith('ERR_SSL_')) return error;
  const [problem, text] = HANDSHAKE_ERRORS[code.slice('ERR_SSL_'.length)] ?? ['other', reasonOf(error)];
  return new TlsError(problem, text);
}

/** OpenSSL's reason alone, without the location in its source code. */
export function reasonOf(error: Error): string {
  if ('reason' in error && typeof error.reason === 'string') return error.reason;
  return error.message.trim();
}

/**
 * The error for a certificate that this side does not accept.
 * @param code OpenSSL's name for the problem, such as CERT_HAS_EXPIRED
 */
export function certificateError(code: string, certificate: PeerCertificate): TlsError {
  const name = `the certificate of ${subjectOf(certificate)}`;
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return Date.parse(certificate.valid_to) < Date.now()
        ? new TlsError('expired', `${name} expired on ${certificate.valid_to}`)
        : new TlsError('expired', `a CA certificate of ${name} has expired`);
    case 'CERT_NOT_YET_VALID':
      return new TlsError('not yet valid', `${name} is not valid before ${certificate.valid_from}`);
    case 'UNABLE_TO_GET_ISSUER_CERT':
      return new TlsError(
        'unknown authority',
        `${name} chains to an intermediate CA whose root is not among the trusted CAs. Add the root's certificate`,
      );
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
      return new TlsError(
        'unknown authority',
        `${name} was issued by ${issuerOf(certificate)}, which is not among the trusted CAs`,
      );
    default:
      return new TlsError('other', `${name} is not accepted: ${code}`);
  }
}

export function subjectOf({ subject }: PeerCertificate): string {
  return nameOf(subject);
}

function issuerOf({ issuer }: PeerCertificate): string {
  return nameOf(issuer);
}

/** The common name, or all parts if there is none. Contrary to Node's type, the parts may be missing. */
function nameOf(name: Partial<PeerCertificate['subject']> | undefined): string {
  const parts = Object.entries(name ?? {});
  const chosen = name?.CN === undefined ? parts : [['CN', name.CN]];
  return chosen.map(([key, value]) => `${key}=${String(value)}`).join(', ') || 'an unnamed holder';
}
