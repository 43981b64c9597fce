/** Encrypted backups of a simulated server, and their files in the program age. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { readCatalog } from '../../../../../src/operations/backup/format/catalog.js';
import { isMidRestore } from '../../../../../src/operations/backup/format/snapshots.js';
import { withPrivateKeys, withPublicKeys } from '../../../../../src/operations/backup/encryption-keys.js';
import { overviewOf } from '../../../../../src/operations/backup/listing/restore-point-overview.js';
import { Verification } from '../../../../../src/operations/backup/listing/verification.js';
import { joined } from '../../../../../src/operations/backup/backup-location.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import { decryptor, encryptor } from '../../../../../src/base/platform/node/storage/age-encryption.js';
import { withStorage } from '../../../../../src/base/platform/node/storage/index.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';
import { needs } from '../../../../support/programs.js';
import { SentinelWorld, SERVER_PORT } from '../../../../support/sentinel-world.js';
import { SimulatedBackups, type Named } from '../../../../support/simulated-backups.js';

const PRIVATE = [await generateX25519Identity(), await generateX25519Identity()];
const PUBLIC = await Promise.all(PRIVATE.map((key) => identityToRecipient(key)));
const platform = withStorage(createNodePlatform());
const directory = mkdtempSync(join(tmpdir(), 'vedette-keys-'));
afterAll(() => rmSync(directory, { recursive: true }));

function fileWith(text: string): string {
  const path = join(directory, 'keys');
  writeFileSync(path, `# a comment\r\n${text}\r\n`);
  return path;
}

function split(bytes: Buffer, size: number): Buffer[] {
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
    bytes.subarray(at * size, (at + 1) * size),
  );
}

it.each([0, 1, 65_535, 65_536, 65_537, 196_608, 300_000])(
  'age and Vedette read the %i bytes that the other has encrypted',
  async (size) => {
    needs('age');
    const plain = randomBytes(size);
    const theirs = execFileSync('age', ['-r', PUBLIC[0]], { input: plain });
    for (const step of [100, 65_536, 1e6]) {
      const input = await joined((await encryptor(PUBLIC)).apply(split(plain, step)));
      expect(execFileSync('age', ['-d', '-i', fileWith(PRIVATE[1])], { input }).equals(plain)).toBe(true);
      expect((await joined((await decryptor(PRIVATE)).apply(split(theirs, step)))).equals(plain)).toBe(true);
    }
  },
);

it('a file that is changed or cut off is refused, also at the end of a chunk', async () => {
  const file = await joined((await encryptor(PUBLIC)).apply([Buffer.alloc(65_537)]));
  const changed = [40, 1000].map((at) => Buffer.from(file).fill(file[at] ^ 1, at, at + 1));
  for (const bytes of [...changed, ...[50, -1, -10, -17].map((end) => file.subarray(0, end))])
    await expect(joined((await decryptor(PRIVATE)).apply([bytes]))).rejects.toMatchObject({
      name: 'CipherError',
    });
});

it('invalid keys are refused, and no message has a private key', async () => {
  const place = new MemoryBackupLocation();
  const refusal = { code: 'KEY', message: expect.not.stringContaining('SECRET') };
  for (const text of [
    '',
    'age1short',
    `age1${'q'.repeat(58)}`,
    PRIVATE[0],
    fileWith(PRIVATE[0]),
    join(directory, 'absent'),
  ])
    await expect(withPublicKeys(platform, place, text)).rejects.toMatchObject(refusal);
  for (const path of [PRIVATE[0], fileWith(PRIVATE[0].slice(0, -1))])
    await expect(withPrivateKeys(platform, place, [path])).rejects.toMatchObject(refusal);
});

describe('an encrypted place', () => {
  let world: SentinelWorld;
  let place: MemoryBackupLocation;
  let backups: SimulatedBackups;
  let source: Named;
  const encryptFor = async (...keys: string[]) =>
    Object.assign(place, {
      encryptor: keys.length === 0 ? undefined : backups.withFrozenTime(await encryptor(keys)),
    });
  const decryptWith = async (...keys: string[]) =>
    Object.assign(place, { decryptor: backups.withFrozenTime(await decryptor(keys)) });
  beforeEach(async () => {
    [world, place] = [new SentinelWorld({ seed: 1 }), new MemoryBackupLocation()];
    backups = new SimulatedBackups(world.virtualWorld, place);
    world.startServer('a', null, []);
    world.advance(100);
    world.call('a', 'SET', 'private-name', 'private-0');
    source = { mode: 'server', seeds: [{ host: world.address('a'), port: SERVER_PORT }] };
    await encryptFor(PUBLIC[0]);
  });

  /** Resolves to a moment that has the value from the stream. */
  async function followWrite(value: string): Promise<number> {
    const count = (): number => [...place.objects.keys()].filter((name) => name.includes('manifest')).length;
    const before = count();
    const follower = backups.follow(source);
    await backups.until(() => count() > before);
    await follower.untilCurrent();
    world.call('a', 'SET', 'private-name', value);
    await backups.pass(600);
    const atMs = backups.machine.clock.nowMs();
    await follower.untilCurrent();
    await follower.stop();
    return atMs;
  }

  it('shows no name or value, and is verified with and without its key', async () => {
    await followWrite('private-1');
    expect([...place.objects.values()].some((bytes) => bytes.includes('private-'))).toBe(false);
    for (const replayCount of [0, 1]) {
      const catalog = await readCatalog(place);
      const verification = new Verification(platform, place, catalog, () => undefined);
      await verification.run(await overviewOf(place, catalog));
      expect([[...verification.problems], verification.replayCount, verification.lacksKeys]).toEqual([
        [],
        replayCount,
        replayCount === 0,
      ]);
      await decryptWith(PRIVATE[0]);
    }
  });

  it('begins as a plain one and changes its keys, and each moment needs only the key of its time', async () => {
    const moments = [];
    for (const [at, keys] of [[], [PUBLIC[0]], [PUBLIC[1]]].entries()) {
      await encryptFor(...keys);
      moments.push(await followWrite(`v${at}`));
    }
    for (const [at, atMs] of moments.entries()) {
      if (at > 0) {
        await expect(backups.restore(source, { untilMs: atMs })).rejects.toThrow(
          `needs the private key of ${PUBLIC[at - 1]}`,
        );
        await decryptWith(PRIVATE[at - 1]);
      }
      expect(await backups.stringsAt(atMs)).toEqual({ 'private-name': `v${at}` });
    }
    expect(world.call('a', 'GET', 'private-name')).toBe('v2');
  });

  it('shows a damaged snapshot without its key', async () => {
    await backups.backUp(source);
    place.objects.get((await place.list('snapshots/'))[0])![250] ^= 1;
    const catalog = await readCatalog(place);
    const verification = new Verification(platform, place, catalog, () => undefined);
    await verification.run(await overviewOf(place, catalog));
    expect([...verification.problems]).toEqual([expect.stringContaining('its checksum is wrong')]);
  });

  it('is pruned without a private key, and refuses plain backups', async () => {
    await backups.backUp(source);
    await backups.pass(2000);
    await backups.backUp(source, 0);
    await encryptFor();
    await expect(backups.backUp(source)).rejects.toMatchObject({ code: 'KEY' });
    await expect(backups.finish(backups.follow(source).running)).rejects.toMatchObject({ code: 'KEY' });
    expect(await place.list('snapshots/')).toHaveLength(2);
  });

  it('tells the marker of a restore from a value with its name', async () => {
    world.call('a', 'SET', 'key', 'vedette:restore');
    expect(isMidRestore((await backups.backUp(source)).manifest)).toBe(false);
    world.call('a', 'SET', 'vedette:restore', 'any');
    expect(isMidRestore((await backups.backUp(source)).manifest)).toBe(true);
  });
});
