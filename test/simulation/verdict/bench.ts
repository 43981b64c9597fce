/** A sentinel group or a cluster in virtual time, with an operator, a client, and `vedette status`. */
import { ClientConnection } from '../../../src/client/connection.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import { assess } from '../../../src/operations/monitoring/model/assess-topology.js';
import type { Status } from '../../../src/operations/monitoring/model/status.js';
import {
  DEFAULT_TIMEOUT_MS,
  TopologySurvey,
  type Target,
} from '../../../src/operations/monitoring/reading/topology-survey.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { keySlot, SLOT_COUNT } from '../../../src/base/resp/key-slot.js';
import { SimulatedWorld } from '../../simulator/world/simulated-world.js';

export interface Layout {
  readonly mode: 'sentinel' | 'cluster';
  readonly isDurable: boolean;
  readonly isFast: boolean;
  readonly replicas: number;
  /** Sentinels, or masters. */
  readonly voters: number;
  /** `users`: sentinels and replicas have users of their own, with the documented rights. */
  readonly login: 'none' | 'password' | 'users';
  /** The members are spread over so many hosts; null: each has its own. */
  readonly hosts: number | null;
}

export const NAME = 'mymaster';
export const PASSWORD = 'secret';
export const TIMEOUT_MS = 1000;
/** The keys with this tag are in the first shard of every cluster. */
const TAG = '{06S}';
const SLOT = keySlot(TAG) as Slot;
const SENTINEL_RIGHTS =
  '&__sentinel__:hello +ping +info +publish +subscribe +client|setname +client|kill +multi +exec +slaveof +config|rewrite +script|kill +failover +client|list +acl|dryrun';

export class Bench {
  readonly world: SimulatedWorld;
  /** The first master, then its replicas. */
  readonly servers: readonly string[];
  /** The sentinels, or the other masters. */
  readonly voters: readonly string[];
  /** The login of `vedette status` at the servers. */
  observerLogin: { username?: string; password?: string };
  private readonly processes: Record<'admin' | 'client' | 'status', VirtualProcess>;
  private readonly adminConnections = new Map<string, ClientConnection>();

  constructor(
    readonly layout: Layout,
    seed: number,
  ) {
    const numbered = (prefix: string, count: number) =>
      Array.from({ length: count }, (_, i) => `${prefix}-${i + 1}`);
    this.world = new SimulatedWorld({ seed });
    // A mistake may keep a member from starting again.
    this.world.onStartFailure = () => undefined;
    this.servers = numbered('server', layout.replicas + 1);
    this.voters =
      layout.mode === 'sentinel'
        ? numbered('sentinel', layout.voters)
        : numbered('master', layout.voters - 1);
    this.observerLogin = layout.login === 'none' ? {} : { password: PASSWORD };
    const process = (name: string) => this.world.virtualWorld.createProcess(name);
    this.processes = { admin: process('admin'), client: process('client'), status: process('status') };
  }

  get names(): string[] {
    return [...this.servers, ...this.voters];
  }

  get network() {
    return this.world.virtualWorld.network;
  }

  /** Starts all members, and waits until a failover would work. */
  start(linesOf: (name: string) => readonly string[]): void {
    const { world, layout } = this;
    for (const name of this.names) {
      const kind = name.startsWith('sentinel') ? 'sentinel' : 'server';
      const own = kind === 'sentinel' ? this.sentinelLines() : this.serverLines(name);
      const port = this.portOf(name);
      const lines = [`port ${port}`, 'bind *', 'protected-mode no', 'hz 2', ...own, ...linesOf(name)];
      if (layout.mode === 'cluster') this.hostOf(name).disk.put(`/${name}/nodes.conf`, this.nodesFile(name));
      world.add({ name, host: this.hostOf(name).name, kind, port, lines, logLevel: 'nothing' });
      if (name === this.servers.at(-1) && layout.mode === 'sentinel') world.advance(100);
    }
    world.advance(2500);
  }

