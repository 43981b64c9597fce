/** What `vedette up --tls` prints about its certificates, as text and as JSON. */
import type { Topology } from '../../topologies/topology.js';
import type { OutputPrinter } from '../output-printer.js';

type WithTls = Pick<Topology, 'tls'>;

/** The options of vedette-cli, redis-cli and `vedette discover` for the topology; empty without TLS. */
export function tlsFlagsFor({ tls }: WithTls): string {
  return tls === null ? '' : ` --tls --cacert ${tls.files.ca}`;
}

/** The field of the first JSON object. */
export function tlsField({ tls }: WithTls): object {
  return tls === null ? {} : { tls: tls.files };
}

export function introduceTls(screen: OutputPrinter, { tls }: WithTls): void {
  if (tls === null) return;
  const { ca, cert, key } = tls.files;
  screen.field('CA', ca);
  screen.field('client', cert, key);
}
