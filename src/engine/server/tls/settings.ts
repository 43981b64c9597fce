/**
 * Makes the TLS settings of a server from its directives and the content of their files. Pure: the caller reads the
 * files.
 */
import type { ConfigValues } from '../../../base/config/directives/index.js';
import { pushAll } from '../../../base/platform/arrays.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import {
  splitNames,
  TlsError,
  type CertificateDetails,
  type TlsChecks,
  type TlsClientSettings,
  type TlsIdentity,
  type TlsProtocol,
  type TlsServerSettings,
  type TlsSettings,
  type TlsSettingsPart,
} from '../../../base/platform/tls.js';
import { textFromBytes, toLowerAscii } from '../../../base/resp/ascii.js';

/** Why the settings cannot be used, as a line for the log. */
export class TlsConfigurationError extends Error {}

export type CertificateUse = 'server' | 'client' | 'ca';

/** A file of certificates in use, for INFO and for warnings before they expire. */
export interface UsedCertificate {
  readonly use: CertificateUse;
  readonly file: string;
  /** The first certificate of the file. */
  readonly details: CertificateDetails;
  readonly further: readonly CertificateDetails[];
}

/** An entry of `tls-ca-cert-dir` that cannot be used. Such a directory is often shared, and links in it outlive their files. */
export interface LeftOutFile {
  readonly file: string;
  readonly reason: string;
  readonly isMissing: boolean;
}

export interface ServerTlsSettings {
  readonly accepting: TlsServerSettings;
  /** For connections of cluster nodes, which always need a certificate. */
  readonly acceptingNodes: TlsServerSettings;
  readonly connecting: TlsClientSettings;
  readonly certificates: readonly UsedCertificate[];
  readonly leftOut: readonly LeftOutFile[];
}

/** The content of files by their paths, or the error of reading one. */
export type FileContents = ReadonlyMap<string, Buffer | NodeJS.ErrnoException>;

const PROTOCOLS: Readonly<Record<string, TlsProtocol>> = {
  tlsv1: 'TLSv1',
  'tlsv1.1': 'TLSv1.1',
  'tlsv1.2': 'TLSv1.2',
  'tlsv1.3': 'TLSv1.3',
};

/** The files that the directives name. Those of `tls-ca-cert-dir` come in addition. */
export function configuredFiles(values: ConfigValues): string[] {
  const names = [
    values['tls-cert-file'],
    values['tls-key-file'],
    values['tls-client-cert-file'],
    values['tls-client-key-file'],
    values['tls-ca-cert-file'],
    values['tls-dh-params-file'],
  ];
  return [...new Set(names.filter((name) => name !== '').map(textFromBytes))];
}

/**
 * @param caFiles the files of `tls-ca-cert-dir`
 * @throws TlsConfigurationError
 */
export function settingsFrom(
  values: ConfigValues,
  contents: FileContents,
  caFiles: readonly string[],
  checks: TlsChecks,
): ServerTlsSettings {
  return new SettingsReader(values, contents, checks).read(caFiles);
}

class SettingsReader {
  private readonly certificates: UsedCertificate[] = [];
  private readonly leftOut: LeftOutFile[] = [];

  constructor(
    private readonly values: ConfigValues,
    private readonly contents: FileContents,
    private readonly checks: TlsChecks,
  ) {}

  read(caFiles: readonly string[]): ServerTlsSettings {
    const { values } = this;
    if (values['tls-cert-file'] === '') throw new TlsConfigurationError('No tls-cert-file configured!');
    if (values['tls-key-file'] === '') throw new TlsConfigurationError('No tls-key-file configured!');
    const needsCa = values['tls-auth-clients'] !== 'no' || values['tls-cluster'] || values['tls-replication'];
    if (needsCa && values['tls-ca-cert-file'] === '' && values['tls-ca-cert-dir'] === '') {
      throw new TlsConfigurationError(
        'Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, tls-replication or ' +
          'tls-auth-clients are enabled!',
      );
    }
    const common = this.common(caFiles);
    const accepting = this.accepting(common);
    const names = this.expectedNames();
    const connecting = this.connecting({ ...common, ...names }, accepting.identity);
    const acceptingNodes: TlsServerSettings = { ...accepting, ...names, clientCertificates: 'required' };
    return { accepting, acceptingNodes, connecting, certificates: this.certificates, leftOut: this.leftOut };
  }

  private common(caFiles: readonly string[]): TlsSettings {
    const { values } = this;
    const authorities = this.authorities(caFiles);
    return {
      protocols: protocolsIn(values['tls-protocols']),
      ...(authorities.length === 0 ? {} : { authorities }),
      ...(values['tls-ciphers'] === '' ? {} : { ciphers: values['tls-ciphers'] }),
      ...(values['tls-ciphersuites'] === '' ? {} : { cipherSuites: values['tls-ciphersuites'] }),
    };
  }

  private expectedNames(): Pick<TlsSettings, 'expectedNames' | 'nameAdvice'> {
    const expectedNames = splitNames(this.values['tls-expected-peer-name']);
    const nameAdvice = 'Reissue it with that name, or list one of its names in tls-expected-peer-name';
    return expectedNames.length === 0 ? { nameAdvice } : { expectedNames, nameAdvice };
  }

