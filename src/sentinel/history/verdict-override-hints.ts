/** The texts that tell an operator how to override a sentinel's verdict on a server. */

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export function promotionOverride(masterName: string): string {
  return `SENTINEL FAILOVER ${masterName} ACCEPT-LOSS overrides that`;
}

export function overrideFor(
  kind: 'ahead' | 'foreign' | 'unknown',
  masterName: string,
  server: Endpoint,
  master: Endpoint,
): string {
  const replace = `To replace its data by the master's, send it REPLICAOF ${master.host} ${master.port}`;
  const forget = `To remove it from the group, send SENTINEL FORGET ${masterName} ${server.host} ${server.port} to each sentinel`;
  if (kind === 'ahead')
    return `To make it the master, send SENTINEL FAILOVER ${masterName} ACCEPT-LOSS. ${replace}`;
  return kind === 'foreign' ? forget : replace;
}
