"""Increments a key with redis-py and the settings of CLIENT_OPTIONS. Each error is a line in CLIENT_ERRORS."""
import json
import time
from os import environ as env

import redis
from redis.cluster import ClusterNode, RedisCluster

options = json.loads(env["CLIENT_OPTIONS"])


def addresses(name):
    return [(host, int(port)) for host, port in (each.split(":") for each in env[name].split(","))]


if env["VEDETTE_TOPOLOGY"] == "sentinel":
    client = redis.Sentinel(addresses("VEDETTE_SENTINELS"), **options).master_for(env["VEDETTE_MASTER_NAME"])
elif env["VEDETTE_TOPOLOGY"] == "cluster":
    client = RedisCluster(startup_nodes=[ClusterNode(*each) for each in addresses("VEDETTE_NODES")], **options)
else:
    client = redis.Redis.from_url(env["REDIS_URL"], **options)

while True:
    try:
        client.incr("counter")
    except Exception as error:
        with open(env["CLIENT_ERRORS"], "a") as errors:
            print(type(error).__name__, file=errors)
    time.sleep(0.02)
