/**
 * A large argument that its script can only measure, or pass to `redis.call`. It stays in the request. As a string it would take new memory
 * outside of V8's heap, and each 64 MiB of that start a full collection.
 */
import { NO_BYTES } from '../../base/resp/buffer-operations.js';
import { Userdata } from './lua/value.js';

export class ForwardedArgument extends Userdata {
  /** @param index the argument's position in the script's list of arguments, from 0 */
  constructor(
    readonly index: number,
    public bytes: Buffer,
  ) {
    super('userdata', 'userdata: forwarded argument', bytes.length);
  }

  /** Copies the argument, because the script outlives its request. */
  keep(): void {
    this.bytes = Buffer.from(this.bytes);
  }

  clear(): void {
    this.bytes = NO_BYTES;
  }
}
