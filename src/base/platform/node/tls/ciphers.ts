/**
 * The two lists of ciphers: OpenSSL's list for TLS 1.2 and older, and the suites of TLS 1.3. Node takes both in one text and tells
 * them apart by the prefix `TLS_`. OpenSSL ignores a name that it does not know, so a misspelling would go unnoticed.
 */
import { TlsError, type TlsSettings } from '../../tls.js';
import { reasonOf } from './errors.js';
import { tlsLibrary } from './lazy-tls-module.js';

const DEFAULT_SUITES = 'TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256';
const SEPARATORS = /[:,; ]/;
const SUITE = /^[!+-]?TLS_/;
/** Exclusions and commands such as `@STRENGTH` add no cipher. Lists often exclude ciphers that do not exist any more. */
const ADDS_NOTHING = /^[!+@-]/;
/** Parts of names that OpenSSL has retired, or that depend on its build. Many lists in use still have such names. */
const RETIRED =
  /(?:^|[-+])(?:3?DES|RC[24]|IDEA|SEED|MD5|EXP(?:ORT)?\d*|LOW|MEDIUM|SSLv2|FIPS|[ak]?(?:KRB5|GOST\w*|(?:EC)?DH[red]?)|EDH|CAMELLIA\d*|ARIA\d*|SRP|PSK|CCM8?)(?:$|[-+])/;

/**
 * Node's option `ciphers`; undefined for its default. Each list has an effect on its own versions of TLS only.
 * @throws TlsError for a name that OpenSSL does not know, and for a list that selects nothing
 */
export function cipherOption({ ciphers, cipherSuites }: TlsSettings): string | undefined {
  if (ciphers === undefined && cipherSuites === undefined) return undefined;
  const suites = cipherSuites === undefined ? DEFAULT_SUITES : checkedSuites(cipherSuites);
  const older = ciphers === undefined ? withoutSuites(tlsLibrary().DEFAULT_CIPHERS) : checkedCiphers(ciphers);
  return [suites, ...older].join(':');
}

function checkedSuites(list: string): string {
  const known = knownNames().filter((name) => SUITE.test(name));
  const names = list
    .split(':')
    .map((name) => name.trim())
    .filter((name) => name !== '');
  const unknown = names.length === 0 ? list : names.find((name) => !known.includes(name));
  if (unknown === undefined) return names.join(':');
  throw new TlsError(
    'settings',
    `'${unknown}' is no cipher of TLS 1.3. These are: ${known.join(', ')}`,
    'cipher suites',
  );
}

function checkedCiphers(list: string): string[] {
  // Node's default list, which is often copied, has names that no cipher ever had.
  const known = [...knownNames(), ...tlsLibrary().DEFAULT_CIPHERS.split(':'), 'TLSv1.3'];
  const unknown = list.split(SEPARATORS).find((word) => {
    if (word === '' || ADDS_NOTHING.test(word) || known.includes(word)) return false;
    return SUITE.test(word) || !(RETIRED.test(word) || isAlias(word));
  });
  if (unknown !== undefined)
    throw new TlsError('settings', `OpenSSL knows no cipher '${unknown}'`, 'ciphers');
  const terms = withoutSuites(list);
  const problem =
    terms.length === 0 ? 'the list has no cipher for TLS 1.2 or older' : problemOf(terms.join(':'));
  if (problem !== null) throw new TlsError('settings', problem, 'ciphers');
  return terms;
}

/** `HIGH`, or `ECDHE+AESGCM` with two aliases. */
function isAlias(word: string): boolean {
  return word.split('+').every((alias) => alias !== '' && problemOf(alias) === null);
}

function withoutSuites(list: string): string[] {
  return list.split(SEPARATORS).filter((word) => word !== '' && !SUITE.test(word));
}

function knownNames(): string[] {
  return tlsLibrary()
    .getCiphers()
    .map((name) => name.toUpperCase());
}

/** OpenSSL's error for a cipher list for TLS 1.2; null if the list is valid. */
function problemOf(ciphers: string): string | null {
  try {
    tlsLibrary().createSecureContext({ ciphers });
    return null;
  } catch (error) {
    return reasonOf(error as Error);
  }
}
