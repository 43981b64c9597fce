/** Opens TLS connections, and checks the server's certificate. */
import { isIP, Socket, type OnReadOpts } from 'node:net';
import type { ConnectionOptions, DetailedPeerCertificate, TLSSocket } from 'node:tls';
import type { Address, Connection, ConnectionHandler, ConnectOptions } from '../../platform.js';
import { TlsError, type TlsClientSettings, type TlsVerification } from '../../tls.js';
import type { ReadBuffer } from '../read-buffer.js';
import { readToTheEnd } from '../read-before-close.js';
import type { SocketDnsLookup } from '../socket-dns-lookup.js';
import { TlsConnection } from './connection.js';
import { certificateError } from './errors.js';
import { tlsLibrary } from './lazy-tls-module.js';
import { serverNameError } from './peer-names.js';
import { secureContextOf } from './secure-context.js';

/** Node's types lack the options of the stream. */
interface SocketOptions extends ConnectionOptions {
  readonly allowHalfOpen: boolean;
  readonly highWaterMark: number;
  readonly onread: OnReadOpts;
  readonly localAddress: string | undefined;
  readonly localPort: number | undefined;
}

export function openTlsConnection(
  address: Address,
  options: ConnectOptions,
  settings: TlsClientSettings,
  handler: ConnectionHandler,
  readBuffer: ReadBuffer,
  lookUp: SocketDnsLookup,
): Connection {
  const host = 'host' in address ? address.host : '';
  const name = settings.serverName ?? options.hostName ?? host;
  const connection: TlsConnection = new TlsConnection(handler, readBuffer, (onread) => {
    try {
      const socketOptions: SocketOptions = {
        ...('path' in address ? { path: address.path } : { host, port: address.port }),
        localAddress: options.sourceAddress,
        localPort: options.sourcePort,
        lookup: lookUp.lookup,
        secureContext: secureContextOf(settings),
        ...(isIP(name) === 0 && name !== '' ? { servername: name } : {}),
        allowHalfOpen: true,
        highWaterMark: 1,
        onread,
        // The certificate is checked below, where a problem can be explained.
        rejectUnauthorized: false,
        checkServerIdentity: () => undefined,
      };
      const socket = tlsLibrary().connect(socketOptions);
      socket.setNoDelay(true);
      // Stubbed out, because Node would read the whole certificate chain for its checkServerIdentity.
      socket.getPeerCertificate = noCertificate;
      socket.once('secureConnect', () => {
        Reflect.deleteProperty(socket, 'getPeerCertificate');
        const problem = problemOf(socket, settings, name, options.tlsVerification ?? settings.verification);
        if (problem === null) connection.established();
        else socket.destroy(problem);
      });
      return lookUp.attach(readToTheEnd(socket));
    } catch (error) {
      // Node throws for invalid arguments and settings. The owner gets the error in onClose.
      return new Socket().destroy(error as Error);
    }
  });
  return connection;
}

function noCertificate(): DetailedPeerCertificate {
  return {} as DetailedPeerCertificate;
}

function problemOf(
  socket: TLSSocket,
  settings: TlsClientSettings,
  name: string,
  verification: TlsVerification,
): TlsError | null {
  if (verification === 'none') return null;
  if (!socket.authorized) {
    return certificateError(String(socket.authorizationError), socket.getPeerCertificate());
  }
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return new TlsError('other', 'the server sent no certificate');
  return serverNameError(certificate, name, settings, verification);
}
