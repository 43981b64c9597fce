/** What `vedette up --tls` tells about its certificates: to a person, to a command and to a program. */
import type { Topology } from '../../topologies/topology.js';
import type { Screen } from '../screen.js';

type WithTls = Pick<Topology, 'tls'>;

/** The options of vedette-cli, redis-cli and `vedette discover` for the topology; empty without TLS. */
export function tlsFlagsFor({ tls }: WithTls): string {
  return tls === null ? '' : ` --tls --cacert ${tls.files.ca}`;
}

/** Environment variables for a command that --exec runs. */
export function tlsEnvironment({ tls }: WithTls): Record<string, string> {
  if (tls === null) return {};
  const { ca, cert, key } = tls.files;
  return { VEDETTE_TLS_CA: ca, VEDETTE_TLS_CERT: cert, VEDETTE_TLS_KEY: key };
}

/** The field of the first JSON object. */
export function tlsField({ tls }: WithTls): object {
  return tls === null ? {} : { tls: tls.files };
}

export function introduceTls(screen: Screen, { tls }: WithTls): void {
  if (tls === null) return;
  const { ca, cert, key } = tls.files;
  screen.field('CA', ca);
  screen.field('client', cert, key);
}
