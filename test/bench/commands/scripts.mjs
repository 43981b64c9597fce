import { createHash } from 'node:crypto';

const RATE_LIMITER =
  "local n=redis.call('INCR',KEYS[1]) if n==1 then redis.call('PEXPIRE',KEYS[1],ARGV[1]) end return n";
const RELEASE_LOCK =
  "if redis.call('GET',KEYS[1])==ARGV[1] then return redis.call('DEL',KEYS[1]) end return 0";
const UPDATE_JSON = `local session=cjson.decode(redis.call('GET',KEYS[1]))
  session.visits=session.visits+1 session.page='/page/'..ARGV[1]
  redis.call('SET',KEYS[1],cjson.encode(session)) return session.visits`;
const SUM_FIELDS = `local fields,sum=redis.call('HGETALL',KEYS[1]),0
  for i=2,#fields,2 do sum=sum+tonumber(fields[i]) end return sum`;
const LIBRARY = `#!lua name=bench
  redis.register_function('read',function(keys,args) return redis.call('HMGET',keys[1],args[1],args[2]) end)`;

const shaOf = (script) => createHash('sha1').update(script).digest('hex');

export const scriptCases = [
  { name: 'eval-rate-limiter', run: `EVAL "${RATE_LIMITER}" 1 limit:<key> 600000` },
  {
    name: 'evalsha-release-lock',
    once: ['SCRIPT', 'LOAD', RELEASE_LOCK],
    before: 'SET lock:<n> token<n>',
    run: `EVALSHA ${shaOf(RELEASE_LOCK)} 1 lock:<n> token<n>`,
  },
  {
    name: 'evalsha-json',
    once: ['SCRIPT', 'LOAD', UPDATE_JSON],
    before: 'SET session:<key> {"user":"ada","visits":17,"roles":["reader","writer"],"page":"/"}',
    run: `EVALSHA ${shaOf(UPDATE_JSON)} 1 session:<key> <element>`,
  },
  {
    name: 'evalsha-loop',
    once: ['SCRIPT', 'LOAD', SUM_FIELDS],
    run: `EVALSHA ${shaOf(SUM_FIELDS)} 1 <hash>`,
  },
  {
    once: ['FUNCTION', 'LOAD', 'REPLACE', LIBRARY],
    run: 'FCALL read 1 <hash> field<element> field<element+3>',
    isSmallOnly: true,
  },
];
