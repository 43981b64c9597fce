/** The TLS options of the command line, which are those of redis-cli. */
import type { TlsFiles } from '../../client/tls-files.js';
import type { Processes } from '../../base/platform/platform.js';

type Writable<Type> = { -readonly [Name in keyof Type]: Type[Name] };

/** The CA file in VEDETTE_CLIENT_CACERT, which stands for `--tls --cacert FILE` in all commands that connect. */
export function defaultCaFile({ environment }: Pick<Processes, 'environment'>): string | undefined {
  return environment.VEDETTE_CLIENT_CACERT || undefined;
}

export class TlsOptions {
  /** Whether `--tls` was given. Without it the other TLS options have no effect, as with redis-cli. */
  isOn = false;
  readonly files: Writable<TlsFiles> = {};

  /** Parses the option at `index`. Returns the number of arguments that it consumes, 0 for an unknown option. */
  parseOption(args: readonly string[], index: number): number {
    const name = args[index]!;
    if (name === '--tls') {
      this.isOn = true;
      return 1;
    }
    if (name === '--insecure') {
      this.files.isUnchecked = true;
      return 1;
    }
    if (name === '--no-verify-hostname') {
      this.files.acceptsAnyName = true;
      return 1;
    }
    const value = args[index + 1];
    if (value === undefined || !Object.hasOwn(SETTINGS, name)) return 0;
    this.files[SETTINGS[name]!] = value;
    return 2;
  }
}

const SETTINGS: Readonly<
  Record<string, Exclude<keyof TlsFiles, 'isUnchecked' | 'acceptsAnyName' | 'isServerCertificate'>>
> = {
  '--tls-expected-peer-name': 'expectedNames',
  '--sni': 'serverName',
  '--cacert': 'caFile',
  '--cacertdir': 'caDirectory',
  '--cert': 'certificateFile',
  '--key': 'keyFile',
  '--tls-ciphers': 'ciphers',
  '--tls-ciphersuites': 'cipherSuites',
};
