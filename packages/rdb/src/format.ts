/**
 * The numbers of the RDB format. Redis and Valkey share them up to version 11. Valkey then continued with version 80,
 * and both have since given different meanings to the type 22 and the opcode 243.
 */
export const NEWEST_REDIS_RDB_VERSION = 14;
export const VALKEY_RDB_VERSION = 80;
/** The version of Redis 7.0, which the writers use. */
export const REDIS_7_0_RDB_VERSION = 10;
/** The version of Redis 7.4, the first with field expiries. */
export const REDIS_7_4_RDB_VERSION = 12;

export const RDB_VALUE_TYPE = {
  string: 0,
  list: 1,
  set: 2,
  zsetWithTextScores: 3,
  hash: 4,
  zset: 5,
  module: 7,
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
  valkeyHashWithExpiries: 22,
  hashWithExpiries: 24,
  hashListpackWithExpiries: 25,
  stream4: 26,
  stream5: 27,
  array: 28,
} as const;

export const OPCODE = {
  /** In Valkey, it describes a slot migration instead. */
  keyMetadata: 243,
  slotSizes: 244,
  library: 245,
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
