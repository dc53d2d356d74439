apiVersion: v2
name: torc
description: A ring of Torc, a distributed key-value store that speaks the Redis protocol
type: application
version: 0.7.0
appVersion: 0.7.0
# The retention policy for volume claims and the time zone of a CronJob need this version.
kubeVersion: '>=1.27.0-0'
keywords: [redis, cache, database, key-value]
annotations:
  licenses: Apache-2.0