  hostOf(name: string) {
    const { hosts, mode } = this.layout;
    const index = this.servers.includes(name)
      ? this.servers.indexOf(name)
      : this.voters.indexOf(name) + Number(mode === 'cluster');
    return this.world.virtualWorld.host(hosts === null ? name : `host-${index % hosts}`);
  }

  portOf(name: string): number {
    return 7000 + this.names.indexOf(name);
  }

  addressOf(name: string): string {
    return `${this.hostOf(name).address}:${this.portOf(name)}`;
  }

  isResponsive(name: string): boolean {
    const { isRunning, isPaused } = this.world.member(name);
    return isRunning && !isPaused;
  }

  /** Sends a command as the operator, who stays logged in. A member that does not run is left out. */
  call(name: string, ...args: readonly (string | number)[]): Reply {
    if (!this.isResponsive(name)) return null;
    if (this.adminConnections.get(name)?.isClosed !== false)
      this.adminConnections.set(name, this.connect('admin', name));
    return this.ask(this.adminConnections.get(name)!, args);
  }

  /** The server that the latest configuration names as the master. */
  get master(): string | null {
    const { world } = this;
    const claims =
      this.layout.mode === 'sentinel'
        ? this.views.map(({ configEpoch, currentAddress }) => ({
            epoch: configEpoch,
            name: this.names[currentAddress.port - 7000],
          }))
        : this.servers
            .filter((name) => this.isResponsive(name))
            .map((name) => ({ name, myself: world.cluster(name).view.myself }))
            .filter(({ myself }) => myself.isMaster && myself.slots.has(SLOT))
            .map(({ name, myself }) => ({ name, epoch: myself.configEpoch }));
    return claims.sort((a, b) => Number(b.epoch - a.epoch)).at(0)?.name ?? null;
  }

  /** Sends a command as a new client does. Like redis-py it avoids a master that the sentinels hold to be down. */
  asClient(command: string, key: string, ...rest: readonly string[]): Reply {
    const { master, views } = this;
    const suspecting = views.filter(({ suspected }) => suspected).length;
    if (master === null || 2 * suspecting > views.length) return new ReplyError('NOMASTER');
    const connection = this.connect('client', master);
    const reply = this.ask(connection, [command, TAG + key, ...rest]);
    connection.close();
    return reply;
  }

  /** As {@link asClient}, for a client that does not ask whether the sentinels suspect the master. */
  takesDirectWrite(): boolean {
    const { master } = this;
    if (master === null) return false;
    const connection = this.connect('client', master);
    const reply = this.ask(connection, ['SET', `${TAG}direct`, '1']);
    connection.close();
    return reply === 'OK';
  }

  hasKey(name: string, key: string): boolean {
    return this.call(name, 'EXISTS', TAG + key) === 1;
  }

  /** @param named the instances whose addresses the operator gives */
  targetOf(named = this.layout.mode === 'sentinel' ? this.voters : this.names): Target {
    return {
      mode: this.layout.mode,
      seeds: named.map((name) => ({ host: this.hostOf(name).address, port: this.portOf(name) })),
      name: null,
      serverCredentials: this.observerLogin,
      sentinelCredentials: {},
      timeoutMs: DEFAULT_TIMEOUT_MS,
    };
  }

  async status(target = this.targetOf()): Promise<Status> {
    const survey = this.survey(target);
    return this.statusOf(survey).finally(() => survey.close());
  }

  /** A survey that stays open remembers the instances, as that of `vedette watch` does. */
  survey(target = this.targetOf()): TopologySurvey {
    return new TopologySurvey(this.processes.status, target);
  }

  async statusOf(survey: TopologySurvey): Promise<Status> {
    const progress = { isDone: false };
    const readings = survey.readAll().finally(() => (progress.isDone = true));
    for (let turns = 0; !progress.isDone; turns++) {
      this.world.advance(turns < 100 ? 2 : 10);
      // The survey is written with promises, which go on between the events of the world.
      await new Promise(setImmediate);
    }
    return assess(await readings, ['vedette-cli']);
  }

