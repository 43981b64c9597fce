/**
 * Derives the route of the proxies from the migration record, pushes it to them, and keeps their reports for `vedette migrate`.
 * Only a server that leads its group states a route, because the record of one that is loading or waits for an election may be outdated.
 */
import { parseJson } from '../../base/platform/json-schemas.js';
import {
  parseProxyReport,
  parseRoute,
  ROUTE_PUSH,
  sourceShape,
  type MigrationRoute,
  type ProxyList,
  type ProxyReport,
} from '../../base/resp/migration-route.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import { addressOf } from '../../engine/server/clients/clients.js';
import type { CommandSpec } from '../../engine/server/dispatch/command.js';
import type { MigrationRecord } from './migration-record.js';

function routeOf(record: MigrationRecord): MigrationRoute | null {
  const { phase, forwardsTo, trial, probing, operation, undone, unfenced } = record;
  const source = forwardsTo === undefined ? null : parseJson(forwardsTo, sourceShape);
  if (source === null) return null;
  const stamp = operation ?? undone ?? '';
  if (trial !== undefined) return { destination: 'group', source, hasAllWrites: false, stamp };
  if (phase === 'complete') {
    const hasAllWrites = unfenced === undefined;
    return { destination: 'group', source: probing === undefined ? null : source, hasAllWrites, stamp };
  }
  const isAtSource = phase === 'rolled-back' || (phase === 'importing' && operation === undefined);
  return { destination: isAtSource ? 'source' : 'none', source, hasAllWrites: isAtSource, stamp };
}

export class RoutePublisher {
  /** Null while this server does not lead. */
  private json: string | null = null;
  /** The control connections of the proxies. */
  private readonly reports = new Map<Client, ProxyReport | null>();

  /** @param currentRecord returns null while this server does not lead */
  constructor(private readonly currentRecord: () => MigrationRecord | null) {}

  /** Why a proxy cannot use the source although its clients belong there; empty if all can. */
  get problem(): string {
    if (parseRoute(this.json ?? '')?.destination !== 'source') return '';
    const failed = this.list().proxies.find(
      ({ report }) => report?.route === this.json && report.sourceRunId === null,
    );
    return failed === undefined ? '' : `${failed.address}: ${failed.report?.problem}`;
  }

  publish(): void {
    const record = this.currentRecord();
    const route = record && routeOf(record);
    const json = record && (route === null ? '' : JSON.stringify(route));
    if (json === this.json) return;
    this.json = json;
    if (json === null) return;
    for (const client of this.connections()) {
      // A proxy that has reported no route has none to give up, so an ordinary failover pushes nothing.
      if (json === '' && this.reports.get(client) === null) continue;
      client.reply.arrayHeader(2);
      client.reply.bulk(ROUTE_PUSH);
      client.reply.bulk(json);
      client.scheduleFlush();
    }
  }

  commandSpecs(): CommandSpec[] {
    const common = { since: '7.2.0', group: 'server' };
    return [
      {
        name: 'route',
        syntax: '[report]',
        summary: 'Tells a proxy where its clients belong, now and after each change.',
        arity: -2,
        // With `no_auth` ACL rules do not apply, because a sidecar may have any user. The handler checks the login instead.
        flags: ['no_auth', 'noscript', 'no_multi', 'loading', 'stale', 'allow_busy', 'skip_monitor'],
        handler: (client, request) => this.subscribe(client, request),
        ...common,
      },
      {
        name: 'proxies',
        summary: 'Returns the route, and the last report of each proxy.',
        arity: 2,
        flags: ['readonly', 'admin', 'noscript'],
        handler: ({ reply }) => reply.bulk(JSON.stringify(this.list())),
        ...common,
      },
    ];
  }

  private subscribe(client: Client, request: Request): void {
    const { reply, server } = client;
    server.clients.applications.onProxyCommand(client);
    if (client.needsAuthentication) return reply.error('NOAUTH Authentication required.');
    const report = request.count === 3 ? parseProxyReport(request.text(2)) : null;
    if (request.count > 2 && report === null) return reply.error('ERR syntax error');
    this.publish();
    if (!this.reports.has(client)) this.forgetClosed();
    this.reports.set(client, report ?? this.reports.get(client) ?? null);
    if (this.json === null) reply.nullBulk();
    else reply.bulk(this.json);
  }

  private list(): ProxyList {
    this.publish();
    const proxies = this.connections().map((client) => ({
      address: addressOf(client.connection, 'remote'),
      report: this.reports.get(client) ?? null,
    }));
    return { route: this.json ?? '', proxies };
  }

  private connections(): Client[] {
    this.forgetClosed();
    return [...this.reports.keys()];
  }

  private forgetClosed(): void {
    for (const client of this.reports.keys()) if (client.closed) this.reports.delete(client);
  }
}
