/** Iterates over all keys with SCAN. Ctrl-C ends the iteration, not the program. */
import { textFromBytes } from '../../../base/resp/ascii.js';
import { CliError } from '../errors.js';
import type { ModeContext } from './mode.js';
import type { ModeConnection } from './mode-connection.js';

export class KeyspaceWalk {
  /** True after Ctrl-C. */
  isCanceled = false;
  private cursor: string | null = '0';
  private readonly stopListening: () => void;

  constructor(
    private readonly context: ModeContext,
    private readonly server: ModeConnection,
  ) {
    this.stopListening = context.platform.processes.onSignal('SIGINT', () => (this.isCanceled = true));
  }

  /** Returns the next keys, possibly none; null at the end. @throws CliError when the server returns an error */
  async next(): Promise<readonly string[] | null> {
    if (this.cursor === null || this.isCanceled) {
      this.stopListening();
      return null;
    }
    const { pattern, count } = this.context.options.modes;
    const reply = await this.server.request(
      'SCAN',
      this.cursor,
      ...(pattern === null ? [] : ['MATCH', pattern]),
      'COUNT',
      String(count),
    );
    if (reply.type === 'error') throw new CliError(`SCAN error: ${textFromBytes(reply.text)}`);
    if (reply.type !== 'array') throw new CliError('Non ARRAY response from SCAN!');
    const [cursor, keys] = reply.items;
    if (reply.items.length !== 2 || cursor?.type !== 'bulk' || keys?.type !== 'array') {
      throw new CliError('Invalid element count from SCAN!');
    }
    this.cursor = cursor.text === '0' ? null : cursor.text;
    return keys.items.map((key) => (key.type === 'bulk' ? key.text : ''));
  }
}

/** @throws CliError when the server returns an error */
export async function databaseSize(server: ModeConnection): Promise<number> {
  const reply = await server.request('DBSIZE');
  if (reply.type === 'integer') return Number(reply.digits);
  throw new CliError(
    reply.type === 'error'
      ? `Couldn't determine DBSIZE: ${textFromBytes(reply.text)}`
      : 'Non INTEGER response from DBSIZE!',
  );
}
