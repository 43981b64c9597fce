/** A real MinIO on 127.0.0.1 with one bucket. The caller calls `needs('minio')`. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import { MINIO } from '../../scripts/oracles.ts';
import { openLocation } from '../../src/operations/backup/backup-location.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { withStorage } from '../../src/base/platform/node/storage/index.js';
import type { Platform } from '../../src/base/platform/platform.js';
import { freePorts } from './ports.js';

export const BUCKET = 'backups';
const [USER, SECRET] = ['tester', 'secret-of-the-tester'];

export class Minio {
  private readonly directory = mkdtempSync(join(tmpdir(), 'vedette-minio-'));
  private child: ChildProcess | null = null;

  private constructor(private readonly ports: readonly number[]) {}

  static async start(): Promise<Minio> {
    const minio = new Minio(await freePorts(2));
    try {
      mkdirSync(join(minio.directory, 'data', BUCKET), { recursive: true });
      await minio.restart();
      return minio;
    } catch (error) {
      await minio.close();
      throw error;
    }
  }

  get port(): number {
    return this.ports[0];
  }

  /** The variables for `vedette`. They replace all that the machine may have. */
  get environment(): Record<string, string> {
    return {
      AWS_ENDPOINT_URL_S3: '',
      AWS_ENDPOINT_URL: `http://127.0.0.1:${this.ports[0]}`,
      AWS_ACCESS_KEY_ID: USER,
      AWS_SECRET_ACCESS_KEY: SECRET,
      AWS_SESSION_TOKEN: '',
      AWS_REGION: 'us-east-1',
      AWS_EC2_METADATA_DISABLED: 'true',
    };
  }

  /** A platform with these variables, for `openLocation`. */
  platform(changes: Record<string, string> = {}): Platform {
    const platform = createNodePlatform();
    const environment = { value: { ...this.environment, ...changes } };
    return {
      ...platform,
      processes: Object.create(platform.processes, { environment }) as Platform['processes'],
    };
  }

  /** Starts the server with the data that it had. */
  async restart(): Promise<void> {
    const { directory, ports } = this;
    const addresses = ['--address', `127.0.0.1:${ports[0]}`, '--console-address', `127.0.0.1:${ports[1]}`];
    const settings = {
      MINIO_ROOT_USER: USER,
      MINIO_ROOT_PASSWORD: SECRET,
      MINIO_BROWSER: 'off',
      MINIO_UPDATE: 'off',
      MINIO_DOMAIN: 'localhost',
    };
    this.child = spawn(MINIO, ['server', '--quiet', ...addresses, join(directory, 'data')], {
      env: { ...settings, HOME: directory, PATH: process.env.PATH },
      stdio: 'ignore',
    });
    const location = await openLocation(withStorage(this.platform()), `s3://${BUCKET}`);
    await vi.waitFor(() => location.list('any/'), { timeout: 60_000, interval: 100 });
  }

  async kill(): Promise<void> {
    const { child } = this;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  async close(): Promise<void> {
    await this.kill();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
