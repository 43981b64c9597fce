/** The snapshots and logs of a released version keep their field expiry, their additions to streams, and their sessions. */
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';
import { contentsOf, filesOf, releasesWith } from './release-archives.ts';

const FORMATS = { 'redis-dialect': 'REDIS0014', 'valkey-dialect': 'VALKEY080', sessions: 'REDIS001' };
type Folder = keyof typeof FORMATS;
type Contents = Partial<Record<Folder, readonly { command: [string, ...string[]]; reply: unknown }[]>>;

describe.each(releasesWith('sessions'))('release %s', (release) => {
  describe.each(['dump.rdb', 'appendonlydir'])('wrote a %s that opens with', (name) => {
    async function openAndCompare(folder: Folder): Promise<Redis> {
      const files = join(filesOf(release), folder);
      expect(readFileSync(join(files, 'dump.rdb'), 'latin1').startsWith(FORMATS[folder])).toBe(true);
      const directory = mkdtempSync(join(tmpdir(), 'vedette-released-'));
      onTestFinished(() => rmSync(directory, { recursive: true }));
      cpSync(join(files, name), join(directory, name), { recursive: true });
      const options = ['--appendonly', name === 'dump.rdb' ? 'no' : 'yes'];
      const server = await RunningServer.startIn(directory, OUR_SERVER, ...options);
      onTestFinished(() => server.stop());
      const client = server.connectRedis();
      for (const { command, reply } of contentsOf<Contents>(release)[folder]!) {
        expect(await client.call(...command), command.join(' ')).toEqual(reply);
      }
      return client;
    }

    test("the fields that expire, the released entries and the limits of producers in Redis's dialect", async () => {
      const client = await openAndCompare('redis-dialect');
      // The ids of producers expire after a day, so only their limits can be compared.
      for (const key of ['base:stream', 'increment:stream']) {
        const fields = (await client.xinfo('STREAM', key)) as unknown[];
        expect(fields.join(' ')).toContain('idmp-duration 86400 idmp-maxsize 7');
      }
    });

    test("the fields that expire in Valkey's dialect", async () => {
      await openAndCompare('valkey-dialect');
    });

    test('the sessions and their replies', async () => {
      await openAndCompare('sessions');
    });
  });
});
