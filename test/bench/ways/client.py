"""The clients of redis-py; see clients.mjs."""
import itertools
import json
import os
import sys
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

SETTINGS = {'defaults': {}, 'timeouts': {'socket_timeout': 2, 'socket_connect_timeout': 0.5, 'retry': Retry(NoBackoff(), 0)}}


def write(task):
    client = redis.Redis(task['host'], task['port'], password=os.environ['VEDETTE_PASSWORD'], **SETTINGS[task['settings']])
    for number in itertools.count():
        try:
            client.rpush(task['key'], number)
            outcome = 'answered'
        except redis.RedisError:
            outcome = 'failed'
        os.write(1, f"{task['key']} {number} {outcome}\n".encode())
        time.sleep(task['restMs'] / 1000)


for each in json.loads(sys.argv[1]):
    threading.Thread(target=write, args=[each]).start()
