/**
 * Turns the commands of a case into the bytes of many requests. All numbers have a fixed width, so a request is a copy of
 * one template with some digits replaced.
 *
 *   <hash>, <hash+1>   a key of a dataset, and the key after it
 *   <key>              the number of that key
 *   <element>          the number of an element that each collection has
 *   <n>                a number that grows with each request
 *   <value>            a string of the size of the case
 *   <count>, <middle>  the number of elements in a collection, and half of it
 *   <payload>          the DUMP of a key of the case's dataset
 */
import { encode } from '../../support/connection.mjs';
import { DATASETS } from './datasets.mjs';

const PLACEHOLDER = /<(\w+)(?:\+(\d))?>/g;
const KEY_DIGITS = 12;
const FIRST_SERIAL = 100_000_000;
/** A prime. Steps of this length visit all keys, in an order that a CPU cache cannot predict. */
const KEY_STEP = 7919;

const placeholdersOf = (commands) => [...commands.join(' ').matchAll(PLACEHOLDER)].map(([, name]) => name);

export function datasetsOf(commands) {
  return [...new Set(placeholdersOf(commands).filter((name) => name in DATASETS))];
}

/** Whether the commands differ between small and large values. */
export function hasLargeForm(commands) {
  return placeholdersOf(commands).some((name) => name === 'value' || DATASETS[name]?.keyShare.large);
}

export function keyCountOf(dataset, size, keys) {
  return Math.max(4, Math.round(keys * DATASETS[dataset].keyShare[size.name]));
}

export function keyName(dataset, size, number) {
  return `${dataset}:${size.name}:${String(number).padStart(KEY_DIGITS, '0')}`;
}

/** Splits at spaces, except between double quotes. */
export function wordsOf(command) {
  return command.match(/"[^"]*"|\S+/g).map((word) => word.replace(/^"|"$/g, ''));
}

export class Template {
  /** The places of the digits that change: `{ end, digits, numberOf }`. */
  #fields = [];
  #bytes;

  constructor(commands, { size, keyCount, payload }) {
    this.commandCount = commands.length;
    const key = (step) => (serial) => (serial * KEY_STEP + step) % keyCount;
    const expand = (name, step) => {
      if (name in DATASETS) return { text: keyName(name, size, 0), digits: KEY_DIGITS, numberOf: key(step) };
      const number = (first, numberOf) => ({ text: String(first), digits: String(first).length, numberOf });
      switch (name) {
        case 'key':
          return number('0'.repeat(KEY_DIGITS), key(step));
        case 'element':
          return number(
            size.firstElement,
            (serial) =>
              size.firstElement + (((Math.imul(serial, 0x9e3779b1) >>> 8) + step) % size.elementCount),
          );
        case 'n':
          return number(FIRST_SERIAL, (serial) => FIRST_SERIAL + serial);
        case 'value':
          return { text: 'v'.repeat(size.valueBytes) };
        case 'count':
          return { text: String(size.elementCount) };
        case 'middle':
          return { text: String(size.elementCount / 2) };
        case 'payload':
          return { text: payload };
        default:
          throw new Error(`unknown placeholder <${name}>`);
      }
    };
    let text = '';
    for (const words of commands.map(wordsOf)) {
      text += `*${words.length}\r\n`;
      for (const word of words) text += this.#encodeWord(word, text.length, expand);
    }
    this.#bytes = Buffer.from(text, 'latin1');
  }

  get requestBytes() {
    return this.#bytes.length;
  }

  /** The bytes of `count` requests. Templates of one case give the same keys and numbers for the same serial number. */
  requests(firstSerial, count) {
    const bytes = Buffer.alloc(count * this.requestBytes, this.#bytes);
    for (const { end, digits, numberOf } of this.#fields) {
      for (let index = 0; index < count; index++) {
        let number = numberOf(firstSerial + index);
        const last = index * this.requestBytes + end - 1;
        for (let digit = 0; digit < digits && number > 0; digit++) {
          bytes[last - digit] = 48 + (number % 10);
          number = Math.floor(number / 10);
        }
      }
    }
    return bytes;
  }

  #encodeWord(word, offset, expand) {
    const fields = [];
    let growth = 0;
    const expanded = word.replace(PLACEHOLDER, (whole, name, step, at) => {
      const { text, digits, numberOf } = expand(name, Number(step ?? 0));
      if (numberOf) fields.push({ end: at + growth + text.length, digits, numberOf });
      growth += text.length - whole.length;
      return text;
    });
    const bulk = encode([expanded]).slice('*1\r\n'.length);
    const start = offset + bulk.indexOf('\n') + 1;
    for (const field of fields) this.#fields.push({ ...field, end: start + field.end });
    return bulk;
  }
}
