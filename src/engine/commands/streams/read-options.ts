/** The options of XREAD and XREADGROUP. */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { integerAt, timeoutMsArgument } from '../arguments.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { refuse } from './ids.js';

/** Stands for an option that is not given. */
export const NONE = -1;

export class ReadOptions {
  /** COUNT: the maximum number of entries from each stream. */
  maxCount = Infinity;
  /** BLOCK. */
  timeoutMs = NONE;
  /** CLAIM. */
  minIdleMs = NONE;
  noAck = false;
  /** The index of the group's name. The consumer's name follows it. */
  group = NONE;
  /** The index of the first key. As many ids follow the keys. */
  firstKey = NONE;
  keyCount = 0;

  /** Returns false after an error reply. */
  read(client: Client, request: Request, forGroup: boolean): boolean {
    this.maxCount = Infinity;
    this.timeoutMs = this.minIdleMs = this.group = NONE;
    this.noAck = false;
    let i = 1;
    while (i < request.count && !(request.isWord(i, 'streams') && i + 1 < request.count)) {
      const consumed = this.readOption(client, request, i, forGroup);
      if (consumed === false) return false;
      i += consumed;
    }
    if (i === request.count) return refuse(client, SYNTAX_ERROR);
    this.firstKey = i + 1;
    this.keyCount = (request.count - this.firstKey) >> 1;
    if (this.firstKey + 2 * this.keyCount !== request.count) {
      const [name, newId] = forGroup ? ['xreadgroup', '>'] : ['xread', '$'];
      return refuse(
        client,
        `ERR Unbalanced '${name}' list of streams: for each stream key an ID or '${newId}' must be specified.`,
      );
    }
    return !forGroup || this.group !== NONE || refuse(client, 'ERR Missing GROUP option for XREADGROUP');
  }

  /** Returns the number of arguments of the option, or false after an error reply. */
  private readOption(client: Client, request: Request, index: number, forGroup: boolean): number | false {
    const left = request.count - 1 - index;
    if (left >= 1 && request.isWord(index, 'count')) {
      const count = integerAt(client, request, index + 1);
      this.maxCount = count > 0 ? count : Infinity;
      return !Number.isNaN(count) && 2;
    }
    if (left >= 1 && request.isWord(index, 'block')) {
      this.timeoutMs = timeoutMsArgument(client, request.text(index + 1));
      return !Number.isNaN(this.timeoutMs) && 2;
    }
    if (left >= 2 && request.isWord(index, 'group')) {
      this.group = index + 1;
      return forGroup ? 3 : refuseOption(client, 'GROUP');
    }
    if (request.isWord(index, 'noack')) {
      this.noAck = true;
      return forGroup ? 1 : refuseOption(client, 'NOACK');
    }
    if (left === 0 || !request.isWord(index, 'claim')) return refuse(client, SYNTAX_ERROR);
    if (!forGroup) return refuseOption(client, 'CLAIM');
    this.minIdleMs = integerAt(
      client,
      request,
      index + 1,
      'ERR min-idle-time is not an integer or out of range',
    );
    if (this.minIdleMs < 0) return refuse(client, 'ERR min-idle-time must be a positive integer');
    return !Number.isNaN(this.minIdleMs) && 2;
  }
}

function refuseOption(client: Client, option: string): false {
  return refuse(
    client,
    `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`,
  );
}
