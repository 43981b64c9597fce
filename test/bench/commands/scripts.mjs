import { createHash } from 'node:crypto';

const RATE_LIMITER =
  "local n=redis.call('INCR',KEYS[1]) if n==1 then redis.call('PEXPIRE',KEYS[1],ARGV[1]) end return n";
const TOKEN_BUCKET = `local capacity,perSecond=tonumber(ARGV[1]),tonumber(ARGV[2])
  local time=redis.call('TIME') local now=time[1]+time[2]/1e6
  local bucket=redis.call('HMGET',KEYS[1],'tokens','at')
  local tokens=math.min(capacity,(tonumber(bucket[1]) or capacity)+(now-(tonumber(bucket[2]) or now))*perSecond)
  local allowed=tokens>=1 if allowed then tokens=tokens-1 end
  redis.call('HSET',KEYS[1],'tokens',tokens,'at',now) redis.call('EXPIRE',KEYS[1],math.ceil(capacity/perSecond))
  return {allowed and 1 or 0,tostring(tokens)}`;
const SLIDING_WINDOW = `local now,window=tonumber(ARGV[1]),tonumber(ARGV[2])
  redis.call('ZREMRANGEBYSCORE',KEYS[1],0,now-window)
  local used=redis.call('ZCARD',KEYS[1]) if used>=tonumber(ARGV[3]) then return {0,used} end
  redis.call('ZADD',KEYS[1],now,string.format('%d-%d',now,used)) redis.call('PEXPIRE',KEYS[1],window)
  return {1,used+1}`;
const ACQUIRE_LOCK = `for _,key in ipairs(KEYS) do if redis.call('EXISTS',key)==1 then return 0 end end
  for _,key in ipairs(KEYS) do redis.call('SET',key,ARGV[1],'PX',ARGV[2]) end return #KEYS`;
const RELEASE_LOCK =
  "if redis.call('GET',KEYS[1])==ARGV[1] then return redis.call('DEL',KEYS[1]) end return 0";
const UPDATE_JSON = `local session=cjson.decode(redis.call('GET',KEYS[1]))
  session.visits=session.visits+1 session.page='/page/'..ARGV[1]
  redis.call('SET',KEYS[1],cjson.encode(session)) return session.visits`;
const FILTER_JSON = `local found={}
  for _,item in ipairs(cjson.decode(redis.call('GET',KEYS[1]))) do
    if item.available then table.insert(found,item) end
  end return cjson.encode(found)`;
const CATALOG = Array.from({ length: 20 }, (_, id) => ({
  id,
  title: `Article ${id} of the "winter" catalog`,
  price: id + 0.99,
  available: id % 2 === 0,
  tags: ['new', 'sale'],
}));
const UPDATE_MESSAGE_PACK = `local packed=redis.call('GET',KEYS[1])
  local session=packed and cmsgpack.unpack(packed) or {user='ada',visits=17,roles={'reader','writer'}}
  session.visits=session.visits+1 session.page='/page/'..ARGV[1]
  redis.call('SET',KEYS[1],cmsgpack.pack(session)) return session.visits`;
const SUM_FIELDS = `local fields,sum=redis.call('HGETALL',KEYS[1]),0
  for i=2,#fields,2 do sum=sum+tonumber(fields[i]) end return sum`;
const LIBRARY = `#!lua name=bench
  redis.register_function('read',function(keys,args) return redis.call('HMGET',keys[1],args[1],args[2]) end)`;

function evalsha(name, script, args, steps = {}) {
  const sha = createHash('sha1').update(script).digest('hex');
  return {
    name: `evalsha-${name}`,
    once: ['SCRIPT', 'LOAD', script],
    run: `EVALSHA ${sha} ${args}`,
    ...steps,
  };
}

export const scriptCases = [
  { name: 'eval-rate-limiter', run: `EVAL "${RATE_LIMITER}" 1 limit:<key> 600000` },
  evalsha('token-bucket', TOKEN_BUCKET, '1 bucket:<key> 100 0.1'),
  evalsha('sliding-window', SLIDING_WINDOW, '1 window:<key> <n> 600000 10'),
  evalsha('acquire-lock', ACQUIRE_LOCK, '1 lock:<n> token<n> 600000', { after: 'DEL lock:<n>' }),
  evalsha('release-lock', RELEASE_LOCK, '1 lock:<n> token<n>', { before: 'SET lock:<n> token<n>' }),
  evalsha('json', UPDATE_JSON, '1 session:<key> <element>', {
    before: 'SET session:<key> {"user":"ada","visits":17,"roles":["reader","writer"],"page":"/"}',
  }),
  {
    name: 'eval-json-document',
    once: ['SET', 'catalog', JSON.stringify(CATALOG)],
    run: `EVAL "${FILTER_JSON}" 1 catalog`,
  },
  evalsha('msgpack', UPDATE_MESSAGE_PACK, '1 packed:<key> <element>'),
  evalsha('loop', SUM_FIELDS, '1 <hash>'),
  {
    once: ['FUNCTION', 'LOAD', 'REPLACE', LIBRARY],
    run: 'FCALL read 1 <hash> field<element> field<element+3>',
    isSmallOnly: true,
  },
];
