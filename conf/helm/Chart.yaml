apiVersion: v2
name: quorum
description: A Redis-compatible, linearizable key-value store, with one StatefulSet for each shard
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.25.0-0"
keywords: [redis, raft, key-value]
