/** Sends requests to one bucket with AWS's SDK. It applies timeouts, and retries after transient errors. */
import type { S3Client } from '@aws-sdk/client-s3';
import { delay } from '../../delay.js';
import type { Platform, Timer } from '../../platform.js';
import { StorageError } from '../../backup-storage.js';
import { systemErrorText } from '../../system-errors.js';
import { clientsFor, type Sdk } from './s3-settings.js';

export type S3Platform = Pick<Platform, 'clock' | 'timers' | 'random' | 'processes'>;

const FIRST_BACKOFF_MS = 200;
const MAX_BACKOFF_MS = 5000;
/** The total backoff after which a request fails, by kind of error. A storage that throttles is reachable, so it gets more time. */
const RETRY_BUDGET_MS = { throttled: 60_000, passing: 12_000, final: 0 } as const;
const MAX_TIMEOUTS = 4;
const IDLE_TIMEOUT_MS = 15_000;
/**
 * The assumed upload speed. An upload's progress is not visible, so its timeout grows with its size, at a speed that each timeout halves.
 */
const FIRST_BYTES_PER_MS = 400;
const MIN_BYTES_PER_MS = 12;
const THROTTLED = /SlowDown|Throttl|TooManyRequests|RequestLimitExceeded/;
const TRANSIENT =
  /^(RequestTimeout|ConditionalRequestConflict|OperationAborted|InternalError|BadDigest|IncompleteBody|ExpiredToken)/;
const BAD_CREDENTIALS =
  /^(ExpiredToken|InvalidToken|TokenRefreshRequired|InvalidAccessKeyId|SignatureDoesNotMatch|Unauthorized|CredentialsProviderError)/;
const RELOAD_PAUSE_MS = 3000;
const FAILED_RENEWAL = /^Credential refresh failed: (.*?)\.+ The SDK will/s;
/** A process that is shutting down retries a failing storage for only this long. */
const SHUTDOWN_RETRY_BUDGET_MS = 3000;
const FULL = /StorageFull|Quota|CapExceeded|cap exceeded|InsufficientStorage/i;

export interface Call {
  readonly sdk: Sdk;
  readonly client: S3Client;
  readonly options: { readonly abortSignal: AbortSignal };
  /** Called when bytes of the response have arrived, which restarts the timeout. */
  readonly onProgress: () => void;
}

/** The storage has responded with an error, or not at all. */
export class S3Failure extends StorageError {
  /** @param status 0 without a response */
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(status === 507 || FULL.test(`${code} ${message.split(': ').at(-1)}`) ? 'full' : 'failed', message);
  }
}

/** A gateway may respond with status 200 and its own error page. The request is retried. */
export function notFromS3(): never {
  throw Object.assign(new Error('the server does not answer like S3'), {
    $metadata: { httpStatusCode: 200 },
  });
}

interface SdkError extends NodeJS.ErrnoException {
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: boolean };
}

export class S3Requests {
  private loading: Promise<{ sdk: Sdk; clients: S3Client[] }> | null = null;
  /** The index of the client whose bucket addressing style works. */
  private chosen: number | null = null;
  private hasSucceeded = false;
  /** The SDK's last warning since a success. It may explain why the storage refuses the credentials. */
  private warning: string | null = null;
  /** The time at which the process was told to stop. */
  private endedAtMs = Infinity;
  /** The failure after which a process that is shutting down sends nothing more. */
  private lastFailure: S3Failure | null = null;
  /** Called at shutdown: each request in progress shortens its timeout, or ends its backoff. */
  private readonly onEnding = new Set<() => void>();
  private nextReloadMs = -Infinity;
  private bytesPerMs = FIRST_BYTES_PER_MS;
  private sendingBytes = 0;

  /** @param prefix a prefix that the user may list @param ending aborted when the process is told to stop */
  constructor(
    private readonly platform: S3Platform,
    private readonly bucket: string,
    private readonly prefix: string,
    ending?: AbortSignal,
  ) {
    ending?.addEventListener('abort', () => {
      this.endedAtMs = platform.clock.monotonicMs();
      for (const hurry of this.onEnding) hurry();
    });
  }

