/**
 * The peer messages of Lua scripts and functions (`docs/internals/scripts.md`). The last two are sent only to nodes
 * with the feature `functions`.
 */
import type { Reply, Request } from './envelope.ts';

export const SCRIPT_SUBCOMMANDS = ['load', 'flush', 'kill'] as const;
export type ScriptSubcommand = (typeof SCRIPT_SUBCOMMANDS)[number];

/** Repeats SCRIPT LOAD, SCRIPT FLUSH or SCRIPT KILL on the receiver. */
export interface ScriptSubcommandRequest extends Request {
  readonly kind: 'manage-scripts';
  readonly action: ScriptSubcommand;
  /** The script to load. Empty for the other actions. */
  readonly source: Uint8Array;
}

export interface ScriptSubcommandReply extends Reply {
  readonly kind: 'scripts-managed';
  /** Whether a running script was killed. */
  readonly hasKilled: boolean;
}

/** Sends the sender's function libraries for the receiver to merge. */
export interface MergeFunctionLibrariesRequest extends Request {
  readonly kind: 'merge-functions';
  readonly document: Uint8Array;
}

/** Confirms that the libraries were merged and are durable. */
export interface MergeFunctionLibrariesReply extends Reply {
  readonly kind: 'functions-merged';
  /** The libraries after the merge. Present only if they differ from those in the request. */
  readonly document?: Uint8Array;
}

export type ScriptMessage =
  ScriptSubcommandRequest | ScriptSubcommandReply | MergeFunctionLibrariesRequest | MergeFunctionLibrariesReply;
