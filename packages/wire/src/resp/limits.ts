/** Limits on the memory that one client connection can use for input. Published in `docs/reference/limits.md`. */
export interface RespLimits {
  /** Maximum size of one argument of a command. */
  readonly bulkBytes: number;
  /** The name of that limit in errors. Default: that of `SERVER_ADVICE`. */
  readonly bulkLimitName?: string;
  /** Maximum number of arguments of one command. */
  readonly args: number;
  /** Maximum encoded size of one command. */
  readonly commandBytes: number;
  /** Maximum length of an inline command, which is a plain line of words instead of a RESP array. */
  readonly inlineBytes: number;
}

export const DEFAULT_RESP_LIMITS: RespLimits = {
  bulkBytes: 17 * 1024 * 1024,
  args: 1024 * 1024,
  commandBytes: 64 * 1024 * 1024,
  inlineBytes: 64 * 1024,
};
