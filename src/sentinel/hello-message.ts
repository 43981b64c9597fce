/**
 * The format of hello messages, by which the sentinels of a master find each other and spread its configuration.
 *
 * A hello has eight comma-separated fields without escaping. It is not authenticated. Malformed hellos are ignored. An
 * invalid epoch makes a hello malformed, so it cannot spread.
 */
import { parseEpoch, type Epoch } from '../failover/epoch.js';
import { toNodeId, type NodeId } from '../failover/node-ids.js';
import { parsePort } from './instances/address.js';

/**
 * The message that a server of a durable group publishes when it becomes master or is about to stop being it, as does any master after a
 * switchover. It is published on the hello channel, and stock sentinels ignore it.
 */
export const GROUP_CHANGED = 'durable-group-changed';

export interface Hello {
  readonly host: string;
  readonly port: number;
  readonly runId: NodeId;
  readonly currentEpoch: Epoch;
  readonly masterName: string;
  readonly masterHost: string;
  readonly masterPort: number;
  readonly configEpoch: Epoch;
}

const FIELD_COUNT = 8;
const MAX_HELLO_BYTES = 64 * 1024;
/** A valid host or id. It has no spaces, because it appears in events, whose readers split them at spaces. */
const NAME_FORM = /^[^\0- \x7f]{1,255}$/;

export function formatHello(hello: Hello): string {
  return [
    hello.host,
    hello.port,
    hello.runId,
    hello.currentEpoch,
    hello.masterName,
    hello.masterHost,
    hello.masterPort,
    hello.configEpoch,
  ].join(',');
}

/** An empty host counts as malformed too, because it would replace a valid address. */
export function parseHello(payload: string): Hello | null {
  if (payload.length > MAX_HELLO_BYTES) return null;
  const fields = payload.split(',');
  if (fields.length < FIELD_COUNT) return null;
  const [host, portText, runId, currentText] = fields;
  const [masterHost, masterPortText, configText] = fields.slice(-3);
  // There is no escaping: a master's name with commas takes several fields in the middle.
  const masterName = fields.slice(4, -3).join(',');
  const port = parsePort(portText);
  const masterPort = parsePort(masterPortText);
  const currentEpoch = parseEpoch(currentText);
  const configEpoch = parseEpoch(configText);
  if (port === null || masterPort === null || currentEpoch === null || configEpoch === null) return null;
  if (![host, runId, masterHost].every((name) => NAME_FORM.test(name))) return null;
  return {
    host,
    port,
    runId: toNodeId(runId),
    currentEpoch,
    masterName,
    masterHost,
    masterPort,
    configEpoch,
  };
}
