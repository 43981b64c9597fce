/** The HTTP server of Node. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import type { HttpHandler, HttpListener, HttpOptions } from '../http.js';
import type { TlsServerSettings } from '../tls.js';

/** A client with more than this much of a streaming body unread is disconnected. */
const MAX_BUFFERED_BYTES = 8 * 1024 * 1024;

/** Rejects with the system's error if the address cannot be bound. */
export function listenForHttp(options: HttpOptions, handler: HttpHandler): Promise<HttpListener> {
  const { host, port, tls, isIpv6Only, maxConnections = Infinity } = options;
  const onRequest = (request: IncomingMessage, response: ServerResponse): void => {
    respond(request, response, handler).catch((error: Error) => {
      if (response.headersSent) response.destroy();
      else response.writeHead(500, { 'content-type': 'text/plain' }).end(`${error.message}\n`);
    });
  };
  const server = tls === null ? createServer(onRequest) : renewingServer(tls).on('request', onRequest);
  const sockets = new Set<Duplex>();
  server.on('connection', (socket: Duplex) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
    const [oldest] = sockets;
    if (sockets.size > maxConnections) sockets.delete(oldest.destroy());
  });
  return new Promise((resolve, reject) => {
    server.on('error', reject).listen({ port, host, ipv6Only: isIpv6Only }, () => {
      const close = (): void => {
        server.close().closeAllConnections();
      };
      resolve({ port: (server.address() as AddressInfo).port, close });
    });
  });
}

function renewingServer(settings: () => TlsServerSettings) {
  const optionsOf = ({ identity, authorities = [] }: TlsServerSettings) => ({
    cert: identity.certificate,
    key: identity.privateKey,
    ca: [...authorities],
  });
  let inUse = settings();
  const server = createTlsServer({
    ...optionsOf(inUse),
    requestCert: inUse.clientCertificates === 'required',
  });
  return server.prependListener('connection', () => {
    const latest = settings();
    if (latest !== inUse) server.setSecureContext(optionsOf((inUse = latest)));
  });
}

async function readBody(request: IncomingMessage, maxBytes: number): Promise<string | null> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length <= maxBytes) chunks.push(chunk);
  }
  return length > maxBytes ? null : Buffer.concat(chunks).toString('utf8');
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  handler: HttpHandler,
): Promise<void> {
  const { status, headers, body } = await handler({
    method: request.method ?? '',
    target: request.url ?? '',
    localAddress: (request.socket.localAddress ?? '').replace(/^::ffff:/, ''),
    header: (name) => request.headers[name]?.toString(),
    readBody: (maxBytes) => readBody(request, maxBytes),
  });
  response.writeHead(status, headers);
  if (typeof body !== 'function') return void response.end(body);
  if (request.method === 'HEAD' || request.socket.destroyed) return void response.end();
  const write = (text: string) =>
    response.writableLength > MAX_BUFFERED_BYTES ? response.destroy() : response.write(text);
  response.on(
    'close',
    body(write, () => response.destroy()),
  );
}
