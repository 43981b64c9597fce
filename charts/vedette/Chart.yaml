apiVersion: v2
name: vedette
description: A Redis-compatible group or cluster that forms itself and keeps acknowledged writes over failovers
type: application
version: 0.5.0
appVersion: 0.5.0
# The proxies need the `sleep` action of lifecycle hooks.
kubeVersion: '>=1.30.0-0'
keywords: [redis, valkey, sentinel, cluster, failover]
