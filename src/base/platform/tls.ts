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
}

/** The settings of the side that opens a connection. */
export interface TlsClientSettings extends TlsSettings {
  /** The checks of the server's certificate. Redis checks the CA but not the name. */
  readonly verification: 'authority' | 'authority and name' | 'none';
  /** The name that is sent to the server (SNI) and that its certificate is checked against. Default: the host name. */
  readonly serverName?: string;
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
  /** The server's certificate is for another name. */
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
