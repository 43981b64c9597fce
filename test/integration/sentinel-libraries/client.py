"""Answers each line of its input with the result of one INCR at the master."""
import sys
from redis import RedisError
from redis.sentinel import Sentinel

host, port = sys.argv[1:]
login = {'username': 'shop', 'password': 'word'}
master = Sentinel([(host, int(port))], sentinel_kwargs=login).master_for('mymaster', **login)
for _ in sys.stdin:
    try:
        print(master.incr('shop:visits'), flush=True)
    except RedisError as error:
        print(repr(error), flush=True)
