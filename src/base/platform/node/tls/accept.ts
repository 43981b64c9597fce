/** Upgrades accepted connections to TLS, and delivers them when the handshake has succeeded. */
import { readSync } from 'node:fs';
import type { OnReadOpts, Socket } from 'node:net';
import type { TLSSocket, TLSSocketOptions } from 'node:tls';
import { IGNORING_HANDLER } from '../../ignoring-handler.js';
import type { Connection, TlsListenOptions } from '../../platform.js';
import { TlsError, type TlsServerSettings } from '../../tls.js';
import { descriptorOf, HAS_SYSTEM_DESCRIPTORS, detachHandle, type StreamHandle } from '../connection.js';
import type { ReadBuffer } from '../read-buffer.js';
import { TlsConnection } from './connection.js';
import { certificateError } from './errors.js';
import type { Handshake, HandshakeThrottle } from './handshake-throttle.js';
import type { HandshakeQueue } from './handshake-queue.js';
import { tlsLibrary } from './lazy-tls-module.js';
import { expectedNameError } from './peer-names.js';
import { secureContextOf } from './secure-context.js';

/**
 * A long timeout, because a client that opens a thousand connections concurrently on a busy machine needs tens of seconds for its last
 * handshake.
 */
const HANDSHAKE_TIMEOUT_MS = 60_000;
const CLOSED = 'the client closed the connection during the TLS handshake';
/** Larger than a client's first handshake message. */
const FIRST_INPUT_BYTES = 4000;

export interface Acceptance {
  /** The accepted connection, which nobody has read from. */
  readonly socket: Socket;
  readonly settings: TlsServerSettings;
  readonly onConnection: (connection: Connection) => void;
  readonly onFailure: TlsListenOptions['onFailure'];
}

export function acceptTlsConnection(
  { socket, settings, onConnection, onFailure }: Acceptance,
  readBuffer: ReadBuffer,
  queue: HandshakeQueue,
): void {
  const peer = { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 };
  let input: Buffer | null = null;
  const begin = (leave: () => void): void => {
    performHandshake(detachHandle(socket), input, settings, readBuffer, queue, (connection, error) => {
      leave();
      if (error === null) onConnection(connection);
      else onFailure(error, peer);
    });
  };
  queue.enter(peer.host, begin, () => {
    input = readUnlessClosed(descriptorOf(socket));
    if (input !== null) return false;
    socket.destroy();
    onFailure(new TlsError('other', CLOSED), peer);
    return true;
  });
}

/**
 * The input that has arrived; null if the peer has already closed the connection. OpenSSL would notice that only after its expensive step.
 */
