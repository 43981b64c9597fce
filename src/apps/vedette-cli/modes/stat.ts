/** `--stat`: prints a line of statistics from INFO every second. */
import { infoFields, keyCountIn, type InfoFields } from '../../../client/info.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { CliError } from '../errors.js';
import { humanBytes } from './number-format.js';
import type { Mode } from './mode.js';
import { ModeConnection } from './mode-connection.js';

const DEFAULT_INTERVAL_MS = 1000;
const HEADER_EVERY_LINES = 20;
const HEADER =
  '------- data ------ --------------------- load -------------------- - child -\n' +
  'keys       mem      clients blocked requests            connections          \n';

export const stat: Mode = async (context) => {
  const { terminal, options } = context;
  const server = await ModeConnection.connect(context);
  let earlierRequests = 0;
  for (let line = 0; ; line++) {
    const reply = await server.requestWithRetry('INFO');
    if (reply.type === 'error') throw new CliError(`ERROR: ${textFromBytes(reply.text)}`);
    const info = infoFields(reply.type === 'bulk' || reply.type === 'verbatim' ? reply.text : '');
    const requests = infoNumber(info, 'total_commands_processed');
    if (line % HEADER_EVERY_LINES === 0) terminal.write(HEADER);
    terminal.write(statLine(info, earlierRequests === 0 ? 0 : requests - earlierRequests));
    earlierRequests = requests;
    await server.pause(options.intervalMs > 0 ? options.intervalMs : DEFAULT_INTERVAL_MS);
  }
};

function statLine(info: InfoFields, newRequests: number): string {
  const requests = infoNumber(info, 'total_commands_processed');
  return [
    String(keyCountIn(info)).padEnd(11),
    humanBytes(infoNumber(info, 'used_memory')).padEnd(8),
    ` ${String(infoNumber(info, 'connected_clients')).padEnd(8)}`,
    String(infoNumber(info, 'blocked_clients')).padEnd(8),
    `${requests} (+${newRequests})`.padEnd(19),
    ` ${String(infoNumber(info, 'total_connections_received')).padEnd(12)}`,
    background(info),
    '\n',
  ].join('');
}

function background(info: InfoFields): string {
  if (infoNumber(info, 'loading') !== 0) return 'LOAD';
  const work: string[] = [];
  if (infoNumber(info, 'rdb_bgsave_in_progress') !== 0) work.push('SAVE');
  if (infoNumber(info, 'aof_rewrite_in_progress') !== 0) work.push('AOF');
  return work.join('+');
}

/** Returns 0 for a missing field. */
function infoNumber(info: InfoFields, field: string): number {
  return Number(info.get(field) ?? 0);
}
