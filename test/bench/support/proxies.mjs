/** Starts a proxy in front of a group, as a member of a pool. */
import { writeFileSync } from 'node:fs';
import { executablePath } from '../../../dist/apps/topologies/programs.js';
import { until } from './harness.mjs';

/** Starts the program that `commandAt` returns for a free port, and resolves when it answers. */
export async function startProgram(pool, commandAt) {
  const address = { host: '127.0.0.1', port: await pool.freePort() };
  const program = await pool.start('vedette', [], { address, command: commandAt(String(address.port)) });
  await until(() => program.call('PING'));
  return program;
}

export function startProxy(pool, group, program = executablePath('vedette')) {
  const sentinels = group.sentinels.flatMap(({ address }) => ['--sentinel', `127.0.0.1:${address.port}`]);
  return startProgram(pool, (port) => [program, 'proxy', ...sentinels, '--port', port]);
}

export function startClusterProxy(pool, { nodes: [{ address }] }) {
  const seed = ['--cluster', `127.0.0.1:${address.port}`];
  return startProgram(pool, (port) => [executablePath('vedette'), 'proxy', ...seed, '--port', port]);
}

/** It shares one link among all clients, and knows no transactions, blocking commands, subscriptions or failovers. */
export function startTwemproxy(pool, group, statisticsPort) {
  return startProgram(pool, (port) => {
    const file = `${pool.directory}/twemproxy.yml`;
    const servers = `  servers:\n    - 127.0.0.1:${group.servers[0].address.port}:1\n`;
    writeFileSync(file, `redis:\n  listen: 127.0.0.1:${port}\n  redis: true\n${servers}`);
    return ['nutcracker', '-c', file, '-a', '127.0.0.1', '-s', String(statisticsPort)];
  });
}

export function startHaproxy(pool, group) {
  return startProgram(pool, (port) => {
    const file = `${pool.directory}/haproxy.cfg`;
    const timeouts = ['connect', 'client', 'server'].map((name) => `timeout ${name} 60s\n`).join('');
    const route = `bind 127.0.0.1:${port}\nserver master 127.0.0.1:${group.servers[0].address.port}\n`;
    writeFileSync(file, `global\nnbthread 1\nmaxconn 1000\nlisten redis\nmode tcp\n${timeouts}${route}`);
    return ['haproxy', '-db', '-f', file];
  });
}
