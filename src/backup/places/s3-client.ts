/** Signed requests to one bucket. The keys come from the environment only. */
import { AwsV4Signer } from 'aws4fetch';
import { delay } from '../../platform/delay.js';
import { Sha256 } from '../../platform/node/hashing.js';
import type { Platform } from '../../platform/platform.js';
import { systemErrorText } from '../../platform/system-errors.js';
import { BackupError } from '../errors.js';

const RETRY_DELAYS_MS = [100, 500, 2000];
/** The limit of a request grows with its bytes, down to this speed. */
const SLOWEST_BYTES_PER_MS = 100;
const REQUEST_LIMIT_MS = 15_000;
const PASSING_CODES: ReadonlySet<string> = new Set([
  'RequestTimeout',
  'ConditionalRequestConflict',
  'InternalError',
  'SlowDown',
]);
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Empty for the bucket. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  /** The bytes that the answer may have, or that the server has to work on. */
  readonly workBytes?: number;
  /** The codes of errors that are answers. */
  readonly expected?: readonly string[];
}

export interface S3Answer {
  readonly status: number;
  /** One of the expected codes; null after a success. */
  readonly code: string | null;
  readonly headers: Headers;
  readonly body: Buffer;
}

export class S3Client {
  private readonly bucketUrl: string;
  private readonly signing: {
    accessKeyId: string;
    secretAccessKey: string;
    sessionToken?: string;
    region: string;
  };
  private readonly signingKeys = new Map<string, ArrayBuffer>();

  /** @throws BackupError */
  constructor(
    private readonly platform: Pick<Platform, 'timers' | 'processes'>,
    private readonly bucket: string,
  ) {
    const variable = (...names: string[]): string | undefined =>
      names.map((name) => platform.processes.environment[name]?.trim()).find(Boolean);
    const [accessKeyId, secretAccessKey] = [variable('AWS_ACCESS_KEY_ID'), variable('AWS_SECRET_ACCESS_KEY')];
    if (accessKeyId === undefined || secretAccessKey === undefined)
      throw new BackupError('PLACE', 'S3 needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.');
    const region = variable('AWS_REGION', 'AWS_DEFAULT_REGION') ?? 'us-east-1';
    this.signing = { accessKeyId, secretAccessKey, sessionToken: variable('AWS_SESSION_TOKEN'), region };
    this.bucketUrl = bucketUrlOf(bucket, region, variable('AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'));
  }

  /** Repeats a request a few times after a fault that may pass. @throws BackupError */
  async send(request: S3Request): Promise<S3Answer> {
    for (let attempt = 0; ; attempt++) {
      const outcome = await this.attempt(request);
      if (!('reason' in outcome)) return outcome;
      if (!outcome.mayPass || attempt === RETRY_DELAYS_MS.length)
        throw new BackupError('PLACE', `s3://${this.bucket}/${request.key}: ${outcome.reason}`);
      await delay(this.platform.timers, RETRY_DELAYS_MS[attempt]);
    }
  }

  private async attempt(request: S3Request): Promise<S3Answer | { reason: string; mayPass: boolean }> {
    const { method, key, query = {}, body, workBytes = body?.length ?? 0 } = request;
    const search = Object.entries(query).map(([name, value]) => `${name}=${escaped(value)}`);
    const url = `${this.bucketUrl}/${key.split('/').map(escaped).join('/')}${search.length > 0 ? '?' : ''}${search.join('&')}`;
    const digest = new Sha256().add(body ?? Buffer.alloc(0)).hex();
    const limitMs = REQUEST_LIMIT_MS + workBytes / SLOWEST_BYTES_PER_MS;
    const abort = new AbortController();
    const limit = this.platform.timers.after(limitMs, () => abort.abort());
    let response: Response;
    let bytes: Buffer;
    try {
      const { headers } = await new AwsV4Signer({
        ...this.signing,
        service: 's3',
        cache: this.signingKeys,
        method,
        url,
        headers: { ...request.headers, 'x-amz-content-sha256': digest },
      }).sign();
      response = await fetch(url, { method, headers, body, redirect: 'manual', signal: abort.signal });
      bytes = Buffer.from(await response.arrayBuffer());
    } catch (error) {
      const { host } = new URL(url);
      if (abort.signal.aborted)
        return { reason: `${host} did not answer in ${Math.round(limitMs / 1000)} s`, mayPass: true };
      // Without a cause the request was invalid. The text of that error would show the header with the keys.
      const { cause } = error as Error;
      if (cause === undefined) return { reason: 'an AWS variable has an invalid character', mayPass: false };
      return { reason: `${host}: ${systemErrorText(cause)}`, mayPass: true };
    } finally {
      limit.cancel();
    }
    const { status, headers } = response;
    // The end of a multipart upload can fail after its status has been sent.
    const xml = response.ok && method !== 'POST' ? '' : bytes.toString();
    if (response.ok && !xml.includes('<Error>')) return { status, code: null, headers, body: bytes };
    const code = textIn(xml, 'Code') ?? `status ${status}`;
    if (request.expected?.includes(code)) return { status, code, headers, body: bytes };
    const region = status < 404 && status !== 403 ? headers.get('x-amz-bucket-region') : null;
    const hint = region === null || region === this.signing.region ? '' : ` Set AWS_REGION=${region}.`;
    const reason = `${textIn(xml, 'Message') ?? response.statusText} (${code})${hint}`;
    return { reason, mayPass: status >= 500 || status === 429 || PASSING_CODES.has(code) };
  }
}

/** The contents of the elements with a name. The answers of S3 have no attributes there, and no nesting of one name. */
export function elementsIn(xml: string, name: string): string[] {
  return [...xml.matchAll(new RegExp(`<${name}>([^]*?)</${name}>`, 'g'))].map((match) => match[1]);
}

export function textIn(xml: string, name: string): string | null {
  const decoded = (entity: string, word: string): string =>
    word.startsWith('#') ? String.fromCharCode(Number(word.replace('#', '0'))) : (ENTITIES[word] ?? entity);
  return (
    elementsIn(xml, name)
      .at(0)
      ?.replace(/&(#?\w+);/g, decoded) ?? null
  );
}

/** Other servers than those of AWS get the bucket in the path, because they seldom have a name for each bucket. */
export function bucketUrlOf(bucket: string, region: string, endpoint: string | undefined): string {
  if (endpoint !== undefined) {
    const url = URL.canParse(endpoint) ? new URL(endpoint) : null;
    if (url === null || !/^https?:$/.test(url.protocol) || url.username !== '' || url.password !== '')
      throw new BackupError('PLACE', 'AWS_ENDPOINT_URL must be http://HOST:PORT or https://HOST:PORT.');
    return `${url.origin}${url.pathname.replace(/\/$/, '')}/${bucket}`;
  }
  if (!/^[a-z0-9-]+$/.test(region)) throw new BackupError('PLACE', `${region} is no region of AWS.`);
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  // The certificates of AWS do not cover a bucket with a dot.
  return /^[a-z0-9-]+$/.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`;
}

function escaped(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
