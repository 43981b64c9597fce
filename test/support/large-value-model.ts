/** Random commands with large values, and the replies and the data that they must give. */
import type { SeededRandom } from '../../src/base/platform/virtual/index.js';
import type { TestReply } from './resp.js';

export type Words = (string | number)[];
export type Exchange = readonly [command: Words, reply: TestReply];

export const KEYS = ['a', 'b', 'c', 'd'];
const SET_BOTH =
  "redis.call('SET', KEYS[1], ARGV[1]) redis.call('SET', KEYS[2], ARGV[2]) return redis.call('GET', KEYS[1])";

export class Model {
  readonly strings = new Map<string, string>();
  private valueCount = 0;

  constructor(private readonly random: SeededRandom) {}

  valueOf(key: string): string | null {
    return this.strings.get(key) ?? null;
  }

  /** Applies one random operation. */
  next(): Exchange[] {
    const [key, other] = [this.key(), this.key()];
    const set = (name: string, ...options: Words): Exchange => [
      ['SET', name, this.store(name), ...options],
      'OK',
    ];
    const get = (name: string): Exchange => [['GET', name], this.valueOf(name)];
    const operations: (() => Exchange[])[] = [
      () => [set(key)],
      () => [set(key), get(key), this.change(key)],
      () => [set(key, 'EX', 100_000)],
      () => [get(key)],
      () => [this.change(key)],
      () => [get(key), this.change(key), get(key)],
      () => [[['DEL', key], Number(this.strings.delete(key))]],
      () => [this.replace(key)],
      () => [[['MSET', key, this.store(key), other, this.store(other)], 'OK']],
      () => this.copy(key, other),
      () => transaction([set(key), this.change(key), set(other), get(key)]),
      () => [[['EVAL', SET_BOTH, 2, key, other, this.store(key), this.store(other)], this.valueOf(key)]],
      () => this.useCollections(),
      () => [[['PUBLISH', 'news', this.newValue()], 0], set(key)],
    ];
    return operations[this.random.integer(operations.length)]();
  }

  /** Changes a value in place. */
  change(key: string): Exchange {
    const old = this.valueOf(key) ?? '';
    const at = this.random.integer(old.length + 1);
    const overwrite = (text: string): number =>
      this.store(key, old.slice(0, at) + text + old.slice(at + text.length)).length;
    switch (this.random.integer(3)) {
      case 0:
        return [['APPEND', key, 'tail'], this.store(key, `${old}tail`).length];
      case 1:
        return [['SETRANGE', key, at, 'CHANGED'], overwrite('CHANGED')];
      default: {
        const byte = at < old.length ? old.charCodeAt(at) : 0;
        overwrite(String.fromCharCode(byte ^ 1));
        return [['SETBIT', key, 8 * at + 7, 1 - (byte & 1)], byte & 1];
      }
    }
  }

  key(): string {
    return KEYS[this.random.integer(KEYS.length)];
  }

  private replace(key: string): Exchange {
    const old = this.valueOf(key);
    return [['SET', key, this.store(key), 'GET'], old];
  }

  private copy(source: string, target: string): Exchange[] {
    const value = this.valueOf(source);
    if (value === null || source === target) return [];
    this.store(target, value);
    if (this.random.chance(0.5)) return [[['COPY', source, target, 'REPLACE'], 1]];
    this.strings.delete(source);
    return [[['RENAME', source, target], 'OK']];
  }

  private useCollections(): Exchange[] {
    const [field, element] = [this.newValue(), this.newValue()];
    return [
      [['HSET', 'hash', 'field', field], 1],
      [['RPUSH', 'list', element], 1],
      [['HGET', 'hash', 'field'], field],
      [['DEL', 'hash'], 1],
      [['LPOP', 'list'], element],
    ];
  }

  private store(key: string, value = this.newValue()): string {
    this.strings.set(key, value);
    return value;
  }

  /** Few lengths, so that values fit into each other's buffers. No part of a value equals a part of another one. */
  newValue(): string {
    const length = [100, 9000, 20_000, 20_000, 70_000][this.random.integer(5)];
    const number = this.valueCount++;
    let text = '';
    while (text.length < length) text += `<value ${number} at ${text.length}>`.padEnd(100, '.');
    return text;
  }
}

function transaction(exchanges: readonly Exchange[]): Exchange[] {
  return [
    [['MULTI'], 'OK'],
    ...exchanges.map(([command]): Exchange => [command, 'QUEUED']),
    [['EXEC'], exchanges.map(([, reply]) => reply)],
  ];
}
