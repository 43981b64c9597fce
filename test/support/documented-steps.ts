/** Runs the named shell blocks of the documentation about upgrades and migrations. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, vi } from 'vitest';
import { formatAddress } from '../../src/client/address.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { GuideProject, type CodeBlock } from './documentation.js';

export const STEP_LIMIT_MS = 60_000;

export class StepRunner {
  private readonly project = new GuideProject();
  private readonly texts: ReadonlyMap<string | null, string>;

  /** @param cli the program that runs in place of vedette-cli */
  constructor(
    blocks: readonly CodeBlock[],
    private readonly cli = 'vedette-cli',
  ) {
    this.texts = new Map(blocks.map(({ name, text }) => [name, text]));
  }

  /** Runs a block in a shell that has the block `functions`. A member stands for its address. */
  async run(name: string, values: Readonly<Record<string, Member | number | string>>): Promise<void> {
    const { texts, project } = this;
    const variables = Object.entries(values).map(([variable, value]) => [
      variable,
      typeof value === 'object' ? formatAddress(value.address) : String(value),
    ]);
    expect(texts.keys()).toContain(name);
    const functions = texts.get('functions')?.replaceAll('vedette-cli', this.cli);
    await promisify(execFile)('sh', ['-ec', `${functions}${texts.get(name)}`], {
      env: project.environment(Object.fromEntries(variables) as Record<string, string>),
      timeout: STEP_LIMIT_MS,
    });
  }

  close(): void {
    this.project.remove();
  }
}

/** Stops a process gracefully, by default as `systemctl stop` does. */
export async function terminate(
  member: Member,
  order: () => unknown = () => process.kill(member.pid!, 'SIGTERM'),
): Promise<void> {
  const ended = new Promise((resolve) => member.once('exit', resolve));
  await order();
  expect(await ended).toEqual({ code: 0, signal: null });
}

/** The new master after a switchover. The former master is not queried, because the sentinel disconnects its clients at about this time. */
export async function successorOf(
  former: Member,
  servers: readonly Member[],
  sentinel: Member,
): Promise<Member> {
  const named = async (): Promise<Member | undefined> => {
    const [, port] = (await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster')) as string[];
    return servers.find((server) => server !== former && String(server.address.port) === port);
  };
  return vi.waitUntil(named, { timeout: STEP_LIMIT_MS });
}
