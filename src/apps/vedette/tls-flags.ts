/** The TLS options of `vedette discover`. They are those of vedette-cli, except that `--key` is a key of the cluster. */
import type { Command } from 'commander';
import { defaultCaFile } from '../vedette-cli/tls-options.js';
import { tlsAdvice, withTlsFiles } from '../../client/tls-files.js';
import type { ChangeLog } from '../../client/credential-file-watcher.js';
import type { Platform } from '../../base/platform/platform.js';

export interface TlsFlags {
  readonly tls?: true;
  readonly cacert?: string;
  readonly cacertdir?: string;
  readonly cert?: string;
  readonly certKey?: string;
  readonly sni?: string;
  readonly tlsExpectedPeerName?: string;
  /** False with `--no-verify-hostname`. */
  readonly verifyHostname?: boolean;
  readonly insecure?: true;
  /** `--cert` is the certificate of a member or sidecar. */
  readonly memberCert?: true;
  /** The prefix of the TLS options' names, if a command has two sets of them. */
  readonly tlsOptionPrefix?: string;
}

export function addTlsOptions(command: Command): Command {
  return command
    .option('--tls', 'connect with TLS; VEDETTE_CLIENT_CACERT stands for --tls --cacert')
    .option('--cacert <file>', 'the CA certificates to trust')
    .option('--cacertdir <directory>', 'a directory of CA certificates')
    .option('--cert <file>', 'the client certificate')
    .option('--cert-key <file>', 'its private key')
    .option('--sni <name>', 'the server name to send (SNI) and to verify')
    .option('--tls-expected-peer-name <names>', "certificates need one of these names instead of the host's")
    .option('--no-verify-hostname', 'accept a certificate from a trusted CA for any name')
    .option('--insecure', 'do not verify server certificates');
}

/** Completes the flags of a command that has these options. */
export function useDefaultCa(command: Command, { processes }: Platform): void {
  const file = defaultCaFile(processes);
  if (file === undefined) return;
  command.setOptionValue('tls', true).setOptionValue('cacert', command.opts<TlsFlags>().cacert ?? file);
}

/** The platform for connections to servers. @throws TlsFileError */
export function platformFor(platform: Platform, flags: TlsFlags, log?: ChangeLog): Platform {
  if (flags.tls !== true) return withTlsFiles(platform, null);
  const files = {
    caFile: flags.cacert,
    caDirectory: flags.cacertdir,
    certificateFile: flags.cert,
    keyFile: flags.certKey,
    serverName: flags.sni,
    expectedNames: flags.tlsExpectedPeerName,
    acceptsAnyName: flags.verifyHostname === false,
    isServerCertificate: flags.memberCert,
    isUnchecked: flags.insecure,
  };
  return withTlsFiles(platform, files, '--cert-key', log, tlsAdvice(flags.tlsOptionPrefix));
}
