/**
 * The version numbers, value types and opcodes of the RDB format. Redis and Valkey share them up to version 11, after
 * which Valkey jumped to version 80. The two have since assigned different meanings to the same codes. Dragonfly and
 * KeyDB add their own codes to the shared versions, and Redis has since reused some of them. The meaning of a code
 * therefore depends on the version.
 */
export interface RdbFormat {
  readonly dialect: 'redis' | 'valkey';
  readonly version: number;
}

export const LAST_SHARED_RDB_VERSION = 11;
export const FIRST_VALKEY_RDB_VERSION = 80;
/** The version of Redis 7.0, which the writers use. */
export const REDIS_7_0_RDB_VERSION = 10;
/** The version of Redis 7.4, the first with field expiries. */
export const REDIS_7_4_RDB_VERSION = 12;
/** The version of Redis 8.10, the first with hash templates. */
export const REDIS_8_10_RDB_VERSION = 15;

export const RDB_VALUE_TYPE = {
  string: 0,
  list: 1,
  set: 2,
  zsetWithTextScores: 3,
  hash: 4,
  zset: 5,
  unframedModule: 6,
  module: 7,
  hashZipmap: 9,
  listZiplist: 10,
  setIntset: 11,
  zsetZiplist: 12,
  hashZiplist: 13,
  listOfZiplists: 14,
  stream1: 15,
  hashListpack: 16,
  zsetListpack: 17,
  listOfListpacks: 18,
  stream2: 19,
  setListpack: 20,
  stream3: 21,
  /** Types 22 and 23 were written only by the release candidates of Redis 7.4. */
  earlyHashWithExpiries: 22,
  earlyHashListpackWithExpiries: 23,
  hashWithExpiries: 24,
  hashListpackWithExpiries: 25,
  stream4: 26,
  stream5: 27,
  array: 28,
  templateHashListpack: 29,
  sharedTemplateHashListpack: 30,
  templateHash: 31,
  sharedTemplateHash: 32,
} as const;

export const VALKEY_VALUE_TYPE = { hashWithExpiries: 22, pathHash: 23 } as const;

export const DRAGONFLY_VALUE_TYPE = {
  /** Only in version 9 and before. */
  earlyJson: 20,
  hashWithExpiriesMs: 22,
  json: 30,
  hashWithExpiries: 31,
  setWithExpiries: 32,
  bloomFilter: 33,
  chunkedBloomFilter: 34,
  countMinSketch: 35,
  topK: 36,
  cuckooFilter: 37,
} as const;

export const KEYDB_VALUE_TYPE = { cronJob: 64 } as const;

/** Every code from this one on is an opcode, and every code below it is a type. */
export const FIRST_OPCODE = 100;

export const OPCODE = {
  /** These two opcodes are specific to Redis Enterprise. */
  ramIdleTime: 107,
  slotNumber: 121,
  /** Dragonfly reserves 200 to 240. */
  firstOfDragonfly: 200,
  dragonflyKeyFlags: 220,
  lastOfDragonfly: 240,
  hashTemplate: 242,
  /** In Valkey, it describes a slot migration instead. */
  keyMetadata: 243,
  slotSizes: 244,
  library: 245,
  earlyLibrary: 246,
  moduleData: 247,
  idleTime: 248,
  frequency: 249,
  aux: 250,
  databaseSizes: 251,
  expiryMs: 252,
  expirySeconds: 253,
  database: 254,
  end: 255,
} as const;

/** The first byte of a length or a string. Below `length32`, it has 6 bits of the length itself. */
export const LENGTH_ENCODING_PREFIX = {
  length14: 0x40,
  length32: 0x80,
  length64: 0x81,
  int8: 0xc0,
  int16: 0xc1,
  int32: 0xc2,
  lzf: 0xc3,
} as const;

/** The flags of a stream entry. */
export const STREAM_ENTRY_DELETED = 1;
export const STREAM_ENTRY_SAME_FIELDS = 2;

/** The value of a group's number of read entries when it is unknown. */
export const GROUP_ENTRIES_READ_UNKNOWN: bigint = (1n << 64n) - 1n;

/** Infers the dialect from the version, because a DUMP payload has no header that names the server. */
export function formatOfPayload(version: number): RdbFormat {
  return { dialect: version >= FIRST_VALKEY_RDB_VERSION ? 'valkey' : 'redis', version };
}

/** The tags that precede each part of a module's value. */
export const MODULE_TAG = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;
