/**
 * Servers and the sentinels that monitor them in a simulated world: their start, and the events of the sentinels. It
 * contains no faults and no checks.
 */
import type { FailoverEvent } from '../../../src/failover/events.js';
import type { LogLevel } from '../../../src/base/log/logger.js';
import type { WorldOptions } from '../../../src/base/platform/virtual/index.js';
import type { MemberDefinition } from './simulated-member.js';
import { SimulatedWorld } from './simulated-world.js';

export const SERVER_PORT = 6379;
export const SENTINEL_PORT = 26379;
/** The name of the monitored master. */
export const MASTER_NAME = 'mymaster';

/** A message that a sentinel published. */
export interface Published {
  readonly atMs: number;
  readonly sentinel: string;
  readonly channel: string;
  readonly payload: string;
}

/** Settings for members of any kind. */
export interface MemberSettings {
  /** Further lines of the configuration file. */
  readonly lines?: readonly string[];
  readonly logLevel?: LogLevel;
  readonly clock?: MemberDefinition['clock'];
}

export interface SentinelSettings extends MemberSettings {
  readonly quorum?: number;
  readonly downAfterMs?: number;
  readonly failoverTimeoutMs?: number;
  /** The name of the server that is monitored at first; `server-1` when absent. */
  readonly master?: string;
}

/** @param masterHost null: the server is a master */
export function basicServerLines(masterHost: string | null): string[] {
  return [
    `port ${SERVER_PORT}`,
    'bind *',
    'protected-mode no',
    'save ""',
    'repl-diskless-sync-delay 0',
    'enable-debug-command yes',
    ...(masterHost === null ? [] : [`replicaof ${masterHost} ${SERVER_PORT}`]),
  ];
}

export class SimulatedSentinels extends SimulatedWorld {
  /** All messages that the sentinels published, in order. */
  readonly published: Published[] = [];
  /** All failover events of the sentinels, in order. */
  readonly failoverEvents: FailoverEvent[] = [];

  constructor(options: WorldOptions = {}) {
    super(options);
    this.onComposed.push(({ name }, service) => {
      if (!('sentinel' in service)) return;
      const { events } = service.sentinel;
      events.on('published', (channel, payload) =>
        this.published.push({ atMs: this.nowMs, sentinel: name, channel, payload }),
      );
      events.on('failover', (event) => this.failoverEvents.push(event));
    });
  }

  /** @param masterName null: the server is a master */
  startServer(
    name: string,
    masterName: string | null,
    directives: readonly string[] = [],
    settings: MemberSettings = {},
  ): void {
    const lines = [
      ...basicServerLines(masterName === null ? null : this.hostOf(masterName)),
      ...(this.usesNames ? [`replica-announce-ip ${name}`] : []),
      ...directives,
    ];
    this.add({ name, kind: 'server', port: SERVER_PORT, ...settings, lines });
  }

  startSentinel(name: string, settings: SentinelSettings = {}): void {
    const {
      quorum = 2,
      downAfterMs = 1000,
      failoverTimeoutMs = 10_000,
      lines = [],
      logLevel,
      clock,
    } = settings;
    const master = this.hostOf(settings.master ?? 'server-1');
    const own = [
      '# how this sentinel came about',
      `port ${SENTINEL_PORT}`,
      'bind *',
      `sentinel monitor ${MASTER_NAME} ${master} ${SERVER_PORT} ${quorum}`,
      `sentinel down-after-milliseconds ${MASTER_NAME} ${downAfterMs}`,
      `sentinel failover-timeout ${MASTER_NAME} ${failoverTimeoutMs}`,
      ...(this.usesNames
        ? [
            'sentinel resolve-hostnames yes',
            'sentinel announce-hostnames yes',
            `sentinel announce-ip ${name}`,
          ]
        : []),
      ...lines,
    ];
    this.add({ name, kind: 'sentinel', port: SENTINEL_PORT, lines: own, logLevel, clock });
  }

  /** Waits until the sentinels know all replicas and each other, and all links are up. */
  untilReady(replicas: number, peers: number): void {
    // The condition is checked after every event, so the cheap comparison of counts comes first.
    const names = this.sentinelNames();
    this.until(() => {
      for (const name of names) {
        const master = this.sentinel(name).masters.get(MASTER_NAME);
        if (master === undefined || master.replicas.size !== replicas || master.peers.size !== peers)
          return false;
        for (const { protocol, link } of master.peers.values()) {
          if (protocol === 'unknown' || !link.isComplete) return false;
        }
        for (const { masterLinkUp, link } of master.replicas.values()) {
          if (!masterLinkUp || !link.isComplete) return false;
        }
      }
      return true;
    });
    // Lets the first connections, pings and hellos complete.
    this.advance(500);
  }

  sentinelNames(): string[] {
    return this.runningNames.filter((name) => this.member(name).kind === 'sentinel');
  }
}
