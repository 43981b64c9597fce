/**
 * Writes into a source without opening it to its clients. One transaction removes the fence, runs the writes, and sets the fence
 * again. The writes are in a script, because a fenced server refuses to queue them.
 */
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { Request } from '../../../base/resp/request.js';
import { FENCE } from '../../../instance/administration/unsafe-config-values.js';
import { describeWrite } from '../../../instance/migration/write-batch.js';
import { itemsOf, textOf, type TargetLink } from '../../backup/restoring/target-link.js';
import type { Args } from '../../backup/taking/source-connections.js';
import type { BatchSink } from '../copying/snapshot-key-batches.js';
import { forOldRedis } from './legacy-redis-versions.js';

/**
 * In ARGV each command is preceded by its number of arguments. The script returns the index and the error of the first command that fails.
 */
const SCRIPT = `local at, index = 1, 0
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  local reply = redis.pcall(unpack(ARGV, at + 1, last))
  if type(reply) == 'table' and reply.err then return {index, reply.err} end
  at, index = last + 1, index + 1
end
return {}`;

export class FencedWriter implements BatchSink {
  /** @param fence the commands that set the fence; null for a source whose writers the operator has stopped instead */
  constructor(
    private readonly link: TargetLink,
    private readonly fence: readonly Args[] | null,
    private readonly needsOldForms: boolean,
  ) {}

  async send(batch: Buffer): Promise<void> {
    const request = new Request();
    const commands: Args[] = [];
    const starts: number[] = [];
    for (let at = 0; request.locate(batch, at, batch.length); at = request.end) {
      for (const args of this.needsOldForms ? forOldRedis(request.texts()) : [request.texts()]) {
        commands.push(args);
        starts.push(at);
      }
    }
    const [index, error] = await (this.fence === null
      ? this.sendPlain(commands)
      : this.sendInScript(commands, this.fence));
    if (error === undefined) return;
    request.locate(batch, starts[index] ?? 0, batch.length);
    throw this.link.refusal(textOf(error), describeWrite(undefined, request));
  }

  private async sendPlain(commands: readonly Args[]): Promise<[number, WireReply | undefined]> {
    const selects = commands.some(([name]) => name === 'SELECT');
    const replies = await this.link.requestAll(selects ? [...commands, ['SELECT', '0']] : commands);
    const index = replies.findIndex(({ type }) => type === 'error');
    return [index, replies[index]];
  }

  private async sendInScript(
    commands: readonly Args[],
    fence: readonly Args[],
  ): Promise<[number, WireReply | undefined]> {
    const { link } = this;
    // If MULTI were refused, the next command would open the server.
    await link.call('MULTI');
    const replies = await link.requestAll([
      ['CONFIG', 'SET', FENCE[0], '0'],
      ['EVAL', SCRIPT, '0'].concat(commands.flatMap((args) => [String(args.length)].concat(args))),
      ...fence,
      ['EXEC'],
    ]);
    const results = itemsOf(replies.at(-1));
    for (const reply of [...replies, ...results])
      if (reply.type === 'error') throw link.refusal(reply.text, 'the writes of a rollback');
    const [index, error] = itemsOf(results[1]);
    return [Number(textOf(index)), error];
  }
}
