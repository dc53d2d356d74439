# A ring of three with TLS and users. It needs ./certs and ./users.acl: docs/operating/deploy.md.
name: torc

x-node: &node
  build:
    context: ../..
    dockerfile: packaging/docker/Dockerfile
  restart: unless-stopped
  # Allows time to transfer leadership and sync the log on shutdown.
  stop_grace_period: 60s
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  ulimits:
    nofile: 20000
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - "require('node:http').get('http://127.0.0.1:9464/ready', { agent: false }, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1)).on('error', () => process.exit(1))"
    interval: 5s
    timeout: 5s
    start_period: 10m

x-settings: &settings
  TORC_PEERS: n1=n1:17379,n2=n2:17379,n3=n3:17379
  TORC_BOOTSTRAP: 'true'
  TORC_BIND: 0.0.0.0
  TORC_ACLFILE: /run/secrets/users.acl
  TORC_TLS_PORT: '7379'
  TORC_TLS_CLUSTER: 'true'
  TORC_TLS_AUTH_CLIENTS: 'no'
  TORC_TLS_CERT_FILE: /run/secrets/node.crt
  TORC_TLS_KEY_FILE: /run/secrets/node.key
  # The CA for ring members. If you use client certificates, give them a separate CA in TORC_TLS_CA_CERT_FILE.
  TORC_TLS_CLUSTER_CA_CERT_FILE: /run/secrets/ca.crt
  TORC_ADMIT: added

services:
  n1:
    <<: *node
    environment:
      <<: *settings
      TORC_NODE: n1
    ports: ['7379:7379']
    volumes: ['n1:/data']
    secrets:
      - users.acl
      - ca.crt
      - { source: n1.crt, target: node.crt }
      - { source: n1.key, target: node.key }

  n2:
    <<: *node
    environment:
      <<: *settings
      TORC_NODE: n2
    ports: ['7380:7379']
    volumes: ['n2:/data']
    secrets:
      - users.acl
      - ca.crt
      - { source: n2.crt, target: node.crt }
      - { source: n2.key, target: node.key }

  n3:
    <<: *node
    environment:
      <<: *settings
      TORC_NODE: n3
    ports: ['7381:7379']
    volumes: ['n3:/data']
    secrets:
      - users.acl
      - ca.crt
      - { source: n3.crt, target: node.crt }
      - { source: n3.key, target: node.key }

volumes:
  n1:
  n2:
  n3:

secrets:
  users.acl: { file: ./users.acl }
  ca.crt: { file: ./certs/ca.crt }
  n1.crt: { file: ./certs/n1.crt }
  n1.key: { file: ./certs/n1.key }
  n2.crt: { file: ./certs/n2.crt }
  n2.key: { file: ./certs/n2.key }
  n3.crt: { file: ./certs/n3.crt }
  n3.key: { file: ./certs/n3.key }