  /**
   * @param key for errors
   * @param bodyBytes the bytes that the request sends, or that the server has to work on
   * @throws StorageError
   */
  async send<Result>(key: string, request: (call: Call) => Promise<Result>, bodyBytes = 0): Promise<Result> {
    this.sendingBytes += bodyBytes;
    try {
      return await this.withRetries((this.chosen ??= await this.choose()), key, request);
    } catch (error) {
      if (!(error instanceof S3Failure)) this.forgetClients();
      throw error;
    } finally {
      this.sendingBytes -= bodyBytes;
    }
  }

  /**
   * Discards the clients, because a client caches a profile's credentials forever, and a role's for minutes after a failed renewal. The
   * next attempt reads the settings again, and requests new credentials.
   */
  private forgetClients(): void {
    const nowMs = this.platform.clock.monotonicMs();
    if (nowMs < this.nextReloadMs) return;
    this.nextReloadMs = nowMs + RELOAD_PAUSE_MS;
    this.loading = this.chosen = null;
  }

  private async load(): Promise<{ sdk: Sdk; clients: S3Client[] }> {
    const sdk = await import('./aws-sdk.js');
    const recordWarning = (text: string): void => {
      const reason = FAILED_RENEWAL.exec(text)?.[1];
      this.warning = reason === undefined ? text : `The renewal of the keys has failed: ${reason}`;
    };
    return {
      sdk,
      clients: await clientsFor(sdk, this.platform.processes.environment, this.bucket, recordWarning),
    };
  }

  /**
   * Chooses the addressing style. Only a listing reliably exposes a wrong one, because a bucket's own endpoint treats the bucket name in a
   * path as a directory.
   */
  private async choose(): Promise<number> {
    const { sdk, clients } = await (this.loading ??= this.load());
    const listing = new sdk.ListObjectsV2Command({ Bucket: this.bucket, Prefix: this.prefix, MaxKeys: 1 });
    const failures: S3Failure[] = [];
    for (const way of clients.length > 1 ? clients.keys() : []) {
      try {
        const probe = ({ client, options }: Call) => client.send(listing, options);
        const { Name, KeyCount } = await this.withRetries(way, this.prefix, probe, failures.length > 0);
        if (Name !== undefined || KeyCount !== undefined) return way;
      } catch (error) {
        if (!(error instanceof S3Failure)) throw error;
        failures.push(error);
      }
    }
    // A user may be allowed to write and not to list.
    const failure =
      failures.at(0)?.code === 'AccessDenied'
        ? undefined
        : (failures.findLast(({ status }) => status > 0) ?? failures.at(0));
    if (failure !== undefined) throw failure;
    return 0;
  }

