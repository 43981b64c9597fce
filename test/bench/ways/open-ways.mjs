/** The ways from an application to three members, with the samples in conf/. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run, until } from '../support/harness.mjs';

export const WAYS = {
  'sidecar proxy': { host: '127.0.0.1', port: 6379 },
  'three addresses': { host: 'redis.example', port: 6379 },
  HAProxy: { host: '127.0.0.1', port: 6380 },
  keepalived: { host: '10.0.7.100', port: 6379 },
};

const sampleOf = (name) => readFileSync(new URL(`../../../conf/${name}`, import.meta.url), 'utf8');

/** All clients get the first member that is ready. */
const haproxyText = (hosts) =>
  sampleOf('haproxy.cfg')
    .replace('roundrobin', 'first')
    .replaceAll(/(\w)\.example/g, (_, letter) => hosts['abc'.indexOf(letter)]);

export class OpenWays {
  #running = [];

  constructor(members) {
    this.members = members;
  }

  /** @param order the members' numbers; the ways prefer the first */
  static async open(members, order) {
    const ways = new OpenWays(members);
    const hosts = order.map((number) => members.hostOf(number));
    const names = hosts.map((host) => `${host} ${WAYS['three addresses'].host}\n`).join('');
    await run('mount', '--bind', ways.#write('hosts', `127.0.0.1 localhost\n${names}`), '/etc/hosts');
    const flags = ['--proxy-only', '--members', hosts.join(), '--dir', join(members.directory, 'sidecar')];
    ways.#start(process.execPath, members.program, 'serve', ...flags);
    ways.#start('haproxy', '-db', '-n', '200', '-f', ways.#write('haproxy.cfg', haproxyText(hosts)));
    for (const number of order) {
      const path = ways.#write(`keepalived${number}`, sampleOf('keepalived.conf'));
      const files = ['--use-file', path, '--pid', `${path}.pid`, '--vrrp_pid', `${path}.vrrp.pid`];
      ways.#start(
        ...members.launcherOf(number),
        'keepalived',
        '--dont-fork',
        '--vrrp',
        '--log-console',
        '--no-syslog',
        ...files,
      );
      // The first one keeps the address.
      await until(async () =>
        (await run(...members.launcherOf(order[0]), 'ip', 'address')).stdout.includes(WAYS.keepalived.host),
      );
    }
    await until(async () => (await fetch(`http://${WAYS['sidecar proxy'].host}:8379/ready`)).ok);
    return ways;
  }

  async close() {
    await Promise.all(this.#running.splice(0).map((child) => (child.kill(), once(child, 'exit'))));
    await run('umount', '/etc/hosts');
  }

  #write(name, text) {
    const path = join(this.members.directory, name);
    writeFileSync(path, text);
    return path;
  }

  #start(program, ...args) {
    const child = spawn(program, args, { env: { PATH: process.env.PATH, ...this.members.environment } });
    let log = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
    child.on('close', () => {
      if (!child.killed) throw new Error(`${program} ${args.join(' ')} has ended:\n${log}`);
    });
    this.#running.push(child);
  }
}
