/** The ways from an application to three members, with the settings that the manual gives. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run, until } from '../support/harness.mjs';

export const WAYS = {
  'own proxy': { host: '127.0.0.1', port: 6379 },
  'three addresses': { host: 'redis.example', port: 6379 },
  HAProxy: { host: '127.0.0.1', port: 6380 },
  keepalived: { host: '10.0.7.100', port: 6379 },
};

const haproxyText = (hosts) => `
global
  maxconn 200
listen redis
  bind ${WAYS.HAProxy.host}:${WAYS.HAProxy.port}
  mode tcp
  balance first
  timeout connect 500ms
  timeout client 24h
  timeout server 24h
  option redispatch 1
  option httpchk GET /ready
  default-server check port 8379 inter 500ms fall 2 rise 2 on-marked-down shutdown-sessions
${hosts.map((host) => `  server ${host} ${host}:6379\n`).join('')}`;

const keepalivedText = (priority) => `
global_defs {
  vrrp_version 3
  vrrp_garp_master_refresh 1
}
vrrp_script ready {
  script "/usr/bin/curl -sf http://127.0.0.1:8379/ready"
  user nobody
  interval 1
  fall 2
}
vrrp_instance redis {
  interface eth0
  virtual_router_id 79
  priority ${priority}
  advert_int 0.3
  virtual_ipaddress {
    ${WAYS.keepalived.host}/24
  }
  track_script {
    ready
  }
}
`;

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
    ways.#start(process.execPath, members.program, 'serve', '--proxy-only', '--members', hosts.join());
    ways.#start('haproxy', '-db', '-f', ways.#write('haproxy.cfg', haproxyText(hosts)));
    for (const [index, number] of order.entries()) {
      const path = ways.#write(`keepalived${number}`, keepalivedText(150 - 10 * index));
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
    }
    await until(async () =>
      (await run(...members.launcherOf(order[0]), 'ip', 'address')).stdout.includes(WAYS.keepalived.host),
    );
    await until(async () => (await fetch(`http://${WAYS['own proxy'].host}:8379/ready`)).ok);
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
