/** An HTTP server, for the dashboard, the metrics and the health checks. Servers and embedded topologies never load one. */
import type { TlsServerSettings } from './tls.js';

export interface HttpRequest {
  readonly method: string;
  /** The path with its query. */
  readonly target: string;
  /** The address at which the connection has arrived. */
  readonly localAddress: string;
  header(name: string): string | undefined;
  /** Resolves to the body as text, or to null if it is longer than `maxBytes`. */
  readBody(maxBytes: number): Promise<string | null>;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** A function produces a streaming body. It returns the function to call when the connection has closed. */
  readonly body: string | Buffer | ((write: (text: string) => void, end: () => void) => () => void);
}

export interface HttpOptions {
  readonly host: string;
  readonly port: number;
  /** Whether the address `::` refuses connections over IPv4. */
  readonly isIpv6Only?: boolean;
  /** Called for each connection, so that it gets a renewed certificate; null without TLS. */
  readonly tls: (() => TlsServerSettings) | null;
  /** Beyond this number the oldest connection is closed, so that a health check always finds room. Default: no limit. */
  readonly maxConnections?: number;
}

export interface HttpListener {
  readonly port: number;
  close(): void;
}

export type HttpHandler = (request: HttpRequest) => Promise<HttpResponse>;
