/** Runs the commands and programs for master discovery, with ioredis and node-redis, while a master hangs. */
import { spawn, type ChildProcess } from 'node:child_process';
import { afterAll, describe, expect, test } from 'vitest';
import { startCluster, startSentinelTopology } from '../../src/index.js';
import { exampleOf, GuideProject, shellBlocks } from '../support/documentation.js';

const PAGE = 'docs/clients.md#master-discovery';
const LIMIT_MS = 60_000;
const TEST_LIMIT_MS = 240_000;
const project = new GuideProject();
const running: RunningProgram[] = [];

afterAll(() => {
  for (const program of running) program.end();
  project.remove();
});

/** A program or command of the page that runs until the test ends it. */
class RunningProgram {
  private output = '';
  private readonly child: ChildProcess;
  private onOutput: () => void = () => undefined;

  constructor(command: string, ...args: string[]) {
    this.child = spawn(command, args, { cwd: project.directory, env: project.environment() });
    for (const stream of [this.child.stdout!, this.child.stderr!]) {
      stream.on('data', (chunk: Buffer) => {
        this.output += chunk.toString();
        this.onOutput();
      });
    }
    running.push(this);
  }

  static of(name: string, text: string): RunningProgram {
    return new RunningProgram(process.execPath, project.write(`${name}.js`, text));
  }

  /** Resolves when the program has printed something. */
  says(pattern: RegExp): Promise<void> {
    return new Promise((resolve, reject) => {
      const limit = setTimeout(() => reject(new Error(`no ${pattern} in\n${this.output}`)), LIMIT_MS);
      this.onOutput = (): void => {
        if (!pattern.test(this.output)) return;
        clearTimeout(limit);
        resolve();
      };
      this.onOutput();
    });
  }

  /** Resolves to the output when the program has exited with status 0. */
  ends(): Promise<string> {
    return new Promise((resolve, reject) => {
      this.child.on('close', (status) => {
        if (status === 0) resolve(this.output);
        else reject(new Error(`status ${status}\n${this.output}`));
      });
    });
  }

  end(): void {
    this.child.kill('SIGKILL');
  }
}

/** Writes continuously with the client of the example, and prints the port of the server that accepts the writes. */
const WRITE = `
setInterval(async () => {
  try {
    const info = await write();
    console.log('wrote at', /tcp_port:([0-9]+)/.exec(info)[1], '.');
  } catch {}
}, 50);
`;
const CLUSTER_COMMANDS = `
vedette discover --cluster 127.0.0.1:7000 --cluster 127.0.0.1:7001
vedette discover --cluster 127.0.0.1:7000 --key user:1
vedette discover --cluster 127.0.0.1:7000 --slot 3999 --watch --json
`;
const CLUSTER_DISCOVERY = `
import { ClusterDiscovery } from 'vedette/client';

const discovery = new ClusterDiscovery({
  nodes: [
    { host: '10.0.0.1', port: 7000 },
    { host: '10.0.0.2', port: 7000 },
  ],
  livenessPing: { intervalMs: 100, deadlineMs: 500 },
});
discovery.on('master', (master, previous) => console.log(\`slots \${master.name}:\`, master.address));
discovery.on('lost', (master, reason) => console.error(\`slots \${master.name}:\`, reason.message));
discovery.start();
discovery.moved(3999, { host: '10.0.0.2', port: 7000 });
`;
/** How each library follows the events. docs/reference/library.md describes that for a cluster. */
const CLIENTS = {
  'sentinel ioredis': exampleOf(PAGE, 'sentinel ioredis'),
  'sentinel node-redis': `
import { createClient } from 'redis';

let redis;
discovery.on('master', ({ address }) => {
  redis = createClient({ socket: { ...address, reconnectStrategy: false } });
  redis.on('error', () => {});
  redis.connect().catch(() => {});
});
discovery.on('lost', () => {
  if (redis.isOpen) redis.destroy();
});
`,
  'cluster ioredis': `
import { Cluster } from 'ioredis';

const redis = new Cluster((await discovery.resolveAll()).map(({ address }) => address));
redis.on('error', () => {});
discovery.on('lost', ({ address }) => {
  for (const node of redis.nodes('all')) {
    if (node.options.host === address.host && node.options.port === address.port) node.disconnect();
  }
});
discovery.on('master', () => redis.refreshSlotsCache());
`,
  'cluster node-redis': `
import { createCluster } from 'redis';

let redis;
async function open() {
  const masters = await discovery.resolveAll();
  redis = createCluster({ rootNodes: masters.map(({ address }) => ({ socket: address })) });
  redis.on('error', () => {});
  await redis.connect();
}
await open();
discovery.on('lost', () => {
  if (redis.isOpen) redis.destroy();
});
discovery.on('master', (master, previous) => {
  if (previous !== null) open().catch((error) => console.error(error.message));
});
`,
};
const WRITERS = {
  'sentinel ioredis': `const write = async () => (await redis.set('key', '1'), redis.info('server'));`,
  'sentinel node-redis': `const write = async () => (await redis.set('key', '1'), redis.info('server'));`,
  'cluster ioredis': `const write = async () => {
    await redis.set('key', '1');
    const [master] = redis.slots[12539];
    return 'tcp_port:' + master.split(':')[1];
  };`,
  'cluster node-redis': `const write = async () => {
    await redis.set('key', '1');
    return 'tcp_port:' + redis.slots[12539].master.port;
  };`,
};

