/**
 * The settings of TLS connections, and their errors.
 *
 * Settings are immutable values with the certificates as bytes. A renewed certificate is a new object, which the next connection uses. The
 * platform prepares each object once, so use the same one for many connections.
 */

export type TlsProtocol = 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3';

/** A certificate with its key, which proves one side's identity. Both parts are in PEM form. */
export interface TlsIdentity {
  /** The certificate, followed by the chain that leads to its CA. */
  readonly certificate: Buffer;
  readonly privateKey: Buffer;
  /** For an encrypted private key. */
  readonly keyPassword?: string;
}

export interface TlsSettings {
  readonly identity?: TlsIdentity;
  /** The certificates of the CAs that this side trusts, in PEM form. Default: Node's built-in CAs. */
  readonly authorities?: readonly Buffer[];
  /** TLS 1.2 and 1.3 if absent. */
  readonly protocols?: readonly TlsProtocol[];
  /** OpenSSL's list of ciphers up to TLS 1.2. */
  readonly ciphers?: string;
  /** The ciphers of TLS 1.3, separated by colons. */
  readonly cipherSuites?: string;
  /** The peer's certificate needs one of these names, and no other name counts. A leading dot stands for all names in that domain. */
  readonly expectedNames?: readonly string[];
  /** What to do about a certificate for another name, for the end of the error. */
  readonly nameAdvice?: string;
}

/**
 * The checks of a server's certificate. `authority and DNS name` accepts any name at an IP address, because servers announce addresses that
 * the certificates of a private CA rarely have.
 */
export type TlsVerification = 'authority' | 'authority and DNS name' | 'authority and name' | 'none';

/** The settings of the side that opens a connection. node/tls/peer-names.ts has the rule for names. */
export interface TlsClientSettings extends TlsSettings {
  readonly verification: TlsVerification;
  /** The name that is sent to the server (SNI) and that its certificate is checked against. Default: the host name. */
  readonly serverName?: string;
  /** The names of this side's own server certificate. A peer that shares one of them is accepted at every host. */
  readonly ownNames?: readonly string[];
  /**
   * Like `ownNames`, but each connection adds the names of the certificate that it has accepted. So a client that was given one name of a
   * group accepts the group's certificate at the hosts that it then discovers.
   */
  readonly acceptedNames?: Set<string>;
}

/** The names in the value of `tls-expected-peer-name`. */
export function splitNames(list: string): string[] {
  return list.split(' ').filter((name) => name !== '');
}

/** Why a value of `tls-expected-peer-name` is invalid; null if it is valid. */
export function nameListError(list: string): string | null {
  if (/[^ -~]/.test(list)) return 'must be names in printable ASCII, with no other whitespace than spaces';
  return splitNames(list).length === 0 ? 'must contain at least one name' : null;
}

/** The settings of the side that accepts connections. */
export interface TlsServerSettings extends TlsSettings {
  readonly identity: TlsIdentity;
  readonly clientCertificates: 'required' | 'optional' | 'ignored';
  /** The server chooses the cipher by its own order instead of the client's. */
  readonly prefersOwnCiphers?: boolean;
  /** How long clients may resume a session without a full handshake. 0: never. 300 if absent. */
  readonly sessionSeconds?: number;
  /** In PEM form, for the DHE ciphers. Without them OpenSSL chooses suitable ones. */
  readonly dhParameters?: Buffer;
}

/** Facts from a certificate. */
export interface CertificateDetails {
  /** `CN=localhost`; several parts are separated by commas. */
  readonly subject: string;
  readonly issuer: string;
  /** The names by which the servers that share this certificate recognize each other. */
  readonly sharedNames: readonly string[];
  /** Hexadecimal. */
  readonly serialNumber: string;
  readonly validFromMs: number;
  readonly validUntilMs: number;
  /** This certificate alone, in PEM form. */
  readonly pem: string;
}

/** Checks settings before a connection needs them. */
export interface TlsChecks {
  /**
   * @throws TlsError if no connection could use the settings: a missing or corrupt certificate, a key that belongs to another certificate,
   * a wrong password, an unknown cipher
   */
  check(settings: TlsSettings | TlsServerSettings): void;
  /**
   * Describes all certificates of a PEM text.
   * @throws TlsError if there is none, or if one is corrupt
   */
  certificates(pem: Buffer): readonly [CertificateDetails, ...CertificateDetails[]];
  /** The first of {@link certificates}. */
  certificate(pem: Buffer): CertificateDetails;
  /** Whether some of the candidates claim to be the certificate's issuer, but none of those has signed it. */
  hasWrongSignature(certificate: CertificateDetails, candidates: readonly CertificateDetails[]): boolean;
}

export type TlsProblem =
  /** A certificate is not valid any more, or not yet. */
  | 'expired'
  | 'not yet valid'
  /** The certificate was not issued by a CA that this side trusts. */
  | 'unknown authority'
  /** The peer's certificate is for another name. */
  | 'other name'
  /** The client sent no certificate, and the server requires one. */
  | 'no certificate'
  /** The other side refused this side's certificate. */
  | 'refused'
  /** The other side speaks no TLS. */
  | 'plain peer'
  /** No protocol version or no cipher in common. */
  | 'nothing in common'
  /** The other side did not finish the handshake in time. */
  | 'timeout'
  /** The settings cannot be used. */
  | 'settings'
  | 'other';

/** The part of the settings that cannot be used. */
export type TlsSettingsPart =
  'certificate' | 'private key' | 'authorities' | 'ciphers' | 'cipher suites' | 'DH parameters';

/** A connection that could not become a TLS connection, or settings that cannot be used. */
export class TlsError extends Error {
  override readonly name = 'TlsError';
  readonly code = 'TLS';

  constructor(
    readonly problem: TlsProblem,
    /** A plain-language message, without the peer's address. */
    message: string,
    /** Only for the problem 'settings'. */
    readonly part: TlsSettingsPart | null = null,
  ) {
    super(message);
  }
}

/** Whether this side has refused the peer because its certificate is for another name. */
export function isNameRefusal(error: unknown): error is TlsError {
  return error instanceof TlsError && error.problem === 'other name';
}
