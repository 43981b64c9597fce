/** SET, GETSET, MSET and the other commands that replace a whole string value. */
import { storedString } from '../../keyspace/values/string-value.js';
import { isWord } from '../../resp/ascii.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { KeySpecFlag } from '../../server/dispatch/command.js';
import { EventClass } from '../../server/keys/notifications.js';
import { positiveExpireTimeArgument, UNIX_MS, type ExpireForm } from '../expire-time.js';
import { SYNTAX_ERROR, wrongArgumentCount } from '../error-texts.js';
import { notify, readString } from '../lookups.js';
import { expireFormOf } from './expire-forms.js';
import { writeString } from './get.js';

interface SetOptions {
  condition: 'nx' | 'xx' | null;
  get: boolean;
  keepTtl: boolean;
  form: ExpireForm | null;
  expireText: string;
}

export function set(client: Client, request: Request): void {
  if (request.count > 3) {
    setWithOptions(client, request.texts());
    return;
  }
  if (!client.database.setBytes(request, 1)) {
    store(client, request.text(1), request.text(2));
  }
  client.reply.ok();
}

function setWithOptions(client: Client, args: string[]): void {
  const options = parseOptions(args);
  if (options === null) {
    client.reply.error(SYNTAX_ERROR);
    return;
  }
  const { condition, get, keepTtl, form, expireText } = options;
  const atMs = form === null ? 0 : positiveExpireTimeArgument(client, expireText, form);
  if (Number.isNaN(atMs)) return;
  const key = args[1];
  if (get && !replyWithOldValue(client, key)) return;
  if (condition !== null && client.database.exists(key) !== (condition === 'xx')) {
    if (!get) client.reply.nullBulk();
    return;
  }
  if (form === null) {
    store(client, key, args[2], keepTtl ? 'keep' : null);
    if (get) client.server.dispatcher.propagateTexts(client, withoutGet(args));
  } else {
    storeExpiring(client, key, args[2], atMs, form === UNIX_MS ? args : undefined);
  }
  if (!get) client.reply.ok();
}

/**
 * Parses the options of SET; null for a syntax error. The order of the checks determines the valid
 * combinations.
 */
function parseOptions(args: readonly string[]): SetOptions | null {
  const options: SetOptions = { condition: null, get: false, keepTtl: false, form: null, expireText: '' };
  for (let i = 3; i < args.length; i++) {
    const word = args[i];
    if (isWord(word, 'nx') && options.condition !== 'xx') {
      options.condition = 'nx';
    } else if (isWord(word, 'xx') && options.condition !== 'nx') {
      options.condition = 'xx';
    } else if (isWord(word, 'get')) {
      options.get = true;
    } else if (isWord(word, 'keepttl') && options.form === null) {
      options.keepTtl = true;
    } else {
      const form = expireFormOf(word);
      if (form === null || options.keepTtl || i + 1 === args.length) return null;
      if (options.form !== null && options.form !== form) return null;
      options.form = form;
      options.expireText = args[++i];
    }
  }
  return options;
}

/** The key flags of SET. It reads its key only with the option GET. */
export function setKeyFlags(args: readonly string[]): readonly KeySpecFlag[] {
  return args.some((arg, index) => index > 2 && isWord(arg, 'get'))
    ? ['RW', 'access', 'update']
    : ['OW', 'update'];
}

function withoutGet(args: readonly string[]): string[] {
  return args.filter((arg, index) => index < 3 || !isWord(arg, 'get'));
}

/**
 * Replies with the value that is about to be replaced. Returns false after an error, when the key holds
 * another type.
 */
function replyWithOldValue(client: Client, key: string): boolean {
  const value = readString(client, key);
  if (value === null) return false;
  if (value === undefined) client.reply.nullBulk();
  else writeString(client, value);
  return true;
}

function store(client: Client, key: string, text: string, expiry: number | null | 'keep' = null): void {
  const { database } = client;
  database.set(key, storedString(text), expiry);
  database.modified(key);
  notify(client, EventClass.String, 'set', key);
}

/**
 * Stores a value that expires. A time in the past is stored too, and the key then expires in the usual way.
 * @param propagated the command for the replicas; by default SET with the absolute time
 */
function storeExpiring(
  client: Client,
  key: string,
  text: string,
  atMs: number,
  propagated: readonly string[] = ['SET', key, text, 'PXAT', String(atMs)],
): void {
  store(client, key, text, atMs);
  client.server.dispatcher.propagateTexts(client, propagated);
  notify(client, EventClass.Generic, 'expire', key);
}

export function setIfMissing(client: Client, args: string[]): void {
  if (client.database.exists(args[1])) {
    client.reply.integer(0);
    return;
  }
  store(client, args[1], args[2]);
  client.reply.integer(1);
}

/** SETEX and PSETEX. */
export function setExpiring(form: ExpireForm): (client: Client, args: string[]) => void {
  return (client, args) => {
    const atMs = positiveExpireTimeArgument(client, args[2], form);
    if (Number.isNaN(atMs)) return;
    storeExpiring(client, args[1], args[3], atMs);
    client.reply.ok();
  };
}

export function getSet(client: Client, args: string[]): void {
  if (!replyWithOldValue(client, args[1])) return;
  store(client, args[1], args[2]);
  client.server.dispatcher.propagateTexts(client, ['SET', args[1], args[2]]);
}

export function setMany(client: Client, request: Request): void {
  const { count } = request;
  if (count % 2 === 0) {
    client.reply.error(wrongArgumentCount('mset'));
    return;
  }
  for (let i = 1; i < count; i += 2) {
    if (!client.database.setBytes(request, i)) {
      store(client, request.text(i), request.text(i + 1));
    }
  }
  client.reply.ok();
}

export function setManyIfAllMissing(client: Client, args: string[]): void {
  if (args.length % 2 === 0) {
    client.reply.error(wrongArgumentCount('msetnx'));
    return;
  }
  for (let i = 1; i < args.length; i += 2) {
    if (client.database.exists(args[i])) {
      client.reply.integer(0);
      return;
    }
  }
  for (let i = 1; i < args.length; i += 2) store(client, args[i], args[i + 1]);
  client.reply.integer(1);
}