function readUnlessClosed(descriptor: number): Buffer | null {
  if (descriptor < 0 || !HAS_SYSTEM_DESCRIPTORS) return Buffer.alloc(0);
  const input = Buffer.allocUnsafe(FIRST_INPUT_BYTES);
  let length = 0;
  try {
    while (length < input.length) {
      const readBytes = readSync(descriptor, input, length, input.length - length, null);
      if (readBytes === 0) return null;
      length += readBytes;
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return null;
  }
  return input.subarray(0, length);
}

/** @param input the bytes that have already been read from the handle */
function performHandshake(
  handle: StreamHandle,
  input: Buffer | null,
  settings: TlsServerSettings,
  readBuffer: ReadBuffer,
  { throttle, timers }: HandshakeQueue,
  done: (connection: TlsConnection, error: TlsError | null) => void,
): void {
  let socket!: TLSSocket;
  const connection = new TlsConnection(IGNORING_HANDLER, readBuffer, (onread) => {
    socket = serverSocket(handle, settings, onread);
    return socket;
  });
  const handshake = throttleHandshake(socket, throttle);
  const fail = (error: Error | null): void => {
    throttle.remove(handshake);
    timer.cancel();
    connection.handler = IGNORING_HANDLER;
    connection.destroy();
    const isReset = error !== null && 'code' in error && error.code === 'ECONNRESET';
    const text = error === null || isReset ? CLOSED : error.message;
    done(connection, error instanceof TlsError ? error : new TlsError('other', text));
  };
  const timer = timers.after(HANDSHAKE_TIMEOUT_MS, () => {
    fail(
      new TlsError('timeout', `the TLS handshake took longer than ${HANDSHAKE_TIMEOUT_MS / 1000} seconds`),
    );
  });
  connection.handler = { ...IGNORING_HANDLER, onEnd: () => fail(null), onClose: fail };
  socket.once('secure', () => {
    throttle.remove(handshake);
    throttle.recordStep();
    const problem = settings.clientCertificates === 'ignored' ? null : clientProblem(socket, settings);
    if (problem !== null) {
      fail(problem);
      return;
    }
    timer.cancel();
    connection.handler = IGNORING_HANDLER;
    connection.isEstablished = true;
    done(connection, null);
  });
  if (input !== null && input.length > 0) (socket as unknown as TlsSocketInternals)._handle?.receive(input);
}

/** The members of Node's TLSSocket that are not in its types. */
interface TlsSocketInternals {
  connecting: boolean;
  _handle: {
    verifyError(): (Error & { code: string }) | null;
    receive(input: Buffer): void;
    readStart(): void;
    readStop(): void;
    /** Called when the client's first message has arrived. */
    onhandshakestart(nowMs: number): void;
  } | null;
  /** Lets errors after the handshake reach the owner. */
  _releaseControl(): void;
}

/** Stops reading on the handle itself, because a paused socket continues its handshake. */
function throttleHandshake(socket: TLSSocket, throttle: HandshakeThrottle): Handshake {
  const internals = socket as unknown as TlsSocketInternals;
  const handle = internals._handle!;
  const onStart = handle.onhandshakestart.bind(handle);
  handle.onhandshakestart = (nowMs) => {
    throttle.recordStep();
    onStart(nowMs);
  };
  const handshake = {
    stopReading: () => internals._handle?.readStop(),
    startReading: () => internals._handle?.readStart(),
  };
  throttle.add(handshake);
  return handshake;
}

function clientProblem(socket: TLSSocket, settings: TlsServerSettings): TlsError | null {
  const error = (socket as unknown as TlsSocketInternals)._handle?.verifyError();
  if (!error) {
    const verified = settings.expectedNames === undefined ? undefined : socket.getPeerX509Certificate();
    return verified === undefined ? null : expectedNameError(verified, settings);
  }
  const certificate = socket.getPeerCertificate();
  // OpenSSL itself refuses a client without a certificate if one is required.
  return Object.keys(certificate).length === 0 ? null : certificateError(error.code, certificate);
}

type ServerSocketClass = new (
  handle: StreamHandle,
  options: TLSSocketOptions & { onread: OnReadOpts },
) => TLSSocket;

let serverSocketClass: ServerSocketClass | null = null;

function serverSocket(handle: StreamHandle, settings: TlsServerSettings, onread: OnReadOpts): TLSSocket {
  serverSocketClass ??= createServerSocketClass();
  const { clientCertificates } = settings;
  const socket = new serverSocketClass(handle, {
    isServer: true,
    secureContext: secureContextOf(settings),
    requestCert: clientCertificates !== 'ignored',
    rejectUnauthorized: clientCertificates === 'required',
    allowHalfOpen: true,
    highWaterMark: 1,
    onread,
  } as TLSSocketOptions & { onread: OnReadOpts });
  const internals = socket as unknown as TlsSocketInternals;
  internals.connecting = false;
  internals._releaseControl();
  return socket;
}

/**
 * Node gives a TLSSocket the read buffer of its owner (`onread`) only if the socket makes its own handle. This class
 * lets it use the handle of an accepted connection instead. It exists once the tls module is loaded.
 */
function createServerSocketClass(): ServerSocketClass {
  const base = tlsLibrary().TLSSocket as unknown as new (
    socket: undefined,
    options: object,
  ) => TLSSocket & {
    _tlsOptions: { accepted: StreamHandle };
    _wrapHandle(wrap: null, handle: StreamHandle, hasActiveWrite: boolean): unknown;
  };
  return class ServerSocket extends base {
    constructor(accepted: StreamHandle, options: object) {
      super(undefined, { ...options, accepted });
    }

    override _wrapHandle(): unknown {
      return super._wrapHandle(null, this._tlsOptions.accepted, false);
    }
  };
}
