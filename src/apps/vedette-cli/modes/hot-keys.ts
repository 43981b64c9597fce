/** `--hotkeys`: finds the most used keys. The server must count accesses (maxmemory-policy *lfu). */
import { quoteBytes, textFromBytes } from '../../../base/resp/ascii.js';
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { CliError } from '../errors.js';
import { percentage } from './number-format.js';
import { databaseSize, KeyspaceWalk } from './keyspace-walk.js';
import type { Mode, ModeContext } from './mode.js';
import { ModeConnection } from './mode-connection.js';

const MAX_KEYS_SHOWN = 16;
const REPORT_EVERY_KEYS = 1_000_000;
/** With `-i`, the program pauses after this many SCANs. */
const PAUSE_EVERY_SCANS = 100;

export const hotKeys: Mode = async (context) => {
  const { terminal, options } = context;
  const server = await ModeConnection.connect(context);
  const walk = new KeyspaceWalk(context, server);
  const keyCount = await databaseSize(server);
  const ranking = new HotKeyRanking();
  terminal.write(
    '\n# Scanning the entire keyspace to find hot keys as well as\n' +
      '# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec\n' +
      '# per 100 SCAN commands (not usually needed).\n\n',
  );
  let [sampled, scans, progress] = [0, 0, ''];
  for (let keys = await walk.next(); keys !== null; keys = await walk.next()) {
    progress = `[${percentage(sampled, keyCount)}]`;
    const replies = await server.requestAll(keys.map((key) => ['OBJECT', 'FREQ', key]));
    keys.forEach((key, index) => {
      const uses = usesOf(context, key, replies[index]!);
      sampled++;
      if (sampled % REPORT_EVERY_KEYS === 0) terminal.write(`${progress} Sampled ${sampled} keys so far\n`);
      if (!ranking.offer(quoteBytes(key), uses)) return;
      terminal.write(`${progress} Hot key '${quoteBytes(key)}' found so far with counter ${uses}\n`);
    });
    if (options.intervalMs > 0 && ++scans % PAUSE_EVERY_SCANS === 0) await server.pause(options.intervalMs);
  }
  const found = ranking.hottestFirst
    .map(({ key, uses }) => `hot key found with counter: ${uses}\tkeyname: ${key}\n`)
    .join('');
  const prefix = walk.isCanceled ? `${progress} ` : '';
  terminal.write(`\n-------- summary -------\n\n${prefix}Sampled ${sampled} keys in the keyspace!\n${found}`);
  server.close();
  return 0;
};

/** @throws CliError when the server does not count accesses */
function usesOf({ terminal }: ModeContext, key: string, reply: WireReply): number {
  if (reply.type === 'integer') return Number(reply.digits);
  if (reply.type === 'error') throw new CliError(`Error: ${textFromBytes(reply.text)}`);
  terminal.writeError(`Warning: OBJECT freq on '${quoteBytes(key)}' failed (may have been deleted)\n`);
  return 0;
}

interface HotKey {
  readonly key: string;
  readonly uses: number;
}

/** The most used keys so far. Among equal keys the first one found ranks higher. */
export class HotKeyRanking {
  /** The hottest keys in ascending order of their counts. Among equal keys the last one found comes first. */
  private readonly kept: HotKey[] = [];

  get hottestFirst(): readonly HotKey[] {
    return this.kept.toReversed();
  }

  /** Adds a key if it belongs to the most used ones. Returns whether it does. */
  offer(key: string, uses: number): boolean {
    const position = this.kept.findIndex((other) => other.uses >= uses);
    const cooler = position === -1 ? this.kept.length : position;
    const isFull = this.kept.length === MAX_KEYS_SHOWN;
    if (uses === 0 || (isFull && cooler === 0)) return false;
    this.kept.splice(cooler, 0, { key, uses });
    if (isFull) this.kept.shift();
    return true;
  }
}
