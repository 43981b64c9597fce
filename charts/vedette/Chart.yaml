apiVersion: v2
name: vedette
description: A self-managing Redis-compatible group or cluster that keeps acknowledged writes across failovers
type: application
version: 0.8.0
appVersion: 0.8.0
# The proxies need the `sleep` action of lifecycle hooks.
kubeVersion: '>=1.30.0-0'
keywords: [redis, valkey, sentinel, cluster, failover]
