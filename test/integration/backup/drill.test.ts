/** Runs the drill of docs/backups.md as it is written. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { idIn } from '../../../src/operations/backup/format/object-names.js';
import { codeBlocks, GuideProject } from '../../support/documentation.js';
import { freeMemberPort } from '../../support/ports.js';
import { needs } from '../../support/programs.js';
import { ServedMembers } from '../../support/served-members.ts';
import { missingLines, outputOf } from '../../support/documented-output.js';

const PAGE = 'docs/backups.md';
const [OLD, NEW] = [
  [1, 2, 3],
  [4, 5, 6],
];

test('a site is lost, and an application logs in at the new one', { timeout: 400_000 }, async () => {
  needs('age', 'loopback-addresses');
  const [project, group] = [new GuideProject(), new ServedMembers(await freeMemberPort())];
  onTestFinished(() => group.close().finally(() => project.remove()), 120_000);
  const place = join(group.directory, 'archive');
  const shell = async (text: string): Promise<string> => {
    const local = text
      .replaceAll(' /backup', ` ${place}`)
      .replaceAll('-h a.example', `-h ${group.hostOf(1)} -p ${group.port}`)
      .replaceAll('-h x.example', `-h ${group.hostOf(4)} -p ${group.port}`)
      .replaceAll('x.example', group.nameOf(4));
    const options = { cwd: project.directory, env: { ...project.environment(), ...group.environment } };
    return (await promisify(execFile)('sh', ['-ec', local], options)).stdout;
  };
  const follow = (name: string) => shell(codeBlocks(PAGE).find((block) => block.name === name)!.text);
  const files = (): string[] =>
    readdirSync(place, { recursive: true, encoding: 'utf8' }).map((name) => join(place, name));
  const patience = { timeout: 120_000, interval: 200 };

  await follow('drill key');
  for (const number of OLD)
    group.start(number, OLD, '--backup', place, '--backup-encrypt-to', join(project.directory, 'backup.pub'));
  await group.untilReady(...OLD);
  await vi.waitUntil(
    () => [...group.members.values()].some(({ log }) => log.includes('restore is available')),
    patience,
  );
  expect(await follow('drill before')).toBe('OK\nOK\nOK\n');
  const writtenMs = Date.now();
  // The first segment after the writes may end with a checkpoint before them.
  await vi.waitUntil(
    () => files().filter((name) => name.endsWith('.segment') && idIn(name)!.atMs > writtenMs).length > 2,
    patience,
  );
  await Promise.all(OLD.map((number) => group.stop(number, 'SIGKILL')));

  group.environment.VEDETTE_PASSWORD = 'another';
  for (const number of NEW) group.start(number, NEW);
  await group.untilReady(...NEW);
  const output = await follow('drill restore');
  expect(missingLines(outputOf(PAGE, 'drill restore'), output), output).toEqual([]);
  expect(await shell('vedette backups /backup --verify --identity backup.key')).toContain('Verified');
  expect(await shell(`age -d -i backup.key ${files().find((name) => name.endsWith('.age'))}`)).toMatch(
    /^REDIS/,
  );
  for (const path of files().filter((name) => statSync(name).isFile()))
    expect(readFileSync(path, 'latin1')).not.toMatch(/order:1|volatile-lru|@admin/);
});
