/** A front before MinIO applies the rules and the faults of other providers. Mocks on loopback give out the credentials of roles. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import {
  createServer,
  request as forward,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  openLocation,
  readAll,
  type BackupLocation,
} from '../../../src/operations/backup/backup-location.js';
import { withStorage } from '../../../src/base/platform/node/storage/index.js';
import type { Member } from '../../../src/apps/topologies/member.js';
import { BUCKET, Minio } from '../../support/minio.js';
import { needs } from '../../support/programs.js';
import { RealServers } from '../../support/real-servers.js';
import { nameOf, vedette } from '../../support/restores.js';
import { certificates } from '../../support/tls-settings.js';

const MB = 1024 * 1024;
const LARGE = Buffer.alloc(17 * MB, 'seven b');

type Verdict =
  | [status: number, code: string]
  | 'lose request'
  | 'lose reply'
  | 'cut reply'
  | 'hang'
  | { page: string; headers?: Record<string, string> }
  | undefined;

async function listening(server: Server): Promise<number> {
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

describe('S3', () => {
  needs('minio');
  const servers = new RealServers();
  let minio: Minio;
  let source: Member;
  let rule: (request: IncomingMessage, body: Buffer) => Verdict;
  let requests: IncomingMessage[];
  let placeCount = 0;
  beforeAll(
    async () =>
      void ([minio, source] = await Promise.all([
        Minio.start(),
        servers.start('stock', ['repl-diskless-sync-delay 0']),
      ])),
  );
  afterAll(() => Promise.all([minio?.close(), servers.close()]));
  beforeEach(() => void ([rule, requests] = [() => undefined, []]));

  async function pass(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await buffer(request);
    requests.push(request);
    const verdict = rule(request, body);
    if (verdict === 'hang') return;
    if (verdict === 'lose request') return void response.destroy();
    if (Array.isArray(verdict))
      return void response.writeHead(verdict[0]).end(`<Error><Code>${verdict[1]}</Code></Error>`);
    if (typeof verdict === 'object') return void response.writeHead(200, verdict.headers).end(verdict.page);
    const { method, url: path, headers } = request;
    const [answer] = (await once(
      forward({ host: '127.0.0.1', port: minio.port, method, path, headers }).end(body),
      'response',
    )) as [IncomingMessage];
    const bytes = await buffer(answer);
    if (verdict === 'lose reply') return void response.destroy();
    response.writeHead(answer.statusCode!, answer.headers);
    if (verdict === 'cut reply')
      response.write(bytes.subarray(0, bytes.length >> 1), () => response.destroy());
    else response.end(bytes);
  }

  const front = (request: IncomingMessage, response: ServerResponse): void =>
    void pass(request, response).catch(() => response.destroy());

  /** @param speed the factor by which the pauses and limits of the place are shorter */
  async function placeBehindFront(speed = 1, ending?: AbortSignal): Promise<BackupLocation> {
    const platform = minio.platform({
      AWS_ENDPOINT_URL: `http://127.0.0.1:${await listening(createServer(front))}`,
    });
    const after = (ms: number, callback: () => void) => platform.timers.after(ms / speed, callback);
    const timers = Object.create(platform.timers, { after: { value: after } }) as typeof platform.timers;
    return await openLocation(withStorage({ ...platform, timers }), `s3://${BUCKET}/${++placeCount}`, ending);
  }

  async function expectEverything(place: BackupLocation): Promise<void> {
    await place.create('small', Buffer.from('first'));
    expect(await place.create('small', Buffer.from('second'))).toBe(false);
    await place.upload(
      'large',
      (async function* () {
        yield LARGE;
      })(),
    );
    expect([String(await readAll(place, 'small')), (await readAll(place, 'large')).equals(LARGE)]).toEqual([
      'first',
      true,
    ]);
    await place.remove('small');
    expect(await place.list('')).toEqual(['large']);
  }

  function backUp(environment: Record<string, string>) {
    return vedette(['backup', '--server', nameOf(source), '--to', `s3://${BUCKET}/${++placeCount}`], {
      ...minio.environment,
      ...environment,
    });
  }

  it('sends the MD5 that Object Lock wants, none of the checksums that GCS and B2 refuse, and equal parts for R2', async () => {
    const parts: number[] = [];
    rule = ({ method, url, headers }, body) => {
      if (url!.includes('partNumber')) parts[Number(/partNumber=(\d+)/.exec(url!)![1]) - 1] = body.length;
      const isRefused = /x-amz-(sdk-)?checksum|x-amz-trailer|aws-chunked|STREAMING/.test(
        JSON.stringify(headers),
      );
      return isRefused || (method === 'PUT' && !('content-md5' in headers))
        ? [400, 'InvalidRequest']
        : undefined;
    };
    await expectEverything(await placeBehindFront());
    expect(parts).toEqual([8 * MB, 8 * MB, MB]);
  });

  it('finds an upload whole whose completion is never answered, behind a gateway without lengths', async () => {
    rule = ({ method, url }) => {
      if (method === 'HEAD') return { page: '' };
      return method === 'POST' && url!.includes('uploadId') ? 'lose reply' : undefined;
    };
    await expectEverything(await placeBehindFront(5));
  }, 60_000);

  it.each(['AES256', 'aws:kms'])('learns once that the policy demands encryption with %s', async (kind) => {
    // MinIO has no such encryption without a key server, so the front answers.
    const page = '<Result><UploadId>1</UploadId><ETag>1</ETag></Result>';
    rule = ({ url, headers }) =>
      url!.includes('uploadId') || headers['x-amz-server-side-encryption'] === kind
        ? { page, headers: { etag: '1' } }
        : [403, 'AccessDenied'];
    const place = await placeBehindFront();
    await place.upload('large', Readable.from([LARGE]));
    requests = [];
    expect([await place.create('small', Buffer.from('bytes')), requests.length]).toEqual([true, 1]);
  });

  it('learns from a deletion that the bucket keeps versions', async () => {
    const place = await placeBehindFront();
    await place.remove('any');
    expect(place.keepsVersions?.()).toBe(false);
    rule = () => ({ page: '', headers: { 'x-amz-delete-marker': 'true' } });
    await place.remove('any');
    expect(place.keepsVersions?.()).toBe(true);
  });

  it.each<[number, string]>([
    [501, 'NotImplemented'],
    [400, 'InvalidArgument'],
  ])('learns once that conditional writes get %i', async (...refusal) => {
    rule = ({ headers }) => ('if-none-match' in headers ? refusal : undefined);
    const place = await placeBehindFront();
    await expectEverything(place);
    requests = [];
    await place.create('segment', Buffer.from('bytes'), true);
    expect(requests.map(({ method }) => method)).toEqual(['PUT']);
  });

  it.each<Verdict[]>([
    ['lose request'],
    ['lose reply'],
    ['cut reply'],
    [[503, 'SlowDown']],
    [[429, 'TooManyRequests']],
    [[500, 'InternalError']],
  ])('repeats each kind of request after %j', async (verdict) => {
    const seen = new Set<string>();
    rule = ({ method, url }) => (seen.size < seen.add(`${method} ${url}`).size ? verdict : undefined);
    await expectEverything(await placeBehindFront());
  });

  it.each(['<html><body>Maintenance</body></html>', '<?xml version="1.0"?>  '])(
    'does not take status 200 with %j for a stored object',
    async (page) => {
      const place = await placeBehindFront(2);
      const seen = new Set<string>();
      rule = ({ method, url }) =>
        /PUT|POST/.test(method!) && seen.size < seen.add(`${method} ${url}`).size ? { page } : undefined;
      await expectEverything(place);
    },
  );

  it('repeats a request without an answer, and outlasts long throttling', async () => {
    rule = () => (requests.length === 1 ? 'hang' : requests.length < 12 ? [503, 'SlowDown'] : undefined);
    expect(await (await placeBehindFront(5)).list('')).toEqual([]);
  });

  it.each<[Verdict, number]>([
    [[400, 'ExpiredToken'], 7],
    [[503, 'SlowDown'], 7],
    ['hang', 1],
  ])('gives up soon after the process is asked to end, at %j', async (verdict, mostRequests) => {
    const ending = new AbortController();
    const place = await placeBehindFront(1, ending.signal);
    rule = () => (ending.abort(), verdict);
    await expect(place.list('')).rejects.toMatchObject({ code: 'PLACE' });
    await expect(place.create('last', Buffer.from('bytes'))).rejects.toMatchObject({ code: 'PLACE' });
    expect(requests.length).toBeLessThanOrEqual(mostRequests);
  });

  it('asks for the keys of a role again as soon as the storage refuses them, and prints nothing', async () => {
    const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = minio.environment;
    let [isDown, token] = [false, 'old'];
    const agent = createServer(({ url }, response) => {
      if (isDown) return void response.writeHead(500).end();
      if (!url!.endsWith('/role')) return void response.end('role');
      const expiration = new Date(Date.now() + 30_000).toISOString();
      issued.push(token);
      response.end(
        JSON.stringify({ AccessKeyId: id, SecretAccessKey: secret, Token: '', Expiration: expiration }),
      );
    });
    const issued: string[] = [];
    onTestFinished(() => void (vi.unstubAllEnvs(), vi.restoreAllMocks()));
    vi.stubEnv('AWS_EC2_METADATA_SERVICE_ENDPOINT', `http://127.0.0.1:${await listening(agent)}`);
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'false');
    const printed = vi.spyOn(console, 'warn');
    const platform = minio.platform({
      AWS_ACCESS_KEY_ID: '',
      AWS_SECRET_ACCESS_KEY: '',
      AWS_ENDPOINT_URL: `http://127.0.0.1:${await listening(createServer(front))}`,
    });
    const place = await openLocation(withStorage(platform), `s3://${BUCKET}/${++placeCount}`);
    await place.list('');
    isDown = true;
    expect(await place.list('')).toEqual([]);
    [isDown, token] = [false, 'new'];
    rule = () => (issued.includes('new') ? undefined : [403, 'InvalidAccessKeyId']);
    expect(await place.list('')).toEqual([]);
    expect(printed).not.toHaveBeenCalled();
  });

  it('names the bucket in the host if the storage refuses it in the path', async () => {
    // The proxy of the test stands in for the names of the hosts.
    const { port, variables } = await behindProxy();
    rule = ({ headers }) =>
      headers.host!.startsWith(`${BUCKET}.`) ? undefined : [403, 'PathStyleDomainForbidden'];
    for (const host of ['localhost', `${BUCKET}.localhost`]) {
      if (host !== 'localhost') rule = () => undefined;
      expect(
        await backUp({
          ...variables,
          AWS_ENDPOINT_URL: `https://${host}:${port}`,
          NODE_TLS_REJECT_UNAUTHORIZED: '0',
        }),
      ).toMatchObject({ status: 0 });
      expect((await vedette(['backups', `s3://${BUCKET}/${placeCount}`], minio.environment)).status).toBe(0);
    }
  });

  async function behindProxy() {
    const { certificate: cert, key } = certificates.server;
    const port = await listening(createTlsServer({ cert, key }, front));
    const tunnels: string[] = [];
    const proxy = createServer().on('connect', ({ url }: IncomingMessage, client) => {
      tunnels.push(url!);
      const upstream = connect(port, '127.0.0.1', () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
      client
        .on('error', () => upstream.destroy())
        .pipe(upstream.on('error', () => client.destroy()))
        .pipe(client);
    });
    const ca = join(servers.directory, 'ca.crt');
    writeFileSync(ca, certificates.ca);
    const variables = {
      AWS_ENDPOINT_URL: `https://127.0.0.1:${port}`,
      AWS_CA_BUNDLE: ca,
      HTTPS_PROXY: `http://127.0.0.1:${await listening(proxy)}`,
    };
    return { port, tunnels, variables };
  }

  it('trusts AWS_CA_BUNDLE, and goes through HTTPS_PROXY unless NO_PROXY names the host', async () => {
    const { port, tunnels, variables } = await behindProxy();
    expect(await backUp({ ...variables, NO_PROXY: '127.0.0.1' })).toMatchObject({ status: 0, errors: '' });
    expect(tunnels).toEqual([]);
    expect(await backUp(variables)).toMatchObject({ status: 0, errors: '' });
    expect(tunnels).toContain(`127.0.0.1:${port}`);
    expect(await backUp({ ...variables, AWS_CA_BUNDLE: '' })).toMatchObject({
      status: 1,
      errors: expect.stringContaining('AWS_CA_BUNDLE'),
    });
  });

  it('reads a profile again after the storage has refused its keys', async () => {
    const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = minio.environment;
    const file = join(servers.directory, 'credentials');
    const writeKeys = (key: string): void =>
      writeFileSync(file, `[rotated]\naws_access_key_id=${key}\naws_secret_access_key=${secret}\n`);
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', file);
    vi.stubEnv('AWS_PROFILE', 'rotated');
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    writeKeys('withdrawn');
    const platform = minio.platform({ AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' });
    const place = await openLocation(withStorage(platform), `s3://${BUCKET}/${++placeCount}`);
    await expect(place.list('')).rejects.toThrow('InvalidAccessKeyId');
    writeKeys(id);
    expect(await place.list('')).toEqual([]);
  });

  it('takes the keys of a profile, and of the role of a pod, a task or an instance, and renews them', async () => {
    const {
      AWS_ACCESS_KEY_ID: id,
      AWS_SECRET_ACCESS_KEY: secret,
      AWS_ENDPOINT_URL: endpoint,
    } = minio.environment;
    let issued = 0;
    const agent = createServer(({ url, method }, response) => {
      if (url!.endsWith('/token') || url!.endsWith('/security-credentials/'))
        return void response.end('role');
      issued++;
      const expiration = new Date(Date.now() + 30_000).toISOString();
      const fields = `<AccessKeyId>${id}</AccessKeyId><SecretAccessKey>${secret}</SecretAccessKey><Expiration>${expiration}</Expiration>`;
      const name = 'AssumeRoleWithWebIdentity';
      if (method === 'POST')
        response.end(
          `<${name}Response><${name}Result><Credentials>${fields}</Credentials></${name}Result></${name}Response>`,
        );
      else
        response.end(
          JSON.stringify({ AccessKeyId: id, SecretAccessKey: secret, Token: '', Expiration: expiration }),
        );
    });
    const mock = `http://127.0.0.1:${await listening(agent)}`;
    const file = join(servers.directory, 'config');
    writeFileSync(
      file,
      `[profile own]\naws_access_key_id=${id}\naws_secret_access_key=${secret}\nendpoint_url=${endpoint}\n`,
    );
    const ways: Record<string, string>[] = [
      { AWS_CONFIG_FILE: file, AWS_PROFILE: 'own', AWS_ENDPOINT_URL_S3: endpoint },
      { AWS_EC2_METADATA_SERVICE_ENDPOINT: mock, AWS_EC2_METADATA_DISABLED: 'false' },
      {
        AWS_WEB_IDENTITY_TOKEN_FILE: file,
        AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/backups',
        AWS_ENDPOINT_URL_STS: mock,
      },
      { AWS_CONTAINER_CREDENTIALS_FULL_URI: mock },
    ];
    for (const way of ways) {
      issued = 0;
      expect(await backUp({ AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '', ...way })).toMatchObject({
        status: 0,
        errors: '',
      });
    }
    expect(issued).toBeGreaterThan(1);
  });
});
