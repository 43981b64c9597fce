/** `--replica`: prints the replication stream. */
import { CliError } from '../errors.js';
import { showStream } from '../replication-stream-printer.js';
import type { Mode } from './mode.js';
import { ModeConnection } from './mode-connection.js';
import { announce } from './replconf.js';

export const replica: Mode = async (context) => {
  const { platform, terminal } = context;
  const server = await ModeConnection.connect(context);
  await announce(context, server, 'capa', 'eof');
  // An empty filter requests the whole dataset.
  await announce(context, server, 'rdb-filter-only', '');
  const reason = await showStream({ terminal, timers: platform.timers }, server.connection, ['SYNC']);
  throw new CliError(`Error: ${reason}`);
};
