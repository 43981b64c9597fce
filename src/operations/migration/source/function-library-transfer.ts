/** Gives the source the target's function libraries in a rollback. */
import { quoteBytes, textFromBytes } from '../../../base/resp/ascii.js';
import { formatAddress } from '../../../client/address.js';
import { ReplyError } from '../../../client/reply.js';
import { encodeFunctionsPayload } from '../../../engine/persistence/rdb/dump-payload.js';
import { printable } from '../../../client/printable-text.js';
import type { MigrationContext } from '../context.js';
import { refuse, unavailable } from '../errors.js';
import { KeyReader, mergedLibraries } from './key-reading.js';
import { isOldRedis } from './legacy-redis-versions.js';

/**
 * A fenced server refuses FUNCTION LOAD, even in a script or a transaction. So a read-only script runs the library's code in the
 * server's own Lua, with what the server offers while it loads a library.
 */
const TRIAL_START =
  `local api = { register_function = function() end, log = function() end, setresp = function() end }
for name, value in pairs(redis) do if type(value) ~= 'function' then api[name] = value end end
local alias = nil
if pcall(function() return server end) then alias = api end
local function library(redis, server, ...) `.replaceAll('\n', ' ');
const TRIAL_END = '\nend\nlibrary(api, alias)\nreturn 1';

export class FunctionLibraryTransfer {
  private constructor(
    private readonly context: MigrationContext,
    /** The target's libraries; null if a side does not list them. */
    private readonly wanted: ReadonlyMap<string, string> | null,
    private readonly present: readonly ReadonlyMap<string, string>[],
  ) {}

  static async plan(context: MigrationContext): Promise<FunctionLibraryTransfer> {
    const [present, wanted] = await Promise.all(
      [context.source, context.target].map((side) => KeyReader.with(side, (reader) => reader.libraries())),
    );
    const old = (await context.source.shards()).masters.find(({ info }) => isOldRedis(info));
    if (old !== undefined && mergedLibraries(wanted).size > 0)
      refuse(
        `${formatAddress(old.address)} cannot hold functions before Redis 7.0. Delete them at the target, and run the rollback again.`,
      );
    return new FunctionLibraryTransfer(context, wanted && present && mergedLibraries(wanted), present ?? []);
  }

  get isNeeded(): boolean {
    return this.changed.length > 0 || this.present.some(({ size }) => size !== (this.wanted?.size ?? size));
  }

  private get changed(): [name: string, code: string][] {
    return [...(this.wanted ?? [])].filter(([name, code]) =>
      this.present.some((each) => each.get(name) !== code),
    );
  }

  /** Refuses a library that the source could not load. */
  async validate(): Promise<void> {
    const { source } = this.context;
    for (const { address } of (await source.shards()).masters) {
      for (const [name, code] of this.changed) {
        const script = `#!lua flags=no-writes\n${TRIAL_START}${code.replace(/^#!.*\n/, '')}${TRIAL_END}`;
        const [reply] = await source.servers.pipeline(address, [['EVAL', script, '0']]);
        if (!(reply instanceof ReplyError)) continue;
        const text = `${formatAddress(address)} cannot load the function library ${quoteBytes(name)}: ${shown(reply)}`;
        if (reply.code !== 'ERR') unavailable(text);
        refuse(`${text}. Change or delete it at the target, and run the rollback again.`);
      }
    }
  }

  /** The source must have no fence. Resolves to the reason if a master keeps its former libraries, and otherwise to null. */
  async apply(): Promise<string | null> {
    const { source } = this.context;
    if (!this.isNeeded) return null;
    const payload = encodeFunctionsPayload([...(this.wanted?.values() ?? [])]).latin1Slice();
    let error: string | null = null;
    for (const { address } of (await source.shards()).masters) {
      const [reply] = await source.servers.pipeline(address, [['FUNCTION', 'RESTORE', payload, 'FLUSH']]);
      if (!(reply instanceof ReplyError)) continue;
      error = `${formatAddress(address)} refuses the target's functions: ${shown(reply)}`;
      if (!['ERR', 'NOPERM', 'OOM', 'NOREPLICAS'].includes(reply.code)) unavailable(error);
    }
    return error;
  }
}

function shown({ message }: ReplyError): string {
  return printable(textFromBytes(message).replace(/ script: \w{40}, on .*/, ''));
}