  /** @param isGuess the host name may not exist */
  private async withRetries<Result>(
    way: number,
    key: string,
    request: (call: Call) => Promise<Result>,
    isGuess = false,
  ): Promise<Result> {
    const { clock, timers, random } = this.platform;
    let [pausedMs, silences] = [0, 0];
    for (let pauseMs = FIRST_BACKOFF_MS; ; pauseMs = Math.min(2 * pauseMs, MAX_BACKOFF_MS)) {
      const { sdk, clients } = await (this.loading ??= this.load());
      if (this.lastFailure !== null) throw this.lastFailure;
      const client = clients.at(way) ?? clients[0];
      const abort = new AbortController();
      let limit: Timer | undefined;
      let limitMs = 0;
      const startLimit = (bytes = this.sendingBytes): void => {
        limit?.cancel();
        limitMs = (this.isEnding ? SHUTDOWN_RETRY_BUDGET_MS : IDLE_TIMEOUT_MS) + bytes / this.bytesPerMs;
        limit = timers.after(limitMs, () => abort.abort());
      };
      const onProgress = (): void => startLimit(0);
      startLimit();
      this.onEnding.add(startLimit);
      // The SDK does not pass the signal on to its search for credentials.
      const silence = new Promise<never>((_, reject) =>
        abort.signal.addEventListener('abort', () => reject(new Error('silent'))),
      );
      try {
        const result = await Promise.race([
          request({ sdk, client, options: { abortSignal: abort.signal }, onProgress }),
          silence,
        ]);
        [this.hasSucceeded, this.warning] = [true, null];
        return result;
      } catch (thrown) {
        const error = thrown as SdkError;
        const isSilent = abort.signal.aborted;
        if (isSilent) this.bytesPerMs = Math.max(MIN_BYTES_PER_MS, this.bytesPerMs / 2);
        const status = isSilent ? 0 : (error.$metadata?.httpStatusCode ?? 0);
        const hasBadKeys = BAD_CREDENTIALS.test(error.name);
        if (hasBadKeys) this.forgetClients();
        // Credentials that have worked before may be renewed, so the error counts as transient.
        const kind = hasBadKeys && this.hasSucceeded ? 'passing' : kindOf(error, status);
        const isOver = isSilent ? ++silences === MAX_TIMEOUTS : pausedMs >= RETRY_BUDGET_MS[kind];
        const reason = isSilent
          ? `the storage did not answer in ${Math.round(limitMs / 1000)} s`
          : reasonOf(error, status);
        const hint = hasBadKeys && this.warning !== null ? `. ${this.warning}` : '';
        const failure = new S3Failure(status, error.name, `s3://${this.bucket}/${key}: ${reason}${hint}`);
        if (isOver || failure.kind === 'full' || (isGuess && status === 0)) throw failure;
        if (clock.monotonicMs() + pauseMs > this.endedAtMs + SHUTDOWN_RETRY_BUDGET_MS)
          throw (this.lastFailure = failure);
      } finally {
        limit?.cancel();
        this.onEnding.delete(startLimit);
      }
      pausedMs += pauseMs;
      const pause = new AbortController();
      const endPause = (): void => pause.abort();
      this.onEnding.add(endPause);
      await delay(timers, pauseMs + random.integer(pauseMs / 2), pause.signal);
      this.onEnding.delete(endPause);
    }
  }

  private get isEnding(): boolean {
    return this.endedAtMs !== Infinity;
  }
}

function kindOf({ name, code = '', $metadata }: SdkError, status: number): keyof typeof RETRY_BUDGET_MS {
  if (status === 429 || status === 503 || THROTTLED.test(name)) return 'throttled';
  // An error with status 200 is a truncated response, or one that is not from S3.
  if (
    status === 200 ||
    (status >= 500 && status !== 501) ||
    status === 408 ||
    TRANSIENT.test(name) ||
    $metadata?.clockSkewCorrected
  )
    return 'passing';
  // System error codes have no underscore, unlike those of Node and of certificates.
  return /^(E[A-Z]+|EAI_AGAIN|ERR_STREAM_PREMATURE_CLOSE|HPE_\w+)$/.test(code) || name === 'TimeoutError'
    ? 'passing'
    : 'final';
}

function reasonOf(error: SdkError, status: number): string {
  const { name, code = '' } = error;
  const [message] = systemErrorText(error).split('\n', 1);
  if (status >= 300) return `${message === 'UnknownError' ? `status ${status}` : message} (${name})`;
  if (name === 'CredentialsProviderError')
    return `${message}. S3 needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile or a role`;
  if (code === 'ERR_INVALID_CHAR') return 'an AWS variable has an invalid character';
  return /CERT|SIGNATURE/.test(code)
    ? `${message}. For a private CA, set AWS_CA_BUNDLE to its certificate file`
    : message;
}

/** A rejection handler that turns the expected responses into null. */
export function ignoringResponses(...expected: readonly (string | number)[]): (error: unknown) => null {
  return (error) => {
    if (error instanceof S3Failure && (expected.includes(error.code) || expected.includes(error.status)))
      return null;
    throw error;
  };
}
