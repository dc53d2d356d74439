/**
 * All log events. Event and field names are stable across versions, and field names end with their unit. Fields never
 * contain user keys or values. `docs/reference/events.md` is generated from this table.
 */
// oxlint-disable max-lines -- one table lists every event
import type { Level } from 'pino';

export interface LogEvent {
  readonly level: Level;
  /** The human-readable message. */
  readonly text: string;
  readonly fields: Readonly<Record<string, string>>;
}

export const EVENTS = {
  starting: {
    level: 'info',
    text: 'node is starting',
    fields: { version: 'Torc version', processId: 'process id', directory: 'data directory' },
  },
  'waits-for-holder': {
    level: 'info',
    text: 'data directory is locked from another container or machine: waiting up to 10 s to see if it is in use',
    fields: { holder: 'process named in the lock file' },
  },
  created: { level: 'info', text: 'initialized a new data directory', fields: {} },
  recovered: {
    level: 'info',
    text: 'recovered the data directory',
    fields: {
      tables: 'live tables',
      keys: 'keys replayed from the commit log',
      batches: 'log batches replayed',
      cutBytes: 'unreadable bytes removed from the end of the log',
      tookMs: 'time since the node started',
    },
  },
  'log-tail-cut': {
    level: 'warn',
    text: 'truncated unreadable bytes at the end of the commit log. After an interrupted write, no acknowledged data is lost; if the disk damaged the last block, the acknowledged writes in it are lost',
    fields: {
      path: 'log segment',
      offset: 'offset at which the readable part of the segment ends',
      firstBatch: 'number of the first write batch that may be lost',
      cutBytes:
        'bytes removed from the log; at most 32 are reported for a reused segment file, where new bytes cannot be told from old ones',
    },
  },
  'manifest-tail-cut': {
    level: 'warn',
    text: 'truncated unreadable bytes at the end of the manifest. After an interrupted write, nothing is lost; if the disk damaged the last block, the edits in it are lost',
    fields: { cutBytes: 'bytes removed' },
  },
  restored: {
    level: 'warn',
    text: 'data directory was restored from a backup: its replicas will be merged with those of the other restored members, or rebuilt if the ring kept running',
    fields: {},
  },
  'range-given-up': {
    level: 'error',
    text: 'salvage skipped a damaged part of a file: the data in that part is lost',
    fields: {
      path: 'damaged file, which is kept under a name that starts with salvaged-',
      fromBytes: 'start offset',
      toBytes: 'end offset',
      firstBatch: 'first lost batch',
      lastBatch: 'number of the last lost write batch, if known',
      detail: 'kind of damage',
    },
  },
  'fewer-clients': {
    level: 'warn',
    text: 'open file limit is too low for --max-connections: clients beyond the allowed number are rejected',
    fields: {
      allowed: 'number of client connections allowed now; it decreases as the node keeps more table files open',
      wanted: 'value of --max-connections',
      openFiles: 'open file limit',
    },
  },
  ready: {
    level: 'info',
    text: 'node is accepting connections',
    fields: {
      host: 'listen address',
      port: 'client (RESP) port',
      metricsPort: 'metrics port, if enabled',
      httpPort: 'HTTP port, if enabled',
      tookMs: 'time since the node started',
    },
  },
  'certificates-read': {
    level: 'info',
    text: 'loaded the TLS certificate, key and CA certificates: new connections use them',
    fields: {
      certificateDays: 'days until the certificate expires',
      authorityDays: 'days until the CA certificate expires',
    },
  },
  'certificates-end': {
    level: 'warn',
    text: 'TLS certificate or CA certificate expires within two weeks, or has expired',
    fields: { days: 'days until the certificate expires; negative after expiry' },
  },
  'authority-shared': {
    level: 'warn',
    text: 'clients and peers are verified against the same CA, so a client certificate that also allows server authentication is accepted as a node: give the ring its own CA with --tls-cluster-ca-cert-file',
    fields: {},
  },
  'reload-failed': {
    level: 'error',
    text: 'changed certificate or secret files are invalid or would lock out clients or peers: keeping the old ones',
    fields: { problem: 'file name and error' },
  },
  'handshake-failed': {
    level: 'warn',
    text: 'TLS handshake with a client failed',
    fields: { client: 'client address', why: 'reason', untold: 'repeats suppressed since this event was last logged' },
  },
  'secrets-read': {
    level: 'info',
    text: 'reloaded the peer secret file: new connections use the new secrets',
    fields: { secrets: 'number of secrets in the file' },
  },
  insecure: {
    level: 'warn',
    text: 'running with --insecure: anyone who can reach this node may be able to read and change all data',
    fields: { bind: 'listen addresses' },
  },
  'directives-ignored': {
    level: 'warn',
    text: 'ignoring directives of Redis that Torc does not need: --print-config gives the reasons',
    fields: { directives: 'names of the directives' },
  },
  'config-warning': {
    level: 'warn',
    text: 'a setting needs attention',
    fields: { warning: 'the setting, and what to do' },
  },
  'client-detects-cluster': {
    level: 'warn',
    text: 'a client library switches to cluster mode, in which it refuses multi-slot commands and other databases: start all nodes with --cluster-enabled no, or with --cluster-enabled yes if that mode is intended',
    fields: { library: 'name of the library' },
  },
  'redis-files-ignored': {
    level: 'warn',
    text: 'found data files of Redis, which the node does not load: import them once, then move them away',
    fields: { files: 'paths of the files', command: 'the torc import command that loads them' },
  },
  'save-failed': {
    level: 'error',
    text: 'SAVE or BGSAVE failed: a backup that relies on it is outdated',
    fields: { reason: 'cause of the failure', untold: 'repeats suppressed since this event was last logged' },
  },
  'peer-auth-optional': {
    level: 'warn',
    text: 'accepting peers without credentials: remove --peer-auth optional once every member has credentials',
    fields: {},
  },
  'peer-moved': {
    level: 'info',
    text: 'peer address changed',
    fields: {
      peer: 'member name',
      address: 'address as host:port, with @peer-port appended if the peer port is not the default (port + 10,000)',
    },
  },
  'addresses-not-kept': {
    level: 'warn',
    text: 'cannot read or write the file cluster/addresses: a member whose address changed cannot be reached until it connects to this node',
    fields: { error: 'error message' },
  },
  'founder-asked': {
    level: 'info',
    text: 'another node registered to join the ring that this node is bootstrapping',
    fields: {
      peer: 'node name',
      here: 'number of nodes registered for the new ring so far, including this one',
      expected: 'nodes required',
    },
  },
  'waits-to-join': {
    level: 'info',
    text: 'waiting for the ring to be created, or to add this node',
    fields: { told: 'reply of the contacted node, or the connection error' },
  },
  'other-ring-found': {
    level: 'info',
    text: 'the listed peers run a ring that was created with other layouts or replicas: restarting to join it',
    fields: {},
  },
  'setting-differs': {
    level: 'warn',
    text: "a setting of this member differs from the ring's, and has not changed the ring",
    fields: { difference: 'the setting, the value that applies, and how to change it' },
  },
  'founders-disagree': {
    level: 'warn',
    text: 'a listed member has created another ring. --peers, --replicas, --partitions, --bucket and the layouts must be those with which this ring was created: correct the node that differs, and start it on an empty directory',
    fields: { peer: 'member of the other ring' },
  },
  'too-few-hosts': {
    level: 'warn',
    text: 'keys have fewer replicas than the replication factor until more nodes join',
    fields: { shortage: 'the number of hosts, and the number needed' },
  },
  'zones-not-applied': {
    level: 'warn',
    text: 'cannot spread the replicas over the zones: remove the cause, and restart this node',
    fields: { why: 'the reason' },
  },
  'writes-discarded': {
    level: 'error',
    text: 'this node created its ring again after a lost disk, and is now rebuilt from the original ring, which lacks the writes that it has acknowledged since. They are saved in a checkpoint',
    fields: { keys: 'keys stored on this node', path: 'the checkpoint, relative to the data directory' },
  },
  'expected-by-other-ring': {
    level: 'error',
    text: 'another ring has a member with the name and address of this node. If the node has lost its disk, its writes do not reach that ring: start it on an empty directory with --join. Otherwise stop that ring, or remove the member from it',
    fields: { peer: 'member of the other ring' },
  },
  'false-ring': {
    level: 'error',
    text: 'stopping: this node has served in place of a member of another ring, probably after a lost disk',
    fields: { error: 'the evidence, and how to rejoin that ring' },
  },
  'ring-founded': {
    level: 'info',
    text: 'converted this standalone node into a one-member ring so that a second node can be added',
    fields: { name: 'member name of this node', peerPort: 'newly opened peer port' },
  },
  'change-began': {
    level: 'info',
    text: 'membership change started',
    fields: {
      id: 'id of the membership change, as shown by torc moves',
      kind: 'kind of change: add, remove, replace, weight, rebalance or replicas',
      member: 'affected member',
      replicas: 'replicas to move',
      bytes: 'estimated bytes to move',
    },
  },
  'change-steered': {
    level: 'info',
    text: 'membership change was paused, resumed or cancelled',
    fields: { id: 'change id', state: 'paused, running or cancelling' },
  },
  'change-ended': {
    level: 'info',
    text: 'membership change ended',
    fields: { id: 'change id', state: 'done or cancelled', tookMs: 'duration' },
  },
  'member-added': { level: 'info', text: 'member added to the ring', fields: { member: 'member name' } },
  'member-removed': { level: 'info', text: 'member removed from the ring', fields: { member: 'member name' } },
  'hints-undelivered': {
    level: 'error',
    text: 'this node was removed while it held acknowledged writes that the ring may lack: review the file, and load what you need with torc import',
    fields: { hints: 'undelivered hints', file: 'path in the data directory' },
  },
  removed: { level: 'warn', text: 'this node was removed from the ring and is shutting down', fields: {} },
  joined: {
    level: 'info',
    text: 'connected to all other members',
    fields: { members: 'members in the ring', tookMs: 'time since the node began to accept connections' },
  },
  'not-joined': {
    level: 'warn',
    text: 'still not connected to all other members',
    fields: {
      missing: 'members without a connection',
      standing: 'recovery status: new (peers not contacted yet), sound (may vote) or suspect (may lack writes)',
      waitedMs: 'time waited',
    },
  },
  'peer-refused': {
    level: 'warn',
    text: 'rejected a peer connection: authentication failed, or the peer is the wrong node or in another ring',
    fields: {
      peer: 'node name that the peer gave, or its address if it gave none',
      why: 'reason code (another-cluster, wrong-secret, …) or certificate error',
      untold: 'repeats suppressed since this event was last logged',
    },
  },
  'release-refused': {
    level: 'error',
    text: 'rejected a peer whose release is too old or too new',
    fields: {
      peer: 'member name',
      problem: 'both releases, and the ways to upgrade',
      untold: 'repeats suppressed since this event was last logged',
    },
  },
  'peer-lost': {
    level: 'warn',
    text: 'peer is unreachable: it has not responded for a second, or refuses connections',
    fields: { peer: 'member name' },
  },
  'peer-back': {
    level: 'info',
    text: 'peer is reachable again',
    fields: { peer: 'member name', downMs: 'how long the peer was unreachable' },
  },
  'link-relayed': {
    level: 'warn',
    text: 'link to a running peer is broken: other members relay the connection',
    fields: { peer: 'member name', via: 'members that relay the connection' },
  },
  'link-restored': {
    level: 'info',
    text: 'link to a peer works again, and is no longer relayed',
    fields: { peer: 'member name', brokenMs: 'how long the link was not used' },
  },
  'member-down': {
    level: 'warn',
    text: 'member marked down by gossip: its heartbeats stopped, and it did not refute the suspicion',
    fields: {
      peer: 'member name',
      accusers: 'members that reported the failure',
      silentMs: 'time since this node last received a heartbeat from the member',
    },
  },
  'member-alive': {
    level: 'info',
    text: 'member that was marked down is alive: it restarted, or refuted the report',
    fields: { peer: 'member name', downMs: 'how long the member was marked down' },
  },
  'member-slow': {
    level: 'warn',
    text: 'member is much slower than the others: it leads only as a last resort',
    fields: {
      peer: 'member name',
      cause: 'paused, cpu, disk, network or loss',
      delay: 'percentage of the time paused, wait for a CPU as a percentage of the running time, or ms',
    },
  },
  'member-recovered': {
    level: 'info',
    text: 'member is no longer slow, and may lead again',
    fields: { peer: 'member name' },
  },
  'replicas-displaced': {
    level: 'warn',
    text: 'member has been down for longer than --spare-after: moving its replicas to other members',
    fields: { member: 'member name' },
  },
  'replicas-returned': {
    level: 'info',
    text: 'all replicas that were moved away from a down member have returned to it',
    fields: { member: 'member name', displacedMs: 'how long other members held the replicas of this member' },
  },
  'accusation-denied': {
    level: 'info',
    text: 'peers reported this node as suspect or down, and it announced that it is alive: it had stalled or was unreachable',
    fields: {
      denials: 'number of times since it started that this node has refuted a report that it is suspect or down',
    },
  },
  'clock-differs': {
    level: 'warn',
    text: 'peer clock differs from the local clock by a second or more: keys expire at a different time on that peer',
    fields: {
      peer: 'member name',
      aheadMs: 'lower bound on how far the peer clock is ahead; negative if it is behind',
    },
  },
  'clock-agrees': {
    level: 'info',
    text: 'peer clock agrees with the local clock again',
    fields: { peer: 'member name', differedMs: 'how long the peer clock differed from the local clock' },
  },
  'clock-set-back': {
    level: 'warn',
    text: 'system clock was set back: key expiry continues from the previous time, ahead of the system clock',
    fields: { aheadMs: 'how far the clock used for key expiry is ahead of the system clock' },
  },
  'clock-caught-up': {
    level: 'info',
    text: 'key expiry follows the system clock again',
    fields: { aheadForMs: 'how long the clock used for key expiry was ahead of the system clock' },
  },
  'standing-changed': {
    level: 'info',
    text: 'recovery status of this node changed',
    fields: {
      from: 'previous recovery status: new (peers not contacted yet), sound (may vote) or suspect (may lack writes)',
      to: 'new recovery status; suspect means that the node may be missing writes and does not vote until its replicas are rebuilt',
    },
  },
  'seats-filling': {
    level: 'warn',
    text: 'replicas on this node may be missing data: they do not vote until their leaders have rebuilt them',
    fields: { seats: 'replicas being rebuilt' },
  },
  'seats-filled': {
    level: 'info',
    text: 'all replicas on this node are rebuilt and can vote',
    fields: { tookMs: 'duration of the rebuild' },
  },
  'no-leader': {
    level: 'warn',
    text: 'some partitions have no leader: commands that need a leader wait, and may time out',
    fields: { partitions: 'partitions with a replica on this node and no known leader' },
  },
  'leaders-found': {
    level: 'info',
    text: 'all partitions with a replica on this node have a leader again',
    fields: { tookMs: 'time since the no-leader event was logged' },
  },
  'sloppy-began': {
    level: 'warn',
    text: 'serving commands without a quorum: reads may be stale, and writes are stored as hints',
    fields: {},
  },
  'replicas-differ': {
    level: 'error',
    text: 'follower data differs from this leader at the same log position: the cause is a faulty disk or a bug',
    fields: {
      comparisons: 'number of replica comparisons that found a difference since this event was last logged',
      peer: 'follower that differed in the latest comparison',
      partition: 'partition that differed in the latest comparison',
      leaves: 'number of key ranges (Merkle tree leaves) that differ',
    },
  },
  'sloppy-ended': {
    level: 'info',
    text: 'no command has been served without a quorum for five seconds',
    fields: {
      tookMs: 'time for which commands were served without a quorum',
      hints: 'writes stored as hints that have not been delivered to a leader yet',
    },
  },
  'access-denied': {
    level: 'warn',
    text: 'login failed or permission denied: see ACL LOG for details',
    fields: {
      user: 'user name, or (unknown) if there is no such user',
      client: 'client address',
      reason: 'failed check: auth (login), or permission for a command, key, channel or database',
      command: 'command name, without arguments',
      untold: 'occurrences with the same reason that were not logged since this event was last logged',
    },
  },
  'users-changed': {
    level: 'info',
    text: 'a client changed ACL users',
    fields: {
      user: 'user who made the change',
      client: 'client address',
      command: 'command name, without arguments',
      users: 'names of the changed users',
    },
  },
  'users-received': {
    level: 'info',
    text: 'received ACL user changes from a peer',
    fields: { users: 'names of the changed users' },
  },
  'password-not-needed': {
    level: 'warn',
    text: 'after a change to ACL users, clients need no password; protected mode admits only those on this machine',
    fields: { users: 'enabled users with nopass' },
  },
  'rules-without-effect': {
    level: 'warn',
    text: 'ACL rules name commands or categories that Torc does not have, and have no effect: check for typos',
    fields: {
      user: 'user name',
      rules: 'rules that name an unknown command or category; they remain stored with the user',
    },
  },
  'requirepass-outdated': {
    level: 'warn',
    text: "the password configured with requirepass no longer works: the default user's password was changed on this node or on a peer",
    fields: {},
  },
  'client-cut': {
    level: 'warn',
    text: 'client disconnected: its buffer memory was needed for other clients, or it was not reading its replies',
    fields: {
      client: 'client address',
      why: 'client behaviour: half-sent (incomplete command or transaction), not-reading, or sends-without-reading',
      heldBytes: 'bytes of commands or replies buffered for the client',
      untold: 'repeats suppressed since this event was last logged',
    },
  },
  'http-failed': {
    level: 'error',
    text: 'an HTTP request failed with an internal error: this is a bug in Torc, please report it',
    fields: {
      error: 'type of the error, and where it was thrown',
      untold: 'repeats suppressed since this event was last logged',
    },
  },
  'disk-full': {
    level: 'warn',
    text: 'disk is full: writes are rejected until space is freed; reads and deletes still work',
    fields: { cause: 'the limit and its remedy, such as inodes or a quota; absent if free bytes are lacking' },
  },
  'disk-has-room': {
    level: 'info',
    text: 'disk has free space again: accepting writes',
    fields: { fullMs: 'time for which the disk was full' },
  },
  'feed-shortened': {
    level: 'warn',
    text: 'change feeds nearly fill the disk: deleting their older entries early; lower --keep, or add disk space',
    fields: {
      db: 'database',
      bytes: 'uncompressed size of the deleted entries',
      beforeMs: 'time of the oldest entry that is kept',
    },
  },
  'cache-limited-by-disk': {
    level: 'warn',
    text: 'too little disk space for the caches: evicting keys early; lower the budget, or add disk space',
    fields: { limitBytes: 'live data for which the disk has space' },
  },
  'disk-failed': {
    level: 'fatal',
    text: 'disk failed: shutting down; no unsynced write was acknowledged',
    fields: { error: 'system error' },
  },
  'directory-lost': {
    level: 'fatal',
    text: 'lost the lock on the data directory: shutting down without acknowledging further writes',
    fields: { error: 'process that took the lock, or a note that the lock file is gone' },
  },
  superseded: {
    level: 'fatal',
    text: 'another process has started as the same member: shutting down. Run only one of the two',
    fields: { error: 'error text, naming the peer that detected the second process' },
  },
  reverted: {
    level: 'fatal',
    text: 'this machine was reverted to a snapshot of its memory: shutting down. Start the node again',
    fields: { error: 'error text, naming the peer that detected the revert' },
  },
  'lost-writes-saved': {
    level: 'error',
    text: 'the ring has lost acknowledged writes that this member had: review the file, and run torc recover',
    fields: { keys: 'keys in the file', file: 'path in the data directory' },
  },
  'uncertain-writes-saved': {
    level: 'warn',
    text: 'saved writes that the ring may lack: review the file if a member was started on an old copy of its disk',
    fields: { keys: 'keys in the file', file: 'path in the data directory' },
  },
  'damage-found': {
    level: 'error',
    text: 'found damaged key ranges in table files: commands on those keys fail with DAMAGED',
    fields: { ranges: 'ranges currently marked as damaged' },
  },
  'writes-slowed': {
    level: 'warn',
    text: 'throttling writes: flushes or compactions are falling behind',
    fields: {
      pressure: 'how strongly writes are throttled, from 0 (least) to 1 (most)',
      frozenMemtables: 'memtables waiting to be flushed',
      runs: 'sorted runs that a read may have to search',
    },
  },
  'writes-free': {
    level: 'info',
    text: 'writes are no longer throttled',
    fields: { slowedMs: 'how long writes were throttled' },
  },
  'flush-slow': {
    level: 'warn',
    text: 'memtable flush was slow: the disk is slow or busy',
    fields: { tookMs: 'duration' },
  },
  'job-failed': {
    level: 'error',
    text: 'background job failed and will be retried',
    fields: { job: 'kind of job: flush, compact, sample, scrub or remove', error: 'error message' },
  },
  'job-works': {
    level: 'info',
    text: 'background job succeeded after earlier failures',
    fields: {
      job: 'kind of job: flush, compact, sample, scrub or remove',
      failures: 'number of consecutive times that the job failed before it succeeded',
    },
  },
  'autoscale-taken-over': {
    level: 'info',
    text: 'this member now runs the autoscaler',
    fields: { from: 'member that ran the autoscaler before' },
  },
  'autoscale-decided': {
    level: 'info',
    text: 'autoscaler made a decision',
    fields: {
      action:
        'autoscaler decision: add a node, remove one, shard a database, or hold (no change); a repeated decision is logged at level debug',
      reason: 'reason code',
      why: 'reason as text',
      outcome: 'result of a decision other than hold: begun, advised (recommended only) or refused',
      member: 'node to add or remove',
      problem: 'why the action was refused',
      nodes: 'members in the ring',
      silent: 'members that did not report their load',
      disk: 'disk usage, from 0 to 1',
      eventLoop: 'event loop utilization, from 0 to 1',
      p99Ms: '99th percentile latency',
      commands: 'commands per second per member',
      hotPartition: "busiest partition's share of the load",
      changing: '1 during a membership change',
      replicated: '1 if every partition is fully replicated',
    },
  },
  'autoscale-failed': {
    level: 'warn',
    text: 'autoscaler error: this member could not take over the role, or a node failed to join or stop',
    fields: { problem: 'error message' },
  },
  'waits-for-peers': {
    level: 'warn',
    text: 'listening, but commands on keys may fail with UNAVAILABLE until the peers are reachable: start them, or check torc status',
    fields: { waitedMs: 'time spent waiting for peers before printing "torc ready"' },
  },
  'log-lines-dropped': {
    level: 'warn',
    text: 'log lines were dropped because standard error was not writable',
    fields: { lines: 'number of dropped lines' },
  },
  'shutdown-asked': { level: 'info', text: 'a client sent SHUTDOWN', fields: {} },
  stopping: {
    level: 'info',
    text: 'shutting down: finishing pending commands',
    fields: { connections: 'open client connections' },
  },
  stopped: {
    level: 'info',
    text: 'shutdown complete: all data is durable',
    fields: { tookMs: 'duration of the shutdown' },
  },
} as const;

export type EventName = keyof typeof EVENTS;

/** The fields of an event. A field that is `undefined` is omitted from the line. */
export type EventFields<E extends EventName> = Readonly<
  Record<keyof (typeof EVENTS)[E]['fields'], string | number | undefined>
>;
