/**
 * Checks the name in a peer's certificate, for all TLS connections. Expected names decide alone. Without them the certificate needs the name
 * that was dialed, or one that the group is known by, because its servers often share a certificate. OpenSSL does the matching.
 */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { TlsError, type TlsClientSettings, type TlsSettings, type TlsVerification } from '../../tls.js';

const DNS_PREFIX = 'DNS:';
/** Unrelated certificates have this name too. */
const LOCAL_NAME = /^localhost(?:\.localdomain)?$/;

/** @param name the name or address that was dialed; empty for a Unix socket */
export function serverNameError(
  certificate: X509Certificate,
  name: string,
  settings: TlsClientSettings,
  verification: TlsVerification,
): TlsError | null {
  const { expectedNames, ownNames = [], acceptedNames } = settings;
  if (expectedNames !== undefined) return expectedNameError(certificate, settings);
  const isDnsName = name !== '' && isIP(name) === 0;
  const isChecked =
    verification === 'authority and name' || (verification === 'authority and DNS name' && isDnsName);
  if (
    isChecked &&
    !hasName(certificate, name) &&
    !sharesName(certificate, [...ownNames, ...(acceptedNames ?? [])])
  )
    return otherNameError(certificate, [name], settings);
  if (acceptedNames !== undefined) for (const each of sharedNamesOf(certificate)) acceptedNames.add(each);
  return null;
}

export function expectedNameError(certificate: X509Certificate, settings: TlsSettings): TlsError | null {
  const { expectedNames } = settings;
  if (expectedNames === undefined || expectedNames.some((name) => hasName(certificate, name))) return null;
  return otherNameError(certificate, expectedNames, settings);
}

/** The DNS names of a certificate, or else its common name. `localhost` counts only if it is the only name. */
export function sharedNamesOf(certificate: X509Certificate): string[] {
  const names = dnsNamesOf(certificate).map((name) => name.toLowerCase());
  const distinctive = names.filter((name) => !LOCAL_NAME.test(name));
  return distinctive.length > 0 ? distinctive : names;
}

function dnsNamesOf(certificate: X509Certificate): string[] {
  // Node escapes the commas inside of a name.
  const entries = (certificate.subjectAltName ?? '')
    .split(', ')
    .filter((entry) => entry.startsWith(DNS_PREFIX));
  return entries.length > 0
    ? entries.map((entry) => entry.slice(DNS_PREFIX.length))
    : commonNamesOf(certificate);
}

/** Contrary to Node's type, the subject may be missing. */
function commonNamesOf({ subject = '' }: { readonly subject?: string }): string[] {
  return subject.split('\n').flatMap((part) => (part.startsWith('CN=') ? [part.slice('CN='.length)] : []));
}

function sharesName(certificate: X509Certificate, groupNames: readonly string[]): boolean {
  return sharedNamesOf(certificate).some((name) => groupNames.includes(name));
}

function hasName(certificate: X509Certificate, name: string): boolean {
  // Node throws for a name with a zero byte, and for an address with a zone.
  if (name === '' || name.includes('\0')) return false;
  if (isIP(name) !== 0) return certificate.checkIP(name.replace(/%.*/, '')) !== undefined;
  return certificate.checkHost(name.replace(/(?<=.)\.$/, ''), { partialWildcards: false }) !== undefined;
}

function otherNameError(
  certificate: X509Certificate,
  wanted: readonly string[],
  { nameAdvice }: TlsSettings,
): TlsError {
  const [commonName] = commonNamesOf(certificate);
  const holder = commonName === undefined ? 'an unnamed holder' : `CN=${commonName}`;
  const names = certificate.subjectAltName ?? commonName ?? 'no names';
  const text = `the certificate of ${holder} is not for ${wanted.join(' or ')} but for ${names}`;
  return new TlsError('other name', nameAdvice === undefined ? text : `${text}. ${nameAdvice}`);
}