  private authorities(directoryFiles: readonly string[]): Buffer[] {
    const file = textFromBytes(this.values['tls-ca-cert-file']);
    const directory = textFromBytes(this.values['tls-ca-cert-dir']);
    const problem = 'Failed to configure CA certificate(s) file/directory';
    const authorities: Buffer[] = [];
    if (file !== '') {
      authorities.push(this.content(file, problem));
      this.recordCertificate('ca', file, authorities[0]!, problem);
    }
    pushAll(
      authorities,
      directoryFiles.flatMap((path) => this.directoryEntry(path) ?? []),
    );
    if (directory === '' || authorities.length > 0) return authorities;
    const [first] = this.leftOut;
    throw new TlsConfigurationError(
      first === undefined
        ? `${problem}: ${directory} has no certificates with the names that \`openssl rehash\` gives them`
        : `${problem}: ${first.file}: ${first.reason}`,
    );
  }

  /** Null for an entry that is left out. */
  private directoryEntry(file: string): Buffer | null {
    const content = this.contents.get(file);
    if (!Buffer.isBuffer(content)) {
      this.leftOut.push({ file, reason: systemErrorText(content), isMissing: content?.code === 'ENOENT' });
      return null;
    }
    try {
      this.add('ca', file, content);
      return content;
    } catch (error) {
      if (!(error instanceof TlsError)) throw error;
      this.leftOut.push({ file, reason: error.message, isMissing: false });
      return null;
    }
  }

  private accepting(common: TlsSettings): TlsServerSettings {
    const { values } = this;
    const certificateFile = textFromBytes(values['tls-cert-file']);
    const keyFile = textFromBytes(values['tls-key-file']);
    const dhFile = textFromBytes(values['tls-dh-params-file']);
    const settings: TlsServerSettings = {
      ...common,
      identity: this.identity('server', certificateFile, keyFile, values['tls-key-file-pass']),
      clientCertificates: ({ yes: 'required', optional: 'optional', no: 'ignored' } as const)[
        values['tls-auth-clients']
      ],
      prefersOwnCiphers: values['tls-prefer-server-ciphers'],
      // Node stores no sessions, because the clients hold them in encrypted form. So their number needs no limit.
      sessionSeconds:
        values['tls-session-caching'] && values['tls-session-cache-size'] > 0
          ? values['tls-session-cache-timeout']
          : 0,
      ...(dhFile === '' ? {} : { dhParameters: this.content(dhFile, `Failed to load DH params file`) }),
    };
    this.check(settings, certificateFile, keyFile);
    return settings;
  }

  private connecting(common: TlsSettings, localIdentity: TlsIdentity): TlsClientSettings {
    const { values } = this;
    const certificateFile = textFromBytes(values['tls-client-cert-file']);
    const keyFile = textFromBytes(values['tls-client-key-file']);
    const ownNames = this.certificates.flatMap(({ use, details }) =>
      use === 'server' ? details.sharedNames : [],
    );
    const verifying: TlsClientSettings = { ...common, verification: 'authority and DNS name', ownNames };
    if (certificateFile === '' || keyFile === '') return { ...verifying, identity: localIdentity };
    const identity = this.identity('client', certificateFile, keyFile, values['tls-client-key-file-pass']);
    const settings: TlsClientSettings = { ...verifying, identity };
    this.check(settings, certificateFile, keyFile);
    return settings;
  }

  private identity(
    use: 'server' | 'client',
    certificateFile: string,
    keyFile: string,
    password: string,
  ): TlsIdentity {
    const certificate = this.content(certificateFile, 'Failed to load certificate');
    const privateKey = this.content(keyFile, 'Failed to load private key');
    this.recordCertificate(use, certificateFile, certificate, 'Failed to load certificate');
    return { certificate, privateKey, ...(password === '' ? {} : { keyPassword: textFromBytes(password) }) };
  }

  private content(path: string, problem: string): Buffer {
    const content = this.contents.get(path);
    if (Buffer.isBuffer(content)) return content;
    throw new TlsConfigurationError(
      `${problem}: ${path}: ${systemErrorText(content ?? 'the file was not read')}`,
    );
  }

  private recordCertificate(use: CertificateUse, file: string, bytes: Buffer, problem: string): void {
    try {
      this.add(use, file, bytes);
    } catch (error) {
      throw new TlsConfigurationError(`${problem}: ${file}: ${(error as Error).message}`);
    }
  }

  private add(use: CertificateUse, file: string, bytes: Buffer): void {
    const [details, ...further] = this.checks.certificates(bytes);
    this.certificates.push({ use, file, details, further });
  }

  private check(settings: TlsSettings, certificateFile: string, keyFile: string): void {
    try {
      this.checks.check(settings);
    } catch (error) {
      if (!(error instanceof TlsError)) throw error;
      throw new TlsConfigurationError(
        `${this.subjectOf(error.part, certificateFile, keyFile)}: ${error.message}`,
      );
    }
  }

  private subjectOf(part: TlsSettingsPart | null, certificateFile: string, keyFile: string): string {
    const { values } = this;
    switch (part) {
      case 'certificate':
      case null:
        return `Failed to load certificate: ${certificateFile}`;
      case 'private key':
        return `Failed to load private key: ${keyFile}`;
      case 'authorities':
        return 'Failed to configure CA certificate(s) file/directory';
      case 'ciphers':
        return `Failed to configure ciphers: ${values['tls-ciphers']}`;
      case 'cipher suites':
        return `Failed to configure ciphersuites: ${values['tls-ciphersuites']}`;
      case 'DH parameters':
        return `Failed to load DH params file: ${textFromBytes(values['tls-dh-params-file'])}`;
    }
  }
}

function protocolsIn(text: string): readonly TlsProtocol[] {
  if (text === '') return ['TLSv1.2', 'TLSv1.3'];
  return text.split(' ').map((word) => {
    const protocol = PROTOCOLS[toLowerAscii(word)];
    if (protocol !== undefined) return protocol;
    throw new TlsConfigurationError(
      "Invalid tls-protocols specified. Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'.",
    );
  });
}