  private get views() {
    if (this.layout.mode === 'cluster') return [];
    const running = this.voters.filter((name) => this.isResponsive(name));
    return running.flatMap((name) => this.world.sentinel(name).masters.get(NAME) ?? []);
  }

  private connect(who: 'admin' | 'client', name: string): ClientConnection {
    const address = { host: this.hostOf(name).address, port: this.portOf(name) };
    const connection = new ClientConnection(this.processes[who], { address, callTimeoutMs: TIMEOUT_MS });
    if (this.layout.login !== 'none') connection.ask(['AUTH', PASSWORD], () => undefined);
    return connection;
  }

  private ask(connection: ClientConnection, args: readonly (string | number)[]): Reply {
    const replies: Reply[] = [];
    connection.ask(args.map(String), (error, reply) =>
      replies.push(error ? new ReplyError(error.message) : reply),
    );
    this.world.until(() => replies.length > 0);
    return replies[0];
  }

  private serverLines(name: string): string[] {
    const { mode, login, isDurable, isFast } = this.layout;
    const [first] = this.servers;
    const lines = ['save ""', 'repl-diskless-sync-delay 0', 'enable-debug-command yes'];
    if (login !== 'none') lines.push(`requirepass ${PASSWORD}`, `masterauth ${PASSWORD}`);
    if (login === 'users') {
      lines.push(`user sentinel on >${PASSWORD} ${SENTINEL_RIGHTS}`, 'masteruser replica');
      lines.push(`user replica on >${PASSWORD} +psync +replconf +ping`);
    }
    if (isDurable && this.servers.includes(name)) lines.push('min-replicas-to-acknowledge 1');
    if (mode === 'sentinel')
      return name === first ? lines : [...lines, `replicaof ${this.addressOf(first).replace(':', ' ')}`];
    if (isFast) lines.push('cluster-election-delay fast', 'cluster-down-when-refused yes');
    // The other masters have no replicas, which keeps a case cheap. So their loss must not stop the first shard.
    return [
      ...lines,
      'cluster-enabled yes',
      `cluster-node-timeout ${TIMEOUT_MS}`,
      'cluster-require-full-coverage no',
    ];
  }

  private sentinelLines(): string[] {
    const { login, isFast, voters } = this.layout;
    const settings = [
      `down-after-milliseconds ${NAME} ${TIMEOUT_MS}`,
      `failover-timeout ${NAME} ${3 * TIMEOUT_MS}`,
      ...(login === 'none' ? [] : [`auth-pass ${NAME} ${PASSWORD}`]),
      ...(login === 'users' ? [`auth-user ${NAME} sentinel`] : []),
      ...(isFast ? [`down-when-refused ${NAME} yes`] : []),
    ];
    const monitor = `monitor ${NAME} ${this.addressOf(this.servers[0]).replace(':', ' ')} ${Math.floor(voters / 2) + 1}`;
    return [monitor, ...settings].map((line) => `sentinel ${line}`);
  }

  idOf(name: string): string {
    return String(this.portOf(name)).repeat(10);
  }

  private nodesFile(owner: string): string {
    const masters = [this.servers[0], ...this.voters];
    const lines = this.names.map((name) => {
      const index = masters.indexOf(name);
      const bound = (at: number): number => Math.floor((SLOT_COUNT * at) / masters.length);
      const role =
        index < 0
          ? `slave ${this.idOf(masters[0])} 0 0 1 connected`
          : `master - 0 0 ${index + 1} connected ${bound(index)}-${bound(index + 1) - 1}`;
      return `${this.idOf(name)} ${this.addressOf(name)}@${this.portOf(name) + 10_000} ${name === owner ? 'myself,' : ''}${role}`;
    });
    return `${lines.join('\n')}\nvars currentEpoch ${masters.length} lastVoteEpoch 0\n`;
  }
}
