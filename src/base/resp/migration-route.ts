/**
 * What the target of a migration and its proxies tell each other (docs/internals/serve.md#migrations). A proxy sends `MIGRATION ROUTE`
 * on its control connection. It gets the route as JSON, and from then on each change as a push. The route is empty without forwarding,
 * and null at a server that does not lead its group.
 */
import * as v from 'valibot';
import { addressList, parseJson, type Shaped } from '../platform/json-schemas.js';

export const ROUTE_COMMAND = ['MIGRATION', 'ROUTE'] as const;
/** The first element of a push, whose second one is the route. */
export const ROUTE_PUSH = 'migration-route';
/** The error of a closed target whose proxies forward. A proxy sends the refused command again. */
export const FORWARDED_ERROR =
  'MIGRATING This server is closed. The proxies of its group forward clients to the source of the migration.';
/** The client name of a proxy's control connections to the source. */
export const FORWARDER_NAME = 'vedette-proxy';

/** It has no password, because it is stored with the data. A proxy logs in with the password that it has for its group. */
export const sourceShape = v.object({
  /** The sentinels, or without a name the one server. */
  seeds: v.pipe(addressList, v.minLength(1)),
  name: v.nullable(v.string()),
  hasTls: v.boolean(),
  needsLogin: v.boolean(),
});
export type ForwardingSource = Shaped<typeof sourceShape>;

const routeShape = v.object({
  /** Where the clients' commands go. With `none` they wait. */
  destination: v.picklist(['group', 'source', 'none']),
  /** The source to which the proxy keeps a control connection. */
  source: v.nullable(sourceShape),
  /** The destination has all writes of the other side. */
  hasAllWrites: v.boolean(),
  /** Differs after every attempt at a cutover or rollback, so that an unchanged route proves that no fence was set meanwhile. */
  stamp: v.string(),
});
export type MigrationRoute = Shaped<typeof routeShape>;

const reportShape = v.object({
  /** The route that the proxy follows, as it has received it. */
  route: v.string(),
  /** Whether any client still has a link to the source. */
  usesSource: v.boolean(),
  /** The run id of the source's master; null if the proxy has none, for the reason in `problem`. */
  sourceRunId: v.nullable(v.string()),
  problem: v.string(),
});
/** The optional argument of `MIGRATION ROUTE`. */
export type ProxyReport = Shaped<typeof reportShape>;

const proxiesShape = v.object({
  route: v.string(),
  proxies: v.array(v.object({ address: v.string(), report: v.nullable(reportShape) })),
});
/** The reply to `MIGRATION PROXIES`. */
export type ProxyList = Shaped<typeof proxiesShape>;

export function parseRoute(json: string): MigrationRoute | null {
  return parseJson(json, routeShape);
}

export function parseProxyReport(json: string): ProxyReport | null {
  return parseJson(json, reportShape);
}

export function parseProxyList(json: string): ProxyList | null {
  return parseJson(json, proxiesShape);
}
