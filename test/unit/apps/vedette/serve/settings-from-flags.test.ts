/** From the command line of `vedette serve` to the settings of a member. */
import { Command } from 'commander';
import { expect, test } from 'vitest';
import {
  accessSettings,
  listOf,
  memberSettings,
} from '../../../../../src/apps/vedette/serve/settings-from-flags.js';
import { addServeCommand } from '../../../../../src/apps/vedette/serve/serve-command.js';
import type { ServeFlags } from '../../../../../src/apps/vedette/serve/serve-flags.js';
import type { Machine, MemberSettings } from '../../../../../src/member/model/settings.js';
import { TestServer } from '../../../../support/test-server.js';

function settingsOf(...words: string[]): MemberSettings {
  const { platform, log } = new TestServer().server;
  const program = new Command().exitOverride();
  addServeCommand(program, platform, () => undefined);
  const flags = program.commands[0]
    .action(() => undefined)
    .parse(words, { from: 'user' })
    .opts<ServeFlags>();
  const list = listOf(platform, flags);
  const machine: Machine = {
    platform,
    network: platform.network,
    logOf: () => log,
    startProcess: () => expect.unreachable(),
  };
  return memberSettings(
    machine,
    flags,
    accessSettings(platform, flags, list, ['127.0.0.1'], log),
    list.names[0],
  );
}

test('--max-client-bytes reaches the proxy, and has no default that would limit the commands of a cluster', () => {
  expect(settingsOf('--max-client-bytes', '2mb').proxy?.maxClientBytes).toBe(2 * 1024 * 1024);
  expect(settingsOf().proxy?.maxClientBytes).toBeUndefined();
});

test("external replicas get the login of their flags, and never the group's password", () => {
  const given = settingsOf('--external-replica-user', 'repoint', '--external-replica-password', 'word');
  expect(given.externalReplicaLogin).toMatchObject({ username: 'repoint', password: 'word' });
  expect(settingsOf('--password', 'secret').externalReplicaLogin?.password).toBeUndefined();
});

test('a proxy looks for members without a port only on its own --port', () => {
  const { platform } = new TestServer().server;
  const flags = { members: 'a,b:6379', port: 7000, proxyOnly: true } as ServeFlags;
  expect(listOf(platform, flags).names).toEqual(['a:7000', 'b:6379']);
});