/** Long enough that a busy machine does not count as a hanging master. */
const TIMEOUTS = 'deadlineMs: 3000 }, masterTimeoutMs: 20_000';

/**
 * An example of the page with real addresses.
 * @param timeoutOption the option for the timeout of a sentinel or node
 */
function reachable(example: string, ports: readonly number[], timeoutOption: string): string {
  let index = 0;
  return example
    .replace(/\{ host: '10[^}]*\}/g, () => `{ host: '127.0.0.1', port: ${ports[index++ % ports.length]} }`)
    .replace('deadlineMs: 500 }', `${TIMEOUTS}, ${timeoutOption}: 5000`);
}

/** The commands of one code block, with real ports. */
function commandsOf(block: string, ports: Readonly<Record<number, number>>): string[] {
  return block
    .trim()
    .split('\n')
    .map(
      (line) =>
        `${line.replace(/127\.0\.0\.1:(\d+)/g, (_, port) => `127.0.0.1:${ports[Number(port)]}`)} --timeout 20000`,
    );
}

// Both tests mostly wait for timeouts, so they run at the same time.
describe.concurrent('with sentinels', { timeout: TEST_LIMIT_MS }, () => {
  test('the programs follow the failover from a hanging master, and the commands print the new one', async () => {
    await using topology = await startSentinelTopology({ downAfterMs: 2000 });
    const ports = topology.sentinels.map(({ port }) => port);
    const discovery = reachable(exampleOf(PAGE, 'sentinel'), ports, 'sentinelTimeoutMs');
    const programs = (['sentinel ioredis', 'sentinel node-redis'] as const).map((name) =>
      RunningProgram.of(name, `${discovery}${CLIENTS[name]}${WRITERS[name]}${WRITE}`),
    );
    const [once, watch] = commandsOf(shellBlocks(PAGE)[0], { 26379: ports[0]!, 26380: ports[1]! }) as [
      string,
      string,
    ];
    const master = await topology.master();
    expect(await new RunningProgram('sh', '-c', once).ends()).toBe(`127.0.0.1:${master.port}\n`);
    const watching = new RunningProgram('sh', '-c', `exec ${watch}`);
    await watching.says(new RegExp(`"event":"master".*"port":${master.port},`));
    for (const program of programs) await program.says(new RegExp(`wrote at ${master.port} `));

    await topology.settled();
    master.pause();
    const successor = await topology.waitForFailover(LIMIT_MS);
    for (const program of programs) await program.says(new RegExp(`wrote at ${successor.port} `));
    await watching.says(new RegExp(`"event":"master".*"port":${successor.port},`));
  });
});

describe.concurrent('in a cluster', { timeout: TEST_LIMIT_MS }, () => {
  test('the programs follow the failover in a cluster, and the commands print the masters', async () => {
    await using cluster = await startCluster({ nodeTimeoutMs: 2000 });
    const ports = cluster.nodes.map(({ port }) => port);
    const program = CLUSTER_DISCOVERY;
    const discovery = reachable(program, ports, 'nodeTimeoutMs');
    const programs = (['cluster ioredis', 'cluster node-redis'] as const).map((name) =>
      RunningProgram.of(name, `${discovery}${CLIENTS[name]}${WRITERS[name]}${WRITE}`),
    );
    const commands = commandsOf(CLUSTER_COMMANDS, { 7000: ports[0]!, 7001: ports[1]! });
    const [all, ofKey, watch] = commands as [string, string, string];
    const masters = cluster.nodes.slice(0, 3).map(({ port }) => `127.0.0.1:${port}`);
    const said = await new RunningProgram('sh', '-c', all).ends();
    expect(
      said
        .trim()
        .split('\n')
        .map((line) => line.split('  ')[0]),
    ).toEqual(masters);
    const userMaster = await cluster.master('user:1');
    expect(await new RunningProgram('sh', '-c', ofKey).ends()).toBe(`127.0.0.1:${userMaster.port}\n`);
    const watching = new RunningProgram('sh', '-c', `exec ${watch}`);
    await watching.says(/"event":"master".*"name":"0-5460"/);
    const master = await cluster.master('key');
    for (const each of programs) await each.says(new RegExp(`wrote at ${master.port} `));

    await cluster.settled();
    master.pause();
    const successor = await cluster.waitForFailover(LIMIT_MS);
    for (const each of programs) await each.says(new RegExp(`wrote at ${successor.port} `));
  });
});
