/** Commands reach a real member of `vedette serve` by the names that redis-cli and applications use. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../src/apps/vedette-cli/program.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { freeMemberPort } from '../support/ports.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';
import { ServedMembers } from '../support/served-members.ts';

async function outputOf(line: string, environment: object = {}, program = runVedette): Promise<string> {
  const platform = createNodePlatform();
  const processes = Object.create(platform.processes, { environment: { value: environment } });
  const terminal = new ScriptedTerminal(false);
  await program({ ...platform, processes }, terminal, line.split(' '));
  return terminal.output + terminal.errors;
}

test(
  'a member with --maxmemory is found by a URL, by -h and by VEDETTE_MEMBERS',
  { timeout: 300_000 },
  async () => {
    const members = new ServedMembers(await freeMemberPort());
    onTestFinished(() => members.close(), 60_000);
    members.start(1, [1], '--maxmemory', '64mb');
    await members.untilReady(1);
    const url = `redis://default:secret@${members.nameOf(1)}/0`;
    const listed = {
      VEDETTE_MEMBERS: `${members.nameOf(2)},${members.nameOf(1)}`,
      VEDETTE_PASSWORD: 'secret',
    };
    const master = `${members.hostOf(1)}:${members.port + 10_000}`;

    expect(await outputOf(`-h ${url} CONFIG GET maxmemory`, {}, runCli)).toContain(String(64 * 2 ** 20));
    expect(await outputOf(`status --json ${url}`)).toContain(`"master":"${master}"`);
    expect(await outputOf(`status --json -h ${members.hostOf(1)} -p ${members.port} -a secret`)).toContain(
      `"master":"${master}"`,
    );
    expect(await outputOf('group changes', listed)).toContain('No user or setting differs');
    expect(await outputOf('discover --timeout 30s', listed)).toBe(`${master}\n`);

    const config = join(members.directory, 'limit.conf');
    writeFileSync(config, 'maxmemory 1gb\n');
    const second = members.start(2, [2], '--maxmemory', '64mb', '--config', config);
    await expect
      .poll(() => second.log, { timeout: 60_000 })
      .toContain('line 1: --maxmemory sets maxmemory too');
  },
);
