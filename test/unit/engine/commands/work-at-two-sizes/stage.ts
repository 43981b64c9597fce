/** A master with a replica and a target for MIGRATE, or a cluster node, in the build that counts its work. */
import { createLogger } from '../../../../../src/base/log/logger.js';
import type { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import type { Server } from '../../../../../src/engine/server/server.js';
import type { CountedServer } from '../../../../support/counted-server.js';
import { TestClient, type ServerUnderTest } from '../../../../support/test-server.js';

const DIRECTIVES = [
  'protected-mode no',
  'enable-debug-command yes',
  'repl-diskless-sync-delay 0',
  'set-max-intset-entries 64',
  'hash-max-listpack-entries 64',
  'set-max-listpack-entries 64',
  'zset-max-listpack-entries 64',
  'slowlog-log-slower-than -1',
];
const TIME_LIMIT_MS = 10_000;

class Member implements ServerUnderTest {
  readonly logLines: string[] = [];
  readonly host: string;
  server!: Server;
  private readonly operator: TestClient;

  constructor(
    build: CountedServer,
    private readonly world: VirtualWorld,
    name: string,
    directives: readonly string[],
  ) {
    const platform = world.createProcess(name);
    this.host = platform.host.address;
    const config = new build.ServerConfig(platform.processes);
    for (const [directive, ...words] of [...DIRECTIVES, ...directives].map((line) => line.split(' '))) {
      config.configure(directive, words);
    }
    const sink = { write: (line: string) => void this.logLines.push(line) };
    const logs = { standardOutput: () => sink, standardError: () => sink, file: () => sink };
    const { clock, processes } = platform;
    const log = createLogger({
      platform: { clock, processes, logs },
      level: 'warning',
      file: '',
      role: 'M',
      format: 'redis',
    });
    const lines = { renamedCommands: [], users: [], sentinel: [], annotations: [], warnings: [] };
    let isReady = false;
    build.startService(
      build.composeDataServer,
      { platform, config, log, lines },
      {
        onComposed: ({ server }) => (this.server = server),
        onReady: () => (isReady = true),
        onFailure: (problem) => {
          throw new Error(problem);
        },
      },
    );
    world.runUntil(() => isReady, TIME_LIMIT_MS);
    this.operator = this.connect();
  }

  connect(): TestClient {
    return TestClient.connect(this);
  }

  digest(): unknown {
    return [
      this.operator.call('DEBUG', 'DIGEST'),
      [...(this.server.ports.scripting.functions?.sources() ?? [])].sort(),
    ];
  }

  endTurn(): void {
    this.world.advance(0);
  }
}

export class Stage {
  readonly master: Member;
  /** Null beside a cluster node. */
  readonly replica: Member | null = null;
  readonly target: Member;
  private readonly world: VirtualWorld;

  constructor(build: CountedServer, isCluster: boolean) {
    this.world = new build.VirtualWorld({ seed: 1 });
    this.master = new Member(build, this.world, 'master', isCluster ? ['cluster-enabled yes'] : []);
    this.target = new Member(build, this.world, 'target', []);
    if (isCluster) return;
    const replica = new Member(build, this.world, 'replica', [`replicaof ${this.master.host} 6379`]);
    this.replica = replica;
    this.until(() => replica.server.info.render(['replication']).includes('master_link_status:up'));
  }

  until(condition: () => boolean): void {
    this.world.runUntil(condition, TIME_LIMIT_MS);
  }

  /** Waits until the replica has executed all writes. */
  settle(): void {
    const { master, replica } = this;
    if (replica !== null)
      this.until(() => replica.server.propagation.streamOffset === master.server.propagation.streamOffset);
  }
}
